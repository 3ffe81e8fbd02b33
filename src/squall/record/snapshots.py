"""What a worker reports each interval, and the sum of all workers' reports of one interval.

Every figure is the change since the last report, unless its name says otherwise; a report can be lost only with its
worker. Times are nanoseconds since the start of the run, durations nanoseconds.

A *cell* has the counters of `squall.record.counters`, and is the smallest unit of counting: one (population, phase, type,
endpoint) for messages, one (population, phase, endpoint) for connections. The phase of a message is the one in which it
was intended; that of a connection event the one in which it happened. An *endpoint* is an entry point and the node that
answered there.

Small records of numbers are excluded from garbage collection (`gc=False`): they cannot be part of a cycle.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

import msgspec

from squall.record.counters import (
    CONNECTIONS,
    MESSAGES,
    ConnectionCounters,
    Counter,
    Merge,
    MessageCounters,
)
from squall.record.failures import EndedConnection, Failure, SentSecond, StreamFailures
from squall.record.users import UserProblem


class SparseHistogram(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The non-empty buckets of a log-linear histogram, with exact count, sum, minimum and maximum.

    `buckets` has pairs of LEB128 numbers: the distance to the last bucket (the first from -1), the count.
    """

    count: int
    sum_ns: int
    min_ns: int
    max_ns: int
    buckets: bytes


class Endpoint(msgspec.Struct, frozen=True, array_like=True):
    """An entry point (its URL without query and user) and the name that the node gave there, or ""."""

    entry_point: str
    node: str


_STORED: Final[dict[Merge, tuple[Any, Any]]] = {
    "sum": (int, 0),
    "max": (int, 0),
    "times": (SparseHistogram | None, None),
    "words": (dict[str, int], {}),
    "codes": (dict[int, int], {}),
    "failures": (list[tuple[Failure, int]], []),
}
"""The type and the default of a counter in a cell, by how it is added up."""


def _cell(name: str, keys: str, table: type, rows: Mapping[str, Counter], *, gc: bool) -> Any:
    """A record with these keys and all counters of the table, stored by position."""
    return msgspec.defstruct(
        name,
        [
            *((key, int) for key in keys.split()),
            *((field, *_STORED[row.merge]) for field, row in rows.items()),
        ],
        module=__name__,
        namespace={field: each for field, each in vars(table).items() if isinstance(each, property)},
        frozen=True,
        array_like=True,
        kw_only=True,
        gc=gc,
    )


if TYPE_CHECKING:

    class MessageCell(MessageCounters[SparseHistogram | None], msgspec.Struct):
        """The counters of messages, for one population, phase, type and endpoint."""

        population: int
        phase: int
        type: int
        place: int

        def __init__(self, *, population: int, phase: int, place: int, **key_and_counted: Any) -> None: ...

    class ConnectionCell(ConnectionCounters[SparseHistogram | None, dict[str, int]], msgspec.Struct):
        """The counters of connections, for one population, phase and endpoint."""

        population: int
        phase: int
        place: int

        def __init__(self, *, population: int, phase: int, place: int, **counted: Any) -> None: ...

else:
    MessageCell = _cell("MessageCell", "population phase type place", MessageCounters, MESSAGES, gc=False)
    ConnectionCell = _cell(
        "ConnectionCell", "population phase place", ConnectionCounters, CONNECTIONS, gc=True
    )


class CheckCell(msgspec.Struct, frozen=True, array_like=True):
    """Changes in one window of a phase, that of one stability check; `StabilityCheck` explains them.

    `delivered` are those of `sent` with a valid copy before the window's deadline, `spiked` connections.
    """

    phase: int
    index: int
    held: int = 0
    drops: int = 0
    sent: int = 0
    delivered: int = 0
    spiked: int = 0
    joined: int = 0


class WorkerSample(msgspec.Struct, frozen=True, array_like=True, kw_only=True, gc=False):
    """The load generator's own figures. Values at the report's time, not changes, unless stated.

    `wanted` are the planned sessions; None if that is the level, because sessions do not come and go by themselves.
    `absent` are those of them without a connection, and `absent_ns` is for how long sessions had none, added up, since
    the last report.
    """

    worker: int
    held: int = 0
    pending: int = 0
    outstanding: int = 0
    blocked: int = 0
    unsent_bytes: int = 0
    started: int = 0
    cpu_ns: int = 0
    rss_bytes: int = 0
    loop_lag_max_ns: int = 0
    silence_ns: int = 0
    silence_start_ns: int = 0
    wanted: int | None = None
    absent: int = 0
    absent_ns: int = 0


