"""Judges whether new runs are worse than old ones. docs/reference/definitions.md, *Comparisons*, has the rules.

A run is one observation. Messages within a run share the state of the machine, so intervals computed from them are
far too narrow.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from statistics import median
from typing import Final, Literal

import msgspec

from squall.metrics.key_figures import KEY_FIGURES, RunFigures
from squall.record.verdicts import CheckResult
from squall.statistics.ranks import Ratios, holm
from squall.units import counted

ALPHA: Final = 0.05
TOLERANCE: Final = 0.05
RUNS_IN_TURNS_MIN: Final = 5
"""Per side. With four the smallest p-value is 0.029, which does not survive a correction for two metrics."""
RUNS_APART_MIN: Final = 10
"""Per side, if the runs were not taken in turns."""
RUNS_MAX: Final = 100
"""Per side; the time of the exact test grows with the third power."""

Runs = Sequence[RunFigures]
Result = Literal["worse", "better", "tolerated", "not significant", "unknown", "not judged"]


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """One metric on both sides. `old` and `new` are medians over the runs; None is not measured."""

    metric: str
    old: float | None
    new: float | None
    result: Result
    ratio: float | None = None
    """new / old."""
    interval: tuple[float, float] | None = None
    """The 95 % interval of the ratio."""
    p_value: float | None = None
    """After Holm's correction."""
    detectable: float | None = None
    """The ratio closest to 1 that would have been a regression, given the spread of these runs."""


