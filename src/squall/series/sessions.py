"""The session test: a node fails under load, and its clients must find their state on another node.

Only sessions that lose their connection are judged. The node stays down until the end of the hold, so that it cannot
answer for them itself. `squall.consistency.sessions` says what became of each, and `squall.verdict.sessions` has the bounds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final

import msgspec

from squall.consistency.sessions import Session, sessions_after, type_of
from squall.errors import PlanError
from squall.record.snapshots import FAULT, FAULT_ORDERED, Event
from squall.reports.document import Column, Report, Section, Table, table_of
from squall.scale import Scale
from squall.series.base import Command, FinishedStep, SeriesResult, Step, StepResult, Target
from squall.series.state import (
    BUG_FLAG,
    StateSeries,
    hints_of,
    history_of,
    judge_setup,
    outcome_with,
    verdict_table,
)
from squall.statistics.formatting import count, milliseconds, percent
from squall.verdict.sessions import (
    FATES,
    Criticality,
    SessionTypeResult,
    judge_mixing,
    judge_type,
    over_failures,
)

if TYPE_CHECKING:
    from squall.consistency.history import Operation
    from squall.fleet.base import Fleet
    from squall.scenario.models import Scenario


class SessionType(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A type of session: the names of its fields, and its criticality, which selects the bounds."""

    type: str
    state_data: tuple[str, ...]
    criticality: Criticality = "high"


SESSION_TYPES: Final = (
    SessionType(
        type="authenticated_user_session",
        state_data=("user_id", "auth_token", "preferences", "active_subscriptions"),
    ),
    SessionType(
        type="guest_session", state_data=("session_id", "temporary_data", "view_state"), criticality="medium"
    ),
    SessionType(
        type="admin_session",
        state_data=("admin_privileges", "audit_trail", "active_operations"),
        criticality="critical",
    ),
)

FAILURES: Final = {"node_restart": "stop", "network_partition": "isolate", "process_crash": "kill"}
"""The fault of each failure."""

_WRITE_EVERY_S: Final = 2.0


class SessionFailureResult(StepResult, frozen=True, kw_only=True):
    """The result of one failure."""

    failure: str
    results_by_session_type: tuple[SessionTypeResult, ...]

    @property
    def label(self) -> str:
        """The name of the failure."""
        return self.failure


class SessionsResult(SeriesResult, frozen=True, kw_only=True):
    """The result of a session test. The bounds are judged for each failure."""

    results_by_failure: tuple[SessionFailureResult, ...]
    results_by_session_type: tuple[SessionTypeResult, ...]
    state_preservation_rate: float | None
    """Over all types and failures."""
    not_possible: dict[str, str]
    """By failure that the cluster has no commands for, the reason."""


