"""The runs of one scenario as lines for a terminal: a row each, the oldest first, with a bar for its latency."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from squall.metrics.key_figures import KEY_FIGURES, RunFigures
from squall.reports.comparison import figure_text, started_text
from squall.reports.document import Column, table_of, text_lines, visible
from squall.verdict.comparison import differences, usable

_COLUMNS: Final = {
    "response_p95": {"response_p50": "p50", "response_p95": "p95", "throughput": "throughput"},
    "action_p50": {"connect_p50": "connect", "action_p50": "action"},
    "push_delay_p95": {"push_delay_p50": "p50", "push_delay_p95": "p95", "push_rate": "pushes"},
    "push_rate": {"connect_p50": "connect", "push_rate": "pushes"},
    "connect_p50": {"connect_p50": "connect", "ping_p50": "ping"},
}
"""The figures with their headings, by the figure that is drawn: the first one that was measured."""
_BAR_WIDTH: Final = 14
_EIGHTHS: Final = " ▏▎▍▌▋▊▉"


def history_lines(runs: Sequence[RunFigures]) -> Iterator[str]:
    """The table. A line between two rows says what changed there: the target, squall or the machine."""
    drawn = next((key for key in _COLUMNS if any(key in run.figures for run in runs)), "response_p95")
    top = max((run.figures.get(drawn, 0) for run in usable(runs)), default=0)

    def column(key: str, heading: str) -> Column[RunFigures]:
        return Column(heading, lambda run: figure_text(key, run.figures.get(key)))

    columns: list[Column[RunFigures]] = [
        Column("started (UTC)", started_text),
        Column("outcome", lambda run: run.outcome or "none"),
        *(column(*each) for each in _COLUMNS[drawn].items()),
        Column("errors", lambda run: "–" if run.errors is None else f"{run.errors:,}"),
        Column(
            KEY_FIGURES[drawn].label,
            lambda run: "not comparable" if run.problem else _bar(run.figures.get(drawn, 0), top),
        ),
    ]
    head, *rows = text_lines(table_of("", columns, runs))
    yield head
    setups = [{"target": run.target} | run.generator for run in runs]
    for row, setup, before in zip(rows, setups, [*setups[:1], *setups], strict=False):
        yield from (visible(f"  -- {each}") for each in differences([setup], [before]))
        yield row


def _bar(value: float, top: float) -> str:
    whole, eighths = divmod(max(1, round(value / top * _BAR_WIDTH * 8)) if value else 0, 8)
    return ("█" * whole + _EIGHTHS[eighths]).rstrip()