class Comparison(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a comparison. `truth` is "failed" for a regression."""

    truth: CheckResult
    changes: tuple[Change, ...]
    tolerance: float
    in_turns: bool
    doubts: tuple[str, ...]
    """Why the comparison cannot pass, apart from regressions."""
    differences: tuple[str, ...]
    """What differs in scenario, version or machine."""
    notes: tuple[str, ...]
    old: tuple[RunFigures, ...]
    new: tuple[RunFigures, ...]


def compare(
    new: Runs, old: Runs, tolerance: float = TOLERANCE, *, unfinished: str = "", notes: Sequence[str] = ()
) -> Comparison:
    """Compare two sets of runs. `unfinished` says why planned runs are missing; nothing is judged then."""
    good_new, good_old = usable(new), usable(old)
    in_turns = _alternate(new, old)
    different = differences(
        [run.scenario | run.generator for run in good_new], [run.scenario | run.generator for run in good_old]
    )
    doubts = [unfinished] if unfinished else []
    doubts += [f"the runs are not comparable: {each}" for each in different[:1]]
    doubts += _too_few(new, old, in_turns=in_turns)
    changes = _changes(good_new, good_old, tolerance, decides=not doubts)
    if not doubts:
        unknown = [KEY_FIGURES[each.metric].label for each in changes if each.result == "unknown"]
        doubts += [f"{label} was measured in too few runs" for label in unknown]
        doubts += ["nothing was measured"] if all(each.result == "not judged" for each in changes) else []
    # A service that loses messages or refuses connections may well answer the rest faster.
    doubts += _failures("new", new)
    is_worse = any(each.result == "worse" for each in changes)
    return Comparison(
        truth="failed" if is_worse else "unknown" if doubts else "passed",
        changes=changes,
        tolerance=tolerance,
        in_turns=in_turns,
        doubts=tuple(doubts),
        differences=tuple(different),
        notes=(*notes, *_left_out("old", old), *_left_out("new", new), *_failures("old", good_old)),
        old=tuple(old),
        new=tuple(new),
    )


def usable(runs: Runs) -> list[RunFigures]:
    """The runs whose figures can be compared."""
    return [run for run in runs if not run.problem]


def differences(new: Sequence[Mapping[str, str]], old: Sequence[Mapping[str, str]]) -> list[str]:
    """Each setting that is not the same in all runs, with its values on both sides."""
    found = []
    for name in dict.fromkeys(name for each in (*old, *new) for name in each) if new and old else ():
        before, after = (dict.fromkeys(each.get(name, "none") for each in side) for side in (old, new))
        if len({*before, *after}) > 1:
            found.append(f"{name} was {' or '.join(before)}, is {' or '.join(after)}")
    return found


def _alternate(new: Runs, old: Runs) -> bool:
    """Whether the runs were taken in turns: never more than two of one side in a row."""
    starts = sorted((run.started_wall_ns, side) for side, runs in enumerate((old, new)) for run in runs)
    rows = [len(list(row)) for _, row in groupby(side for _, side in starts)]
    return len(rows) > 2 and max(rows) <= 2


def _too_few(new: Runs, old: Runs, *, in_turns: bool) -> Iterator[str]:
    for side, runs in (("new", new), ("old", old)):
        if runs and not usable(runs):
            yield f"no {side} run can be used: {runs[0].problem}"
            return
    olds, news = len(usable(old)), len(usable(new))
    if min(olds, news) < (RUNS_IN_TURNS_MIN if in_turns else RUNS_APART_MIN):
        yield (
            f"too few runs ({olds} old, {news} new): a verdict needs {RUNS_IN_TURNS_MIN} of each taken in turns"
            + ("" if in_turns else f", or else {RUNS_APART_MIN} of each")
        )


def _failures(side: str, runs: Runs) -> Iterator[str]:
    failed = [
        run for run in runs if run.outcome == "failed" or (run.outcome == "warning" and not run.problem)
    ]
    if failed:
        yield f"{len(failed)} of {counted(len(runs), f'{side} run')} did not pass: {failed[0].reason}"


def _left_out(side: str, runs: Runs) -> Iterator[str]:
    by_problem = defaultdict(list)
    for run in runs:
        if run.problem:
            by_problem[run.problem].append(run.folder or run.run_id)
    for problem, (first, *others) in by_problem.items():
        yield f"left out {side} run {first}{f' and {len(others)} more' if others else ''}: {problem}"


def _changes(new: Runs, old: Runs, tolerance: float, *, decides: bool) -> tuple[Change, ...]:
    values = {
        key: (
            [run.figures[key] for run in new if key in run.figures],
            [run.figures[key] for run in old if key in run.figures],
        )
        for key in KEY_FIGURES
        if any(key in run.figures for run in (*new, *old))
    }
    ratios = {
        key: Ratios(*sides)
        for key, sides in values.items()
        if all(min(each, default=0) > 0 for each in sides)
    }
    judged = [key for key in values if KEY_FIGURES[key].judged == "always"]
    # A metric with gaps on both sides, such as the rate of rare pushes, must not block the others.
    judged = [
        key for key in judged if len(values[key][0]) == len(new) or len(values[key][1]) == len(old)
    ] or judged
    judged = judged or [key for key in values if KEY_FIGURES[key].judged == "without messages"]
    tested = [key for key in judged if key in ratios and all(key in run.figures for run in (*new, *old))]
    p_values = dict(zip(tested, holm([ratios[key].p_value for key in tested]), strict=True))
    changes = []
    for key, (after, before) in values.items():
        change = Change(
            metric=key,
            old=median(before) if before else None,
            new=median(after) if after else None,
            result="unknown" if key in judged else "not judged",
            ratio=ratios[key].estimate if key in ratios else None,
            interval=ratios[key].interval(ALPHA) if key in ratios else None,
        )
        if decides and key in tested:
            change = _judged(change, ratios[key], p_values[key], tolerance, metrics=len(tested))
        changes.append(change)
    return tuple(changes)


def _judged(change: Change, ratios: Ratios, p_value: float, tolerance: float, *, metrics: int) -> Change:
    strictest = ratios.interval(ALPHA / metrics)
    if strictest is None:
        return change
    ratio, (low, high) = ratios.estimate, strictest
    more_is_better = KEY_FIGURES[change.metric].unit == "/s"
    result: Result = "better" if (ratio > 1) == more_is_better else "worse"
    if p_value > ALPHA:
        result = "not significant"
    elif abs(ratio - 1) <= tolerance:
        result = "tolerated"
    detectable = min(ratio / high, 1 - tolerance) if more_is_better else max(ratio / low, 1 + tolerance)
    return msgspec.structs.replace(change, result=result, p_value=p_value, detectable=detectable)