FAULT_ORDERED: Final = "fault_ordered"
"""The kind of event for the order to break a node."""
FAULT: Final = "fault"
"""A fault begins; the `figure` is the length of its window in seconds, if it has one."""
HEALTH_CHECK_FAILED: Final = "health_check_failed"
"""The cluster's own health check reports a broken node."""
NODE_REMOVED: Final = "node_removed"
"""The load balancer sends no new connections to a broken node."""
HEALING_ORDERED: Final = "healing_ordered"
FAULT_HEALED: Final = "fault_healed"
NODE_DOWN: Final = "node_down"
"""A further node of a fault is down; the first one is its `FAULT`."""
NODE_UP: Final = "node_up"
"""A node is up again, and others of its fault are not; the last one is its `FAULT_HEALED`."""
RAISED: Final = "alert"
CLEARED: Final = "alert_cleared"
OUTAGE: Final = "outage"
"""An outage is over."""
WORKER_LOST: Final = "worker_lost"
"""A worker died."""
WORKER_KILLED: Final = "killed"
"""squall killed a worker on request."""
FORCED: Final = "forced"
"""A planned close that no close frame answered; the text says how the connection ended."""


class Event(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """An event of the run: its time, its kind ("phase", "drop", "stop", or one of the constants above), and a text.

    For an alert `name` says which, `figure` what was measured, `bound` the threshold. Events about a node of the
    cluster have its name, and whether a check confirmed them: "fault_ordered", "fault" or "node_down",
    "healing_ordered", "node_up" or "fault_healed".
    """

    at_ns: int
    kind: str
    text: str
    worker: int = -1
    stream: int = -1
    name: str = ""
    figure: float | None = None
    bound: float | None = None
    node: str = ""
    verified: bool | None = None


class ConnectionChange(msgspec.Struct, frozen=True, array_like=True, order=True, gc=False):
    """Connections that were opened and that ended within 10 ms; `tick` counts these since the start of the run.

    `lost` are those of `ended` whose end was not planned.
    """

    tick: int
    opened: int = 0
    ended: int = 0
    lost: int = 0

    @property
    def at_s(self) -> float:
        """The end of the 10 ms, in seconds of the run."""
        return (self.tick + 1) / 100


class UserReport(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The part of a snapshot or an interval that is about users; see `squall.record.users`."""

    asks: list[tuple[str, MessageCell]] = []
    names: list[str] = []
    actions: list[tuple[str, MessageCell]] = []
    problems: list[UserProblem] = []


class Snapshot(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """One worker's report on the interval that ends at `at_ns`; `index` is that interval's second of the run.

    `streams` are its worst ones, reported at its end; `seconds` are failures by the time of sending. `late` are the
    late messages, as (stream, number); only in a run with faults. `changes` are those of connections, `ended` only in a run
    that breaks nodes.
    """

    index: int
    at_ns: int
    sample: WorkerSample
    messages: list[MessageCell] = []
    connections: list[ConnectionCell] = []
    places: list[Endpoint] = []
    events: list[Event] = []
    events_dropped: int = 0
    final: bool = False
    checks: list[CheckCell] = []
    streams: list[StreamFailures] = []
    seconds: list[SentSecond] = []
    late: list[tuple[int, int]] = []
    changes: list[ConnectionChange] = []
    ended: list[EndedConnection] = []
    users: UserReport | None = None


class Interval(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """All workers' reports on one second of the run, added up. `places` lists only new endpoints."""

    index: int
    at_ns: int
    held: int
    planned: int
    workers: list[WorkerSample] = []
    messages: list[MessageCell] = []
    connections: list[ConnectionCell] = []
    places: list[Endpoint] = []
    events: list[Event] = []
    events_dropped: int = 0
    complete: bool = True
    checks: list[CheckCell] = []
    streams: list[StreamFailures] = []
    seconds: list[SentSecond] = []
    late: list[tuple[int, int]] = []
    changes: list[ConnectionChange] = []
    ended: list[EndedConnection] = []
    users: UserReport | None = None
