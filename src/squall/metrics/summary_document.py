"""The schema of summary.json. Within a format version keys may be added, never changed; null is not measured.

The modules that compute the figures explain them: `squall.metrics.cell_totals`, `peaks`, `verdict.judge`, and
`summary`, which combines them. Times are milliseconds, unless the key says otherwise.
"""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta

from squall._moved import released_names
from squall.record.counters import CONNECTIONS, MESSAGES
from squall.record.failures import Blame, Ending, Step
from squall.record.findings import Alert, Failover, Outage, Recovery
from squall.record.growth import Growth
from squall.record.reconciliation import Reconciliation
from squall.record.resources import Role
from squall.record.run import PhaseKind
from squall.record.users import UserProblem
from squall.record.verdicts import Judgement, Outcome

__getattr__ = released_names(__name__)


class Percentiles(msgspec.Struct, frozen=True, kw_only=True):
    """A distribution of times in milliseconds; all null if it is empty."""

    p50: float | None = None
    p90: float | None = None
    p95: float | None = None
    p99: float | None = None
    p999: float | None = None
    max: float | None = None
    mean: float | None = None
    min: float | None = None
    count: int = 0


class Delivery(msgspec.Struct, frozen=True, kw_only=True):
    """The outcomes of the messages."""

    intended: int | None = None
    sent: int | None = None
    not_sent: int | None = None
    delivered: int | None = None
    lost: int | None = None
    unknown: int | None = None
    duplicated: int | None = None
    reordered: int | None = None
    late: int | None = None
    recovered: int | None = None
    corrupted_body: int | None = None
    corrupted_header: Annotated[
        int | None,
        Meta(description="belongs to no message and so to no type: null in delivery_by_type"),
    ] = None
    unexpected: Annotated[
        int | None,
        Meta(description="belongs to no message and so to no type: null in delivery_by_type"),
    ] = None
    confirmed: Annotated[
        int | None,
        Meta(
            description="messages confirmed to their sender, by the reply or an acknowledgement; null if none"
            " are confirmed by design, as in rooms, or confirmations are not tracked"
        ),
    ] = None
    wrong_replies: Annotated[
        int | None, Meta(description="messages whose reply was wrong, and to which no right one came")
    ] = None


class DeliverySuccess(msgspec.Struct, frozen=True, kw_only=True):
    """delivered / sent to (delivered + unknown) / sent."""

    lower: float | None = None
    upper: float | None = None


class NotSent(msgspec.Struct, frozen=True, kw_only=True):
    """Messages intended and not sent, by cause."""

    target: int | None = None
    squall: int | None = None


class Reordering(msgspec.Struct, frozen=True, kw_only=True):
    """How far reordered messages were from their position (RFC 4737): in messages, and late in milliseconds."""

    extent_mean: float | None = None
    extent_max: int | None = None
    late_mean_ms: float | None = None
    late_max_ms: float | None = None


class Ordering(msgspec.Struct, frozen=True, kw_only=True):
    """The order of arrivals. Null if it was not tracked; causality also with too few pairs."""

    accuracy: Annotated[float | None, Meta(description="1 - reordered / messages that arrived")] = None
    in_type: Annotated[float | None, Meta(description="the same within each type")] = None
    latency_mean_ms: Annotated[
        float | None,
        Meta(
            description="how long a receiver that wants them in order would have held one back; null also in part"
        ),
    ] = None
    waited: Annotated[int | None, Meta(description="messages that it would have held back at all")] = None
    latency_mean_waited_ms: Annotated[
        float | None, Meta(description="the mean over those; null also where it is known in part")
    ] = None
    wait_unmeasured: Annotated[
        int | None, Meta(description="messages of which the wait is known in part, as too much was missing")
    ] = None
    out_of_order: int | None = None
    gaps: Annotated[
        int | None, Meta(description="runs of numbers that never came, with a later one behind them")
    ] = None
    in_gaps: Annotated[int | None, Meta(description="the messages in them")] = None
    causal_pairs: int | None = None
    causal_violations: int | None = None
    timestamps_judged: int | None = None
    timestamps_wrong: Annotated[
        int | None,
        Meta(
            description="stamped earlier than one of its stream that had come, or later than its own arrival"
        ),
    ] = None


