"""The steps of a failover test as single calls of a `LoadTester`, for tests that do something of their own between them.

    async with LoadTester(urls, cluster={"by": "docker", "nodes": ["chat-1", "chat-2", "chat-3"]}) as tester:
        baseline = await tester.establish_baseline_load(connections=1000, messages_per_second=500)
        failure = await tester.inject_failure(failure_type="sudden_termination")
        seen = await tester.monitor_failover(start_time=failure.timestamp, monitoring_duration="2m")
        recovery = await tester.validate_recovery(
            baseline_metrics=baseline.metrics, post_failover_metrics=seen.final_metrics
        )

The load goes on from the first call until the block ends, which heals the nodes. Times in results are milliseconds, but for
`timestamp`, which is seconds since the start of the run. None is not measured.
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Literal

import msgspec

from squall.cluster.plan import node_findings
from squall.errors import PlanError
from squall.faults.node import is_node_fault
from squall.findings.advice import Recommendation
from squall.findings.failover import BEFORE_S, WATCHED_MAX_S, Failovers, is_back
from squall.findings.outages import served_in
from squall.live.base import LiveView
from squall.metrics.totals import Totals
from squall.record.findings import SHARE, STEADY_S, Failover, ServiceLevel
from squall.record.snapshots import FAULT, Event, Interval
from squall.reports.document import Column, Report, Section, Sentences, markdown_of, table_of
from squall.runner.active import ActiveRun
from squall.runner.plan import PlannedPhase, plan_phase
from squall.runner.ramps import constant_profile
from squall.runner.settings import Duration
from squall.scenario.models import Scenario
from squall.series.base import as_settings, ramps, seconds
from squall.series.failover import (
    FailoverResult,
    FailureResult,
    FailureType,
    RecoveryResult,
    ValidationResult,
    fault_of,
)
from squall.series.failover import recommendations as advice_on
from squall.statistics.estimates import milliseconds, ratio
from squall.statistics.formatting import milliseconds as shown_ms
from squall.statistics.formatting import percent
from squall.verdict.failover import REPLACED
from squall.verdict.integrity import judge_integrity

METRICS: Final = (
    "active_connections",
    "connection_establishment_rate",
    "message_delivery_rate",
    "error_rate",
    "response_time",
)
"""What `monitor_failover` can record of each second: the fields of `ServiceMetrics`."""


class ServiceMetrics(msgspec.Struct, frozen=True, kw_only=True):
    """What clients got in a second, or on average over some."""

    active_connections: float
    connection_establishment_rate: float
    """New connections per second."""
    message_delivery_rate: float | None
    """Delivered / due."""
    error_rate: float | None
    """Connects and messages that failed / connects and messages tried."""
    response_time: float | None
    """The p95."""

    @property
    def level(self) -> ServiceLevel:
        """The same, to be compared."""
        return ServiceLevel(
            connections=self.active_connections,
            delivered_hz=self.message_delivery_rate or 0.0,
            response_p95_ms=self.response_time,
        )


class BaselineLoad(msgspec.Struct, frozen=True, kw_only=True):
    """The load before anything fails."""

    connections: int
    metrics: ServiceMetrics


class FailureInjection(msgspec.Struct, frozen=True, kw_only=True):
    """A failure that was caused. `timestamp` is when it was ordered."""

    scenario: str
    failure_type: FailureType
    affected_nodes: tuple[str, ...]
    successful: bool
    """Whether the nodes were seen to be down; without a check, whether the commands succeeded."""
    timestamp: float


class FailoverMonitoring(msgspec.Struct, frozen=True, kw_only=True):
    """What clients saw of a failure; `squall.findings.failover` explains the figures."""

    failure_detection_time: float | None
    total_recovery_time: float | None
    peak_connection_loss: float | None
    final_metrics: ServiceMetrics
    """Of the last 10 s."""
    metrics: dict[str, tuple[float | None, ...]]
    """Of each second since `start_time`."""


class RecoveryValidation(msgspec.Struct, frozen=True, kw_only=True):
    """Whether service is as before."""

    service_restored: bool
    """Connections and deliveries."""
    performance_within_bounds: bool
    """These, and the response time."""
    data_integrity_maintained: bool | None
    message_loss_rate: float | None
    """Lost / sent."""
    message_unknown_rate: float | None
    """Without a known outcome / sent."""


class FailoverScenarioResult(msgspec.Struct, frozen=True, kw_only=True):
    """What a test of one's own found in a scenario, for `generate_failover_report`."""

    scenario: str
    failure: FailureResult
    recovery: RecoveryResult
    validation: ValidationResult


