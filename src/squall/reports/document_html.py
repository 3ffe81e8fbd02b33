"""Renders a report as HTML: each block as a fragment, and the report of a packaged test as a page.

A page has the frame, styles and content policy of `squall.reports.html_page`. It links to the reports of its runs by
relative paths, so the links still work after the folder was moved or packed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from html import escape
from types import MappingProxyType
from urllib.parse import quote

from squall.charts.chart import Chart
from squall.charts.figure import figure
from squall.findings.finding import Finding
from squall.record.run import RunHeader
from squall.reports.content import run_method
from squall.reports.document import (
    Block,
    Command,
    Drawing,
    Facts,
    Findings,
    Folded,
    Picture,
    Report,
    RunLink,
    Sentences,
    Table,
    visible,
)
from squall.reports.html_page import bullets, framed, section, series_data, table, text


def html_of(
    report: Report, header: RunHeader | None = None, pages: Mapping[str, str] = MappingProxyType({})
) -> str:
    """The page.

    Args:
        report: its content.
        header: the record header of one of the runs; None if no run is left.
        pages: by run folder, the relative path of the run's own report, if it has one.
    """
    method: list[Block] = [Sentences(report.method)]
    command: list[Block] = []
    if header is not None:
        target = ", ".join(header.scenario.get("target", {}).get("url", ()))
        method += run_method(header, [("target", target)])
        command = [Command(header.command)]
    bodies = [(each.title, blocks_html(each.blocks)) for each in report.pages]
    bodies += [
        ("The runs", _runs(report.runs, pages)),
        ("How it was measured", blocks_html(method)),
        ("Repeat it", blocks_html(command)),
    ]
    sections = [(_ident(title), title, section(_ident(title), title, body)) for title, body in bodies]
    charts = map(_as_points, report.pictures.values())
    return framed(report.title, verdict_html(report), sections, series_data(charts))


def verdict_html(report: Report) -> str:
    """The outcome in a sentence, and the notes for reading the figures."""
    word, _, rest = report.verdict.partition(": ")
    noted = f'<div class="notes">{bullets(report.notes)}</div>' if report.notes else ""
    return (
        f'<p class="verdict {text(report.outcome)}" id="verdict-sentence"><strong>{text(word)}</strong>: {text(rest)}</p>'
        f"{noted}"
    )


def blocks_html(blocks: Iterable[Block]) -> str:
    """The blocks of a section."""
    return "".join(map(_block, blocks))


def _block(block: Block) -> str:
    match block:
        case Table() if block.rows:
            marks = ["unknown" if mark == "warning" else mark for mark in block.marks]
            return table(block.head, block.rows, caption=block.caption, marks=marks)
        case Facts() if block.rows:
            head = ("",) * len(block.rows[0])
            return table(head, block.rows, caption=block.caption)
        case Sentences([line]):
            return f"<p>{text(line)}</p>"
        case Sentences() if block.lines:
            return bullets(block.lines)
        case Findings() if block.found:
            return f'<ul class="moments">{"".join(map(_finding, block.found))}</ul>'
        case Folded():
            return f"<details><summary>{text(block.summary)}</summary>{blocks_html(block.blocks)}</details>"
        case Command() if block.text:
            return f"<pre><code>{text(block.text)}</code></pre>"
        case Drawing():
            return "<pre><code>" + escape("\n".join(map(visible, block.lines))) + "</code></pre>"
        case Picture():
            return figure(block.chart, f"{block.name}-0")
    return ""


def _finding(finding: Finding) -> str:
    """With its time, to which the page's script leads."""
    end_s = finding.start_s if finding.end_s is None else finding.end_s
    return (
        f'<li data-from="{finding.start_s:.3f}" data-to="{end_s:.3f}">'
        f'<span class="time">{text(finding.when)}</span> {text(finding.text)}</li>'
    )


def _ident(title: str) -> str:
    """The link target of a section."""
    return "-".join("".join(letter if letter.isalnum() else " " for letter in title.lower()).split())


def _runs(runs: Sequence[RunLink], pages: Mapping[str, str]) -> str:
    """A line for each run, with a link to its report."""
    items = []
    for run in runs:
        words, outcome = text(run.name), text(run.outcome)
        if run.folder in pages:
            # Quoted, including colons: it stays a relative path, whatever its name.
            items.append(f'<li><a href="{quote(pages[run.folder])}">{words}</a>: {outcome}</li>')
        else:
            items.append(f"<li>{words}: {outcome}; no report of it was written into {text(run.folder)}</li>")
    return f"<ul>{''.join(items)}</ul>" if items else ""


def _as_points(chart: Chart) -> Chart:
    """Without the intervals around the points: the page's script reads the points themselves."""
    return replace(chart, lines=[replace(line, low=None, high=None) for line in chart.lines])
