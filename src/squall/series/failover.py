"""The failover test: parts of a cluster fail under load, one scenario after another, and service must come back.

Each scenario holds its load, breaks nodes or load balancers, and ends once service was as before for 10 s, at the latest
after twice the time that its recovery may take. `squall.findings.failover` says how recovery is measured, and
`squall.verdict.failover` has the bounds. Messages are acknowledged, and sent again without an acknowledgement, so that
the outcome of each one is known in the end.

Without a target each scenario has a fresh bundled cluster. The clients of its last one also know the load balancer of the
backup nodes. On a cluster of the user's own only those scenarios run for which it has the nodes and the commands.
"""

from __future__ import annotations

import os
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal, Protocol

import msgspec

from squall.errors import PlanError
from squall.record.findings import SHARE, Failover, ServiceLevel
from squall.reports.document import Column, Report, Section, Sentences, table_of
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
    silence_for,
)
from squall.statistics.formatting import count, duration, milliseconds, percent

if TYPE_CHECKING:
    from squall.cluster.base import Action
    from squall.findings.advice import Recommendation
    from squall.fleet.base import Fleet
    from squall.scenario.cluster import Cluster
    from squall.scenario.models import Scenario

# --- settings ---

FailureType = Literal[
    "graceful_shutdown", "sudden_termination", "network_partition", "lb_crash", "datacenter_outage"
]

_RESTART_S: Final = 2.0
"""After how long a crashed load balancer is started again, as a process manager does it."""
TOLERANCE: Final = 1.1
"""Of the connections that may be missing."""
_BUNDLED: Final = {
    "by": "bundled",
    "nodes": ["ws-node-1", "ws-node-2", "ws-node-3"],
    "load_balancers": ["nginx-lb-primary"],
}


