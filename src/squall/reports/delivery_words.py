"""What became of the messages, in sentences: what went wrong, where and when, and which faults explain it.

Computes nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from squall.charts.chart import Span
from squall.metrics.summary_document import SentBadlySecond, Summary, WorstStream
from squall.record.reconciliation import Explanation, FaultAccount, Reconciliation, Unexplained
from squall.statistics.formatting import count, milliseconds, percent, when
from squall.units import counted

_RANGES_SHOWN = 8
_STREAMS_SHOWN = 3
_ACKNOWLEDGED = "acknowledgement"
"""The evidence if deliveries cannot be observed."""


def delivery_sentences(summary: Summary, faults: Sequence[Span] = ()) -> list[str]:
    """The sentences; if nothing went wrong with any message, only that one."""
    delivery = summary.delivery
    if not delivery.sent:
        return []
    problems = [*_missing(summary, faults), *_irregularities(summary)]
    return problems or [_all_well(summary)]


def ranges_in_words(ranges: Sequence[tuple[int, int]], missing: int) -> str:
    """Numbers of a stream: 17, 20–24, …; the last sign if not all `missing` ones are listed."""
    shown = ", ".join(
        str(first) if first == last else f"{first}–{last}" for first, last in ranges[:_RANGES_SHOWN]
    )
    covered = sum(last - first + 1 for first, last in ranges[:_RANGES_SHOWN])
    return shown if covered >= missing else f"{shown}, …" if shown else ""


def _all_well(summary: Summary) -> str:
    """No failure was counted: what that means, and what it does not."""
    delivery = summary.delivery
    is_one = delivery.sent == 1
    all_of_them = "The only message" if is_one else f"All {count(delivery.sent)} messages"
    if summary.users.asks:
        return f"{all_of_them} {'was' if is_one else 'were'} answered or delivered; for users, order is not measured."
    if delivery.duplicated is None:
        some = "" if summary.evidence == _ACKNOWLEDGED else ", or arrived where that is seen"
        return (
            f"{all_of_them} {'was' if is_one else 'were'} acknowledged{some}; whether"
            f" {'it' if is_one else 'each'} arrived once, intact and in order was not measured."
        )
    figures = {"intact": delivery.corrupted_body, "in order": delivery.reordered}
    known = ["once", *(what for what, figure in figures.items() if figure is not None)]
    unknown = [what for what, figure in figures.items() if figure is None]
    but = (
        f"; whether {'it was' if is_one else 'they were'} {_listed(unknown)} was not measured"
        if unknown
        else ""
    )
    return f"{all_of_them} arrived {_listed(known)}{but}."


def _listed(words: Sequence[str]) -> str:
    """One, two and three."""
    return " and ".join(part for part in (", ".join(words[:-1]), *words[-1:]) if part)


def _missing(summary: Summary, faults: Sequence[Span]) -> Iterator[str]:
    sent = summary.delivery.sent
    for name, total in (("lost", summary.delivery.lost), ("unknown", summary.delivery.unknown)):
        if total:
            streams = [each for each in summary.worst_streams if getattr(each, name)]
            seconds = [each for each in summary.sent_badly.seconds if getattr(each, name)]
            outcome = "lost" if name == "lost" else "with an unknown outcome"
            timed = sum(getattr(each, name) for each in seconds)
            at = _when(seconds, summary.sent_badly.width_s, faults, timed, total)
            yield f"{count(total)} of {count(sent)} {outcome}{_where(name, total, streams)}{at}."


def _where(name: str, total: int, streams: Sequence[WorstStream]) -> str:
    covered = sum(getattr(each, name) for each in streams)
    if not streams or covered > total:
        return ""
    many = counted(len(streams), "connection")
    return f", all on {many}" if covered == total else f", {count(covered)} of them on {many}"


def _when(
    seconds: Sequence[SentBadlySecond], width_s: int, faults: Sequence[Span], timed: int, total: int
) -> str:
    """When the messages were sent whose time is known: `timed` of `total`."""
    if not seconds or timed > total:
        return ""
    start_s, end_s = seconds[0].second, seconds[-1].second + width_s
    names = list(dict.fromkeys(fault.name for fault in faults if fault.start < end_s and start_s < fault.end))
    while_on = "".join(
        (
            ", while the fault" if len(names) == 1 else ", while the faults",
            " ",
            ", ".join(f"'{name}'" for name in names),
        )
    )
    verb = " was on" if len(names) == 1 else " were on"
    those = "" if timed == total else f"{count(timed)} of them "
    return f", {those}sent {when(start_s, end_s)}" + (while_on + verb if names else "")


def _irregularities(summary: Summary) -> Iterator[str]:
    delivery, acknowledged = summary.delivery, summary.acknowledgements
    arrived = f"of {count(delivery.delivered)} that arrived"
    were = ("was", "were")
    limit = "their timeout" if summary.users.asks else "the longest time that their type may take"
    for total, (one, many), words in (
        (delivery.duplicated, ("duplicate", "duplicates"), "arrived"),
        (delivery.reordered, (arrived, arrived), "came after a later one"),
        (delivery.late, (arrived, arrived), f"came after {limit}"),
        (delivery.corrupted_body, ("copy", "copies"), "arrived damaged"),
        (delivery.corrupted_header, ("arrived", "arrived"), "with a damaged header"),
        (delivery.unexpected, ("arrived that was", "arrived that were"), "not sent to this receiver"),
        (acknowledged.acknowledged_lost, were, "acknowledged but never arrived"),
        (acknowledged.gave_up, were, "not acknowledged within all attempts"),
        (
            summary.ordering.causal_violations,
            ("answer was", "answers were"),
            "seen before the message itself",
        ),
    ):
        if total:
            yield f"{counted(total, one, many)} {words}."


# --- faults ---


def fault_lines(summary: Summary) -> list[str]:
    """The lines; none for a run without faults."""
    faults = summary.faults
    lines = []
    reconciliation = faults.reconciliation
    if reconciliation is not None:
        lines += [_account(each, faults.missed.get(each.name, 0)) for each in reconciliation.faults]
        lines.append(_explained(reconciliation))
        lines += _dropped(reconciliation)
        lines += _errors(reconciliation)
        lines += _unexplained("unexplained", reconciliation.unexplained)
        lines += _unexplained("late and unexplained", reconciliation.unexplained_late)
        lines += reconciliation.problems
    time = summary.acknowledgements.retry_recovery
    if reconciliation is not None and time.count:
        lines.append(
            f"a message whose first time-out had expired was acknowledged after {milliseconds(time.mean)} on"
            f" average, p99 {milliseconds(time.p99)}"
        )
    lines += _handled(summary)
    return lines


def not_sent_by(summary: Summary) -> str:
    """Why messages were not sent, if squall was not the cause."""
    reconciliation = summary.faults.reconciliation
    return (
        "a fault or the target"
        if reconciliation is not None and _are_faults(reconciliation)
        else "the target"
    )


def _are_faults(reconciliation: Reconciliation) -> bool:
    """Whether faults ended as many connections as were dropped, so that the target need not have ended any."""
    return 0 < reconciliation.dropped <= reconciliation.ended


def _dropped(reconciliation: Reconciliation) -> Iterator[str]:
    """How to read the number of drops: sessions cannot distinguish a proxy from the target behind it."""
    if _are_faults(reconciliation):
        yield (
            f"connections dropped {count(reconciliation.dropped)}: faults ended as many connections,"
            " which can explain all drops"
        )
    elif reconciliation.dropped and reconciliation.ended:
        ended = counted(reconciliation.ended, "connection")
        yield f"connections dropped {count(reconciliation.dropped)}: faults ended {ended}"


def _errors(reconciliation: Reconciliation) -> Iterator[str]:
    """How many of the errors that count as the target's were caused by faults."""
    total = sum(each.count for each in reconciliation.errors)
    least, most = reconciliation.errors_by_faults, reconciliation.errors_by_faults_most
    if not total:
        return
    doubt = f"up to {count(most - least)}{' more' * bool(least)} may be, the log does not settle it"
    known = f"{'all' if least == total else count(least)} caused by injected faults, by count"
    parts = [*([known] if least else []), *([doubt] if most > least else [])]
    yield f"errors that count as the target's {count(total)}: {'; '.join(parts)}"