class FailoverReport(msgspec.Struct, frozen=True, kw_only=True):
    """The report on several scenarios."""

    scenarios_passed: int
    scenarios: tuple[FailoverScenarioResult, ...]
    recommendations: tuple[Recommendation, ...]
    markdown: str
    """The same to read."""


class _Second(msgspec.Struct, frozen=True):
    end_s: float
    metrics: ServiceMetrics


class _Recorder(LiveView):
    """Keeps what clients got in each second, and which nodes are down."""

    def __init__(self, totals: Totals) -> None:
        self._totals = totals
        self._since_ns = totals.last_at_ns
        self.seconds: deque[_Second] = deque(maxlen=WATCHED_MAX_S)
        self.down: set[tuple[str, str]] = set()
        """Each failure with a node that it has broken."""
        self.news = asyncio.Event()
        """A node is down."""

    def accept(self, interval: Interval) -> None:
        """Add a second."""
        length_s = (interval.at_ns - self._since_ns) / 1e9
        self._since_ns = interval.at_ns
        if length_s <= 0:
            return
        delivered, response = served_in(interval, self._totals)
        due = sum(cell.intended for cell in interval.messages)
        tried = sum(cell.attempted for cell in interval.connections)
        failed = sum(cell.failed for cell in interval.connections)
        failed += sum(cell.not_sent + cell.lost for cell in interval.messages)
        metrics = ServiceMetrics(
            active_connections=interval.held,
            connection_establishment_rate=sum(cell.established for cell in interval.connections) / length_s,
            message_delivery_rate=ratio(delivered, due),
            error_rate=ratio(failed, tried + due),
            response_time=milliseconds(response.quantile_ns(0.95)),
        )
        self.seconds.append(_Second(interval.at_ns / 1e9, metrics))

    def happened(self, event: Event) -> None:
        """Remember a node that is down."""
        if event.kind in (FAULT, "node_down"):
            self.down.add((event.name, event.node))
            self.news.set()


