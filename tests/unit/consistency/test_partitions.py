"""A partition lasts only while all of its cuts are certain."""

from __future__ import annotations

from squall.consistency.history import Partition
from squall.consistency.partitions import partitions_of
from squall.record.snapshots import Event

STEPS = [
    ("fault_ordered", "a"),
    ("fault", "a"),
    ("node_down", "b"),
    ("healing_ordered", "b"),
    ("healing_ordered", "a"),
]
EVENTS = [
    Event(at_ns=at, kind=kind, text="", name="partition", node=node) for at, (kind, node) in enumerate(STEPS)
]


def test_from_the_last_cut_to_the_first_order_to_heal() -> None:
    assert partitions_of(EVENTS, "ab") == [Partition((("a",), ("b",)), 2, 3)]


def test_that_of_a_killed_run_has_no_end() -> None:
    assert partitions_of(EVENTS[:2], "abc") == [Partition((("a",), ("b", "c")), 1)]


def test_a_fault_that_did_not_take_or_another_fault_is_none() -> None:
    assert partitions_of([EVENTS[0], EVENTS[4]], "abc") == partitions_of(EVENTS, "abc", ["other"]) == []
