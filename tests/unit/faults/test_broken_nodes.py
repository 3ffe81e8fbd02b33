"""Which connections ended with a broken node, and which of their messages went with it; times in seconds."""

from __future__ import annotations

import pytest

from squall.faults.broken_nodes import Downtime, downtimes, lost_with_node
from squall.record.failures import EndedConnection
from squall.record.snapshots import Event

S = 10**9
NODES = ("a", "b")
NOTICE_NS = 3 * S


def event(kind: str, at_s: float, node: str = "a") -> Event:
    return Event(at_ns=round(at_s * S), kind=kind, text="", name="crash", node=node)


def ended(at_s: float, node: str, *sent_s: float, stream: int = 7) -> EndedConnection:
    waiting = [(number, round(each * S)) for number, each in enumerate(sent_s)]
    return EndedConnection(round(at_s * S), stream, node, is_dropped=True, waiting=waiting)


DOWN = Downtime("crash", "a", 10 * S, 11 * S, 20 * S)


def test_each_node_of_a_fault_has_its_own_downtime() -> None:
    events = [
        *(event("fault_ordered", 10, node) for node in NODES),
        event("fault", 11),
        event("node_down", 12, "b"),
        event("node_up", 20),
    ]
    assert downtimes(events) == [DOWN, Downtime("crash", "b", 10 * S, 12 * S)]


def test_an_order_that_did_not_take_broke_nothing() -> None:
    assert downtimes([event("fault_ordered", 10)]) == []


@pytest.mark.parametrize(
    ("connection", "is_its"),
    [
        pytest.param(ended(11, "a"), True, id="of the node"),
        pytest.param(ended(10.5, "a"), True, id="before the fault was seen"),
        pytest.param(ended(9, "a"), False, id="before the fault"),
        pytest.param(ended(19, "a"), True, id="noticed late"),
        pytest.param(ended(22, "a"), False, id="after it was up again"),
        pytest.param(ended(11, "b"), False, id="of another node"),
        pytest.param(ended(13, ""), True, id="of no known node, soon"),
        pytest.param(ended(15, ""), False, id="of no known node, later"),
    ],
)
def test_a_connection_ends_with_its_node(connection: EndedConnection, is_its: bool) -> None:
    assert [each.connection for each in lost_with_node([connection], [DOWN], NODES, NOTICE_NS)] == (
        [connection] if is_its else []
    )


def test_all_connections_pass_the_load_balancer() -> None:
    down = Downtime("crash", "balancer", 10 * S, 11 * S, 20 * S)
    found = lost_with_node([ended(11, "a"), ended(12, "b"), ended(16, "b")], [down], NODES, NOTICE_NS)
    assert [each.connection.at_ns for each in found] == [11 * S, 12 * S]


def test_what_should_have_been_answered_before_is_not_taken_along() -> None:
    (found,) = lost_with_node([ended(13, "a", 5, 9.9, 10.1, 12)], [DOWN], NODES, NOTICE_NS)
    assert found.messages == (2, 3)


def test_a_drop_shows_when_the_node_went_down() -> None:
    (found,) = lost_with_node([ended(10.2, "a", 9.1, 9.3)], [DOWN], NODES, NOTICE_NS)
    assert found.messages == (1,)
