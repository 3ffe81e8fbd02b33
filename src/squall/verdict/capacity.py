"""The search for a service's capacity: what the runs so far show, and which level is next. Pure.

Levels double until one does not hold; then the gap is halved until it is within the precision. One clear run is enough
to go on. A borderline level, and both levels of the answer, need two runs that agree. The search keeps no state: it is
derived from all runs each time, so a repeat that contradicts a first run just moves it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, Protocol

State = Literal["held", "broke", "generator", "unknown", "stopped"]
"""The result of a run. `generator`: squall was the limit. `stopped`: it was ended from outside, and does not count."""

Ending = Literal["broke", "generator", "unknown", "highest", "down", "unsteady", "unfinished"]
"""Why the search ended: the state of the level above the answer; or the highest level held; the service took no
connection twice in a row; a level that had clearly held broke twice; the search is not over."""


class Trial(Protocol):
    """What the search needs to know of a run."""

    @property
    def level(self) -> int:
        """The connections that were asked for."""

    @property
    def state(self) -> State:
        """Its result."""

    @property
    def borderline(self) -> bool:
        """Whether noise could have changed the result."""

    @property
    def admitted(self) -> int | None:
        """How many connections the service took, if it did not take all."""


@dataclass(frozen=True, slots=True)
class Search:
    """The highest level that held, the lowest that did not, and the next one to run; each None if there is none."""

    low: int | None
    high: int | None
    ending: Ending = "unfinished"
    following: int | None = None


def search(trials: Sequence[Trial], start: int, highest: int, precision: float, lowest: int = 1) -> Search:
    """The search after these runs, which are in order of time."""
    trials = [each for each in trials if each.state != "stopped"]
    if [each.admitted for each in trials[-2:]] == [0, 0]:
        return Search(*_bracket(_by_level(trials[:-2])), "down")
    runs = _by_level(trials)
    low, high = _bracket(runs)
    for level, its in runs.items():
        if _state(its) is None:
            return Search(low, high, following=level)
        if _state(its[:1]) == "held" and _state(its) == "broke":
            return Search(low, level, "unsteady")
    above = None if high is None else _state(runs[high])
    if above == "unknown":
        return Search(low, high, "unknown")
    if high is None:
        new = start if low is None else min(2 * low, highest) if low < highest else None
    else:
        new = _between(low or lowest - 1, high, trials, precision)
    # The lower end is last: it also shows that the service recovered from the overload.
    unconfirmed = (each for each in (high, low) if each is not None and len(runs[each]) < 2)
    if following := new or next(unconfirmed, None):
        return Search(low, high, following=following)
    return Search(low, high, "highest" if above is None else "generator" if above == "generator" else "broke")


def _by_level(trials: Sequence[Trial]) -> dict[int, list[Trial]]:
    return {trial.level: [each for each in trials if each.level == trial.level] for trial in trials}


def _state(runs: Sequence[Trial]) -> State | None:
    """The result of a level: that of its only run if this was clear, or of two runs; None if it needs another."""
    ((state, times),) = Counter(each.state for each in runs).most_common(1)
    return state if times > 1 or (len(runs) == 1 and not runs[0].borderline) else None


def _bracket(runs: dict[int, list[Trial]]) -> tuple[int | None, int | None]:
    states = {level: _state(its) for level, its in runs.items()}
    high = min((level for level, state in states.items() if state not in ("held", None)), default=None)
    held = [level for level, state in states.items() if state == "held" and (high is None or level < high)]
    return max(held, default=None), high


def _between(low: int, high: int, trials: Sequence[Trial], precision: float) -> int | None:
    """The next level between two; None if they are close enough.

    A service that took only some connections may have a cap, so exactly that number is tried, and then one just above it.
    This is not done twice in a row: a service that drops a few connections at any level would be followed down one by one.
    """
    caps = {each.level: each.admitted for each in trials if each.admitted}
    if low < caps.get(high, 0) < high and high not in caps.values():
        return caps[high]
    near = max(low + 1, int(low * (1 + precision)))
    if high <= near:
        return None
    return near if caps.get(high) == low else (low + high) // 2
