"""The summary that a run prints at its end and `squall show` prints again: the verdict first, then the report's sections.

It shows only the blocks marked `brief`, and truncates long lists; summary.json and the pages have everything.
The text is the same with and without colours.
"""

from __future__ import annotations

import textwrap
from typing import Final

from rich.text import Text

from squall.metrics.summary_document import Summary
from squall.record.run import RunRecord
from squall.reports.content import SECTIONS, RunContext, run_report
from squall.reports.document import printable, text_lines

WIDTH: Final = 100
_WIDTH_MIN: Final = 60
_LABEL_WIDTH: Final = 13

_STYLES: Final = {
    "PASSED": "bold green",
    "FAILED": "bold red",
    "WARNING": "bold yellow",
    "NO VERDICT": "bold yellow",
    "passed": "green",
    "failed": "red",
    "unknown": "yellow",
}
"""By the first word of a line."""


def terminal_report(record: RunRecord, summary: Summary, *, width: int = WIDTH) -> Text:
    """The report as Rich text; `.plain` of it is the same without colours.

    `width` is the terminal's; it is clamped to the range from `_WIDTH_MIN` to `WIDTH`.
    """
    columns = max(_WIDTH_MIN, min(width, WIDTH))
    report = run_report(RunContext(record=record, summary=summary))
    text = Text()
    for line in textwrap.wrap(printable(report.verdict), columns):
        text.append(line + "\n", style=_STYLES.get(report.verdict.partition(":")[0], "bold"))
    for note in report.notes:
        for line in textwrap.wrap(printable(note), columns - 4, subsequent_indent="  "):
            text.append(f"  {line}\n", style="yellow")
    labels = {title: label for title, label, _ in SECTIONS.values()}
    for section in report.sections:
        lines = [line for block in section.blocks for line in text_lines(block, columns - _LABEL_WIDTH)]
        for index, line in enumerate(lines):
            text.append("" if index else "\n")
            text.append(f"{'' if index else labels[section.title]:<{_LABEL_WIDTH}}", style="bold")
            text.append(line.rstrip() + "\n", style=_STYLES.get(line.partition(" ")[0], ""))
    return text
