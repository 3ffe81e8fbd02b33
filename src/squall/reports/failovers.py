"""What clients saw of each fault of nodes: a sentence, and its figures with their bounds."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from squall.charts.chart import Chart, as_array
from squall.findings.finding import finding_of
from squall.metrics.summary_document import Summary
from squall.record.findings import STEADY_S, Failover
from squall.reports import run_charts
from squall.reports.chart_annotations import ChartAnnotations
from squall.reports.document import Block, Facts, Sentences
from squall.statistics.formatting import count, duration, milliseconds, percent, rate
from squall.statistics.history import History

_CHARTS: Final = ("Opened and closed", "Errors of connections", "Messages", "Response time")


def failovers(summary: Summary) -> Iterator[Block]:
    """The blocks of all faults of nodes; none without any."""
    results = {each.name: f"; bound {each.bound}: {each.truth}" for each in summary.verdict.judgements or ()}
    for found in summary.faults.failovers:
        yield Sentences([f"{finding_of(found)}."], brief=False)
        if found.zero_s is not None:
            rows = [
                (name, figure, meaning + results.get(f"{found.name}: {bound}", ""))
                for name, figure, meaning, bound in _figures(found)
            ]
            yield Facts(f"What clients saw of {found.name}", rows, brief=False)


def failover_charts(summary: Summary, history: History, behind: ChartAnnotations) -> list[Chart]:
    """What the faults did to connections and messages; none without faults of nodes."""
    if not summary.faults.failovers:
        return []
    held, *connections = run_charts.connections(history, behind)
    by_endpoint = [
        replace(each, lines=[line for line in each.lines if np.nan_to_num(as_array(line.y)).any()])
        for each in run_charts.places(history, behind)
        if each.title == "Held by endpoint"
    ]
    others = (
        *connections,
        *run_charts.errors(history, behind),
        *run_charts.throughput(history, behind),
        *run_charts.latency(history, behind),
    )
    return [*(by_endpoint or [held]), *(chart for chart in others if chart.title in _CHARTS)]


def _figures(found: Failover) -> Iterator[tuple[str, str, str, str]]:
    """Name, figure, meaning, and the name of the bound on it."""
    if found.lost:
        last = f"the last one after {duration(found.detection_last_s)}"
        yield (
            "noticed after",
            duration(found.detection_s),
            f"half of the {count(found.lost)} lost connections; {last}",
            "",
        )
    for name, seconds, meaning in (
        ("health check failed after", found.health_check_s, "the cluster's own health check"),
        ("node removed after", found.load_balancer_s, "the load balancer sends no new connections to it"),
    ):
        yield name, "not observed" if seconds is None else duration(seconds), meaning, ""
    yield (
        "missing",
        percent(found.missing_most),
        "of the connections before, at the worst moment",
        "connections",
    )
    if found.lost:
        reconnected = "not by the end" if found.reconnected_s is None else duration(found.reconnected_s)
        yield "all reconnected after", reconnected, f"at up to {count(found.connects_peak_hz)} connects/s", ""
    if found.connects_failed:
        yield "connects failed", count(found.connects_failed), "until service was back", ""
    back = "not by the end" if found.recovery_s is None else duration(found.recovery_s)
    yield "service as before after", back, f"and for {STEADY_S} s from then", "recovery"
    none = duration(found.interruption_s) if found.interruption_s else "none"
    yield "interruption", none, "the longest time in which nothing was delivered", ""
    if found.before is not None and found.after is not None:
        now, before = found.after, found.before
        for name, figure, earlier in (
            ("connections", count(round(now.connections)), count(round(before.connections))),
            ("delivered", rate(now.delivered_hz, "msg"), rate(before.delivered_hz, "msg")),
            ("p95 of response", milliseconds(now.response_p95_ms), milliseconds(before.response_p95_ms)),
        ):
            yield f"{name} in the end", figure, f"{earlier} before the fault", ""
