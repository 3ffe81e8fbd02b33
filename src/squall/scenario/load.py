"""The load of a scenario: how many connections, and the shapes of their ramps, as frozen models.

The profiles compute the resulting levels.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import Field, ValidationInfo, field_validator, model_validator

from squall.scenario import checks
from squall.scenario.base import Model, with_default_kind
from squall.scenario.mistakes import Finding, report
from squall.scenario.quantities import Count, Duration, Rate


class RampShape(Model):
    """What all shapes have in common."""

    main: ClassVar[str] = "duration"

    kind: str
    """the shape's name"""


class ConstantRamp(RampShape):
    """All at once."""

    kind: Literal["constant"] = "constant"
    duration: Duration = 0.0
    """how long the level is held before what follows; seconds"""


class LinearRamp(RampShape):
    """A straight line."""

    kind: Literal["linear"] = "linear"
    start: Count = 0
    """initial connections; ignored if the previous phase left any"""
    duration: Duration = 30.0
    """how long it takes; seconds"""


class ExponentialRamp(RampShape):
    """Exponential growth: N(t) = start · 2^(t / double_every)."""

    kind: Literal["exponential"] = "exponential"
    start: Count = Field(checks.EXPONENTIAL_START, ge=1)
    """initial connections; the default is capped at the ramp's target"""
    duration: Duration | None = Field(None, gt=0)
    """how long it takes; seconds; 30 s where double_every is not given either"""
    double_every: Duration | None = Field(None, gt=0)
    """time of one doubling, or halving; seconds; else it follows from the duration"""
    steps: bool = False
    """a staircase: the level jumps at each doubling"""


class SteppedRamp(RampShape):
    """Equal steps, each held."""

    kind: Literal["stepped"] = "stepped"
    start: Count = 0
    """connections before the first step"""
    steps: Count = Field(5, ge=1)
    """how many steps of equal size"""
    duration: Duration = 30.0
    """how long all steps take; seconds"""


class SequencePart(Model):
    """A part of a sequence: a shape and its final level."""

    to: Count = Field(le=checks.CONNECTIONS_MAX)
    """connections at its end"""
    ramp: Annotated[
        ConstantRamp | LinearRamp | ExponentialRamp | SteppedRamp, Field(discriminator="kind")
    ] = LinearRamp()
    """its shape"""

    _kind = field_validator("ramp", mode="before")(with_default_kind)


class SequenceRamp(RampShape):
    """Several shapes; each starts at the final level of the last one."""

    kind: Literal["sequence"] = "sequence"
    parts: tuple[SequencePart, ...] = Field(min_length=1)
    """the pieces, in order"""


class AdaptiveRamp(RampShape):
    """A planned shape that grows more slowly while the target is slow, and can be stopped by conditions."""

    kind: Literal["adaptive"] = "adaptive"
    shape: Literal["exponential", "linear"] = "exponential"
    """the planned shape, followed until a condition is met"""
    start: Count | None = None
    """initial connections; exponential: 10 by default, linear: none"""
    duration: Duration | None = Field(None, gt=0)
    """how long it is planned to take; seconds; 30 s where no double_every is given"""
    double_every: Duration | None = Field(None, gt=0)
    """exponential: time of one doubling; seconds; else it follows from the duration"""
    interval: Duration = Field(5.0, ge=1)
    """how often the conditions are judged; seconds"""
    slow_when: tuple[str, ...] = ("average_latency>100",)
    """halve the growth rate if any of these conditions is met in an interval"""
    stop_when: tuple[str, ...] = ("error_rate>0.02", "average_latency>150")
    """stop adding connections if any of these conditions is met in an interval"""
    longest: Duration | None = Field(None, gt=0)
    """the level is frozen after this; seconds; four times as long as planned by default"""

    @model_validator(mode="after")
    def _can_be(self) -> Self:
        mistakes: list[Finding] = []
        if self.shape == "linear" and self.double_every is not None:
            mistakes.append((("double_every",), "applies only to the exponential shape; this one is linear"))
        if self.shape == "exponential" and self.start == 0:
            mistakes.append((("start",), "an exponential ramp must start at 1 or more"))
        if not self.slow_when and not self.stop_when:
            mistakes.append((("stop_when",), "an adaptive ramp needs at least one condition"))
        report(mistakes)
        return self


Ramp = Annotated[
    ConstantRamp | LinearRamp | ExponentialRamp | SteppedRamp | SequenceRamp, Field(discriminator="kind")
]
RampUp = Annotated[
    ConstantRamp | LinearRamp | ExponentialRamp | SteppedRamp | SequenceRamp | AdaptiveRamp,
    Field(discriminator="kind"),
]


def _with_fitting_start(ramp: Any, connections: int) -> Any:
    """The ramp, its start lowered to its target if the start is a default."""
    # `model_copy` would mark what it changes as set; a default start must stay a default.
    if isinstance(ramp, SequenceRamp):
        first = ramp.parts[0]
        fitted = _with_fitting_start(first.ramp, first.to)
        part = SequencePart.model_construct(first.model_fields_set, to=first.to, ramp=fitted)
        return SequenceRamp.model_construct(
            ramp.model_fields_set, kind=ramp.kind, parts=(part, *ramp.parts[1:])
        )
    if not isinstance(ramp, ExponentialRamp) or "start" in ramp.model_fields_set or ramp.start <= connections:
        return ramp
    return ExponentialRamp.model_construct(
        ramp.model_fields_set, **{**dict(ramp), "start": max(1, connections)}
    )


