"""Sentences that all reports share: the verdict, and the outcomes of messages and connections.

They use figures of the summary and compute none. Text from outside (a node's name, an error) is made safe to print: a
service under test must not be able to write escape sequences to a terminal.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np
from msgspec.structs import replace

from squall.findings.anomalies import find_anomalies
from squall.findings.finding import Finding, finding_of, is_part_of
from squall.findings.growth import growth_finding
from squall.metrics.summary_document import DeliverySuccess, Summary, TroubleCount
from squall.record.findings import Alert, Failover, Outage
from squall.record.run import RunRecord
from squall.record.snapshots import OUTAGE, Event
from squall.record.verdicts import Judgement, StabilityCheck
from squall.reports.document import printable
from squall.statistics.formatting import NOT_MEASURED, count, duration, percent
from squall.statistics.history import History
from squall.units import counted

ACCOUNT_MISSING = "No second of the run was recorded."

EVENT_URGENCY: Final = {
    "outage": 0,
    "killed": 0,
    "worker_lost": 0,
    "not_healed": 0,
    "store": 0,
    "alert": 1,
    "stability": 1,
}
"""Kinds of events that are listed first if there are too many."""

_TEXTS_SHOWN: Final = 3

_URGENCY = {"failed": 0, "unknown": 1, "passed": 2}


def verdict_sentence(record: RunRecord, summary: Summary) -> str:
    """The result in one sentence; its first word is the outcome in capitals."""
    outcome = summary.verdict.outcome
    if outcome is None:
        lasted = f"after {duration(summary.duration_s)}" if summary.duration_s else "before its first second"
        return f"NO VERDICT: the run did not finish, its record ends {lasted}."
    incomplete = "" if record.complete else "; the record is not complete"
    return f"{outcome.upper()}: {_reason(record, summary)}{incomplete}."


def _reason(record: RunRecord, summary: Summary) -> str:
    """Why the verdict is what it is."""
    verdict = summary.verdict
    required = [each for each in verdict.judgements or () if each.required]
    if verdict.outcome == "passed":
        return _all_held(len(required))
    if failed := [each for each in required if each.truth == "failed"]:
        if known := _with_cause(summary):
            return known[0].cause
        first = failed[0].evidence  # that of integrity explains itself
        if failed[0].source != "integrity":
            first = f"{failed[0].name} {failed[0].bound} does not hold ({first})"
        return first + _and_more(len(failed) - 1, "failure")
    left_open = [each.name for each in required if each.truth == "unknown"]
    if record.verdict is not None and record.verdict.validity.reasons:
        return record.verdict.validity.reasons[0] + _so_undecided(len(left_open), len(required))
    reasons = verdict.reasons or ["no reason was recorded"]
    if left_open and len(reasons) == len(left_open) + 1:  # one event left all of these open
        return f"{reasons[0]}; that leaves open: {', '.join(left_open)}"
    return reasons[0] + _and_more(len(reasons) - 1, "reason")


def with_sentence(record: RunRecord, summary: Summary) -> Summary:
    """The summary for programs, with the sentence that opens the reports for people."""
    sentence = printable(verdict_sentence(record, summary))
    return replace(summary, verdict=replace(summary.verdict, sentence=sentence))


def notes(record: RunRecord, summary: Summary) -> list[str]:
    """Notes for reading the figures: validity, an early end, missing data."""
    verdict = summary.verdict
    lines = [f"what to do: {each.advice}" for each in _with_cause(summary)[:1] if each.advice]
    if record.verdict is not None:
        lines += [f"INVALID: {reason}" for reason in record.verdict.validity.reasons]
    lines += [f"warning: {warning}" for warning in verdict.warnings or ()]
    if verdict.stopped_by:
        lines.append(f"stopped by: {verdict.stopped_by}")
    lines += [f"{event.kind}: {event.text}" for event in record.events if event.kind == "store"]
    if not summary.events_complete:
        lines.append(
            "a worker died: what it saw after its last report is missing, so event counts are lower bounds"
        )
    if summary.window_exceeded:
        times = counted(summary.window_exceeded, "time")
        lines.append(f"more messages of a stream were missing at once than are remembered, {times}")
    if summary.service_unmeasured:
        lines.append(f"the service time of {counted(summary.service_unmeasured, 'message')} was not measured")
    if summary.invalid_utf8:
        many = count(summary.invalid_utf8)
        lines.append(
            f"text messages with invalid UTF-8: {many}; RFC 6455 would close such a connection with 1007, squall kept it"
        )
    return [printable(each) for each in lines]


def findings(summary: Summary, history: History | None = None) -> list[Finding]:
    """What stands out, in order of time; anomalies and stability checks only with the history."""
    faults = summary.faults.failovers
    noted: list[Alert | Outage] = [*summary.alerts, *summary.outages]
    found = [finding_of(each) for each in noted if not any(is_part_of(each, fault) for fault in faults)]
    found += [finding_of(each) for each in summary.faults.recoveries]
    found += [finding_of(each) for each in summary.faults.failovers]
    found += [growth_finding(each) for each in summary.growth or () if each.found]
    found += _kept_out(summary, history)
    if history is not None:
        found += [each for each in find_anomalies(history) if not _is_drop_of(each, faults)]
        found += [
            finding_of(each)
            for each in history.checks
            if not each.passed and not _counts_drops_of(each, faults)
        ]
    return sorted(found, key=lambda each: each.start_s)


def _is_drop_of(found: Finding, faults: Sequence[Failover]) -> bool:
    """Whether an anomaly is the drops of a fault of nodes."""
    return found.kind == "drops" and any(
        found.figure <= fault.lost
        and fault.ordered_s - 1 <= found.start_s <= fault.ordered_s + fault.watched_s
        for fault in faults
    )


def _counts_drops_of(check: StabilityCheck, faults: Sequence[Failover]) -> bool:
    """Whether a stability check failed only because of the drops of a fault of nodes."""
    return {name for name, *_ in check.failures} == {"connection_drops"} and any(
        check.drops <= fault.lost and check.start_ns <= (fault.zero_s or 0) * 1e9 <= check.end_ns
        for fault in faults
    )


def is_told(event: Event, summary: Summary) -> bool:
    """Whether an event tells again what the report says of a fault of nodes: its outage, or the alert on its drops."""
    again: Sequence[Outage | Event] = [event]
    if event.kind == OUTAGE:
        again = [each for each in summary.outages if abs((each.end_s or 0.0) - event.at_ns / 1e9) < 0.001]
    return any(is_part_of(each, fault) for each in again for fault in summary.faults.failovers)


def _kept_out(summary: Summary, history: History | None) -> Iterator[Finding]:
    """Sessions that could not connect or log in: from the first failed attempt to the last, if there is a history."""
    for judged in summary.verdict.judgements or ():
        if judged.name != "no session kept out" or judged.truth == "passed":
            continue
        start_s, end_s = 0.0, summary.duration_s
        if history is not None:
            names = [name for name in history.run.names() if name.startswith("trouble:")]
            before = [name for name in names if not name.startswith(("trouble:open ", "trouble:close "))]
            at_s = history.run.at_s()[sum(map(history.run.totals, before), np.zeros(len(history.run))) > 0]
            if len(at_s):
                start_s, end_s = max(0.0, float(at_s[0] - history.run.grain_s)), float(at_s[-1])
        yield Finding(kind="kept_out", start_s=start_s, end_s=end_s, text=f"kept out: {judged.evidence}")


def ramps(summary: Summary) -> list[str]:
    """The level that each adaptive ramp reached, and what stopped it."""
    sentences = []
    for phase in summary.phases:
        if not phase.adaptive:
            continue
        carried = f"{phase.name}: carried {count(phase.held_last)} of {count(phase.level_end)} connections"
        if phase.frozen_level is not None:
            carried += f"; stopped at {duration(phase.frozen_s)} because {phase.frozen_why}"
        sentences.append(carried)
    return sentences


def delivered_share(success: DeliverySuccess) -> str:
    """Delivery success: a share if it is known, else the ends of its interval."""
    if success.lower is None or success.upper is None:
        return NOT_MEASURED
    least, most = percent(success.lower), percent(success.upper)
    if success.lower == success.upper:
        return f"{least} of sent"
    return f"about {least} of sent" if least == most else f"between {least} and {most} of sent"


def sorted_judgements(summary: Summary) -> list[Judgement]:
    """The judgements: failed first, then unknown, then passed; each group in its original order."""
    return sorted(summary.verdict.judgements or (), key=lambda each: _URGENCY.get(each.truth, 1))


def failure(error: TroubleCount) -> str:
    """What failed, where, who caused it, and the service's text: upgrade status 403 (target): "no seat"."""
    return f"{error.step} {error.kind.replace('_', ' ')} ({_blamed(error)}){_texts_of_service(error)}"


