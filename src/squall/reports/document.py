"""A report as data: sections of tables, counts, sentences and charts, rendered here as text and as Markdown.

Each table and sentence is written once and appears in every form. A terminal leaves out charts and whatever is not
`brief`. `squall.reports.document_html` renders the HTML page.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import TYPE_CHECKING, Final, Generic, TypeVar

if TYPE_CHECKING:
    from squall.charts.chart import Chart
    from squall.findings.finding import Finding

T = TypeVar("T")

ROWS_MAX: Final = 8
"""How many rows or lines of one block a terminal shows."""

_FIGURE_LETTERS_MAX: Final = 20
_GAP: Final = "  "
_BEFORE_UNIT: Final = re.compile(r"(?<=\d) (?=(?:%|[mµ]?s|min|h|[kMG]?B|msg/s|cores)(?!\w))")
_MORE: Final = "and {:,} more: see summary.json"


@dataclass(frozen=True, kw_only=True)
class Block:
    """A part of a section; a terminal shows the brief ones."""

    brief: bool = True


@dataclass(frozen=True)
class Column(Generic[T]):
    """A column of a table: its heading, and the function that gives its cell for an item."""

    name: str
    cell: Callable[[T], str]
    brief: bool = True
    """Whether the terminal shows it."""


@dataclass(frozen=True, kw_only=True)
class Table(Block):
    """A table. `marks` has the state of each row: passed, failed or unknown."""

    caption: str
    head: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    marks: tuple[str, ...] = ()
    brief_columns: tuple[int, ...]
    whole: bool = False
    """Whether a terminal shows all rows, and not only the first ones."""


@dataclass(frozen=True)
class Facts(Block):
    """Values with their names, each with an explanation for pages if it needs one.

    A name that begins with "= " or "+ " continues a sum: intended 9, = delivered 8, + lost 1.
    """

    caption: str
    rows: Sequence[tuple[str, str] | tuple[str, str, str]]


@dataclass(frozen=True)
class Sentences(Block):
    """Lines of text."""

    lines: Sequence[str]


@dataclass(frozen=True)
class Findings(Block):
    """What stands out in a run, each with its time, to which the script of a page leads."""

    found: Sequence[Finding]


@dataclass(frozen=True)
class Folded(Block):
    """Blocks behind a sentence that sums them up; a terminal shows only the sentence."""

    summary: str
    blocks: Sequence[Block]


@dataclass(frozen=True)
class Command(Block):
    """A command to copy."""

    text: str


@dataclass(frozen=True)
class Drawing(Block):
    """Lines in a fixed-width font, which keep their spaces."""

    lines: Sequence[str]


@dataclass(frozen=True)
class Picture(Block):
    """A chart with its file name."""

    name: str
    chart: Chart


@dataclass(frozen=True, kw_only=True)
class Section:
    """A titled section of a report."""

    title: str
    blocks: Sequence[Block]
    on_terminal: bool = True
    on_pages: bool = True
    """Shown in Markdown and HTML only."""


@dataclass(frozen=True, kw_only=True)
class RunLink:
    """A run of the report; its folder is beside the report."""

    name: str
    folder: str
    outcome: str


@dataclass(frozen=True, kw_only=True)
class Report:
    """The content of a report. The first word of `verdict` is the outcome in capitals."""

    title: str
    outcome: str
    verdict: str
    sections: Sequence[Section]
    notes: Sequence[str] = ()
    """Remarks that are necessary to read the values correctly."""
    method: Sequence[str] = ()
    """The method of measurement."""
    runs: Sequence[RunLink] = ()

    @property
    def pages(self) -> list[Section]:
        """The sections for Markdown and HTML."""
        return [section for section in self.sections if section.on_pages]

    @property
    def pictures(self) -> dict[str, Chart]:
        """All charts by file name."""
        blocks = [block for section in self.pages for block in section.blocks]
        return {block.name: block.chart for block in blocks if isinstance(block, Picture)}


def table_of(
    caption: str,
    columns: Sequence[Column[T]],
    items: Iterable[T],
    mark: Callable[[T], str] | None = None,
    *,
    brief: bool = True,
    whole: bool = False,
) -> Table:
    """A table with one row per item; columns without any content are left out."""
    rows = list(items)
    cells = [(column, [column.cell(item) for item in rows]) for column in columns]
    shown = [(column, texts) for column, texts in cells if any(texts) or not rows]
    return Table(
        caption=caption,
        head=tuple(column.name for column, _ in shown),
        rows=tuple(zip(*(texts for _, texts in shown), strict=True)),
        marks=() if mark is None else tuple(map(mark, rows)),
        brief_columns=tuple(index for index, (column, _) in enumerate(shown) if column.brief),
        brief=brief,
        whole=whole,
    )


def is_figure(cell: str) -> bool:
    """Whether a cell is a figure, which stays on one line; a sentence that begins with one is wrapped."""
    if len(cell) > _FIGURE_LETTERS_MAX:
        return False
    return cell[:1].isdigit() or cell[:1] in "+-–" or cell == "not measured"


def printable(text: str) -> str:
    """The text on one line, without control characters."""
    return "".join(letter if letter.isprintable() else "\ufffd" for letter in " ".join(text.split()))


# --- text ---


def text_of(report: Report) -> list[str]:
    """The report as lines for a terminal, the verdict last."""
    lines = [report.title, ""]
    for section in report.sections:
        block_lines = (
            [line for block in section.blocks for line in text_lines(block)] if section.on_terminal else []
        )
        lines += [*block_lines, ""] if block_lines else []
    lines += [*report.notes, ""] if report.notes else []
    return [visible(line) for line in (*lines, report.verdict)]


def text_lines(block: Block, room: int | None = None) -> list[str]:
    """A block as lines for a terminal: within `room` columns and `ROWS_MAX` rows, or with all of it if that is None."""
    if not block.brief:
        return []
    if isinstance(block, Table):
        return list(_table_lines(block, room)) if block.rows else []
    if isinstance(block, Facts):
        if room is None:
            return [f"  - {name}: {value}" for name, value, *_ in block.rows]
        return _wrapped(_sums(block), room)
    if isinstance(block, Findings | Sentences):
        lines = block.lines if isinstance(block, Sentences) else list(map(str, block.found))
        return list(lines) if room is None else _wrapped(_first(lines), room)
    if isinstance(block, Folded | Command):
        line = block.summary if isinstance(block, Folded) else block.text
        return [line] if room is None else _wrapped([line], room)
    return list(block.lines) if isinstance(block, Drawing) else []


def visible(line: str) -> str:
    """A line for a terminal: without control characters, with the spaces of a table."""
    return "".join(letter if letter.isprintable() else "\ufffd" for letter in line)


def _sums(facts: Facts) -> list[str]:
    """Each sum on a line, then all other values, one after another."""
    sums: list[str] = []
    others: list[str] = []
    for name, value, *_ in facts.rows:
        if name.startswith("= "):
            sums.append(f"{others.pop()} {name} {value}")
        elif name.startswith("+ "):
            sums[-1] += f" {name} {value}"
        else:
            others.append(f"{name} {value}")
    return [*sums, ", ".join(others)]


def _first(lines: Sequence[str]) -> list[str]:
    """As many as a terminal shows, and how many more there are."""
    if len(lines) <= ROWS_MAX:
        return list(lines)
    return [*lines[:ROWS_MAX], _MORE.format(len(lines) - ROWS_MAX)]


def _wrapped(lines: Iterable[str], room: int) -> list[str]:
    """Each line on as many as it needs; a figure and its unit stay together."""
    return [
        part.replace("\xa0", " ")
        for line in lines
        for part in textwrap.wrap(
            _BEFORE_UNIT.sub("\xa0", visible(line)), room, subsequent_indent="  ", break_on_hyphens=False
        )
    ]


def _table_lines(table: Table, room: int | None) -> Iterator[str]:
    """The table's lines; columns for which there is no room come below, next to the first one again."""
    shown = table.rows if room is None or table.whole else table.rows[:ROWS_MAX]
    rows = [[visible(row[index]) for index in table.brief_columns] for row in (table.head, *shown)]
    columns = list(zip(*rows, strict=True))
    while columns:
        fitting = _fitting(columns, room)
        yield from _laid_out(columns[: len(fitting)], fitting)
        columns = [columns[0], *columns[len(fitting) :]] if len(fitting) < len(columns) else []
    if len(shown) < len(table.rows):
        yield _MORE.format(len(table.rows) - len(shown))


