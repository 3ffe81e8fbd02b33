"""Tables of command-line flags, written as text: a row for each flag, below the heading of its group.

    The load
        --connections, -c COUNT | load.connections | 100 | connections held at once

The columns: the names and the kind of value, with a + if the flag may be repeated; the setting that it sets; the default,
as it would be typed; the explanation. A flag without a kind of value is a switch, and `setting=no` one that switches off.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from keyword import iskeyword
from typing import Final

_NAMES: Final = re.compile(r"(-[\w/-]+(?:, -[\w-]+)*)(?: (.+?))??( \+)?")


@dataclass(frozen=True, kw_only=True)
class Flag:
    """A flag and the setting that it means."""

    names: tuple[str, ...]
    """Names after a slash switch the setting off."""
    metavar: str
    """The kind of its value; empty for a switch."""
    repeats: bool
    setting: str
    on: bool | None
    """The value that a switch sets."""
    default: str
    about: str
    panel: str
    """The heading in the help."""

    @property
    def name(self) -> str:
        """Its first name."""
        return self.names[0].partition("/")[0]

    @property
    def key(self) -> str:
        """Its name as a parameter."""
        key = self.name.lstrip("-").replace("-", "_")
        return f"{key}_" if iskeyword(key) else key

    @property
    def source(self) -> str:
        """Its name in a plan."""
        return f"flag {self.name}"


def flags_in(table: str) -> tuple[Flag, ...]:
    """The flags of a table, in order."""
    return tuple(_rows(table))


def _rows(table: str) -> Iterator[Flag]:
    panel = ""
    for line in filter(None, map(str.strip, table.splitlines())):
        if "|" not in line:
            panel = line
            continue
        flag, setting, default, about = (part.strip() for part in line.split("|"))
        match = _NAMES.fullmatch(flag)
        if match is None:
            raise ValueError(f"{flag!r} is no flag")
        names, metavar, repeats = match.groups()
        path, _, value = setting.partition("=")
        yield Flag(
            names=tuple(names.split(", ")),
            metavar=metavar or "",
            repeats=bool(repeats),
            setting=path,
            on=None if metavar else value != "no",
            default=default,
            about=about,
            panel=panel,
        )
