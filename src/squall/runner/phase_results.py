"""The results of the Python API's operations, one for each phase, computed from the run's totals. Pure.

All figures refer to one phase: for connections, what happened during it; for messages, what was intended in it. None is
not measured.

- **final_connection_count**: held at the first report at or after the phase's end.
- **overall_success_rate**: established / attempted, each try counted.
- **average_connection_time**: the mean connect_time. **time_to_target**: from the phase's start to the first
  report that shows the level held, so to a second; None where it was not reached.
- **peak_latency**: the highest p99 of response_time over windows of at least a second and 1,000 responses; in a ramp
  without messages, the p99 of connect_time (`peak_latency_of` says which).
- **message_delivery_success**: from delivered / sent to (sent − lost) / sent. It is provisional: messages that were in
  flight when the phase ended may get their outcome later; `LoadTester.result` has the final figures.
- **connection_stability_score**: connection time held / planned.
- **stability_checks**: those of the phase, in order, as `squall.findings.stability` defines them.
- **graceful_disconnections**: planned closes answered by a close frame / planned closes. The others are
  `connections_forced`; of these `forced_disconnections` lists the first of each second, 200 a worker and 500 in all.
- **system_resource_utilization**: the target's memory and CPU usage, as shares of their limits
  (`squall.metrics.resources`); None if they were not watched.
- **resource_cleanup_success**: no connection, descriptor, task or worker process was left at the end. For squall the
  workers count (`resources_left_at_squall`). For the target (`resources_left_at_target`) the socket table counts if it
  listens on this machine, else the descriptors of its Prometheus endpoint, if that is watched; otherwise it is not
  measured.

**The phases of a `PerformanceMonitor`'s report.** Names are compared without case, dashes and spaces: first with the
phases' own names, then with the kinds `ramp-up`, `sustained-load` (every held level) and `ramp-down` (including the one at
the end of the block). Several phases may match one name. A kind of phase that did not take place is in `phases_missing`; an
unknown name is an error. Alerts are those that were active in these phases.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final, Literal

import msgspec

from squall.errors import PlanError
from squall.findings.advice import Recommendation
from squall.metrics.resources import Utilization
from squall.metrics.totals import Selection, Totals
from squall.record.failures import Blame, Step
from squall.record.findings import Alert
from squall.record.run import Freeze, Phase, PhaseKind
from squall.record.verdicts import CleanupResult, DeliverySuccess, StabilityCheck
from squall.runner.settings import AlertThresholds
from squall.statistics.estimates import milliseconds, ratio


class PhaseError(msgspec.Struct, frozen=True):
    """How often connections failed in one way: at which step, how, and who caused it."""

    step: Step
    kind: str
    blame: Blame
    count: int


class ForcedDisconnection(msgspec.Struct, frozen=True, kw_only=True):
    """A planned close without a close frame in answer: of which connection, when, and how it ended instead."""

    connection: int
    """Its session's number."""
    at_s: float
    """Seconds since the start of the run."""
    reason: str


class RampAccount(msgspec.Struct, frozen=True, kw_only=True):
    """How an adaptive ramp went: where it was frozen, and what slowed it."""

    freeze: Freeze | None = None
    intervals_slow: int = 0
    callback_calls: int = 0
    callback_intervals_skipped: int = 0


class PhaseResult(msgspec.Struct, frozen=True, kw_only=True):
    """What the results of all phases have."""

    phase: str
    duration_s: float
    errors: tuple[PhaseError, ...]
    """The most frequent first."""
    stopped_by: str
    """What ended the run in this phase; empty if nothing did."""


class RampUpResult(PhaseResult, frozen=True, kw_only=True):
    """The result of a ramp up."""

    target_connections: int
    final_connection_count: int | None
    overall_success_rate: float | None
    average_connection_time_ms: float | None
    connection_time_p99_ms: float | None
    peak_latency_ms: float | None
    peak_latency_of: Literal["response_time", "connect_time"] | None
    average_latency_ms: float | None
    time_to_target_s: float | None
    connections_attempted: int
    connections_established: int
    connections_failed: int
    connections_dropped: int
    frozen_at_connections: int | None = None
    """The level at which conditions or a callback froze the ramp; None if it reached its target."""
    frozen_after_s: float | None = None
    """When that was, from the start of the phase."""
    frozen_why: str = ""
    intervals_slow: int = 0
    """Intervals that halved the growth of the ramp."""
    callback_calls: int = 0
    callback_intervals_skipped: int = 0
    """Intervals that ended while the callback was still busy with an earlier one."""