class Acknowledgements(msgspec.Struct, frozen=True, kw_only=True):
    """Acknowledged sending and its retries; all null without acknowledgements."""

    acknowledged: int | None = None
    acknowledged_first: int | None = None
    retried: int | None = None
    retry_acknowledged: int | None = None
    retries_sent: int | None = None
    gave_up: int | None = None
    ack_duplicates: int | None = None
    ack_unexpected: int | None = None
    acknowledged_lost: int | None = None
    duplicate_arrivals: int | None = None
    ack_time: Annotated[Percentiles, Meta(description="from the attempt that the acknowledgement names")] = (
        Percentiles()
    )
    ack_time_total: Annotated[Percentiles, Meta(description="from the intended send")] = Percentiles()
    retry_recovery: Percentiles = Percentiles()
    acknowledged_late: int | None = None
    ack_time_first: Annotated[Percentiles, Meta(description="ack_time of those without a retry")] = (
        Percentiles()
    )
    ack_time_retried: Annotated[Percentiles, Meta(description="ack_time of those with a retry")] = (
        Percentiles()
    )


class WorstStream(msgspec.Struct, frozen=True, kw_only=True):
    """One of the streams with the most failures. Ranges are the first of them, by first and last number."""

    population: str
    stream: Annotated[int, Meta(description="its session's number")]
    worker: int
    lost: int
    unknown: int
    duplicated: int
    reordered: int
    lost_ranges: list[tuple[int, int]]
    unknown_ranges: list[tuple[int, int]]
    first_sent_s: Annotated[float | None, Meta(description="when the first of the missing was sent")] = None
    last_sent_s: Annotated[float | None, Meta(description="when the last of them was sent")] = None
    why: Annotated[Ending, Meta(description="how its last connection ended")] = ""
    member: Annotated[
        int | None, Meta(description="in a room: the session that was expected to receive it; null elsewhere")
    ] = None


class SentBadlySecond(msgspec.Struct, frozen=True, kw_only=True):
    """Messages with a bad outcome that were sent in one second of the run, or in `width` seconds from it on."""

    second: int
    lost: int
    unknown: int
    retried: int


class SentBadly(msgspec.Struct, frozen=True, kw_only=True):
    """By the second of sending: lost and unknown messages, and those that needed a retry; other seconds are left out."""

    width_s: Annotated[int, Meta(description="how many seconds one entry stands for")] = 1
    seconds: list[SentBadlySecond] = []
    untimed: Annotated[int, Meta(description="messages whose send time was no longer known")] = 0


class Latency(msgspec.Struct, frozen=True, kw_only=True):
    """response from the intended send, service from the actual one, lag their difference."""

    response: Percentiles = Percentiles()
    service: Percentiles = Percentiles()
    lag: Percentiles = Percentiles()
    pacer_lag: Percentiles = Percentiles()


class Connections(msgspec.Struct, frozen=True, kw_only=True):
    """attempted = established + failed + pending; established = closed + dropped + open."""

    attempted: int | None = None
    established: int | None = None
    failed: int | None = None
    closed: int | None = None
    dropped: int | None = None
    open: int | None = None
    pending: int | None = None
    peak: Annotated[int | None, Meta(description="most held at a second's end, over all workers")] = None
    graceful: int | None = None
    reconnected: int | None = None
    abandoned: int | None = None
    success_rate: Annotated[float | None, Meta(description="established / attempted")] = None
    drop_rate: Annotated[
        float | None,
        Meta(description="clients that lost their connection, once or more often / clients that had one"),
    ] = None
    graceful_rate: Annotated[float | None, Meta(description="graceful / closed")] = None
    stability: Annotated[
        float | None, Meta(description="connection time held / planned, in the sustained phases")
    ] = None
    held_mean: Annotated[float | None, Meta(description="held on average in the sustained phases")] = None
    held_last: Annotated[int | None, Meta(description="held at the end of the run's last second")] = None


