"""The populations of a scenario: what their sessions do and send, as frozen models."""

from __future__ import annotations

from typing import Any, ClassVar, Literal, Self

from pydantic import (
    Field,
    SecretStr,
    ValidationError,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    field_validator,
    model_validator,
)

from squall.scenario import checks
from squall.scenario.base import NAME, Model, with_default_kind, with_unique_names
from squall.scenario.checks import Headers
from squall.scenario.exchange_base import OpeningStep
from squall.scenario.exchanges import EchoExchange, Exchange
from squall.scenario.load import Sessions
from squall.scenario.mistakes import report
from squall.scenario.quantities import Count, Duration, Rate, Share, Size


class MessageType(Model):
    """A kind of message, with its share of the traffic."""

    main: ClassVar[str] = "name"

    name: str = Field("message", pattern=NAME)
    """name; the `type` tag of its metrics"""
    weight: float = Field(1.0, gt=0, allow_inf_nan=False)
    """relative share of the messages"""
    max_latency: Duration | None = Field(None, gt=0)
    """a message delivered after this is late; seconds; no limit by default"""
    priority: Literal["high", "medium", "normal", "low"] | None = None
    """written into the envelope for the service to use; does not change the order of sending"""
    guarantee: Share | None = Field(None, ge=0, le=1)
    """the run fails unless more than this share is delivered (1: every message)"""
    rate: Rate | None = Field(None, gt=0)
    """messages per second and connection on average, instead of a weight; set it for all types or for none"""


class Payload(Model):
    """A message size, the envelope included, with its share of the traffic."""

    main: ClassVar[str] = "size"

    size: Size = 128
    """the whole WebSocket message with its envelope; bytes"""
    weight: float = Field(1.0, gt=0, allow_inf_nan=False)
    """relative share of the messages"""


class Traffic(Model):
    """What the sessions of a population send."""

    rate: Rate = 1.0
    """messages per second and connection"""
    arrival: Literal["uniform", "poisson"] = "uniform"
    """spacing of the messages: even, or a Poisson process"""
    format: Literal["binary", "text"] = "binary"
    """the WebSocket messages' opcode"""
    payload: tuple[Payload, ...] = Field((Payload(),), min_length=1)
    """message sizes, drawn by weight"""
    types: tuple[MessageType, ...] = Field((MessageType(),), min_length=1, max_length=250)
    """message types, drawn by weight"""
    messages_per_session: Count | None = Field(None, ge=1)
    """total messages per session; the weights of the types then become exact quotas"""
    during_ramp: bool = True
    """send as soon as connected, not only from the hold on"""
    ping_interval: Duration | None = Field(None, ge=0)
    """time between pings on each connection; seconds; 0: no pings, like a browser; 5 s for an idle exchange"""
    pattern: Literal["steady", "sequential", "burst"] = "steady"
    """steady: at the given rate; sequential: each message waits for the previous reply; burst: several at once"""
    burst_size: Count = Field(10, ge=1, le=10_000)
    """messages per burst"""
    burst_every: Duration = Field(1.0, gt=0)
    """time between two bursts of a connection; seconds"""
    reply_timeout: Duration = Field(5.0, gt=0)
    """sequential pattern: how long to wait for a reply before sending the next message; seconds"""

    @property
    def mean_rate(self) -> float:
        """Messages per second and connection; for sequential traffic the minimum, without any reply."""
        if self.pattern == "burst":
            return self.burst_size / self.burst_every
        if self.pattern == "sequential":
            return 1 / self.reply_timeout
        rates = [each.rate for each in self.types if each.rate is not None]
        return sum(rates) if rates else self.rate

    @property
    def type_weights(self) -> tuple[float, ...]:
        """The relative weight of each type."""
        return tuple(each.weight if each.rate is None else each.rate for each in self.types)

    @field_validator("types", mode="wrap")
    @classmethod
    def _check_unique_names(cls, types: Any, inner: ValidatorFunctionWrapHandler) -> Any:
        return with_unique_names(types, inner, what="types", default="message")

    @field_validator("messages_per_session")
    @classmethod
    def _can_be_sent(cls, messages: int | None, info: ValidationInfo) -> int | None:
        if messages is not None and info.data.get("rate") == 0:
            raise ValueError("cannot be sent at a rate of 0")
        return messages

    @model_validator(mode="after")
    def _check_rates(self) -> Self:
        report(checks.rates(self))
        return self


class PerConnectionData(Model):
    """A CSV file whose rows fill {column} in URL, headers, sub-protocols and messages, one row for each session."""

    main: ClassVar[str] = "file"

    file: str = Field(min_length=1)
    """the CSV file (UTF-8), relative to the scenario; its first line names the columns"""
    cycle: bool = False
    """reuse rows if there are fewer rows than sessions"""


class Population(Model):
    """A group of sessions that behave alike."""

    name: str = Field("main", pattern=NAME)
    """name; the `population` tag of its metrics"""
    weight: Count = Field(1, ge=1)
    """relative share of the sessions"""
    exchange: Exchange = EchoExchange()
    """what a session does with the service"""
    traffic: Traffic = Traffic()
    """what its sessions send"""
    sessions: Sessions = Sessions()
    """how long its sessions stay, and how long they are away"""
    data: PerConnectionData | None = None
    """per-session test data from a CSV file"""
    opening: tuple[OpeningStep, ...] = Field((), max_length=100)
    """steps to run after each connect, before the traffic, such as a login or a subscription"""
    headers: Headers = Field(default_factory=dict)
    """sent with each upgrade, overriding the target's headers; kept secret"""

    _kind = field_validator("exchange", mode="before")(with_default_kind)

    @field_validator("traffic", mode="wrap")
    @classmethod
    def _check_payload_sizes(
        cls, given: Any, inner: ValidatorFunctionWrapHandler, info: ValidationInfo
    ) -> Any:
        failed = None
        try:
            traffic = inner(given)
        except ValidationError as error:
            traffic, failed = _sizes_alone(given), error
        exchange = info.data.get("exchange")
        if traffic is not None and exchange is not None:
            report(checks.sent(traffic, exchange, whole=failed is None), failed)
        if failed is not None:
            raise failed
        return traffic

    @property
    def rate_hz(self) -> float:
        """Messages per second of one of its sessions; 0 if its exchange sends none, or if users decide it."""
        return self.traffic.mean_rate if self.exchange.sends and not self.exchange.runs_users else 0.0

    @property
    def may_send(self) -> bool:
        """Whether its sessions send, or are users, which may."""
        return self.rate_hz > 0 or self.exchange.runs_users

    @field_validator("opening")
    @classmethod
    def _uses_no_captures(cls, steps: tuple[OpeningStep, ...], info: ValidationInfo) -> Any:
        report(checks.opening(steps, info.data.get("exchange")))
        return steps

    @field_validator("headers")
    @classmethod
    def _check_placeholders(cls, headers: dict[str, SecretStr], info: ValidationInfo) -> dict[str, SecretStr]:
        if info.data.get("data", True) is None:
            report(checks.without_data(headers, getattr(info.data.get("exchange"), "fills", frozenset())))
        return headers


def _sizes_alone(given: Any) -> Traffic | None:
    """The traffic with its sizes only, to check these even if other settings are invalid."""
    try:
        return Traffic.model_validate({key: given[key] for key in ("format", "payload") if key in given})
    except (ValidationError, TypeError):
        return None
