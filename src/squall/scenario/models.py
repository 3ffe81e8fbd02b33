"""The scenario: all settings of a run as frozen models, with their defaults and units.

Units: durations in seconds, sizes in bytes, rates per second. docs/reference/definitions.md explains the terms. The
models reject contradictions (`checks` has the rules). Checks that compare fields are validators of the later field, so
that pydantic reports every mistake of a scenario at once, and none that only follows from another.
"""

from __future__ import annotations

import math
from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import (
    ConfigDict,
    Field,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    field_validator,
    model_validator,
)

from squall.faults.client import RunFault
from squall.faults.network import FAULTS_MAX, FaultKind
from squall.scenario import checks
from squall.scenario.base import RUN_NAME, Model, with_unique_names
from squall.scenario.checks import Headers, PublicUrl, checked
from squall.scenario.cluster import Cluster
from squall.scenario.exchange_base import Condition, OpeningStep
from squall.scenario.exchanges import (
    AckedPushExchange,
    AckExchange,
    EchoExchange,
    Exchange,
    IdleExchange,
    PushExchange,
    ReplyKey,
    RequestExchange,
    RetryBackoff,
    TimeStamp,
)
from squall.scenario.load import (
    AdaptiveRamp,
    ConstantRamp,
    ExponentialRamp,
    LinearRamp,
    Load,
    Ramp,
    RampUp,
    Reconnect,
    SequencePart,
    SequenceRamp,
    SessionLength,
    Sessions,
    SteppedRamp,
    ThinkTime,
)
from squall.scenario.mistakes import Finding, report
from squall.scenario.monitoring import AlertBounds, Monitoring, Stability, Tolerances, Watch, WatchedSource
from squall.scenario.quantities import Address, Count, Duration, Size
from squall.scenario.traffic import (
    MessageType,
    Payload,
    PerConnectionData,
    Population,
    Traffic,
)

__all__ = [
    "AckExchange",
    "AckedPushExchange",
    "AdaptiveRamp",
    "AlertBounds",
    "Condition",
    "ConstantRamp",
    "Delivery",
    "EchoExchange",
    "Engine",
    "Exchange",
    "ExponentialRamp",
    "IdleExchange",
    "LinearRamp",
    "Load",
    "MessageType",
    "Model",
    "Monitoring",
    "OpeningStep",
    "Outputs",
    "Payload",
    "PerConnectionData",
    "Population",
    "PushExchange",
    "Ramp",
    "RampUp",
    "Reconnect",
    "ReplyKey",
    "RequestExchange",
    "RetryBackoff",
    "Scenario",
    "SequencePart",
    "SequenceRamp",
    "SessionLength",
    "Sessions",
    "Stability",
    "SteppedRamp",
    "Target",
    "ThinkTime",
    "Threshold",
    "TimeStamp",
    "Tls",
    "Tolerances",
    "Tracking",
    "Traffic",
    "Watch",
    "WatchedSource",
]


class Tls(Model):
    """How `wss://` targets are trusted, and which client certificate is used."""

    ca_file: str | None = None
    """certificates to trust (PEM), instead of the system's"""
    cert_file: str | None = None
    """client certificate (PEM), for mutual TLS"""
    key_file: str | None = None
    """its key (PEM), where it is not in cert_file"""
    key_passphrase_file: str | None = None
    """a file that has the passphrase of the key"""
    key_passphrase_env: str | None = Field(None, min_length=1)
    """the environment variable that has the passphrase of the key"""
    server_name: str | None = Field(None, min_length=1)
    """host name for SNI and certificate verification, instead of the URL's"""
    verify: bool = True
    """false accepts any certificate; squall says so in every report"""

    @model_validator(mode="after")
    def _key_needs_certificate(self) -> Self:
        if self.cert_file is None:
            for name in ("key_file", "key_passphrase_file", "key_passphrase_env"):
                if getattr(self, name) is not None:
                    raise ValueError(f"{name} without cert_file")
        if self.key_passphrase_file is not None and self.key_passphrase_env is not None:
            raise ValueError("key_passphrase_file and key_passphrase_env: give one of them")
        return self


