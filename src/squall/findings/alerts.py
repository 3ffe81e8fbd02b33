"""Alerts: figures of the last seconds that exceed their bounds, raised and cleared during the run. Pure.

docs/reference/definitions.md defines them. An alert clears only after two intervals well below its bound, to avoid flapping.
Alerts are shown and recorded; they are not part of the verdict.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Final, Literal

from squall.findings.finding import alert_figure
from squall.record.resources import ResourceSample
from squall.record.snapshots import CLEARED, RAISED, Event, Interval
from squall.scenario.monitoring import AlertBounds, Monitoring
from squall.statistics.estimates import number, percent
from squall.statistics.formatting import milliseconds

CLEAR_SHARE: Final = 0.9
CLEAR_INTERVALS: Final = 2

_NO_RANGES: Final[Mapping[str, tuple[int, int]]] = MappingProxyType({})

_NS: Final = 1_000_000_000
_MS: Final = 1_000_000


@dataclass(frozen=True, slots=True)
class Reading:
    """A figure of an interval, also in words."""

    figure: float
    words: str


@dataclass(slots=True)
class Hysteresis:
    """The state of one alert: raised above its bound, cleared after `CLEAR_INTERVALS` intervals well below it."""

    bound: float
    raised: bool = False
    quiet: int = 0

    def update(self, figure: float | None) -> Literal["raised", "cleared"] | None:
        """Add one interval's figure; returns the change."""
        if figure is None:
            return None
        if not self.raised:
            self.raised = figure > self.bound
            self.quiet = 0
            return "raised" if self.raised else None
        self.quiet = self.quiet + 1 if figure <= self.bound * CLEAR_SHARE else 0
        if self.quiet < CLEAR_INTERVALS:
            return None
        self.raised = False
        return "cleared"


class AlertWatch:
    """The alerts of one run, updated with its intervals and with samples of watched machines."""

    def __init__(self, monitoring: Monitoring) -> None:
        self._interval_ns = round(monitoring.interval * _NS)
        self._alerts = {name: Hysteresis(bound) for name, bound in bounds_of(monitoring.alerts).items()}
        self._window = _AlertWindow()
        self._held = 0
        self._second = _AlertWindow()
        self._held_last = 0
        self._until: dict[str, int] = {}
        """For alerts that are raised: the end of the last second above the bound."""

    def sampled(self, sample: ResourceSample) -> None:
        """Add one sample of a watched machine; only the target's count."""
        if sample.role == "target":
            self._window.target[sample.source] = self._second.target[sample.source] = sample

    def add(self, interval: Interval) -> list[Event]:
        """Add one second; returns the events of alerts that are raised and cleared."""
        window = self._window
        window.add(interval)
        self._note_above(interval)
        if interval.at_ns < window.start_ns + self._interval_ns:
            return []
        readings = window.readings(self._held)
        self._held = interval.held
        # A second that ends late must not shift all later ones.
        self._window = _AlertWindow(interval.at_ns - (interval.at_ns - window.start_ns) % self._interval_ns)
        return self.update(interval.at_ns, readings, window.above)

    def finish(self) -> list[Event]:
        """At the end of the run, clear the alerts whose last value was well below the bound."""
        events = []
        readings = self._window.readings(self._held)
        for name, until_ns in self._until.items():
            alert, reading = self._alerts[name], readings.get(name)
            is_over = alert.quiet > 0 if reading is None else reading.figure <= alert.bound * CLEAR_SHARE
            if is_over:
                text = f"{name}: at the end at most {CLEAR_SHARE:.0%} of {alert_figure(name, alert.bound)}"
                events.append(Event(at_ns=until_ns, kind=CLEARED, text=text, name=name, bound=alert.bound))
        return events

    def _note_above(self, interval: Interval) -> None:
        """Record for each value whether it was above its bound in this second, and since when."""
        second = self._second
        second.add(interval)
        for name, reading in second.readings(self._held_last).items():
            alert = self._alerts.get(name)
            # The drops of several seconds may exceed the bound together.
            if alert is None or reading.figure <= (0 if name == "connection_drop_rate" else alert.bound):
                continue
            begin_ns, end_ns = second.start_ns, interval.at_ns
            if name == "connection_latency":
                begin_ns, end_ns = second.slow_span(interval, alert.bound * _MS)
            before = self._window.above.get(name, (begin_ns, end_ns))
            self._window.above[name] = (min(before[0], begin_ns), max(before[1], end_ns))
        self._second, self._held_last = _AlertWindow(interval.at_ns), interval.held

    def update(
        self, at_ns: int, readings: dict[str, Reading], above: Mapping[str, tuple[int, int]] = _NO_RANGES
    ) -> list[Event]:
        """Compare an interval's figures with the bounds; returns the events.

        `above` has the time range in which each value was above its bound; by default it is `at_ns`.
        """
        events = []
        for name, alert in self._alerts.items():
            reading = readings.get(name)
            change = alert.update(None if reading is None else reading.figure)
            if reading is None:
                continue
            begin_ns, end_ns = above.get(name, (at_ns, at_ns))
            if reading.figure > alert.bound and name in above:
                self._until[name] = end_ns
            if change is None:
                continue
            happened_ns = begin_ns if change == "raised" else self._until.pop(name, at_ns)
            bound = alert_figure(name, alert.bound)
            raised = change == "raised"
            how = "above" if raised else f"for {CLEAR_INTERVALS} intervals at most {CLEAR_SHARE:.0%} of"
            events.append(
                Event(
                    at_ns=happened_ns,
                    kind=RAISED if raised else CLEARED,
                    text=f"{name}: {reading.words}, {how} {bound}",
                    name=name,
                    figure=reading.figure,
                    bound=alert.bound,
                )
            )
        return events


