"""What the session and partition tests share: the cluster with state, the clients, and the history of each run."""

from __future__ import annotations

import os
import secrets
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, Final

import msgspec

from squall.errors import ExitCode, PlanError, ScenarioError, StoreError, strongest
from squall.record.verdicts import Judgement
from squall.reports.document import Column, Table, table_of
from squall.series.base import FinishedStep, R, S, Series, Step, T, Target, holds, ramps
from squall.statistics.formatting import milliseconds

if TYPE_CHECKING:
    from squall.consistency.history import History, Operation
    from squall.record.snapshots import Event
    from squall.scenario.cluster import Cluster

BUG_FLAG: Final = "--bug NAME + | bugs | | switch on a bug of the bundled cluster, to see how it is found"
OPERATIONS_MAX: Final = 5_000_000
"""Of one run: its history is checked in memory."""
IN_EFFECT: Final = "fault in effect"

_SERVED_MIN: Final = 0.99
_LAG_MAX_MS: Final = 100.0
"""A reconnect takes many turns of the event loop, so this much in each can add a second."""
_TIMED: Final = ("clients served", "read availability", "majority writes", "healing time", ": recovery")
"""The ends of the names of verdicts that an overloaded load generator can fail. It cannot cause a wrong value."""


def bundled_messages(key: str) -> dict[str, Any]:
    """The exchange of the bundled cluster, whose requests name a `key` or a `session`."""
    return {
        "kind": "state",
        "write": {"id": "{id}", "op": "write", key: "{key}", "value": "{value}"},
        "read": {"id": "{id}", "op": "read", key: "{key}"},
        "correct": [{"field": "ok", "equals": True}],
        "refused": [{"field": "error", "matches": "no_quorum|overloaded|bad_request|unavailable"}],
        "stale": [{"field": "fresh", "equals": False}],
        "health": {"id": "{id}", "op": "health"},
        "healthy": [{"field": "healthy", "equals": True}],
    }


