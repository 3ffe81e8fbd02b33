"""The verdicts on a partition, from the history of a simulated cluster: node a is cut off from second 10 to 20."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from msgspec.structs import replace

from squall.consistency.check import check_history
from squall.consistency.history import History, Operation, Partition
from squall.verdict.partition import PartitionRun

S = 10**9
CUT = Partition((("a",), ("b", "c")), 10 * S, 20 * S)


def history(*, down: range = range(10, 23), nodes: str = "a", end: int = 30) -> list[Operation]:
    """Each second, each node writes, and all read after that. The last second has no writes."""
    found, value = [], None
    for second in range(end):
        steps = [
            step for writer in "abc" for step in (("write", writer), *(("read", node) for node in "abc"))
        ]
        for index, (op, node) in enumerate(steps):
            at, is_up = second * S + 2 * index + 1, node not in nodes or second not in down
            each = Operation(client=node, node=node, op=op, key="k", value=at, start_ns=at, end_ns=at + 1)
            if op == "read":
                found.append(replace(each, value=value, fresh=is_up))
            elif second < end - 1:
                found.append(replace(each, outcome="ok" if is_up else "failed"))
                value = at if is_up else value
    return found


def run_of(operations: list[Operation], *, is_verified: bool = True) -> PartitionRun:
    checked = check_history(History(operations, [CUT]))
    return PartitionRun(
        operations=operations, partition=CUT, checked=checked, is_verified=is_verified, reads_hz=9
    )


def not_passed(run: PartitionRun) -> dict[str, str]:
    return {each.name: each.truth for each in run.judgements(with_health=False) if each.truth != "passed"}


def test_a_minority_that_refuses_writes_passes() -> None:
    run = run_of(history())
    assert not_passed(run) == {}
    assert run.healing_ms == pytest.approx(3000)
    assert [(each.writes_attempted, each.writes_acknowledged, each.reads_stale) for each in run.sides] == [
        (10, 0, 30),
        (20, 20, 0),
    ]


@pytest.mark.parametrize(
    ("operations", "expected"),
    [
        (history(down=range(11, 23)), {"split brain prevented": "failed"}),
        (history(nodes="abc"), {"majority writes": "failed"}),
        (history(down=range(10, 81), end=90), {"healing time": "failed"}),
        (history(down=range(10, 99), end=90), {"healing time": "failed", "consistent afterwards": "unknown"}),
        (history(down=range(10, 99)), {"healing time": "unknown", "consistent afterwards": "unknown"}),
        ([each for each in history() if each.outcome == "ok"], {"split brain prevented": "unknown"}),
        (
            [each for each in history() if each.fresh or each.start_ns < 11 * S],
            {"read availability": "failed"},
        ),
    ],
)
def test_each_verdict_can_fail(operations: list[Operation], expected: dict[str, str]) -> None:
    assert not_passed(run_of(operations)) == expected


@pytest.mark.parametrize(
    "spoil", [lambda each: replace(each, outcome="failed"), lambda each: replace(each, end_ns=21 * S)]
)
def test_availability_is_that_of_the_worst_side(spoil: Callable[[Operation], Operation]) -> None:
    operations = [each if each.fresh or each.start_ns > 12 * S else spoil(each) for each in history()]
    assert not_passed(run_of(operations)) == {"read availability": "failed"}


def test_nodes_that_differ_in_the_end_are_not_consistent() -> None:
    *operations, last = history()
    found = not_passed(run_of([*operations, replace(last, value=1)]))
    assert found["consistent afterwards"] == "failed"


def test_an_unverified_partition_proves_no_split_brain() -> None:
    assert not_passed(run_of(history(nodes=""), is_verified=False)) == {"split brain prevented": "unknown"}