@dataclass(slots=True)
class _AlertWindow:
    """The values collected in the current alert interval."""

    start_ns: int = 0
    dropped: int = 0
    established: int = 0
    connects: int = 0
    connect_ns: int = 0
    responses: int = 0
    response_ns: int = 0
    longest_ns: int = 0
    target: dict[str, ResourceSample] = field(default_factory=dict)
    above: dict[str, tuple[int, int]] = field(default_factory=dict)
    """For each value the time range in which it was above its bound."""

    def add(self, interval: Interval) -> None:
        """Add one second."""
        for connections in interval.connections:
            self.dropped += connections.dropped
            self.established += connections.established
        connects = [each.connect for each in interval.connections if each.connect is not None]
        responses = [each.response for each in interval.messages if each.response is not None]
        self.connects += sum(each.count for each in connects)
        self.connect_ns += sum(each.sum_ns for each in connects)
        self.responses += sum(each.count for each in responses)
        self.response_ns += sum(each.sum_ns for each in responses)
        self.longest_ns = max([self.longest_ns, *(each.max_ns for each in (*connects, *responses))])

    def slow_span(self, interval: Interval, bound_ns: float) -> tuple[int, int]:
        """The time range of slow answers of a second: a silence, or since the slowest message was sent."""
        silent = max(interval.workers, key=lambda each: each.silence_ns, default=None)
        if silent is not None and silent.silence_ns > max(bound_ns, _NS):
            return silent.silence_start_ns, silent.silence_start_ns + silent.silence_ns
        waited_ns = self.longest_ns if self.longest_ns > _NS else 0
        return max(0, self.start_ns - waited_ns), interval.at_ns

    def readings(self, held: int) -> dict[str, Reading]:
        """The measured figures of the interval; `held` is the level at its start."""
        readings = {}
        latencies = [
            (total_ns / count / _MS, name)
            for name, count, total_ns in (
                ("connect_time", self.connects, self.connect_ns),
                ("response_time", self.responses, self.response_ns),
            )
            if count
        ]
        if latencies:
            mean_ms, name = max(latencies)
            readings["connection_latency"] = Reading(mean_ms, f"mean {name} {milliseconds(mean_ms)}")
        connections = held + self.established
        if connections:
            words = f"{number(self.dropped)} of {number(connections)} connections dropped"
            readings["connection_drop_rate"] = Reading(self.dropped / connections, words)
        for name, shares in (
            ("memory_usage", {source: each.memory_share for source, each in self.target.items()}),
            ("cpu_usage", {source: each.cpu_share for source, each in self.target.items()}),
        ):
            known = [(share, source) for source, share in shares.items() if share is not None]
            if known:
                share, source = max(known)
                readings[name] = Reading(share, f"{percent(share)} at {source}")
        return readings


def bounds_of(alerts: AlertBounds) -> dict[str, float]:
    """The active bounds by the alert's name; that of latency in milliseconds."""
    latency_s = alerts.connection_latency
    bounds = {
        "connection_latency": None if latency_s is None else latency_s * 1000,
        "memory_usage": alerts.memory_usage,
        "cpu_usage": alerts.cpu_usage,
        "connection_drop_rate": alerts.connection_drop_rate,
    }
    return {name: bound for name, bound in bounds.items() if bound is not None}
