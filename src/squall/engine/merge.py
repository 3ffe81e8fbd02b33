"""Merges the reports of all workers on one second into one interval. Pure: no clock, no I/O.

**When.** An interval is complete as soon as every live worker has reported on its second or a later one. If one worker
is `BEHIND_MAX_S` seconds ahead of another, the interval is made without the slow one. Reports that arrive later are
added to the next interval, so nothing is lost or counted twice; an interval that lacks a worker's report is not marked
`complete`.

**What.** Cells with the same key are added field by field, their histograms bucket by bucket; neither the order of the
reports nor the distribution of sessions changes the result. Each worker numbers its endpoints by itself and reports
each once; here they get numbers for the whole run. Beyond `ENDPOINTS_MAX`, further ones share the endpoint ("other",
"other"), and an event says so.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, TypeVar

import msgspec
import numpy as np

from squall.metrics.worst_streams import FailuresBySecond, WorstStreams
from squall.record import counters
from squall.record.counters import CONNECTIONS, MESSAGES
from squall.record.failures import Failure, SentSecond, StreamFailures
from squall.record.snapshots import (
    CheckCell,
    ConnectionCell,
    Endpoint,
    Event,
    Interval,
    MessageCell,
    Snapshot,
    SparseHistogram,
    UserReport,
    WorkerSample,
)
from squall.record.users import FIRST_NAMED_TYPE
from squall.statistics.buckets import BUCKETS
from squall.statistics.histogram import add_each, encode

BEHIND_MAX_S: Final = 3
ENDPOINTS_MAX: Final = 64
OTHER: Final = Endpoint("other", "other")
_SECOND_NS: Final = 1_000_000_000

Cell = TypeVar("Cell", MessageCell, ConnectionCell)


class Merger:
    """The reports that are not yet in an interval, and the numbers of the run's endpoints.

    `planned` is the planned level at a time of the run. Where sessions come and go by themselves, the planned sessions
    of all workers are added up instead; a dead worker counts with those of its last report.
    """

    def __init__(self, workers: Iterable[int], planned: Callable[[int], int]) -> None:
        self._planned = planned
        self._reached = dict.fromkeys(workers, -1)
        self._live = set(self._reached)
        self._held = dict.fromkeys(self._reached, 0)
        self._wanted: dict[int, int] = {}
        self._waiting: dict[int, list[Snapshot]] = defaultdict(list)
        self._late: list[Snapshot] = []
        self._made = -1
        self._tables: dict[int, list[Endpoint]] = defaultdict(list)
        self._endpoints: dict[Endpoint, int] = {}
        self._ask_types: dict[str, int] = {}

    def add(self, snapshot: Snapshot) -> list[Interval]:
        """Add a report; returns the intervals that it completes, in order."""
        worker = snapshot.sample.worker
        self._tables[worker] += snapshot.places
        self._reached[worker] = max(self._reached[worker], snapshot.index)
        if snapshot.final:
            self._live.discard(worker)
        if snapshot.index <= self._made:
            self._late.append(snapshot)
        else:
            self._waiting[snapshot.index].append(snapshot)
        return self._make_ready()

    def gone(self, worker: int) -> list[Interval]:
        """A worker sends no more reports; returns the intervals that waited only for it."""
        self._live.discard(worker)
        return self._make_ready()

    def finish(self) -> list[Interval]:
        """All reports that still wait, as intervals; late ones get an interval of their own."""
        self._live.clear()
        intervals = self._make_ready()
        if self._late:
            intervals.append(self._make(self._made + 1))
        return intervals

    def _make_ready(self) -> list[Interval]:
        intervals = []
        furthest = max(self._reached.values(), default=-1)
        while self._waiting:
            index = min(self._waiting)
            behind = any(self._reached[worker] < index for worker in self._live)
            if behind and furthest - index < BEHIND_MAX_S:
                break
            intervals.append(self._make(index))
        return intervals

    def _make(self, index: int) -> Interval:
        own = self._waiting.pop(index, [])
        # Sorted by second and stable within a worker: the last level counts, whatever the order of arrival.
        snapshots = sorted(self._late + own, key=lambda each: (each.sample.worker, each.index))
        self._late = []
        self._made = index
        for snapshot in snapshots:
            self._held[snapshot.sample.worker] = snapshot.sample.held
            if snapshot.sample.wanted is not None:
                self._wanted[snapshot.sample.worker] = snapshot.sample.wanted
        at_ns = _end_of(index, own or snapshots)
        endpoints, events = self._number_endpoints(snapshots, at_ns)
        for snapshot in snapshots:
            events += snapshot.events
        users = self._users(snapshots)
        return Interval(
            index=index,
            at_ns=at_ns,
            held=sum(self._held.values()),
            planned=sum(self._wanted.values()) if self._wanted else self._planned(at_ns),
            workers=_samples(snapshots),
            users=users,
            messages=self._cells(
                ((each.sample.worker, self._messages(each)) for each in snapshots), MESSAGES
            ),
            connections=self._cells(
                ((each.sample.worker, each.connections) for each in snapshots), CONNECTIONS
            ),
            places=endpoints,
            events=sorted(events, key=_event_order),
            events_dropped=sum(snapshot.events_dropped for snapshot in snapshots),
            complete=self._live <= {snapshot.sample.worker for snapshot in own},
            checks=_add_checks(cell for snapshot in snapshots for cell in snapshot.checks),
            streams=_worst(failure for snapshot in snapshots for failure in snapshot.streams),
            seconds=_add_seconds(second for snapshot in snapshots for second in snapshot.seconds),
            late=sorted(message for snapshot in snapshots for message in snapshot.late),
            changes=sorted(change for snapshot in snapshots for change in snapshot.changes),
            ended=sorted(
                (each for snapshot in snapshots for each in snapshot.ended),
                key=lambda each: (each.at_ns, each.stream),
            ),
        )

    def _users(self, snapshots: list[Snapshot]) -> UserReport | None:
        """What users reported but their asks, whose new names get the numbers of types here."""
        reports = [each.users for each in snapshots if each.users is not None]
        if not reports:
            return None
        names = sorted({name for each in reports for name, _ in each.asks} - self._ask_types.keys())
        for name in names:
            self._ask_types[name] = FIRST_NAMED_TYPE + len(self._ask_types)
        actions: dict[tuple[str, int, int], list[MessageCell]] = defaultdict(list)
        for name, cell in (action for each in reports for action in each.actions):
            actions[name, cell.population, cell.phase].append(msgspec.structs.replace(cell, place=0))
        return UserReport(
            names=names,
            actions=[(key[0], merged(actions[key], MESSAGES)) for key in sorted(actions)],
            problems=[problem for each in reports for problem in each.problems],
        )

    def _messages(self, snapshot: Snapshot) -> list[MessageCell]:
        asks = [] if snapshot.users is None else snapshot.users.asks
        return snapshot.messages + [
            msgspec.structs.replace(cell, type=self._ask_types[name]) for name, cell in asks
        ]

    def _number_endpoints(self, snapshots: list[Snapshot], at_ns: int) -> tuple[list[Endpoint], list[Event]]:
        """Number new endpoints in an order that does not depend on which worker reported first."""
        unnumbered = {endpoint for each in snapshots for endpoint in each.places} - self._endpoints.keys()
        new: list[Endpoint] = []
        events: list[Event] = []
        for endpoint in sorted(unnumbered, key=lambda each: (each.entry_point, each.node)):
            if len(self._endpoints) < ENDPOINTS_MAX:
                new.append(endpoint)
            elif OTHER not in self._endpoints:
                new.append(OTHER)
                text = f"more than {ENDPOINTS_MAX} endpoints: further entry points and nodes are counted as one, other"
                events.append(Event(at_ns=at_ns, kind="places_full", text=text))
            else:
                continue
            self._endpoints[new[-1]] = len(self._endpoints)
        return new, events

    def _run_endpoint(self, worker: int, number: int) -> int:
        endpoint = self._tables[worker][number]
        return self._endpoints[endpoint] if endpoint in self._endpoints else self._endpoints[OTHER]

    def _cells(
        self, reported: Iterable[tuple[int, list[Cell]]], rows: Mapping[str, counters.Counter]
    ) -> list[Cell]:
        groups: dict[tuple[int, ...], list[Cell]] = defaultdict(list)
        for worker, cells in reported:
            for cell in cells:
                endpoint = self._run_endpoint(worker, cell.place)
                kind = cell.type if isinstance(cell, MessageCell) else 0
                groups[cell.population, cell.phase, kind, endpoint].append(
                    cell if cell.place == endpoint else msgspec.structs.replace(cell, place=endpoint)
                )
        return [merged(groups[key], rows) for key in sorted(groups)]


def merged(cells: Sequence[Cell], rows: Mapping[str, counters.Counter]) -> Cell:
    """Merge cells of one key, at least one, as the table of their counters says."""
    if len(cells) == 1:
        return cells[0]
    fields: dict[str, Any] = {}
    for name, row in rows.items():
        values = [getattr(cell, name) for cell in cells]
        if row.fallback and any(values):
            # Where a cell is missing its values are in the other one, and count here too.
            values = [own or getattr(cell, row.fallback) for own, cell in zip(values, cells, strict=True)]
        fields[name] = _ADDED[row.merge](values)
    return msgspec.structs.replace(cells[0], **fields)


def _add_checks(cells: Iterable[CheckCell]) -> list[CheckCell]:
    """The cells of all workers, one for each window."""
    groups: dict[tuple[int, int], list[tuple[int, ...]]] = defaultdict(list)
    for cell in cells:
        key, counts = (cell.phase, cell.index), msgspec.structs.astuple(cell)[2:]
        groups[key].append(counts)
    return [
        CheckCell(*key, *(sum(each) for each in zip(*groups[key], strict=True))) for key in sorted(groups)
    ]


def _worst(streams: Iterable[StreamFailures]) -> list[StreamFailures]:
    worst = WorstStreams()
    for failure in streams:
        worst.add(failure)
    return worst.all


def _add_seconds(seconds: Iterable[SentSecond]) -> list[SentSecond]:
    failures = FailuresBySecond()
    for second in seconds:
        failures.add(second)
    return failures.all


def _added(histograms: Sequence[SparseHistogram | None]) -> SparseHistogram | None:
    present = [each for each in histograms if each is not None]
    if len(present) < 2:
        return present[0] if present else None
    counts = np.zeros(BUCKETS, dtype=np.int64)
    return SparseHistogram(*add_each(present, counts), encode(counts))


def _added_by_key(counters: Iterable[Mapping[Any, int]]) -> dict[Any, int]:
    counts: Counter[Any] = Counter()
    for each in counters:
        counts.update(each)
    return dict(sorted(counts.items()))


def _added_failures(counters: Iterable[Sequence[tuple[Failure, int]]]) -> list[tuple[Failure, int]]:
    counts: Counter[Failure] = Counter()
    for each in counters:
        counts.update(dict(each))
    return sorted(counts.items(), key=lambda each: (each[0].step, each[0].kind, each[0].blame))


_ADDED: Final[dict[counters.Merge, Callable[[Any], Any]]] = {
    "sum": sum,
    "max": max,
    "times": _added,
    "words": _added_by_key,
    "codes": _added_by_key,
    "failures": _added_failures,
}
"""Merges the values of several cells, by how the counter is added up."""


def _samples(snapshots: list[Snapshot]) -> list[WorkerSample]:
    """One sample for each worker: its last, with the maximum of the short-lived values."""
    latest: dict[int, WorkerSample] = {}
    for snapshot in snapshots:
        sample = snapshot.sample
        before = latest.get(sample.worker)
        if before is not None:
            longer = max(before, sample, key=lambda each: each.silence_ns)
            sample = msgspec.structs.replace(
                sample,
                loop_lag_max_ns=max(before.loop_lag_max_ns, sample.loop_lag_max_ns),
                silence_ns=longer.silence_ns,
                silence_start_ns=longer.silence_start_ns,
                absent_ns=before.absent_ns + sample.absent_ns,
            )
        latest[sample.worker] = sample
    return [latest[worker] for worker in sorted(latest)]


def _end_of(index: int, snapshots: list[Snapshot]) -> int:
    """When a second ended, according to its earliest report."""
    nominal_ns = (index + 1) * _SECOND_NS
    return min((abs(each.at_ns - nominal_ns), each.at_ns) for each in snapshots)[1]


def _event_order(event: Event) -> tuple[int, int, int, str, str]:
    return event.at_ns, event.worker, event.stream, event.kind, event.text
