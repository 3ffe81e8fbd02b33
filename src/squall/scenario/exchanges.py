"""The exchanges: what a session does with the service, as frozen models. `squall.protocols` carries them out.

Each kind is a model with its settings and facts, so that no other package needs to compare the kind's name: whether its
sessions send, whether their messages carry squall's envelope, the evidence of delivery, whether it counts pushed
messages. A new kind is added to `Exchange` below.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Final, Literal, Self, get_args

from pydantic import Field, field_validator, model_validator

from squall.scenario.base import Model
from squall.scenario.data import generated_in
from squall.scenario.exchange_base import (
    FIELD,
    USER_FUNCTION,
    Condition,
    ExchangeKind,
    OpeningStep,
    Template,
    compiled,
    known_once,
    payload_in_words,
)
from squall.scenario.quantities import Count, Duration, Share
from squall.scenario.state import StateExchange
from squall.scenario.steps import StepsExchange
from squall.scenario.user_exchange import UserExchange
from squall.units import format_duration

if TYPE_CHECKING:
    from squall.scenario.traffic import Traffic


class EchoExchange(ExchangeKind):
    """Send a message, and expect it back."""

    kind: Literal["echo"] = "echo"

    enveloped: ClassVar[bool] = True
    evidence: ClassVar[str] = "reply"

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        return payload_in_words(traffic)


class IdleExchange(ExchangeKind):
    """Only hold connections: no messages, ping round trips."""

    kind: Literal["idle"] = "idle"

    sends: ClassVar[bool] = False
    evidence: ClassVar[str] = ""
    ping_interval_s: ClassVar[float | None] = 5.0

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        every_s = self.ping_interval_s if traffic.ping_interval is None else traffic.ping_interval
        return f"holds its connections, {f'a ping every {format_duration(every_s)}' if every_s else 'without pings'}"


class TimeStamp(Model):
    """Where a message has its send time, by the sender's clock."""

    field: str = Field(pattern=FIELD)
    """path of a JSON field, as in `data.time`; a number or a numeric string"""
    unit: Literal["s", "ms", "us", "ns"] = "ms"
    """unit of the Unix time stamp"""


class PushExchange(ExchangeKind):
    """Count pushed messages and measure their delay, JSON or not; send nothing."""

    kind: Literal["push"] = "push"
    sequence: str | None = Field(None, pattern=FIELD)
    """JSON field with a sequence number, used to detect gaps, duplicates and reordering"""
    key: str | None = Field(None, pattern=FIELD)
    """field that says which sequence it is, where one connection has several"""
    stamp: TimeStamp | None = None
    """the send time stamp of a message, used to measure its delay"""
    foreign: tuple[Condition, ...] = ()
    """messages that meet one of these are not counted: heartbeats, notices"""

    sends: ClassVar[bool] = False
    evidence: ClassVar[str] = ""
    counts_pushes: ClassVar[bool] = True

    @field_validator("key")
    @classmethod
    def _tells_sequences_apart(cls, key: str | None, info: Any) -> str | None:
        if key is not None and info.data.get("sequence", "") is None:
            raise ValueError("tells sequences apart, and there is no sequence")
        return key

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        del traffic
        parts = ["counts what comes"]
        if self.sequence is not None:
            by = f" for each {self.key}" if self.key is not None else ""
            parts.append(f"sequence by {self.sequence}{by}")
        if self.stamp is not None:
            parts.append(f"delay by {self.stamp.field} ({self.stamp.unit} since 1970)")
        return ", ".join(parts)


class ReplyKey(Model):
    """How a reply refers to its request: by a field of its JSON, or by a group of its text."""

    field: str | None = Field(None, pattern=FIELD)
    """field of its JSON that repeats the request's {id}"""
    pattern: str | None = None
    """regular expression for text; its first group repeats the request's {id}"""

    @field_validator("pattern")
    @classmethod
    def _has_a_group(cls, pattern: str | None) -> str | None:
        if pattern is not None and re.compile(compiled(pattern)).groups < 1:
            raise ValueError("needs a group (in parentheses) around what repeats the id")
        return pattern

    @model_validator(mode="after")
    def _is_one_of_them(self) -> Self:
        if (self.field is None) == (self.pattern is None):
            raise ValueError("needs either field or pattern")
        return self