@dataclass(frozen=True, kw_only=True)
class SessionsSeries(StateSeries[str, SessionFailureResult, SessionsResult]):
    """The test at a scale."""

    size: int
    connections: int | None = None
    session_types: Sequence[SessionType] = SESSION_TYPES
    failures: Sequence[str] = tuple(FAILURES)
    not_possible: dict[str, str] = field(default_factory=dict)

    name = "sessions"
    title = "Session State Test Results"
    called = "a session test"
    step = "failure"
    document = SessionsResult
    results = "results_by_failure"
    has_sessions = True
    groups: ClassVar = {"session_types": SessionType}
    by_scale: ClassVar = {
        "full": {"size": 2000, "baseline_s": 10.0, "duration_s": 20.0},
        "standard": {"size": 600, "baseline_s": 5.0, "duration_s": 15.0},
        "smoke": {"size": 150, "baseline_s": 2.0, "duration_s": 11.0},
    }
    method = (
        "Each client changes all fields of its session every 2 s. After a reconnect it reads them by its ID alone.",
        "Preserved: another node returns every field as it was last acknowledged.",
        "Only sessions that lost their connection count.",
        "Consistency: the share of the returned fields that have the right value.",
        "Recovery: from the failure of the node to the first correct read; the 99th percentile.",
    )
    command = Command(
        about="""
    2,000 sessions of three types change their state while a node restarts, is cut off, or crashes. Its clients connect again
    and read their state back from another node. The node is down for `--duration`. The bundled cluster needs etcd and
    nginx. To test your own, give a scenario file with a `cluster:` and an exchange of the kind `state`, or a script.
    """,
        example="squall sessions --scale smoke",
        sizes={"connections": "connections", "hold": "duration"},
        flags=f"""
        --failure NAME + | failures | | node_restart, network_partition or process_crash; by default all
        {BUG_FLAG}
        """,
    )

    def check(self) -> None:
        """Refuse unknown failures, and session types without fields or with the same name."""
        if unknown := [each for each in self.failures if each not in FAILURES]:
            raise PlanError(f"there is no failure {unknown[0]!r}", hint=f"there are {', '.join(FAILURES)}")
        types = self.session_types
        if not self.failures or not types or self.peak() < len(types) or self.duration_s <= 0:
            raise PlanError(
                "a session test needs a failure, a duration, and a connection for each session type"
            )
        if len({each.type for each in types}) < len(types) or not all(each.state_data for each in types):
            raise PlanError("each session type needs a name of its own, and a field in state_data")

    def peak(self) -> int:
        """All of its connections."""
        return self.size if self.connections is None else self.connections

    def steps(self, target: Target) -> list[Step[str]]:
        """The failures that the cluster has commands for. Raises `PlanError`: there is none."""
        from squall.cluster.plan import node_findings
        from squall.series.run import varied

        self.cluster_of(target)
        connections, hold_s = self.connections_of(target, self.connections), self.baseline_s + self.duration_s
        self.check_size(connections, hold_s, connections / _WRITE_EVERY_S)
        fields = [each.state_data for each in self.session_types]
        steps = []
        for failure in self.failures:
            settings = self.clients(target, connections, session_fields=fields, write_every=_WRITE_EVERY_S)
            fault = {"name": failure, "kind": FAILURES[failure], "at": self.baseline_s}
            settings |= {"load.hold": hold_s, "faults": [fault]}
            if missing := list(node_findings(varied(target.scenario, settings, "the failure"), hold_s)):
                self.not_possible[failure] = missing[0][1]
            else:
                steps.append(Step(requested=failure, key=failure, settings=settings))
        if not steps:
            raise PlanError(
                "\n  - ".join(["the cluster can have none of the failures:", *self.not_possible.values()])
            )
        return steps

    def judge_step(self, step: FinishedStep[str]) -> SessionFailureResult:
        """The result of a failure, from the history of its run."""
        from squall.store.reader import open_run

        operations, events = history_of(step).operations, open_run(step.folder).events
        cluster, types = step.scenario.cluster, self.session_types
        sessions = list(affected(operations, events, cluster.nodes if cluster else ()))
        end_ns = min((each.at_ns for each in events if each.kind == "healing_ordered"), default=0)
        results, judgements = [], [*judge_setup(step, operations, events), judge_mixing(sessions)]
        for index, kind in enumerate(types):
            its = [each for each in sessions if type_of(each.client, len(types)) == index]
            result, judged = judge_type(kind.type, kind.criticality, its, end_ns)
            results.append(result)
            judgements += judged
        return SessionFailureResult(
            failure=step.requested,
            results_by_session_type=tuple(results),
            **outcome_with(step, judgements, hints_of(operations)),
        )

    def combine(
        self,
        results: Sequence[SessionFailureResult],
        left_out: Sequence[str | int] = (),
        folder: str = "",
        **more: Any,
    ) -> SessionsResult:
        """The result, with the figures of each type over all failures."""
        by_type = tuple(
            map(over_failures, zip(*(each.results_by_session_type for each in results), strict=True))
        )
        return super().combine(
            results,
            left_out,
            folder,
            results_by_session_type=by_type,
            state_preservation_rate=over_failures(by_type).state_preservation_rate if by_type else None,
            not_possible=self.not_possible,
            **more,
        )

    @classmethod
    def report(cls, result: SessionsResult) -> Report:
        """The report, with the failures that were not possible as notes."""
        found = super().report(result)
        return replace(
            found, notes=[*found.notes, *(f"left out: {why}" for why in result.not_possible.values())]
        )

    @classmethod
    def sections(cls, result: SessionsResult) -> list[Section]:
        """The session types over all failures, and in each."""
        sections = [
            Section(
                title=each.failure.replace("_", " ").capitalize(),
                blocks=[
                    _table(each.failure, each.results_by_session_type),
                    verdict_table("check", each.bounds, brief=False),
                ],
            )
            for each in result.results_by_failure
        ]
        overall = Section(
            title="All failures", blocks=[_table("all failures", result.results_by_session_type)]
        )
        return [overall, *sections] if len(sections) > 1 else sections


