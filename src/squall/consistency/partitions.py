"""The partitions of a run, from the events in its record; this works for a killed run, too."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from squall.consistency.history import Partition
from squall.record.snapshots import FAULT, NODE_DOWN, Event


def partitions_of(
    events: Iterable[Event], nodes: Sequence[str], labels: Sequence[str] = ("partition",)
) -> list[Partition]:
    """One for each fault with these labels that took effect: from its last cut to the first order to heal."""
    partitions, events = [], list(events)
    for label in labels:
        its = [each for each in events if each.name == label]
        cut = {each.node: each.at_ns for each in its if each.kind in (FAULT, NODE_DOWN)}
        end_ns = min((each.at_ns for each in its if each.kind == "healing_ordered"), default=None)
        if cut and (end_ns is None or max(cut.values()) < end_ns):
            sides = [
                *((node,) for node in nodes if node in cut),
                tuple(node for node in nodes if node not in cut),
            ]
            partitions.append(Partition(tuple(filter(None, sides)), max(cut.values()), end_ns))
    return partitions