class RequestExchange(ExchangeKind):
    """Send requests in the service's own format, match the replies to them, and check their content."""

    kind: Literal["request"] = "request"
    send: Template = Field(repr=False)
    """text, or a mapping that is sent as JSON, with {id} or {seq} in it and {column}s of the data; kept secret"""
    reply: ReplyKey
    """how a reply is matched to its request"""
    correct: tuple[Condition, ...] = ()
    """conditions that a reply must all meet; otherwise it counts in wrong_replies, not as delivered"""
    check: str | None = Field(None, pattern=USER_FUNCTION)
    """a function of yours, `module:function` or `file.py:function`: called with reply and request, says whether the reply
    is correct
    """
    in_order: bool = False
    """replies come in the order of the requests: judge reordering"""
    foreign: tuple[Condition, ...] = ()
    """messages that meet one of these are not replies, such as broadcasts and notices"""

    evidence: ClassVar[str] = "reply"

    @field_validator("send")
    @classmethod
    def _says_which_it_is(cls, send: Template) -> Template:
        if not generated_in(send) & {"id", "seq"}:
            raise ValueError("contains neither {id} nor {seq}: its reply could not be matched")
        if "attempt" in generated_in(send):
            raise ValueError("{attempt} has no use here: a request is sent once")
        return send

    @property
    def judges_order(self) -> bool:
        """See `ExchangeKind`: replies to separate requests may overtake each other, unless stated otherwise."""
        return self.in_order

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        del traffic
        by = self.reply.field or "a group of its text"
        many = "" if len(self.correct) == 1 else "s"
        judged = [f"{len(self.correct)} condition{many}"] if self.correct else []
        judged += [self.check] if self.check is not None else []
        return (
            f"reply by {by}, correct by {' and '.join(judged)}"
            if judged
            else f"reply by {by}, any is correct"
        )


class RetryBackoff(Model):
    """The pause before a message is sent again: full jitter over first · factor^n, at most `max`."""

    first: Duration = Field(0.5, ge=0, le=600)
    """back-off before the first retry; seconds"""
    factor: float = Field(2.0, ge=1, le=100, allow_inf_nan=False)
    """multiplier of the back-off for each further retry"""
    max: Duration = Field(5.0, ge=0, le=600)
    """maximum back-off; seconds"""
    jitter: Literal["full", "none"] = "full"
    """wait a random (seeded) time between 0 and the back-off, or the whole back-off"""

    def pauses_s(self, retries: int) -> tuple[float, ...]:
        """The longest pause before each retry, in seconds."""
        return tuple(min(self.max, self.first * self.factor**number) for number in range(retries))


class Retrying(ExchangeKind):
    """Settings of exchanges whose messages are sent again until they are acknowledged."""

    timeout: Duration = Field(5.0, gt=0, le=600)
    """how long an attempt waits for its acknowledgement, from its intended send; seconds"""
    retries: int = Field(3, ge=0, le=14)
    """maximum retries per message"""
    backoff: RetryBackoff = RetryBackoff()
    """the pause between a time-out and the retry"""

    @property
    def under_way_s(self) -> float:
        """See `ExchangeKind`: if every attempt times out, and every pause has its full length."""
        return (1 + self.retries) * self.timeout + sum(self.backoff.pauses_s(self.retries))

    def _retries_in_words(self) -> str:
        times = {0: "no retry", 1: "1 retry"}.get(self.retries, f"{self.retries} retries")
        return f"time-out {format_duration(self.timeout)}, {times}"


class AckExchange(Retrying):
    """Send a message, and expect an acknowledgement; send it again without one."""

    kind: Literal["ack"] = "ack"
    evidence: Literal["acknowledgement", "receiver"] = "acknowledgement"  # type: ignore[misc] # a setting here
    """what shows a delivery: the acknowledgement, or the message itself, which the service delivers to its sender too
    """
    window: Count = Field(100, ge=1, le=10_000)
    """unacknowledged messages of a session at most; further ones wait"""
    send: Template | None = Field(None, repr=False)
    """for services without squall's envelope: text, or a mapping that is sent as JSON, with {id} or {seq} in it, {attempt}
    and {column}s of the data; kept secret
    """
    ack: ReplyKey | None = None
    """with `send`: how an acknowledgement is matched to its message"""
    attempt: str | None = Field(None, pattern=FIELD)
    """with `send`: field of an acknowledgement's JSON that repeats {attempt}; without, one that comes after a retry is not
    timed from it
    """
    foreign: tuple[Condition, ...] = ()
    """with `send`: messages that meet one of these are not acknowledgements, such as notices"""

    acknowledged_by: ClassVar[Literal["", "service", "client"]] = "service"

    @field_validator("send")
    @classmethod
    def _says_which_it_is(cls, send: Template | None) -> Template | None:
        if send is not None and not generated_in(send) & {"id", "seq"}:
            raise ValueError("contains neither {id} nor {seq}: its acknowledgement could not be matched")
        return send

    @model_validator(mode="after")
    def _is_one_form(self) -> Self:
        if (self.send is None) != (self.ack is None):
            raise ValueError("send and ack go together: what is sent, and how its acknowledgement names it")
        if self.send is None and (self.attempt is not None or self.foreign):
            raise ValueError("attempt and foreign have no use without send: squall's envelope says it all")
        if self.send is not None and self.evidence == "receiver":
            raise ValueError("evidence: receiver needs squall's envelope; leave out send and ack")
        if self.attempt is not None and "attempt" not in generated_in(self.send):
            raise ValueError("attempt names a field that repeats {attempt}, and send does not hold {attempt}")
        return self

    @property
    def enveloped(self) -> bool:  # type: ignore[override] # a fact that depends on the settings here
        """See `ExchangeKind`."""
        return self.send is None

    @property
    def judges_order(self) -> bool:
        """See `ExchangeKind`: acknowledgements do not show in which order a service got the messages."""
        return self.evidence == "receiver"

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        key = None if self.ack is None else self.ack.field or "a group of its text"
        parts = [payload_in_words(traffic) if key is None else f"acknowledged by {key}"]
        parts.append(f"{self._retries_in_words()}, at most {self.window} unacknowledged")
        if self.evidence == "receiver":
            parts.append("delivered to its sender too")
        return ", ".join(parts)


