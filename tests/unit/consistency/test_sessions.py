"""What became of a session, from small histories."""

from __future__ import annotations

from collections import Counter
from typing import Any

import pytest

from squall.consistency.history import Operation
from squall.consistency.sessions import digests_of, sessions_after, type_of


def op(kind: str, at: int, state: object = None, fields: str = "xy", **more: Any) -> Operation:
    more = {"client": 1, "key": "s", "node": "a", **more}
    return Operation(op=kind, value=digests_of(state, fields), start_ns=at, end_ns=at + 1, **more)


LAST = {"x": 3, "y": 4}
BEFORE = [
    op("write", 0, {"x": 1, "y": 2}),
    op("write", 1, {"z": 9}, "z", client=2, key="t"),
    op("write", 2, LAST),
    op("write", 4, {"x": 5, "y": 6}, outcome="failed"),
    op("write", 6, {"x": 7, "y": 8}, outcome="unknown"),
    op("read", 10, outcome="unknown"),
]


@pytest.mark.parametrize(
    ("state", "more", "expected"),
    [
        (LAST, {}, ("preserved", 2, 2)),
        ({**LAST, "updated_at": 0}, {}, ("preserved", 2, 2)),
        ({"x": 7, "y": 8}, {}, ("preserved", 2, 2)),
        (LAST, {"node": "a"}, ("same_node", 2, 2)),
        (LAST, {"node": ""}, ("same_node", 2, 2)),
        (None, {}, ("forgotten", 0, 0)),
        (None, {"fresh": False}, ("unanswered", 0, 0)),
        ({"x": 3}, {}, ("incomplete", 1, 1)),
        ({"x": 1, "y": 2}, {}, ("outdated", 2, 0)),
        ({"x": 5, "y": 6}, {}, ("outdated", 2, 0)),
        ({"x": 3, "y": 8}, {}, ("outdated", 2, 1)),
        ("text", {}, ("outdated", 2, 0)),
        ({"z": 9}, {}, ("mixed_up", 1, 0)),
    ],
)
def test_the_first_answer_decides(state: object, more: dict[str, Any], expected: object) -> None:
    (session,) = sessions_after([*BEFORE, op("read", 20, state, **{"node": "b", **more})], 5)
    assert (session.fate, session.fields_read, session.fields_right) == expected


def test_a_loss_before_the_fault_or_without_state_is_not_judged() -> None:
    assert list(sessions_after(BEFORE, 11)) == list(sessions_after(BEFORE[3:], 0)) == []


def test_types_have_equal_shares_and_are_on_every_node() -> None:
    assert Counter(type_of(client, 3) for client in range(90)) == {0: 30, 1: 30, 2: 30}
    assert len({(client % 3, type_of(client, 3)) for client in range(90)}) == 9