@dataclass(frozen=True, kw_only=True)
class StateSeries(Series[T, S, R]):
    """A test of state. On the bundled cluster each step has a fresh one."""

    baseline_s: float
    """How long the load is held before the fault."""
    duration_s: float
    """How long the fault lasts."""
    bugs: Sequence[str] = ()

    has_sessions: ClassVar[bool]
    refused: ClassVar = {
        "faults": "the test decides what fails",
        "traffic": "the test decides what is written and read",
        "sessions": "its clients stay until the end",
        "load.reconnect": "its clients always connect again",
    }

    def bundled_nodes(self) -> tuple[str, ...]:
        """The names of the bundled cluster's nodes."""
        return ("ws-node-1", "ws-node-2", "ws-node-3")

    def cluster_options(self) -> dict[str, Any]:
        """Further settings of the bundled cluster."""
        return {}

    @asynccontextmanager
    async def service(self, *, bundled: bool) -> AsyncIterator[dict[str, Any]]:
        """The addresses of a bundled cluster are known once it is up.

        Raises:
            EnvironmentFailure: etcd or nginx is missing. PlanError: there is no such bug.
        """
        from squall.cluster.bundled.etcd import find_etcd
        from squall.cluster.bundled.nginx import find_nginx
        from squall.cluster.bundled.settings import STATE_BUGS

        if self.bugs and not bundled:
            raise PlanError("bugs can be switched on only in the bundled cluster")
        if unknown := set(self.bugs) - set(STATE_BUGS):
            raise PlanError(f"there is no bug {min(unknown)!r}", hint=f"there are {', '.join(STATE_BUGS)}")
        if not bundled:
            yield {}
            return
        find_etcd()
        find_nginx()
        name = f"{self.name}-{os.getpid()}-{secrets.token_hex(2)}"
        yield {
            "target.url": ["ws://127.0.0.1:1/"],
            "cluster": {"by": "bundled", "name": name, "nodes": self.bundled_nodes()},
            "exchange": bundled_messages("session" if self.has_sessions else "key"),
        }

    @asynccontextmanager
    async def surroundings(self, step: Step[T], target: Target) -> AsyncIterator[dict[str, Any]]:
        """A fresh cluster. Sessions go through its load balancer; other clients stay with one node."""
        del step
        if not target.bundled:
            yield {}
            return
        from squall.cluster.bundled.client import started
        from squall.cluster.bundled.settings import ClusterSettings

        named = self.cluster_of(target)
        settings = ClusterSettings(
            name=named.name,
            nodes=len(named.nodes),
            node_names=named.nodes,
            backup_nodes=0,
            state=True,
            bugs=tuple(self.bugs),
            bug_seed=target.scenario.seed,
            **self.cluster_options(),
        )
        async with started(settings) as cluster:
            urls = cluster.urls if self.has_sessions else cluster.node_urls.values()
            yield {"target.url": [f"{url}state" for url in urls]}

    def cluster_of(self, target: Target) -> Cluster:
        """Raises `PlanError`: the scenario has no cluster of several nodes."""
        cluster = target.scenario.cluster
        if cluster is None or len(cluster.nodes) < 2:
            raise PlanError(
                f"{self.called} needs a cluster of two nodes or more",
                hint="name its nodes in a scenario file (cluster:), and give that instead of the URL",
            )
        return cluster

    def connections_of(self, target: Target, given: int | None) -> int:
        """As given, else as in the scenario, else by the scale."""
        load = target.scenario.load
        return load.connections if given is None and "connections" in load.model_fields_set else self.peak()

    def check_size(self, connections: int, hold_s: float, operations_hz: float) -> None:
        """Raises `PlanError`: the history would be too long."""
        planned = operations_hz * (hold_s + ramps(connections)["load.ramp_up"]["duration"])
        if planned > OPERATIONS_MAX:
            raise PlanError(
                f"a run would have {planned:,.0f} operations, and at most {OPERATIONS_MAX:,} can be checked",
                hint="make it shorter, or lower the load",
            )

    def clients(self, target: Target, connections: int, **workload: Any) -> dict[str, Any]:
        """The settings for the clients of a step. Raises `PlanError`: the scenario does not say how to write and read."""
        from squall.scenario.codec import tree_of

        base = target.scenario
        exchange = base.populations[0].exchange
        if exchange.kind not in ("state", "user"):
            raise PlanError(
                f"{self.called} must know how state is written and read",
                hint="set exchange: {kind: state, write: …, read: …, correct: …}, or give a script with these two methods",
            )
        if base.faults or base.populations[0].sessions.length is not None:
            setting = "faults" if base.faults else "sessions"
            raise PlanError(f"{setting}: {self.called} takes none: {self.refused[setting]}")
        # A key must begin without a value, also on a cluster that earlier runs have used.
        prefix = "k" if target.bundled else f"squall-{secrets.token_hex(4)}-"
        return {
            **ramps(connections),
            "exchange": {**tree_of(exchange), "kind": "state", "workload": {"prefix": prefix, **workload}},
            "load.reconnect.after_drop": True,
            "load.end_on_recovery": False,
            "delivery.integrity": False,
        }


def history_of(step: FinishedStep[Any]) -> History:
    """What the clients of a run recorded. Raises `StoreError`: it cannot be read."""
    from squall.consistency.history import FILE, History, parse
    from squall.store.log import store_failure

    try:
        with (step.folder / FILE).open("rb") as lines:
            return parse(lines)
    except FileNotFoundError:
        return History([])
    except ScenarioError as error:
        raise StoreError(
            f"{step.folder / FILE} is damaged: {error.message}", hint="was the disk full?"
        ) from None
    except OSError as error:
        raise store_failure(error, step.folder / FILE) from None


