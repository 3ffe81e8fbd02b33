"""The verdict on a finished run: every judgement, the run's validity, the outcome and the exit code.

docs/reference/definitions.md, *Verdicts*, defines them. If several exit codes apply, `squall.errors.strongest` selects
one. A judgement that stopped the run (`abortOnFail`) stays as it was, also in an invalid run.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final

import msgspec

from squall.errors import ExitCode, strongest
from squall.metrics.totals import EVERYTHING, Selection, Totals
from squall.record.verdicts import CleanupResult, Judgement, Outcome, Validity, Verdict
from squall.scenario.models import Scenario
from squall.statistics.estimates import number
from squall.units import counted
from squall.verdict.admission import connects_failed
from squall.verdict.causes import summarize
from squall.verdict.delivery_bounds import bounds_of
from squall.verdict.failover import REPLACED, judge_failovers
from squall.verdict.integrity import judge_integrity
from squall.verdict.readiness import judge_readiness
from squall.verdict.service_warnings import service_warnings, unbounded_problems
from squall.verdict.thresholds import ThresholdResult, judge_thresholds
from squall.verdict.unmeasured import unchecked_replies
from squall.verdict.users import user_warnings

_RUN_ERRORS: Final = {
    ExitCode.BUG: "squall has a bug",
    ExitCode.SCENARIO: "the scenario could not be carried out",
    ExitCode.USER_CODE: "user code raised",
    ExitCode.CANNOT_CARRY: "this machine is too small for the plan",
    ExitCode.ENVIRONMENT: "the environment, a worker process or the store failed",
    ExitCode.INTERRUPTED: "the run was interrupted before its plan was carried out",
}


def judge(
    scenario: Scenario,
    totals: Totals,
    *,
    run_errors: Collection[ExitCode] = (),
    stopped_by: str = "",
    aborted: Judgement | None = None,
    left: CleanupResult = CleanupResult(),
) -> Verdict:
    """The verdict on a run.

    Args:
        scenario: of the run.
        totals: the whole run.
        run_errors: errors besides its judgements (INTERRUPTED, ENVIRONMENT, …).
        stopped_by: what ended the run early; empty if it was completed as planned.
        aborted: the judgement for which `Monitor` stopped it.
        left: what the run left open.

    Raises:
        ScenarioError: a threshold is invalid.
    """
    results = judge_thresholds(bounds_of(scenario), totals)
    if "readiness" in scenario.threshold_sets:
        results += judge_readiness(totals, left=left, watch=scenario.watch)
    validity = assess(totals, results)
    warnings = (*validity.warnings, *user_warnings(totals), *service_warnings(totals.connections()))
    validity = msgspec.structs.replace(validity, warnings=warnings)
    interrupted = ExitCode.INTERRUPTED in run_errors
    failovers = judge_failovers(scenario, totals)
    integrity = judge_integrity(scenario, totals, interrupted=interrupted)
    if failovers:
        integrity = [each for each in integrity if each.name not in REPLACED]
    judgements = [*failovers, *integrity] + [_final(each, validity, aborted) for each in results]
    required = [each for each in judgements if each.required]
    failed = any(each.truth == "failed" for each in required)
    unknown = any(each.truth == "unknown" for each in required)
    codes = set(run_errors) - {ExitCode.PASSED}
    warned = unknown or not validity.valid or bool(codes)
    outcome: Outcome = "failed" if failed else "warning" if warned else "passed"
    if outcome == "passed":
        warnings = (*warnings, *unchecked_replies(scenario), *unbounded_problems(scenario, totals))
        validity = msgspec.structs.replace(validity, warnings=warnings)
    for code, holds in (
        (ExitCode.FAILED, failed),
        (ExitCode.INVALID, not validity.valid),
        (ExitCode.UNKNOWN, unknown),
    ):
        if holds:
            codes.add(code)
    return Verdict(
        outcome=outcome,
        validity=validity,
        exit_code=int(strongest(codes)),
        reasons=_reasons(codes, required, validity),
        judgements=tuple(judgements),
        stopped_by=stopped_by,
    )


def _final(result: ThresholdResult, validity: Validity, aborted: Judgement | None) -> Judgement:
    judgement = result.judgement
    if aborted is not None and (aborted.name, aborted.bound) == (judgement.name, judgement.bound):
        judgement = aborted
    if validity.valid or not result.timed or judgement.truth == "unknown":
        return judgement
    words = f"{judgement.evidence}; {judgement.truth}, but squall itself may have changed that"
    return msgspec.structs.replace(judgement, truth="unknown", evidence=words)


def _reasons(
    codes: Collection[ExitCode], required: Sequence[Judgement], validity: Validity
) -> tuple[str, ...]:
    """Why the outcome is not passed, the most important reason first."""
    reasons = [words for code, words in _RUN_ERRORS.items() if code in codes]
    for truth in ("failed", "unknown"):
        reasons += [
            each.cause or f"{truth}: {each.name} {each.bound} ({each.evidence})"
            for each in required
            if each.truth == truth
        ]
    reasons += [f"invalid: {reason}" for reason in validity.reasons]
    return tuple(reasons)


LAG_LIMIT_LEAST_MS: Final = 5.0
_LIMIT_SHARE: Final = 0.1
_SECONDS_SHARE_MAX: Final = 0.05
_SECONDS_LEAST: Final = 3


def assess(totals: Totals, results: Sequence[ThresholdResult]) -> Validity:
    """The validity of a finished run, given everything that was judged."""
    reasons: list[str] = []
    warnings: list[str] = []
    remedies: dict[str, str] = {}
    lag = _lag(totals, results)
    bounded = any(result.latency_limit_ms is not None for result in results)
    if lag:
        (reasons if bounded else warnings).append(lag)
    reasons += _flipped(results)
    messages = totals.messages()
    if not_sent := messages.not_sent_squall - messages.not_sent_fault:
        reasons.append(
            f"{counted(not_sent, 'message was', 'messages were')} not sent because of squall itself"
        )
    if failed := connects_failed(totals.connections(), ("tester",)):
        words, advice = summarize(failed, totals.connections().attempted, "tries to connect")
        reasons.append(words)
        remedies[words] = advice
    if totals.workers_lost:
        reasons.append(f"{_listed(totals.workers_lost)} died")
    if totals.incomplete_seconds:
        warnings.append(
            f"{counted(totals.incomplete_seconds, 'second')} came without every worker's report in time"
        )
    return Validity(valid=not reasons, reasons=tuple(reasons), warnings=tuple(warnings), remedies=remedies)


def _lag(totals: Totals, results: Sequence[ThresholdResult]) -> str:
    """The message about squall's lag; empty if there is none."""
    bounds = [result for result in results if result.latency_limit_ms is not None]
    limits = [result.latency_limit_ms for result in bounds if result.latency_limit_ms is not None]
    limit_ms = max(LAG_LIMIT_LEAST_MS, _LIMIT_SHARE * min(limits, default=0.0))
    lags = totals.second_lags(_phases_of(bounds))
    over = lags.above(limit_ms * 1_000_000)
    if over < _SECONDS_LEAST or over <= _SECONDS_SHARE_MAX * lags.count:
        return ""
    words = f"squall sent late: the p99 of its own lag was above {number(limit_ms)} ms"
    if limits and limit_ms > LAG_LIMIT_LEAST_MS:
        words += f", a tenth of the tightest bound on latency ({number(min(limits))} ms),"
    return f"{words} in {number(over)} of {number(lags.count)} seconds"


def _phases_of(bounds: Sequence[ThresholdResult]) -> Selection:
    phases: set[int] = set()
    for result in bounds:
        if result.phases is None:
            return EVERYTHING
        phases |= result.phases
    return Selection(phases=frozenset(phases)) if bounds else EVERYTHING


def _flipped(results: Sequence[ThresholdResult]) -> list[str]:
    return [
        f"{result.judgement.name} {result.judgement.bound} is {result.judgement.truth}, "
        f"and without squall's own lag it would be {result.without_pacer_lag}"
        for result in results
        if result.without_pacer_lag not in (None, result.judgement.truth)
    ]


def _listed(workers: set[int]) -> str:
    numbers = ", ".join(str(worker) for worker in sorted(workers))
    return f"worker {numbers}" if len(workers) == 1 else f"workers {numbers}"
