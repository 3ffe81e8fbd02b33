"""Recommendations from alerts and verdicts, each with its evidence. Pure.

There is no recommendation without evidence, and there may be none at all. A rule uses only alerts that were raised and
judgements that failed; what is unknown or not measured leads to none. In an invalid run squall itself may have caused
the latency, so recommendations based on it are left out. Failures that faults of the scenario explain completely lead
to no recommendation for the target either.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, Literal

import msgspec

from squall.findings.finding import finding_of
from squall.record.findings import Alert
from squall.record.reconciliation import Reconciliation
from squall.record.resources import ResourceSample
from squall.record.run import RunRecord
from squall.record.verdicts import NOTHING_LEFT, CleanupResult, Judgement, Validity
from squall.statistics.estimates import percent

Subject = Literal["target", "squall"]
"""Who can act on a recommendation: the operator of the service, or the person who runs the test."""


class Recommendation(msgspec.Struct, frozen=True, kw_only=True):
    """What to do, and why: the evidence in words, with figures and bounds."""

    about: Subject
    advice: str
    evidence: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class AdviceContext:
    """What recommendations are based on. `validity` and `judgements` come with the verdict."""

    alerts: Sequence[Alert] = ()
    judgements: Sequence[Judgement] = ()
    validity: Validity | None = None
    left: CleanupResult = field(default_factory=CleanupResult)
    """What was left open at the end."""
    faults: Reconciliation | None = None
    """What the faults of the run explain; None if there were none, or it is not known."""
    cpu_bound: float | None = None
    """The threshold of the alert on the target's CPU; None if that is switched off."""
    cpu_while: Mapping[Alert, float] = field(default_factory=dict)
    """The highest CPU usage of the target that was measured during each alert."""

    def is_explained_by_faults(self, outcome: str) -> bool:
        """Whether faults explain all messages with an outcome, or ("dropped") ended as many connections as were dropped."""
        if self.faults is None:
            return False
        if outcome == "dropped":
            return 0 < self.faults.dropped <= self.faults.ended
        return any(
            each.outcome == outcome and 0 < each.total == each.explained for each in self.faults.outcomes
        )

    def raised(self, name: str) -> list[Alert]:
        """The alerts with this name."""
        return [alert for alert in self.alerts if alert.name == name]

    @property
    def is_latency_from_target(self) -> bool:
        """Whether squall itself is ruled out as the cause."""
        return self.validity is None or self.validity.valid


def recommendations(context: AdviceContext) -> tuple[Recommendation, ...]:
    """All recommendations, in the order of the rules; there may be none."""
    return tuple(advice for rule in _RULES for advice in rule(context))


def _squall_lagged(context: AdviceContext) -> Iterator[Recommendation]:
    if context.validity is None or context.validity.valid:
        return
    remedies = context.validity.remedies
    for reason, remedy in remedies.items():
        yield Recommendation(about="squall", advice=_sentence(remedy), evidence=(reason,))
    if late := tuple(reason for reason in context.validity.reasons if reason not in remedies):
        yield Recommendation(
            about="squall",
            advice="Give squall more resources (cores of its own, more workers, another machine), and repeat the"
            " run: squall itself could have changed a verdict.",
            evidence=late,
        )


def _cpu_and_latency(context: AdviceContext) -> Iterator[Recommendation]:
    """Slow while the CPU was busy, or while it was not; neither if nothing was measured meanwhile."""
    full = context.raised("cpu_usage")
    slow = context.raised("connection_latency") if context.is_latency_from_target else []
    together = [(one, other) for one in slow for other in full if _overlap(one, other)]
    if together:
        yield Recommendation(
            about="target",
            advice="Give the target more CPU, or spread its connections over more nodes: it was slow while its"
            " CPU was fully used.",
            evidence=tuple(
                _alert(alert) for alert in dict.fromkeys(each for pair in together for each in pair)
            ),
        )
    elif full:
        yield Recommendation(
            about="target",
            advice="Plan for more CPU before the load grows: its use was above the bound.",
            evidence=tuple(map(_alert, full)),
        )
    bound = context.cpu_bound
    idle = {one: context.cpu_while[one] for one in slow if one in context.cpu_while}
    if bound is not None and idle and not together and max(idle.values()) <= bound:
        yield Recommendation(
            about="target",
            advice="Look for what the target waits for (a lock, one busy thread, a store behind it): it was slow"
            " while its CPU was not fully used.",
            evidence=(
                *map(_alert, idle),
                f"cpu_usage: at most {percent(max(idle.values()))} meanwhile, its bound is {percent(bound)}",
            ),
        )


def _memory(context: AdviceContext) -> Iterator[Recommendation]:
    full = context.raised("memory_usage")
    if full:
        yield Recommendation(
            about="target",
            advice="Raise the target's memory limit, or find what keeps the memory: see whether it comes down once"
            " the connections are gone.",
            evidence=tuple(map(_alert, full)),
        )


def _failed_bounds(context: AdviceContext) -> Iterator[Recommendation]:
    """Advice for each known cause; otherwise the general advice for each kind of failed check."""
    caused = [each for each in context.judgements if each.truth == "failed" and each.advice]
    for advice in dict.fromkeys(each.advice for each in caused):
        evidence = tuple(_judgement(each) for each in caused if each.advice == advice)
        yield Recommendation(about="target", advice=_sentence(advice), evidence=evidence)
    explained = {each.name for each in caused}
    for names, advice in _ADVICE_ON_FAILED.items():
        failed = [each for each in context.judgements if each.name in names and each.truth == "failed"]
        raised = [
            alert for alert in context.raised("connection_drop_rate") if "connection drop rate" in names
        ]
        if explained.intersection(names):
            continue
        if (failed or raised) and not context.is_explained_by_faults(_OUTCOME_BY_CHECKS.get(names, "")):
            yield Recommendation(
                about="target", advice=advice, evidence=(*map(_judgement, failed), *map(_alert, raised))
            )


