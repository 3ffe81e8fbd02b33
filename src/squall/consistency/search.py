"""Linearizability of any key, by a search through the orders of its operations (Wing and Gong, 1993).

The problem is NP-complete, so the search has a budget. It is pruned in three ways that lose no order: a read that fits
the current value is taken at once; of equal writes with unknown outcomes only the first unused one is tried; and a state
is skipped if it was reached before with fewer of those writes used up.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from squall.consistency.history import START, Operation

_STEPS_PER_STATE: Final = 20
"""A state is kept, so the budget also limits memory."""


class BudgetSpentError(Exception):
    """The search was given up: the answer is unknown."""


@dataclass(slots=True)
class Budget:
    """The steps that are left; a step is about one look at one operation."""

    steps: int

    def spend(self, steps: int) -> None:
        """Raises `BudgetSpentError` if there are not so many."""
        self.steps -= steps
        if self.steps < 0:
            raise BudgetSpentError


class _State(NamedTuple):
    started: int
    """How many answered operations have started."""
    pending: tuple[int, ...]
    """Those of them that have not taken effect."""
    value: object
    deadline_ns: float
    """The earliest end of a pending one: nothing that starts later can come next."""


def first_violation(operations: Sequence[Operation], budget: Budget) -> float | None:
    """The time beyond which no order of answered reads and possible writes gets; None if they are linearizable.

    Raises:
        BudgetSpentError: it is not decided.
    """
    budget.spend(len(operations))
    return _Search(sorted(operations, key=START), budget).run()


class _Search:
    def __init__(self, operations: Sequence[Operation], budget: Budget) -> None:
        self._answered = [each for each in operations if each.outcome != "unknown"]
        self._unknown = [each for each in operations if each.outcome == "unknown"]
        self._ends = [each.latest_ns for each in self._answered]
        self._writes = [each.may_write for each in self._answered]
        self._budget = budget

    def run(self) -> float | None:
        # States that use up one more unknown write wait for the next round, so that the better way to a state is first.
        next_round = [(self._advanced(0, (), None), 0)]
        seen: dict[_State, list[int]] = {}
        furthest_ns = -math.inf
        while next_round:
            stack, next_round = next_round, []
            while stack:
                state, used = stack.pop()
                if not state.pending:
                    return None
                earlier = seen.setdefault(state, [])
                self._budget.spend(len(earlier) + len(self._unknown))
                if all(other & ~used for other in earlier):
                    earlier.append(used)
                    furthest_ns = max(furthest_ns, state.deadline_ns)
                    stack += ((after, used) for after in self._after_answered(state))
                    next_round += self._after_unknown(state, used)
        return furthest_ns

    def _after_answered(self, state: _State) -> Iterator[_State]:
        """The states after each write that can be next; the one that ends first comes last, and is tried first."""
        for index in sorted(state.pending, key=self._ends.__getitem__, reverse=True):
            if self._answered[index].accepts(state.value):
                rest = [other for other in state.pending if other != index]
                yield self._advanced(state.started, rest, self._answered[index].value)

    def _after_unknown(self, state: _State, used: int) -> Iterator[tuple[_State, int]]:
        """The same for writes with unknown outcomes; `used` has a bit for each that has taken effect."""
        tried = set()
        for index, each in enumerate(self._unknown):
            if each.start_ns > state.deadline_ns:
                break
            if not used >> index & 1 and each.accepts(state.value) and (each.op, each.value) not in tried:
                tried.add((each.op, each.value))
                yield self._advanced(state.started, state.pending, each.value), used | 1 << index

    def _advanced(self, started: int, pending: Sequence[int], value: object) -> _State:
        """The state with this value, after all reads that fit it."""
        answered, writes, before = self._answered, self._writes, started
        left = [index for index in pending if writes[index] or not answered[index].accepts(value)]
        deadline_ns = min(map(self._ends.__getitem__, left), default=math.inf)
        while started < len(answered) and answered[started].start_ns <= deadline_ns:
            if writes[started] or not answered[started].accepts(value):
                left.append(started)
                deadline_ns = min(deadline_ns, self._ends[started])
            started += 1
        self._budget.spend(_STEPS_PER_STATE + len(pending) + started - before)
        return _State(started, tuple(left), value, deadline_ns)
