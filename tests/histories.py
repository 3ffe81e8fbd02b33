"""Histories for the tests of the checkers, and the definition of linearizability as a program."""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any

from squall.consistency.history import Operation


def write(value: object, start: int, end: int | None, **more: Any) -> Operation:
    fields = {
        "client": start,
        "op": "write",
        "key": "x",
        "outcome": "unknown" if end is None else "ok",
        **more,
    }
    return Operation(value=value, start_ns=start, end_ns=end, **fields)


def read(value: object, start: int, end: int | None, **more: Any) -> Operation:
    return write(value, start, end, op="read", **more)


def drawn(seed: int, size: int, *, unique: bool, wrong: float = 0.25) -> list[Operation]:
    """What the clients of a register saw, with a share of wrong answers. Many times are equal."""
    draw, value, operations = random.Random(seed), None, []
    for at in range(size):
        start, end = at - draw.randrange(3), at + draw.randrange(3)
        kind = draw.choice(["read", "write"] if unique else ["read", "write", "cas"])
        written = [each.value for each in operations if each.op != "read"]
        seen = draw.choice([None, at + 1, *written[-3:] * 3]) if draw.random() < wrong else value
        new, expected = at if unique else draw.randrange(3), draw.randrange(3)
        if kind == "read":
            operations.append(read(seen, start, end))
        elif kind == "cas" and seen != expected:
            operations.append(write(new, start, end, op=kind, expected=expected, outcome="mismatch"))
        else:
            is_unknown = draw.random() < min(0.2, 8 / size)
            operations.append(write(new, start, None if is_unknown else end, op=kind, expected=expected))
            value = value if is_unknown and draw.random() < 0.5 else new
    return operations


def has_an_order(operations: Sequence[Operation], value: object = None) -> bool:
    """Tries every order, without pruning."""
    ends = [each.end_ns for each in operations if each.end_ns is not None]
    if not ends:
        return True
    for place, each in enumerate(operations):
        if each.outcome == "mismatch":
            fits, after = value != each.expected, value
        else:
            fits, after = (
                value == {"read": each.value, "cas": each.expected, "write": value}[each.op],
                each.value,
            )
        rest = [*operations[:place], *operations[place + 1 :]]
        if fits and each.start_ns <= min(ends) and has_an_order(rest, after):
            return True
    return False
