"""The network faults of the proxy: one frozen model for each kind.

Connection faults act on bytes, and are selected at random for each connection: latency, bandwidth, slice, blackhole,
reset, half_close, byte_limit, slow_close, corrupt_bytes. Message faults act on whole WebSocket messages, and are
selected for each: drop, delay, duplicate, reorder, corrupt, truncate, close; swallow_pings is selected for each ping.
If several would hit a message, the first of the list acts.

A new kind gets a model here, with the facts that others need; `squall.faults.proxy` carries it out.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar, Final, Literal, get_args

from pydantic import ConfigDict, Field, TypeAdapter, ValidationError, field_validator

from squall.errors import ScenarioError
from squall.scenario.base import NAME, Model
from squall.scenario.mistakes import did_you_mean, path_text
from squall.scenario.quantities import Count, Duration, Share, Size

FAULTS_MAX: Final = 64
"""How many faults may be given at once."""

_NOT_SENT_CODES: Final = frozenset({1004, 1005, 1006})  # RFC 6455 §7.4.1: never in a close frame


Carrier = Literal["proxy", "client", "cluster"]
"""Who carries a fault out: a proxy in front of the service, squall's own sessions, or the service's cluster."""


class FaultKind(Model):
    """What all faults have in common."""

    carried_out_by: ClassVar[Carrier] = "proxy"
    acts_on: ClassVar[Literal["connection", "message", "ping", "session", "node"]] = "connection"
    """What its probability applies to."""
    ends_connections: ClassVar[bool] = False
    """It acts once on a connection, by ending it or one of its directions."""
    ends_with_hold: ClassVar[bool] = False
    """It acts only during the hold; others without `for` go on until the end of the run."""
    is_slowing: ClassVar[bool] = False
    """It makes messages late without recording which."""
    needs_acks: ClassVar[bool] = False
    """It hits only sessions that acknowledge messages."""
    needs_sending: ClassVar[bool] = False
    """It hits only sessions that send messages."""

    name: str | None = Field(None, pattern=NAME, description="name of the fault; by default its kind")
    probability: Share = Field(
        1.0, gt=0, le=1, description="share of the connections, messages or pings that it affects"
    )
    direction: Literal["up", "down", "both"] = Field(
        "both", description="up: towards the service; down: towards the client"
    )
    at: Duration = Field(0.0, description="delay before the fault starts; seconds")
    lasts: Duration | None = Field(
        None, alias="for", gt=0, description="duration; by default until the fault is removed; seconds"
    )
    seed: int | None = Field(
        None,
        ge=0,
        lt=1 << 63,
        description="seed for its random choices; by default from the proxy's seed and its name",
    )

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True, hide_input_in_errors=True)

    @property
    def label(self) -> str:
        """Its name, or else its kind."""
        return self.name or str(getattr(self, "kind", ""))

    @property
    def directions(self) -> tuple[str, ...]:
        """The directions in which it acts."""
        return ("up", "down") if self.direction == "both" else (self.direction,)

    @property
    def session_s(self) -> float:
        """How long it affects one session, in seconds; 0 if it acts at once, or not on sessions."""
        return 0.0


class Latency(FaultKind):
    """Bytes arrive later: each by the delay after its own arrival, so that delays do not add up."""

    is_slowing = True
    kind: Literal["latency"] = Field("latency", description="the fault's name")
    delay: Duration = Field(0.1, description="later by this; seconds")
    jitter: Duration = Field(
        0.0, description="maximum random deviation from the delay; bytes stay in order; seconds"
    )


class Bandwidth(FaultKind):
    """A limit of bytes per second, for each connection and direction."""

    is_slowing = True
    kind: Literal["bandwidth"] = Field("bandwidth", description="the fault's name")
    rate: Size = Field(ge=1, description="bytes a second")


class Slice(FaultKind):
    """Bytes are passed on in small pieces, with a pause between them."""

    is_slowing = True
    kind: Literal["slice"] = Field("slice", description="the fault's name")
    size: Size = Field(ge=1, description="of a piece; bytes")
    delay: Duration = Field(0.001, ge=0.001, description="between two pieces; seconds")


class Blackhole(FaultKind):
    """Nothing passes while it is on; then everything does, as with TCP."""

    is_slowing = True
    kind: Literal["blackhole"] = Field("blackhole", description="the fault's name")


class EndingFault(FaultKind):
    """A connection, or one of its directions, ends."""

    ends_connections = True
    after: Duration = Field(
        0.0, description="time after the fault began, or the connection was upgraded; seconds"
    )


class Reset(EndingFault):
    """The connection is reset (RST) on both sides. It has no direction."""

    kind: Literal["reset"] = Field("reset", description="the fault's name")


class HalfClose(EndingFault):
    """One direction ends (FIN) while the other goes on; further bytes in it are discarded."""

    kind: Literal["half_close"] = Field("half_close", description="the fault's name")


class ByteLimit(FaultKind):
    """The connection is closed once this many bytes have passed in a direction."""

    kind: Literal["byte_limit"] = Field("byte_limit", description="the fault's name")
    bytes: Size = Field(ge=0, description="bytes to let through once the fault applies to the connection")


class SlowClose(FaultKind):
    """When one side closes its connection, the other is told later."""

    kind: Literal["slow_close"] = Field("slow_close", description="the fault's name")
    delay: Duration = Field(1.0, description="later by this; seconds")


class CorruptBytes(FaultKind):
    """Single bits flip anywhere after the upgrade: in payloads, masks and headers of frames."""

    kind: Literal["corrupt_bytes"] = Field("corrupt_bytes", description="the fault's name")
    share: Share = Field(0.0001, gt=0, le=1, description="share of the bytes in which a bit is flipped")


class Drop(FaultKind):
    """A message is dropped."""

    acts_on = "message"
    kind: Literal["drop"] = Field("drop", description="the fault's name")


class Delay(FaultKind):
    """A message is delayed, and later ones overtake it."""

    acts_on = "message"
    kind: Literal["delay"] = Field("delay", description="the fault's name")
    delay: Duration = Field(1.0, gt=0, description="how long; seconds")


class Duplicate(FaultKind):
    """A message is sent twice in a row."""

    acts_on = "message"
    kind: Literal["duplicate"] = Field("duplicate", description="the fault's name")


class Reorder(FaultKind):
    """A message is held until others have overtaken it."""

    acts_on = "message"
    kind: Literal["reorder"] = Field("reorder", description="the fault's name")
    by: Count = Field(1, ge=1, le=1000, description="messages that overtake it")
    hold_max: Duration = Field(
        1.0, gt=0, description="maximum wait for those messages before it is forwarded; seconds"
    )


class Corrupt(FaultKind):
    """One bit of a message's payload flips; its frames stay valid, and ASCII text stays ASCII."""

    acts_on = "message"
    kind: Literal["corrupt"] = Field("corrupt", description="the fault's name")


