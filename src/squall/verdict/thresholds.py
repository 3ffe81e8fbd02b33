"""Judges thresholds on the merged results, during a run and after it.

A bound on something that was not measured is unknown, never passed. A counter without events is 0, but only if its
phase took place. A counter's rate is per second of the run, or of the selected phase.

During the run, messages without an outcome may still be delivered, and latency is not judged on a ramp that leads to a
hold: `Monitor` stops a run only for a result that can no longer change in these ways.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from squall.metrics.metric import Between, PerSecond, Reading, Share
from squall.metrics.peaks import Level
from squall.metrics.resources import Highest
from squall.metrics.totals import Selection, Totals
from squall.record.verdicts import CheckResult, Judgement
from squall.scenario.models import Scenario, Threshold
from squall.statistics.distribution import Distribution
from squall.statistics.estimates import number, run_time
from squall.statistics.phases import settled, sustained
from squall.units import counted
from squall.verdict.expressions import Bound, parse
from squall.verdict.judgement import Estimate, compare, judge_figure, of_events, unless_exceeded

_NS_PER_MS: Final = 1_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class ThresholdResult:
    """A bound with its judgement, and what is needed to decide whether squall's own lag could have changed it.

    `phases` are those that it was judged on (None: all). `latency_limit_ms` is the highest latency that it allows, None
    if it does not limit latency. `without_pacer_lag` is the result for response_time − pacer_lag, None for other figures.
    `timed`: it concerns latency or throughput, and so becomes unknown in an invalid run.
    """

    judgement: Judgement
    timed: bool = False
    latency_limit_ms: float | None = None
    without_pacer_lag: CheckResult | None = None
    phases: frozenset[int] | None = None


def judge_thresholds(thresholds: Sequence[Threshold], totals: Totals) -> list[ThresholdResult]:
    """Every threshold, in order, for a finished run.

    Raises:
        ScenarioError: one of them is invalid.
    """
    return [
        judge_bound(parse(each.metric, each.threshold), totals, required=each.required) for each in thresholds
    ]


def measure(
    bound: Bound, totals: Totals, *, without_pacer_lag: bool = False, waits: bool = False
) -> Estimate | None:
    """The figure of a bound, for the run so far; None if nothing was measured.

    `without_pacer_lag` uses response_time − pacer_lag, if the metric has it. With `waits` there is no figure until the
    metric's phases have begun.
    """
    selection = _selection(bound, totals, waits=waits)
    phases = totals.phase_ids(selection)
    if not totals.seconds or (phases is not None and not phases):
        return None
    if selection.type is not None and not any(
        selection.type in each for each in (totals.ask_names, *totals.types)
    ):
        return None
    if not bound.metric.is_tracked(totals.tracking):
        return None
    if bound.metric.by_receiver and not totals.is_seen(selection):
        return None
    read = bound.metric.without_pacer_lag if without_pacer_lag else None
    reading = (read or bound.metric.read)(totals, selection)
    figure = _figure(bound, reading, totals.length_s(selection))
    return of_events(figure, totals) if bound.metric.events else figure


class Monitor:
    """Thresholds with `abortOnFail`, checked each interval."""

    def __init__(self, scenario: Scenario) -> None:
        self._waits = scenario.load.hold > 0
        self._watched = [
            (threshold, parse(threshold.metric, threshold.threshold))
            for threshold in scenario.thresholds
            if threshold.abort_on_fail
        ]

    def check(self, totals: Totals) -> Judgement | None:
        """The first threshold that stops the run; None if none does."""
        at_s = totals.last_at_ns / 1e9
        for threshold, bound in self._watched:
            if at_s < threshold.delay_abort_eval:
                continue
            judgement = _judgement(
                bound, measure(bound, totals, waits=self._waits), totals, required=threshold.required
            )
            if judgement.truth == "failed":
                evidence = f"{judgement.evidence}, {run_time(at_s)} into the run"
                return msgspec.structs.replace(judgement, evidence=evidence, aborted=True)
        return None


def judge_bound(bound: Bound, totals: Totals, /, **described: Any) -> ThresholdResult:
    """The result of a bound on a metric; `described` may have its name, source and text, and whether it is required."""
    metric = bound.metric
    judgement = _judgement(bound, measure(bound, totals), totals, **described)
    other = judgement.truth
    if metric.without_pacer_lag is not None:
        other = compare(measure(bound, totals, without_pacer_lag=True), bound.operator, bound.limit)
    return ThresholdResult(
        judgement=judgement,
        timed=metric.timed
        or metric.kind == "trend"
        or (metric.kind, bound.aggregation) == ("counter", "rate"),
        latency_limit_ms=bound.limit if metric.latency and bound.operator in ("<", "<=") else None,
        without_pacer_lag=other,
        phases=totals.phase_ids(_selection(bound, totals, waits=False)),
    )


def _judgement(bound: Bound, figure: Estimate | None, totals: Totals, /, **described: Any) -> Judgement:
    known = {"name": bound.metric_text, "source": "threshold", "bound": bound.threshold_text}
    known |= _why_no_figure(bound.selection, totals)
    judgement = judge_figure(figure=figure, sign=bound.operator, limit=bound.limit, **(known | described))
    return unless_exceeded(judgement, totals) if bound.metric.windowed else judgement


def _why_no_figure(selection: Selection, totals: Totals) -> dict[str, str]:
    """The `missing` of a judgement on asks or actions, whose names are known only during the run."""
    name, names = selection.type, totals.ask_names
    if selection.action is not None:
        name, names = selection.action, totals.action_names
    if name is None or not names or any(name in each for each in totals.types):
        return {}
    if name not in names:
        return {"missing": f'not measured: nothing was called "{name}"; there are {", ".join(names)}'}
    return {"missing": "not measured in the phases that it covers"}


def _is_only_outside(phases: frozenset[int], selection: Selection, totals: Totals) -> bool:
    """Whether an ask or action of users did not occur in these phases, like a login during the ramp."""
    within = replace(selection, phases=phases)
    if selection.action is not None:
        return not totals.actions(within).intended
    return selection.type in totals.ask_names and not totals.messages(within).intended


def _selection(bound: Bound, totals: Totals, *, waits: bool) -> Selection:
    """The bound's own selection; if it names no phases, with those of its metric."""
    if bound.selection.phase is not None or bound.metric.over == "run":
        return bound.selection
    known = totals.phases.values()
    phases = settled(known) if bound.metric.over == "settled" else sustained(known)
    if not waits and _is_only_outside(phases, bound.selection, totals):
        return bound.selection
    if not phases and not waits:
        return bound.selection
    return replace(bound.selection, phases=phases)


