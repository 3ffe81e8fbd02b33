"""`squall check`: reads the histories of a run, or a file, and prints what the checkers found."""

from __future__ import annotations

import codecs
import gzip
import io
import textwrap
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from squall.cli.state import State
from squall.consistency.check import BUDGET, Result, check_history
from squall.consistency.drawing import draw
from squall.consistency.history import FILE, History, Operation, Partition, parse
from squall.errors import ExitCode, ScenarioError, StoreError, strongest
from squall.store.log import LOG_FILE

_WIDTH: Final = 80
_LINE_MAX: Final = 16 << 20
_OUTCOMES: Final = {True: "passed", False: "failed", None: "unknown"}


class _Row(NamedTuple):
    name: str
    holds: bool | None
    detail: str


def check_histories(state: State, root: Path, text: str, *, budget: int | None, as_json: bool) -> ExitCode:
    """Check a file, or each history of a run, and print the results.

    Raises:
        StoreError: there is no such run or file, or it has no history.
        ScenarioError: a file is not a history.
    """
    codes, documents = set(), []
    for number, file in enumerate(_files(state, root, text)):
        name = str(file.relative_to(state.cwd) if file.is_relative_to(state.cwd) else file)
        history = _read(file, name)
        if not history.partitions and file.name == FILE and (file.parent / LOG_FILE).exists():
            history.partitions.extend(_recorded_partitions(file.parent))
        result = check_history(history, budget=budget or BUDGET)
        rows = list(_rows(history, result))
        codes.add(_exit_code(history, result, rows))
        if as_json:
            documents.append(_document(name, history, result, rows))
        else:
            state.say("\n" * bool(number) + "\n".join(_lines(name, history, result, rows)))
    if as_json:
        state.say(msgspec.json.format(msgspec.json.encode(documents)).decode())
    return strongest(codes)


def _files(state: State, root: Path, text: str) -> list[Path]:
    path = state.cwd / text
    if text == "last" or not (path.exists() or path.suffix in (".jsonl", ".json", ".gz")):
        from squall.cli.history import find_folder

        path = find_folder(state, root, text)
    files = sorted(path.rglob(FILE)) if path.is_dir() else [path]
    if not files:
        raise StoreError(f"{path} has no {FILE}", hint="tests of sessions and partitions record one")
    return files


def _read(file: Path, name: str) -> History:
    try:
        return parse(_utf8_lines(file))
    except ScenarioError as error:
        raise ScenarioError(f"{name}, {error.message}", hint=error.hint) from None
    except (UnicodeError, EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise ScenarioError(f"{name} is damaged: {error}") from None
    except OSError as error:
        raise StoreError(f"cannot read {name}: {error.strerror}") from None


def _recorded_partitions(folder: Path) -> list[Partition]:
    """A run that was killed has its partitions only in its record."""
    from squall.consistency.partitions import partitions_of
    from squall.store.reader import open_run

    record = open_run(folder)
    scenario = record.header.scenario
    labels = [
        each.get("name") or "partition" for each in scenario.get("faults", ()) if each["kind"] == "partition"
    ]
    return partitions_of(record.events, scenario["cluster"]["nodes"], labels) if labels else []


def _utf8_lines(file: Path) -> Iterator[bytes]:
    """Line by line: a history can be much larger than the operations in it."""
    with file.open("rb") as raw:
        stream = gzip.GzipFile(fileobj=raw) if raw.peek(2).startswith(b"\x1f\x8b") else raw
        if stream.peek(2).startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
            with io.TextIOWrapper(stream, "utf-16") as text:
                yield from map(str.encode, text)
            return
        while line := stream.readline(_LINE_MAX):
            if len(line) == _LINE_MAX:
                raise ScenarioError(f"a line is longer than {_LINE_MAX >> 20} MiB")
            yield line.removeprefix(codecs.BOM_UTF8)


def _rows(history: History, result: Result) -> Iterator[_Row]:
    detail = f"violated on {len(result.violated_keys):,} of {result.keys:,} keys"
    if result.undecided_keys:
        why = "the file is cut off, or --budget is spent" if history.is_truncated else "--budget is spent"
        detail += f"; {len(result.undecided_keys):,} not decided: {why}"
    yield _Row(
        "linearizable", result.linearizable, detail if result.observations else "no fresh read to check"
    )
    doubt = "" if result.is_explained else "; there may be more"
    read_back = f"{result.read_back_keys:,} of {result.written_keys:,} keys read back"
    yield _Row("no lost writes", result.no_data_loss, f"{len(result.lost_writes):,} lost, {read_back}{doubt}")
    holds = None if result.other_keys and not result.stale_reads else result.consistent
    yield _Row(
        "no stale reads", holds, f"{len(result.stale_reads):,} of {result.observations:,} fresh reads{doubt}"
    )
    detail = f"{len(result.without_quorum):,} of {result.attempted_without_quorum:,} writes without a quorum acknowledged"
    if not result.attempted_without_quorum:
        detail = (
            "no write was attempted without a quorum" if history.partitions else "no partition in the history"
        )
    yield _Row("no split brain", result.split_brain_prevented, detail)
    if asked := result.health_checks_without_quorum:
        detail = f"{len(result.false_health):,} of {asked:,} without a quorum said healthy"
        yield _Row("health checks", result.health_truthful, detail)


def _exit_code(history: History, result: Result, rows: list[_Row]) -> ExitCode:
    if any(row.holds is False for row in rows):
        return ExitCode.FAILED
    if result.linearizable is None or (history.partitions and result.split_brain_prevented is None):
        return ExitCode.UNKNOWN
    return ExitCode.PASSED


def _lines(name: str, history: History, result: Result, rows: list[_Row]) -> Iterator[str]:
    unknown = sum(each.outcome == "unknown" for each in history.operations)
    yield f"{name}: {len(history.operations):,} operations, {unknown:,} with an unknown outcome"
    for row in rows:
        head = f"  {_OUTCOMES[row.holds]:<9}{row.name:<16}"
        yield textwrap.fill(row.detail, _WIDTH, initial_indent=head, subsequent_indent=" " * len(head))
    for note in history.notes:
        yield textwrap.fill(note, _WIDTH, initial_indent="  note: ", subsequent_indent=" " * 8)
    for example in result.examples:
        yield from ("", *draw(example, _WIDTH))


def _document(name: str, history: History, result: Result, rows: list[_Row]) -> dict[str, object]:
    return {
        "file": name,
        "operations": len(history.operations),
        "checks": {row.name: {"outcome": _OUTCOMES[row.holds], "detail": row.detail} for row in rows},
        "violated_keys": result.violated_keys,
        "undecided_keys": result.undecided_keys,
        **{
            kind: list(map(_fields, getattr(result, kind)))
            for kind in ("lost_writes", "stale_reads", "without_quorum", "false_health")
        },
        "notes": history.notes,
        "examples": [
            {"title": each.title, "operations": list(map(_fields, each.operations))}
            for each in result.examples
        ],
    }


def _fields(operation: Operation) -> dict[str, object]:
    fields = msgspec.structs.asdict(operation).items()
    return {name: msgspec.Raw(value) if isinstance(value, bytes) else value for name, value in fields}