class Target(Model):
    """The service under test: one or more entry points, and how to reach them."""

    main: ClassVar[str] = "url"

    url: Annotated[tuple[PublicUrl, ...], checked(checks.entry_points)] = Field(min_length=1)
    """ws:// or wss:// entry points; a single one may be given as text"""
    policy: Literal["first", "round_robin", "random", "fail_over", "fail_over_and_stay"] = "round_robin"
    """which entry point a connection takes; fail_over: the next one after a failure, but the first again after a drop;
    fail_over_and_stay: the next one after a failure, and from then on
    """
    headers: Headers = Field(default_factory=dict)
    """sent with each upgrade; kept secret"""
    subprotocols: Annotated[tuple[str, ...], checked(checks.subprotocols)] = ()
    """offered with each upgrade, in order of preference"""
    tls: Tls = Tls()
    """certificate verification and client certificates for `wss://` targets"""
    connect_timeout: Duration = Field(10.0, gt=0)
    """timeout for each of DNS lookup, TCP connect (per address) and TLS handshake; seconds"""
    handshake_timeout: Duration = Field(10.0, gt=0)
    """timeout for the response to the upgrade request; seconds"""
    close_timeout: Duration = Field(5.0, gt=0)
    """timeout for the closing handshake; seconds"""
    source_addresses: Annotated[tuple[str, ...], checked(checks.source_addresses)] = ()
    """local IP addresses to connect from, in turn"""
    node_header: str | None = "x-squall-node"
    """header of the upgrade response that names the node behind the entry point"""

    @field_validator("tls")
    @classmethod
    def _is_of_use(cls, tls: Tls, info: ValidationInfo) -> Tls:
        urls = info.data.get("url", ())
        if urls and not any(url.lower().startswith("wss://") for url in urls):
            named = [
                name for name in ("ca_file", "cert_file", "server_name") if getattr(tls, name) is not None
            ]
            report(((name,), "is for wss:// targets, and none is given") for name in named)
        return tls

    @field_validator("node_header")
    @classmethod
    def _is_a_header(cls, name: str | None) -> str | None:
        if name is not None and not checks.is_token(name):
            raise ValueError("is not a valid header name")
        return name


class Tracking(Model):
    """What is tracked in addition to delivery. What is switched off is not measured, and has no cost."""

    checksums: bool = True
    """whether each body is as it was sent, by its checksum"""
    sequence_numbers: bool = True
    """track reordered messages, the delay they cause, and gaps"""
    timestamps: bool = True
    """check for time stamps that go backwards or are later than the arrival"""
    confirmations: bool = True
    """count replies and acknowledgements; track acknowledgement times and retries"""
    causality: bool = True
    """whether a message is seen before the one that it answers"""


class Delivery(Model):
    """The delivery semantics that are checked, and how long to wait before a message counts as lost."""

    promise: Literal["at-most-once", "at-least-once", "exactly-once"] = "exactly-once"
    """delivery semantics of the service, which define the violations; if set, it gets its own line in the verdict"""
    drain_timeout: Duration = Field(10.0, gt=0, le=3600)
    """longest wait for what is outstanding after a session's last send, or the whole retry schedule of its exchange if
    that is longer; seconds
    """
    foreign: Literal["count", "ignore"] = "count"
    """messages without an envelope: unexpected, or declared and not counted"""
    tracking: Tracking = Tracking()
    """what is tracked in addition to delivery"""
    integrity: bool = True
    """judge integrity; false where thresholds of your own replace it"""

    @property
    def is_promise_said(self) -> bool:
        """Whether the delivery semantics were set, so that they are judged separately."""
        return "promise" in self.model_fields_set


class Threshold(Model):
    """A bound on a metric in k6's syntax: `ws_response_time{phase:hold}` → `p(95)<200`."""

    metric: str = Field(min_length=1)
    """a metric's name, with optional tags in braces"""
    threshold: str = Field(min_length=1)
    """the bound, in the metric's own unit: `p(95)<200`, `rate<0.01`"""
    abort_on_fail: bool = Field(False, alias="abortOnFail")
    """end the run as soon as it is crossed"""
    delay_abort_eval: Duration = Field(0.0, alias="delayAbortEval")
    """do not abort before this much of the run has passed; seconds"""
    required: bool = True
    """false: it is evaluated and shown, but does not affect the verdict"""

    @model_validator(mode="before")
    @classmethod
    def _names_its_metric(cls, value: Any) -> Any:
        if isinstance(value, (str, int, float)):
            raise ValueError('must be a metric and its bound, as in "ws_response_time: p(95)<200"')
        return value

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True, hide_input_in_errors=True)


