"""Divides a run by labels, so that a metric can be read for each group; `sum by (label)` gives the total again.

Every cell is in exactly one group, so that the groups add up to the whole. Phases of one name are one group. Groups are
in the order of their first occurrence; beyond `most` of them, everything is in one called `OTHER`, so that labels are
bounded, and a group keeps its cells.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final, TypeVar

from squall.metrics.cell_totals import ConnectionTotals, MessageTotals
from squall.metrics.totals import EVERYTHING, Selection, Totals

OTHER: Final = "_other"
"""The value of every label of the group for everything beyond the limit."""

Labels = dict[str, str]
_Cells = TypeVar("_Cells", MessageTotals, ConnectionTotals)


_NO_MESSAGES: Final = MessageTotals()
_NO_CONNECTIONS: Final = ConnectionTotals()


class LabelGroup(Totals):
    """The messages, or the connections, of one combination of labels. They are added up once and kept."""

    def __init__(
        self,
        whole: Totals,
        labels: Labels,
        messages: MessageTotals = _NO_MESSAGES,
        connections: ConnectionTotals = _NO_CONNECTIONS,
    ) -> None:
        population = labels["population"]
        by_whom = {name: who for name, who in whole.acknowledged.items() if name == population}
        super().__init__(
            (population,),
            ((),),
            unseen=whole.unseen & {population},
            acknowledged=by_whom,
            unconfirmed=whole.unconfirmed & {population},
        )
        self.labels = labels
        self.sum_of_messages = messages
        self.sum_of_connections = connections

    def messages(self, selection: Selection = EVERYTHING) -> MessageTotals:  # noqa: ARG002 - the form of all totals
        """Its messages; a group is not divided further."""
        return self.sum_of_messages

    actions = messages

    def connections(self, selection: Selection = EVERYTHING) -> ConnectionTotals:  # noqa: ARG002 - the form of all totals
        """Its connections; a group is divided further only by the selections of the metrics themselves."""
        return self.sum_of_connections


def message_parts(totals: Totals, *, most: int) -> Iterator[LabelGroup]:
    """By `population`, `type` and `phase`."""
    cells = (
        ((totals.populations[population], totals.type_name(population, kind), _phase(totals, phase)), cell)
        for (population, phase, kind, _endpoint), cell in totals.message_cells.items()
    )
    for labels, messages in _grouped(cells, MessageTotals, most).items():
        yield LabelGroup(
            totals, dict(zip(("population", "type", "phase"), labels, strict=True)), messages=messages
        )


def action_parts(totals: Totals, *, most: int) -> Iterator[LabelGroup]:
    """The actions of users by `population`, `action` and `phase`."""
    cells = (
        ((totals.populations[population], name, _phase(totals, phase)), cell)
        for (name, population, phase), cell in totals.action_cells.items()
    )
    for labels, actions in _grouped(cells, MessageTotals, most).items():
        yield LabelGroup(
            totals, dict(zip(("population", "action", "phase"), labels, strict=True)), messages=actions
        )


def connection_parts(totals: Totals, *, most: int) -> Iterator[LabelGroup]:
    """By `population` and `phase`."""
    cells = (
        ((totals.populations[population], _phase(totals, phase)), cell)
        for (population, phase, _endpoint), cell in totals.connection_cells.items()
    )
    for labels, connections in _grouped(cells, ConnectionTotals, most).items():
        yield LabelGroup(
            totals, dict(zip(("population", "phase"), labels, strict=True)), connections=connections
        )


def _grouped(
    cells: Iterable[tuple[tuple[str, ...], Any]], total: type[_Cells], most: int
) -> dict[tuple[str, ...], _Cells]:
    """The cells added up by their labels; beyond the limit in the group for everything else."""
    sums: dict[tuple[str, ...], _Cells] = {}
    for values, cell in cells:
        labels = values if values in sums or len(sums) < most else (OTHER,) * len(values)
        sums.setdefault(labels, total()).merge(cell)
    return sums


def _phase(totals: Totals, phase: int) -> str:
    known = totals.phases.get(phase)
    return known.name if known is not None else str(phase)
