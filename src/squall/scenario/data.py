"""Data for each connection: the rows of a CSV file, and the `{column}` placeholders that they fill.

Session `g` of a population uses row `g`, in whichever worker it is, so rows are distributed exactly; with `cycle` they
start again after the last. Values may be secrets (tokens, names): no message and no `repr` shows one.

`{name}` is a placeholder. So is any other text in braces if a column has exactly that name; all other braces are
literal, so that JSON and GraphQL stay unchanged. `{{name}}` is a literal `{name}`.
"""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, unquote

from squall.errors import ScenarioError
from squall.scenario.tables import read_table
from squall.scenario.text_files import read_text

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*")
_WORDS = re.compile(r"[^\W\d][\w .()-]*")
_BRACES = re.compile(r"\{\{(?P<literal>[^{}]+)\}\}|\{(?P<column>[^{}]+)\}")
_OF_OTHER_TOOLS = re.compile(r'\{\{([^{}"]*\w[^{}"]*)\}\}|([$#%])\{([^{}"]*\w[^{}"]*)\}')
_MADE = re.compile(r"\$|__|.*\(.*\)\Z", re.DOTALL)
_FILE_MAX_BYTES = 256 << 20  # every worker keeps the rows; a larger file is probably a mistake


class DataRows:
    """The rows of one data file, in order."""

    def __init__(
        self,
        names: tuple[str, ...],
        rows: list[tuple[str, ...]],
        *,
        cycle: bool = False,
        lines: Sequence[int] | None = None,
    ) -> None:
        self.names = names
        self.cycle = cycle
        self._rows = rows
        self._lines = range(2, len(rows) + 2) if lines is None else lines

    def __len__(self) -> int:
        return len(self._rows)

    def __repr__(self) -> str:
        return f"<DataRows: {len(self._rows)} rows of {len(self.names)} columns>"

    def row_for(self, session_index: int) -> dict[str, str]:
        """The row of the session with this number (from 0) in its population, by column name.

        Raises:
            ScenarioError: there is no such row, and `cycle` is off.
        """
        if not self.enough_for(session_index + 1):
            raise ScenarioError(
                f"session {session_index} has no row: the data file has {len(self)}",
                hint="add rows, or set data.cycle: true to use them again",
            )
        return dict(zip(self.names, self._rows[session_index % len(self)], strict=True))

    def enough_for(self, sessions: int) -> bool:
        """Whether there is a row for each of so many sessions: one of its own, or with `cycle` any."""
        return sessions <= len(self) or (self.cycle and len(self) > 0)

    def invalid(self, names: Collection[str], allowed: re.Pattern[str], why: str) -> list[str]:
        """Where a value of these columns is invalid, and why: line and column, never the value."""
        columns = [(index, name) for index, name in enumerate(self.names) if name in names]
        return [
            f"line {line}, column {name}: {why}"
            for line, row in zip(self._lines, self._rows, strict=True)
            for index, name in columns
            if allowed.fullmatch(row[index]) is None
        ]


def columns(text: str, known: Collection[str] = (), *, strict: bool = False) -> set[str]:
    """The names of the placeholders in a text; `known` are the columns of the data.

    `strict`: several words in braces are a placeholder, too, even without such a column. For headers and URLs, where they
    are never meant literally.
    """
    return {
        name
        for match in _BRACES.finditer(text)
        if (name := match["column"]) is not None
        and (_is_name(name, known) or (strict and _WORDS.fullmatch(name)))
    }


def without_placeholders(text: str) -> str:
    """A header or URL with letters instead of each placeholder, to check the text around them."""
    return _BRACES.sub(
        lambda match: "x" * len(match[0]) if _WORDS.fullmatch(match["column"] or "") else match[0], text
    )


def other_placeholders(text: str, known: Collection[str] = ()) -> Iterator[tuple[str, str, str]]:
    """Placeholders in the syntax of other tools: their text, the column, and what is sent instead.

    That is "" if the text is sent unchanged.
    """
    for match in _OF_OTHER_TOOLS.finditer(text):
        doubled, sign, name = match.groups()
        if doubled is not None:
            yield match[0], doubled.strip(), f"{{{doubled}}}" if _is_name(doubled, known) else ""
        else:
            yield match[0], name.strip(), f"{sign} and the value" if _is_name(name, known) else ""


def is_made_value(name: str) -> bool:
    """Whether the name in another tool's placeholder is a function of that tool: `$randomInt`, `__VU`, `uuid()`."""
    return _MADE.match(name) is not None


def unfilled(text: str, known: Collection[str]) -> Iterator[tuple[str, str]]:
    """Text that looks like a placeholder of a message and is none, and the name in it.

    Words in braces count if they are the whole text, or outside of other braces. With spaces around them they may be
    GraphQL, and count there only if there is such a column.
    """
    for match in _BRACES.finditer(text):
        inner = match["column"]
        if inner is None or _is_name(inner, known) or not _WORDS.fullmatch(name := inner.strip()):
            continue
        before, behind = text[: match.start()], text[match.end() :]
        is_whole = before.strip()[-1:] in ("", '"') and behind.strip()[:1] in ("", '"')
        is_outside = before.count("{") == before.count("}") and before[-1:] not in ("$", "#", "%")
        if is_whole or (is_outside and (inner == name or name in known)):
            yield match[0], name


