"""A counter-example as a timeline in plain text. It keeps the order of starts and ends, not their distances."""

from __future__ import annotations

import math
import textwrap
from collections.abc import Sequence
from decimal import Decimal
from typing import Final

import msgspec

from squall.consistency.check import Example
from squall.consistency.history import START, Operation

_ROWS_MAX: Final = 16
_TEXT_MAX: Final = 40
_UNITS: Final = ((9, "s"), (6, "ms"), (3, "µs"), (0, "ns"))


def draw(example: Example, width: int = 80) -> list[str]:
    """The title, and a bar for each operation with its description. `>` ends one with an unknown outcome."""
    rows = sorted(example.operations, key=START)[-_ROWS_MAX:]
    times = sorted({time for each in rows for time in (each.start_ns, each.latest_ns)})
    step = max(1, min(4, width // 3 // len(times)))
    columns = {time: place * step for place, time in enumerate(times)}
    indent = " " * (columns[times[-1]] + 5)
    shown = _times([int(time) for time in times if time < math.inf])
    lines = textwrap.wrap(example.title, width)
    if example.partition is not None:
        sides = " | ".join(", ".join(map(_text, side)) for side in example.partition.sides)
        lines += textwrap.wrap(f"  partition: {sides}", width, subsequent_indent="    ")
    if left_out := len(example.operations) - len(rows):
        lines.append(f"  ({left_out:,} earlier operations are not drawn; `squall check --json` has all)")
    for each in rows:
        left, right = columns[each.start_ns], columns[each.latest_ns]
        is_open = each.latest_ns == math.inf
        bar = " " * (left + 2) + "|".ljust(right - left, "-")[: right - left] + (">" if is_open else "|")
        when = (
            f"from {shown[each.start_ns]}"
            if is_open
            else f"{shown[each.start_ns]} to {shown[each.latest_ns]}"
        )
        who = f"client {_text(each.client)}" + (f" on {_text(each.node)}" if each.node else "")
        for start, text in ((bar.ljust(len(indent)), _what(each)), (indent + "  ", f"{who}, {when}")):
            lines += textwrap.wrap(text, width, initial_indent=start, subsequent_indent=indent + "  ")
    return lines


def _times(times: Sequence[int]) -> dict[float, str]:
    """Times in one unit, with enough decimals to tell them apart."""
    power, unit = next((each for each in _UNITS if abs(times[-1]) >= 10 ** each[0]), _UNITS[-1])
    for decimals in range(min(3, power), power + 1):
        shown: dict[float, str] = {
            time: f"{Decimal(time).scaleb(-power):.{decimals}f} {unit}" for time in times
        }
        if len(set(shown.values())) == len(times):
            break
    return shown


def _what(each: Operation) -> str:
    if each.op == "health":
        return "health check: healthy"
    subject = f"{each.op} {_text(each.key)}".rstrip()
    sign = {"write": "=", "read": "->", "cas": f"from {_value(each.expected)} to"}[each.op]
    return f"{subject} {sign} {_value(each.value)}" + ("" if each.outcome == "ok" else f" ({each.outcome})")


def _value(value: object) -> str:
    return _text((value if isinstance(value, bytes) else msgspec.json.encode(value)).decode())


def _text(given: object) -> str:
    """Short, and without characters that a terminal would act on."""
    text = str(given)
    if len(text) > _TEXT_MAX:
        text = f"{text[: _TEXT_MAX // 2]}…{text[-_TEXT_MAX // 2 :]}"
    return "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)
