"""The capacity test: finds the highest number of connections at which every threshold holds.

`squall.verdict.capacity` chooses the levels, and `capacity_level` judges each run. The answer is always a level that was
held: nothing is extrapolated.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self

import msgspec

from squall.errors import ExitCode, PlanError, strongest
from squall.record.verdicts import Outcome
from squall.reports.document import Column, Facts, Picture, Report, Section, Sentences, table_of
from squall.scale import Scale
from squall.series.base import Command, FinishedStep, Series, SeriesResult, Step, Target, or_dash, ramps
from squall.series.capacity_level import CapacityLevel, read_level
from squall.statistics.formatting import count, megabytes, milliseconds, percent, plain, rate
from squall.units import counted
from squall.verdict.capacity import Ending, Search, search

if TYPE_CHECKING:
    from squall.fleet.base import Fleet
    from squall.scenario.models import Scenario

START: Final = 50
HOLD_MIN_S: Final = 2

_PATHS: Final = {"ack": "ack", "acked_push": "push/acked", "room": "room", "relay": "relay"}
"""Where the bundled service answers each exchange."""
_CODES: Final[dict[Ending, ExitCode]] = {
    "broke": ExitCode.PASSED,
    "highest": ExitCode.PASSED,
    "generator": ExitCode.INVALID,
    "down": ExitCode.FAILED,
}
_OUTCOMES: Final[dict[ExitCode, Outcome]] = {ExitCode.PASSED: "passed", ExitCode.FAILED: "failed"}


class CapacityResult(SeriesResult, frozen=True, kw_only=True):
    """A capacity test; docs/how-to/find-the-capacity.md explains each field. None is not known."""

    levels: tuple[CapacityLevel, ...]
    """Every run, in order of time."""
    ending: Ending
    capacity: int | None
    at_least: bool
    confirmed: bool
    held_level: int | None
    breaks_at: int | None
    broke_first: tuple[str, ...]
    messages_per_s: float | None
    saturation_per_s: float | None
    margin: float
    recommended_max: int | None


@dataclass(frozen=True, kw_only=True)
class CapacitySeries(Series[int, CapacityLevel, CapacityResult]):
    """The range of the search, and how long each level is held."""

    start: int = START
    to: int
    duration_s: float
    precision: float = 0.1
    margin: float = 0.2
    lowest: int = 1
    """The lowest possible level: each population needs a connection."""
    too_small: str = ""
    """Why this machine allows no level above `to`, if a higher one was asked for."""

    name = "capacity"
    title = "Capacity Test Results"
    called = "a capacity test"
    step = "level"
    document = CapacityResult
    results = "levels"
    run_folder = "level-{number}-{key}-connections"
    populations_max = None
    is_strict = True
    is_search = True
    by_scale: ClassVar = {
        "full": {"to": 10_000, "duration_s": 60.0, "settle_s": 10.0},
        "standard": {"to": 10_000, "duration_s": 20.0, "settle_s": 3.0},
        "smoke": {"to": 200, "duration_s": 3.0, "settle_s": 0.5},
    }
    method = (
        "Each level is a run of its own. It holds if its connections were held, deliveries kept up with the messages that"
        " were due, and every threshold and integrity check passed.",
        "Levels double until one breaks; then the gap is halved. Borderline levels, and both levels of the answer, are"
        " repeated until two runs agree.",
        "Saturation throughput: messages delivered per second in the runs that fell behind; the median of those runs.",
    )
    refused: ClassVar = {
        "load.connections": "the search chooses them; give its range with --from and --to",
        "traffic.messages_per_session": "a level sends as long as it is held",
    }
    command = Command(
        about="""
    Doubles the connections until a level breaks, then bisects. A level holds if its connections stay open, deliveries
    keep up, and every threshold passes. Each is held for --hold: by default 60 s, with `--scale standard` 20 s, with
    `--scale smoke` 3 s. The test fails if the capacity is below --from.
    """,
        example="squall capacity chat.yaml --threshold 'ws_response_time: p(95)<100' --to 5k",
        flags="""
            --from COUNT | start | 50 | connections of the first level
            --to COUNT | to | 10k | most connections to try; 200 with --scale smoke
            --precision SHARE | precision | 10% | largest gap between the level that holds and the one that breaks
            --margin SHARE | margin | 20% | share of the capacity that the recommended maximum leaves free
        """,
        sizes={"hold": "duration"},
    )

    @classmethod
    def requested(cls, scale: Scale, **arguments: Any) -> Self:
        """The test at a scale; the default first level is not above the last."""
        if arguments.get("start") is None and isinstance(arguments.get("to"), int):
            arguments["start"] = min(START, arguments["to"])
        return super().requested(scale, **arguments)

    def check(self) -> None:
        """Refuse a search that cannot give an answer."""
        from squall.scenario.checks import CONNECTIONS_MAX

        are_counts = isinstance(self.start, int) and isinstance(self.to, int)
        if not (are_counts and 1 <= self.start <= self.to <= CONNECTIONS_MAX):
            raise PlanError(
                f"cannot search from {self.start!r} to {self.to!r} connections",
                hint=f"give whole numbers with 1 <= --from <= --to <= {CONNECTIONS_MAX:,}; --scale sets the default of --to",
            )
        if self.duration_s < HOLD_MIN_S:
            raise PlanError(
                f"a hold of {self.duration_s:g} s is too short: a level needs {HOLD_MIN_S} s or more"
            )
        for name, share in (("precision", self.precision), ("margin", self.margin)):
            if not 0 <= share < 1:
                raise PlanError(
                    f"a {name} of {share:.0%} is not possible: it is at least 0% and below 100%",
                    hint="write 20% or 0.2",
                )

    def peak(self) -> int:
        """The connections of the highest level."""
        return self.to

    def fitted(self, target: Target) -> Self:
        """The search up to the highest level for which this machine has the ports, descriptors and memory."""
        from squall.host.machine import this_machine
        from squall.host.preflight import problems
        from squall.runner.plan import make_plan
        from squall.series.run import scenario_of

        machine = this_machine(target.scenario.target.source_addresses)

        def lacking(level: int) -> str:
            demand = make_plan(scenario_of(self, target.scenario, self._step(level, target)), machine).demand
            return "; ".join(f"{each.what} ({each.change})" for each in problems(demand, machine))

        series = replace(self, lowest=len(target.scenario.populations))
        if not lacking(self.to):
            return series
        first = bisect_left(range(self.to), True, self.start, key=lambda level: bool(lacking(level)))
        # Free memory changes until that level runs, so the search stays a little below it.
        return replace(series, to=max(self.start, int(0.95 * first)), too_small=lacking(self.to))

    def steps(self, target: Target) -> list[Step[int]]:
        """The first level."""
        return [self._step(self.start, target)]

    def remaining(
        self, _planned: Sequence[Step[int]], results: Sequence[CapacityLevel], target: Target, /
    ) -> list[Step[int]]:
        """The next level, unless the search is over."""
        level = search(results, self.start, self.to, self.precision, self.lowest).following
        return [] if level is None else [self._step(level, target)]

    def _step(self, level: int, target: Target) -> Step[int]:
        warm_up_s = target.scenario.load.warm_up or math.ceil(self.duration_s / 10)
        settings = ramps(level) | {"load.warm_up": warm_up_s, "load.hold": warm_up_s + self.duration_s}
        # The scenario's own ramp may start above this level.
        settings["load.ramp_up"] = settings["load.ramp_up"] | {"start": 0}
        path = _PATHS.get(target.scenario.populations[0].exchange.kind, "")
        return Step(requested=level, key=str(level), settings=settings, path=path, name=level)

    def judge_step(self, step: FinishedStep[int]) -> CapacityLevel:
        """The result of a level's run."""
        return read_level(step)

    def combine(
        self, results: Sequence[CapacityLevel], left_out: Sequence[str | int] = (), folder: str = "", **_: Any
    ) -> CapacityResult:
        """The answer, as far as it is known. A level that breaks is what the search looks for, and no failure."""
        found = search(results, self.start, self.to, self.precision, self.lowest)
        ending: Ending = "generator" if found.ending == "highest" and self.too_small else found.ending
        held, above = _runs(results, found.low, "held"), _deciding(results, found)
        broke = above if above is not None and above.state == "broke" else None
        capacity = min((each.connections_held or 0 for each in held), default=None)
        is_too_low = ending == "broke" and (found.low or 0) < self.start
        code = ExitCode.FAILED if is_too_low else _CODES.get(ending, ExitCode.UNKNOWN)
        result = CapacityResult(
            outcome=_OUTCOMES.get(code, "warning"),
            exit_code=int(
                strongest({code, *(ExitCode(each.exit_code) for each in results if each.state == "stopped")})
            ),
            verdict="",
            left_out=tuple(left_out),
            folder=folder,
            levels=tuple(results),
            ending=ending,
            capacity=capacity,
            at_least=capacity is not None and broke is None,
            confirmed=len(held) > 1,
            held_level=found.low,
            breaks_at=None if broke is None else broke.level,
            broke_first=() if broke is None else broke.reasons,
            messages_per_s=_median_rate(held),
            saturation_per_s=_median_rate([each for each in results if each.saturated]),
            margin=self.margin,
            recommended_max=int(round(capacity * (1 - self.margin), 6))
            if capacity and len(held) > 1
            else None,
        )
        first = f"the first level, {self.start:,}, did not hold; " if is_too_low else ""
        verdict = f"{result.outcome.upper()}: {first}{self._answer(result, above)}."
        return msgspec.structs.replace(result, verdict=verdict)

    def _answer(self, result: CapacityResult, above: CapacityLevel | None) -> str:
        """The answer in words; `above` is the run that decided the lowest level that did not hold."""
        known = "no level held"
        if result.capacity is not None:
            known = f"holds {'at least ' * result.at_least}{counted(result.capacity, 'connection')}"
        there = f": {self.too_small}" if above is None else f" at {above.level:,}: {above.reasons[0]}"
        if result.ending == "unsteady":
            return (
                f"a level held at first and then broke twice{there}. The service is unsteady, or did not recover from"
                " overload: try a longer --settle or --hold"
            )
        known += "" if result.breaks_at is None else f", breaks{there}"
        if result.ending == "down":
            *before, _, last = result.levels
            if not before:
                return last.reasons[0]
            return (
                f"the service took no connections after the run with {before[-1].label}. Until then: {known}"
            )
        return {
            "highest": f"{known}; nothing broke up to --to",
            "generator": f"{known}; the generator was the limit{there}",
            "unknown": f"{known}; the result is unknown{there}",
            "unfinished": f"the search did not finish. So far: {known}",
        }.get(result.ending, known)

    @classmethod
    def report(cls, result: CapacityResult) -> Report:
        """The report, without the list of all that failed: levels are meant to break."""
        return replace(super().report(result), sections=cls.sections(result), notes=())

    @classmethod
    def sections(cls, result: CapacityResult) -> list[Section]:
        """The answer, what broke, the target's machine at the limit, and every run."""
        levels = table_of("Each run, in order of time", _LEVELS, result.levels, lambda each: each.outcome)
        answer = [Facts("Capacity", rows)] if (rows := list(_facts(result))) else []
        return [
            Section(title="Levels", blocks=[levels], on_pages=False),
            Section(title="The answer", blocks=answer),
            *_machines(result),
            Section(title="Charts", blocks=_pictures(result.levels), on_terminal=False),
            Section(title="Levels", blocks=[levels], on_terminal=False),
        ]


