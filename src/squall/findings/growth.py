"""Growth in long runs: memory, descriptors, threads and latency that rise, and throughput that falls. Pure.

Each figure has one point for each minute of a hold, and all are judged by one rule (docs/how-to/find-a-leak.md): the
trend is significant, it is there in each third of the time, and it is large enough to matter. It is not part of the verdict.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Generic, TypeVar

import numpy as np
from msgspec.structs import replace

from squall.findings.finding import Finding
from squall.metrics.totals import Follower, Totals
from squall.record.growth import Growth, GrowthLimit
from squall.record.resources import ResourceSample
from squall.record.run import Phase
from squall.record.snapshots import Event, Interval, SparseHistogram
from squall.statistics.distribution import Distribution
from squall.statistics.formatting import duration, megabytes, milliseconds, plain, rate
from squall.statistics.phases import is_settled, phase_at
from squall.statistics.timeline import Floats
from squall.statistics.trend import discoveries, slope_of, trend_of

POINTS_MIN: Final = 60
"""With fewer, slow noise looks like growth too often."""
POINTS_MAX: Final = 360
FALSE_DISCOVERY_RATE: Final = 0.01
CHANGE_MIN: Final = 0.05
"""Over the whole time, as a share of the median."""
THIRD_MIN: Final = 0.25
"""The least slope in each third, as a share of the whole slope: a cache that fills up keeps the sign, but not the rate."""
RESTART_FALL: Final = 0.2

_MINUTE_NS: Final = 60_000_000_000
_HOUR_S: Final = 3600
_DAY_S: Final = 24 * _HOUR_S

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Figure:
    """A figure that is followed. `worse` is the sign of a change for the worse, and `floor` the least one that counts."""

    name: str
    write: Callable[[float], str]
    worse: int = 1
    floor: float = 0.0


FIGURES: Final = {
    "memory_bytes": Figure("memory", megabytes),
    "descriptors": Figure("open descriptors", plain),
    "threads": Figure("threads", plain),
    "response_p50_ms": Figure("median response time", milliseconds, floor=5.0),
    "response_p95_ms": Figure("p95 response time", milliseconds, floor=5.0),
    "delivered_per_s": Figure("throughput", lambda value: rate(value, "msg"), worse=-1),
}


@dataclass(frozen=True, slots=True)
class _Second:
    length_ns: int
    delivered: int
    responses: Sequence[SparseHistogram]


class _Minutes(Generic[T]):
    """The figures of one source in one hold, by minute. Beyond `POINTS_MAX` every second minute is kept, and so on."""

    def __init__(self, source: str, figures_of: Callable[[Sequence[T]], dict[str, float]]) -> None:
        self._source, self._figures_of = source, figures_of
        self._points: list[tuple[float, dict[str, float]]] = []
        self._open: list[tuple[int, T]] = []
        self._minute, self._closed, self._stride = 0, 0, 1
        self._fitted: tuple[tuple[int, int], list[Growth]] = ((0, 0), [])

    def add(self, at_ns: int, hold: Phase, item: T) -> None:
        minute = (at_ns - hold.start_ns - 1) // _MINUTE_NS
        if minute > self._minute and self._open:
            if self._closed % self._stride == 0:
                self._points.append(self._open_point())
            if len(self._points) > POINTS_MAX:
                self._points, self._stride = self._points[::2], 2 * self._stride
            self._closed += 1
            self._open = []
        self._minute = minute
        self._open.append((at_ns, item))

    def trends(self, *, ended: bool) -> list[Growth]:
        """The trend of each figure. Calculated once a minute, because the live page asks every second."""
        state = (self._closed, len(self._open) if ended else 0)
        if state != self._fitted[0]:
            points = [*self._points, self._open_point()] if ended else self._points
            series = {name: [(at_s, each[name]) for at_s, each in points if name in each] for name in FIGURES}
            long = {name: np.array(each) for name, each in series.items() if len(each) >= POINTS_MIN}
            self._fitted = state, [_fit(self._source, name, each) for name, each in long.items()]
        return self._fitted[1]

    def _open_point(self) -> tuple[float, dict[str, float]]:
        middle_s = (self._open[0][0] + self._open[-1][0]) / 2e9
        return middle_s, self._figures_of([item for _, item in self._open])


class Growths(Follower):
    """Follows the holds of a run. Each is judged alone, since their loads may differ."""

    def __init__(self, limits: Iterable[GrowthLimit] = ()) -> None:
        self._limits = tuple(limits)
        self._series: dict[tuple[int, str], _Minutes[Any]] = {}
        self._phases: Mapping[int, Phase] = {}
        self._memory_max: dict[str, float] = {}
        self._last_ns = 0

    def add(self, interval: Interval, totals: Totals) -> Iterable[Event]:
        """Add one second."""
        length_ns, self._last_ns = max(1, interval.at_ns - self._last_ns), interval.at_ns
        delivered = sum(cell.delivered for cell in interval.messages)
        delivered += sum(cell.pushed for cell in interval.connections)
        responses = [cell.response for cell in interval.messages if cell.response is not None]
        self._add("", interval.at_ns, _Second(length_ns, delivered, responses), _of_seconds, totals)
        return ()

    def sampled(self, sample: ResourceSample, totals: Totals) -> None:
        """Add a sample, if it is one of the target."""
        if sample.role != "target":
            return
        if sample.memory_bytes and sample.memory_share:
            self._memory_max[sample.source] = round(sample.memory_bytes / sample.memory_share)
        self._add(sample.source, sample.at_ns, sample, _of_samples, totals)

    def sections(self) -> dict[str, Any]:
        """The trend of every figure with enough points."""
        trends = [
            trend
            for hold, source in sorted(self._series)
            for trend in self._series[hold, source].trends(ended=self._phases[hold].end_ns is not None)
        ]
        significant = discoveries([each.p_value for each in trends], FALSE_DISCOVERY_RATE)
        judged = [
            replace(each, found=each.found and sure) for each, sure in zip(trends, significant, strict=True)
        ]
        return {"growth": list(map(self._with_limit, judged))}

    def _add(
        self,
        source: str,
        at_ns: int,
        item: T,
        figures_of: Callable[[Sequence[T]], dict[str, float]],
        totals: Totals,
    ) -> None:
        self._phases = totals.phases
        hold = phase_at(totals.phases.values(), at_ns)
        if hold is not None and is_settled(hold.kind, hold.name):
            if (hold.id, source) not in self._series:
                self._series[hold.id, source] = _Minutes(source, figures_of)
            self._series[hold.id, source].add(at_ns, hold, item)

    def _with_limit(self, growth: Growth) -> Growth:
        """With the limit that it reaches first."""
        stated = [each for each in self._limits if each.source in (None, growth.source)]
        limits = [each.value for each in stated if each.figure == growth.figure]
        if growth.figure == "memory_bytes" and (most := self._memory_max.get(growth.source)):
            limits += [most, *(most * each.value for each in stated if each.figure == "memory_share")]
        if not limits:
            return growth
        limit = min(limits) if FIGURES[growth.figure].worse > 0 else max(limits)
        left_s = max(0.0, (limit - growth.last) / growth.per_hour * _HOUR_S) if growth.found else None
        return replace(growth, limit=limit, limit_in_s=left_s)


def _of_seconds(seconds: Sequence[_Second]) -> dict[str, float]:
    responses = Distribution()
    responses.add_each([each for second in seconds for each in second.responses])
    times_ns = zip(("response_p50_ms", "response_p95_ms"), responses.quantiles_ns(0.5, 0.95), strict=True)
    delivered_hz = 1e9 * sum(each.delivered for each in seconds) / sum(each.length_ns for each in seconds)
    return {"delivered_per_s": delivered_hz} | {name: ns / 1e6 for name, ns in times_ns if ns is not None}


def _of_samples(samples: Sequence[ResourceSample]) -> dict[str, float]:
    return {
        name: float(np.median(values))
        for name in FIGURES
        if (values := [value for each in samples if (value := getattr(each, name, None)) is not None])
    }


def _fit(source: str, name: str, points: Floats) -> Growth:
    """The trend of rows of (second, value). `found` does not include significance, which depends on the other figures."""
    points = _between_restarts(points) if source else points
    figure, (at_s, values) = FIGURES[name], points.T
    trend = trend_of(at_s, values)
    start_s, end_s = float(at_s[0]), float(at_s[-1])
    change = figure.worse * trend.slope * (end_s - start_s)
    matters = change > 0 and change >= max(figure.floor, CHANGE_MIN * float(np.median(values)))
    thirds = np.array_split(points, 3)
    return Growth(
        source=source,
        figure=name,
        found=matters and all(slope_of(*third.T) / trend.slope >= THIRD_MIN for third in thirds),
        start_s=start_s,
        end_s=end_s,
        first=max(0.0, trend.intercept + trend.slope * start_s),
        last=max(0.0, trend.intercept + trend.slope * end_s),
        per_hour=trend.slope * _HOUR_S,
        per_hour_least=trend.slope_least * _HOUR_S,
        per_hour_most=trend.slope_most * _HOUR_S,
        p_value=trend.p_value,
    )


def _between_restarts(points: Floats) -> Floats:
    """The longest part without a sudden fall, if it is long enough: a leak often ends in a restart, which would hide it."""
    falls = np.flatnonzero(points[1:, 1] < (1 - RESTART_FALL) * points[:-1, 1]) + 1
    longest: Floats = max(np.split(points, falls), key=len)
    return longest if len(longest) >= POINTS_MIN else points


def subject_of(growth: Growth) -> str:
    """What a trend is about: memory of target."""
    name = FIGURES[growth.figure].name
    return f"{name} of {growth.source}" if growth.source else name


def growth_finding(growth: Growth) -> Finding:
    """Growth that was found, as reports show it."""
    figure = FIGURES[growth.figure]
    least, most = sorted(figure.worse * each for each in (growth.per_hour_least, growth.per_hour_most))
    text = (
        f"{subject_of(growth)} {'grew' if figure.worse > 0 else 'fell'} by {figure.write(abs(growth.per_hour))} an hour"
        f" (95 % interval: {figure.write(least)} to {figure.write(most)}),"
        f" from {figure.write(growth.first)} to {figure.write(growth.last)}"
    )
    if growth.limit is not None and (left_s := growth.limit_in_s) is not None:
        limit = f"the limit of {figure.write(growth.limit)}"
        left = duration(left_s) if left_s < 2 * _DAY_S else f"{round(left_s / _DAY_S):,} days"
        text += f"; at this rate {limit} is reached in {left}" if left_s else f"; that is past {limit}"
    what = f"{growth.source}:{growth.figure}"
    return Finding(
        kind="growth", start_s=growth.start_s, end_s=growth.end_s, figure=growth.last, what=what, text=text
    )