class AckedPushExchange(Retrying):
    """Let the service push each message back, and acknowledge it: the service sends it again until then.

    Time-out, retries and back-off of the service, which determine how long the drain waits.
    """

    kind: Literal["acked_push"] = "acked_push"
    acknowledges: bool = True
    """acknowledge pushed messages; false tests how the service handles missing acknowledgements"""
    deduplicates: bool = True
    """drop duplicates, which retries can cause; false counts them"""

    enveloped: ClassVar[bool] = True
    evidence: ClassVar[str] = "receiver"
    acknowledged_by: ClassVar[Literal["", "service", "client"]] = "client"

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        does = "acknowledges what is pushed back" if self.acknowledges else "acknowledges nothing"
        return f"{payload_in_words(traffic)}, {does}; of the service: {self._retries_in_words()}"


class SharedExchange(ExchangeKind):
    """Join a room, send to it, and expect the others' messages: what rooms and pairs have in common."""

    join: Template | None = Field({"join": "{room}"}, repr=False)
    """the frame that joins, {room} and {column}s filled in; null where none is needed; kept secret"""
    joined: tuple[Condition, ...] = (Condition(field="joined", equals="{room}"),)
    """the answer is the first message that meets all of these; without, none is waited for"""
    refused: tuple[Condition, ...] = (Condition(field="refused", exists=True),)
    """a message that meets one of these is a refusal to join, and ends the connection"""
    timeout: Duration = Field(10.0, gt=0)
    """for the answer; seconds"""

    enveloped: ClassVar[bool] = True
    evidence: ClassVar[str] = "receiver"
    answers_sender: ClassVar[bool] = False
    fills: ClassVar[frozenset[str]] = frozenset({"room"})

    @field_validator("join")
    @classmethod
    def _is_known_by_then(cls, join: Template | None) -> Template | None:
        return known_once(join)

    @property
    def joining(self) -> tuple[OpeningStep, ...]:
        """See `ExchangeKind`."""
        if self.join is None and not self.joined:
            return ()
        refuse = self.refused if self.joined else ()
        return (OpeningStep(send=self.join, expect=self.joined, refuse=refuse, timeout=self.timeout),)


class RoomExchange(SharedExchange):
    """Send to a room, and expect each message at all other members."""

    kind: Literal["room"] = "room"
    size: Count = Field(4, ge=2, le=1_000)
    """members of a room"""
    answers: Share = Field(0.5, ge=0, le=1, allow_inf_nan=False)
    """share of the messages that answer what their sender read last, and name it as their cause"""

    @property
    def members(self) -> int:
        """See `ExchangeKind`."""
        return self.size

    @property
    def answers_share(self) -> float:
        """See `ExchangeKind`."""
        return self.answers

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        answers = f", {self.answers:.4g} of them answers" if self.answers else ""
        return f"to rooms of {self.size:,}{answers}, {payload_in_words(traffic)}"


class RelayExchange(SharedExchange):
    """Send to a partner, and expect each message there."""

    kind: Literal["relay"] = "relay"

    @property
    def members(self) -> int:
        """See `ExchangeKind`."""
        return 2

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        return f"between two, {payload_in_words(traffic)}"


_Kinds = (
    EchoExchange
    | IdleExchange
    | PushExchange
    | RequestExchange
    | AckExchange
    | AckedPushExchange
    | RoomExchange
    | RelayExchange
    | UserExchange
    | StepsExchange
    | StateExchange
)

Exchange = Annotated[_Kinds, Field(discriminator="kind")]

EXCHANGES: Final[dict[str, type[ExchangeKind]]] = {
    model.model_fields["kind"].default: model for model in get_args(_Kinds)
}
"""Every exchange by its kind."""
