"""The messages of a run in its report: counts, types, pushes, order, acknowledgements, and the worst streams."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from squall.charts.chart import Span
from squall.metrics.summary_document import Delivery, Ordering, Summary, WorstStream
from squall.reports.delivery_words import delivery_sentences, not_sent_by, ranges_in_words
from squall.reports.document import Block, Column, Facts, Sentences, table_of
from squall.reports.percentiles import percentile_tables
from squall.reports.wording import ACCOUNT_MISSING, delivered_share
from squall.statistics.formatting import (
    NOT_MEASURED,
    count,
    duration,
    megabytes,
    milliseconds,
    percent,
    rate,
    when,
)
from squall.units import counted

COUNTS: Final = {
    "intended": ("", ""),
    "not_sent": ("= ", ""),
    "delivered": ("+ ", ""),
    "wrong_replies": ("+ ", "no correct reply arrived"),
    "lost": ("+ ", ""),
    "unknown": ("+ ", "the connection or a worker died first"),
    "sent": ("", "intended − not sent"),
    "duplicated": ("", "extra intact copies"),
    "reordered": ("", ""),
    "late": ("", "after the maximum latency of their type"),
    "recovered": ("", "over a later connection"),
    "corrupted_body": ("", ""),
    "corrupted_header": ("", "belong to no message"),
    "unexpected": ("", "of another run or stream, or no envelope"),
    "confirmed": ("", "to their sender, by a reply or an acknowledgement"),
}
"""The counts of every report, by their field of `Delivery`: the sign in the sum, and an explanation for pages."""

_STREAMS_MAX: Final = 20


def messages(summary: Summary) -> Iterator[Block]:
    """The outcomes of all messages, and of each type."""
    whole = summary.delivery
    if whole.intended is None:
        yield Sentences([ACCOUNT_MISSING])
        return
    if not whole.intended and summary.evidence is None:
        yield Sentences(["No messages were planned."])
    shown = _counted(summary)
    facts = [
        (f"{sign}{_plain(field)}", count(getattr(whole, field)), words)
        for field, (sign, words) in COUNTS.items()
        if field in shown
    ]
    yield Facts("Messages", facts)
    evidence = f" (evidence: {summary.evidence})" if summary.evidence else ""
    texts = [f"Delivered: {delivered_share(summary.delivery_success)}{evidence}."] if whole.sent else []
    if whole.not_sent:
        target, squall = count(summary.not_sent.target), count(summary.not_sent.squall)
        texts.append(f"Not sent because of {not_sent_by(summary)}: {target}, because of squall: {squall}.")
    yield Sentences(texts)
    types = summary.delivery_by_type
    if whole.intended and len(types) > 1:
        known = [field for field in shown if any(getattr(each, field) is not None for each in types.values())]
        columns = [Column[tuple[str, Delivery]]("type", lambda each: each[0]), *map(_of_type, known)]
        yield table_of("Messages by type", columns, types.items())
    yield from _pushed(summary)


def throughput(summary: Summary) -> Iterator[Block]:
    """Messages and bytes per second."""
    figures = summary.throughput
    rows = [
        ("sent", figures.sent_per_s, rate(figures.sent_per_s, "msg")),
        ("delivered", figures.delivered_per_s, rate(figures.delivered_per_s, "msg")),
        ("sending time", figures.sending_s, duration(figures.sending_s)),
        ("messages received", figures.messages_received, count(figures.messages_received)),
        ("bytes sent", figures.bytes_sent, megabytes(figures.bytes_sent)),
        ("bytes received", figures.bytes_received, megabytes(figures.bytes_received)),
    ]
    yield Facts("Throughput", [(name, shown) for name, value, shown in rows if value is not None])


def delivery(summary: Summary, faults: Sequence[Span], *, running: bool) -> Iterator[Block]:
    """What went wrong with messages, by stream; their order; acknowledgements. `faults` has when faults were on."""
    if not running:
        yield Sentences(delivery_sentences(summary, faults))
    worst = summary.worst_streams[:_STREAMS_MAX]
    if worst:
        caption = "The worst streams, with the numbers that are missing"
        yield table_of(caption, _STREAM, worst, brief=False)
    if more := len(summary.worst_streams) - len(worst):
        yield Sentences([f"{counted(more, 'more is', 'more are')} in summary.json."], brief=False)
    whole = summary.ordering
    if whole.accuracy is not None or whole.causal_pairs is not None:
        types = summary.ordering_by_type if len(summary.ordering_by_type) > 1 else {}
        yield table_of("The order of messages", _ORDER, [("all", whole), *types.items()], brief=False)
    yield from _acknowledged(summary)


def _counted(summary: Summary) -> list[str]:
    """The counts to show. Zeros are hidden for wrong replies, and for all counts if the run sends nothing."""
    is_sending = summary.delivery.intended or summary.evidence is not None
    return [
        field
        for field in COUNTS
        if getattr(summary.delivery, field) or (is_sending and field != "wrong_replies")
    ]


def _plain(field: str) -> str:
    return field.replace("_", " ")


def _of_type(field: str) -> Column[tuple[str, Delivery]]:
    return Column(
        _plain(field),
        lambda each: count(getattr(each[1], field)),
        brief=field == "intended" or bool(COUNTS[field][0]),
    )


def _pushed(summary: Summary) -> Iterator[Block]:
    """Pushed messages, and why messages were not the expected ones; nothing without either."""
    push = summary.push
    if push.received is not None:
        covers = ", ".join(dict.fromkeys(summary.latency_phases))
        rows = [("pushed", count(push.received), ""), ("per second", rate(push.per_s, "msg"), f"in {covers}")]
        if push.missing is None:
            rows.append(("missing", NOT_MEASURED, "no message carried a number"))
        else:
            rows += [
                ("missing", count(push.missing), "skipped sequence numbers that are still missing"),
                ("gaps", count(push.gaps), ""),
                ("duplicated", count(push.duplicated), ""),
                ("reordered", count(push.reordered), ""),
                ("with a number", count(push.sequenced), ""),
            ]
        if push.negative_delays:
            rows.append(("negative delays", count(push.negative_delays), "stamped later than they arrived"))
        yield Facts("Pushed messages", rows)
    if summary.misfits:
        reasons = (f"{_plain(why)} {count(times)}" for why, times in summary.misfits.items())
        yield Sentences([f"Unmatched messages, by reason: {', '.join(reasons)}."])


def _acknowledged(summary: Summary) -> Iterator[Block]:
    """Acknowledged messages, and how long it took; nothing without acknowledgements."""
    acks = summary.acknowledgements
    if acks.acknowledged is None:
        return
    rows = [
        ("acknowledged", count(acks.acknowledged), f"of {count(summary.delivery.sent)} sent"),
        ("at the first try", count(acks.acknowledged_first), ""),
        ("needed a retry", count(acks.retried), f"{count(acks.retries_sent)} were sent again"),
        ("of them acknowledged", count(acks.retry_acknowledged), ""),
        ("never acknowledged", count(acks.gave_up), "within all attempts"),
        ("acknowledged but never arrived", count(acks.acknowledged_lost), ""),
        ("acknowledged again", count(acks.ack_duplicates), ""),
        ("acknowledged, never sent", count(acks.ack_unexpected), ""),
        ("copies before de-duplication", count(acks.duplicate_arrivals), ""),
    ]
    times = [
        ("acknowledged", acks.ack_time, "from the attempt that is acknowledged"),
        ("total", acks.ack_time_total, "from the intended send"),
        ("recovered", acks.retry_recovery, "from the first time-out, where there was one"),
    ]
    yield Facts("Acknowledgements", rows, brief=False)
    yield from percentile_tables("Time to the acknowledgement", times, brief=False)


def _missing(total: int, ranges: Sequence[tuple[int, int]]) -> str:
    return f"{count(total)}: {ranges_in_words(ranges, total)}" if total and ranges else count(total)


_STREAM: Final[Sequence[Column[WorstStream]]] = (
    Column(
        "stream", lambda each: str(each.stream) if each.member is None else f"{each.stream} to {each.member}"
    ),
    Column("population", lambda each: each.population),
    Column("lost", lambda each: _missing(each.lost, each.lost_ranges)),
    Column("unknown", lambda each: _missing(each.unknown, each.unknown_ranges)),
    Column("duplicated", lambda each: count(each.duplicated)),
    Column("out of order", lambda each: count(each.reordered)),
    Column(
        "sent", lambda each: "" if each.first_sent_s is None else when(each.first_sent_s, each.last_sent_s)
    ),
    Column("its connection", lambda each: each.why),
)
_ORDER: Final[Sequence[Column[tuple[str, Ordering]]]] = (
    Column("type", lambda each: each[0]),
    Column("in order", lambda each: percent(each[1].accuracy)),
    Column("in order within the type", lambda each: percent(each[1].in_type)),
    Column("delayed by an in-order receiver", lambda each: milliseconds(each[1].latency_mean_ms)),
    Column("gaps", lambda each: count(each[1].gaps)),
    Column("messages in gaps", lambda each: count(each[1].in_gaps)),
    Column("with a cause", lambda each: count(each[1].causal_pairs)),
    Column("seen before their cause", lambda each: count(each[1].causal_violations)),
    Column("time stamps checked", lambda each: count(each[1].timestamps_judged)),
    Column("time stamps wrong", lambda each: count(each[1].timestamps_wrong)),
)
