"""The problems of users add up, in bounded memory."""

from __future__ import annotations

from squall.record.users import NAMES_MAX, UserProblem, add_problem


def test_equal_problems_add_up_and_too_many_become_one() -> None:
    problems: dict[tuple[str, str], UserProblem] = {}
    for longest_ms in (70, 40):
        for number in range(NAMES_MAX + 5):
            add_problem(problems, UserProblem("blocked", str(number), 1, longest_ms))
    assert len(problems) == NAMES_MAX + 1
    assert problems["blocked", "0"] == UserProblem("blocked", "0", 2, 70)
    assert problems["blocked", "other"].count == 10
