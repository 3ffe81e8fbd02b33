"""The scaling test: holds one level of connections after another and checks how latency grows between them.

Each level is a run of its own, with these bounds:

- **latency**: the mean response_time of its hold ≤ the level's expected latency;
- **connections**: those held at the end of at least half of the hold's seconds ≥ 99.9 % of the planned ones;
- **throughput**: messages delivered per second during the hold ≥ 0.8 · offered messages per second (by default one per
  second and connection);
- **memory**, **CPU**: the target's peak share in its hold < 0.70 + 0.20 · c / 10,000 and < 0.50 + 0.30 · c / 10,000 for
  the level's connections c; each is required only if the target's source provides it, and fails whenever the measured
  figure is above;
- **stability score**: connection time held / planned during the hold, > 0.95.

**Latency growth** between neighbouring levels is < 30 %, as far as that is certain (`squall.verdict.levels`).
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self

import msgspec
from msgspec.structs import replace

from squall.errors import PlanError, ScenarioError
from squall.reports.document import Column, Picture, Section, Sentences, table_of
from squall.scale import Scale
from squall.series.base import (
    Command,
    FinishedStep,
    Series,
    SeriesResult,
    Step,
    StepResult,
    Target,
    holds,
    ramps,
    seconds,
    threshold,
)
from squall.statistics.estimates import number
from squall.statistics.formatting import count, duration, milliseconds, percent, rate
from squall.units import parse_count, parse_duration_s
from squall.verdict.levels import (
    GROWTH_FLOOR_MS,
    GROWTH_MAX,
    Latency,
    LatencyGrowth,
    connections_held,
    growth_between,
    is_held,
    mean_and_error_ms,
)

if TYPE_CHECKING:
    from squall.fleet.base import Fleet
    from squall.scenario.models import Scenario
    from squall.scenario.monitoring import Watch

THROUGHPUT_MIN: Final = 0.8
STABILITY_MIN: Final = 0.95

# The bounds on resources apply if the target's resources are measured.
_RESOURCES: Final = {"memory": "memory_share", "cpu": "cpu_share"}

# --- settings ---


class ScalingLevel(msgspec.Struct, frozen=True, kw_only=True):
    """One level: its connections, its duration, and its bounds; those that are None are calculated.

    `duration` is seconds, or text like "5m"; `expected_latency` is in milliseconds.
    """

    connections: int
    duration: float | str
    expected_latency: float
    min_throughput: float | None = None
    max_memory: float | None = None
    max_cpu: float | None = None

    @classmethod
    def parse(cls, text: str) -> Self:
        """A level that is written CONNECTIONS:DURATION:LATENCY. Raises `PlanError`: it is written otherwise."""
        from squall.verdict.expressions import read_limit  # slow to load, and not needed for the help

        try:
            connections, duration, latency = text.split(":")
            return cls(
                connections=parse_count(connections),
                duration=parse_duration_s(duration),
                expected_latency=read_limit(latency, "ms"),
            )
        except (ValueError, ScenarioError) as error:
            why = f"level {text}: {error}"
            raise PlanError(why, hint="write CONNECTIONS:DURATION:LATENCY, as in 1000:5m:50ms") from None

    @property
    def duration_s(self) -> float:
        """The length of the hold, in seconds."""
        return parse_duration_s(self.duration)

    @property
    def throughput_min(self) -> float:
        """Messages per second that must be delivered; by default one per second and connection."""
        return THROUGHPUT_MIN * self.connections if self.min_throughput is None else self.min_throughput

    @property
    def memory_max(self) -> float:
        """The share of the target's memory that must not be reached."""
        return 0.70 + 0.20 * self.connections / 10_000 if self.max_memory is None else self.max_memory

    @property
    def cpu_max(self) -> float:
        """The share of the target's cores that must not be reached."""
        return 0.50 + 0.30 * self.connections / 10_000 if self.max_cpu is None else self.max_cpu


LEVELS: Final = tuple(
    ScalingLevel(connections=connections, duration=held_s, expected_latency=latency_ms)
    for connections, held_s, latency_ms in (
        (1000, 300.0, 50.0),
        (2500, 600.0, 75.0),
        (5000, 900.0, 90.0),
        (7500, 1200.0, 100.0),
        (10000, 1800.0, 100.0),
    )
)
"""The default levels."""