class SustainedLoadResult(PhaseResult, frozen=True, kw_only=True):
    """The result of a held level. The message figures are provisional."""

    average_active_connections: float | None
    active_connections_min: int | None
    active_connections_max: int | None
    average_message_latency_ms: float | None
    message_latency_p50_ms: float | None
    message_latency_p95_ms: float | None
    message_latency_p99_ms: float | None
    peak_latency_ms: float | None
    message_delivery_success: DeliverySuccess | None
    connection_stability_score: float | None
    connection_drops: int
    messages_intended: int
    messages_sent: int
    messages_not_sent: int
    messages_delivered: int
    messages_lost: int
    messages_unknown: int
    messages_under_way: int
    messages_duplicated: int
    messages_reordered: int
    messages_corrupted: int
    system_resource_utilization: Utilization
    stability_checks: tuple[StabilityCheck, ...]
    stability_checks_failed: int


class RampDownResult(PhaseResult, frozen=True, kw_only=True):
    """The result of a ramp down."""

    graceful_disconnections: float | None
    connections_closed: int
    connections_forced: int
    forced_disconnections: tuple[ForcedDisconnection, ...]
    connections_dropped: int
    final_active_connections: int | None
    resource_cleanup_success: bool | None
    resources_left_at_squall: int | None
    resources_left_at_target: int | None


class PhaseFigures:
    """The figures of one phase, from the totals of its run."""

    def __init__(self, totals: Totals, phase: Phase) -> None:
        self.selection = Selection(phases=frozenset((phase.id,)))
        self.connections, self.messages = totals.connections(self.selection), totals.messages(self.selection)
        self.level = totals.level(self.selection)
        self.peak_ms = milliseconds(totals.peak_ns(self.selection))
        self.utilization = totals.resources.utilization(self.selection.phases)
        success = self.messages.delivery_success
        self.success = None if success is None else DeliverySuccess(*success)

    def counters(self, kind: type[msgspec.Struct]) -> dict[str, Any]:
        """The counters among the fields of a result: `messages_lost` is `lost` of the messages."""
        return {
            field: getattr(counted, name)
            for group, counted in (("connections", self.connections), ("messages", self.messages))
            for field in kind.__struct_fields__
            if hasattr(counted, name := field.removeprefix(f"{group}_")) and name != field
        }

    def result(
        self, kind: type[PhaseResult], phase: Phase, duration_s: float, stopped_by: str
    ) -> dict[str, Any]:
        """The counters, and the fields that all results have."""
        errors = [
            PhaseError(failure.step, failure.kind, failure.blame, count)
            for failure, count in self.connections.troubles.items()
        ]
        return {
            "phase": phase.name,
            "duration_s": duration_s,
            "errors": tuple(sorted(errors, key=lambda each: (-each.count, each.step, each.kind, each.blame))),
            "stopped_by": stopped_by,
            **self.counters(kind),
        }


def ramp_up_result(
    totals: Totals,
    phase: Phase,
    *,
    duration_s: float,
    reached_s: float | None,
    stopped_by: str,
    account: RampAccount | None = None,
) -> RampUpResult:
    """The result of a ramp up, from complete totals; `account` for an adaptive one."""
    account = account or RampAccount()
    freeze, figures = account.freeze, PhaseFigures(totals, phase)
    connect = figures.connections.connect
    connect_p99_ms = milliseconds(connect.quantile_ns(0.99))
    peak_ms = figures.peak_ms
    peak_of: Literal["response_time", "connect_time"] = "response_time"
    if peak_ms is None:
        peak_ms, peak_of = connect_p99_ms, "connect_time"
    return RampUpResult(
        target_connections=phase.level_end,
        final_connection_count=totals.level().last,
        overall_success_rate=ratio(figures.connections.established, figures.connections.attempted),
        average_connection_time_ms=milliseconds(connect.mean_ns),
        connection_time_p99_ms=connect_p99_ms,
        peak_latency_ms=peak_ms,
        peak_latency_of=None if peak_ms is None else peak_of,
        average_latency_ms=milliseconds(figures.messages.response.mean_ns),
        time_to_target_s=reached_s,
        frozen_at_connections=None if freeze is None else freeze.level,
        frozen_after_s=None if freeze is None else (freeze.at_ns - phase.start_ns) / 1e9,
        frozen_why="" if freeze is None else freeze.why,
        intervals_slow=account.intervals_slow,
        callback_calls=account.callback_calls,
        callback_intervals_skipped=account.callback_intervals_skipped,
        **figures.result(RampUpResult, phase, duration_s, stopped_by),
    )


