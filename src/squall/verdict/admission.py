"""Checks that the planned sessions could connect and log in: a part of integrity (see docs/reference/definitions.md).

Sessions that this machine itself kept out are not judged here: `squall.verdict.judge` makes such a run invalid. It is
unknown for sessions that still waited for their first answer at the end of the run, and for those that a fault of the
scenario may have kept out.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from squall.metrics.cell_totals import ConnectionTotals
from squall.metrics.totals import EVERYTHING, Selection, Totals
from squall.record.failures import Failure
from squall.record.verdicts import Judgement
from squall.scenario.models import Scenario
from squall.statistics.estimates import number
from squall.verdict.causes import BEFORE_OPEN, Cause, by_failure, is_lasting, summarize
from squall.verdict.expressions import Bound, parse
from squall.verdict.judgement import Estimate, judge_figure

ALL_CONNECTS_FAIL: Final = "all first connects failed for a lasting reason; --keep-trying continues anyway"
"""The reason why such a run is stopped."""

_TRIES_LEAST: Final = 3
_TRIES_ENOUGH: Final = 10
"""As many connects must have failed as are planned, within these bounds."""

_UNANSWERED: Final = "unanswered"
_JUDGED_BY: Final = {
    "ws_connect_failed": BEFORE_OPEN,
    "ws_connection_drop_rate": ("opening",),
    "ws_dropped": ("opening",),
}
"""The steps that a threshold on these metrics judges."""


def judge_admission(scenario: Scenario, totals: Totals, *, interrupted: bool = False) -> list[Judgement]:
    """Both checks; only the first if no session connected, because it explains why."""
    established = _established(totals, interrupted=interrupted)
    return [established] if established.figure == 0 else [established, _none_kept_out(scenario, totals)]


def all_connects_fail(scenario: Scenario, totals: Totals) -> bool:
    """Whether the first connects show that none will succeed: each failed for a reason that no retry can fix.

    False if the scenario has faults, which may cause the failures, and until every entry point was tried.
    """
    connections = totals.connections()
    if connections.established or scenario.faults:
        return False
    tries = min(max(scenario.load.connections, _TRIES_LEAST), _TRIES_ENOUGH)
    tried = {endpoint for (_, _, endpoint), cell in totals.connection_cells.items() if cell.failed}
    entry_points = {totals.places[endpoint].entry_point for endpoint in tried}
    return (
        connections.failed >= tries
        and (scenario.target.policy == "first" or len(entry_points) >= len(set(scenario.target.url)))
        and all(is_lasting(failure) for failure in connections.troubles)
    )


def connects_failed(connections: ConnectionTotals, blame: tuple[str, ...]) -> dict[Failure, int]:
    """The failed connects that are blamed on one of these."""
    return {
        failure: count
        for failure, count in connections.troubles.items()
        if failure.step in BEFORE_OPEN and failure.blame in blame
    }


def drops(connections: ConnectionTotals) -> Cause:
    """Why connections were dropped, except by squall."""
    failures = {
        failure: count
        for failure, count in connections.troubles.items()
        if failure.step == "open" and failure.blame != "tester"
    }
    if not failures:
        return Cause("")
    return summarize(
        failures,
        connections.established,
        "connections",
        result="connections dropped",
        explanations=connections.explanations,
    )


def is_blocked_locally(totals: Totals) -> bool:
    """Whether there was no connection at all, only because of this machine."""
    connections = totals.connections()
    by_others = connects_failed(connections, ("target", "network"))
    return not connections.established and not by_others and bool(connects_failed(connections, ("tester",)))


def _established(totals: Totals, *, interrupted: bool) -> Judgement:
    connections = totals.connections()
    words = f"{number(connections.established)} of {number(connections.attempted)} attempts"
    figure = Estimate.exact(connections.established, words)
    if is_blocked_locally(totals):
        figure = Estimate(0, math.inf, f"{words}, caused by this machine")
    elif interrupted and not connections.established and not connections.failed:
        figure = Estimate(0, math.inf, f"{words}, interrupted before the first was answered")
    cause = Cause("")
    if not connections.established and connections.attempted:
        cause = _no_connection(connections)
    return judge_figure("connections established", figure, ">", cause=cause)


def _no_connection(connections: ConnectionTotals) -> Cause:
    failed = connects_failed(connections, ("target", "network", "tester"))
    if not failed:
        return Cause(f"could not connect: no answer to any of {number(connections.attempted)} tries")
    return summarize(failed, connections.attempted, "tries", result="could not connect")


def _none_kept_out(scenario: Scenario, totals: Totals) -> Judgement:
    """The sessions that were kept out, without those that thresholds judge."""
    judged_here = Selection(phases=_phases_judged(totals))
    connections = totals.connections(judged_here)
    kept_out = by_failure(connections.kept_out)
    elsewhere = _judged_by_thresholds(scenario, totals, judged_here)
    failures = {
        failure: left
        for failure, count in kept_out.items()
        if failure.blame != "tester" and (left := count - elsewhere[failure]) > 0
    }
    planned = connections.admitted + sum(connections.kept_out.values())
    most = sum(failures.values())
    least = sum(count for failure, count in failures.items() if failure.kind != _UNANSWERED)
    least = max(0, least - _by_faults(failures, totals))
    cause = summarize(failures, planned, "sessions") if failures else Cause("")
    evidence = cause.words or f"0 of {number(planned)} sessions"
    return judge_figure("no session kept out", Estimate(least, most, evidence), cause=cause)


def _phases_judged(totals: Totals) -> frozenset[int] | None:
    """All phases except ramps that stopped because the target took no more connections."""
    frozen = {phase.id for phase in totals.phases.values() if phase.freeze is not None}
    return frozenset(totals.phases.keys() - frozen) if frozen else EVERYTHING.phases


def _judged_by_thresholds(scenario: Scenario, totals: Totals, judged_here: Selection) -> Counter[Failure]:
    """The failures that required thresholds judge, each in its part of the run."""
    bounds = [parse(each.metric, each.threshold) for each in scenario.thresholds if each.required]
    parts = {
        (step, replace(bound.selection, phases=judged_here.phases, step=None))
        for bound in bounds
        for step in _steps_judged(bound)
    }
    failures = Counter[Failure]()
    for step, part in parts:
        kept_out = by_failure(totals.connections(part).kept_out)
        failures.update({failure: count for failure, count in kept_out.items() if failure.step == step})
    return failures


def _steps_judged(bound: Bound) -> tuple[str, ...]:
    """The steps whose errors a bound judges completely."""
    selection = bound.selection
    if bound.metric.name == "ws_errors" and selection.kind is None and selection.blame is None:
        return (*BEFORE_OPEN, "opening") if selection.step is None else (selection.step,)
    return _JUDGED_BY.get(bound.metric.name, ())


def _by_faults(failures: Mapping[Failure, int], totals: Totals) -> int:
    """The most of them that faults of the scenario may have kept out."""
    if totals.reconciliation is None:
        return 0
    most = {(each.step, each.kind): each.most for each in totals.reconciliation.errors}
    return sum(min(count, most.get((failure.step, failure.kind), 0)) for failure, count in failures.items())
