"""Each violation fails the verdict that claims it, and no other."""

from __future__ import annotations

import pytest

from histories import drawn, has_an_order, read, write
from squall.consistency.check import Result, check_history
from squall.consistency.history import History, Operation, Partition

SPLIT = Partition((("a",), ("b", "c")), 100, 200)
VERDICTS = ("split_brain_prevented", "no_data_loss", "consistent", "health_truthful")


def checked(*operations: Operation) -> Result:
    return check_history(History([write(1, 0, 1, node="a"), *operations], [SPLIT]), health_grace_ns=30)


def failed(result: Result) -> list[str]:
    return [name for name in VERDICTS if getattr(result, name) is False]


def test_a_clean_partition_passes() -> None:
    result = checked(
        write(2, 101, None, node="a"),
        write(3, 110, 111, node="a", outcome="failed"),
        write(4, 120, 121, node="b"),
        read(1, 130, 131, node="a", fresh=False),
        read(None, 130, None, node="a"),
        write(True, 129, 130, node="a", op="health"),
        write(False, 150, 151, node="a", op="health"),
        read(2, 300, 301, node="c"),
    )
    assert [getattr(result, name) for name in ("linearizable", *VERDICTS)] == [True] * 5
    assert (result.attempted_without_quorum, result.examples) == (2, [])


def test_what_was_not_tried_is_unknown() -> None:
    assert [getattr(checked(), name) for name in ("linearizable", *VERDICTS)] == [None] * 5


@pytest.mark.parametrize(
    "more",
    [[], [read(2, 4, 5)], [write(3, 8, 9), read(3, 10, 11)]],
    ids=["final", "rolled back", "overwritten"],
)
def test_a_lost_write(more: list[Operation]) -> None:
    result = checked(write(2, 2, 3), read(1, 6, 7), *more)
    assert (failed(result), result.lost_writes) == (["no_data_loss"], [write(2, 2, 3)])
    assert list(result.examples[0].operations)[1:] == [write(2, 2, 3), read(1, 6, 7)]


def test_a_write_that_is_read_later_is_not_lost() -> None:
    result = checked(write(2, 2, 3), read(1, 4, 5), read(2, 6, 7))
    assert (failed(result), result.stale_reads) == (["consistent"], [read(1, 4, 5)])


def test_a_node_without_a_quorum_proves_no_loss() -> None:
    assert failed(checked(write(2, 110, 111, node="b"), read(1, 120, 121, node="a"))) == ["consistent"]


@pytest.mark.parametrize(("last", "also"), [(3, []), (2, ["no_data_loss"])])
def test_two_leaders_and_what_is_lost_at_the_healing(last: int, also: list[str]) -> None:
    writes = write(2, 110, 111, node="b"), write(3, 120, 121, node="a")
    result = checked(*writes, read(2, 130, 131, node="b"), read(last, 300, 301, node="b"))
    assert failed(result) == ["split_brain_prevented", *also]
    assert (result.linearizable, result.consistent, result.without_quorum) == (False, None, [writes[1]])
    assert result.examples[0].title.startswith("Two leaders")


def test_a_write_across_the_edge_of_a_partition_may_have_had_a_quorum() -> None:
    assert failed(checked(write(2, 99, 105, node="a"), write(3, 195, 201, node="a"))) == []


def test_a_false_health_check() -> None:
    assert failed(checked(write(True, 150, 151, node="a", op="health"))) == ["health_truthful"]


def test_a_refused_write_must_not_be_read() -> None:
    result = checked(write(2, 2, 3, outcome="failed"), read(2, 4, 5))
    assert (failed(result), len(result.examples[0].operations)) == (["consistent"], 2)


def test_a_truncated_history_may_lack_the_write() -> None:
    assert check_history(History([read(2, 4, 5)], is_truncated=True)).linearizable is None


def test_a_spent_budget_is_unknown() -> None:
    result = check_history(History([write(1, 0, 1), write(1, 2, 3), read(1, 4, 5)]), budget=1)
    assert (result.linearizable, result.consistent, result.no_data_loss) == (None, None, None)


def test_every_violation_fails_a_verdict_and_has_an_example() -> None:
    for seed in range(1500):
        operations = drawn(seed, 10, unique=seed % 3 > 0)
        result, is_violated = check_history(History(operations)), not has_an_order(operations)
        assert (
            (result.linearizable is False) == bool(failed(result)) == bool(result.examples) == is_violated
        ), seed
        assert not any(has_an_order(each.operations) for each in result.examples), seed
