"""Compares a figure with a bound: passed, failed, or unknown. Every judgement of a run is made here.

A figure is an interval from its lowest to its highest possible value; both are equal if it is known. A bound passes if
it holds for the whole interval, fails if it holds for no part of it, and is unknown otherwise, or if nothing was
measured. The end of the interval that is nearer to failing is shown; the evidence has both.
"""

from __future__ import annotations

import math
import operator
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Self

from msgspec.structs import replace

from squall.record.verdicts import BoundSource, CheckResult, Judgement
from squall.units import counted

if TYPE_CHECKING:
    from squall.metrics.totals import Totals

OPERATORS: Final[dict[str, Callable[[float, float], bool]]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "==": operator.eq,
    "!=": operator.ne,
}


@dataclass(frozen=True, slots=True)
class Estimate:
    """What was measured, and its evidence."""

    least: float
    most: float
    evidence: str

    @classmethod
    def exact(cls, value: float, evidence: str) -> Self:
        """A known value."""
        return cls(value, value, evidence)


def compare(figure: Estimate | None, sign: str, limit: float) -> CheckResult:
    """The result of a bound; None if nothing was measured."""
    if figure is None:
        return "unknown"
    if sign in ("==", "!=") and figure.least != figure.most:
        if figure.least <= limit <= figure.most:
            return "unknown"
        return "failed" if sign == "==" else "passed"
    ends = {OPERATORS[sign](end, limit) for end in (figure.least, figure.most)}
    if len(ends) == 2:
        return "unknown"
    return "passed" if ends == {True} else "failed"


def judge_figure(
    name: str,
    figure: Estimate | None,
    sign: str = "==",
    limit: float = 0,
    *,
    source: BoundSource = "integrity",
    bound: str = "",
    missing: str = "not measured",
    cause: tuple[str, str] = ("", ""),
    required: bool = True,
) -> Judgement:
    """The judgement on a figure.

    `bound` is how reports write it. `missing` says why there is no figure, `cause` what made it fail and what to do about
    it, both in words.
    """
    shown = None
    if figure is not None:
        shown = figure.most if sign in ("<", "<=") and math.isfinite(figure.most) else figure.least
    truth = compare(figure, sign, limit)
    words, advice = ("", "") if truth == "passed" else cause
    return Judgement(
        name=name,
        source=source,
        bound=bound or f"{sign} {limit:g}",
        figure=shown,
        truth=truth,
        required=required,
        evidence=missing if figure is None else figure.evidence,
        cause=words,
        advice=advice,
    )


def of_events(figure: Estimate | None, totals: Totals) -> Estimate | None:
    """A figure of events: a lower bound if a worker ended before its last report."""
    if figure is None or totals.events_complete:
        return figure
    words = f"{figure.evidence}, at least: a worker ended before its last report"
    return Estimate(figure.least, math.inf, words)


def unless_exceeded(judgement: Judgement, totals: Totals) -> Judgement:
    """A judgement on deliveries: unknown if more messages of a stream were missing at once than are told apart."""
    exceeded = totals.connections().window_exceeded
    if not exceeded or judgement.figure is None:
        return judgement
    words = f"{judgement.evidence}; the window of a stream was exceeded {counted(exceeded, 'time')}"
    return replace(judgement, truth="unknown", evidence=words)