def judge_setup(
    step: FinishedStep[Any], operations: Sequence[Operation], events: Sequence[Event]
) -> list[Judgement]:
    """Whether the test took place as planned: its clients were served, and its fault took effect."""
    from squall.record.snapshots import FAULT, NODE_DOWN
    from squall.verdict.judgement import Estimate, judge_figure

    planned = step.scenario.load.connections
    served = len({each.client for each in operations if each.outcome == "ok" and each.op != "health"})
    words = f"{served:,} of {planned:,} had a correct reply"
    if operations and not served:
        words += "; check exchange.id_field and exchange.correct"
    is_cut_short = bool(step.summary.verdict.stopped_by)
    share = Estimate(served / planned, 1 if is_cut_short else served / planned, words)
    down = [each for each in events if each.kind in (FAULT, NODE_DOWN) and each.node]
    took = Estimate.exact(len(down), ", ".join(sorted(each.node for each in down)))
    check = "peer_check" if step.scenario.faults[0].kind == "partition" else "check"
    return [
        judge_figure("clients served", share, ">=", _SERVED_MIN, bound=">= 99 %", source="failover"),
        judge_figure(
            IN_EFFECT,
            took if down and all(each.verified for each in down) else None,
            ">",
            bound="verified",
            source="failover",
            missing=f"not verified: set cluster.{check}" if down else "it did not begin",
        ),
    ]


def hints_of(operations: Sequence[Operation], nodes: Sequence[str] = ()) -> list[str]:
    """Signs that the scenario does not fit the service. `nodes` are the names that replies must have."""
    hints = []
    answered = [each for each in operations if each.outcome == "ok"]
    if {each.value is None for each in answered if each.op == "read"} == {True}:
        hints.append("no read returned a value; if the service has one, check exchange.value_field")
    named = {each.node for each in answered}
    if "" in named:
        hints.append("replies name no node; set exchange.node_field or target.node_header")
    elif nodes and (others := named - set(nodes)):
        hints.append(f"replies name the node {min(others)[:60]!r}, which is not in cluster.nodes")
    return hints


def outcome_with(
    step: FinishedStep[Any], judgements: Sequence[Judgement], hints: Sequence[str]
) -> dict[str, Any]:
    """The fields of a `StepResult`, from the run's own verdict and the judgements on its history."""
    verdict = step.summary.verdict
    lag_ms = step.summary.latency.pacer_lag.p99 or 0
    doubtful = [each for each in judgements if lag_ms > _LAG_MAX_MS and _failed_by_time(each)]
    judgements = [
        msgspec.structs.replace(each, truth="unknown") if each in doubtful else each for each in judgements
    ]
    late = (
        [f"invalid: squall was overloaded; the p99 of its own lag was {milliseconds(lag_ms)}"]
        if doubtful
        else []
    )
    code = {True: ExitCode.PASSED, False: ExitCode.FAILED, None: ExitCode.UNKNOWN}[holds(judgements)]
    reasons = [
        f"{truth}: {each.name} ({each.evidence}; wanted: {each.bound})"
        for truth in ("failed", "unknown")
        for each in judgements
        if each.truth == truth
    ]
    merged = msgspec.structs.replace(
        verdict,
        outcome="warning" if reasons and verdict.outcome == "passed" else verdict.outcome,
        exit_code=int(
            strongest({code, ExitCode(verdict.exit_code or 0), ExitCode.INVALID if late else code})
        ),
        valid=verdict.valid and not late,
        reasons=[*(verdict.reasons or ()), *late, *reasons, *(hints if reasons else ())],
        judgements=[*judgements, *step.checks],
    )
    whole = replace(step, summary=msgspec.structs.replace(step.summary, verdict=merged))
    return whole.outcome(failed=code is ExitCode.FAILED)


def _failed_by_time(judgement: Judgement) -> bool:
    from squall.verdict.sessions import FATES

    is_timed = judgement.name.endswith(_TIMED) or FATES["unanswered"] in judgement.evidence
    return is_timed and judgement.truth == "failed"


def verdict_table(name: str, bounds: Sequence[Judgement], *, brief: bool = True) -> Table:
    """The judgements of one step."""
    columns: tuple[Column[Judgement], ...] = (
        Column(name, lambda each: each.name),
        Column("result", lambda each: each.truth),
        Column("bound", lambda each: each.bound, brief=False),
        Column("measured", lambda each: each.evidence),
    )
    return table_of("Verdicts", columns, bounds, lambda each: each.truth, brief=brief, whole=True)
