"""Growth from a record to the report."""

from __future__ import annotations

from msgspec.structs import replace

from made_runs import S, messages, phase, second
from squall.metrics.summary import summarise
from squall.record.resources import ResourceSample
from squall.reports.html_report import html_report
from squall.reports.terminal_report import terminal_report
from squall.runner.reporting import totals_of
from unit.reports.reported import passed


def reports(minutes: int, *, watched: bool = True) -> tuple[str, str]:
    """The terminal's text and the page, of a target that leaves a file open each minute."""
    record, _ = passed()
    thresholds = [{"metric": "target_descriptors", "threshold": "max<159"}]
    samples = [
        ResourceSample(at_ns=60 * (at + 1) * S, source="chat", role="target", descriptors=10 + at)
        for at in range(minutes)
    ]
    record = replace(
        record,
        header=replace(record.header, scenario=record.header.scenario | {"thresholds": thresholds}),
        phases=(phase(1, "hold", "sustained", 0, 60 * minutes),),
        intervals=[
            second(at, messages(1, response_ms=[3]), at_ns=60 * (at + 1) * S) for at in range(minutes)
        ],
        resources=tuple(samples) if watched else (),
    )
    summary = summarise(record.header, record.phases, totals_of(record), record.verdict)
    return " ".join(terminal_report(record, summary).plain.split()), html_report(record, summary)


def test_growth_is_named_with_the_time_to_the_limit_of_a_threshold() -> None:
    for report in reports(60):
        assert "open descriptors of chat grew by 60 an hour" in report
        assert "the limit of 159 is reached in 1 h 30 min" in report
        assert "None found in median response time, p95 response time, throughput." in report


def test_what_could_not_be_judged_is_said() -> None:
    assert all("Too short to tell" in report for report in reports(45))
    assert all("Memory and descriptors are not judged" in report for report in reports(60, watched=False))