class StabilitySummary(msgspec.Struct, frozen=True, kw_only=True):
    """The stability checks of the held level, with the highest share that any of them found; null if there was none."""

    checks: int | None = None
    failed: int | None = None
    drop_share_max: float | None = None
    spike_share_max: float | None = None
    failure_share_max: float | None = None


class Connect(msgspec.Struct, frozen=True, kw_only=True):
    """The time that connecting took, and its parts."""

    total: Percentiles = Percentiles()
    tcp: Percentiles = Percentiles()
    tls: Percentiles = Percentiles()
    upgrade: Percentiles = Percentiles()
    opening: Annotated[
        Percentiles, Meta(description="after the upgrade: what goes before the traffic, where it was done")
    ] = Percentiles()


class Push(msgspec.Struct, frozen=True, kw_only=True):
    """Pushed messages; all null if no population has any."""

    received: int | None = None
    per_s: Annotated[
        float | None, Meta(description="received per second of the hold, or of the run where there is none")
    ] = None
    sequenced: Annotated[int | None, Meta(description="those with a number in their sequence field")] = None
    missing: Annotated[
        int | None, Meta(description="numbers skipped that have not come since; null without numbers")
    ] = None
    gaps: Annotated[int | None, Meta(description="runs of missing numbers; null without numbers")] = None
    duplicated: int | None = None
    reordered: int | None = None
    delay: Annotated[
        Percentiles, Meta(description="from the sender's time stamp to the arrival, by two clocks")
    ] = Percentiles()
    negative_delays: Annotated[
        int | None, Meta(description="stamped later than they arrived; in no distribution")
    ] = None


class VerdictSummary(msgspec.Struct, frozen=True, kw_only=True):
    """The verdict; all fields are null in the summary of a run that was killed before it had one."""

    outcome: Outcome | None = None
    valid: bool | None = None
    exit_code: int | None = None
    reasons: list[str] | None = None
    warnings: list[str] | None = None
    stopped_by: str | None = None
    judgements: list[Judgement] | None = None
    sentence: Annotated[
        str | None, Meta(description="the outcome and its cause: the first sentence of every report")
    ] = None


class TroubleCount(msgspec.Struct, frozen=True, kw_only=True):
    """One kind of connection failure, and how often it occurred."""

    step: Step
    kind: str
    blame: Blame
    count: int
    by_faults: Annotated[
        int, Meta(description="of these, how many faults of squall's own proxies did, at least; by count")
    ] = 0
    by_faults_most: Annotated[
        int, Meta(description="and at most; where that is more, the proxies' log does not settle it")
    ] = 0
    said: Annotated[
        dict[str, int],
        Meta(
            description="what the service said about it, with how often: the reason of a close frame, a refusal's text"
        ),
    ] = {}


class Throughput(msgspec.Struct, frozen=True, kw_only=True):
    """Per second of sending: from the first second with a sent message to the last."""

    sending_s: float | None = None
    sent_per_s: float | None = None
    delivered_per_s: float | None = None
    messages_received: int | None = None
    bytes_sent: int | None = None
    bytes_received: int | None = None


class PhaseSummary(msgspec.Struct, frozen=True, kw_only=True):
    """A phase: its times, its plan, and the held connections."""

    name: str
    kind: PhaseKind
    words: str
    start_s: float
    end_s: float | None
    level_start: int
    level_end: int
    held_mean: float | None = None
    held_min: int | None = None
    held_max: int | None = None
    peak_latency_ms: float | None = None
    delivery: Delivery = Delivery()
    held_last: Annotated[int | None, Meta(description="held at the end of its last second")] = None
    adaptive: Annotated[bool, Meta(description="it grew as fast as the target took it")] = False
    frozen_level: Annotated[
        int | None, Meta(description="the level at which an adaptive ramp was frozen; null: it never was")
    ] = None
    frozen_s: Annotated[float | None, Meta(description="when that was, from the start of the run")] = None
    frozen_why: str = ""


class PopulationSummary(msgspec.Struct, frozen=True, kw_only=True):
    """The figures of one population."""

    delivery: Delivery
    latency: Latency
    connections: Connections
    push: Push = Push()