def _texts_of_service(error: TroubleCount) -> str:
    """The most frequent texts of the service, with their counts if they differ."""
    if not error.said:
        return ""
    shown = [
        f'"{printable(text)}"' + ("" if times == error.count else f" ({count(times)})")
        for text, times in list(error.said.items())[:_TEXTS_SHOWN]
    ]
    more = len(error.said) - len(shown)
    return f": {', '.join(shown)}" + (f" and {counted(more, 'other text')}" if more else "")


def _blamed(error: TroubleCount) -> str:
    """Who caused errors of one kind: as counted, unless faults of the scenario did."""
    least, most = error.by_faults, error.by_faults_most
    if least == error.count:
        return "squall's own faults"
    if least == most:
        return f"{error.blame}; {count(least)} of them squall's own faults" if most else error.blame
    some = f"{count(least)} to {count(most)}" if least else f"up to {count(most)}"
    return f"{error.blame}; {some} of them squall's own faults, the log does not settle it"


def _with_cause(summary: Summary) -> list[Judgement]:
    """The required bounds that failed for a known cause."""
    judged = summary.verdict.judgements or ()
    return [each for each in judged if each.required and each.truth == "failed" and each.cause]


def _all_held(required: int) -> str:
    if not required:
        return "nothing was required"
    return "the one required bound held" if required == 1 else f"all {required} required bounds held"


def _so_undecided(undecided: int, required: int) -> str:
    """What is not decided in an invalid run without failures."""
    if not undecided:
        return f"; {_all_held(required)}" if required else ""
    rest = f"; the other {required - undecided} held" if required > undecided else ""
    return f", so {undecided} of {required} required bounds cannot be judged{rest}"


def _and_more(further: int, what: str) -> str:
    return "" if further < 1 else f", and {counted(further, f'more {what}')}"


LINES_MAX: Final = 6
"""More lines in one chart cannot be distinguished: the number of colours."""


def left_out(there: int, what: str = "line", drawn: int = LINES_MAX) -> str:
    """How many are not drawn, in a sentence; "" if all are."""
    more = there - drawn
    if more <= 0:
        return ""
    return f"{counted(more, f'more {what} is', f'more {what}s are')} not drawn."


def sentences(*texts: str) -> str:
    """The non-empty ones, one after another."""
    return " ".join(filter(None, texts))