class Truncate(FaultKind):
    """A message loses its end; the rest is passed on as one valid frame."""

    acts_on = "message"
    kind: Literal["truncate"] = Field("truncate", description="the fault's name")
    keep: Share = Field(0.5, ge=0, lt=1, description="the share of its payload that is left")


class CloseFrame(FaultKind):
    """A close frame is inserted after a message; everything after it is discarded."""

    acts_on = "message"
    kind: Literal["close"] = Field("close", description="the fault's name")
    code: int = Field(1011, ge=1000, le=4999, description="its status code")

    @field_validator("code")
    @classmethod
    def _may_be_sent(cls, code: int) -> int:
        if code in _NOT_SENT_CODES or 1014 < code < 3000:
            raise ValueError("is not a valid close code: 1000 to 1003, 1007 to 1014, 3000 to 4999")
        return code


class SwallowPings(FaultKind):
    """Pings are dropped, so that no pong is returned."""

    acts_on = "ping"
    kind: Literal["swallow_pings"] = Field("swallow_pings", description="the fault's name")


ProxyFault = Annotated[
    Latency | Bandwidth | Slice | Blackhole | Reset | HalfClose | ByteLimit | SlowClose
    | CorruptBytes | Drop | Delay | Duplicate | Reorder | Corrupt | Truncate | CloseFrame
    | SwallowPings,
    Field(discriminator="kind"),
]  # fmt: skip
"""A proxy fault, by its kind."""

