"""What clients saw of a fault of nodes: how soon they noticed, how many were cut off, and when service was back. Pure.

**Time zero** is when the fault was seen to have taken. A connection lost between the order and that moment shows that it had
taken earlier, and so does the first message from which on a silent one answered nothing. **Before** it are the last
`BEFORE_S` seconds of the hold in which no node was broken: connections held, deliveries per second, and the p95 of the
response time.

- **Detection**: the median time until a connection was noticed as lost, over those lost before service was back.
- **Missing**: the largest share of the connections before that was missing at one moment, exact to 10 ms. Silent
  connections are all missing at time zero, though clients notice and replace them one by one.
- **Recovery**: connections and deliveries are back within `SHARE` of before, and the p95 is at most as much above it, or
  `SLACK_MS`: in one second, and on average over the `STEADY_S` seconds that begin with it, in none of which connections
  are missing again. It is the end of that second.
- **Interruption**: the longest row of seconds without any delivery.

What is not known is None: there was no hold before the fault, or the run ended before service was back for long enough.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Any, Final

from msgspec.structs import replace

from squall.findings.outages import served_in
from squall.metrics.totals import Follower, Totals
from squall.record.failures import EndedConnection
from squall.record.findings import SHARE, STEADY_S, Failover, ServiceLevel
from squall.record.snapshots import (
    FAULT,
    FAULT_HEALED,
    FAULT_ORDERED,
    HEALING_ORDERED,
    HEALTH_CHECK_FAILED,
    NODE_REMOVED,
    ConnectionChange,
    Event,
    Interval,
)
from squall.statistics.estimates import milliseconds
from squall.statistics.phases import phase_at

BEFORE_S: Final = 10
BEFORE_MIN_S: Final = 3
SLACK_MS: Final = 5.0
WATCHED_MAX_S: Final = 3600
"""The longest time after a fault that is analysed."""

_NS: Final = 1_000_000_000
_EVENTS: Final = (FAULT_ORDERED, FAULT, HEALTH_CHECK_FAILED, NODE_REMOVED, HEALING_ORDERED, FAULT_HEALED)


@dataclass(frozen=True, slots=True, kw_only=True)
class ServedSecond:
    """One second of the hold, from the clients' view; `end_s` and `length_s` are seconds of the run."""

    end_s: float
    length_s: float
    held: int
    delivered: int
    response_p95_ms: float | None
    connects_failed: int = 0
    lost: int = 0
    lost_silent: int = 0


class Failovers(Follower):
    """The failovers of a run so far."""

    def __init__(self) -> None:
        self._events: list[Event] = []
        self._since_ns = 0
        self._held = 0
        self._quiet: deque[ServedSecond] = deque(maxlen=BEFORE_S)
        """The last seconds in which no node was broken, and service was as usual."""
        self._watched: dict[str, _Watched] = {}

    def happened(self, event: Event) -> None:
        """Add an event; only those of node faults count."""
        if event.node and event.kind in _EVENTS:
            self._events.append(event)

    def add(self, interval: Interval, totals: Totals) -> Iterable[Event]:
        """Add one second of the run."""
        since_ns, self._since_ns = self._since_ns, max(self._since_ns, interval.at_ns)
        for event in sorted(self._events, key=lambda each: each.at_ns):
            if event.at_ns < interval.at_ns:
                self._events.remove(event)
                self._take(event)
        if interval.at_ns <= since_ns:
            return ()
        self._held = interval.held
        phases = [phase_at(totals.phases.values(), at_ns) for at_ns in (since_ns + 1, interval.at_ns)]
        if any(phase is None or phase.kind != "sustained" for phase in phases):
            return ()  # in its last second a hold may end, and with it connections
        second = _served(interval, totals, since_ns)
        watched = [each for each in self._watched.values() if not each.is_recovered]
        for each in watched:
            each.add(second, interval.changes, _silent_since_s(interval.ended))
        if not watched:
            self._quiet.append(second)
        return ()

    def _take(self, event: Event) -> None:
        at_s = event.at_ns / _NS
        if event.name not in self._watched:
            found = Failover(name=event.name, nodes=(), ordered_s=at_s)
            self._watched[event.name] = _Watched(found, tuple(self._quiet), self._held)
        self._watched[event.name].happened(event, at_s)

    @property
    def all(self) -> list[Failover]:
        """One for each fault of nodes, in the order in which they were ordered."""
        return [each.result() for each in self._watched.values()]

    def are_recovered(self, faults: int) -> bool:
        """Whether so many faults have taken place, and service was back after each."""
        return len(self._watched) >= faults and all(each.is_recovered for each in self._watched.values())

    def sections(self) -> dict[str, Any]:
        """For the summary; nodes may have been healed after the last second of the load."""
        for event in [
            each for each in self._events if each.kind == FAULT_HEALED and each.name in self._watched
        ]:
            self._events.remove(event)
            self._take(event)
        return {"failovers": self.all}


