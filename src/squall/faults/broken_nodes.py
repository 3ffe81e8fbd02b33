"""What broken nodes did to connections and their messages: from the events of the faults, and the connections that ended.

A connection ended with a node if the node that had answered its upgrade was down then. Where that node's name is not one
of the cluster's (the service names none, or a load balancer is down), the connections count that ended within
`notice_ns` after the fault took effect. Lost with them are the unanswered messages sent from `NOTICED_NS` before
the node went down; what was sent earlier should have been answered. Pure.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from squall.record.failures import EndedConnection
from squall.record.snapshots import FAULT, FAULT_HEALED, FAULT_ORDERED, NODE_DOWN, NODE_UP, Event

NOTICED_NS: Final = 1_000_000_000
"""What is sent within this time after the end of a connection may still use it: the sender notices the end later."""
_NEVER_NS: Final = 1 << 62


@dataclass(frozen=True, slots=True)
class Downtime:
    """A node was broken by a fault: from the order on, for certain since `since_ns`, until it was up again."""

    fault: str
    node: str
    ordered_ns: int
    since_ns: int
    until_ns: int = _NEVER_NS


@dataclass(frozen=True, slots=True)
class TakenAlong:
    """A connection that ended with a node, and the numbers of the messages lost with it."""

    fault: str
    connection: EndedConnection
    messages: tuple[int, ...]


def downtimes(events: Iterable[Event]) -> list[Downtime]:
    """When each node was down, from the events of node faults."""
    ordered: dict[tuple[str, str], int] = {}
    down: dict[tuple[str, str], Downtime] = {}
    over = []
    for event in sorted(events, key=lambda each: each.at_ns):
        key = event.name, event.node
        if event.kind == FAULT_ORDERED:
            ordered[key] = event.at_ns
        elif event.kind in (FAULT, NODE_DOWN):
            down[key] = Downtime(*key, ordered.get(key, event.at_ns), event.at_ns)
        elif event.kind in (FAULT_HEALED, NODE_UP) and key in down:
            began = down.pop(key)
            over.append(Downtime(*key, began.ordered_ns, began.since_ns, event.at_ns))
    return [*over, *down.values()]


def lost_with_node(
    ended: Sequence[EndedConnection], down: Sequence[Downtime], nodes: Collection[str], notice_ns: int
) -> Iterator[TakenAlong]:
    """The connections that ended with a node, each with the first fault that explains it; `nodes` are the cluster's."""
    left = list(ended)
    for each in sorted(down, key=lambda each: each.since_ns):
        its: list[EndedConnection] = []
        others: list[EndedConnection] = []
        for connection in left:
            (its if _is_of(connection, each, nodes, notice_ns) else others).append(connection)
        left = others
        since_ns = min([each.since_ns, *(one.at_ns for one in its if one.is_dropped)])
        for connection in its:
            yield TakenAlong(
                each.fault,
                connection,
                tuple(number for number, sent_ns in connection.waiting if sent_ns >= since_ns - NOTICED_NS),
            )


def _is_of(connection: EndedConnection, down: Downtime, nodes: Collection[str], notice_ns: int) -> bool:
    until_ns = down.until_ns + NOTICED_NS
    if down.node not in nodes or connection.node not in nodes:
        until_ns = min(until_ns, down.since_ns + notice_ns)
    elif connection.node != down.node:
        return False
    return down.ordered_ns <= connection.at_ns <= until_ns
