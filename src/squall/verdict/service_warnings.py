"""Warnings about a service or proxy: problems that real clients would have but that no bound covers, with a solution.

Warnings rest on observations only, and say how often they were made. Pure.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import msgspec

from squall.metrics.cell_totals import ConnectionTotals, MessageTotals
from squall.metrics.totals import Selection, Totals
from squall.record.verdicts import Judgement
from squall.scenario.models import Scenario
from squall.statistics.estimates import number
from squall.units import counted
from squall.verdict.admission import connects_failed, drops
from squall.verdict.causes import summarize

_QUIET_LEAST: Final = 2
"""At least this many connections must have ended after the same time."""
_NEARLY_ALL: Final = (0.1, 0.5, 0.9)
_QUIET_SHARE_LEAST: Final = 0.5
"""The share of all dropped connections: if a service with traffic stops, some of its connections happen to be quiet."""
_TOLERANCE_S: Final = 0.25
_TOLERANCE: Final = 0.02
_TOLERANCE_MOST_S: Final = 1.0
"""How far idle times may differ and still show one limit, since timers and busy machines are late. It does not grow
with the idle time, because connections that a ramp opened one after the other may all end at the same moment.
"""
_WHOLE_SECONDS_FROM_S: Final = 10


def service_warnings(connections: ConnectionTotals) -> tuple[str, ...]:
    """All warnings on a finished run."""
    return (*_subprotocol(connections), *_other_form(connections), *_idle_limit(connections))


def unbounded_problems(scenario: Scenario, totals: Totals) -> tuple[str, ...]:
    """Problems that no bound covers, for a run that passed."""
    failures = () if scenario.faults else _passed_failures(totals.connections())
    return (*_silent_feeds(scenario, totals), *failures)


def _passed_failures(connections: ConnectionTotals) -> Iterator[str]:
    """Connections that were dropped for good, and connects that succeeded only at another try."""
    if connections.dropped > connections.reconnected + connections.cut and (
        words := drops(connections).words
    ):
        yield words
    if failed := connects_failed(connections, ("target", "network")):
        result = "not all connects succeeded at once"
        yield summarize(failed, connections.attempted, "tries", result=result).words


def _silent_feeds(scenario: Scenario, totals: Totals) -> Iterator[str]:
    """Connections of a push feed that received nothing, although others did."""
    for population in scenario.populations:
        connections = totals.connections(Selection(population=population.name))
        if population.exchange.counts_pushes and connections.pushed and connections.without_messages:
            yield (
                f"{number(connections.without_messages)} of {number(connections.established)} connections"
                " received no message, and others did"
            )


def idle_limit_s(ended_quiet: Mapping[str, int]) -> float | None:
    """The idle time after which nearly all quiet connections were ended, by their idle times; None if they differ."""
    times_s = sorted(Counter({float(time): count for time, count in ended_quiet.items()}).elements())
    if len(times_s) < _QUIET_LEAST:
        return None
    least, middle, most = (times_s[int(share * (len(times_s) - 1) + 0.5)] for share in _NEARLY_ALL)
    tolerance = min(_TOLERANCE_MOST_S, max(_TOLERANCE_S, _TOLERANCE * middle))
    return middle if most - least <= tolerance else None


def _subprotocol(connections: ConnectionTotals) -> Iterator[str]:
    if connections.without_subprotocol:
        yield (
            "the service chose none of the sub-protocols that were offered, on"
            f" {number(connections.without_subprotocol)} of {number(connections.established)} connections: a browser"
            " would fail each of these"
        )


def _other_form(connections: ConnectionTotals) -> Iterator[str]:
    for reason, (sent, came) in OTHER_FORMS.items():
        if times := connections.misfits[reason]:
            one = f"message was sent as {sent} and came back as a {came} frame, which a client does not take for it"
            many = f"messages were sent as {sent} and came back as {came} frames, which a client does not take for them"
            yield (
                f"{counted(times, one, many)}: let the service answer in the form of the message, or send"
                f" {came} (--format {came})"
            )


def _idle_limit(connections: ConnectionTotals) -> Iterator[str]:
    ended = connections.ended_quiet.total()
    limit_s = idle_limit_s(connections.ended_quiet)
    if limit_s is not None and ended >= _QUIET_SHARE_LEAST * connections.dropped:
        after = number(round(limit_s, None if limit_s >= _WHOLE_SECONDS_FROM_S else 1))
        yield (
            f"{number(ended)} quiet connections were ended after {after} s without traffic: the idle timeout of a"
            " proxy or of the service, unless that restarted then. Let the service send pings more often, or the clients"
            " (ping_interval); browsers send none"
        )


OTHER_FORMS: Final = {
    "binary_for_text": ("text", "binary"),
    "text_for_binary": ("binary", "text"),
}
"""By reason: the form of the sent frames, and the form that came back."""


def name_other_forms(
    judgements: Iterable[Judgement], messages: MessageTotals, connections: ConnectionTotals
) -> list[Judgement]:
    """The checks; those that failed because of the form of the frames name that as their evidence."""
    counts = {
        "messages delivered": messages.sent,
        "none lost": messages.lost,
        "no body corrupted": messages.corrupted_body,
    }
    changed = [(connections.misfits[reason], *forms) for reason, forms in OTHER_FORMS.items()]
    words = " and ".join(
        f"{number(times)} came back as {came}, not {sent}" for times, sent, came in changed if times
    )
    came_back = sum(times for times, *_ in changed)

    def named(judgement: Judgement) -> Judgement:
        if not words or judgement.truth != "failed" or judgement.name not in counts:
            return judgement
        explains_all = came_back >= counts[judgement.name]
        evidence = words if explains_all else f"{judgement.evidence}; {words}"
        return msgspec.structs.replace(judgement, evidence=evidence)

    return [named(each) for each in judgements]