@dataclass(slots=True)
class _Watched:
    """One fault, what came before it, and every second since."""

    found: Failover
    before: Sequence[ServedSecond]
    held: int
    """Connections before the first of `changes`."""
    detected_s: dict[tuple[str, str], float] = field(default_factory=dict)
    """By kind of event and node, when the cluster detected the fault."""
    seconds: list[ServedSecond] = field(default_factory=list)
    changes: list[ConnectionChange] = field(default_factory=list)
    silent_s: list[float] = field(default_factory=list)
    """Since when a connection that was lost for its silence had got no answer; only the earliest after the order."""
    is_recovered: bool = False

    def happened(self, event: Event, at_s: float) -> None:
        """Add an event of this fault."""
        found = self.found
        if event.kind == FAULT_ORDERED:
            self.found = replace(found, nodes=(*found.nodes, event.node))
        elif event.kind == FAULT:
            self.found = replace(found, took_s=at_s, verified=event.verified is not False)
        elif event.kind == FAULT_HEALED:
            self.found = replace(found, healed_s=at_s)
        elif event.kind != HEALING_ORDERED:
            self.detected_s[event.kind, event.node] = at_s
        elif found.healing_s is None and found.healed_s is None:
            self.found = replace(found, healing_s=at_s)

    def add(
        self, second: ServedSecond, changes: Iterable[ConnectionChange], silent_s: Iterable[float]
    ) -> None:
        """Add a second of the hold."""
        if len(self.seconds) < WATCHED_MAX_S:
            self.seconds.append(second)
            self.changes += changes
            since_s = [each for each in (*self.silent_s, *silent_s) if each >= self.found.ordered_s]
            self.silent_s = sorted(since_s)[:1]
        result = self.result()
        self.is_recovered = result.recovery_s is not None and not result.still_missing

    def _detected_after(self, kind: str, zero_s: float) -> float | None:
        times_s = [at_s for (detected, _), at_s in self.detected_s.items() if detected == kind]
        return max(0.0, max(times_s) - zero_s) if times_s else None

    def result(self) -> Failover:
        """What was seen so far."""
        if self.found.took_s is None:
            return self.found
        changes, seconds = sorted(self.changes), self.seconds
        lost_s = (each.at_s for each in changes if each.lost and each.at_s >= self.found.ordered_s)
        zero_s = min([self.found.took_s, *lost_s, *self.silent_s])
        before = level_of(self.before) if _is_baseline(self.before) else None
        back = None if before is None else _back(seconds, before, zero_s)
        until_s = seconds[-1].end_s if back is None and seconds else zero_s if back is None else back.end_s
        lost = [change for change in changes if change.lost and zero_s <= change.at_s <= until_s]
        silent = sum(each.lost_silent for each in seconds if each.end_s <= until_s)
        held_before = min((each.held for each in self.before), default=0)
        return replace(
            self.found,
            zero_s=zero_s,
            lost=sum(change.lost for change in lost),
            connects_failed=sum(each.connects_failed for each in seconds if each.end_s <= until_s),
            detection_s=_median([(change.at_s - zero_s, change.lost) for change in lost]),
            detection_last_s=lost[-1].at_s - zero_s if lost else None,
            health_check_s=self._detected_after(HEALTH_CHECK_FAILED, zero_s),
            load_balancer_s=self._detected_after(NODE_REMOVED, zero_s),
            reconnected_s=_reconnected_after(changes, lost[-1], zero_s) if lost else None,
            connects_peak_hz=_peak_connects(changes),
            still_missing=max(0, held_before - seconds[-1].held) if seconds else 0,
            missing_most=_missing_most(self.held, silent, changes, before),
            recovery_s=None if back is None else back.end_s - zero_s,
            interruption_s=_longest_interruption(seconds),
            watched_s=max(0.0, seconds[-1].end_s - zero_s) if seconds else 0.0,
            before=before,
            after=level_of(seconds[-STEADY_S:]) if seconds else None,
        )