def sustained_load_result(
    totals: Totals, phase: Phase, *, duration_s: float, stopped_by: str
) -> SustainedLoadResult:
    """The result of a held level, from totals that lack only outcomes still to come."""
    figures, checks = PhaseFigures(totals, phase), totals.checks.of([phase])
    level, messages = figures.level, figures.messages
    p50_ns, p95_ns, p99_ns = messages.response.quantiles_ns(0.50, 0.95, 0.99)
    return SustainedLoadResult(
        average_active_connections=level.mean,
        active_connections_min=level.least,
        active_connections_max=level.most,
        average_message_latency_ms=milliseconds(messages.response.mean_ns),
        message_latency_p50_ms=milliseconds(p50_ns),
        message_latency_p95_ms=milliseconds(p95_ns),
        message_latency_p99_ms=milliseconds(p99_ns),
        peak_latency_ms=figures.peak_ms,
        message_delivery_success=figures.success,
        connection_stability_score=ratio(level.held_of_planned_ns, level.planned_ns),
        connection_drops=figures.connections.dropped,
        messages_under_way=messages.unsettled,
        messages_corrupted=messages.corrupted_body + figures.connections.corrupted_header,
        system_resource_utilization=figures.utilization,
        stability_checks=checks,
        stability_checks_failed=sum(not check.passed for check in checks),
        **figures.result(SustainedLoadResult, phase, duration_s, stopped_by),
    )


def ramp_down_result(
    totals: Totals, phase: Phase, *, duration_s: float, left: CleanupResult, stopped_by: str
) -> RampDownResult:
    """The result of a ramp down. `left` is unknown until all sessions have ended."""
    figures = PhaseFigures(totals, phase)
    connections = figures.connections
    until_ns = totals.last_at_ns if phase.end_ns is None else phase.end_ns
    return RampDownResult(
        graceful_disconnections=ratio(connections.graceful, connections.closed),
        connections_forced=connections.closed - connections.graceful,
        forced_disconnections=tuple(
            ForcedDisconnection(connection=event.stream, at_s=event.at_ns / 1e9, reason=event.text)
            for event in totals.forced
            if phase.start_ns <= event.at_ns <= until_ns
        ),
        final_active_connections=totals.level().last,
        resource_cleanup_success=left.none_left,
        resources_left_at_squall=left.at_squall,
        resources_left_at_target=left.at_target,
        **figures.result(RampDownResult, phase, duration_s, stopped_by),
    )


# --- the report of a PerformanceMonitor ---


_NS: Final = 1_000_000_000
_KINDS: Final[dict[str, tuple[PhaseKind, ...]]] = {
    "ramp_up": ("ramp_up",),
    "sustained_load": ("sustained",),
    "ramp_down": ("ramp_down", "end"),
}


class RecordedMetrics(msgspec.Struct, frozen=True, kw_only=True):
    """The figures of one call of `record_metrics`. Latency in milliseconds, usages from 0 to 1, timestamp in seconds."""

    timestamp: float
    active_connections: int | None
    connection_rate: float | None
    latency: float | None
    errors: int | None
    memory_usage: float | None
    cpu_usage: float | None


