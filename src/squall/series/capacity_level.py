"""One run of a capacity test: whether its level held, and if not, whether the service or squall was the limit.

A level counts by the connections held and the messages delivered during its hold. What arrives afterwards does not count.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import msgspec

from squall.errors import ExitCode
from squall.metrics.summary_document import ResourceFigure, Summary
from squall.record.verdicts import Judgement
from squall.series.base import FinishedStep, StepResult
from squall.statistics.formatting import milliseconds, percent, rate
from squall.units import counted
from squall.verdict.capacity import State
from squall.verdict.levels import connections_held, is_held

if TYPE_CHECKING:
    from squall.record.run import Phase
    from squall.record.snapshots import Interval

BORDERLINE: Final = 0.2
"""A figure within this share of its limit may be on the other side of it in the next run."""
BACKLOG_SHARE: Final = 0.01
BACKLOG_S: Final = 0.25
BACKLOG_MESSAGES: Final = 5
"""Deliveries may be behind by the largest of these three: some messages are always on their way."""
GENERATOR_CORES_MAX: Final = 0.9

_JUDGED: Final = (ExitCode.PASSED, ExitCode.FAILED, ExitCode.INVALID, ExitCode.UNKNOWN)
_OUTCOMES: Final = {"held": "passed", "broke": "failed"}


class CapacityLevel(StepResult, frozen=True, kw_only=True):
    """The result of one run. Figures are those of its hold; None is not measured."""

    level: int
    """The connections that were asked for."""
    state: State
    borderline: bool = False
    connections_held: int | None = None
    admitted: int | None = None
    """How many connections the service took, if it did not take all."""
    offered_per_s: float | None = None
    delivered_per_s: float | None = None
    saturated: bool = False
    """Whether the service delivered fewer messages than were due."""
    response_p50_ms: float | None = None
    response_p95_ms: float | None = None
    target: dict[str, dict[str, ResourceFigure]] = msgspec.field(default_factory=dict)
    """The watched sources of the target, each with its figures."""

    @property
    def label(self) -> str:
        """Its number of connections."""
        return counted(self.level, "connection")


@dataclass(frozen=True, slots=True)
class Flow:
    """The messages of the whole seconds of a hold."""

    due: int = 0
    delivered: int = 0
    pushed: int = 0
    seconds: float = 0.0

    def backlog(self, lost_share: float) -> float:
        """How far deliveries fell behind, without a share that was lost; above 1 is more than allowed."""
        if not self.due:
            return 0.0
        allowed = max(BACKLOG_SHARE * self.due, BACKLOG_S * self.due / self.seconds, BACKLOG_MESSAGES)
        return (self.due * (1 - lost_share) - self.delivered) / allowed


def flow_in(intervals: Iterable[Interval], hold: Phase, *, users: bool = False) -> Flow:
    """What was due and what arrived in the seconds that end in the hold.

    `users` wait for replies, and their messages are counted only once they send them. What was due beyond that follows from
    how fast they fall behind their schedule.
    """
    lags: list[tuple[int, float]] = []
    due = delivered = pushed = length_ns = before_ns = 0
    for each in intervals:
        if hold.start_ns < each.at_ns and (hold.end_ns is None or each.at_ns <= hold.end_ns):
            due += sum(cell.intended for cell in each.messages)
            delivered += sum(cell.delivered for cell in each.messages)
            pushed += sum(cell.pushed for cell in each.connections)
            length_ns += each.at_ns - before_ns
            if sent := [cell.lag for cell in each.messages if cell.lag is not None and cell.lag.count]:
                lags.append((each.at_ns, sum(lag.sum_ns for lag in sent) / sum(lag.count for lag in sent)))
        before_ns = each.at_ns
    if users and len(lags) > 1:
        (start_ns, first_ns), (end_ns, last_ns) = lags[0], lags[-1]
        pace = 1 - (last_ns - first_ns) / (end_ns - start_ns)
        due = round(due / min(1.0, max(0.01, pace)))
    return Flow(due, delivered, pushed, length_ns / 1e9)


def read_level(step: FinishedStep[int]) -> CapacityLevel:
    """The result of a run, from its summary and its record."""
    from squall.store.reader import open_run

    record = open_run(step.folder)
    hold = next((phase for phase in record.phases if phase.name == "hold"), None)
    if hold is None:
        return judge_level(step, None, Flow())
    users = any(each.exchange.runs_users for each in step.scenario.populations)
    flow = flow_in(record.intervals, hold, users=users)
    return judge_level(step, connections_held(record.intervals, hold), flow)


def judge_level(step: FinishedStep[int], held: tuple[int, int] | None, flow: Flow) -> CapacityLevel:
    """The result of a run with these held and planned connections, and these messages."""
    summary = step.summary
    # Without the integrity checks, the scenario's thresholds say how much may be lost.
    lost = 0 if step.scenario.delivery.integrity else summary.delivery.lost or 0
    backlog = flow.backlog(lost / (summary.delivery.intended or 1))
    offered_hz = flow.due / flow.seconds if flow.due else None
    delivered_hz = (flow.delivered + flow.pushed) / flow.seconds if flow.due or flow.pushed else None
    broken = [_in_words(each) for each in _required(step, "failed")]
    admitted = None if summary.connections.established else 0
    if held is not None and is_held(held, valid=True) is False:
        admitted = held[0] or admitted
        broken.insert(0, f"only {held[0]:,} of {held[1]:,} connections were held")
    if backlog > 1:
        broken.append(
            f"only {rate(flow.delivered / flow.seconds, 'msg')} of {rate(offered_hz, 'msg')} were delivered"
        )
    state, reasons = _state(step, broken, measured=held is not None)
    outcome = _OUTCOMES.get(state, "warning")
    verdict = f"{outcome.upper()}: {reasons[0] if reasons else 'the level held'}."
    common: dict[str, Any] = step.outcome(failed=state == "broke")
    is_near = 0.5 < backlog < 2 or any(map(_is_near, step.checks))
    return CapacityLevel(
        level=step.requested,
        state=state,
        borderline=is_near or admitted == 0 or state in ("generator", "unknown"),
        connections_held=None if held is None else held[0],
        admitted=admitted if state == "broke" else None,
        offered_per_s=offered_hz,
        delivered_per_s=delivered_hz,
        saturated=state == "broke" and backlog > 1 and flow.delivered > 0 and not summary.connections.dropped,
        response_p50_ms=summary.latency.response.p50,
        response_p95_ms=summary.latency.response.p95,
        target={name: each.sustained for name, each in summary.resources.items() if each.role == "target"},
        **(common | {"outcome": outcome, "reasons": tuple(reasons), "verdict": verdict}),
    )


def _state(step: FinishedStep[int], broken: list[str], *, measured: bool) -> tuple[State, list[str]]:
    """The state of a run and its reasons. squall is suspected first: a generator in overload causes any kind of failure."""
    verdict, connections = step.summary.verdict, step.summary.connections
    reasons = verdict.reasons or []
    if verdict.exit_code not in _JUDGED:
        return "stopped", reasons[:1]
    if not verdict.valid:
        return "generator", [
            each.removeprefix("invalid: ") for each in reasons if each.startswith("invalid: ")
        ]
    unknown = [_in_words(each) for each in _required(step, "unknown")]
    if not connections.established:
        broken = broken or ["no connection could be established"]
    elif unknown and connections.dropped:
        broken = [*broken, f"{connections.dropped:,} of {connections.established:,} connections dropped"]
    if overload := list(_overload(step.summary, broke=bool(broken))):
        return "generator", overload
    if broken:
        return "broke", broken
    if unknown or not measured:
        return "unknown", unknown or ["no second of the hold was measured"]
    return "held", []


def _overload(summary: Summary, *, broke: bool) -> Iterator[str]:
    """Signs that squall was at its limit. A run without a threshold on latency is valid in spite of them.

    Lag counts even if nothing broke: the service was then not offered the load of the level.
    """
    generator = summary.resources.get("generator")
    busiest = None if generator is None else generator.sustained.get("cpu_process_max_cores")
    if broke and busiest is not None and (busiest.average or 0) >= GENERATOR_CORES_MAX:
        yield f"a process of squall used {percent(busiest.average)} of a core"
    if (lag_ms := summary.latency.pacer_lag.p95 or 0) > 1000 * BACKLOG_S:
        yield f"squall sent late: the p95 of its own lag was {milliseconds(lag_ms)}"


def _required(step: FinishedStep[int], truth: str) -> list[Judgement]:
    return [each for each in step.checks if each.required and each.truth == truth]


def _in_words(check: Judgement) -> str:
    if check.source == "integrity":
        return check.cause or f"{check.name}: {check.evidence}"
    if check.source == "threshold" and check.figure is not None:
        from squall.verdict.expressions import parse

        if (bound := parse(check.name, check.bound)).metric.latency:
            statistic = bound.aggregation if bound.share is None else f"p{100 * bound.share:g}"
            return (
                f"{check.name} {statistic} {milliseconds(check.figure)} (limit {milliseconds(bound.limit)})"
            )
    return f"{check.name} {check.bound} ({check.evidence})"


def _is_near(check: Judgement) -> bool:
    """Whether the figure of a threshold is close to its limit."""
    from squall.verdict.expressions import parse  # slow to load, and not needed for the help

    if check.source != "threshold" or not check.required or check.figure is None:
        return False
    bound = parse(check.name, check.bound)
    # Of a success rate such as rate>0.99, it is the rest that varies.
    is_success = bound.operator in (">", ">=") and 0.5 < bound.limit <= 1
    return abs(check.figure - bound.limit) < BORDERLINE * (1 - bound.limit if is_success else bound.limit)