def _runs(results: Sequence[CapacityLevel], level: int | None, state: str) -> list[CapacityLevel]:
    return [each for each in results if each.level == level and each.state == state]


def _deciding(results: Sequence[CapacityLevel], found: Search) -> CapacityLevel | None:
    """The last run of the lowest level that did not hold, before the service was down."""
    counting = results[:-2] if found.ending == "down" else results
    return next(
        (each for each in reversed(counting) if each.level == found.high and each.state != "stopped"), None
    )


def _median_rate(runs: Sequence[CapacityLevel]) -> float | None:
    rates = [each.delivered_per_s for each in runs if each.delivered_per_s is not None]
    return median(rates) if rates else None


# --- reports ---


def _facts(result: CapacityResult) -> Iterator[tuple[str, str]]:
    if result.capacity is not None:
        held = f"{'at least ' * result.at_least}{counted(result.capacity, 'connection')}"
        yield "capacity", held if result.confirmed else f"{held}, not confirmed by a second run"
    if result.messages_per_s is not None:
        yield "delivered there", rate(result.messages_per_s, "msg")
    if result.recommended_max is not None:
        yield (
            f"recommended maximum ({percent(result.margin)} margin)",
            counted(result.recommended_max, "connection"),
        )
    if result.saturation_per_s is not None:
        yield "saturation throughput", rate(result.saturation_per_s, "msg")
    for reason in result.broke_first:
        yield f"broke at {count(result.breaks_at)}", reason