class PlaceSummary(msgspec.Struct, frozen=True, kw_only=True):
    """An entry point and the node that answered there; a failed attempt's node is empty."""

    entry_point: str
    node: str
    established: int
    failed: int
    dropped: int
    delivered: int
    lost: int
    response_p99_ms: float | None


class Workers(msgspec.Struct, frozen=True, kw_only=True):
    """The load generator itself, as measured by itself."""

    count: int | None = None
    lost: list[int] | None = None
    rss_max_bytes: Annotated[int | None, Meta(description="highest sum over all workers")] = None
    cpu_s: float | None = None
    loop_lag_max_ms: float | None = None
    silence_max_ms: Annotated[
        float | None, Meta(description="longest time in which nothing arrived on any connection of a worker")
    ] = None
    silence_start_s: float | None = None


class ResourceFigure(msgspec.Struct, frozen=True, kw_only=True):
    """One figure of a watched machine over a phase or the run: mean over time, and maximum."""

    average: float | None = None
    peak: float | None = None
    looks: Annotated[int, Meta(description="number of samples")] = 0


class SourceSummary(msgspec.Struct, frozen=True, kw_only=True):
    """One watched machine: the target, one of its nodes, squall itself, or the host."""

    role: Role
    looks: int
    problems: Annotated[int, Meta(description="samples that failed or were incomplete")] = 0
    last_problem: str | None = None
    run: Annotated[dict[str, ResourceFigure], Meta(description="the whole run, by figure")] = {}
    sustained: Annotated[dict[str, ResourceFigure], Meta(description="the sustained phases, by figure")] = {}
    phases: Annotated[
        dict[str, dict[str, ResourceFigure]], Meta(description="by the name of a phase, and figure")
    ] = {}


class Faults(msgspec.Struct, frozen=True, kw_only=True):
    """What the faults of a run did, and how it was handled; null if there were none, or it was not measured."""

    recoveries: Annotated[
        list[Recovery], Meta(description="of faults with a window: how long until all was as before")
    ] = []
    failovers: Annotated[
        list[Failover], Meta(description="of faults of nodes: what clients saw, and when service was back")
    ] = []
    server_delay_handling: Annotated[
        float | None,
        Meta(description="share of the messages held by a fault that ended acknowledged once, at least"),
    ] = None
    client_timeout_handling: Annotated[
        float | None,
        Meta(description="share of the sessions that fell silent of which nothing was missing afterwards"),
    ] = None
    struck: Annotated[dict[str, int], Meta(description="sessions affected, by the fault's name")] = {}
    missed: Annotated[
        dict[str, int], Meta(description="sessions that were not connected when the fault was due")
    ] = {}
    not_sent: Annotated[
        int | None, Meta(description="messages that a fault of squall's own sessions kept from being sent")
    ] = None
    reconciliation: Annotated[
        Reconciliation | None, Meta(description="which fault explains what went wrong, and what none does")
    ] = None


class ActionSummary(msgspec.Struct, frozen=True, kw_only=True):
    """The asks, or the actions, of one name: count = succeeded + late + wrong + failed (unanswered) + interrupted."""

    count: int = 0
    succeeded: int = 0
    late: int = 0
    wrong: int = 0
    failed: int = 0
    interrupted: int = 0
    response: Percentiles = Percentiles()
    service: Percentiles = Percentiles()


class UsersSummary(msgspec.Struct, frozen=True, kw_only=True):
    """What users did, by name; empty in a run without users."""

    asks: dict[str, ActionSummary] = {}
    actions: dict[str, ActionSummary] = {}
    problems: list[UserProblem] = []