class FailoverScenario(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A scenario of a failover test: what fails, and how soon service must be as before; seconds, or text like "30s".

    By default the type of the failure decides what fails, and the share of the nodes that fail is the largest share of the
    connections that may be missing at one moment, with a tolerance of a tenth.
    """

    scenario: str
    failure_type: FailureType
    expected_recovery_time: float | str
    affected_nodes: tuple[str, ...] = ()
    expected_connection_loss: float | None = None


SCENARIOS: Final = (
    FailoverScenario(
        scenario="Single Node Failure", failure_type="graceful_shutdown", expected_recovery_time=30
    ),
    FailoverScenario(
        scenario="Primary Node Crash", failure_type="sudden_termination", expected_recovery_time=60
    ),
    FailoverScenario(
        scenario="Multiple Node Failure", failure_type="network_partition", expected_recovery_time=90
    ),
    FailoverScenario(scenario="Load Balancer Failure", failure_type="lb_crash", expected_recovery_time=120),
    FailoverScenario(
        scenario="Full Primary Cluster Failure", failure_type="datacenter_outage", expected_recovery_time=180
    ),
)


@dataclass(frozen=True, kw_only=True)
class _Failure:
    """A type of failure: the fault that it is, what it breaks, and why a cluster may not be able to have it."""

    fault: Action
    breaks: Callable[[Cluster], tuple[str, ...]]
    why_not: Callable[[Scenario, Cluster], str]


def _needs(nodes: int) -> Callable[[Scenario, Cluster], str]:
    """The reason why a cluster with too few nodes does not have a failure: none would be left."""
    return lambda _, cluster: (
        f"needs {nodes} nodes, and cluster.nodes has {len(cluster.nodes)}"
        if len(cluster.nodes) < nodes
        else ""
    )


def _has_balancer(_: Scenario, cluster: Cluster) -> str:
    return "" if cluster.load_balancers else "needs cluster.load_balancers"


def _has_backup(base: Scenario, _: Cluster) -> str:
    return "" if len(base.target.url) > 1 else "needs a second entry point in target.url, that of the backup"


_FAILURES: Final[dict[FailureType, _Failure]] = {
    "graceful_shutdown": _Failure(fault="stop", breaks=lambda of: of.nodes[:1], why_not=_needs(2)),
    "sudden_termination": _Failure(fault="kill", breaks=lambda of: of.nodes[:1], why_not=_needs(2)),
    "network_partition": _Failure(
        fault="isolate", breaks=lambda of: of.nodes[: len(of.nodes) // 2 + 1], why_not=_needs(3)
    ),
    "lb_crash": _Failure(fault="kill", breaks=lambda of: of.load_balancers[:1], why_not=_has_balancer),
    "datacenter_outage": _Failure(fault="kill", breaks=lambda of: of.members, why_not=_has_backup),
}


def fault_of(
    failure: FailureType, cluster: Cluster, nodes: Sequence[str], recovery_s: float
) -> dict[str, Any]:
    """A failure as a fault of a scenario; without `nodes`, its type decides what it breaks."""
    kind = _FAILURES[failure]
    found = {
        "name": failure,
        "kind": kind.fault,
        "nodes": tuple(nodes) or kind.breaks(cluster) or ("all",),
        "recovery_max": recovery_s,
    }
    return found | ({"for": _RESTART_S} if failure == "lb_crash" else {})


_BY_SCALE: Final[dict[Scale, dict[str, Any]]] = {
    "full": {"size": (10_000, 5000.0), "baseline_s": 15.0},
    "standard": {"size": (2000, 1000.0), "baseline_s": 10.0},
    "smoke": {"size": (300, 600.0), "baseline_s": 4.5},
}

# --- results ---


class FailureResult(msgspec.Struct, frozen=True, kw_only=True):
    """What the failure did, as clients saw it. Times in milliseconds; None is not measured."""

    injection_successful: bool | None
    detection_time: float | None
    recovery_time: float | None
    connection_loss: float | None
    """The largest share of the connections that was missing at one moment."""


class RecoveryResult(msgspec.Struct, frozen=True, kw_only=True):
    """Whether service was as before in the end. None is not known."""

    service_restored: bool | None
    performance_restored: bool | None
    data_integrity_maintained: bool | None
    no_message_loss: bool | None


class ValidationResult(msgspec.Struct, frozen=True, kw_only=True):
    """Whether the scenario's bounds held. None is not known."""

    recovery_within_time: bool | None
    connection_loss_acceptable: bool | None
    service_quality_maintained: bool | None


class FailoverResult(StepResult, frozen=True, kw_only=True):
    """The result of one scenario."""

    scenario: str
    failure_type: FailureType
    affected_nodes: tuple[str, ...]
    failure: FailureResult
    recovery: RecoveryResult
    validation: ValidationResult
    messages_sent: int | None = None
    messages_lost: int | None = None
    metrics: Failover | None = None
    """All figures of the failure, with the service levels before it and at the end."""

    @property
    def label(self) -> str:
        """The name of the scenario."""
        return self.scenario


class FailoverSeriesResult(SeriesResult, frozen=True, kw_only=True):
    """The result of a failover test."""

    scenarios: tuple[FailoverResult, ...]
    not_possible: dict[str, str] = msgspec.field(default_factory=dict)
    """By scenario that the cluster cannot have, the reason."""


@dataclass(frozen=True, kw_only=True)
class FailoverSeries(Series[FailoverScenario, FailoverResult, FailoverSeriesResult]):
    """The test at a scale. A scenario of the user's own has its own load, unless it is given here."""

    size: tuple[int, float]
    """Connections and messages per second of this scale."""
    baseline_s: float
    """How long the load is held before anything fails."""
    connections: int | None = None
    messages_per_second: float | None = None
    scenarios: Sequence[FailoverScenario] = SCENARIOS
    not_possible: dict[str, str] = field(default_factory=dict)
    """By scenario that the cluster cannot have, the reason; known once the steps are."""

    name = "failover"
    title = "Failover Test Results"
    called = "a failover test"
    step = "scenario"
    document = FailoverSeriesResult
    results = "scenarios"
    by_scale = _BY_SCALE
    groups: ClassVar = {"scenarios": FailoverScenario}
    refused: ClassVar = {
        "load.hold": "each scenario ends when service is back",
        "load.reconnect": "its clients always connect again",
        "faults": "the test decides what fails",
    }
    command = Command(
        about="""
    Five scenarios, each on a fresh cluster with 10,000 connections and 5,000 messages/s: a node shuts down, a node crashes,
    two of three nodes are cut off, the load balancer crashes, the whole primary cluster fails and its backup takes over.
    `--scale standard` has 2,000 connections, `--scale smoke` 300. The bounds stay the same. It needs nginx. To test your own
    cluster, give a scenario file that has a `cluster:` instead of the URL.
    """,
        example="squall failover --scale smoke",
        sizes={"connections": "connections"},
        flags="--message-rate COUNT | messages_per_second | | messages per second, over all connections",
    )

    def check(self) -> None:
        """Refuse loads without connections or messages, and unknown failures."""
        if self.peak() < 1 or self._rate_hz(self.peak()) <= 0 or not self.scenarios:
            raise PlanError("a failover test has connections, messages and scenarios")

    def peak(self) -> int:
        """All of its connections."""
        return self.size[0] if self.connections is None else self.connections

    def _rate_hz(self, connections: int) -> float:
        """Messages per second and connection."""
        size, messages_hz = self.size
        return (
            messages_hz / size if self.messages_per_second is None else self.messages_per_second / connections
        )

    @asynccontextmanager
    async def service(self, *, bundled: bool) -> AsyncIterator[dict[str, Any]]:
        """Each scenario has a cluster of its own, whose addresses are known once it is up.

        Raises:
            EnvironmentFailure: the bundled cluster needs nginx.
        """
        from squall.cluster.bundled.nginx import find_nginx

        if bundled:
            find_nginx()
        yield {"target.url": ["ws://127.0.0.1:1/", "ws://127.0.0.1:2/"]} if bundled else {}

    @asynccontextmanager
    async def surroundings(
        self, step: Step[FailoverScenario], target: Target
    ) -> AsyncIterator[dict[str, Any]]:
        """A fresh cluster for the scenario."""
        if not target.bundled:
            yield {}
            return
        from squall.cluster.bundled.client import started
        from squall.cluster.bundled.settings import ClusterSettings

        async with started(ClusterSettings(name=_cluster_name())) as cluster:
            entries = 2 if step.requested.failure_type == "datacenter_outage" else 1
            yield {"target.url": [f"{url}ack" for url in cluster.urls[:entries]]}

    def steps(self, target: Target) -> list[Step[FailoverScenario]]:
        """The scenarios that the cluster can have.

        Raises:
            PlanError: it can have none, or there is no cluster.
        """
        from squall.scenario.cluster import Cluster

        cluster = target.scenario.cluster
        if target.bundled:
            cluster = Cluster.model_validate({**_BUNDLED, "name": _cluster_name()})
        if cluster is None:
            raise PlanError(
                "a failover test breaks nodes, and there is no cluster",
                hint="name its nodes in a scenario file (cluster:), and give that instead of the URL",
            )
        found = []
        for asked in self.scenarios:
            step = self._step(asked, target, cluster)
            if why := self._why_not(asked, step, target, cluster):
                self.not_possible[asked.scenario] = why
            else:
                found.append(step)
        if not found:
            reasons = [f"  - {name}: {why}" for name, why in self.not_possible.items()]
            raise PlanError("\n".join(["the cluster can have none of the failures:", *reasons]))
        return found

    def _why_not(
        self, asked: FailoverScenario, step: Step[FailoverScenario], target: Target, cluster: Cluster
    ) -> str:
        """Why a cluster cannot have a failure; "" if it can."""
        from squall.cluster.plan import node_findings
        from squall.series.run import varied

        if why := _FAILURES[asked.failure_type].why_not(target.scenario, cluster):
            return why
        scenario = varied(target.scenario, step.settings, "the scenario")
        return "; ".join(text for _, text in node_findings(scenario, scenario.load.hold))

    def _step(self, asked: FailoverScenario, target: Target, cluster: Cluster) -> Step[FailoverScenario]:
        recovery_s = seconds("expected_recovery_time", asked.expected_recovery_time)
        loss = asked.expected_connection_loss
        fault = fault_of(asked.failure_type, cluster, asked.affected_nodes, recovery_s)
        fault["at"] = self.baseline_s
        if loss is not None:
            fault["missing_max"] = min(1.0, TOLERANCE * loss)
        settings = {
            **self._load(target),
            "load.hold": self.baseline_s + 2 * recovery_s,
            "load.end_on_recovery": True,
            "load.reconnect.after_drop": True,
            "faults": [fault],
        }
        if "policy" not in target.scenario.target.model_fields_set:
            settings["target.policy"] = "fail_over_and_stay"
        return Step(requested=asked, key=asked.failure_type, settings=settings, name=asked.scenario)

    def _load(self, target: Target) -> dict[str, Any]:
        """Connections and messages: a scenario of the user's own may say how many, and which."""
        base = target.scenario
        connections = self.peak()
        if self.connections is None and not target.bundled and "connections" in base.load.model_fields_set:
            connections = base.load.connections
        found: dict[str, Any] = ramps(connections)
        if self.messages_per_second is not None or not any(
            "rate" in each.traffic.model_fields_set for each in base.populations
        ):
            found["traffic.rate"] = self._rate_hz(connections)
        if target.bundled:
            found["cluster"] = {**_BUNDLED, "name": _cluster_name()}
            found |= {"traffic.during_ramp": False, **silence_for(self._rate_hz(connections))}
            found["exchange"] = {"kind": "ack", "timeout": 2.0, "retries": 10}
        return found

    def judge_step(self, step: FinishedStep[FailoverScenario]) -> FailoverResult:
        """The result of a scenario."""
        asked, name = step.requested, step.requested.failure_type
        seen = next((each for each in step.summary.faults.failovers if each.name == name), None)
        restored, quality = (None, None) if seen is None else service_after(seen.before, seen.after)
        return FailoverResult(
            scenario=asked.scenario,
            failure_type=name,
            affected_nodes=() if seen is None else tuple(sorted(seen.nodes)),
            failure=FailureResult(
                injection_successful=holds(step.checks, f"{name}: in effect"),
                detection_time=None if seen is None else _ms(seen.detection_s),
                recovery_time=None if seen is None else _ms(seen.recovery_s),
                connection_loss=None if seen is None else seen.missing_most,
            ),
            recovery=RecoveryResult(
                service_restored=restored,
                performance_restored=quality,
                data_integrity_maintained=holds(
                    [each for each in step.checks if each.source in ("integrity", "promise")]
                ),
                no_message_loss=holds(step.checks, "messages lost"),
            ),
            validation=ValidationResult(
                recovery_within_time=holds(step.checks, f"{name}: recovery"),
                connection_loss_acceptable=holds(step.checks, f"{name}: connections"),
                service_quality_maintained=quality,
            ),
            messages_sent=step.summary.delivery.sent,
            messages_lost=step.summary.delivery.lost,
            metrics=seen,
            **step.outcome(),
        )

    def combine(
        self,
        results: Sequence[FailoverResult],
        left_out: Sequence[str | int] = (),
        folder: str = "",
        **more: Any,
    ) -> FailoverSeriesResult:
        """The result, with the scenarios that the cluster cannot have."""
        return super().combine(results, left_out, folder, not_possible=self.not_possible, **more)

    @classmethod
    def report(cls, result: FailoverSeriesResult) -> Report:
        """The report, with the scenarios that were not possible as notes."""
        found = super().report(result)
        notes = [f"left out: {name} ({why})" for name, why in result.not_possible.items()]
        return replace(found, notes=[*found.notes, *notes])

    @classmethod
    def sections(cls, result: FailoverSeriesResult) -> list[Section]:
        """A line for each scenario on a terminal, a table on pages."""
        table = table_of("Each scenario", _COLUMNS, result.scenarios, lambda each: each.outcome, brief=False)
        lines = [
            f"{each.outcome:<7}  {each.scenario}: recovery {milliseconds(each.failure.recovery_time)},"
            f" loss {percent(each.failure.connection_loss)}"
            for each in result.scenarios
        ]
        advice = [f"{each.advice} ({'; '.join(each.evidence)})" for each in recommendations(result.scenarios)]
        return [
            Section(title="Scenarios", blocks=[table]),
            Section(title="What to do", blocks=[Sentences(advice)]),
            Section(title="Scenarios", blocks=[Sentences(lines)], on_pages=False),
        ]

    @classmethod
    def lines(cls, result: FailoverSeriesResult) -> list[str]:
        """The report, and how many scenarios ran and passed."""
        passed = sum(each.outcome == "passed" for each in result.scenarios)
        planned = len(result.scenarios) + len(result.left_out) + len(result.not_possible)
        return [
            *super().lines(result),
            f"Failover testing complete: {len(result.scenarios)} of {planned} scenarios ran, {passed} passed",
        ]


def service_after(
    before: ServiceLevel | None, after: ServiceLevel | None, deviation: float = SHARE
) -> tuple[bool | None, bool | None]:
    """Whether connections and deliveries are as before, and whether the response time is, too; None is not known."""
    if before is None or after is None:
        return None, None
    from squall.findings.failover import is_back

    untimed = msgspec.structs.replace(after, response_p95_ms=None)
    return is_back(untimed, before, deviation), is_back(after, before, deviation)


def _ms(seconds: float | None) -> float | None:
    return None if seconds is None else seconds * 1000


def _lost(each: FailoverResult) -> str:
    return f"{count(each.messages_lost)} of {count(each.messages_sent)}"


_COLUMNS: Final[tuple[Column[FailoverResult], ...]] = (
    Column("scenario", lambda each: each.scenario),
    Column("what failed", lambda each: ", ".join(each.affected_nodes)),
    Column("noticed after", lambda each: milliseconds(each.failure.detection_time)),
    Column("connections missing", lambda each: percent(each.failure.connection_loss)),
    Column("reconnected after", lambda each: duration(each.metrics.reconnected_s if each.metrics else None)),
    Column("recovered after", lambda each: milliseconds(each.failure.recovery_time)),
    Column("messages lost", _lost),
    Column("bounds", lambda each: each.outcome),
)


def _cluster_name() -> str:
    """The name of the cluster of this process."""
    return f"failover-{os.getpid()}"


# --- recommendations ---


_NOTICED_MS: Final = 1000.0
"""Clients that notice a lost connection later should ask more often whether it is alive."""


class ScenarioOutcome(Protocol):
    """What recommendations are based on: a `FailoverResult`, or the same fields of a test of one's own."""

    @property
    def scenario(self) -> str:
        """Its name."""

    @property
    def failure(self) -> FailureResult:
        """What clients saw."""

    @property
    def recovery(self) -> RecoveryResult:
        """Whether service was as before."""

    @property
    def validation(self) -> ValidationResult:
        """Whether the bounds held."""


_RULES: Final[tuple[tuple[str, Callable[[ScenarioOutcome], str]], ...]] = (
    (
        "Find out what delays the recovery: health checks, the start of nodes, or the pauses of clients that connect again.",
        lambda of: (
            f"as before after {milliseconds(of.failure.recovery_time)}"
            if of.validation.recovery_within_time is False
            else ""
        ),
    ),
    (
        "Spread the connections evenly over the nodes, so that each failure drops fewer of them.",
        lambda of: (
            f"{percent(of.failure.connection_loss)} of the connections missing"
            if of.validation.connection_loss_acceptable is False
            else ""
        ),
    ),
    (
        "Send heartbeats, and let clients give up a silent connection sooner.",
        lambda of: (
            f"noticed after {milliseconds(of.failure.detection_time)}"
            if (of.failure.detection_time or 0) > _NOTICED_MS
            else ""
        ),
    ),
    (
        "Give the cluster more capacity: the nodes that are left do not carry the load as before.",
        lambda of: "slower than before" if of.recovery.performance_restored is False else "",
    ),
    (
        "Acknowledge messages, and send those again that have no acknowledgement.",
        lambda of: (
            "messages lost, or without a known outcome" if of.recovery.no_message_loss is not True else ""
        ),
    ),
)
"""Each advice, with its evidence in a scenario; "" for none."""


def recommendations(scenarios: Sequence[ScenarioOutcome]) -> list[Recommendation]:
    """What to do about what the scenarios showed, each with its evidence; there may be none."""
    from squall.findings.advice import Recommendation

    found = []
    for advice, evidence in _RULES:
        shown = tuple(f"{each.scenario}: {words}" for each in scenarios if (words := evidence(each)))
        if shown:
            found.append(Recommendation(about="target", advice=advice, evidence=shown))
    return found


# --- the Python operations ---


async def execute_failover_test(
    url: str | Sequence[str] | None = None,
    *,
    connections: int | None = None,
    messages_per_second: float | None = None,
    failover_scenarios: Sequence[FailoverScenario | Mapping[str, Any]] | None = None,
    scale: Scale = "full",
    scenario: Scenario | str | Path | Mapping[str, Any] | None = None,
    out: str | Path | None = None,
    fleet: Callable[[], Fleet] | None = None,
    **settings: Any,
) -> FailoverSeriesResult:
    """Let parts of a cluster fail under load, one scenario after another, and check that service comes back.

    Args:
        url, scenario, out, fleet, settings: see `squall.series.run.run_test`. Without a target each scenario has a bundled
            cluster; one of your own is named by the setting `cluster`.
        connections: held at once; by default the number for `scale`.
        messages_per_second: over all connections; by default the number for `scale`.
        failover_scenarios: what fails, and how soon service must be as before; by default five.
        scale: `full`: 10,000 connections, 5,000 messages/s; `standard`: a fifth of that; `smoke`: 300 connections.
    """
    from squall.series.run import run_test

    test = FailoverSeries.requested(
        scale, connections=connections, messages_per_second=messages_per_second, scenarios=failover_scenarios
    )
    return await run_test(test, url, scenario=scenario, out=out, fleet=fleet, settings=settings)


SERIES: Final = FailoverSeries
