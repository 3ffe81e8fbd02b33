"""A counter-example is small, and proves what it claims."""

from __future__ import annotations

from histories import drawn, has_an_order, read, write
from squall.consistency.search import Budget
from squall.consistency.shrinking import shrunk


def test_it_never_invents_a_violation_and_keeps_no_needless_read() -> None:
    for seed in range(600):
        operations = drawn(seed, 10, unique=seed % 3 == 0)
        small = shrunk(operations, Budget(10**7))
        assert has_an_order(small) == has_an_order(operations), seed
        for each in small:
            assert each.may_write or has_an_order([other for other in small if other is not each]), seed


def test_a_stale_read_among_thousands_of_operations_takes_three() -> None:
    operations = [
        each for at in range(0, 4000, 4) for each in (write(at % 3, at, at + 1), read(at % 3, at + 2, at + 3))
    ]
    small = shrunk([*operations, read(2, 5000, 5001)], Budget(10**7))
    assert [(each.op, each.value) for each in small] == [("write", 2), ("write", 0), ("read", 2)]


def test_without_a_budget_it_stays_as_it_is() -> None:
    operations = [write(1, 0, 1), write(2, 2, 3), read(None, 4, 5)]
    assert shrunk(operations, Budget(0)) == operations
