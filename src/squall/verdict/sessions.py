"""Judges the sessions that lost their connection in a failure: preservation, consistency and recovery time.

A session that no other node has answered for may or may not have been preserved. So may one without an answer, until it
has waited for longer than its recovery may take.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from typing import Final, Literal

import msgspec

from squall.consistency.sessions import Fate, Session
from squall.record.verdicts import Judgement
from squall.statistics.formatting import milliseconds, percent
from squall.verdict.judgement import Estimate, judge_figure

Criticality = Literal["medium", "high", "critical"]

PRESERVED_MIN: Final[dict[Criticality, float]] = {"medium": 0.95, "high": 0.95, "critical": 0.99}
RECOVERY_MAX_MS: Final[dict[Criticality, float]] = {"medium": 10_000, "high": 10_000, "critical": 5000}
CONSISTENCY_MIN: Final = 0.999

FATES: Final[dict[Fate, str]] = {
    "preserved": "preserved",
    "forgotten": "forgotten",
    "mixed_up": "mixed up",
    "incomplete": "missing a field",
    "outdated": "outdated or changed",
    "unanswered": "without an answer",
    "same_node": "not shown to be on another node",
}


class SessionTypeResult(msgspec.Struct, frozen=True, kw_only=True):
    """The sessions of one type that lost their connection. None is not measured."""

    type: str
    criticality: Criticality
    sessions: dict[str, int]
    """How many had each outcome: `preserved`, `forgotten`, `mixed_up`, …"""
    fields_read: int
    fields_right: int
    state_preservation_rate: float | None
    data_consistency: float | None
    """The share of the fields that came back which had the right value."""
    session_recovery_time: float | None
    """p99 in milliseconds; over several failures, the longest of them."""


def judge_type(
    name: str, criticality: Criticality, sessions: Sequence[Session], end_ns: int
) -> tuple[SessionTypeResult, list[Judgement]]:
    """The figures and bounds of one session type, in a run that watched them until `end_ns`."""
    limit_ms, share = RECOVERY_MAX_MS[criticality], PRESERVED_MIN[criticality]
    fates = Counter[str](each.fate for each in sessions)
    waited_ms = [max(0, end_ns - each.lost_ns) / 1e6 for each in sessions if each.fate == "unanswered"]
    read, right = sum(each.fields_read for each in sessions), sum(each.fields_right for each in sessions)
    preserved = None
    if sessions:
        possible = fates["preserved"] + fates["same_node"] + sum(each < limit_ms for each in waited_ms)
        words = ", ".join(f"{fates[fate]:,} {text}" for fate, text in FATES.items() if fates[fate])
        preserved = Estimate(fates["preserved"] / len(sessions), possible / len(sessions), words)
    consistent = Estimate.exact(right / read, f"{right:,} of {read:,} fields") if read else None
    recovery = _recovery(sessions, waited_ms)
    missing = "no state came back" if sessions else "no such session with state lost its connection"
    judgements = [
        judge_figure(
            f"{name}: {what}", figure, sign, limit, bound=f"{sign} {text}", source="failover", missing=missing
        )
        for what, figure, sign, limit, text in (
            ("preserved", preserved, ">", share, percent(share)),
            ("consistency", consistent, ">", CONSISTENCY_MIN, percent(CONSISTENCY_MIN)),
            ("recovery", recovery, "<", limit_ms, milliseconds(limit_ms)),
        )
    ]
    recovery_ms = recovery.most if recovery and math.isfinite(recovery.most) else None
    return _result(name, criticality, fates, (read, right), recovery_ms), judgements


def _recovery(sessions: Sequence[Session], waited_ms: Sequence[float]) -> Estimate | None:
    """Sessions without an answer took at least as long as they have waited."""
    times_ms = [
        (each.answered_ns - each.lost_ns) / 1e6
        for each in sessions
        if each.answered_ns is not None and each.fate in ("preserved", "same_node")
    ]
    least, most = p99([*times_ms, *waited_ms]), p99(times_ms + [math.inf] * len(waited_ms))
    if least is None or most is None:
        return None
    return Estimate(least, most, f"p99 {'' if least == most else 'at least '}{milliseconds(least)}")


def p99(values: Sequence[float]) -> float | None:
    """By nearest rank; None without values."""
    return sorted(values)[math.ceil(0.99 * len(values)) - 1] if values else None


def judge_mixing(sessions: Sequence[Session]) -> Judgement:
    """No client may get the state of another one, however rarely."""
    answered = [each for each in sessions if each.answered_ns is not None]
    mixed = sum(each.fate == "mixed_up" for each in answered)
    words = f"{mixed:,} of {len(answered):,} got the state of another session"
    return judge_figure(
        "sessions mixed up", Estimate.exact(mixed, words) if answered else None, source="failover"
    )


def over_failures(results: Sequence[SessionTypeResult]) -> SessionTypeResult:
    """One session type in several failures."""
    times = [each.session_recovery_time for each in results if each.session_recovery_time is not None]
    return _result(
        results[0].type,
        results[0].criticality,
        sum((Counter(each.sessions) for each in results), Counter[str]()),
        (sum(each.fields_read for each in results), sum(each.fields_right for each in results)),
        max(times) if len(times) == len(results) else None,
    )


def _result(
    name: str,
    criticality: Criticality,
    fates: Counter[str],
    fields: tuple[int, int],
    recovery_ms: float | None,
) -> SessionTypeResult:
    read, right = fields
    is_measured = fates.total() > fates["same_node"]
    return SessionTypeResult(
        type=name,
        criticality=criticality,
        sessions={fate: fates[fate] for fate in FATES},
        fields_read=read,
        fields_right=right,
        state_preservation_rate=fates["preserved"] / fates.total() if is_measured else None,
        data_consistency=right / read if read else None,
        session_recovery_time=recovery_ms,
    )
