"""The search, on services that are functions."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from hypothesis import given
from hypothesis import strategies as st

from squall.verdict.capacity import Search, State, search


class Run(NamedTuple):
    level: int
    state: State
    borderline: bool = False
    admitted: int | None = None


def searched(service: Callable[[int, int], Run], start: int = 50) -> tuple[Search, list[int]]:
    """The end of a search, and its levels. The service gets the level and the number of the run."""
    runs: list[Run] = []
    while (level := (found := search(runs, start, 10_000, 0.1)).following) is not None:
        runs.append(service(level, len(runs)))
        assert len(runs) < 100
    return found, [each.level for each in runs]


def up_to(limit: int, level: int, above: State = "broke") -> Run:
    return Run(level, "held" if level <= limit else above)


def test_it_doubles_bisects_and_repeats_both_ends() -> None:
    found, levels = searched(lambda level, _: up_to(330, level))
    assert (found, levels) == (Search(325, 350, "broke"), [50, 100, 200, 400, 300, 350, 325, 350, 325])


@given(st.integers(1, 9_999), st.integers(1, 10_000), st.integers(0, 30))
def test_the_limit_is_known_to_a_tenth_although_one_run_breaks_by_chance(
    limit: int, start: int, odd: int
) -> None:
    found, _ = searched(lambda level, number: up_to(0 if number == odd else limit, level), start)
    assert found.low is not None
    assert found.high is not None
    assert found.low <= limit < found.high <= max(1.1 * found.low, found.low + 1)


@given(st.integers(1, 9_999), st.integers(1, 10_000))
def test_a_cap_is_found_exactly(cap: int, start: int) -> None:
    found, _ = searched(
        lambda level, _: Run(level, "held") if level <= cap else Run(level, "broke", admitted=cap), start
    )
    assert (found.low, found.ending) == (cap, "broke")


def test_a_service_that_always_lacks_one_connection_is_not_followed_down_one_by_one() -> None:
    found, levels = searched(lambda level, _: Run(level, "broke", admitted=level - 1 or None), 5_000)
    assert found == Search(None, 1, "broke")
    assert len(levels) < 30


def test_a_borderline_level_is_decided_by_two_of_three_runs() -> None:
    _, levels = searched(lambda level, number: Run(level, "held", True) if number == 1 else up_to(90, level))
    assert levels[:5] == [50, 100, 100, 100, 75]


def test_without_a_break_it_ends_at_the_highest_level_or_at_the_generators_limit() -> None:
    found, levels = searched(lambda level, _: Run(level, "held"), 3_000)
    assert (found, levels) == (Search(10_000, None, "highest"), [3_000, 6_000, 10_000, 10_000])
    assert searched(lambda level, _: up_to(330, level, "generator"))[0] == Search(325, 350, "generator")


def test_what_cannot_be_measured_ends_it() -> None:
    assert searched(lambda level, _: Run(level, "unknown", True)) == (Search(None, 50, "unknown"), [50, 50])


def test_a_dead_service_ends_it_and_one_that_is_back_does_not() -> None:
    dead = searched(lambda level, number: Run(level, "broke", True, 0) if number >= 3 else up_to(170, level))
    assert dead == (Search(100, 200, "down"), [50, 100, 200, 150, 150])
    back = searched(lambda level, number: Run(level, "broke", True, 0) if number == 3 else up_to(170, level))
    assert back[0] == Search(162, 175, "broke")


def test_a_service_that_does_not_recover_from_overload_has_no_capacity_claimed() -> None:
    assert searched(lambda level, number: up_to(170 if number < 3 else 0, level))[0].ending == "unsteady"


def test_an_interrupted_run_does_not_count() -> None:
    assert search([Run(50, "held"), Run(100, "stopped")], 50, 200, 0.1) == Search(50, None, following=100)