def _account(fault: FaultAccount, missed: int) -> str:
    actions = ", ".join(
        f"{what} {count(times)}" for what, times in fault.deeds.items() if what not in ("on", "off")
    )
    without = f" ({counted(missed, 'was', 'were')} not connected)" if missed else ""
    kind = "" if fault.kind == fault.name else f" ({fault.kind})"
    return f"{fault.name}{kind}: {actions or 'did nothing'}{without}"


def _explained(reconciliation: Reconciliation) -> str:
    """Which outcomes the faults explain, in one line."""
    missing = [each for each in reconciliation.outcomes if each.total]
    if not missing:
        return "nothing was lost, late, duplicated or corrupted"
    return "; ".join(map(_outcome, missing))


def _outcome(each: Explanation) -> str:
    by = ", ".join(f"{count(times)} by {fault}" for fault, times in each.by_fault.items())
    explained = "all" if each.explained == each.total else count(each.explained)
    words = f"{each.outcome} {count(each.total)}: {explained} explained"
    if each.by_fault and sum(each.by_fault.values()) == each.explained:
        words += f" ({by})"
    if each.possible:
        words += f", {count(each.possible)} possibly"
    if each.unexplained:
        words += f", {count(each.unexplained)} UNEXPLAINED"
    return words


def _unexplained(what: str, streams: list[Unexplained]) -> Iterator[str]:
    for each in streams[:_STREAMS_SHOWN]:
        ranges = [(first, end - 1) for first, end in each.ranges]
        numbers = ranges_in_words(ranges, sum(end - first for first, end in each.ranges))
        yield f"{what}: stream {each.stream}, numbers {numbers}"
    if len(streams) > _STREAMS_SHOWN:
        yield f"and of {counted(len(streams) - _STREAMS_SHOWN, 'more stream')}: see summary.json"


def _handled(summary: Summary) -> Iterator[str]:
    faults = summary.faults
    if faults.server_delay_handling is not None:
        yield f"delayed messages acknowledged exactly once: {percent(faults.server_delay_handling)}"
    if faults.client_timeout_handling is not None:
        yield f"sessions that paused and lost nothing: {percent(faults.client_timeout_handling)}"
    if faults.not_sent:
        yield f"not sent because of a fault of squall's own sessions: {count(faults.not_sent)}"
