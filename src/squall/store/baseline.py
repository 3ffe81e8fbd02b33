"""The baseline file: the key figures of the latest runs in one small JSON file, to keep as a CI artifact."""

from __future__ import annotations

import fcntl
import os
from pathlib import Path
from typing import Final

import msgspec

from squall.errors import FormatError, ScenarioError, StoreError
from squall.metrics.key_figures import RunFigures
from squall.scenario.text_files import read_text
from squall.store.folder import with_its_folder, write_whole
from squall.store.log import store_failure

VERSION: Final = 1
RUNS_KEPT: Final = 20
_BYTES_MAX: Final = 32 << 20
_HINT: Final = "`squall run … --save-baseline FILE` creates a baseline"


class _Version(msgspec.Struct):
    squall_baseline: int


class _Baseline(_Version):
    runs: list[RunFigures]


def read_baseline(file: Path) -> list[RunFigures]:
    """The runs of a baseline, the oldest first. Raises `StoreError`: it cannot be read, or is no baseline."""
    try:
        text = read_text(file, shown_as=str(file), bytes_max=_BYTES_MAX)
        version = msgspec.json.decode(text, type=_Version).squall_baseline
        if version != VERSION:
            raise FormatError(f"{file} has baseline format {version}, not {VERSION}", hint="update squall")
        return msgspec.json.decode(text, type=_Baseline).runs
    except ScenarioError as error:
        raise StoreError(error.message, hint=_HINT) from None
    except (msgspec.DecodeError, RecursionError) as error:
        raise StoreError(f"{file} is not a baseline of squall: {error}", hint=_HINT) from None


def prepare_baseline(file: Path) -> list[RunFigures]:
    """Create the folder of a baseline, and return the runs that it has so far.

    Raises:
        StoreError: the folder cannot be created, or the file has other content, which must not be overwritten.
    """
    with_its_folder(file)
    try:
        if file.exists() and not file.is_file():
            raise StoreError(f"{file} is not a file", hint="a baseline is a file, such as main.json")
        return read_baseline(file) if file.exists() and file.stat().st_size else []
    except OSError as error:
        raise store_failure(error, file) from None


def add_to_baseline(file: Path, run: RunFigures) -> int:
    """Add a run, drop the oldest beyond `RUNS_KEPT`, and return how many there are. The folder must exist.

    Raises:
        StoreError: it could not be written; the earlier file is unchanged.
    """
    try:
        # Parallel jobs lock the folder, because the file is replaced.
        lock = os.open(file.parent, os.O_RDONLY | os.O_CLOEXEC)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            runs = [*prepare_baseline(file), msgspec.structs.replace(run, folder="")][-RUNS_KEPT:]
            write_whole(file, msgspec.json.encode(_Baseline(VERSION, runs)) + b"\n")
        finally:
            os.close(lock)
    except OSError as error:
        raise store_failure(error, file) from None
    return len(runs)