def pieces(text: str, known: Collection[str] = ()) -> list[tuple[str, str]]:
    """A text split at its placeholders: the text before each, and its name; at the end the rest, and "".

    Replace each `{{name}}` by `{name}`.
    """
    parts: list[tuple[str, str]] = []
    before, at = "", 0
    for match in _BRACES.finditer(text):
        name = match["column"] or match["literal"]
        if not _is_name(name, known):
            continue
        before += text[at : match.start()]
        at = match.end()
        if match["literal"] is not None:
            before += f"{{{name}}}"
        else:
            parts.append((before, name))
            before = ""
    return [*parts, (before + text[at:], "")]


def fill(
    text: str,
    row: Mapping[str, str],
    *,
    value: Callable[[str], str] = str,
    literal: Callable[[str], str] = str,
) -> str:
    """Fill each placeholder of the text from the row, which is empty without data.

    `value` is applied to each value, `literal` to the text between them.

    Raises:
        ScenarioError: the row has no such column.
    """
    if "{" not in text:
        return literal(text)
    parts = []
    for before, name in pieces(text, row):
        parts.append(literal(before))
        if name:
            if name not in row:
                raise ScenarioError(f"{{{name}}} names no column of this population's data")
            parts.append(value(row[name]))
    return "".join(parts)


def fill_url(resource: str, row: Mapping[str, str]) -> str:
    """Path and query of a URL with their placeholders filled; values are percent-encoded.

    Raises:
        ScenarioError: the row has no such column.
    """
    return fill(resource, row, value=lambda text: quote(text, safe=""))


def basic_authorization(user: str, row: Mapping[str, str]) -> str:
    """The header `Authorization` for the user part of a URL: `name:password`, percent-encoded.

    Raises:
        ScenarioError: the row has no such column.
    """
    name, _, password = user.partition(":")
    clear = ":".join(fill(part, row, literal=unquote) for part in (name, password))
    return f"Basic {b64encode(clear.encode()).decode()}"


def read_rows(file: str | Path, *, cycle: bool = False) -> DataRows:
    """The rows of a CSV file; `squall.scenario.tables` describes the supported forms.

    Raises:
        ScenarioError: the file cannot be read, or is invalid; the message names lines, never values.
    """
    text = read_text(Path(file), shown_as=f"data file {file}", bytes_max=_FILE_MAX_BYTES)
    return parse_rows(text, shown_as=str(file), cycle=cycle)


def parse_rows(text: str, *, shown_as: str, cycle: bool = False) -> DataRows:
    """The rows of a CSV text; see `read_rows`.

    Raises:
        ScenarioError: as for `read_rows`; `shown_as` is the file's name in its message.
    """
    try:
        table = read_table(text)
    except ValueError as error:
        raise ScenarioError(f"data file {shown_as}: {error}") from None
    return DataRows(table.names, table.rows, cycle=cycle, lines=table.lines)


def _is_name(name: str, known: Collection[str]) -> bool:
    return _NAME.fullmatch(name) is not None or name in known


GENERATED: Final = ("id", "seq", "type", "session", "now_ms", "attempt")
"""The generated values: the message's ID, its number and type, its session's number, the time in ms since 1970, and the
number of the attempt, from 1.
"""

GENERATED_ONCE: Final = ("session", "now_ms")
"""Those that are known before there is a message."""

WRITTEN_OUT: Final = ("send", "join", "write", "read", "health", "variables")
"""The templates of an exchange or of a step: settings that are sent with data filled in."""

CONDITIONS: Final = ("correct", "foreign", "expect", "refuse", "joined", "refused", "stale", "healthy")
"""Those that are lists of conditions; data are filled in there, too."""

TEMPLATED: Final = WRITTEN_OUT + CONDITIONS


def steps_in(holder: Any, at: tuple[str | int, ...] = ()) -> Iterator[tuple[tuple[str | int, ...], Any]]:
    """All steps within an exchange, with their paths. It may be a model, or plain data that is not checked yet."""
    for key in ("steps", "choose"):
        steps = _setting(holder, key)
        for index, step in enumerate(steps if isinstance(steps, (list, tuple)) else ()):
            yield (*at, key, index), step
            yield from steps_in(step, (*at, key, index))


def variables_of(exchange: Any) -> frozenset[str]:
    """The names that the steps of such an exchange declare or capture."""
    named = [_setting(exchange, "variables"), *(_setting(step, "capture") for _, step in steps_in(exchange))]
    return frozenset(name for each in named if isinstance(each, Mapping) for name in each)


def _setting(holder: Any, key: str) -> Any:
    return holder.get(key) if isinstance(holder, Mapping) else getattr(holder, key, None)


def texts_of(template: Any) -> Iterator[str]:
    """Every text in a template, including keys; ignores all other values."""
    if isinstance(template, str):
        yield template
    elif isinstance(template, Mapping):
        for key, value in template.items():
            yield from texts_of(key)
            yield from texts_of(value)
    elif isinstance(template, (list, tuple)):
        for value in template:
            yield from texts_of(value)


def columns_of(template: Any, known: Collection[str] = ()) -> set[str]:
    """The columns in a template; `known` are those that exist."""
    return _named_in(template, known) - set(GENERATED)


def generated_in(template: Any) -> set[str]:
    """The generated values in a template."""
    return _named_in(template) & set(GENERATED)


def _named_in(template: Any, known: Collection[str] = ()) -> set[str]:
    return {name for text in texts_of(template) for name in columns(text, known)}