_BY_SCALE: Final[dict[Scale, dict[str, Any]]] = {
    "full": {"levels": LEVELS, "settle_s": 30.0},
    "standard": {
        "levels": tuple(replace(level, duration=level.duration_s / 10) for level in LEVELS),
        "settle_s": 5.0,
    },
    "smoke": {
        "levels": tuple(
            replace(level, connections=level.connections // 50, duration=4.0) for level in LEVELS
        ),
        "settle_s": 0.5,
    },
}

# --- results ---


class ResourceUsage(msgspec.Struct, frozen=True, kw_only=True):
    """The target's peak shares while the level was held; None if it was not watched."""

    memory: float | None = None
    cpu: float | None = None


class LevelMetrics(msgspec.Struct, frozen=True, kw_only=True):
    """The figures of a level. Latency in milliseconds, with half the width of its 95 % interval."""

    average_latency: float | None
    average_latency_error: float | None
    messages_per_second: float | None
    resource_usage: ResourceUsage
    stability_score: float | None


class LevelPerformance(msgspec.Struct, frozen=True, kw_only=True):
    """The same values under the names that run comparisons use."""

    average_latency: float | None
    throughput: float | None
    resource_usage: ResourceUsage
    stability_score: float | None


class LevelValidation(msgspec.Struct, frozen=True, kw_only=True):
    """Which bounds hold. None: not known, or not measured."""

    latency_within_bounds: bool | None
    throughput_adequate: bool | None
    resources_efficient: bool | None
    system_stable: bool | None
    connections_held: bool | None = None


class LevelResult(StepResult, frozen=True, kw_only=True):
    """The result of one level."""

    connection_level: int
    level: ScalingLevel
    performance: LevelPerformance
    validation: LevelValidation
    metrics: LevelMetrics
    connections_held: int | None = None
    """Held at the end of at least half of its seconds."""

    @property
    def label(self) -> str:
        """Its number of connections."""
        return f"{self.connection_level:,} connections"

    @property
    def reached(self) -> int:
        """The connections that were held, as far as that is known."""
        held = self.connections_held
        return self.connection_level if held is None else min(held, self.connection_level)


class ScalingResult(SeriesResult, frozen=True, kw_only=True):
    """A scaling test."""

    levels: tuple[LevelResult, ...]
    growth: tuple[LatencyGrowth, ...]
    growth_floor_ms: float


@dataclass(frozen=True, kw_only=True)
class ScalingSeries(Series[ScalingLevel, LevelResult, ScalingResult]):
    """The levels, in order."""

    levels: Sequence[ScalingLevel]
    growth_floor: float = GROWTH_FLOOR_MS
    """Milliseconds by which latency may always grow."""

    name = "scaling"
    title = "Progressive Scaling Test Results"
    called = "a scaling test"
    step = "level"
    document = ScalingResult
    results = "levels"
    run_folder = "level-{number}-{key}-connections"
    populations_max = None
    by_scale = _BY_SCALE
    method = (
        "Latency: from when each message was due until its answer came, on average over the level's hold; ± is half"
        " its 95 % interval.",
        "Memory and CPU: the highest share that was seen of the target while the level was held.",
        "Stability: the share of the planned connection-seconds that were held.",
    )
    refused: ClassVar = {
        "load.connections": "each level has its own; give levels with --level",
        "load.hold": "each level has its own; give levels with --level",
        "traffic.messages_per_session": "a level sends as long as it is held",
    }
    is_strict = True
    command = Command(
        about="""
    By default five levels from 1,000 to 10,000 connections, each connection with one message per second: 80 minutes.
    `--scale standard` takes a tenth of the time, `--scale smoke` a fiftieth of the connections; the bounds stay the
    same. Each level is a run of its own, in the folder that --out names.
    """,
        example="squall scaling ws://127.0.0.1:8765/ --level 500:1m:20ms --level 2000:1m:50ms",
        flags="""
            --level CONNECTIONS:DURATION:LATENCY + | levels | | \
                a level and its bound on the latency, as in 1000:5m:50ms (may be repeated)
            --growth-floor LATENCY | growth_floor | 5ms | growth of the latency that is always accepted
        """,
    )

    @classmethod
    def requested(
        cls, scale: Scale, *, levels: Sequence[ScalingLevel | str] | None = None, **arguments: Any
    ) -> Self:
        """The test at a scale; a level may be text."""
        if levels is not None:
            arguments["levels"] = [
                ScalingLevel.parse(each) if isinstance(each, str) else each for each in levels
            ]
        return super().requested(scale, **arguments)

    def check(self) -> None:
        """Refuse levels that cannot be held, and bounds that cannot be met."""
        if not self.levels:
            raise PlanError("a scaling test needs a level at least")
        for each in self.levels:
            held_s = seconds(f"level {each.connections}", each.duration)
            if each.connections < 1 or held_s < 1 or not 0 < each.expected_latency < math.inf:
                raise PlanError(
                    f"level {each.connections} for {each.duration} within {each.expected_latency} ms: a level has a"
                    " connection or more, a second or more, and a latency above zero"
                )
            for name in ("min_throughput", "max_memory", "max_cpu"):
                bound = getattr(each, name)
                if bound is not None and not (
                    0 < bound < math.inf or (name == "min_throughput" and bound == 0)
                ):
                    raise PlanError(
                        f"level {each.connections}: {name}={bound:g} is not possible: a bound is a number above zero",
                        hint="leave it out for the bound that follows from the level",
                    )

    def peak(self) -> int:
        """The connections of the highest level."""
        return max(each.connections for each in self.levels)

    def steps(self, target: Target) -> list[Step[ScalingLevel]]:
        """One step per level."""
        from squall.runner.plan import offered_hz

        base = target.scenario
        for each in base.populations:
            if each.exchange.runs_users:
                raise PlanError(
                    f"population {each.name} has users: a scaling test needs to know the message rate in advance",
                    hint="use squall capacity, or squall run with a stepped ramp",
                )
            if not each.rate_hz:
                how = "its rate is 0" if each.exchange.sends else f"exchange {each.exchange.kind}"
                raise PlanError(
                    f"population {each.name} sends nothing ({how}): a scaling test judges latency and throughput of"
                    " what is sent",
                    hint="give it an exchange that sends, such as echo, and a rate",
                )
        return [level_step(each, offered_hz(base, each.connections), base.watch) for each in self.levels]

    def judge_step(self, step: FinishedStep[ScalingLevel]) -> LevelResult:
        """The result of a level's run, from its summary and its record."""
        from squall.store.reader import open_run

        record = open_run(step.folder)
        hold = next((phase for phase in record.phases if phase.name == "hold"), None)
        if hold is None:
            return level_result(step, None, None)
        _, error_ms = mean_and_error_ms(record.intervals, hold.id) or (None, None)
        return level_result(step, error_ms, connections_held(record.intervals, hold))

    def combine(
        self,
        results: Sequence[LevelResult],
        left_out: Sequence[str | int] = (),
        folder: str = "",
        **figures: Any,
    ) -> ScalingResult:
        """The levels, the latency growth, and the overall verdict."""
        latencies = [
            Latency(
                each.connection_level,
                each.metrics.average_latency,
                each.metrics.average_latency_error,
                each.valid,
            )
            for each in results
        ]
        growth = tuple(growth_between(*pair, self.growth_floor) for pair in pairwise(latencies))
        text = "from {:,} to {:,} connections latency grew by {}"
        findings = [
            (each.truth, text.format(each.from_connections, each.to_connections, each.evidence))
            for each in growth
        ]
        most = max((each.reached for each in results), default=0)
        more = f", up to {most:,} connections"
        own = {"growth": growth, "growth_floor_ms": self.growth_floor}
        return super().combine(results, left_out, folder, findings=findings, more=more, **own, **figures)

    @classmethod
    def sections(cls, result: ScalingResult) -> list[Section]:
        """Tables of the levels with their bounds and of latency growth, and charts over the level."""
        levels = table_of("Each level beside its bounds", _LEVELS, result.levels, lambda each: each.outcome)
        return [
            Section(title="Levels", blocks=[levels, Sentences(_lines(result))]),
            Section(title="Charts", blocks=_pictures(result.levels), on_terminal=False),
        ]


# --- the levels ---


def level_step(level: ScalingLevel, messages_hz: float, watch: Watch) -> Step[ScalingLevel]:
    """The step of a level. The default bound on throughput is a share of the offered load."""
    from squall.scenario.monitoring import provides

    if level.min_throughput is None:
        level = replace(level, min_throughput=THROUGHPUT_MIN * messages_hz)
    reached = ramps(level.connections)
    # Whole seconds, because throughput is counted in the full seconds of the hold.
    reached["load.ramp_up"] = {"kind": "linear", "duration": max(1, math.ceil(level.connections / 500))}
    bounds = [
        threshold(metric, bound, required=name not in _RESOURCES or provides(watch, _RESOURCES[name]))
        for name, (metric, bound) in _bounds(level).items()
    ]
    settings = {**reached, "load.hold": level.duration_s}
    return Step(
        requested=level,
        key=str(level.connections),
        settings=settings,
        thresholds=bounds,
        name=level.connections,
    )


def _bounds(level: ScalingLevel) -> dict[str, tuple[str, str]]:
    bounds = {
        "latency": ("ws_response_time", f"avg<={level.expected_latency:.12g}"),
        "throughput": ("ws_throughput", f"rate>={level.throughput_min:.12g}"),
        "memory": ("target_memory_share", f"max<{level.memory_max:.12g}"),
        "cpu": ("target_cpu_share", f"max<{level.cpu_max:.12g}"),
        "stability": ("ws_connection_stability", f"rate>{STABILITY_MIN:.12g}"),
    }
    return {name: (f"{metric}{{phase:hold}}", bound) for name, (metric, bound) in bounds.items()}


def level_result(
    step: FinishedStep[ScalingLevel], mean_error_ms: float | None, held: tuple[int, int] | None
) -> LevelResult:
    """The result of a level's run, with the results of `mean_and_error_ms` and `connections_held`."""
    level = step.requested
    judged = {
        name: [each for each in step.checks if (each.name, each.bound) == bound]
        for name, bound in _bounds(level).items()
    }
    figures = {name: next((each.figure for each in judgements), None) for name, judgements in judged.items()}
    latency, throughput, stability = map(figures.get, ("latency", "throughput", "stability"))
    usage = ResourceUsage(memory=figures["memory"], cpu=figures["cpu"])
    failed = [each for judgements in judged.values() for each in judgements if each.truth == "failed"]
    # A source may provide an unexpected figure: then the run does not require it, but the level does.
    more = [f"failed: {each.name} {each.bound} ({each.evidence})" for each in failed if not each.required]
    all_held = is_held(held, valid=bool(step.summary.verdict.valid))
    if held is not None and all_held is False:
        more.insert(0, f"{number(held[0])} of {number(held[1])} connections were held")
    return LevelResult(
        connection_level=level.connections,
        level=level,
        performance=LevelPerformance(
            average_latency=latency, throughput=throughput, resource_usage=usage, stability_score=stability
        ),
        validation=LevelValidation(
            latency_within_bounds=holds(judged["latency"]),
            throughput_adequate=holds(judged["throughput"]),
            resources_efficient=holds([*judged["memory"], *judged["cpu"]]),
            system_stable=holds(judged["stability"]),
            connections_held=all_held,
        ),
        metrics=LevelMetrics(
            average_latency=latency,
            average_latency_error=mean_error_ms,
            messages_per_second=throughput,
            resource_usage=usage,
            stability_score=stability,
        ),
        connections_held=None if held is None else held[0],
        **step.outcome(failed=bool(failed) or all_held is False, more=more),
    )


# --- reports ---


def _lines(result: ScalingResult) -> list[str]:
    """How latency grew."""
    return [
        f"growth: of the average latency, < {GROWTH_MAX:.0%} from level to level where it is more than"
        f" {milliseconds(result.growth_floor_ms)}",
        *(
            f"growth from {each.from_connections:,} to {each.to_connections:,} {each.truth}: {each.evidence}"
            for each in result.growth
        ),
    ]


def _pictures(levels: Sequence[LevelResult]) -> list[Picture]:
    """Charts of latency, throughput and the target's resources over the level, with their bounds."""
    from squall.charts.comparison import bound, compared, measured

    x = [float(each.connection_level) for each in levels]
    measured_levels, requested = [each.performance for each in levels], [each.level for each in levels]
    errors = [each.metrics.average_latency_error for each in levels]
    latency = measured(
        "average, with its 95 % interval", x, [each.average_latency for each in measured_levels], errors
    )
    at_most = bound("expected at most", x, [each.expected_latency for each in requested])
    throughput = measured("delivered", x, [each.throughput for each in measured_levels])
    at_least = bound("expected at least", x, [each.throughput_min for each in requested])
    memory, cpu = (
        [getattr(each.resource_usage, name) for each in measured_levels] for name in ("memory", "cpu")
    )
    pictures = [
        Picture("latency", compared("Average latency", "ms", "connections", latency, at_most)),
        Picture("throughput", compared("Throughput", "/s", "connections", throughput, at_least)),
    ]
    if any(share is not None for share in (*memory, *cpu)):
        lines = (
            measured("memory, peak", x, memory),
            bound("memory below", x, [each.memory_max for each in requested]),
            measured("CPU, peak", x, cpu),
            bound("CPU below", x, [each.cpu_max for each in requested]),
        )
        pictures.append(
            Picture("resources", compared("The target's resources", "share", "connections", *lines))
        )
    return pictures


def _connections(level: LevelResult) -> str:
    """The connections of a level, and how many were held if some were missing."""
    held, requested = level.connections_held, count(level.connection_level)
    return requested if held is None or held >= level.connection_level else f"{count(held)} of {requested}"


def _latency(level: LevelResult) -> str:
    mean_ms, error_ms = level.performance.average_latency, level.metrics.average_latency_error
    known = mean_ms is not None and error_ms is not None
    return f"{milliseconds(mean_ms)} ± {milliseconds(error_ms)}" if known else milliseconds(mean_ms)


def _bounds_held(level: LevelResult) -> str:
    """Which bounds do not hold, or are unknown; "all" if each holds."""
    held = level.validation
    known = {
        "connections": held.connections_held if level.connections_held is not None else True,
        "latency": held.latency_within_bounds,
        "throughput": held.throughput_adequate,
        "resources": held.resources_efficient,
        "stability": held.system_stable,
    }
    missed = [f"{name} failed" for name, holds in known.items() if holds is False]
    missed += [f"{name} not known" for name, holds in known.items() if holds is None]
    return ", ".join(missed) or "all"


_LEVELS: Final[tuple[Column[LevelResult], ...]] = (
    Column("connections", _connections),
    Column("held for", lambda each: duration(each.level.duration_s), brief=False),
    Column("latency", _latency),
    Column("at most", lambda each: milliseconds(each.level.expected_latency)),
    Column("throughput", lambda each: rate(each.performance.throughput, "msg")),
    Column("at least", lambda each: rate(each.level.throughput_min, "msg"), brief=False),
    Column("memory", lambda each: percent(each.performance.resource_usage.memory)),
    Column("memory below", lambda each: percent(each.level.memory_max), brief=False),
    Column("CPU", lambda each: percent(each.performance.resource_usage.cpu)),
    Column("CPU below", lambda each: percent(each.level.cpu_max), brief=False),
    Column("stability", lambda each: percent(each.performance.stability_score)),
    Column("bounds held", _bounds_held),
)

SERIES: Final = ScalingSeries

# --- the Python operation ---


async def execute_scaling_test(
    url: str | Sequence[str] | None = None,
    *,
    levels: Sequence[ScalingLevel] | None = None,
    scale: Scale = "full",
    settle: float | str | None = None,
    growth_floor: float = GROWTH_FLOOR_MS,
    scenario: Scenario | str | Path | Mapping[str, Any] | None = None,
    out: str | Path | None = None,
    fleet: Callable[[], Fleet] | None = None,
    **settings: Any,
) -> ScalingResult:
    """Hold one level of connections after another, each with a run of its own, and judge how the service scales.

    Args:
        url, scenario, out, fleet, settings: see `squall.series.run.run_test`.
        levels: the levels with their bounds; by default five, at `scale`.
        scale: `full`: 80 minutes; `standard`: a tenth of the time; `smoke`: a fiftieth of the connections, under a
            minute. The bounds are the same at every scale.
        settle: the pause between two levels; by default that of `scale`.
        growth_floor: milliseconds by which latency may always grow from level to level.
    """
    from squall.series.run import run_test

    series = ScalingSeries.requested(scale, levels=levels, settle=settle, growth_floor=growth_floor)
    return await run_test(series, url, scenario=scenario, out=out, fleet=fleet, settings=settings)