class Engine(Model):
    """The load generator itself."""

    workers: Count | None = Field(None, ge=1, le=1024)
    """worker processes; by default chosen from the load and the number of cores"""
    pacing_window: Duration = Field(0.001, ge=0.0001, le=0.1)
    """messages that are due within this window are sent together; seconds"""
    send_buffer_max: Size = Field(1 << 20, ge=1)
    """unsent bytes of a connection past which it is blocked"""
    send_buffer_age_max: Duration = Field(5.0, gt=0)
    """age of unsent bytes past which a connection is blocked; seconds"""
    send_buffer_total_max: Size = Field(1 << 30, validate_default=True)
    """unsent bytes over all workers"""
    blocked_max: Count = Field(100, ge=1)
    """messages queued on a blocked connection; further ones count as not sent"""
    receive_message_max: Size = Field(16 << 20, ge=125)
    """largest message that is read; bytes"""
    on_worker_loss: Literal["continue", "stop"] = "continue"
    """when a worker dies: the others finish the plan, or the run ends"""
    keep_awake: bool = True
    """keep the CPUs out of deep idle states during the run, if permitted; waking from them delays sends
    """

    @field_validator("send_buffer_total_max")
    @classmethod
    def _is_not_below_one(cls, total: int, info: ValidationInfo) -> int:
        if total < info.data.get("send_buffer_max", 0):
            raise ValueError("is below send_buffer_max, that of one connection")
        return total


class Outputs(Model):
    """Where results go."""

    out: str | None = None
    """the folder of this one run; by default a new one under runs/"""
    csv: bool = True
    """write the time series as CSV"""
    markdown: bool = True
    """write the summary as Markdown"""
    html: bool = True
    """write the report as one HTML page"""
    junit: str | None = None
    """a file to write as JUnit XML, a case for each bound; by default none"""
    progress: Literal["auto", "live", "plain", "json", "none"] = "auto"
    """what is shown while it runs; auto: live on a terminal, else plain lines; json: JSON lines on standard output, and
    nothing else there
    """
    web: Address | None = None
    """serve the page of the running test there, and /metrics: [HOST:]PORT, loopback without a host"""
    prometheus: Address | None = None
    """serve /metrics of the running test there: [HOST:]PORT, loopback without a host"""
    linger: Duration = Field(0.0, le=86_400)
    """how long these are still served once the run is over; seconds"""

    @field_validator("prometheus")
    @classmethod
    def _has_an_address_of_its_own(cls, prometheus: str | None, info: ValidationInfo) -> str | None:
        if prometheus is not None and prometheus == info.data.get("web") and not prometheus.endswith(":0"):
            raise ValueError("is the address of the web page, which serves /metrics as well: leave this out")
        return prometheus


