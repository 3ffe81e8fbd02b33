"""Reads a message: its text, its JSON (parsed once, if needed), and fields by their path.

Reading never raises: a missing value is `MISSING`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

import msgspec

from squall._moved import released_names
from squall.protocols.base import Frame
from squall.scenario.data import fill
from squall.scenario.exchange_base import Condition

__getattr__ = released_names(__name__)


class _Missing:
    """Stands for a missing value; null is a value."""

    def __repr__(self) -> str:
        return "MISSING"


MISSING: Final = _Missing()

_UNREAD: Final = _Missing()


class ReceivedMessage:
    """One received message."""

    __slots__ = ("_document", "frame")

    def __init__(self, frame: Frame) -> None:
        self.frame = frame
        self._document: Any = _UNREAD

    @property
    def document(self) -> Any:
        """Its JSON; `MISSING` if it is not valid."""
        if self._document is _UNREAD:
            try:
                self._document = msgspec.json.decode(self.frame.payload)
            except (ValueError, RecursionError):
                self._document = MISSING
        return self._document

    @property
    def text(self) -> str:
        """All of its text, with a replacement character for invalid UTF-8."""
        return self.frame.payload.decode(errors="replace")

    def field(self, path: tuple[str, ...]) -> Any:
        """The value at a path of its JSON."""
        value = self.document
        for part in path:
            if isinstance(value, dict):
                value = value.get(part, MISSING)
            elif isinstance(value, list) and part.isdecimal() and int(part) < len(value):
                value = value[int(part)]
            else:
                return MISSING
        return value


def parsed_path(path: str) -> tuple[str, ...]:
    """The parts of a field's path as written in the scenario, `data.user.0.name`."""
    return tuple(path.split("."))


def as_text(value: Any) -> str:
    """A value of JSON as text: strings unchanged, anything else as JSON."""
    return value if isinstance(value, str) else msgspec.json.encode(value).decode()


def with_values(template: Any, values: Mapping[str, Any]) -> Any:
    """A text or mapping with its placeholders filled. In a mapping, a placeholder alone keeps the type of its value."""
    return fill(template, values, value=as_text) if isinstance(template, str) else _typed(template, values)


def _typed(part: Any, values: Mapping[str, Any]) -> Any:
    if isinstance(part, str):
        is_alone = part[:1] == "{" and part[-1] == "}" and part[1:-1] in values
        return values[part[1:-1]] if is_alone else with_values(part, values)
    if isinstance(part, dict):
        return {with_values(key, values): _typed(each, values) for key, each in part.items()}
    return [_typed(each, values) for each in part] if isinstance(part, (list, tuple)) else part


Check = Callable[[ReceivedMessage], bool]


def checks_of(conditions: Sequence[Condition], row: Mapping[str, Any]) -> tuple[Check, ...]:
    """Conditions for a session with this row of the data."""
    return tuple(_check_of(condition, row) for condition in conditions)


def meets_all(heard: ReceivedMessage, checks: Sequence[Check]) -> bool:
    """Whether a message meets each of them."""
    return all(check(heard) for check in checks)


def meets_any(heard: ReceivedMessage, checks: Sequence[Check]) -> bool:
    """Whether a message meets one of them."""
    return any(check(heard) for check in checks)


def _check_of(condition: Condition, row: Mapping[str, Any]) -> Check:
    path = None if condition.field is None else parsed_path(condition.field)

    def found_in(heard: ReceivedMessage) -> Any:
        return heard.text if path is None else heard.field(path)

    if condition.exists is not None:
        wanted = condition.exists
        return lambda heard: (found_in(heard) is not MISSING) is wanted
    if condition.matches is not None:
        expression = re.compile(_filled(condition.matches, row))
        return lambda heard: (
            (value := found_in(heard)) is not MISSING and expression.search(as_text(value)) is not None
        )
    expected = with_values(condition.equals, row) if path is None else _typed(condition.equals, row)
    return lambda heard: _same(found_in(heard), expected)


def _filled(expression: str, row: Mapping[str, Any]) -> str:
    """A regular expression with the values of its columns, which match literally; other braces stay, as in `a{2}`."""
    return re.sub(
        r"\{([^{}\d][^{}]*)\}",
        lambda match: re.escape(as_text(row[match[1]])) if match[1] in row else match[0],
        expression,
    )


def _same(value: Any, expected: str | float | bool | None) -> bool:
    """Equal in the sense of JSON: true is not 1, and 1 is 1.0."""
    if isinstance(value, bool) or isinstance(expected, bool):
        return value is expected
    return bool(value == expected)