class FailoverSteps(ABC):
    """See the module. A `LoadTester` is one."""

    _recorder: _Recorder | None = None
    _scenario: Scenario
    _run: ActiveRun | None
    _has_traffic: bool

    @abstractmethod
    async def execute_ramp_up(self, *, target_connections: int | None = None) -> Any:
        """Raise the level."""

    @abstractmethod
    def _with(self, chosen: Mapping[str, Any]) -> Scenario: ...

    @abstractmethod
    def _sending(self, planned: PlannedPhase) -> PlannedPhase: ...

    async def establish_baseline_load(
        self,
        *,
        connections: int | None = None,
        messages_per_second: float | None = None,
        cluster: Mapping[str, Any] | None = None,
        duration: Duration = BEFORE_S,
    ) -> BaselineLoad:
        """Connect, send, and measure how service is before anything fails.

        Args:
            connections: held at once; `max_connections` by default.
            messages_per_second: over all connections; the tester's own traffic by default.
            cluster: the nodes and what runs them, as the setting `cluster` of a scenario.
            duration: how long to measure, 3 s at least.

        Raises:
            PlanError: the run has begun already, or an argument is invalid.
        """
        if self._run is not None:
            raise PlanError("establish_baseline_load is the first call of a run")
        duration_s = seconds("duration", duration)
        if duration_s < 3:
            raise PlanError(f"duration is {duration_s} s: a baseline needs 3 s at least")
        level = self._scenario.load.connections if connections is None else connections
        self._settle(level, messages_per_second, cluster)
        await self.execute_ramp_up(target_connections=level)
        run = self._under_way()
        self._recorder = _Recorder(run.totals)
        run.recording.views.append(self._recorder)
        planned = plan_phase(
            self._scenario, "failover", "sustained", constant_profile(level, 0.0), before=level
        )
        phase = await run.begin(self._sending(planned), open_ended=True)
        if phase is not None:
            await run.reported(phase.start_ns + round((duration_s + 1) * 1e9))
        return BaselineLoad(
            connections=level, metrics=_mean(list(self._recorder.seconds)[-round(duration_s) :])
        )

    def _settle(
        self, connections: int, messages_per_second: float | None, cluster: Mapping[str, Any] | None
    ) -> None:
        """The settings of a run in which nodes fail."""
        load = self._scenario.load
        chosen = {
            **({} if "ramp_up" in load.model_fields_set else ramps(connections)),
            "load.connections": connections,
            "load.reconnect.after_drop": True,
            "load.reconnect.silence": load.reconnect.silence or 2.0,
            "cluster": None if cluster is None else dict(cluster),
            "traffic.rate": None if messages_per_second is None else messages_per_second / connections,
            # Readiness asks that nothing drops.
            "threshold_sets": [each for each in self._scenario.threshold_sets if each != "readiness"],
        }
        self._scenario = self._with(chosen)
        if messages_per_second is not None:
            self._has_traffic = True

    async def inject_failure(
        self,
        *,
        failure_type: FailureType,
        scenario: str = "",
        affected_nodes: Sequence[str] = (),
        timing: Literal["during_peak_load"] = "during_peak_load",
        lasts: Duration | None = None,
        expected_recovery_time: Duration = 30.0,
    ) -> FailureInjection:
        """Let nodes fail, and return when they are down.

        Args:
            failure_type: how they fail.
            scenario: its name; by default that of its type.
            affected_nodes: by default what the type says: one node, the majority, the load balancer, or everything.
            timing: at once, as the load is at its peak from the baseline on; there is no other option.
            lasts: how long until the nodes are healed; by default until the block ends, for a load balancer 2 s.
            expected_recovery_time: the bound on the recovery, in the verdict of the run.

        Raises:
            PlanError: there is no baseline, or the cluster cannot have this failure.
            EnvironmentFailure: a node is not up.
        """
        if timing != "during_peak_load":
            raise PlanError(f"timing is {timing!r}; there is only during_peak_load")
        run, recorder = self._under_way(), self._recorder
        if recorder is None:
            raise PlanError("there is no baseline", hint="call establish_baseline_load first")
        name = f"{failure_type}_{len(run.plan.scenario.faults) + 1}"
        cluster = run.plan.scenario.cluster
        if cluster is None:
            raise PlanError(
                "there is no cluster", hint="name its nodes in establish_baseline_load(cluster=…)"
            )
        recovery_s = seconds("expected_recovery_time", expected_recovery_time)
        settings = fault_of(failure_type, cluster, affected_nodes, recovery_s)
        settings |= {"name": name} | ({} if lasts is None else {"for": seconds("lasts", lasts)})
        (fault,) = self._with({"faults": [settings]}).faults
        if not is_node_fault(fault):
            raise TypeError(f"{failure_type} is no fault of nodes")
        planned = run.plan.scenario.model_copy(update={"faults": (fault,)})
        if problems := [text for _, text in node_findings(planned, WATCHED_MAX_S)]:
            raise PlanError("; ".join(problems))
        ordered_s = run.now_ns() / 1e9
        await run.break_nodes(fault)
        wanted = {(name, node) for node in settings["nodes"]}
        while not run.is_over and not wanted <= recorder.down:
            recorder.news.clear()
            with suppress(TimeoutError):  # a run that has ended tells nothing more
                await asyncio.wait_for(recorder.news.wait(), 1.0)
        return FailureInjection(
            scenario=scenario or failure_type,
            failure_type=failure_type,
            affected_nodes=tuple(settings["nodes"]),
            successful=wanted <= recorder.down,
            timestamp=ordered_s,
        )

    async def monitor_failover(
        self,
        *,
        start_time: float,
        monitoring_duration: Duration = 60.0,
        metrics: Sequence[str] = METRICS,
    ) -> FailoverMonitoring:
        """Wait until service was as before for 10 s, or the time is over.

        Args:
            start_time: the `timestamp` of the failure; what happened since then counts, too.
            monitoring_duration: the longest time, from then on.
            metrics: what to record of each second.

        Raises:
            PlanError: there was no failure at that time, or there is no such metric.
        """
        if unknown := [name for name in metrics if name not in METRICS]:
            raise PlanError(f"there is no metric {unknown[0]!r}", hint=f"there are {', '.join(METRICS)}")
        run, recorder = self._under_way(), self._recorder
        until_ns = round((start_time + seconds("monitoring_duration", monitoring_duration)) * 1e9)
        seen = None  # it is known with the next report
        while (seen is None or seen.recovery_s is None) and run.now_ns() < until_ns and not run.is_over:
            await run.recording.next_interval(1.0)
            seen = _failover_since(run.totals, start_time)
        if recorder is None or seen is None:
            raise PlanError("no failure was injected since start_time")
        since = [each.metrics for each in recorder.seconds if each.end_s > start_time]
        return FailoverMonitoring(
            failure_detection_time=_ms(seen.detection_s),
            total_recovery_time=_ms(seen.recovery_s),
            peak_connection_loss=seen.missing_most,
            final_metrics=_mean(list(recorder.seconds)[-STEADY_S:]),
            metrics={name: tuple(getattr(each, name) for each in since) for name in metrics},
        )

    async def validate_recovery(
        self,
        *,
        baseline_metrics: ServiceMetrics,
        post_failover_metrics: ServiceMetrics,
        acceptable_deviation: float = SHARE,
    ) -> RecoveryValidation:
        """Compare service with that before the failure, and check the messages of the run so far.

        Args:
            baseline_metrics: those of `establish_baseline_load`.
            post_failover_metrics: the `final_metrics` of `monitor_failover`.
            acceptable_deviation: the share by which a figure may be worse; a response time always by 5 ms.
        """
        run = self._under_way()
        await run.reported(run.now_ns())
        before, after = baseline_metrics.level, post_failover_metrics.level
        untimed = msgspec.structs.replace(after, response_p95_ms=None)
        messages = run.totals.messages()
        kept = [
            each.truth for each in judge_integrity(run.plan.scenario, run.totals) if each.name not in REPLACED
        ]
        return RecoveryValidation(
            service_restored=is_back(untimed, before, acceptable_deviation),
            performance_within_bounds=is_back(after, before, acceptable_deviation),
            data_integrity_maintained=False if "failed" in kept else None if "unknown" in kept else True,
            message_loss_rate=ratio(messages.lost, messages.sent),
            message_unknown_rate=ratio(messages.unknown, messages.sent),
        )

    @staticmethod
    async def generate_failover_report(
        *,
        scenarios: Sequence[FailoverResult | FailoverScenarioResult | Mapping[str, Any]],
        recommendations: bool = True,
        include_metrics: bool = True,
    ) -> FailoverReport:
        """The report on the results of several scenarios.

        Args:
            scenarios: results of `execute_failover_test`, or of a test of your own, also as mappings.
            recommendations: say what to do, with the evidence.
            include_metrics: list the figures of each scenario, and not only whether it passed.

        Raises:
            PlanError: a mapping lacks a field, or has a wrong one.
        """
        results = [
            FailoverScenarioResult(
                scenario=each.scenario,
                failure=each.failure,
                recovery=each.recovery,
                validation=each.validation,
            )
            if isinstance(each, FailoverResult)
            else as_settings(each, FailoverScenarioResult)
            for each in scenarios
        ]
        advice = tuple(advice_on(results)) if recommendations else ()
        columns = [column for column in _COLUMNS if include_metrics or column.name in ("scenario", "result")]
        passed = sum(_has_passed(each) for each in results)
        outcome = "passed" if passed == len(results) else "failed"
        report = Report(
            title="Failover Test Results",
            outcome=outcome,
            verdict=f"{outcome.upper()}: {passed} of {len(results)} scenarios passed.",
            sections=[
                Section(title="Scenarios", blocks=[table_of("Each scenario", columns, results)]),
                Section(
                    title="What to do",
                    blocks=[Sentences([f"{each.advice} ({'; '.join(each.evidence)})" for each in advice])],
                ),
            ],
        )
        return FailoverReport(
            scenarios_passed=passed,
            scenarios=tuple(results),
            recommendations=advice,
            markdown=markdown_of(report, {}),
        )

    def _under_way(self) -> ActiveRun:
        if self._run is None:
            raise PlanError("there is no run yet", hint="call establish_baseline_load first")
        return self._run