def affected(
    operations: Sequence[Operation], events: Sequence[Event], nodes: Sequence[str]
) -> Iterator[Session]:
    """The sessions that a fault cut off. A silent node's connections are lost with the fault, not when that is noticed."""
    ordered = next((each for each in events if each.kind == FAULT_ORDERED), None)
    down = next((each for each in events if each.kind == FAULT), None)
    if ordered is None or down is None:
        return
    for session in sessions_after(operations, ordered.at_ns):
        if session.node == down.node or session.node not in nodes:
            yield replace(session, lost_ns=min(session.lost_ns, down.at_ns))
        elif session.fate != "same_node":  # a client of a healthy node may return to it
            yield session


def _table(name: str, results: Iterable[SessionTypeResult]) -> Table:
    columns: tuple[Column[SessionTypeResult], ...] = (
        Column(name, lambda each: each.type),
        Column("criticality", lambda each: each.criticality, brief=False),
        Column("sessions", lambda each: count(sum(each.sessions.values()))),
        Column("preserved", lambda each: percent(each.state_preservation_rate)),
        Column("consistency", lambda each: percent(each.data_consistency)),
        Column("recovery p99", lambda each: milliseconds(each.session_recovery_time)),
        Column("not preserved", _not_preserved, brief=False),
    )
    return table_of("Sessions that lost their connection", columns, results, whole=True)


def _not_preserved(result: SessionTypeResult) -> str:
    counts = [(result.sessions[fate], text) for fate, text in FATES.items() if fate != "preserved"]
    return ", ".join(f"{number:,} {text}" for number, text in counts if number)


async def execute_session_state_failover_test(
    url: str | Sequence[str] | None = None,
    *,
    connections: int | None = None,
    session_types: Sequence[SessionType | Mapping[str, Any]] | None = None,
    failover_scenarios: Sequence[str] | None = None,
    baseline: float | str | None = None,
    duration: float | str | None = None,
    bugs: Sequence[str] = (),
    scale: Scale = "full",
    scenario: Scenario | str | Path | Mapping[str, Any] | None = None,
    out: str | Path | None = None,
    fleet: Callable[[], Fleet] | None = None,
    **settings: Any,
) -> SessionsResult:
    """Let a node fail under load, and check that its clients find their session state on another one.

    Args:
        url, scenario, out, fleet, settings: see `squall.series.run.run_test`. Without a target each failure has a bundled
            cluster; one of your own needs the settings `cluster` and `exchange`.
        connections: one for each session; by default the number for `scale`.
        session_types: they have equal shares; by default users, guests and administrators.
        failover_scenarios: of `node_restart`, `network_partition` and `process_crash`; by default all.
        baseline, duration: the time before the failure, and how long the node is down; seconds, or text like "20s".
        bugs: switched on in the bundled cluster.
        scale: `full`: 2,000 connections; `standard`: 600; `smoke`: 150.
    """
    from squall.series.run import run_test

    test = SessionsSeries.requested(
        scale,
        connections=connections,
        session_types=session_types,
        failures=failover_scenarios,
        baseline=baseline,
        duration=duration,
        bugs=bugs,
    )
    return await run_test(test, url, scenario=scenario, out=out, fleet=fleet, settings=settings)


SERIES: Final = SessionsSeries
