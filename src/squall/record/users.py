"""What users report beside the usual cells: series whose names are known only during the run, and problems.

An ask is a message whose type is its name. Workers report it by that name; in an interval it is among the message cells,
and its type is `FIRST_NAMED_TYPE` plus the position of the name among the `names` of all intervals.

An action uses the counters of a message: `intended` have ended, `delivered` succeeded, `lost` failed, and `unknown` were
interrupted.
"""

from __future__ import annotations

from typing import Final, Literal

import msgspec

FIRST_NAMED_TYPE: Final = 1000
"""Above the numbers of the types that a scenario can declare."""

NAMES_MAX: Final = 100
"""How many names, and how many texts of problems, a worker tells apart; further ones count as "other"."""

BLOCKED_ADVICE: Final = "users share one event loop: use an async call, or asyncio.to_thread"

ProblemKind = Literal["error", "failure", "duplicate", "blocked", "idle"]
"""An exception of user code; an `ActionFailed` that nothing caught; a further copy of a broadcast; a blocked event
loop; a `run` that did nothing.
"""


class UserProblem(msgspec.Struct, frozen=True):
    """How often one problem occurred. `longest_ms` is that of a blocked event loop."""

    kind: ProblemKind
    text: str
    count: int = 1
    longest_ms: float | None = None


def add_problem(problems: dict[tuple[str, str], UserProblem], problem: UserProblem) -> None:
    """Add a problem to those by kind and text."""
    kind, text, longest_ms = problem.kind, problem.text, problem.longest_ms
    if (kind, text) not in problems and len(problems) >= NAMES_MAX:
        text = "other"
    before = problems.get((kind, text), UserProblem(kind, text, 0))
    if longest_ms is not None:
        longest_ms = max(longest_ms, before.longest_ms or 0.0)
    problems[kind, text] = UserProblem(kind, text, before.count + problem.count, longest_ms)
