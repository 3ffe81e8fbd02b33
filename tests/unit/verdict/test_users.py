"""The conditions on users, and the thresholds that replace them."""

from __future__ import annotations

from typing import Any

import pytest

from squall.metrics.totals import Totals
from squall.record.snapshots import Interval, UserReport
from squall.record.users import UserProblem
from squall.scenario.loader import load_scenario
from squall.verdict.users import judge_users


@pytest.mark.parametrize(
    ("kind", "settings", "failed"),
    [
        ("error", {}, ["no error in user code"]),
        ("error", {"thresholds": {"ws_user_errors": "count<5"}}, []),
        ("failure", {}, ["no user failed"]),
        ("duplicate", {}, ["no broadcast duplicated"]),
        ("duplicate", {"delivery": {"promise": "at-least-once"}}, []),
        ("blocked", {}, []),
    ],
)
def test_a_problem_fails_its_own_condition(kind: Any, settings: dict[str, Any], failed: list[str]) -> None:
    given = {"target": "ws://h/", "exchange": {"kind": "user", "script": "chat:Chat"}, **settings}
    totals = Totals(["main"], [["message"]])
    totals.add(
        Interval(index=0, at_ns=1, held=0, planned=0, users=UserReport(problems=[UserProblem(kind, "x")]))
    )
    judged = judge_users(load_scenario(given).scenario, totals)
    assert [each.name for each in judged if each.truth != "passed"] == failed
