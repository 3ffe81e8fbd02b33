"""The catalogue of all metrics that a threshold can name.

Counters and times have theirs from the table in `squall.record.counters`. For any other metric add an entry: thresholds,
their messages, the checks of a scenario and the table in docs/reference/metrics.md follow from it. An entry says how its
figure is read from the run's totals. `squall.metrics.metric` explains the kinds.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Final

from squall.metrics.cell_totals import DERIVED, MessageTotals
from squall.metrics.metric import (
    IN_CONNECTIONS,
    Between,
    Metric,
    Share,
    connection_share,
    metrics_of_connections,
    metrics_of_messages,
    resource,
    resource_count,
)
from squall.metrics.pushes import push_figure
from squall.metrics.success import ack_success, checksum_success, confirmed, confirmed_count, retry_success
from squall.metrics.summary_details import CAUSAL_PAIRS_MIN, server_delay_handling
from squall.metrics.throughput import phase_throughput, system_throughput
from squall.metrics.totals import Selection, Totals
from squall.metrics.users import USER_METRICS
from squall.record.counters import CONNECTIONS, MESSAGES, Tracked


def _delivery_success(totals: Totals, selection: Selection) -> Share:
    messages = totals.messages(selection)
    return Share(messages.delivered, messages.sent - messages.lost, messages.sent)


def _arrived_share(
    name: str,
    about: str,
    part: Callable[[MessageTotals], int],
    *,
    tracked: Tracked = "sequence_numbers",
) -> Metric:
    """A rate of the messages that arrived, each counted once."""

    def read(totals: Totals, selection: Selection) -> Share:
        messages = totals.messages(selection)
        return Share(part(messages), part(messages), messages.delivered)

    return Metric(
        name=name,
        about=about,
        read=read,
        windowed=True,
        events=True,
        tracked=tracked,
        by_receiver=True,
    )


def _ordering_latency(totals: Totals, selection: Selection) -> Share:
    """If some waits are not completely known, neither is their duration."""
    messages = totals.messages(selection)
    waited_ms = messages.order_wait_ns_sum / 1e6
    return Share(waited_ms, math.inf if messages.order_wait_unmeasured else waited_ms, messages.delivered)


def _gaps(name: str, unit: str, about: str, field: str) -> Metric:
    """A counter of messages lost in the middle of a stream: unknown messages may turn out to be lost, too."""

    def read(totals: Totals, selection: Selection) -> Between:
        messages = totals.messages(selection)
        count: int = getattr(messages, field)
        return Between(count, count + messages.unknown + messages.unsettled)

    return Metric(
        name=name,
        kind="counter",
        unit=unit,
        about=about,
        read=read,
        windowed=True,
        tracked="sequence_numbers",
        by_receiver=True,
    )


def _timestamp_success(totals: Totals, selection: Selection) -> Share:
    messages = totals.messages(selection)
    right = messages.timestamps_judged - messages.timestamps_wrong
    return Share(right, right, messages.timestamps_judged)


def _causality(totals: Totals, selection: Selection) -> int | None:
    """Violations; not measured with too few pairs."""
    messages = totals.messages(selection)
    return messages.causal_violations if messages.causal_pairs >= CAUSAL_PAIRS_MIN else None


def _server_delays(totals: Totals, _: Selection) -> Share | None:
    """At least those that no second answer can explain; at most those that were not missing."""
    reconciliation, least = totals.reconciliation, server_delay_handling(totals)
    if reconciliation is None or least is None:
        return None
    return Share(
        least * reconciliation.delayed,
        reconciliation.delayed - reconciliation.delayed_lost,
        reconciliation.delayed,
    )


def _stability(totals: Totals, selection: Selection) -> Share:
    level = totals.level(selection)
    held_s, planned_s = level.held_of_planned_ns / 1e9, level.planned_ns / 1e9
    return Share(held_s, held_s, planned_s)


def _errors(totals: Totals, selection: Selection) -> int:
    return sum(
        count
        for failure, count in totals.connections(selection).troubles.items()
        if selection.step in (None, failure.step)
        and selection.kind in (None, failure.kind)
        and selection.blame in (None, failure.blame)
    )


def _unmatched(totals: Totals, selection: Selection) -> int:
    mismatches = totals.connections(selection).misfits
    return mismatches.total() if selection.kind is None else mismatches[selection.kind]


def _followed(name: str, figure: str, unit: str, about: str) -> Metric:
    """The figures of a pushed sequence; not measured if no message carried a number."""
    return Metric(
        name=name,
        kind="counter",
        unit=unit,
        about=f"pushed: {about}, on a connection and key",
        tags=IN_CONNECTIONS,
        read=lambda totals, selection: push_figure(totals.connections(selection), figure),
    )


def _close_codes(totals: Totals, selection: Selection) -> int:
    codes = totals.connections(selection).close_codes
    return codes.total() if selection.code is None else codes[selection.code]


METRICS: Final[tuple[Metric, ...]] = (
    *metrics_of_messages(MESSAGES | DERIVED),
    *metrics_of_connections(CONNECTIONS),
    Metric(
        name="ws_delivery_success",
        about="delivered / sent to (delivered + unknown) / sent",
        read=_delivery_success,
        windowed=True,
    ),
    Metric(
        name="ws_checksum_success",
        about="good / all envelopes that came, acknowledgements too; a damaged header is of no type",
        read=checksum_success,
        events=True,
        tracked="checksums",
    ),
    _arrived_share(
        "ws_ordering_accuracy",
        "messages that came before all their successors / messages that arrived",
        lambda each: each.delivered - each.reordered,
    ),
    _arrived_share(
        "ws_order_in_type",
        "messages that came before all their successors of their type / messages that arrived",
        lambda each: each.delivered - each.reordered_in_type,
    ),
    _arrived_share("ws_out_of_order_rate", "reordered / messages that arrived", lambda each: each.reordered),
    _arrived_share(
        "ws_duplicate_rate",
        "duplicates / messages that arrived",
        lambda each: each.duplicated,
        tracked="",
    ),
    Metric(
        name="ws_ordering_latency",
        kind="mean",
        unit="ms",
        about="how long an in-order receiver would have buffered a message",
        read=_ordering_latency,
        windowed=True,
        events=True,
        tracked="sequence_numbers",
        by_receiver=True,
    ),
    _gaps(
        "ws_msgs_in_gaps",
        "messages",
        "sequence numbers that never arrived, although a later one did",
        "messages_in_gaps",
    ),
    _gaps(
        "ws_sequence_gaps",
        "gaps",
        "runs of sequence numbers that never arrived, although a later one did",
        "gaps",
    ),
    Metric(
        name="ws_timestamp_success",
        about="messages stamped no earlier than any of their stream that had come, and no later than they came",
        read=_timestamp_success,
        events=True,
        tracked="timestamps",
    ),
    Metric(
        name="ws_causal_violations",
        kind="counter",
        unit="messages",
        about=f"messages seen before the one that they answer; not measured below {CAUSAL_PAIRS_MIN:,} pairs",
        read=_causality,
        events=True,
        tracked="causality",
    ),
    Metric(
        name="ws_confirmation_success",
        about="messages confirmed to their sender, by the reply or an acknowledgement / messages sent; not in rooms",
        read=confirmed,
        windowed=True,
        tracked="confirmations",
    ),
    Metric(
        name="ws_msgs_confirmed",
        kind="counter",
        unit="messages",
        about="messages confirmed to their sender, by the reply or an acknowledgement; not in rooms",
        read=confirmed_count,
        windowed=True,
        tracked="confirmations",
    ),
    Metric(
        name="ws_ack_success",
        about="messages acknowledged within all their attempts / messages sent",
        read=ack_success,
        windowed=True,
        tracked="confirmations",
    ),
    Metric(
        name="ws_retry_success",
        about="messages that were acknowledged after a retry / messages that needed one",
        read=retry_success,
        windowed=True,
        tracked="confirmations",
    ),
    Metric(
        name="ws_server_delay_handling",
        about="messages that a fault held on their way and that ended acknowledged once / all such messages, at least",
        tags=(),
        read=_server_delays,
    ),
    connection_share(
        "ws_client_timeout_handling",
        "sessions that a fault made silent and of which nothing was missing / all such sessions that have ended",
        lambda each: (each.silence_handled, each.silenced),
        tags=(),
    ),
    Metric(
        name="ws_system_throughput",
        unit="messages a second",
        about="delivered / seconds of sending, which are known to the second at either end",
        tags=(),
        read=system_throughput,
        windowed=True,
        timed=True,
    ),
    Metric(
        name="ws_throughput",
        unit="messages a second",
        about="messages delivered while the phase lasted / its seconds; what came after it does not count",
        tags=("phase",),
        read=phase_throughput,
        over="sustained",
        windowed=True,
        timed=True,
    ),
    Metric(
        name="ws_misfits",
        kind="counter",
        unit="messages",
        about="unmatched messages by reason: wrong replies, replies without a request, invalid JSON",
        tags=(*IN_CONNECTIONS, "kind"),
        read=_unmatched,
    ),
    _followed("ws_pushes_missing", "missing", "messages", "skipped sequence numbers that are still missing"),
    _followed("ws_push_gaps", "gaps", "gaps", "runs of missing numbers"),
    _followed("ws_pushes_duplicated", "duplicated", "messages", "duplicate sequence numbers"),
    _followed("ws_pushes_reordered", "reordered", "messages", "sequence numbers that arrived out of order"),
    connection_share(
        "ws_connect_failed", "failed connects / connects tried", lambda each: (each.failed, each.attempted)
    ),
    connection_share(
        "ws_connection_drop_rate", "clients that were dropped / clients", lambda each: each.dropped_of_clients
    ),
    connection_share(
        "ws_graceful_disconnections",
        "planned closes that were answered by a close frame / planned closes",
        lambda each: (each.graceful, each.closed),
    ),
    Metric(
        name="ws_connections",
        kind="gauge",
        unit="connections",
        about="connections held at a second's end",
        tags=("phase",),
        read=lambda totals, selection: totals.level(selection),
    ),
    Metric(
        name="ws_connection_stability",
        about="connection time held / planned",
        tags=("phase",),
        read=_stability,
        over="sustained",
    ),
    Metric(
        name="ws_close_code",
        kind="counter",
        unit="connections",
        about="connections that ended, by close code (1006: without a close frame)",
        tags=(*IN_CONNECTIONS, "code"),
        read=_close_codes,
    ),
    Metric(
        name="ws_errors",
        kind="counter",
        unit="errors",
        about="connection errors, by step, kind and the side that caused them",
        tags=(*IN_CONNECTIONS, "step", "kind", "blame"),
        read=_errors,
    ),
    *USER_METRICS,
    resource("target_cpu_share", "share", "CPU usage of the target, as a share of its available cores"),
    resource("target_cpu_cores", "cores", "cores that the target uses"),
    resource("target_cpu_process_max_cores", "cores", "cores that the target's busiest process uses"),
    resource(
        "target_cpu_thread_max_cores", "cores", "that of its busiest thread: near 1 it is the bottleneck"
    ),
    resource(
        "target_cpu_throttled_share",
        "share",
        "share of the CPU quota periods in which the target was throttled",
    ),
    resource("target_memory_share", "share", "resident memory / the cgroup's limit, else the host's memory"),
    resource("target_memory_bytes", "bytes", "resident memory"),
    resource("target_descriptors", "descriptors", "files and sockets that are open"),
    resource("target_threads", "threads", "threads of all its processes"),
    resource("target_accept_queue", "connections", "connections that wait to be accepted"),
    resource_count("target_accept_overflows", "connections", "connections rejected by a full accept queue"),
    Metric(
        name="target_figure",
        kind="gauge",
        unit="the figure's own",
        about="a custom metric, from a Prometheus endpoint or a command",
        tags=("phase", "source", "figure"),
        read=lambda totals, selection: totals.resources.highest(
            selection.figure or "", role="target", source=selection.source, phases=totals.phase_ids(selection)
        ),
        over="sustained",
        needs="figure",
    ),
    resource("generator_cpu_share", "share", "CPU usage of squall, as a share of its available cores"),
    resource("generator_cpu_process_max_cores", "cores", "cores that squall's busiest process uses"),
    resource("generator_memory_share", "share", "squall's resident memory / its limit"),
    resource("host_cpu_share", "share", "CPU usage of this machine, over all processes"),
    resource("host_memory_share", "share", "memory usage of this machine"),
    resource_count(
        "host_accept_overflows", "connections", "connections rejected by any full accept queue here"
    ),
)

CATALOGUE: Final[dict[str, Metric]] = {metric.name: metric for metric in METRICS}


def table() -> str:
    """The catalogue as a Markdown table."""
    heads = ("metric", "kind", "unit", "over", "tags", "what it is")
    rows = [
        (f"`{each.name}`", each.kind, each.unit, each.over, ", ".join(each.tags), each.about)
        for each in METRICS
    ]
    return "\n".join(f"| {' | '.join(row)} |" for row in (heads, ("---",) * len(heads), *rows)) + "\n"
