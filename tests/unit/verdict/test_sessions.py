"""The bounds of a session type."""

from __future__ import annotations

from dataclasses import replace

import pytest

from squall.consistency.sessions import Session
from squall.verdict.sessions import judge_mixing, judge_type, over_failures

S = 10**9
GOOD = Session(0, "a", "preserved", 0, S, 4, 4)
SILENT = Session(0, "a", "unanswered", 0)
FORGOTTEN = Session(0, "a", "forgotten", 0, S)


@pytest.mark.parametrize(
    ("criticality", "others", "expected"),
    [
        ("critical", [], "passed passed passed"),
        ("high", [FORGOTTEN] * 4, "passed passed passed"),
        ("high", [FORGOTTEN] * 5, "failed passed passed"),
        ("critical", [FORGOTTEN], "failed passed passed"),
        ("high", [replace(GOOD, fate="outdated", fields_right=3)], "passed failed passed"),
        ("high", [replace(GOOD, answered_ns=5 * S)] * 2, "passed passed passed"),
        ("critical", [replace(GOOD, answered_ns=5 * S)] * 2, "passed passed failed"),
        ("high", [replace(GOOD, fate="same_node")] * 9, "unknown passed passed"),
        ("high", [SILENT] * 9, "unknown passed unknown"),
        ("critical", [SILENT] * 9, "failed passed failed"),
    ],
)
def test_each_bound_can_fail(criticality: str, others: list[Session], expected: str) -> None:
    _, judged = judge_type("t", criticality, others + [GOOD] * (100 - len(others)), 8 * S)
    assert [each.truth for each in judged] == expected.split()


def test_without_a_lost_connection_nothing_is_known() -> None:
    result, judged = judge_type("t", "high", [], S)
    assert {each.truth for each in (*judged, judge_mixing([]))} == {"unknown"}
    assert result.state_preservation_rate is result.data_consistency is result.session_recovery_time is None


def test_one_mixed_up_session_fails() -> None:
    assert judge_mixing([replace(GOOD, fate="mixed_up"), *[GOOD] * 9999]).truth == "failed"


def test_failures_add_up_by_session() -> None:
    parts = ([GOOD, GOOD, FORGOTTEN], [replace(GOOD, answered_ns=3 * S)])
    whole = over_failures([judge_type("t", "high", each, 8 * S)[0] for each in parts])
    assert (whole.state_preservation_rate, whole.session_recovery_time) == (0.75, 3000)