class Reconnect(Model):
    """Retries of connects: one policy for failed connects and dropped connections."""

    main: ClassVar[str] = "after_drop"

    after_drop: bool = False
    """reconnect after every drop and failed connect; otherwise only failed connects of the ramp up are retried;
    for users it is on unless it is set
    """
    backoff: Duration = Field(0.5, gt=0)
    """initial back-off; it doubles with each failed attempt; seconds"""
    backoff_max: Duration = Field(5.0, validate_default=True)
    """maximum back-off; seconds"""
    jitter: Literal["full", "none"] = "full"
    """full: wait a random time between 0 and the back-off; none: wait the whole back-off"""
    attempts_max: Count | None = Field(None, ge=1)
    """consecutive attempts after which a session gives up; by default it never does"""
    rate_max: Rate | None = Field(None, gt=0)
    """maximum reconnect attempts; per second, over all workers"""
    silence: Duration | None = Field(None, ge=0.2)
    """drop a connection on which nothing arrives for so long; it is pinged after half of that; by default 2 s in a run that
    breaks nodes, else it is kept; seconds
    """

    def replaces_dropped(self, *, is_user: bool) -> bool:
        """Whether a session connects again after a drop: users do, unless it is switched off."""
        return self.after_drop or (is_user and "after_drop" not in self.model_fields_set)

    @field_validator("backoff_max")
    @classmethod
    def _is_not_below_the_first(cls, longest: float, info: ValidationInfo) -> float:
        if longest < info.data.get("backoff", 0.0):
            raise ValueError("is below backoff, the first pause")
        return longest


class Load(Model):
    """How many connections there are, and how they are opened, held and closed."""

    connections: Count = Field(100, ge=1, le=checks.CONNECTIONS_MAX)
    """connections held at once, in all populations together"""
    arrivals: Rate | None = Field(None, gt=0)
    """new sessions per second at the full level, in all; the connections follow from their length"""
    ramp_up: RampUp = Field(ExponentialRamp(), validate_default=True)
    """the ramp from zero to all connections"""
    hold: Duration = 30.0
    """how long the full level is held; seconds"""
    end_on_recovery: bool = False
    """end the hold early, once service is back after the last fault of nodes"""
    ramp_down: Ramp = LinearRamp(duration=5.0)
    """the ramp from all connections to zero"""
    connect_rate_max: Rate | None = Field(None, gt=0)
    """maximum new connections per second over all workers, for any ramp shape"""
    connects_in_flight_max: Count = Field(64, ge=1)
    """maximum concurrent handshakes per worker"""
    reconnect: Reconnect = Reconnect()
    """the reconnect policy"""
    keep_trying: bool = False
    """try failed connects again as long as the run lasts, as for a service that is still starting; else a run whose first
    connects all fail for a lasting reason ends at once
    """
    warm_up: Duration = 0.0
    """this much of the hold is left out of the summary's latency; seconds"""

    _kind = field_validator("ramp_up", "ramp_down", mode="before")(with_default_kind)

    @field_validator("ramp_up")
    @classmethod
    def _leads_to_all(cls, ramp: Any, info: ValidationInfo) -> Any:
        connections = info.data.get("connections")
        if info.data.get("arrivals") is not None and isinstance(ramp, SequenceRamp | AdaptiveRamp):
            raise ValueError("goes through levels that load.arrivals cannot follow; use a single shape")
        if connections is None or info.data.get("arrivals") is not None:
            return ramp
        fitted = _with_fitting_start(ramp, connections)
        report(checks.ramp(fitted, before=0, to=connections))
        return fitted

    @field_validator("ramp_down")
    @classmethod
    def _leads_to_none(cls, ramp: Any, info: ValidationInfo) -> Any:
        connections = info.data.get("connections")
        if connections is not None and info.data.get("arrivals") is None:
            report(checks.ramp(ramp, before=connections, to=0))
        return ramp

    @field_validator("warm_up")
    @classmethod
    def _leaves_some_hold(cls, warm_up: float, info: ValidationInfo) -> float:
        if warm_up and warm_up >= info.data.get("hold", float("inf")):
            raise ValueError("takes the whole hold, nothing is left to judge")
        return warm_up


Distribution = Literal["fixed", "exponential"]


class SessionLength(Model):
    """How long one visit of a session is."""

    main: ClassVar[str] = "mean"

    mean: Duration = Field(gt=0)
    """on average; seconds"""
    distribution: Distribution = "fixed"
    """the same for each visit, or drawn from an exponential distribution"""


class ThinkTime(Model):
    """The pause of a session between two visits."""

    main: ClassVar[str] = "mean"

    mean: Duration = 0.0
    """on average; seconds"""
    distribution: Distribution = "fixed"
    """the same after each visit, or drawn from an exponential distribution"""


class Sessions(Model):
    """Sessions that come and go by themselves while the level is held."""

    length: SessionLength | None = None
    """how long a visit is; by default a session stays until the ramp down removes it"""
    think_time: ThinkTime = Field(ThinkTime(), validate_default=True)
    """pause before a session returns; it keeps its stream"""

    @field_validator("think_time")
    @classmethod
    def _is_between_visits(cls, think_time: ThinkTime, info: ValidationInfo) -> ThinkTime:
        if think_time.mean > 0 and info.data.get("length", True) is None:
            raise ValueError("is the time between two visits, and these have no length")
        return think_time