PROXY_KINDS: Final[dict[str, type[FaultKind]]] = {
    model.model_fields["kind"].default: model for model in get_args(get_args(ProxyFault)[0])
}
"""The model of each kind."""

_ONE: Final[TypeAdapter[FaultKind]] = TypeAdapter(ProxyFault)


def parse_fault(text: str) -> FaultKind:
    """Parse a fault from a command line: `drop:0.01:direction=up`, `latency:delay=50ms:for=10s`.

    Raises:
        ScenarioError: it is not a valid fault; the message says why.
    """
    return read_fault(fault_settings(text))


def fault_settings(text: str) -> dict[str, Any]:
    """The settings of a fault from a command line, not validated.

    Raises:
        ScenarioError: the syntax is wrong.
    """
    kind, *parts = text.strip().split(":")
    given: dict[str, Any] = {"kind": kind}
    for index, part in enumerate(parts):
        key, equals, value = part.partition("=")
        if not equals and index:
            raise ScenarioError(f'fault "{kind}": {part!r} is not KEY=VALUE', hint=_FORM)
        key, value = (key.strip(), value.strip()) if equals else ("probability", part.strip())
        if key in given:
            raise ScenarioError(f'fault "{kind}": {key} is given twice', hint=_FORM)
        given[key] = value
    return given


_FORM: Final = "KIND[:PROBABILITY][:KEY=VALUE]..., as in drop:0.01:direction=up or latency:delay=50ms"


def read_fault(given: object) -> FaultKind:
    """A fault from plain data: a mapping with its `kind`.

    Raises:
        ScenarioError: it is not a valid fault; the message says why.
    """
    if not isinstance(given, dict):
        raise ScenarioError("a fault is a mapping with its kind", hint='as in {"kind": "drop"}')
    kind = given.get("kind")
    if not isinstance(kind, str) or kind not in PROXY_KINDS:
        close = did_you_mean(kind, PROXY_KINDS) if isinstance(kind, str) else ""
        shown = f'"{kind[:32]}"' if isinstance(kind, str) else "without a kind"
        raise ScenarioError(f"there is no fault {shown}{close}", hint=f"there are {', '.join(PROXY_KINDS)}")
    try:
        return _ONE.validate_python(given)
    except ValidationError as error:
        found = [
            f"{path_text(detail['loc'][1:])}: {detail['msg'].removeprefix('Value error, ')}".removeprefix(
                ": "
            )
            for detail in error.errors(include_url=False, include_input=False)
        ]
        known = [info.alias or name for name, info in PROXY_KINDS[kind].model_fields.items()]
        raise ScenarioError(
            f'fault "{kind}": {"; ".join(found)}', hint=f"it takes {', '.join(known)}"
        ) from None


def read_faults(given: object) -> tuple[FaultKind, ...]:
    """A list of faults with distinct names.

    Raises:
        ScenarioError: one is invalid, two have the same name, or there are too many.
    """
    if not isinstance(given, (list, tuple)):
        raise ScenarioError("faults are a list", hint='as in [{"kind": "drop", "probability": 0.01}]')
    if len(given) > FAULTS_MAX:
        raise ScenarioError(f"{len(given)} faults are more than {FAULTS_MAX}")
    faults = tuple(each if isinstance(each, FaultKind) else read_fault(each) for each in given)
    seen: set[str] = set()
    for fault in faults:
        if fault.label in seen:
            raise ScenarioError(f"two faults are called {fault.label}", hint="give one of them a name")
        seen.add(fault.label)
    return faults
