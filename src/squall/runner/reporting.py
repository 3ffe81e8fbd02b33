"""Writes the reports of a run, and reads its summary back.

summary.json is written always, the others on request; the charts of the Markdown summary are in a folder next to it. If
there is no summary.json (the run was killed), or another version wrote it, it is computed again from the record.
"""

from __future__ import annotations

import io
from pathlib import Path
from typing import Any

import msgspec

from squall.charts.svg import svg_file
from squall.findings.failover import Failovers
from squall.findings.growth import POINTS_MIN, Growths
from squall.findings.outages import Outages, Recoveries
from squall.metrics.summary import summarise
from squall.metrics.summary_document import Summary
from squall.metrics.totals import Totals
from squall.record.run import RunRecord
from squall.reports.content import RunContext, run_report
from squall.reports.data_files import summary_json, write_resources, write_time_series, write_types
from squall.reports.document import markdown_of
from squall.reports.html_report import html_report
from squall.reports.junit_report import junit_xml
from squall.reports.run_charts import overview
from squall.reports.wording import with_sentence
from squall.scenario.exchanges import EXCHANGES
from squall.scenario.models import Tracking
from squall.statistics.history import History
from squall.store.folder import SUMMARY_FILE, TIME_SERIES_FILE, with_its_folder, write_whole
from squall.verdict.growth_limits import growth_limits
from squall.verdict.ramp_checks import RampChecks

MARKDOWN_FILE = "summary.md"
CHARTS_FOLDER = "charts"
HTML_FILE = "report.html"
TYPES_FILE = "types.csv"
RESOURCES_FILE = "resources.csv"


def write_all(
    record: RunRecord,
    summary: Summary,
    folder: Path,
    *,
    csv: bool = True,
    markdown: bool = True,
    html: bool = True,
    junit: str | None = None,
) -> None:
    """Write them, the summary first: it matters most if the disk is full.

    `junit` is a separate file, anywhere; its folder is created.

    Raises:
        StoreError: a report could not be written.
    """
    write_whole(folder / SUMMARY_FILE, summary_json(with_sentence(record, summary)))
    history = History.of(record) if markdown or html else None
    if history is not None and markdown:
        _write_markdown(record, summary, history, folder)
    if history is not None and html:
        write_html(record, summary, folder / HTML_FILE, history)
    if csv:
        rows = io.StringIO()
        write_time_series(record, rows)
        write_whole(folder / TIME_SERIES_FILE, rows.getvalue().encode())
        rows = io.StringIO()
        write_types(summary, rows)
        write_whole(folder / TYPES_FILE, rows.getvalue().encode())
        rows = io.StringIO()
        write_resources(record, rows)
        write_whole(folder / RESOURCES_FILE, rows.getvalue().encode())
    if junit is not None:
        write_whole(with_its_folder(Path(junit)), junit_xml(record, summary))


def write_html(record: RunRecord, summary: Summary, file: Path, history: History | None = None) -> None:
    """Write the HTML report; its history is read from the record unless it is passed in.

    Raises:
        StoreError: it could not be written, or the record could not be read.
    """
    write_whole(file, html_report(record, summary, history).encode())


def _write_markdown(record: RunRecord, summary: Summary, history: History, folder: Path) -> None:
    charts = overview(history, summary)
    files = {name: f"{CHARTS_FOLDER}/{name}.svg" for name in charts}
    report = run_report(RunContext(record=record, summary=summary, history=history), charts)
    write_whole(folder / MARKDOWN_FILE, markdown_of(report, files).encode())
    for name, file in files.items():
        write_whole(with_its_folder(folder / file), svg_file(charts[name]).encode())


# --- reading a run back ---


def summary_of(record: RunRecord, folder: Path) -> Summary:
    """The summary of the run in `folder` with this record."""
    if record.complete:
        try:
            summary = msgspec.json.decode((folder / SUMMARY_FILE).read_bytes(), type=Summary)
            # Version 0.1 wrote no growth.
            if summary.growth is not None or (summary.duration_s or 0) < 60 * POINTS_MIN:
                return summary
        except (OSError, msgspec.DecodeError):
            pass  # deleted, or from another version
    return summarise(record.header, record.phases, totals_of(record), record.verdict)


def totals_of(record: RunRecord) -> Totals:
    """The totals of a record, as they were at the end of the run."""
    delivery = record.header.scenario.get("delivery", {})
    tracking = Tracking.model_validate(delivery.get("tracking", {}))
    given = record.header.scenario.get("populations", ())
    unseen = [each["name"] for each in given if _is_unseen(each["exchange"])]
    by_whom = {each["name"]: _acknowledged_by(each["exchange"]) for each in given}
    acknowledged = {name: who for name, who in by_whom.items() if who}
    unconfirmed = [each["name"] for each in given if not _confirms(each["exchange"])]
    thresholds = record.header.scenario.get("thresholds", ())
    limits = growth_limits((each["metric"], each["threshold"]) for each in thresholds)
    totals = Totals(
        record.header.populations,
        record.header.types,
        tracking,
        unseen,
        acknowledged,
        unconfirmed,
        followers=(Outages(), Recoveries(), Failovers(), RampChecks(), Growths(limits)),
    )
    for phase in record.phases:
        if phase.types is not None:
            totals.types = tuple(tuple(names) for names in phase.types)
        totals.note(phase)
    for event in record.events:  # before the seconds in which they happened, as in the run
        totals.happened(event)
    for interval in record.intervals:
        totals.add(interval)
    for check in record.checks:
        totals.checks.add(check)
    for sample in record.resources:
        totals.sampled(sample)
    totals.reconciliation = record.reconciliation
    return totals


def _is_unseen(exchange: dict[str, Any]) -> bool:
    kind = EXCHANGES.get(exchange.get("kind", ""))
    return exchange.get("evidence") == "acknowledgement" or (kind is not None and kind.runs_users)


def _confirms(exchange: dict[str, Any]) -> bool:
    kind = EXCHANGES.get(exchange.get("kind", ""))
    return kind is not None and kind.sends and kind.answers_sender


def _acknowledged_by(exchange: dict[str, Any]) -> str:
    kind = EXCHANGES.get(exchange.get("kind", ""))
    return kind.acknowledged_by if kind is not None and exchange.get("acknowledges", True) else ""
