"""Converts the ramp of a scenario to the load profile for the workers. Pure."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, assert_never

from squall.engine.messages import ProfileSpec
from squall.errors import PlanError
from squall.profiles.exponential import Exponential
from squall.scenario.checks import EXPONENTIAL_START
from squall.scenario.models import (
    AdaptiveRamp,
    ConstantRamp,
    ExponentialRamp,
    LinearRamp,
    Ramp,
    RampUp,
    Scenario,
    SequenceRamp,
    SteppedRamp,
)
from squall.verdict.conditions import Condition, condition, condition_problems

RAMP_DEFAULT_S = 30.0
"""The duration of a ramp without a duration or doubling time."""


def constant_profile(level: int, duration_s: float) -> ProfileSpec:
    """The profile of a phase that keeps its level."""
    return ProfileSpec(kind="constant", start=level, target=level, duration_s=duration_s)


def limit_ramp(ramp: Ramp, level: int) -> Ramp:
    """Adapt a ramp down that starts from fewer connections than planned.

    Its parts are capped at `level`. If it has a doubling time, its duration is dropped, because the two would conflict.
    """
    if isinstance(ramp, SequenceRamp):
        parts = tuple(part.model_copy(update={"to": min(part.to, level)}) for part in ramp.parts)
        return ramp.model_copy(update={"parts": parts})
    if isinstance(ramp, ExponentialRamp) and ramp.double_every is not None:
        return ramp.model_copy(update={"duration": None})
    return ramp


def adaptive_profile(planned: ProfileSpec) -> ProfileSpec:
    """The profile of an adaptive ramp: a planned one that may be slowed and frozen."""
    return ProfileSpec(
        kind="adaptive",
        start=planned.start,
        target=planned.target,
        duration_s=planned.duration_s,
        parts=(planned,),
    )


def spec_of(ramp: RampUp, *, before: int, to: int) -> ProfileSpec:
    """The profile of a ramp from the level `before` to the level `to`.

    Raises:
        PlanError: the shape cannot reach `to`.
    """
    match ramp:
        case ConstantRamp():
            return ProfileSpec(kind="constant", start=before, target=to, duration_s=ramp.duration)
        case LinearRamp():
            start = before or ramp.start
            return ProfileSpec(kind="linear", start=start, target=to, duration_s=ramp.duration)
        case SteppedRamp():
            return ProfileSpec(
                kind="stepped",
                start=before or ramp.start,
                target=to,
                duration_s=ramp.duration,
                steps=ramp.steps,
            )
        case ExponentialRamp():
            return _exponential(ramp, before or ramp.start, to)
        case SequenceRamp():
            return _sequence(ramp, before)
        case AdaptiveRamp():
            return adaptive_profile(spec_of(_planned(ramp, to), before=before, to=to))
        case _:
            assert_never(ramp)


def _planned(ramp: AdaptiveRamp, to: int) -> LinearRamp | ExponentialRamp:
    """The shape of an adaptive ramp while nothing slows it."""
    if ramp.shape == "linear":
        return LinearRamp(start=ramp.start or 0, duration=ramp.duration or RAMP_DEFAULT_S)
    return ExponentialRamp(
        start=ramp.start or max(1, min(EXPONENTIAL_START, to)),
        duration=ramp.duration,
        double_every=ramp.double_every,
    )


def _exponential(ramp: ExponentialRamp, start: int, to: int) -> ProfileSpec:
    duration_s = ramp.duration
    if duration_s is None and ramp.double_every is None:
        duration_s = RAMP_DEFAULT_S
    try:
        profile = Exponential.of(start, to, duration_s=duration_s, double_every_s=ramp.double_every)
    except ValueError as error:
        raise PlanError(str(error)) from None
    return ProfileSpec(
        kind="exponential",
        start=start,
        target=to,
        duration_s=profile.duration_s,
        double_every_s=ramp.double_every,
        steps=int(ramp.steps),
    )


def _sequence(ramp: SequenceRamp, before: int) -> ProfileSpec:
    parts: list[ProfileSpec] = []
    for part in ramp.parts:
        parts.append(spec_of(part.ramp, before=before, to=part.to))
        before = part.to
    return ProfileSpec(
        kind="sequence",
        start=parts[0].start,
        target=parts[-1].target,
        duration_s=sum(part.duration_s for part in parts),
        parts=tuple(parts),
    )


LONGEST: Final = 4.0
"""How many times its planned duration a ramp may take by default."""


@dataclass(frozen=True, kw_only=True)
class AdaptiveRampRules:
    """When an adaptive ramp is slowed or frozen."""

    interval_s: float
    slow_when: tuple[Condition, ...] = ()
    stop_when: tuple[Condition, ...] = ()
    longest_s: float | None = None
    """After this time it is frozen; None: `LONGEST` times the planned duration."""


def adaptive_ramp_rules(ramp: AdaptiveRamp, scenario: Scenario) -> AdaptiveRampRules:
    """The rules of an adaptive ramp. Raises `PlanError`: with all problems of its conditions."""
    mistakes = condition_problems((*ramp.slow_when, *ramp.stop_when), scenario)
    if mistakes:
        raise PlanError(
            "\n".join(["the ramp's conditions have mistakes:", *(f"  - {each}" for each in mistakes)])
        )
    return AdaptiveRampRules(
        interval_s=ramp.interval,
        slow_when=tuple(map(condition, ramp.slow_when)),
        stop_when=tuple(map(condition, ramp.stop_when)),
        longest_s=ramp.longest,
    )