def _has_passed(each: FailoverScenarioResult) -> bool:
    """Whether everything is known to hold that the specification asks for."""
    parts = (each.failure.injection_successful, each.recovery, each.validation)
    return all(
        value is True
        for part in parts
        for value in (msgspec.structs.astuple(part) if isinstance(part, msgspec.Struct) else (part,))
    )


_COLUMNS: Final[tuple[Column[FailoverScenarioResult], ...]] = (
    Column("scenario", lambda each: each.scenario),
    Column("noticed after", lambda each: shown_ms(each.failure.detection_time)),
    Column("connections missing", lambda each: percent(each.failure.connection_loss)),
    Column("recovered after", lambda each: shown_ms(each.failure.recovery_time)),
    Column("result", lambda each: "passed" if _has_passed(each) else "failed"),
)


def _failover_since(totals: Totals, start_s: float) -> Failover | None:
    """The first failure since then."""
    return next((each for each in Failovers.of(totals).all if each.ordered_s >= start_s), None)


def _mean(found: Sequence[_Second]) -> ServiceMetrics:
    """The mean of some seconds; of the response time the median."""
    metrics = [each.metrics for each in found]
    times = sorted(each.response_time for each in metrics if each.response_time is not None)
    return ServiceMetrics(
        active_connections=_average(each.active_connections for each in metrics) or 0.0,
        connection_establishment_rate=_average(each.connection_establishment_rate for each in metrics) or 0.0,
        message_delivery_rate=_average(each.message_delivery_rate for each in metrics),
        error_rate=_average(each.error_rate for each in metrics),
        response_time=times[len(times) // 2] if times else None,
    )


def _average(values: Iterable[float | None]) -> float | None:
    known = [value for value in values if value is not None]
    return sum(known) / len(known) if known else None


def _ms(time_s: float | None) -> float | None:
    return None if time_s is None else time_s * 1000