class Scenario(Model):
    """One run."""

    name: str = Field("run", pattern=RUN_NAME)
    """name of the run in reports"""
    seed: int = Field(1, ge=0, lt=1 << 63)
    """seed for all random choices of the run"""
    target: Target
    """the service under test; a URL alone may be given as text"""
    load: Load = Load()
    """how many connections, and how they come, stay and go"""
    populations: tuple[Population, ...] = Field(
        (Population(),), min_length=1, max_length=100, validate_default=True
    )
    """groups of sessions that behave alike; the settings of a single one may be given at the top level"""
    delivery: Delivery = Field(Delivery(), validate_default=True)
    """the delivery semantics to check, and how long to wait for outstanding messages"""
    cluster: Cluster | None = None
    """the nodes of the service, for faults that break them"""
    faults: tuple[RunFault, ...] = Field((), max_length=FAULTS_MAX)
    """network, client and node faults to inject"""
    thresholds: tuple[Threshold, ...] = ()
    """in a file: a mapping metric → bound, or list of bounds"""
    monitoring: Monitoring = Monitoring()
    """the alerts"""
    stability: Stability = Stability()
    """periodic stability checks during the hold"""
    threshold_sets: tuple[Literal["readiness", "delivery"], ...] = ()
    """named sets of bounds to add"""
    watch: Watch = Watch()
    """resource monitoring of the target"""
    engine: Engine = Field(Engine(), validate_default=True)
    """the load generator itself"""
    outputs: Outputs = Outputs()
    """where results go"""
    test_environment: str = Field("", max_length=200)
    """a label kept in the record"""

    @property
    def level(self) -> int:
        """The connections of the full level: as set, or by Little's law from the arrivals."""
        arrivals, stay_s = self.load.arrivals, self.stay_s
        if arrivals is None or stay_s is None:
            return self.load.connections
        return math.ceil(arrivals * stay_s - 1e-9)

    @property
    def drain_s(self) -> float:
        """How long to wait for outstanding messages, in seconds: `drain_timeout`, or a whole retry schedule if longer."""
        return max(self.delivery.drain_timeout, *(each.exchange.under_way_s for each in self.populations))

    @property
    def stay_s(self) -> float | None:
        """How long a session stays on average if arrivals are fixed; None if the level is."""
        if self.load.arrivals is None:
            return None
        stays = [
            (each.weight, each.sessions.length.mean)
            for each in self.populations
            if each.sessions.length is not None
        ]
        return sum(weight * mean_s for weight, mean_s in stays) / sum(weight for weight, _ in stays)

    @field_validator("populations", mode="wrap")
    @classmethod
    def _fit_target_and_load(
        cls, populations: Any, inner: ValidatorFunctionWrapHandler, info: ValidationInfo
    ) -> Any:
        load, target = info.data.get("load"), info.data.get("target")
        checked: tuple[Population, ...] = with_unique_names(
            populations, inner, what="populations", default="main"
        )
        mistakes: list[Finding] = []
        if load is not None and load.arrivals is not None:
            mistakes += checks.arrivals(load, checked)
        elif load is not None and load.connections < len(checked):
            mistakes.append(((), f"{len(checked)} populations share {load.connections} connections"))
        if target is not None:
            names = checks.columns_of_target(target)
            without = [index for index, each in enumerate(checked) if each.data is None]
            mistakes += [
                (
                    (index,),
                    f"{checks.columns_in_words(missing)} in target, but it has no data{checks.variables_hint(missing)}",
                )
                for index in without
                if (missing := names - checked[index].exchange.fills)
            ]
        mistakes += [
            ((index, *path), f"{checks.columns_in_words(names)}, but the population has no data")
            for index, each in enumerate(checked)
            for path, names in checks.templates(each)
            if each.data is None and names
        ]
        report(mistakes)
        return checked

    @field_validator("delivery")
    @classmethod
    def _waits_for_late_ones(cls, delivery: Delivery, info: ValidationInfo) -> Delivery:
        report(
            (
                ("drain_timeout",),
                f"is not above max_latency of {one.name}'s type {each.name}: late messages would count as lost",
            )
            for one in info.data.get("populations", ())
            for each in one.traffic.types
            if each.max_latency is not None
            and each.max_latency >= max(delivery.drain_timeout, one.exchange.under_way_s)
        )
        return delivery

    @field_validator("faults")
    @classmethod
    def _have_names_of_their_own(cls, faults: tuple[FaultKind, ...]) -> tuple[FaultKind, ...]:
        labels = [fault.label for fault in faults]
        report(
            ((index, "name"), f"two faults are called {label}: give one of them another name")
            for index, label in enumerate(labels)
            if label in labels[:index]
        )
        return faults

    @field_validator("engine")
    @classmethod
    def _takes_what_is_sent(cls, engine: Engine, info: ValidationInfo) -> Engine:
        sizes = [each.size for one in info.data.get("populations", ()) for each in one.traffic.payload]
        if max(sizes, default=0) > engine.receive_message_max:
            report([(("receive_message_max",), "is below the largest payload: its echo would be refused")])
        return engine