def _fitting(columns: Sequence[Sequence[str]], room: int | None) -> list[int]:
    """The widths of the first columns, as many as fit: text wraps, figures do not."""
    widths = [max(map(len, column)) for column in columns]
    if room is None:
        return widths
    least = [max(map(_unbroken, column)) for column in columns]
    while len(least) > 2 and sum(least) + len(_GAP) * (len(least) - 1) > room:
        least.pop()
    widths = widths[: len(least)]
    while sum(widths) + len(_GAP) * (len(widths) - 1) > room:
        widest = max(range(len(widths)), key=lambda index: (widths[index] > least[index], widths[index]))
        widths[widest] -= 1
    return widths


def _unbroken(cell: str) -> int:
    """The length of the longest part of a cell that stays on one line."""
    return len(cell) if is_figure(cell) else max(map(len, cell.split()), default=0)


def _laid_out(columns: Sequence[Sequence[str]], widths: Sequence[int]) -> Iterator[str]:
    right = [all(map(is_figure, column[1:])) for column in columns]
    for row in zip(*columns, strict=True):
        cells = [textwrap.wrap(cell, width) for cell, width in zip(row, widths, strict=True)]
        for parts in zip_longest(*cells, fillvalue=""):
            yield _GAP.join(
                part.rjust(width) if at_right else part.ljust(width)
                for part, width, at_right in zip(parts, widths, right, strict=True)
            ).rstrip()


