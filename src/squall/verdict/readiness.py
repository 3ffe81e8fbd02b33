"""The threshold set `readiness`: bounds for a load test, as one named set.

Absolute numbers of connections are given as shares of the planned level, which is the highest level of any phase. Most
bounds are thresholds on metrics, and cover what these cover (`squall.verdict.thresholds`). The others:

- **Level reached**: the highest number held at a second's end is the planned level.
- **Connect success**: established / attempted.
- **Peak latency** (`squall.metrics.peaks`): of the ramp; of all phases if nothing was sent in the ramp.
- **Ramp, each 5 s** (`squall.verdict.ramp_checks`): connect success and average latency in the worst interval of a ramp up.
- **Average active connections**: held on average over the sustained phases / planned level.
- **Stability score**: connection time held / planned, over the sustained phases.
- **Stability checks** (`squall.findings.stability`): none fails. If only spikes made them fail, squall's own lag could
  be the cause, and the judgement counts as one on latency.
- **Peak memory and CPU** (`squall.metrics.resources`): the highest share in the sustained phases, and of several
  sources the highest. Required only if the scenario watches the target; otherwise listed as not measured. If more than
  a tenth of the samples failed, the peak may have been higher.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from squall.metrics.ramp_statistics import RampInterval
from squall.metrics.totals import Selection, Totals
from squall.record.snapshots import Event
from squall.record.verdicts import NOTHING_LEFT, CleanupResult
from squall.scenario.monitoring import Watch, provides
from squall.statistics.estimates import number, percent
from squall.statistics.phases import ramps, sustained
from squall.units import counted
from squall.verdict.expressions import parse
from squall.verdict.judgement import Estimate, compare, judge_figure
from squall.verdict.ramp_checks import Figure, RampChecks
from squall.verdict.thresholds import ThresholdResult, judge_bound

STABILITY_CHECKS: Final = "stability checks"
"""The bound on how many of them failed (`squall.findings.stability`)."""

_MISSED_MAX: Final = 0.1
"""The share of samples that may fail before a peak counts only as a lower bound."""

Measure = Callable[[Totals], Estimate | None]


@dataclass(frozen=True, slots=True)
class Latency:
    """A latency that no metric has: with and without pacer_lag, and the phases that it covers."""

    measure: Measure
    without_pacer_lag: Measure
    phases: Callable[[Totals], frozenset[int] | None]


@dataclass(frozen=True, slots=True)
class Requirement:
    """One bound of the set, as reports write it, and by whom it is asked for.

    `of` is what it is about: a metric and its aggregation, or else how it is measured. `watched` is the figure of the
    target's source that it needs: it is required only if that is watched.
    """

    name: str
    sign: str
    limit: float
    shown: str
    asked: str
    of: str | Measure | Latency
    watched: str = ""


def judge_readiness(
    totals: Totals, *, left: CleanupResult = CleanupResult(), watch: Watch | None = None
) -> list[ThresholdResult]:
    """Every bound of the set, for a finished run, with what it left open and what was to be watched."""
    results = [_evaluate(each, totals, watch) for each in READINESS]
    return [*results, _stability_checks(totals), _cleanup(left)]


def ramp_events(interval: RampInterval, at_ns: int) -> list[Event]:
    """An event for each of its two bounds that an interval of a ramp up missed, when it ends."""
    measured = {
        "ramp: connect success": _success_of(interval),
        "ramp: average latency": _latency_of(interval),
    }
    return [
        Event(
            at_ns=at_ns,
            kind="ramp_check",
            text=f"{each.name} is to be {each.shown}: {figure.evidence}",
            name=each.name,
            figure=figure.least,
            bound=each.limit,
        )
        for each in READINESS
        if (figure := measured.get(each.name)) is not None
        and compare(figure, each.sign, each.limit) == "failed"
    ]


def _evaluate(requirement: Requirement, totals: Totals, watch: Watch | None) -> ThresholdResult:
    bound = f"{requirement.shown} ({requirement.asked})"
    if isinstance(requirement.of, str):
        metric, _, aggregation = requirement.of.partition(" ")
        threshold = parse(metric, f"{aggregation}{requirement.sign}{requirement.limit}")
        return judge_bound(threshold, totals, name=requirement.name, source="readiness", bound=bound)
    measure = requirement.of.measure if isinstance(requirement.of, Latency) else requirement.of
    figure = measure(totals)
    is_watched = watch is not None and provides(watch, requirement.watched)
    judgement = judge_figure(
        requirement.name,
        figure,
        requirement.sign,
        requirement.limit,
        source="readiness",
        bound=bound,
        required=not requirement.watched or is_watched or figure is not None,
    )
    if not isinstance(requirement.of, Latency):
        return ThresholdResult(judgement=judgement)
    return ThresholdResult(
        judgement=judgement,
        timed=True,
        latency_limit_ms=requirement.limit,
        without_pacer_lag=compare(
            requirement.of.without_pacer_lag(totals), requirement.sign, requirement.limit
        ),
        phases=requirement.of.phases(totals),
    )


def _of_planned(held: Callable[[Totals], float | None]) -> Measure:
    """A number of connections as a share of the planned level."""

    def measure(totals: Totals) -> Estimate | None:
        levels = (max(phase.level_start, phase.level_end) for phase in totals.phases.values())
        planned, reached = max(levels, default=0), held(totals)
        if not planned or reached is None:
            return None
        return Estimate.exact(reached / planned, f"{number(reached)} of {number(planned)} planned")

    return measure


def _connect_success(totals: Totals) -> Estimate | None:
    connections = totals.connections()
    return _share(connections.established, connections.attempted)


def _stability(totals: Totals) -> Estimate | None:
    level = totals.level(_sustained(totals))
    return _share(level.held_of_planned_ns / 1e9, level.planned_ns / 1e9, " connection-seconds")


def _share(part: float, whole: float, unit: str = "") -> Estimate | None:
    words = f"{number(round(part))} of {number(round(whole))}{unit}"
    return Estimate.exact(part / whole, words) if whole else None


def _success_of(interval: RampInterval | None) -> Estimate | None:
    if interval is None or interval.success is None:
        return None
    established = interval.connections.established
    return _share(established, established + interval.connections.failed, f" up to {interval.at_s} s")


def _latency_of(interval: RampInterval | None, *, unlagged: bool = False) -> Estimate | None:
    if interval is None:
        return None
    return _milliseconds(interval.latency_ns(unlagged=unlagged), f"the slowest, up to {interval.at_s} s")


def _slowest(figure: Figure) -> Measure:
    unlagged = figure == "latency without pacer_lag"
    return lambda totals: _latency_of(RampChecks.of(totals).worst(figure), unlagged=unlagged)


def _peak_latency(*, unlagged: bool) -> Measure:
    def measure(totals: Totals) -> Estimate | None:
        ids = _peak_ids(totals)
        peak_ns = totals.peak_ns(Selection(phases=ids), unlagged=unlagged)
        return _milliseconds(
            peak_ns, f"the highest p99 of a window{'' if ids is None else ' of the ramp up'}"
        )

    return measure


def _peak_ids(totals: Totals) -> frozenset[int] | None:
    ids = ramps(totals.phases.values())
    return ids if totals.peak_ns(Selection(phases=ids)) is not None else None


def _milliseconds(value_ns: float | None, words: str) -> Estimate | None:
    return (
        None if value_ns is None else Estimate.exact(value_ns / 1e6, f"{number(value_ns / 1e6)} ms: {words}")
    )


def _target_peak(figure: str) -> Measure:
    def measure(totals: Totals) -> Estimate | None:
        phases = totals.phase_ids(_sustained(totals))
        gauge = totals.resources.highest(figure, role="target", phases=phases)
        if gauge is None or gauge.most is None:
            return None
        words = f"{percent(gauge.most)}, the highest of {counted(gauge.count, 'sample')}"
        if gauge.missed > _MISSED_MAX * (gauge.count + gauge.missed):
            return Estimate(gauge.most, math.inf, f"{words}; {number(gauge.missed)} more failed")
        return Estimate.exact(gauge.most, words)

    return measure


def _sustained(totals: Totals) -> Selection:
    return Selection(phases=sustained(totals.phases.values()))


def _stability_checks(totals: Totals) -> ThresholdResult:
    checks = totals.checks
    words = f"{number(checks.failed)} of {number(checks.checks)} failed"
    figure = Estimate.exact(checks.failed, words) if checks.checks else None
    bound = "none fails (sustained load: tolerances of the stability monitoring)"
    return ThresholdResult(
        judgement=judge_figure(STABILITY_CHECKS, figure, source="readiness", bound=bound),
        timed=0 < checks.failed == checks.failed_by_spikes_alone,
    )


def _cleanup(left: CleanupResult) -> ThresholdResult:
    figure = None
    if left.none_left is not None:
        at_squall, at_target = (
            "not measured" if each is None else number(each) for each in (left.at_squall, left.at_target)
        )
        words = (
            f"left at squall's end (connections, descriptors, tasks): {at_squall};"
            f" at the target's (connections or descriptors): {at_target}"
        )
        figure = Estimate(left.known, left.known if left.is_whole else math.inf, words)
    bound = "== 0 (ramp-down: resource cleanup success)"
    judgement = judge_figure(
        NOTHING_LEFT, figure, source="readiness", bound=bound, required=figure is not None
    )
    return ThresholdResult(judgement=judgement)


READINESS: Final = (
    Requirement(
        "connections reached", ">=", 1.0, "the planned level",
        "ramp-up: final connection count; overview: concurrent connections",
        _of_planned(lambda totals: totals.level().most),
    ),
    Requirement(
        "connect success", ">", 0.95, "> 95 %",
        "ramp-up: overall success rate", _connect_success,
    ),
    Requirement(
        "ramp: connect success", ">", 0.98, "> 98 % in each 5 s",
        "ramp-up: connection success rate at each call of the callback",
        lambda totals: _success_of(RampChecks.of(totals).worst("success")),
    ),
    Requirement(
        "ramp: average latency", "<", 150.0, "< 150 ms in each 5 s",
        "ramp-up: average latency at each call of the callback",
        Latency(_slowest("latency"), _slowest("latency without pacer_lag"), lambda totals: ramps(totals.phases.values())),
    ),
    Requirement(
        "average connect time", "<", 5000.0, "< 5,000 ms",
        "ramp-up: average connection time", "ws_connecting avg",
    ),
    Requirement(
        "peak latency", "<", 200.0, "< 200 ms",
        "ramp-up: peak latency",
        Latency(_peak_latency(unlagged=False), _peak_latency(unlagged=True), _peak_ids),
    ),
    Requirement(
        "average active connections", ">", 0.99, "> 99 % of the planned level",
        "sustained load: average active connections",
        _of_planned(lambda totals: totals.level(_sustained(totals)).mean),
    ),
    Requirement(
        "average latency", "<", 100.0, "< 100 ms",
        "sustained load: average message latency; overview: latency", "ws_response_time avg",
    ),
    Requirement(
        "delivery", ">", 0.999, "> 99.9 %",
        "sustained load: message delivery success; overview: message delivery", "ws_delivery_success rate",
    ),
    Requirement(
        "connection stability", ">", 0.98, "> 0.98",
        "sustained load: connection stability score", _stability,
    ),
    Requirement(
        "connection drop rate", "<", 0.01, "< 1 %",
        "overview: connection drop rate", "ws_connection_drop_rate rate",
    ),
    Requirement(
        "graceful disconnections", ">", 0.99, "> 99 %",
        "ramp-down: graceful disconnections", "ws_graceful_disconnections rate",
    ),
    Requirement(
        "final active connections", "==", 0.0, "== 0",
        "ramp-down: final active connections", "ws_connections value",
    ),
    Requirement(
        "target's peak memory", "<", 0.90, "< 90 %",
        "sustained load: peak memory", _target_peak("memory_share"), watched="memory_share",
    ),
    Requirement(
        "target's peak processor", "<", 0.85, "< 85 %",
        "sustained load: peak cpu", _target_peak("cpu_share"), watched="cpu_share",
    ),
)  # fmt: skip
"""Without the two bounds that are no figure of the totals alone: on stability checks, and on what is left open."""
