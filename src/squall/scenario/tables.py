"""Reads CSV as people and spreadsheets save it: column names, and rows of text.

The first line has the column names, and determines the separator: a comma, a semicolon, a tab or a `|`. A line `sep=;`
before it overrides that. Spaces around a value, empty rows, and empty columns without a name are ignored; a value in
quotes stays unchanged. Ambiguous text is refused. Messages name lines, never values, because these may be secrets.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from array import array
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

_SEPARATORS: Final = {",": "a comma", ";": "a semicolon", "\t": "a tab", "|": "a |"}
_BLANKS: Final = " \t\u00a0\u202f\u200b\ufeff"
_LINES_SHOWN: Final = 5
_NAMES_MAX: Final = 1 << 20
"""How many characters are searched for the column names."""
_QUOTING: Final = {
    "end of data": "a quote that opens a value here is never closed",
    "field limit": "a value has more than 131,072 characters: is a quote or a line end missing?",
    "expected after": 'text follows a closing quote; write a quote inside a value twice, ""',
}
"""The csv module's messages about quotes, and their meaning."""

_JSON = re.compile(r'\s*[\[{]\s*[\[{"]')
_SEPARATOR_LINE = re.compile(r'"?sep=(?P<separator>[^\r\n])"?[^\S\r\n]*(?=[\r\n])', re.IGNORECASE)
_QUOTED = re.compile(r'"(?:[^"]++|"")*+"')
_FIRST_ROW = re.compile(
    rf'\s*+(?P<row>(?:[^"\r\n]++|{_QUOTED.pattern})*+)'
)  # possessive: needs little memory
_TAB_BESIDE = re.compile(r"\s*([,;|])\s*")
_RULE = re.compile(r":?-+:?")
"""A cell of the line below the names in a Markdown table."""
_FORMULA = re.compile(r'="(.*)"', re.DOTALL)
"""Text that a program has turned into a formula, so that a spreadsheet keeps its zeros: `="0012"`."""
_WRONG_QUOTES = re.compile(r"(['`‘’“”„«»]).*['`‘’“”«»]")


@dataclass(frozen=True, slots=True)
class Table:
    """The rows of a CSV text, and the line that each begins on."""

    names: tuple[str, ...]
    rows: list[tuple[str, ...]]
    lines: array[int]


def read_table(text: str) -> Table:
    """The rows of a CSV text.

    Raises:
        ValueError: it is not CSV, its lines do not match, or it is ambiguous.
    """
    if _JSON.match(text):
        raise ValueError("is JSON, and must be CSV: a first line that names the columns, then a row a line")
    if (declared := _SEPARATOR_LINE.match(text)) is not None:
        return _table(text[declared.end() :], declared["separator"])
    readings, mistakes = [], []
    for separator in _separators_in_first_row(text):
        try:
            readings.append((separator, _table(text, separator)))
        except ValueError as error:
            mistakes.append(error)
    if len(readings) > 1:
        either = " or ".join(_SEPARATORS[separator] for separator, _ in readings)
        raise ValueError(
            f"its columns may be separated by {either}: say which in a line above the first, like sep={readings[0][0]}"
        )
    if not readings:
        raise mistakes[0]
    return readings[0][1]


def _separators_in_first_row(text: str) -> list[str]:
    """The possible separators, found in the row of names; a comma if there is one column."""
    first = _FIRST_ROW.match(text, 0, _NAMES_MAX)
    names = _TAB_BESIDE.sub(r"\1", _QUOTED.sub("", first["row"] if first is not None else ""))
    separators = [separator for separator in ",;\t" if separator in names]
    return separators or ["|" if "|" in names else ","]