# --- Markdown ---


def markdown_of(report: Report, pictures: Mapping[str, str]) -> str:
    """The report as Markdown; `pictures` has the paths of its charts."""
    parts = [f"# {_cell(report.title)}", f"**{printable(report.verdict)}**"]
    parts += [_bullets(report.notes)] if report.notes else []
    for section in report.pages:
        blocks = [text for block in section.blocks if (text := _markdown(block, pictures, section.title))]
        parts += [f"## {section.title}", *blocks] if blocks else []
    links = [f"- [{printable(run.name)}]({run.folder}/summary.md): {run.outcome}" for run in report.runs]
    parts += ["## The runs", "\n".join(links)] if links else []
    parts += ["## How it was measured", _bullets(report.method)] if report.method else []
    return "\n\n".join(parts) + "\n"


def _markdown(block: Block, pictures: Mapping[str, str], title: str) -> str:
    """A block; a table has its caption, unless that is the title of the section."""
    if isinstance(block, Table | Facts) and block.rows:
        head = block.head if isinstance(block, Table) else ("",) * len(block.rows[0])
        caption = "" if block.caption == title else f"{block.caption}:\n\n"
        return caption + _pipes([head, *block.rows])
    if isinstance(block, Sentences):
        return _bullets(block.lines)
    if isinstance(block, Findings):
        return _bullets(map(str, block.found))
    if isinstance(block, Folded):
        return "\n\n".join(
            [printable(block.summary), *(_markdown(each, pictures, title) for each in block.blocks)]
        )
    if isinstance(block, Command) and block.text:
        return f"```sh\n{block.text}\n```"
    if isinstance(block, Drawing):
        return "\n".join(f"    {visible(line)}" for line in block.lines)
    if isinstance(block, Picture) and block.name in pictures:
        return f"![{_cell(block.chart.title)}]({pictures[block.name]})"
    return ""


def _pipes(rows: Sequence[Sequence[str]]) -> str:
    head, *others = rows
    lines = [head, ["---"] * len(head), *others]
    return "\n".join(f"| {' | '.join(map(_cell, row))} |" for row in lines)


def _cell(text: str) -> str:
    return printable(text).replace("|", "\\|")


def _bullets(lines: Iterable[str]) -> str:
    return "\n".join(f"- {printable(line)}" for line in lines)
