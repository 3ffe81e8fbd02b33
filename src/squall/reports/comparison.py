"""The report of a comparison: its sentence, tables and charts, and its cases for JUnit. Calculates no statistics."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from squall.charts.chart import Chart, Line
from squall.metrics.key_figures import KEY_FIGURES, RunFigures
from squall.reports.document import Column, Command, Picture, Section, Sentences, printable, table_of
from squall.reports.junit import Case, Colour
from squall.statistics.formatting import NOT_MEASURED, count, megabytes, milliseconds, percent, plain, rate
from squall.units import counted
from squall.verdict.comparison import Change, Comparison, usable

_SHOWN: Final[dict[str, Callable[[float], str]]] = {
    "ms": milliseconds,
    "/s": lambda value: rate(value).replace(" ", ""),
    "cores": lambda value: f"{plain(value)} cores",
    "bytes": megabytes,
}
_MARKS: Final = {"worse": "failed", "unknown": "unknown", "not judged": ""}
_COLOURS: Final[dict[str, Colour]] = {"worse": "failure", "unknown": "error", "not judged": "skipped"}


def figure_text(metric: str, value: float | None) -> str:
    """A key figure with its unit; a dash if it was not measured."""
    return "–" if value is None else _SHOWN[KEY_FIGURES[metric].unit](value)


def started_text(run: RunFigures) -> str:
    """When a run started, in UTC."""
    return f"{datetime.fromtimestamp(run.started_wall_ns // 10**9, tz=UTC):%Y-%m-%d %H:%M}"


def verdict_of(comparison: Comparison) -> str:
    """The result in a sentence or two."""
    worse = [_in_words(each) for each in comparison.changes if each.result == "worse"]
    if worse:
        return f"FAILED: regression in {' and '.join(worse)}."
    if comparison.doubts:
        return f"UNKNOWN: {comparison.doubts[0].rstrip('.')}."
    better = [_in_words(each) for each in comparison.changes if each.result == "better"]
    improved = f" Improved: {' and '.join(better)}." if better else ""
    missable = [
        f"{_label(each)} up to {_signed(each.detectable)} %"
        for each in comparison.changes
        if each.result == "not significant"
        and each.detectable
        and round(abs(each.detectable - 1), 3) > comparison.tolerance
    ]
    noise = f" Noise could hide one in {' and '.join(missable)}." if missable else ""
    return f"PASSED: no regression of more than {percent(comparison.tolerance)} was found.{improved}{noise}"


def notes_of(comparison: Comparison) -> list[str]:
    """What a reader must know besides the verdict."""
    notes = [
        f"least detectable change: {_label(each)} {_signed(each.detectable)} %"
        for each in comparison.changes
        if each.detectable
    ]
    notes += [
        f"{_label(each)}: the interval excludes 0 %, but not after the correction for testing several metrics"
        for each in comparison.changes
        if each.result == "not significant"
        and each.interval
        and not each.interval[0] <= 1 <= each.interval[1]
    ]
    measured = {KEY_FIGURES[each.metric].judged for each in comparison.changes}
    if measured and "always" not in measured:
        notes.append("these runs have no messages, so connect and ping times are compared")
    if not comparison.in_turns and any(each.interval for each in comparison.changes):
        notes.append("the runs were not taken in turns: a change may come from the machines or the network")
    # The verdict has the first doubt, unless there is a regression.
    return [*notes, *comparison.doubts[comparison.truth != "failed" :], *comparison.notes]


def sections_of(comparison: Comparison, deciding_command: str) -> list[Section]:
    """The sections of the report; those for the terminal are also what a pull request gets."""
    columns: list[Column[Change]] = [
        Column("metric", _label),
        Column("old", lambda each: figure_text(each.metric, each.old)),
        Column("new", lambda each: figure_text(each.metric, each.new)),
        Column("change", lambda each: f"{_signed(each.ratio)} %" if each.ratio else "–"),
        Column("95 % interval", _interval),
        Column("result", lambda each: each.result),
    ]
    table = table_of(
        "Changes", columns, comparison.changes, lambda each: _MARKS.get(each.result, "passed"), whole=True
    )
    sides = [f"{side}: {_origin(runs)}" for side, runs in _sides(comparison)]
    decide = [
        Sentences(["This command takes runs in turns and decides:"]),
        Command(printable(deciding_command)),
    ]
    return [
        Section(title="Compared", blocks=[Sentences(sides)]),
        Section(title="Changes", blocks=[table]),
        Section(
            title="Differences in the setup",
            blocks=[Sentences([f"differs: {each}" for each in comparison.differences])],
        ),
        Section(title="Next step", blocks=decide if deciding_command else []),
        Section(title="Over time", blocks=list(_over_time(comparison)), on_terminal=False),
        _run_by_run(comparison),
    ]


def cases_of(comparison: Comparison) -> list[Case]:
    """A JUnit case for the comparison as a whole, and one for each metric."""
    doubts = "; ".join(comparison.doubts)
    cases = [
        Case(group="runs", name="allow a verdict", colour="error" if doubts else "passed", reason=doubts)
    ]
    for each in comparison.changes:
        words, colour = f"{each.result}: {_in_words(each)}", _COLOURS.get(each.result, "passed")
        cases.append(Case(group="regression", name=_label(each), colour=colour, reason=words, said=words))
    return cases


def typical_run(runs: Sequence[RunFigures]) -> RunFigures | None:
    """The run with the median response time, which stands for its side in the charts over time."""
    ordered = sorted(usable(runs), key=lambda run: run.figures.get("response_p50", 0))
    return ordered[len(ordered) // 2] if ordered else None


def _sides(comparison: Comparison) -> list[tuple[str, Sequence[RunFigures]]]:
    return [("old", comparison.old), ("new", comparison.new)]


def _origin(runs: Sequence[RunFigures]) -> str:
    targets = list(dict.fromkeys(run.target for run in runs if run.target))
    more = f" and {counted(len(targets) - 1, 'other URL')}" if len(targets) > 1 else ""
    return counted(len(runs), "run") + (f" of {targets[0]}{more}" if targets else "")


def _label(change: Change) -> str:
    return KEY_FIGURES[change.metric].label


def _signed(ratio: float) -> str:
    """A ratio as a change in percent, without the unit."""
    return f"{(ratio - 1) * 100:+z,.{1 if ratio < 2 else 0}f}"


def _interval(change: Change) -> str:
    return "–" if change.interval is None else f"{' to '.join(map(_signed, change.interval))} %"


def _in_words(change: Change) -> str:
    if change.ratio is None:
        return f"{_label(change)} ({NOT_MEASURED} on both sides)"
    old, new = (figure_text(change.metric, each) for each in (change.old, change.new))
    return f"{_label(change)} ({_signed(change.ratio)} %, from {old} to {new})"


def _over_time(comparison: Comparison) -> Iterator[Picture]:
    timelines = {side: run.timeline for side, runs in _sides(comparison) if (run := typical_run(runs))}
    for column, name in enumerate(("p50", "p95"), 1):
        lines = [
            Line(
                name=side,
                x=[each[0] for each in points],
                y=[each[column] for each in points],
                key=f"{side}-{name}",
            )
            for side, points in timelines.items()
            if points
        ]
        if len(lines) == 2:
            note = "The median run of each side, including its ramps."
            yield Picture(
                f"time-{name}", Chart(title=f"Response time {name}", unit="ms", lines=lines, note=note)
            )


def _run_by_run(comparison: Comparison) -> Section:
    """Each run in the order of time, which shows the spread, and a drift of the machine."""
    runs = sorted(
        ((side, run) for side, each in _sides(comparison) for run in usable(each)),
        key=lambda each: each[1].started_wall_ns,
    )
    judged = [each.metric for each in comparison.changes if each.result != "not judged"]

    def picture(key: str) -> Picture:
        lines = [
            Line(
                name=side,
                x=range(1, len(runs) + 1),
                y=[run.figures.get(key) if its_side == side else None for its_side, run in runs],
                look="dots",
                key=f"{side}-{key}",
            )
            for side in ("old", "new")
        ]
        title, unit = f"{KEY_FIGURES[key].label.capitalize()} of each run", KEY_FIGURES[key].unit
        return Picture(
            key,
            Chart(
                title=title, unit=unit, lines=lines, x_unit="count", x_label="run", x_range=(0, len(runs) + 1)
            ),
        )

    def column(key: str) -> Column[int]:
        return Column(KEY_FIGURES[key].label, lambda at: figure_text(key, runs[at][1].figures.get(key)))

    columns: list[Column[int]] = [
        Column("run", lambda at: f"{at + 1} {runs[at][0]}"),
        Column("started (UTC)", lambda at: started_text(runs[at][1])),
        *map(column, judged),
        Column("errors", lambda at: count(runs[at][1].errors)),
    ]
    blocks = [*map(picture, judged), table_of("Run by run", columns, range(len(runs)))]
    return Section(title="Run by run", blocks=blocks, on_terminal=False)