class PhaseReport(msgspec.Struct, frozen=True, kw_only=True):
    """One phase in figures; times in milliseconds, unless the name says otherwise."""

    name: str
    kind: PhaseKind
    start_s: float
    end_s: float | None
    active_connections_mean: float | None
    active_connections_max: int | None
    connections_established: int
    connections_failed: int
    connections_dropped: int
    average_connection_time_ms: float | None
    average_latency_ms: float | None
    latency_p95_ms: float | None
    latency_p99_ms: float | None
    peak_latency_ms: float | None
    messages_sent: int
    messages_delivered: int
    messages_per_second: float | None
    """Delivered."""
    message_delivery_success: DeliverySuccess | None
    system_resource_utilization: Utilization
    stability_checks: int
    stability_checks_failed: int
    alerts: int


class PerformanceReport(msgspec.Struct, frozen=True, kw_only=True):
    """The report of a monitor."""

    metrics_interval_s: float
    alert_thresholds: AlertThresholds
    phases: tuple[PhaseReport, ...]
    phases_missing: tuple[str, ...]
    """Kinds of phases that were requested and did not take place."""
    alerts: tuple[Alert, ...]
    recorded: tuple[RecordedMetrics, ...]
    """The latest records, in order."""
    recorded_left_out: int
    """How many earlier records were discarded."""
    outcome: str | None
    """From the verdict; None while the run goes on, and without a run."""
    graphs: dict[str, str]
    """SVG files by name; empty if they were not requested or nothing was measured."""
    recommendations: tuple[Recommendation, ...] | None
    """None if they were not requested; an empty list means that there are none."""


def phases_named(names: Iterable[str], phases: Sequence[Phase]) -> tuple[tuple[Phase, ...], tuple[str, ...]]:
    """The phases with these names, in order of time, and the kinds that did not take place.

    Raises:
        PlanError: no phase, and no kind of phase, has this name.
    """
    named: dict[int, Phase] = {}
    missing = []
    for name in names:
        plain = _plain(name)
        answering = [each for each in phases if _plain(each.name) == plain]
        kinds = _KINDS.get(plain)
        if kinds is not None:
            answering = answering or [each for each in phases if each.kind in kinds]
            if not answering:
                missing.append(name)
        elif not answering:
            known = dict.fromkeys(
                [*(each.replace("_", "-") for each in _KINDS), *(each.name for each in phases)]
            )
            raise PlanError(f"no phase is called {name!r}", hint=f"there are {', '.join(known)}")
        named |= {each.id: each for each in answering}
    return tuple(each for each in phases if each.id in named), tuple(missing)


def alerts_in(alerts: Iterable[Alert], phases: Iterable[Phase]) -> tuple[Alert, ...]:
    """The alerts that were active at some time of these phases."""
    spans = [
        (phase.start_ns / _NS, float("inf") if phase.end_ns is None else phase.end_ns / _NS)
        for phase in phases
    ]
    return tuple(
        alert
        for alert in alerts
        if any(
            alert.raised_s <= end_s and (alert.cleared_s is None or alert.cleared_s > start_s)
            for start_s, end_s in spans
        )
    )


def phase_report(totals: Totals, phase: Phase) -> PhaseReport:
    """One phase in figures."""
    figures, checks = PhaseFigures(totals, phase), totals.checks.of([phase])
    level, messages, length_s = figures.level, figures.messages, totals.length_s(figures.selection)
    p95_ns, p99_ns = messages.response.quantiles_ns(0.95, 0.99)
    return PhaseReport(
        name=phase.name,
        kind=phase.kind,
        start_s=phase.start_ns / _NS,
        end_s=None if phase.end_ns is None else phase.end_ns / _NS,
        active_connections_mean=level.mean,
        active_connections_max=level.most,
        average_connection_time_ms=milliseconds(figures.connections.connect.mean_ns),
        average_latency_ms=milliseconds(messages.response.mean_ns),
        latency_p95_ms=milliseconds(p95_ns),
        latency_p99_ms=milliseconds(p99_ns),
        peak_latency_ms=figures.peak_ms,
        messages_per_second=messages.delivered / length_s if length_s else None,
        message_delivery_success=figures.success,
        system_resource_utilization=figures.utilization,
        stability_checks=len(checks),
        stability_checks_failed=sum(not check.passed for check in checks),
        alerts=len(alerts_in(totals.alerts.kept, [phase])),
        **figures.counters(PhaseReport),
    )


def _plain(name: str) -> str:
    return name.strip().lower().replace("-", "_").replace(" ", "_")