_MACHINE: Final[tuple[tuple[str, str, str, Callable[[float], str]], ...]] = (
    ("CPU cores, average", "cpu_cores", "average", plain),
    ("CPU, share of its cores", "cpu_share", "average", percent),
    ("busiest thread", "cpu_thread_max_cores", "average", percent),
    ("CPU throttled", "cpu_throttled_share", "average", percent),
    ("memory, peak", "memory_bytes", "peak", megabytes),
    ("memory, share of its limit", "memory_share", "peak", percent),
    ("descriptors, peak", "descriptors", "peak", plain),
    ("accept queue, peak", "accept_queue", "peak", plain),
)


def _machines(result: CapacityResult) -> Iterator[Section]:
    """Each watched source at the level that held and at the one that broke."""
    runs = (
        _runs(result.levels, result.held_level, "held")[:1]
        + _runs(result.levels, result.breaks_at, "broke")[:1]
    )

    def column(run: CapacityLevel, source: str) -> Column[Any]:
        figures = run.target.get(source, {})
        return Column(
            f"{run.state} at {run.level:,}",
            lambda row: or_dash(getattr(figures.get(row[1]), row[2], None), row[3]),
        )

    sources = dict.fromkeys(source for run in runs for source in run.target)
    for source in sources:
        rows = [row for row in _MACHINE if any(row[1] in run.target.get(source, {}) for run in runs)]
        columns = [Column[Any](source, lambda row: row[0]), *(column(run, source) for run in runs)]
        yield Section(title=f"Resources of {source}", blocks=[table_of("At the limit", columns, rows)])
    if runs and not sources:
        hint = "To see the target's CPU and memory, add --watch-port or --watch-prometheus."
        yield Section(title="Resources of the target", blocks=[Sentences([hint])])


