"""The table of everything that is counted, one row for each counter: its name, what it is, and how it is added up.

Cells, tallies, totals, metrics, the summary and the live views take their counters from here. **To add one, add a row at
the end of its class**, and count it in the code: cells are stored by position, and old records must stay readable.

The build reads this file to give the compiled tallies their C fields. So it imports nothing but the standard library.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, Generic, Literal, TypeVar

Merge = Literal["sum", "max", "times", "words", "codes", "failures"]
"""How it is added up. `times` are histograms of durations; the last three are counts by a word, a close code, a failure."""
Tracked = Literal["", "checksums", "sequence_numbers", "timestamps", "causality", "confirmations"]
Extent = Literal["run", "sustained", "settled"]


@dataclass(frozen=True, slots=True)
class Counter:
    """A row of the table. Without the name of a metric a counter is only used to compute others."""

    merge: Merge
    help: str
    metric: str = ""
    unit: str = "messages"
    windowed: bool = False
    """Unknown if a stream's window was exceeded."""
    events: bool = False
    """A lower bound if a worker died, because its last events are missing."""
    tracked: Tracked = ""
    """What must have been tracked to measure it."""
    by_receiver: bool = False
    """It needs a receiver: it is not measured if the service only acknowledges."""
    latency: bool = False
    """Its upper bounds decide how much lag squall itself may have."""
    over: Extent | None = None
    """What a threshold covers if it names no phase; None: the settled phases for times of messages, else the run."""
    without_pacer_lag: str = ""
    """The histogram of the same times without squall's part of the lag."""
    fallback: str = ""
    """The histogram that has its values where a cell leaves it out, because both are equal."""
    rare: bool = False
    """Most tallies never need this histogram: it is created with its first value."""


def _row(merge: Merge, help: str, metric: str = "", **options: Any) -> Any:  # noqa: A002 - as in the table
    """A row, which type checkers take for the value that is counted."""
    return Counter(merge, help, metric, **options)


Times = TypeVar("Times")
Words = TypeVar("Words")


