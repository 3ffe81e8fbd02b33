"""Zones agree with the search."""

from __future__ import annotations

from histories import drawn, has_an_order, write
from squall.consistency.search import Budget, first_violation
from squall.consistency.zones import zones_of


def test_they_agree_with_the_search_and_each_conflict_is_one() -> None:
    answers = []
    for seed in range(3000):
        operations = drawn(seed, 16, unique=True)
        zones = zones_of(operations)
        assert zones is not None
        conflicts = list(zones.conflicts())
        answers.append(not conflicts and not zones.unwritten)
        assert answers[-1] == (first_violation(operations, Budget(10**7)) is None), seed
        assert not any(map(has_an_order, conflicts))
    assert 500 < sum(answers) < 2500


def test_they_need_unique_values() -> None:
    for other in (write(1, 2, 3), write(None, 2, 3), write(2, 2, 3, op="cas", expected=1)):
        assert zones_of([write(1, 0, 1), other]) is None