def _pictures(results: Sequence[CapacityLevel]) -> list[Picture]:
    """Latency and throughput over the level, from the last run of each that measured the service."""
    from squall.charts.comparison import bound, compared, measured

    last = {each.level: each for each in results if each.state in ("held", "broke") and each.delivered_per_s}
    if not last:
        return []
    runs, x = [last[level] for level in sorted(last)], sorted(map(float, last))
    latency = [
        measured(name, x, [getattr(each, f"response_{name}_ms") for each in runs]) for name in ("p50", "p95")
    ]
    delivered = measured("delivered", x, [each.delivered_per_s for each in runs])
    offered = bound("offered", x, [each.offered_per_s or 0 for each in runs])
    return [
        Picture("latency", compared("Response time", "ms", "connections", *latency)),
        Picture("throughput", compared("Throughput", "/s", "connections", delivered, offered)),
    ]


def _result(run: CapacityLevel) -> str:
    if run.borderline and run.state in ("held", "broke") and run.admitted != 0:
        return f"{run.state}, borderline"
    return "generator limit" if run.state == "generator" else run.state


_LEVELS: Final[tuple[Column[CapacityLevel], ...]] = (
    Column("level", lambda each: count(each.level)),
    Column("held", lambda each: or_dash(each.connections_held, plain)),
    Column("offered/s", lambda each: or_dash(each.offered_per_s, plain)),
    Column("delivered/s", lambda each: or_dash(each.delivered_per_s, plain)),
    Column("p50", lambda each: or_dash(each.response_p50_ms, milliseconds), brief=False),
    Column("p95", lambda each: or_dash(each.response_p95_ms, milliseconds)),
    Column("result", _result),
    Column("why", lambda each: "; ".join(each.reasons), brief=False),
)

SERIES: Final = CapacitySeries

# --- the Python operation ---


async def execute_capacity_test(
    url: str | Sequence[str] | None = None,
    *,
    start: int | None = None,
    to: int | None = None,
    duration: float | str | None = None,
    precision: float | None = None,
    margin: float | None = None,
    scale: Scale = "full",
    settle: float | str | None = None,
    scenario: Scenario | str | Path | Mapping[str, Any] | None = None,
    out: str | Path | None = None,
    fleet: Callable[[], Fleet] | None = None,
    **settings: Any,
) -> CapacityResult:
    """Find the highest number of connections at which every threshold holds.

    Args:
        url, scenario, out, fleet, settings: see `squall.series.run.run_test`; `thresholds` is one of the settings.
        start, to: the connections of the first level, by default 50, and the most to try.
        duration, settle: how long each level is held, and the pause between two; seconds, or text like "1m".
        precision: the largest gap between the level that holds and the one that breaks; by default 0.1.
        margin: the share of the capacity that the recommended maximum leaves free; by default 0.2.
        scale: sets the defaults of `to`, `duration` and `settle`.
    """
    from squall.series.run import run_test

    series = CapacitySeries.requested(
        scale, start=start, to=to, duration=duration, precision=precision, margin=margin, settle=settle
    )
    return await run_test(series, url, scenario=scenario, out=out, fleet=fleet, settings=settings)
