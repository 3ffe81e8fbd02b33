"""Conditions on the last interval of a ramp, in the form of thresholds: they slow or stop it.

    ws_response_time: p(95)>100           a metric and a bound, as in a threshold (`squall.verdict.expressions`)
    error_rate>0.02                       a figure of the interval (`squall.metrics.ramp_statistics`)

    error_rate  connection_success_rate  server_memory_usage  server_cpu_usage      shares from 0 to 1
    average_latency                                                                milliseconds, or "100ms"
    active_connections  connections_per_second  error_count                        numbers

A condition holds, does not hold, or is unknown if the interval has no figure for it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from squall.errors import ScenarioError
from squall.metrics.catalogue import CATALOGUE
from squall.metrics.ramp_statistics import RampStatistics
from squall.metrics.totals import Totals
from squall.scenario.models import Scenario, Threshold
from squall.statistics.estimates import number
from squall.verdict.expressions import (
    LIMIT,
    OPERATOR,
    Bound,
    guess,
    parse,
    problems,
    read_limit,
    read_operator,
)
from squall.verdict.judgement import Estimate, compare
from squall.verdict.thresholds import measure

FIGURES: Final[dict[str, str]] = {
    "active_connections": "connections",
    "connections_per_second": "connections a second",
    "average_latency": "ms",
    "error_count": "errors",
    "error_rate": "",
    "connection_success_rate": "",
    "server_memory_usage": "",
    "server_cpu_usage": "",
}
"""The figures of an interval that a condition may name, each with its unit."""

_METRIC: Final = re.compile(r"\s*([^\s{}:<>=!]+(?:\{[^{}]*\})?)\s*:?\s*(\S.*)", re.DOTALL)
_BOUND: Final = re.compile(rf"{OPERATOR}\s*{LIMIT}\s*")


@dataclass(frozen=True, slots=True)
class ConditionResult:
    """The result of a condition; `holds` is None if it is unknown."""

    holds: bool | None
    figure: float | None
    why: str
    """The condition and the figure in words; "" where there is none."""
    bound: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """A parsed condition: `bound` is one on a metric; if it is None, `name` is a figure of the interval."""

    text: str
    name: str
    operator: str
    limit: float
    bound: Bound | None = None

    def judge(self, interval: Totals, statistics: RampStatistics) -> ConditionResult:
        """The result for an interval."""
        figure = self._measured(interval, statistics)
        truth = compare(figure, self.operator, self.limit)
        if figure is None or truth == "unknown":
            return ConditionResult(None, None, "")
        why = f"{self.text} ({figure.evidence})"
        return ConditionResult(truth == "passed", figure.least, why, self.limit)

    def _measured(self, interval: Totals, statistics: RampStatistics) -> Estimate | None:
        if self.bound is not None:
            return measure(self.bound, interval)
        value = getattr(statistics, self.name)
        if value is None:
            return None
        of = f" of {statistics.average_latency_of}" if self.name == "average_latency" else ""
        unit = f" {FIGURES[self.name]}" if FIGURES[self.name] else ""
        return Estimate.exact(value, f"{number(value)}{unit}{of}")


def condition(text: str) -> Condition:
    """Parse a condition.

    Raises:
        ScenarioError: it is invalid; the message shows the valid forms.
    """
    match = _METRIC.fullmatch(text)
    if match is None:
        raise ScenarioError(
            f"{text!r} is not a valid condition; write one like error_rate>0.02 or ws_response_time: p(95)>100"
        )
    name, rest = match.groups()
    if name not in FIGURES:
        return _on_metric(text.strip(), name, rest)
    bound = _BOUND.fullmatch(rest)
    if bound is None:
        raise ScenarioError(f"{rest!r} is not a valid bound on {name}; write {name}>{_example(name)}")
    limit = read_limit(bound[2], FIGURES[name] or "share", part=not FIGURES[name])
    return Condition(text=text.strip(), name=name, operator=read_operator(bound[1]), limit=limit)


def condition_problems(texts: Iterable[str], scenario: Scenario) -> list[str]:
    """All problems of the conditions on a ramp of a scenario, a line each."""
    mistakes = []
    for text in texts:
        try:
            parsed = condition(text)
        except ScenarioError as error:
            mistakes.append(f"{text}: {error.message}")
            continue
        if parsed.bound is None:
            continue
        threshold = Threshold(metric=parsed.bound.metric_text, threshold=parsed.bound.threshold_text)
        mistakes += problems([threshold], scenario)
        if parsed.bound.selection.phase is not None:
            mistakes.append(f"{text}: a condition is about the last interval of the ramp; it names no phase")
    return mistakes


def _on_metric(text: str, metric: str, threshold: str) -> Condition:
    if metric.partition("{")[0] not in CATALOGUE:
        raise ScenarioError(f'there is no metric or figure "{metric}"{guess(metric, FIGURES)}')
    bound = parse(metric, threshold)
    return Condition(
        text=text, name=bound.metric.name, operator=bound.operator, limit=bound.limit, bound=bound
    )


def _example(name: str) -> str:
    return {"ms": "100", "": "0.02"}.get(FIGURES[name], "1000")