def _silent_since_s(ended: Iterable[EndedConnection]) -> Iterator[float]:
    """Of each connection that was lost for its silence, when the first message was sent after which nothing was answered."""
    for connection in ended:
        if connection.failure is None or connection.failure.kind != "silent" or not connection.waiting:
            continue
        last = connection.waiting[-1][0]
        tail = [
            sent_ns
            for index, (number, sent_ns) in enumerate(reversed(connection.waiting))
            if number == last - index and sent_ns >= 0
        ]
        if tail:
            yield tail[-1] / _NS


def _served(interval: Interval, totals: Totals, since_ns: int) -> ServedSecond:
    delivered, response = served_in(interval, totals)
    return ServedSecond(
        end_s=interval.at_ns / _NS,
        length_s=(interval.at_ns - since_ns) / _NS,
        held=interval.held,
        delivered=delivered,
        response_p95_ms=milliseconds(response.quantile_ns(0.95)),
        connects_failed=sum(cell.failed for cell in interval.connections),
        lost=sum(change.lost for change in interval.changes),
        lost_silent=sum(
            count
            for cell in interval.connections
            for failure, count in cell.troubles
            if failure.kind == "silent"
        ),
    )


def _is_baseline(seconds: Sequence[ServedSecond]) -> bool:
    """Whether they are enough, and undisturbed: a service that was already failing would recover too easily."""
    return len(seconds) >= BEFORE_MIN_S and sum(each.lost for each in seconds) <= SHARE * seconds[-1].held


def level_of(seconds: Sequence[ServedSecond]) -> ServiceLevel:
    """The mean of some seconds, at least one; of the p95 the median."""
    p95s = sorted(each.response_p95_ms for each in seconds if each.response_p95_ms is not None)
    return ServiceLevel(
        connections=sum(each.held for each in seconds) / len(seconds),
        delivered_hz=sum(each.delivered for each in seconds) / sum(each.length_s for each in seconds),
        response_p95_ms=p95s[len(p95s) // 2] if p95s else None,
    )


def is_back(now: ServiceLevel, before: ServiceLevel, deviation: float = SHARE) -> bool:
    """Whether service is as good as before, within a share of that."""
    is_slow = False
    if before.response_p95_ms is not None and now.response_p95_ms is not None:
        slack_ms = max(deviation * before.response_p95_ms, SLACK_MS)
        is_slow = now.response_p95_ms > before.response_p95_ms + slack_ms
    return (
        now.connections >= (1 - deviation) * before.connections
        and now.delivered_hz >= (1 - deviation) * before.delivered_hz
        and not is_slow
    )


def _back(seconds: Sequence[ServedSecond], before: ServiceLevel, zero_s: float) -> ServedSecond | None:
    """The first second in which service was back for good."""
    for number, first in enumerate(seconds[: max(0, len(seconds) - STEADY_S + 1)]):
        steady = seconds[number : number + STEADY_S]
        if (
            first.end_s - first.length_s >= zero_s
            and is_back(level_of([first]), before)
            and min(each.held for each in steady) >= (1 - SHARE) * before.connections
            and is_back(level_of(steady), before)
        ):
            return first
    return None


def _reconnected_after(
    changes: Iterable[ConnectionChange], last_loss: ConnectionChange, zero_s: float
) -> float | None:
    missing = 0
    for change in changes:
        missing += change.ended - change.opened
        if missing <= 0 and change >= last_loss:
            return change.at_s - zero_s
    return None


def _peak_connects(changes: Iterable[ConnectionChange]) -> int:
    by_second: Counter[int] = Counter()
    for change in changes:
        by_second[int(change.at_s)] += change.opened
    return max(by_second.values(), default=0)


def _missing_most(
    held: int, silent: int, changes: Iterable[ConnectionChange], before: ServiceLevel | None
) -> float | None:
    """From the connections held before the fault, and every change since."""
    if before is None or not before.connections:
        return None
    steps = accumulate((change.opened - change.ended for change in changes), initial=held)
    fewest = min(*steps, max(0, held - silent))
    return max(0.0, 1 - fewest / before.connections)


def _longest_interruption(seconds: Iterable[ServedSecond]) -> float:
    longest_s = present_s = 0.0
    for second in seconds:
        present_s = 0.0 if second.delivered else present_s + second.length_s
        longest_s = max(longest_s, present_s)
    return longest_s


def _median(counted: Sequence[tuple[float, int]]) -> float | None:
    """The median of values that each occurred so many times."""
    total, passed = sum(count for _, count in counted), 0
    for value, count in sorted(counted):
        passed += count
        if 2 * passed >= total:
            return value
    return None
