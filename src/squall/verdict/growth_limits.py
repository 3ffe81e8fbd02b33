"""The thresholds that state a limit for a figure whose growth is followed (`squall.findings.growth`). Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from squall.errors import ScenarioError
from squall.metrics.totals import EVERYTHING
from squall.record.growth import GrowthLimit
from squall.verdict.expressions import Bound, parse

_PERCENTILES: Final[dict[float | None, str]] = {0.5: "response_p50_ms", 0.95: "response_p95_ms"}


def growth_limits(thresholds: Iterable[tuple[str, str]]) -> Iterator[GrowthLimit]:
    """The limits among thresholds, each given as its metric and its bound."""
    for metric, threshold in thresholds:
        try:
            bound = parse(metric, threshold)
        except ScenarioError:
            continue  # in the record of another version, which must still open
        is_whole = replace(bound.selection, source=None, phase=None) == EVERYTHING
        if is_whole and bound.selection.phase in (None, "hold") and (figure := _figure(bound)):
            yield GrowthLimit(bound.selection.source, figure, bound.limit)


def _figure(bound: Bound) -> str | None:
    name = bound.metric.name
    if bound.operator in (">", ">="):
        return "delivered_per_s" if name in ("ws_throughput", "ws_system_throughput") else None
    if bound.operator not in ("<", "<=") or bound.aggregation == "min":
        return None
    if name == "ws_response_time":
        return _PERCENTILES.get(0.5 if bound.aggregation == "med" else bound.share)
    return name.removeprefix("target_") if name.startswith("target_") else None