def _left_behind(context: AdviceContext) -> Iterator[Recommendation]:
    """By the side that left something open: the target, or squall."""
    failed = [each for each in context.judgements if each.name == NOTHING_LEFT and each.truth == "failed"]
    evidence = tuple(map(_judgement, failed))
    if failed and context.left.at_target:
        yield Recommendation(
            about="target",
            advice="See why the target keeps connections that its clients have closed.",
            evidence=evidence,
        )
    if failed and context.left.at_squall:
        yield Recommendation(
            about="squall",
            advice="Report it: squall itself left connections, descriptors or tasks behind, which is a bug of squall"
            " or of an extension.",
            evidence=evidence,
        )


_ADVICE_ON_FAILED: Final[dict[tuple[str, ...], str]] = {
    ("connect success", "connections established", "connections reached", "no session kept out"): (
        "See why connects fail (the errors name the step and the cause). Check the target's listen backlog, its"
        " limit of open files, and the connection limit of any proxy in front of it."
    ),
    ("connection drop rate", "connection stability", "no drop"): (
        "Find out why connections are dropped: the errors and close codes say how, the node and"
        " the time say where to look in the target's log."
    ),
    ("delivery", "none lost"): (
        "Trace a lost message through the target: its connection stayed open, so it was received and not passed on."
    ),
    ("none reordered", "none duplicated"): (
        "Look for parallel paths through the target, or retries without de-duplication: messages were reordered"
        " or duplicated on one connection."
    ),
    ("promise: at-most-once", "promise: at-least-once", "promise: exactly-once"): (
        "For duplicates, look for retries without de-duplication. For lost messages, look for acknowledgements"
        " that are sent before the message is stored."
    ),
    ("no body corrupted", "no header corrupted"): (
        "Look for what rewrites payloads between receipt and sending: checksums did not match."
    ),
    ("not sent by the target's doing",): (
        "Let the target read as fast as its clients send: unsent bytes piled up until messages were given up, or its"
        " connections were gone when messages were due."
    ),
    ("graceful disconnections",): (
        "Make the target and any proxy in front of it answer close frames (RFC 6455, section 7): clients that leave are"
        " cut or left waiting."
    ),
}
"""By bound: what to do if it failed."""

_OUTCOME_BY_CHECKS: Final = {
    ("connection drop rate", "connection stability", "no drop"): "dropped",
    ("delivery", "none lost"): "lost",
    ("no body corrupted", "no header corrupted"): "corrupted",
}
"""By bound: the outcome that faults may explain completely."""

_RULES: Final[tuple[Callable[[AdviceContext], Iterator[Recommendation]], ...]] = (
    _squall_lagged,
    _cpu_and_latency,
    _memory,
    _failed_bounds,
    _left_behind,
)


def _overlap(one: Alert, other: Alert) -> bool:
    """Whether two alerts were active at the same time."""
    return (other.cleared_s is None or one.raised_s <= other.cleared_s) and (
        one.cleared_s is None or other.raised_s <= one.cleared_s
    )


def _alert(alert: Alert) -> str:
    return str(finding_of(alert))


def _judgement(judgement: Judgement) -> str:
    return f"failed: {judgement.name} {judgement.bound} ({judgement.cause or judgement.evidence})"


def _sentence(advice: str) -> str:
    return f"{advice[:1].upper()}{advice[1:]}."


_NS: Final = 1_000_000_000


def advice_context(record: RunRecord, alerts: Sequence[Alert]) -> AdviceContext:
    """The context from a run's record; `alerts` are those of its events.

    The record does not say which side left something open: no recommendation is based on that.
    """
    if record.verdict is None:
        return AdviceContext(alerts=alerts)
    monitoring: dict[str, Any] = record.header.scenario.get("monitoring") or {}
    slow = [alert for alert in alerts if alert.name == "connection_latency"]
    return AdviceContext(
        alerts=alerts,
        judgements=record.verdict.judgements,
        validity=record.verdict.validity,
        faults=record.reconciliation,
        cpu_bound=(monitoring.get("alerts") or {}).get("cpu_usage"),
        cpu_while=highest_cpu(slow, record.resources, interval_s=monitoring.get("interval", 0)),
    )


def highest_cpu(
    alerts: Iterable[Alert], samples: Iterable[ResourceSample], *, interval_s: float
) -> dict[Alert, float]:
    """The highest measured CPU usage of the target during each alert.

    An alert is raised at the end of its first interval, so it was active from `interval_s` before. One without a
    measurement is left out.
    """
    highest: dict[Alert, float] = {}
    listed = tuple(alerts)
    for sample in samples:
        if sample.role != "target" or sample.cpu_share is None:
            continue
        at_s = sample.at_ns / _NS
        for alert in listed:
            ended = alert.cleared_s is not None and at_s > alert.cleared_s
            if alert.raised_s - interval_s < at_s and not ended:
                highest[alert] = max(highest.get(alert, 0.0), sample.cpu_share)
    return highest
