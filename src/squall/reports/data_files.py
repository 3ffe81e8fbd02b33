"""The run as CSV: `timeseries.csv`, a row per second, `types.csv`, a row per message type, `resources.csv`, a row per
sample.

Every figure of a row of the time series is the change in that second, except the levels (`planned`, `held`, `blocked`,
`generator_rss_mb`). An empty cell was not measured: a latency in a second without a response, a CPU time without
an earlier value. `response` counts from the intended send, `service` from the actual one, `lag` is the difference.
`t_s` is the end of the second, since the start of the run.
"""

from __future__ import annotations

import csv
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final, TextIO

import msgspec

from squall.metrics.resources import FIGURES_MAX
from squall.metrics.summary_document import Summary
from squall.record.resources import FIGURES, figures_of
from squall.record.run import RunRecord
from squall.record.snapshots import Interval, SparseHistogram, WorkerSample
from squall.statistics.distribution import Distribution
from squall.statistics.phases import phase_at

_CONNECTS: Final = {
    "connects_attempted": "attempted",
    "connected": "established",
    "connects_failed": "failed",
    "dropped": "dropped",
    "closed": "closed",
}
_OUTCOMES: Final = (
    "delivered",
    "lost",
    "unknown",
    "duplicated",
    "reordered",
    "late",
    "recovered",
    "corrupted_body",
)
_OF_CONNECTIONS: Final = ("corrupted_header", "unexpected", "bytes_sent", "bytes_received")
_TIMES: Final = {
    "response_p50_ms": ("response", 0.5),
    "response_p95_ms": ("response", 0.95),
    "response_p99_ms": ("response", 0.99),
    "response_max_ms": ("response", 1),
    "service_p99_ms": ("service", 0.99),
    "lag_p99_ms": ("lag", 0.99),
    "lag_max_ms": ("lag", 1),
}
"""The columns of times: of which histogram, and which quantile."""
_GENERATOR: Final = (
    "blocked",
    "generator_cpu_cores",
    "generator_rss_mb",
    "loop_lag_max_ms",
    "silence_max_ms",
    "silence_start_s",
)

COLUMNS: Final = (
    *("t_s", "wall_time", "phase", "complete", "planned", "held"),
    *_CONNECTS,
    *("intended", "sent", "not_sent"),
    *_OUTCOMES,
    *_OF_CONNECTIONS,
    *_TIMES,
    "errors",
    *_GENERATOR,
)
TYPE_COLUMNS: Final = ("type", "intended", "sent", "not_sent", *_OUTCOMES, *list(_TIMES)[:4])
RESOURCE_COLUMNS: Final = ("t_s", "wall_time", "source", "role", *FIGURES)
"""The columns of every run; sockets by state and the user's own figures follow, by name."""

_NS: Final = 1_000_000_000
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)

Cell = str | int | float | None


def write_time_series(record: RunRecord, file: TextIO) -> None:
    """Write one row for each interval of the record, while reading it."""
    rows = csv.DictWriter(file, COLUMNS, lineterminator="\n")
    rows.writeheader()
    before: Interval | None = None
    for interval in record.intervals:
        phase = phase_at(record.phases, interval.at_ns)
        row: dict[str, Cell] = {
            "t_s": _rounded(interval.at_ns / _NS),
            "wall_time": _wall_time(record.header.started_wall_ns + interval.at_ns),
            "phase": phase.name if phase is not None else "",
            "complete": int(interval.complete),
            "planned": interval.planned,
            "held": interval.held,
        }
        rows.writerow(row | _messages(interval) | _connections(interval) | _generator(interval, before))
        before = interval


def write_types(summary: Summary, file: TextIO) -> None:
    """Write one row for each message type, by name."""
    rows = csv.DictWriter(file, TYPE_COLUMNS, lineterminator="\n")
    rows.writeheader()
    for name, delivery in summary.delivery_by_type.items():
        response = summary.latency_by_type[name].response
        counts = {column: getattr(delivery, column) for column in TYPE_COLUMNS[1:-4]}
        times = {f"response_{each}_ms": getattr(response, each) for each in ("p50", "p95", "p99", "max")}
        rows.writerow({"type": name, **counts, **times})