def _figure(bound: Bound, reading: Reading, length_s: float) -> Estimate | None:
    if reading is None:
        return None
    if isinstance(reading, Distribution):
        return _trend(bound, reading)
    if isinstance(reading, Share):
        return _mean(bound, reading) if bound.metric.kind == "mean" else _share(reading)
    if isinstance(reading, PerSecond):
        return _per_second(bound, reading)
    if isinstance(reading, Level | Highest):
        return _gauge(bound, reading)
    if isinstance(reading, Between):
        return _count(bound, reading.least, reading.most, length_s)
    return _count(bound, reading, reading, length_s)


def _count(bound: Bound, least: int, most: int, length_s: float) -> Estimate | None:
    """A counter, whose unit is a noun in the plural; it may still increase to `most`."""
    unit = bound.metric.unit
    words = counted(least, unit.removesuffix("s"), unit)
    if most > least:
        words = f"{number(least)} to {number(most)} {unit}"
    if bound.aggregation == "count":
        return Estimate(least, most, words)
    if length_s <= 0:
        return None
    words = f"{number(least / length_s)} a second: {words} in {number(length_s)} s"
    return Estimate(least / length_s, most / length_s, words)


def _trend(bound: Bound, values: Distribution) -> Estimate | None:
    if bound.aggregation == "avg":
        value_ns = values.mean_ns
    else:
        shares = {"min": 0.0, "med": 0.5, "max": 1.0}
        value_ns = values.quantile_ns(shares[bound.aggregation] if bound.share is None else bound.share)
    if value_ns is None:
        return None
    value_ms = value_ns / _NS_PER_MS
    name = f"p({bound.share * 100:.6g})" if bound.share is not None else bound.aggregation
    return Estimate.exact(value_ms, f"{name} = {number(value_ms)} ms of {counted(values.count, 'value')}")


def _share(share: Share) -> Estimate | None:
    if share.of <= 0:
        return None
    least, most = share.least / share.of, share.most / share.of
    if share.least == share.most:
        return Estimate.exact(least, f"{number(least)}: {number(share.least)} of {number(share.of)}")
    parts = f"{number(share.least)} to {number(share.most)} of {number(share.of)}"
    words = f"{number(least)} to {number(most)}: {parts}"
    return Estimate(least, most, words)


def _per_second(bound: Bound, pace: PerSecond) -> Estimate:
    least = pace.least / pace.longest_s
    most = pace.most / pace.shortest_s if pace.shortest_s > 0 else math.inf
    if least == most:
        words = f"{number(least)} {bound.metric.unit}: {number(pace.least)} in {number(pace.longest_s)} s"
        return Estimate.exact(least, words)
    upto = f"to {number(most)}" if math.isfinite(most) else "or more, in so short a time,"
    words = f"{number(least)} {upto} {bound.metric.unit}: {number(pace.least)} in {number(pace.longest_s)} s"
    return Estimate(least, most, words)


def _mean(bound: Bound, total: Share) -> Estimate | None:
    if total.of <= 0:
        return None
    words = f"avg = {number(total.least / total.of)} {bound.metric.unit} of {number(total.of)}"
    if math.isinf(total.most):
        words += ", or more: not all was measured"
    return Estimate(total.least / total.of, total.most / total.of, words)


def _gauge(bound: Bound, level: Level | Highest) -> Estimate | None:
    value = {"value": level.last, "avg": level.mean, "min": level.least, "max": level.most}[bound.aggregation]
    if value is None:
        return None
    return Estimate.exact(value, f"{bound.aggregation} = {number(value)} {bound.metric.unit}")
