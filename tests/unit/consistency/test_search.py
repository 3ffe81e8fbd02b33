"""The pruned search agrees with trying every order."""

from __future__ import annotations

import pytest

from histories import drawn, has_an_order, read, write
from squall.consistency.search import Budget, BudgetSpentError, first_violation


@pytest.mark.parametrize("unique", [True, False])
def test_it_agrees_with_the_definition(unique: bool) -> None:
    answers = []
    for seed in range(2000):
        operations = drawn(seed, 9, unique=unique, wrong=0.5)
        answers.append(has_an_order(operations))
        assert (first_violation(operations, Budget(10**7)) is None) == answers[-1], seed
    assert 300 < sum(answers) < 1700


def test_an_unknown_write_takes_effect_at_any_later_time_but_only_once() -> None:
    operations = [write(1, 0, 1, outcome="unknown"), write(2, 2, 3), read(1, 900, 901)]
    assert first_violation(operations, Budget(1000)) is None
    assert first_violation([*operations, write(2, 902, 903), read(1, 904, 905)], Budget(1000)) == 905


def test_a_long_history_needs_no_recursion() -> None:
    assert first_violation(drawn(1, 3000, unique=False, wrong=0), Budget(10**7)) is None


def test_it_gives_up_when_the_budget_is_spent() -> None:
    with pytest.raises(BudgetSpentError):
        first_violation([*(write(each, 0, 9) for each in range(40)), read(-1, 10, 11)], Budget(100_000))
