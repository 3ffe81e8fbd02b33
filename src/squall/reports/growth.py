"""The section on growth in long runs: the trend of each figure, or that the run was too short to tell."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from squall.findings.growth import FIGURES, POINTS_MIN, subject_of
from squall.metrics.summary_document import Summary
from squall.record.growth import Growth
from squall.reports.document import Block, Column, Sentences, table_of
from squall.statistics.formatting import when

_EXPECTED_FROM_S: Final = 600
"""A shorter run is no soak test: its report says nothing about growth."""


def growth_blocks(summary: Summary) -> Iterator[Block]:
    """What was found, what was not, and what could not be judged."""
    trends = summary.growth
    if trends is None or (summary.duration_s or 0) < _EXPECTED_FROM_S:
        return
    if not trends:
        yield Sentences([f"Too short to tell: it takes a hold of {POINTS_MIN} minutes after the warm-up."])
        return
    lines = [
        f"{words} {', '.join(subjects)}."
        for words, found in (("Found in", True), ("None found in", False))
        if (subjects := dict.fromkeys(subject_of(each) for each in trends if each.found is found))
    ]
    if not any(each.source for each in trends):
        lines.append(
            f"Memory and descriptors are not judged: that takes samples of the target in {POINTS_MIN} minutes."
        )
    yield Sentences(lines)
    yield table_of("The trend of each figure", _COLUMNS, trends, brief=False)


def _written(growth: Growth, *values: float) -> str:
    return " to ".join(FIGURES[growth.figure].write(round(each, 3) or 0.0) for each in values)


_COLUMNS: Final[tuple[Column[Growth], ...]] = (
    Column("figure", subject_of),
    Column("during", lambda each: when(each.start_s, each.end_s)),
    Column("at first", lambda each: _written(each, each.first)),
    Column("change per hour", lambda each: _written(each, each.per_hour)),
    Column("95 % interval", lambda each: _written(each, each.per_hour_least, each.per_hour_most)),
    Column("growth", lambda each: "found" if each.found else "not found"),
)
