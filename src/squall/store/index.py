"""Lists the runs in one folder, and finds one of them by what a user types.

The list is made from the run folders; `index.sqlite` next to them only avoids reading unchanged ones again. It may be
deleted at any time, two processes may write it at once, and if it cannot be used (a damaged file, a read-only folder)
the list is made without it. Runs elsewhere are opened by their path.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from squall.errors import StoreError
from squall.record.verdicts import Outcome
from squall.store.folder import RUN_FILE, VERDICT_FILE
from squall.store.log import LOG_FILE, is_being_written, store_failure
from squall.store.reader import duration_and_peak, open_run

INDEX_FILE = "index.sqlite"
INDEX_VERSION = 1
"""Of the table below. An index of another version is created again."""

BUSY_S = 2.0
"""How long to wait while another process writes the index, before continuing without it."""


class RunEntry(msgspec.Struct, frozen=True, kw_only=True):
    """One line of the list. None: not known, because the run has not ended or its folder cannot be read."""

    path: str
    run_id: str
    name: str = ""
    started_wall_ns: int = 0
    duration_ns: int | None = None
    connections_peak: int | None = None
    outcome: Outcome | None = None
    exit_code: int | None = None
    complete: bool = False
    running: bool = False
    problem: str = ""
    """Why the folder could not be read; empty if it could."""


def list_runs(root: Path | str) -> list[RunEntry]:
    """All runs under `root`, the newest first. Empty if the folder does not exist.

    Raises:
        StoreError: the folder may not be read.
    """
    base = Path(root)
    index = _Index(base)
    try:
        known = index.entries()
        current: dict[str, tuple[str, RunEntry]] = {}
        for folder in run_folders(base):
            stamp = _stamp(folder)
            cached = known.get(folder.name)
            entry = cached[1] if cached is not None and cached[0] == stamp else _read_entry(folder)
            current[folder.name] = (stamp, entry)
        # A run that is being written changes before its entry could be used.
        index.replace(known, {name: indexed for name, indexed in current.items() if not indexed[1].running})
    finally:
        index.close()
    entries = [msgspec.structs.replace(entry, path=str(base / name)) for name, (_, entry) in current.items()]
    return sorted(entries, key=lambda entry: (entry.started_wall_ns, entry.path), reverse=True)


def find_run(entries: Sequence[RunEntry], root: Path | str, text: str) -> Path:
    """The folder that is meant, of those under `root`: "last", or the beginning of an id, a name or a folder.

    `entries` are all of them, the newest first.

    Raises:
        StoreError: none matches, or several do; the message lists them.
    """
    if not entries:
        raise StoreError(
            f"no run {text!r}: there are none under {root}", hint="give the path of a run folder"
        )
    if text == "last":
        return Path(entries[0].path)
    exact = [entry for entry in entries if text in (entry.run_id, Path(entry.path).name)]
    fits = exact or [
        entry
        for entry in entries
        if any(word.startswith(text) for word in (entry.run_id, Path(entry.path).name, entry.name))
    ]
    if not fits:
        raise StoreError(f"no run under {root} begins with {text!r}", hint="`squall runs` lists them")
    if len(fits) > 1:
        names = ", ".join(Path(entry.path).name for entry in fits[:5])
        raise StoreError(f"{text!r} fits {len(fits)} runs: {names}", hint='give more of the id, or "last"')
    return Path(fits[0].path)


def run_folders(root: Path) -> Iterator[Path]:
    """The run folders directly under `root`. Raises `StoreError`: it may not be read."""
    try:
        folders = sorted(entry for entry in root.iterdir() if (entry / LOG_FILE).exists())
    except FileNotFoundError:
        return
    except OSError as error:
        raise store_failure(error, root) from None
    yield from folders


def _stamp(folder: Path) -> str:
    """A value that changes when a file of the run does."""
    parts = []
    for name in (RUN_FILE, LOG_FILE, VERDICT_FILE):
        try:
            status = (folder / name).stat()
        except OSError:
            continue
        parts.append(f"{name}:{status.st_size}:{status.st_mtime_ns}")
    return " ".join(parts)


def _read_entry(folder: Path) -> RunEntry:
    running = is_being_written(folder / LOG_FILE)
    try:
        record = open_run(folder)
        duration_ns, peak = duration_and_peak(record)
    except StoreError as error:
        return RunEntry(path=folder.name, run_id=folder.name, running=running, problem=error.message)
    return RunEntry(
        path=folder.name,
        run_id=record.header.run_id,
        name=record.header.name,
        started_wall_ns=record.header.started_wall_ns,
        duration_ns=duration_ns,
        connections_peak=peak,
        outcome=record.verdict.outcome if record.verdict else None,
        exit_code=record.verdict.exit_code if record.verdict else None,
        complete=record.complete,
        running=running and not record.complete,
    )


class _Index:
    """The table, if it can be used. Its errors never prevent listing runs."""

    def __init__(self, root: Path) -> None:
        self._connection: sqlite3.Connection | None = None
        if not root.is_dir():
            return
        path = root / INDEX_FILE
        try:
            self._connection = _opened(path)
        except sqlite3.OperationalError:
            pass  # another process is writing it, or the folder is read-only
        except sqlite3.DatabaseError:
            # Damaged, or not a database. Nothing is lost: the run folders have everything.
            try:
                path.unlink(missing_ok=True)
                self._connection = _opened(path)
            except (sqlite3.Error, OSError):
                self._connection = None

    def entries(self) -> dict[str, tuple[str, RunEntry]]:
        """The entry of each folder, and its stamp at that time."""
        if self._connection is None:
            return {}
        try:
            rows = self._connection.execute("SELECT folder, stamp, entry FROM runs").fetchall()
            return {
                folder: (stamp, msgspec.json.decode(entry, type=RunEntry)) for folder, stamp, entry in rows
            }
        except (sqlite3.Error, msgspec.DecodeError):
            return {}

    def replace(
        self, known: dict[str, tuple[str, RunEntry]], current: dict[str, tuple[str, RunEntry]]
    ) -> None:
        """Update the table; only differences are written."""
        gone = [(name,) for name in known if name not in current]
        changed = [
            (name, stamp, msgspec.json.encode(entry).decode())
            for name, (stamp, entry) in current.items()
            if known.get(name) != (stamp, entry)
        ]
        if self._connection is None or not (gone or changed):
            return
        try:
            with self._connection:
                self._connection.executemany("DELETE FROM runs WHERE folder = ?", gone)
                self._connection.executemany("INSERT OR REPLACE INTO runs VALUES (?, ?, ?)", changed)
        except sqlite3.Error:
            pass  # another process is writing it, or the folder is read-only: the list is correct without it

    def close(self) -> None:
        """Let go of the file."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None


def _opened(path: Path) -> sqlite3.Connection:
    connection = sqlite3.connect(path, timeout=BUSY_S)
    try:
        with connection:
            if connection.execute("PRAGMA user_version").fetchone()[0] != INDEX_VERSION:
                connection.execute("DROP TABLE IF EXISTS runs")
                connection.execute(f"PRAGMA user_version = {INDEX_VERSION}")
            connection.execute(
                "CREATE TABLE IF NOT EXISTS runs"
                " (folder TEXT PRIMARY KEY, stamp TEXT NOT NULL, entry TEXT NOT NULL)"
            )
    except BaseException:
        connection.close()
        raise
    return connection