def _table(text: str, separator: str) -> Table:
    rows = _filled_rows(text, separator)
    _, first = next(rows, (1, [""]))
    # macOS may write é as two characters; the scenario has one.
    names = [unicodedata.normalize("NFC", " ".join(name.split())) for name in first]
    named = [index for index, name in enumerate(names) if name]
    if not named:
        raise ValueError("empty; its first line must name the columns")
    width = widest = named[-1] + 1
    table = Table(tuple(names[index] for index in named), [], array("Q"))
    uneven: list[int] = []
    narrowest = width
    for line, cells in rows:
        while len(cells) > width and not cells[-1]:
            cells.pop()
        if len(cells) == width:
            table.rows.append(tuple(cells))
            table.lines.append(line)
        else:
            uneven.append(line)
            widest, narrowest = max(widest, len(cells)), min(narrowest, len(cells))
    _check_names(names, table.rows, widest)
    if uneven:
        what = _SEPARATORS.get(separator, separator)
        advice = f"they are separated by {what}, and values that contain one need quotes"
        if width == 1:
            advice = f"remove a title above the names, and quote values that hold {what}"
        elif narrowest < width == widest:
            advice = f"they are separated by {what}, also where the last ones are empty"
        raise ValueError(f"{_uneven(uneven, width)}; {advice}")
    if not table.rows:
        raise ValueError("no rows below its first line")
    if len(named) < width:
        table.rows[:] = [tuple(cells[index] for index in named) for cells in table.rows]
    return table


def _filled_rows(text: str, separator: str) -> Iterator[tuple[int, list[str]]]:
    """Each non-empty row, with the line on which it begins."""
    blanks = _BLANKS.replace(separator, "")
    has_blanks, has_quotes = _has_blanks_around(text, blanks, separator), '"' in text
    if has_blanks and has_quotes:
        text = _trimmed(text, blanks, separator)
    reader = csv.reader(
        io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=True, strict=True
    )
    has_formulas = '="' in text
    while True:
        line = reader.line_num + 1
        try:
            cells = next(reader, None)
        except csv.Error as error:
            # The csv module's messages name characters and limits, never a cell's text.
            known = (words for start, words in _QUOTING.items() if start in str(error))
            raise ValueError(f"line {line}: {next(known, error)}") from None
        if cells is None:
            return
        if has_blanks and not has_quotes:
            cells = [cell.strip(blanks) for cell in cells]
        if has_formulas:
            cells = [_FORMULA.sub(r"\1", cell) if _FORMULA.fullmatch(cell) else cell for cell in cells]
        is_rule = separator == "|" and all(_RULE.fullmatch(cell) for cell in cells if cell)
        if any(cells) and not is_rule:
            yield line, cells


def _has_blanks_around(text: str, blanks: str, separator: str) -> bool:
    """Whether a value has blanks around it, other than the spaces that the csv module skips."""
    edges = f"{separator}\r\n"
    pairs = {blank + edge for blank in blanks for edge in edges}
    pairs |= {edge + blank for blank in blanks.replace(" ", "") for edge in edges}
    return text[:1] in blanks or text[-1:] in blanks or any(pair in text for pair in pairs)


def _trimmed(text: str, blanks: str, separator: str) -> str:
    """The text without blanks around values; those within quotes stay."""
    edges = f"{separator}\r\n"
    around = rf'(?:(?<![{blanks}])[{blanks}]+)?([{edges}]|\A|\Z)[{blanks}]*("[^"]*+(?:""[^"]*+)*+")?'
    return re.sub(around, r"\1\2", text)


def _check_names(names: list[str], rows: list[tuple[str, ...]], widest: int) -> None:
    """Return nothing if each column with values has a name. The first needs none: it may number the rows.

    If the names were forgotten the first line has data: its text is not shown.

    Raises:
        ValueError: a column has none.
    """
    if any(_WRONG_QUOTES.fullmatch(name) for name in names if name):
        raise ValueError("its column names have quotes of another kind: CSV uses plain double quotes")
    if twice := [index for index, name in enumerate(names, start=1) if name and names.count(name) > 1]:
        listed = ", ".join(map(str, twice))
        raise ValueError(f"columns {listed} have the same name; the first line must name the columns")
    for index in range(1, min(len(names), widest)):
        is_behind = bool(rows) and index >= len(rows[0])
        if not names[index] and (is_behind or not rows or any(row[index] for row in rows)):
            title = " (is it a title? remove it)" if sum(map(bool, names)) == 1 else ""
            raise ValueError(f"column {index + 1} has no name; the first line must name the columns{title}")


def _uneven(lines: list[int], width: int) -> str:
    """The message for lines with more or fewer columns than there are names."""
    listed = ", ".join(map(str, lines[:_LINES_SHOWN])) + (" …" if len(lines) > _LINES_SHOWN else "")
    return f"not {'1 column' if width == 1 else f'{width} columns'} as in the first line: line {listed}"
