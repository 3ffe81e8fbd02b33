"""The counters of a worker: its phases, its endpoints, and all tallies, emptied into cells at each report.

Tallies are found by (population, phase, endpoint) and by the label that ledgers keep. Those of past phases without
further events are set aside, so that a report costs only what the present phases need.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from squall.engine.messages import PhaseOrder
from squall.engine.tally import NEVER_NS, Tallies
from squall.record.failures import EndedConnection, Failure
from squall.record.snapshots import ConnectionCell, ConnectionChange, Endpoint, Event, MessageCell

if TYPE_CHECKING:
    from squall.engine.session import Session

ENDPOINTS_MAX = 64
"""The most endpoints that a worker distinguishes; further ones count as one, named "other"."""

_SET_ASIDE_AFTER_NS = 60_000_000_000


class CounterRegistry:
    """See the module. The maximum latency of a type is `NEVER_NS` where it has none."""

    def __init__(self, max_latencies_ns: list[list[int]], sends_in_ramp: list[bool]) -> None:
        self._max_latencies_ns = max_latencies_ns
        self._sends_in_ramp = sends_in_ramp
        self._orders: list[PhaseOrder] = []
        self._starts: list[int] = []
        self._by_key: dict[tuple[int, int, int], Tallies] = {}
        self._by_label: list[Tallies] = []
        self._active: dict[int, Tallies] = {}
        self._endpoints: dict[tuple[str, str], int] = {}
        self._reported = 0
        self.outstanding = 0
        """Outstanding messages as of the last report. Calculated from the cells: to ask 10,000 streams would take long."""

    def begin(self, order: PhaseOrder) -> None:
        """A new phase follows the last one; it may start later than now."""
        previous = self._orders[-1].phase.id if self._orders else None
        self._orders.append(order)
        self._starts.append(order.phase.start_ns)
        for tallies in self._by_label:
            if tallies.phase == previous:
                tallies.until_ns = order.phase.start_ns

    def retune(self, max_latencies_ns: list[list[int]]) -> None:
        """From the next phase on there are other message types; allowed only while nothing was sent."""
        self._max_latencies_ns = max_latencies_ns

    def order_at(self, at_ns: int) -> PhaseOrder:
        """The phase that contains a time; the first one for earlier times."""
        return self._orders[max(0, bisect_right(self._starts, at_ns) - 1)]

    def endpoint(self, entry_point: str, node: str) -> int:
        """The index of an endpoint."""
        key = (entry_point, node)
        if key not in self._endpoints and len(self._endpoints) >= ENDPOINTS_MAX - 1:
            key = ("other", "other")
        return self._endpoints.setdefault(key, len(self._endpoints))

    def at(self, population: int, at_ns: int, endpoint: int) -> Tallies:
        """The tallies of a population and endpoint in the phase that contains a time."""
        index = max(0, bisect_right(self._starts, at_ns) - 1)
        order = self._orders[index]
        key = (population, order.phase.id, endpoint)
        tallies = self._by_key.get(key)
        if tallies is None:
            ramping = order.phase.kind == "ramp_up"
            tallies = Tallies(
                len(self._by_label),
                *key,
                max_latencies_ns=self._max_latencies_ns[population],
                sends=order.sends and (self._sends_in_ramp[population] or not ramping),
            )
            tallies.until_ns = self._starts[index + 1] if index + 1 < len(self._starts) else NEVER_NS
            self._by_key[key] = tallies
            self._by_label.append(tallies)
        self._active[tallies.label] = tallies
        return tallies

    def labelled(self, label: int) -> Tallies:
        """The tallies with this label."""
        tallies = self._by_label[label]
        self._active[label] = tallies
        return tallies

    def take(self, now_ns: int) -> tuple[list[MessageCell], list[ConnectionCell], list[Endpoint]]:
        """All cells since the last call in which something happened, and the endpoints that are new."""
        messages: list[MessageCell] = []
        connections: list[ConnectionCell] = []
        for tallies in list(self._active.values()):
            cells, connection = tallies.take()
            messages += cells
            self.outstanding += sum(cell.sent - cell.delivered - cell.lost - cell.unknown for cell in cells)
            if connection is not None:
                connections.append(connection)
            elif not cells and tallies.until_ns + _SET_ASIDE_AFTER_NS < now_ns:
                del self._active[tallies.label]
        new = [Endpoint(*key) for key in list(self._endpoints)[self._reported :]]
        self._reported = len(self._endpoints)
        return messages, connections, new


class Downtime:
    """Which planned sessions are not connected, and for how long since the last `take`; times are of the run, in ns."""

    def __init__(self) -> None:
        self._missing: set[int] = set()
        self._since_ns = 0
        self._sum_ns = 0

    @property
    def count(self) -> int:
        """How many planned sessions are not connected."""
        return len(self._missing)

    def begin(self, session: int, now_ns: int) -> None:
        """The plan needs a session, and it has no connection."""
        if session not in self._missing:
            self._pass(now_ns)
            self._missing.add(session)

    def end(self, session: int, now_ns: int) -> None:
        """The session is connected, or no longer planned."""
        if session in self._missing:
            self._pass(now_ns)
            self._missing.remove(session)

    def clear(self, now_ns: int) -> None:
        """No session is expected from now on."""
        self._pass(now_ns)
        self._missing.clear()

    def take(self, now_ns: int) -> int:
        """Session-nanoseconds without a connection since the last call."""
        self._pass(now_ns)
        taken, self._sum_ns = self._sum_ns, 0
        return taken

    def _pass(self, now_ns: int) -> None:
        self._sum_ns += (now_ns - self._since_ns) * len(self._missing)
        self._since_ns = now_ns


_TICK_NS: Final = 10_000_000


class ConnectionChanges:
    """When connections were opened and ended, to 10 ms; times are nanoseconds of the run."""

    def __init__(self) -> None:
        self._opened: Counter[int] = Counter()
        self._ended: Counter[int] = Counter()
        self._lost: Counter[int] = Counter()

    def opened(self, at_ns: int) -> None:
        """A connection was established."""
        self._opened[at_ns // _TICK_NS] += 1

    def ended(self, at_ns: int, *, lost: bool) -> None:
        """A connection has ended; `lost` if that was not planned."""
        self._ended[at_ns // _TICK_NS] += 1
        self._lost[at_ns // _TICK_NS] += lost

    def take(self) -> list[ConnectionChange]:
        """The changes since the last call."""
        ticks = sorted(self._opened.keys() | self._ended.keys())
        taken = [
            ConnectionChange(each, self._opened[each], self._ended[each], self._lost[each]) for each in ticks
        ]
        self._opened, self._ended, self._lost = Counter(), Counter(), Counter()
        return taken


_WAITING_MAX: Final = 200
"""How many messages without an answer are listed of one connection."""


class EndedConnections:
    """The connections that were dropped, or closed without an answer to all; they are kept only in runs that break nodes."""

    def __init__(self, *, is_kept: bool) -> None:
        self._is_kept = is_kept
        self._found: list[EndedConnection] = []

    def note(self, session: Session, at_ns: int, failure: Failure | None, *, is_dropped: bool) -> None:
        """A connection has ended; the session does not know it yet."""
        if not self._is_kept:
            return
        stream, end = session.stream, session.stream.next_sequence
        waiting = [
            (number, session.times.of(number, end))
            for number in range(max(0, end - _WAITING_MAX), end)
            if number >= stream.expected or stream.is_missing(number)
        ]
        if is_dropped or failure is not None or waiting:
            node = session.attempt.node
            self._found.append(
                EndedConnection(at_ns, session.number, node, is_dropped, failure=failure, waiting=waiting)
            )

    def take(self) -> list[EndedConnection]:
        """Those since the last call."""
        found, self._found = self._found, []
        return found


WAITED_MIN_NS: Final = 3_000_000_000

UNANSWERED: Final = Failure("connect", "unanswered", "target")
"""The visit ended before its connect was answered."""


@dataclass(slots=True)
class _Visit:
    begun_ns: int
    failure: Failure | None = None


@dataclass(frozen=True, slots=True)
class FailedVisit:
    """A visit that ended without ever being connected and logged in; it belongs to the phase in which it began."""

    begun_ns: int
    failure: Failure


class Admissions:
    """The visits that are not connected and logged in yet."""

    def __init__(self) -> None:
        self._outside: dict[int, _Visit] = {}

    def begin(self, session: int, at_ns: int) -> None:
        """A session is planned from now on. If a connect of its last visit is still pending, that goes on."""
        self._outside.setdefault(session, _Visit(at_ns))

    def admit(self, session: int) -> int | None:
        """A session is connected and logged in; returns when its visit began, or None if it was admitted before."""
        visit = self._outside.pop(session, None)
        return None if visit is None else visit.begun_ns

    def fail(self, session: int, failure: Failure) -> None:
        """An attempt failed; those of sessions that were admitted before do not count."""
        visit = self._outside.get(session)
        if visit is not None:
            visit.failure = failure

    def stop(self) -> None:
        """The run ends early: sessions that would still have tried are not judged."""
        self._outside.clear()

    def end(self, session: int, now_ns: int) -> FailedVisit | None:
        """A visit is over and has no pending connect; None if it was not kept out."""
        visit = self._outside.pop(session, None)
        if visit is None or (visit.failure is None and now_ns - visit.begun_ns < WAITED_MIN_NS):
            return None
        return FailedVisit(visit.begun_ns, visit.failure or UNANSWERED)


EACH_MAX = 20
"""How many events of one kind a report lists individually."""


class EventLog:
    """The events since the last report."""

    def __init__(self, worker: int) -> None:
        self._worker = worker
        self._events: list[Event] = []
        self._counts: Counter[str] = Counter()

    def say(self, at_ns: int, kind: str, text: str, stream: int) -> None:
        """Record an event of a stream."""
        self._counts[kind] += 1
        if self._counts[kind] <= EACH_MAX:
            self._events.append(Event(at_ns=at_ns, kind=kind, text=text, worker=self._worker, stream=stream))

    def take(self) -> tuple[list[Event], int]:
        """The events since the last call, and how many were left out; the last event of a kind says so."""
        taken, left_out = self._events, 0
        for kind, count in self._counts.items():
            more = count - EACH_MAX
            if more > 0:
                last = next(event for event in reversed(taken) if event.kind == kind)
                text = f"and {more} more in the same second"
                taken.append(Event(at_ns=last.at_ns, kind=kind, text=text, worker=self._worker))
                left_out += more
        self._events, self._counts = [], Counter()
        return taken, left_out