def write_resources(record: RunRecord, file: TextIO) -> None:
    """Write one row for each sample of a watched machine; missing figures are empty, and the reason is in the last
    column.
    """
    names = dict.fromkeys(name for sample in record.resources for name in figures_of(sample))
    own = sorted(names.keys() - {*RESOURCE_COLUMNS, "problem"})[:FIGURES_MAX]
    columns = (*RESOURCE_COLUMNS, *own, "problem")
    rows = csv.DictWriter(file, columns, lineterminator="\n", extrasaction="ignore")
    rows.writeheader()
    for sample in record.resources:
        figures: dict[str, Cell] = {name: _rounded(value) for name, value in figures_of(sample).items()}
        row: dict[str, Cell] = {
            "t_s": _rounded(sample.at_ns / _NS),
            "wall_time": _wall_time(record.header.started_wall_ns + sample.at_ns),
            "source": sample.source,
            "role": sample.role,
            "problem": sample.problem,
        }
        rows.writerow(figures | row)


def _messages(interval: Interval) -> dict[str, Cell]:
    cells = interval.messages
    times = {name: _merged(getattr(cell, name) for cell in cells) for name in ("response", "service", "lag")}
    sums = {name: sum(getattr(cell, name) for cell in cells) for name in ("intended", "sent", *_OUTCOMES)}
    return {
        **sums,
        "not_sent": sums["intended"] - sums["sent"],
        **{column: _quantile_ms(times[name], share) for column, (name, share) in _TIMES.items()},
    }


def _connections(interval: Interval) -> dict[str, Cell]:
    cells = interval.connections
    names = _CONNECTS | {name: name for name in _OF_CONNECTIONS}
    sums = {column: sum(getattr(cell, name) for cell in cells) for column, name in names.items()}
    return {**sums, "errors": sum(times for cell in cells for _, times in cell.troubles)}


def _generator(interval: Interval, before: Interval | None) -> dict[str, Cell]:
    workers = interval.workers
    if not workers:
        return {}
    longest = max(workers, key=lambda worker: worker.silence_ns)
    return {
        "blocked": sum(worker.blocked for worker in workers),
        "generator_cpu_cores": _cores(interval, before),
        "generator_rss_mb": _rounded(sum(worker.rss_bytes for worker in workers) / 1e6),
        "loop_lag_max_ms": _rounded(max(worker.loop_lag_max_ns for worker in workers) / 1e6),
        "silence_max_ms": _rounded(longest.silence_ns / 1e6),
        "silence_start_s": _rounded(longest.silence_start_ns / _NS),
    }


def _cores(interval: Interval, before: Interval | None) -> float | None:
    """CPU seconds per second of the workers with a value at both ends; None without such a worker."""
    if before is None or interval.at_ns <= before.at_ns:
        return None
    at_first = _by_worker(before.workers)
    both = [(at_first[each.worker], each) for each in interval.workers if each.worker in at_first]
    if not both:
        return None
    used_ns = sum(last.cpu_ns - first.cpu_ns for first, last in both)
    return _rounded(used_ns / (interval.at_ns - before.at_ns))


def _wall_time(wall_ns: int) -> str:
    return (_EPOCH + timedelta(microseconds=wall_ns // 1000)).isoformat(timespec="milliseconds")


def _by_worker(workers: Sequence[WorkerSample]) -> dict[int, WorkerSample]:
    return {each.worker: each for each in workers}


def _merged(histograms: Iterable[SparseHistogram | None]) -> Distribution:
    merged = Distribution()
    for histogram in histograms:
        if histogram is not None:
            merged.add(histogram)
    return merged


def _quantile_ms(distribution: Distribution, share: float) -> float | None:
    value_ns = distribution.quantile_ns(share)
    return None if value_ns is None else _rounded(value_ns / 1e6)


def _rounded(value: float) -> float:
    """Six decimals: a nanosecond, in milliseconds."""
    return round(value, 6)


def summary_json(summary: Summary) -> bytes:
    """The summary as JSON. What was not measured is null."""
    return msgspec.json.format(msgspec.json.encode(summary), indent=2) + b"\n"
