"""Reads the key figures of stored runs: from a run folder, a folder of run folders, or a baseline file.

Only the header and the summary are read, not the record, so a run of a day costs as much as one of a minute.
"""

from __future__ import annotations

import csv
import math
import os
from collections.abc import Iterator
from pathlib import Path
from statistics import median_low

import msgspec

from squall.errors import StoreError
from squall.metrics.key_figures import Point, RunFigures, figures_of
from squall.metrics.summary_document import Summary
from squall.store.baseline import read_baseline
from squall.store.folder import SUMMARY_FILE, TIME_SERIES_FILE
from squall.store.index import run_folders
from squall.store.reader import open_run, read_header

POINTS_MAX = 120


def runs_at(path: Path) -> list[RunFigures]:
    """The runs at a path, the oldest first.

    Raises:
        StoreError: there is no run at the path, or it cannot be read.
    """
    if os.path.isfile(path) or (path.suffix == ".json" and not os.path.exists(path)):
        return read_baseline(path)
    return runs_under(path) or [read_run(path)]


def runs_under(path: Path) -> list[RunFigures]:
    """The runs in a folder of run folders, the oldest first. One that cannot be read has a `problem`, and no name."""
    runs = []
    for folder in run_folders(path):
        try:
            runs.append(read_run(folder))
        except StoreError as error:
            runs.append(RunFigures(run_id=str(folder), folder=str(folder), problem=error.message))
    return sorted(runs, key=lambda run: run.started_wall_ns)


def read_run(folder: Path) -> RunFigures:
    """The key figures of the run in a folder. Raises `StoreError`: it has no run, or cannot be read."""
    header = read_header(folder) or open_run(folder).header
    return figures_of(header, _summary(folder), str(folder))


def _summary(folder: Path) -> Summary | None:
    try:
        return msgspec.json.decode((folder / SUMMARY_FILE).read_bytes(), type=Summary)
    except (OSError, msgspec.DecodeError):
        record = open_run(folder)
    if not record.complete:
        return None
    from squall.runner.reporting import summary_of  # slow to load, and rarely needed

    return summary_of(record, folder)


def with_timeline(run: RunFigures) -> RunFigures:
    """The run with its response times over time, if its folder has the time series."""
    if run.timeline or not run.folder:
        return run
    try:
        return msgspec.structs.replace(run, timeline=tuple(_points(Path(run.folder) / TIME_SERIES_FILE)))
    except (OSError, ValueError, IndexError, csv.Error):
        return run  # not written (--no-csv), or changed by a spreadsheet: only a chart is missing


def _points(file: Path) -> Iterator[Point]:
    """At most `POINTS_MAX` points, each the median of its seconds."""
    with file.open(encoding="utf-8-sig", newline="") as lines:
        rows = csv.reader(lines)
        head = next(rows, [])
        at, p50, p95 = map(head.index, ("t_s", "response_p50_ms", "response_p95_ms"))
        seconds = [(float(row[at]), float(row[p50]), float(row[p95])) for row in rows if row and row[p50]]
    width = math.ceil(len(seconds) / POINTS_MAX) or 1
    for start in range(0, len(seconds), width):
        at_s, middle, high = map(median_low, zip(*seconds[start : start + width], strict=True))
        yield round(at_s, 1), round(middle, 4), round(high, 4)
