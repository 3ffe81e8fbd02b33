"""Makes a counter-example minimal: leaves out operations for as long as the rest is not linearizable.

Leaving out a write could turn a correct read into a wrong one. So a write stays if one of the remaining operations may
have seen it, and the result is a proof for the whole history.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import suppress

from squall.consistency.history import START, Operation
from squall.consistency.search import Budget, BudgetSpentError, first_violation


def shrunk(operations: Sequence[Operation], budget: Budget) -> list[Operation]:
    """A part of these operations that is not linearizable either, by start; minimal unless the budget is spent."""
    kept = sorted(operations, key=START)
    size = len(kept)
    with suppress(BudgetSpentError):
        while True:
            size, before, at = (size + 1) // 2, len(kept), 0
            while at < len(kept):
                rest = kept[:at] + kept[at + size :]
                needed = _needed(kept[at : at + size], rest, budget)
                smaller = kept[:at] + needed + kept[at + size :]
                if len(smaller) < len(kept) and first_violation(smaller, budget) is not None:
                    kept, at = smaller, at + len(needed)
                else:
                    at += size
            if size <= 1 and len(kept) == before:
                break
    return kept


def _needed(part: list[Operation], rest: list[Operation], budget: Budget) -> list[Operation]:
    """The writes in `part` that the rest depends on, directly or through a compare-and-set."""
    writes = [each for each in part if each.may_write]
    others = [each for each in rest if each.may_write]
    needed: set[int] = set()
    readers = [each for each in rest if each.op != "write"] if writes else []
    # Whatever starts after this time cannot see any of the writes.
    last_ns = max((each.latest_ns for each in writes), default=math.inf)
    gone_ns = min((each.latest_ns for each in others if each.start_ns > last_ns), default=math.inf)
    first_written = {each.value: each.start_ns for each in reversed(others)}
    budget.spend(len(rest))
    while readers:
        reader = readers.pop()
        wanted = reader.expected if reader.op == "cas" else reader.value
        has_source = reader.outcome != "ok" or first_written.get(wanted, math.inf) <= reader.latest_ns
        if has_source and reader.start_ns > gone_ns:
            continue
        budget.spend(len(writes) + len(others))
        fitting = [
            each for each in writes if each.start_ns <= reader.latest_ns and reader.accepts(each.value)
        ]
        since_ns = max(
            (each.start_ns for each in others if each.latest_ns < reader.start_ns), default=-math.inf
        )
        visible = [each for each in fitting if each.latest_ns >= since_ns]
        # One overwritten write stays, too: a stale value must not look as if it had never been written.
        for each in visible if visible or has_source else fitting[-1:]:
            if each.op == "cas" and id(each) not in needed:
                readers.append(each)
            needed.add(id(each))
    return [each for each in writes if id(each) in needed]