class MessageCounters(Generic[Times]):
    """Messages of one population, phase, type and endpoint. `lost` and `unknown` are known at a session's end.

    `sent` = `intended` - `not_sent` still includes messages that are blocked.
    """

    intended: int = _row("sum", "messages that the schedule made due", "ws_msgs_intended")
    not_sent_target: int = _row("sum", "intended and never sent, because of the target")
    not_sent_squall: int = _row("sum", "intended and never sent, because of squall")
    delivered: int = _row("sum", "messages that arrived intact", "ws_msgs_delivered", windowed=True)
    lost: int = _row(
        "sum",
        "messages that had not arrived intact by the end of the drain",
        "ws_msgs_lost",
        windowed=True,
    )
    unknown: int = _row(
        "sum",
        "messages that were in flight when their connection or worker died",
        "ws_msgs_unknown",
        windowed=True,
    )
    duplicated: int = _row(
        "sum", "duplicates", "ws_msgs_duplicated", windowed=True, events=True, by_receiver=True
    )
    reordered: int = _row(
        "sum",
        "messages that arrived out of order (RFC 4737)",
        "ws_msgs_reordered",
        windowed=True,
        events=True,
        tracked="sequence_numbers",
        by_receiver=True,
    )
    late: int = _row(
        "sum", "messages delivered after the maximum latency of their type", "ws_msgs_late", events=True
    )
    recovered: int = _row(
        "sum",
        "messages delivered only by a retry or after a reconnect",
        "ws_msgs_recovered",
        windowed=True,
        events=True,
    )
    corrupted_body: int = _row(
        "sum", "copies with a good header and a wrong length, opcode or body", tracked="checksums"
    )
    reorder_extent_sum: int = _row("sum", "by how many messages the reordered ones were late (RFC 4737 §4.2)")
    reorder_extent_max: int = _row("max", "the greatest of these extents")
    reorder_late_ns_sum: int = _row(
        "sum", "by how long the reordered ones were late (RFC 4737 §4.3)", unit="ns"
    )
    reorder_late_ns_max: int = _row("max", "the longest of these times", unit="ns")
    service_unmeasured: int = _row("sum", "deliveries whose times were no longer known")
    response: Times = _row(
        "times",
        "from the intended send of a message to its delivery",
        "ws_response_time",
        latency=True,
        without_pacer_lag="unlagged",
    )
    service: Times = _row(
        "times", "from handing a message to the transport to its delivery", "ws_service_time", latency=True
    )
    lag: Times = _row(
        "times", "from the intended to the actual send: pacer_lag and blocked time", "ws_send_lag"
    )
    pacer_lag: Times = _row(
        "times", "the part of send_lag that squall caused", "ws_pacer_lag", fallback="lag"
    )
    unlagged: Times = _row("times", "response_time - pacer_lag", fallback="service")
    acknowledged: int = _row(
        "sum", "messages that were acknowledged", "ws_msgs_acknowledged", tracked="confirmations"
    )
    acknowledged_first: int = _row("sum", "messages that were acknowledged without a retry")
    retried: int = _row(
        "sum", "messages that needed a retry or more", "ws_msgs_retried", tracked="confirmations"
    )
    retry_acknowledged: int = _row("sum", "messages that were acknowledged after a retry")
    retries_sent: int = _row(
        "sum", "times that a message was sent again", "ws_retries_sent", tracked="confirmations"
    )
    gave_up: int = _row(
        "sum",
        "messages not acknowledged within all their attempts",
        "ws_msgs_gave_up",
        tracked="confirmations",
    )
    ack_duplicates: int = _row(
        "sum",
        "further acknowledgements of a message",
        "ws_ack_duplicates",
        events=True,
        tracked="confirmations",
    )
    acknowledged_lost: int = _row(
        "sum",
        "messages that were acknowledged and never came",
        "ws_msgs_acknowledged_lost",
        windowed=True,
        by_receiver=True,
        tracked="confirmations",
    )
    duplicate_arrivals: int = _row(
        "sum",
        "further copies before the receiver's own de-duplication",
        "ws_duplicate_arrivals",
        events=True,
        tracked="confirmations",
    )
    reordered_in_type: int = _row("sum", "messages that arrived out of order within their type")
    order_waited: int = _row("sum", "messages that an in-order receiver would have held back")
    order_wait_ns_sum: int = _row("sum", "for how long it would have held them back", unit="ns")
    order_wait_unmeasured: int = _row("sum", "messages of which that time is only partly known")
    gaps: int = _row("sum", "runs of lost numbers with a later arrival, counted with their first message")
    messages_in_gaps: int = _row("sum", "the messages in these gaps")
    causal_pairs: int = _row("sum", "messages that answer another one, of which both arrived")
    causal_violations: int = _row("sum", "such pairs of which the answer arrived first")
    timestamps_judged: int = _row("sum", "messages whose time stamp was checked")
    timestamps_wrong: int = _row(
        "sum", "time stamps that went backwards within their stream, or were later than the arrival"
    )
    ack: Times = _row(
        "times",
        "from the attempt that an acknowledgement names to the acknowledgement",
        "ws_ack_time",
        tracked="confirmations",
        rare=True,
    )
    ack_total: Times = _row(
        "times",
        "from the intended send of a message to its acknowledgement, retries included",
        "ws_ack_time_total",
        tracked="confirmations",
        rare=True,
    )
    retry_recovery: Times = _row(
        "times",
        "from the first time-out of a message that needed a retry to its acknowledgement",
        "ws_retry_recovery",
        tracked="confirmations",
        rare=True,
    )
    acknowledged_late: int = _row(
        "sum",
        "messages acknowledged after they were given up",
        "ws_msgs_acknowledged_late",
        tracked="confirmations",
    )
    ack_retried: Times = _row(
        "times",
        "ws_ack_time of the messages that were acknowledged after a retry",
        "ws_ack_time_retried",
        tracked="confirmations",
        rare=True,
    )
    not_sent_fault: int = _row(
        "sum", "those of not_sent_squall that a fault of the scenario kept from being sent"
    )
    wrong_replies: int = _row(
        "sum", "replies that failed a condition or the check", "ws_msgs_wrong_replies", events=True
    )

    @property
    def not_sent(self) -> int:
        """Intended and never passed to a transport, whatever the cause."""
        return self.not_sent_target + self.not_sent_squall

    @property
    def sent(self) -> int:
        """Intended − not_sent; includes messages that are still blocked."""
        return self.intended - self.not_sent


