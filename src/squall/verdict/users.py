"""The conditions of integrity for users, and the warnings about their code. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from squall.metrics.totals import Selection, Totals
from squall.metrics.users import problem_count
from squall.record.users import BLOCKED_ADVICE, ProblemKind, UserProblem
from squall.record.verdicts import Judgement
from squall.scenario.models import Scenario
from squall.statistics.estimates import number
from squall.units import counted
from squall.verdict.causes import Cause
from squall.verdict.judgement import Estimate, judge_figure, of_events

_WARNINGS_MAX: Final = 5


def judge_users(scenario: Scenario, totals: Totals) -> Iterator[Judgement]:
    """Nothing for a run without users. A threshold on errors, actions or late messages replaces the condition on them."""
    names = [each.name for each in scenario.populations if each.exchange.runs_users]
    if not names:
        return

    def none(name: str, count: int, one: str, several: str, example: str = "") -> Judgement:
        words = counted(count, one, several)
        cause = Cause(f"{words}: {example}" if example else words)
        return judge_figure(name, of_events(Estimate.exact(count, words), totals), cause=cause)

    def no_problem(name: str, kind: ProblemKind, one: str, several: str) -> Judgement:
        example = next((each.text for each in _problems(totals, kind)), "")
        return none(name, problem_count(totals, kind), one, several, example)

    bounded = {each.metric.strip() for each in scenario.thresholds}
    if "ws_user_errors" not in bounded:
        yield no_problem("no error in user code", "error", "error in user code", "errors in user code")
    yield no_problem("no user failed", "failure", "failure of a user", "failures of users")
    if totals.action_names and not bounded & {"ws_actions_failed", "ws_action_success"}:
        yield none("no action failed", totals.actions().lost, "action failed", "actions failed")
    if totals.ask_names and "ws_msgs_late" not in bounded:
        late = sum(totals.messages(Selection(population=name)).late for name in names)
        yield none("no late reply", late, "late reply", "late replies")
    if (copies := problem_count(totals, "duplicate")) and scenario.delivery.promise != "at-least-once":
        yield none("no broadcast duplicated", copies, "duplicate broadcast", "duplicate broadcasts")


def user_warnings(totals: Totals) -> Iterator[str]:
    """Calls that blocked the event loop, and users that did nothing."""
    for each in _problems(totals, "blocked")[:_WARNINGS_MAX]:
        times, longest = counted(each.count, "time"), number(each.longest_ms or 0)
        yield f"{each.text} blocked the event loop {times}, for up to {longest} ms; {BLOCKED_ADVICE}"
    for each in _problems(totals, "idle"):
        yield f"{each.text} ({counted(each.count, 'time')})"


def _problems(totals: Totals, kind: ProblemKind) -> list[UserProblem]:
    return sorted(
        (each for each in totals.user_problems.values() if each.kind == kind), key=lambda it: -it.count
    )