class Summary(msgspec.Struct, frozen=True, kw_only=True):
    """The figures of a run. Latency is that of the hold after its warm-up, or of all phases if there is no hold."""

    format_version: int
    run_id: str
    name: str
    squall_version: str
    started_wall_ns: int
    seed: int
    test_environment: Annotated[str, Meta(description="the scenario's label; empty where it has none")]
    duration_s: float | None
    delivery: Delivery
    delivery_by_type: dict[str, Delivery]
    latency: Latency
    connections: Connections
    verdict: VerdictSummary
    latency_phases: list[str]
    latency_by_type: dict[str, Latency]
    latency_by_phase: dict[str, Latency]
    peak_latency_ms: Annotated[
        float | None,
        Meta(description="highest p99 of response over windows of at least a second and 1,000 responses"),
    ]
    delivery_success: DeliverySuccess
    not_sent: NotSent
    reordering: Reordering
    window_exceeded: Annotated[
        int | None, Meta(description="how often more than 4,096 messages of a stream were missing at once")
    ]
    service_unmeasured: int | None
    foreign: int | None
    invalid_utf8: Annotated[
        int | None,
        Meta(
            description="text messages with invalid UTF-8: counted as corrupted, the connection kept where RFC 6455"
            " would close it with 1007"
        ),
    ]
    events_complete: Annotated[
        bool,
        Meta(description="false where a worker died or was killed: events after its last report are missing"),
    ]
    evidence: Annotated[
        str | None,
        Meta(
            description="what delivered means: reply (the echo itself, or the reply to a request), acknowledgement"
            " (of the service, and no more) or receiver (a connection of squall's got the message); where populations"
            " differ, all of them, as in 'receiver and reply'; null: nothing was to be sent"
        ),
    ]
    connect: Connect
    ping: Percentiles
    session_duration: Percentiles
    errors: list[TroubleCount]
    close_codes: dict[str, int]
    throughput: Throughput
    phases: list[PhaseSummary]
    populations: dict[str, PopulationSummary]
    places: list[PlaceSummary]
    workers: Workers
    stability: StabilitySummary = StabilitySummary()
    alerts: list[Alert] = []
    alert_counts: dict[str, int] = {}
    reconnect: Annotated[
        Percentiles, Meta(description="from a drop to the accepted upgrade that replaced it")
    ] = Percentiles()
    outages: Annotated[
        list[Outage], Meta(description="drops of a tenth of the connections held, or more, in one second")
    ] = []
    outages_more: Annotated[int, Meta(description="outages past those that are kept one by one")] = 0
    resources: Annotated[
        dict[str, SourceSummary],
        Meta(description="by source; the target is in it only where it was watched"),
    ] = {}
    push: Push = Push()
    misfits: Annotated[dict[str, int], Meta(description="counts of unmatched messages, by reason")] = {}
    ordering: Ordering = Ordering()
    ordering_by_type: dict[str, Ordering] = {}
    acknowledgements: Acknowledgements = Acknowledgements()
    faults: Faults = Faults()
    worst_streams: Annotated[
        list[WorstStream],
        Meta(description="the 100 with the most missing, then duplicated and reordered messages"),
    ] = []
    sent_badly: SentBadly = SentBadly()
    growth: Annotated[
        list[Growth] | None,
        Meta(description="the trends in holds of an hour or more; empty: too short to tell"),
    ] = None
    counters: Annotated[
        dict[str, int | None],
        Meta(description="every counter of the whole run by the name of its metric; null is not measured"),
    ] = {}
    users: UsersSummary = UsersSummary()


_OF_COUNTERS: Final = (Delivery, Acknowledgements, Connections, Connect, Latency, Throughput)
"""The sections whose keys are counters, by the names that these have in the table."""


def summary_schema() -> dict[str, Any]:
    """The JSON Schema of summary.json: every key is always present; of counters the table says what they are."""
    from squall.metrics.cell_totals import DERIVED  # loads numpy, which a help text must not wait for

    schema = msgspec.json.schema(Summary)
    for section in _OF_COUNTERS:
        for name, row in (CONNECTIONS | MESSAGES | DERIVED).items():
            if name in section.__struct_fields__:
                property_schema = schema["$defs"][section.__name__]["properties"][name]
                only_seen = "; null where only acknowledgements are seen" if row.by_receiver else ""
                property_schema.setdefault("description", row.help + only_seen)
    for definition in schema["$defs"].values():
        definition["required"] = list(definition["properties"])
        definition["description"] = " ".join(definition["description"].split())
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "The summary of a run of squall",
        **schema,
    }