class ConnectionCounters(Generic[Times, Words]):
    """Connections of one population, phase and endpoint; and what arrived on them that belongs to no message.

    attempted = established + failed + pending; established = closed + dropped + open; dropped = reconnected + abandoned
    + those still to come. A failed attempt has no node. `admitted` and `kept_out` belong to the phase in which the visit
    began.
    """

    attempted: int = _row("sum", "connects that were tried", "ws_connect_attempts", unit="connections")
    established: int = _row("sum", "connects that were established", "ws_sessions", unit="connections")
    failed: int = _row("sum", "connects that failed", unit="connections")
    closed: int = _row("sum", "connections that squall closed as planned", "ws_closed", unit="connections")
    dropped: int = _row(
        "sum", "connections that ended without a planned close", "ws_dropped", unit="connections"
    )
    graceful: int = _row("sum", "planned closes that a close frame answered", unit="connections")
    reconnected: int = _row("sum", "drops that were replaced", "ws_reconnects", unit="connections")
    pings_sent: int = _row("sum", "pings that were sent", unit="pings")
    pongs_received: int = _row("sum", "pings that were answered", unit="pings")
    corrupted_header: int = _row(
        "sum", "arrivals whose header is damaged", "ws_msgs_corrupted_header", events=True
    )
    unexpected: int = _row(
        "sum",
        "good envelopes of another run, stream or receiver, and arrivals that are no envelope",
        "ws_msgs_unexpected",
        events=True,
    )
    foreign: int = _row("sum", "those of the unexpected that are envelopes of another run")
    invalid_utf8: int = _row("sum", "text messages that were not valid UTF-8")
    window_exceeded: int = _row(
        "sum", "how often more messages of a stream were missing at once than are told apart"
    )
    messages_sent: int = _row("sum", "messages handed to a transport")
    messages_received: int = _row("sum", "messages that arrived, whatever they were", "ws_msgs_received")
    bytes_sent: int = _row("sum", "payload bytes sent", "data_sent", unit="bytes")
    bytes_received: int = _row("sum", "payload bytes received", "data_received", unit="bytes")
    close_codes: dict[int, int] = _row("codes", "connections that ended, by close code", unit="connections")
    troubles: Any = _row("failures", "what went wrong on connections", unit="errors")
    connect: Times = _row(
        "times", "from the start of the TCP connect to the accepted upgrade", "ws_connecting"
    )
    tcp: Times = _row("times", "the TCP connect", "ws_connect_tcp")
    tls: Times = _row("times", "the TLS handshake", "ws_connect_tls")
    upgrade: Times = _row("times", "the upgrade request and its answer", "ws_connect_upgrade")
    ping: Times = _row("times", "from a ping to its pong", "ws_ping", over="settled")
    session: Times = _row("times", "from the accepted upgrade to the end", "ws_session_duration")
    opening: Times = _row(
        "times", "from the accepted upgrade until what goes before the traffic was done", "ws_opening"
    )
    misfits: Words = _row("words", "unmatched messages, by reason")
    pushed: int = _row("sum", "messages that the service pushed", "ws_pushes")
    push_sequenced: int = _row("sum", "those of the pushed with a sequence number")
    push_missing: int = _row(
        "sum", "change of the numbers skipped that have not come since; negative if one came late"
    )
    push_gaps: int = _row("sum", "change of the runs of missing numbers", unit="gaps")
    push_duplicated: int = _row("sum", "pushed numbers that had come before")
    push_reordered: int = _row("sum", "pushed numbers that came behind a later one")
    push_early: int = _row(
        "sum", "messages stamped later than they arrived: the clocks differ", "ws_pushes_early"
    )
    push_delay: Times = _row(
        "times", "from the sender's time stamp to the arrival, by two clocks", "ws_push_delay", over="settled"
    )
    reconnect: Times = _row(
        "times", "from a drop to the accepted upgrade that replaced it", "ws_reconnect_time"
    )
    abandoned: int = _row("sum", "drops that will not be replaced", unit="connections")
    ack_unexpected: int = _row(
        "sum",
        "acknowledgements of messages that were never sent",
        "ws_acks_unexpected",
        unit="acknowledgements",
        events=True,
        tracked="confirmations",
    )
    strikes: Words = _row("words", "sessions that a client fault hit, by its name", unit="sessions")
    strikes_missed: Words = _row("words", "those that were not connected at the time", unit="sessions")
    silenced: int = _row(
        "sum", "sessions that a fault made unresponsive and that have ended", unit="sessions"
    )
    silence_handled: int = _row(
        "sum", "those of them that missed nothing in flight then or sent since", unit="sessions"
    )
    explanations: Words = _row(
        "words",
        "what services said when they refused or closed, behind the failure in words",
        unit="connections",
    )
    without_subprotocol: int = _row(
        "sum", "established although none of the offered sub-protocols was chosen", unit="connections"
    )
    ended_quiet: Words = _row(
        "words",
        "ended by others without a reason after a second or more without traffic, by that time in seconds",
        unit="connections",
    )
    admitted: int = _row("sum", "visits of sessions that were admitted", unit="visits")
    kept_out: Words = _row("words", "visits that ended without, by the last failure in words", unit="visits")
    clients_dropped: int = _row("sum", "visits that lost their connection, once or more often", unit="visits")
    without_messages: int = _row(
        "sum", "ended connections that received no message after their opening", unit="connections"
    )


def _rows(table: type) -> dict[str, Counter]:
    return {name: row for name, row in vars(table).items() if isinstance(row, Counter)}


def named(rows: Mapping[str, Counter], *merges: Merge) -> tuple[str, ...]:
    """The names of the counters that are added up in one of these ways."""
    return tuple(name for name, row in rows.items() if row.merge in merges)


MESSAGES: Final = _rows(MessageCounters)
CONNECTIONS: Final = _rows(ConnectionCounters)
"""The rows by their names, in the order in which cells store them."""
