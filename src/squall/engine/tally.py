"""What a worker counts between two reports: one tally for each cell, emptied into plain data at each report.

A `MessageTally` belongs to a (population, phase, type, endpoint), a `ConnectionTally` to a (population, phase,
endpoint); their fields are the counters of `squall.record.counters`. A `Tallies`
has what a session needs in one phase and endpoint: its connection tally and its message tally for each type.
"""

from __future__ import annotations

import cython
from cython import bint, longlong

from squall.record.counters import CONNECTIONS, MESSAGES, named
from squall.record.failures import Failure
from squall.record.snapshots import ConnectionCell, MessageCell

if not cython.compiled:  # compiled, these come from the .pxd
    from squall.statistics.histogram import Histogram

NEVER_NS = 1 << 62

_MESSAGE_COUNTS = named(MESSAGES, "sum", "max")
_MESSAGE_TIMES = named(MESSAGES, "times")
_CONNECTION_COUNTS = named(CONNECTIONS, "sum", "max")
_CONNECTION_TIMES = named(CONNECTIONS, "times")
_COUNTED_BY_KEY = named(CONNECTIONS, "words", "codes", "failures")
_ALL_COUNTED = _CONNECTION_COUNTS + _COUNTED_BY_KEY


@cython.cclass
class MessageCounters:
    """The counters of messages, as C fields."""


@cython.cclass
class ConnectionCounters:
    """The counters of connections, as C fields."""


class MessageTally(MessageCounters):
    """Counts and histograms of one message cell since the last report."""

    def __init__(self, max_latency_ns: int) -> None:
        self.max_latency_ns = max_latency_ns
        for name in _MESSAGE_TIMES:
            setattr(self, name, None if MESSAGES[name].rare else Histogram())
        self._clear()

    def _clear(self) -> None:
        for name in _MESSAGE_COUNTS:
            setattr(self, name, 0)
        self.blocked_sent = False
        self.blocked_delivered = False

    def sent_late_by(self, intended: longlong, seen: longlong, sent: longlong) -> None:
        """Record how late a message was sent, and squall's part of it: `seen` is when it was found due, -1 at once."""
        self.lag.record(sent - intended)
        self.pacer_lag.record((sent if seen < 0 else seen) - intended)
        if seen >= 0:
            self.blocked_sent = True

    def delivered_after(self, response_ns: longlong, unlagged_ns: longlong) -> bool:
        """Count a delivery with its times, and return whether it is late; service_time is separate, where known."""
        self.delivered += 1
        self.response.record(response_ns)
        self.unlagged.record(unlagged_ns)
        if response_ns > self.max_latency_ns:
            self.late += 1
            return True
        return False

    def delivered_untimed(self) -> None:
        """Count a delivery whose times are no longer known."""
        self.delivered += 1
        self.service_unmeasured += 1

    def reordered_by(self, extent: longlong, late_ns: longlong) -> None:
        """Count a reordered arrival with its extent (messages) and late time (RFC 4737 §4.2, §4.3)."""
        self.reordered += 1
        self.reorder_extent_sum += extent
        self.reorder_extent_max = max(self.reorder_extent_max, extent)
        self.reorder_late_ns_sum += late_ns
        self.reorder_late_ns_max = max(self.reorder_late_ns_max, late_ns)

    def acknowledged_after(self, ack_ns: longlong, retried: bint) -> None:
        """Record ack_time: from the attempt that the acknowledgement names; `retried`: there was more than one."""
        if self.ack is None:
            self.ack = Histogram()
        self.ack.record(ack_ns)
        if retried:
            if self.ack_retried is None:
                self.ack_retried = Histogram()
            self.ack_retried.record(ack_ns)

    def acknowledged_in_all_after(self, ack_total_ns: longlong) -> None:
        """Record ack_time_total: from the first intended send."""
        if self.ack_total is None:
            self.ack_total = Histogram()
        self.ack_total.record(ack_total_ns)

    def recovered_after(self, retry_recovery_ns: longlong) -> None:
        """Record the cost of a retry: from the first time-out to the acknowledgement."""
        if self.retry_recovery is None:
            self.retry_recovery = Histogram()
        self.retry_recovery.record(retry_recovery_ns)

    def take(self, population: int, phase: int, type_index: int, endpoint: int) -> MessageCell | None:
        """The cell since the last call, None if nothing happened; the tally starts again."""
        counts = {name: value for name in _MESSAGE_COUNTS if (value := getattr(self, name))}
        histograms = {
            name: histogram.take()
            for name in _MESSAGE_TIMES
            if (histogram := getattr(self, name)) is not None
        }
        if not self.blocked_sent:
            histograms["pacer_lag"] = None
        if not self.blocked_delivered and not self.service_unmeasured:
            histograms["unlagged"] = None
        self._clear()
        if not counts and not any(histograms.values()):
            return None
        return MessageCell(
            population=population, phase=phase, type=type_index, place=endpoint, **counts, **histograms
        )


class ConnectionTally(ConnectionCounters):
    """Counts and histograms of one connection cell since the last report."""

    def __init__(self) -> None:
        for name in _CONNECTION_TIMES:
            setattr(self, name, Histogram())
        self._clear()

    def _clear(self) -> None:
        for name in _CONNECTION_COUNTS:
            setattr(self, name, 0)
        for name in _COUNTED_BY_KEY:
            setattr(self, name, {})

    def closed_with(self, code: int) -> None:
        """Count a close code: the peer's, or the one with which squall refused it; else 1006 (RFC 6455 §7.1.5)."""
        self.close_codes[code] = self.close_codes.get(code, 0) + 1

    def failure(self, failure: Failure) -> None:
        """Count one kind of failure."""
        self.troubles[failure] = self.troubles.get(failure, 0) + 1

    def explained(self, failure: Failure, text: str) -> None:
        """Count the service's text about a failure."""
        key = f"{failure.in_words}: {text}"
        self.explanations[key] = self.explanations.get(key, 0) + 1

    def quiet_end(self, quiet_s: float) -> None:
        """Count a connection that ended after a time without traffic."""
        tenths = f"{quiet_s:.1f}"
        self.ended_quiet[tenths] = self.ended_quiet.get(tenths, 0) + 1

    def kept_out_by(self, failure: Failure) -> None:
        """Count a visit that ended without ever being connected and logged in."""
        words = failure.in_words
        self.kept_out[words] = self.kept_out.get(words, 0) + 1

    def misfit(self, why: str) -> None:
        """Count a message that was not expected, by the reason."""
        self.misfits[why] = self.misfits.get(why, 0) + 1

    def client_fault(self, fault: str, *, hit: bool) -> None:
        """Count a session that a fault hits, or would have hit had it been connected, by the fault's name."""
        sessions = self.strikes if hit else self.strikes_missed
        sessions[fault] = sessions.get(fault, 0) + 1

    def take(self, population: int, phase: int, endpoint: int) -> ConnectionCell | None:
        """The cell since the last call, None if nothing happened; the tally starts again."""
        counted: dict[str, object] = {name: value for name in _ALL_COUNTED if (value := getattr(self, name))}
        for name in _CONNECTION_TIMES:
            histogram = getattr(self, name).take()
            if histogram is not None:
                counted[name] = histogram
        if self.troubles:
            counted["troubles"] = list(self.troubles.items())
        self._clear()
        if not counted:
            return None
        return ConnectionCell(population=population, phase=phase, place=endpoint, **counted)


class Tallies:
    """The cells of one (population, phase, endpoint), under the label that the ledger's segments carry.

    `until_ns` is the phase's end, which may become known late. A caller that kept a tallies object until then must ask
    the counter registry for it again before counting, because the registry sets past ones aside.
    """

    def __init__(
        self,
        label: int,
        population: int,
        phase: int,
        endpoint: int,
        *,
        max_latencies_ns: list[int],
        sends: bool,
    ) -> None:
        self.label = label
        self.population = population
        self.phase = phase
        self.endpoint = endpoint
        self.sends = sends
        self.until_ns = NEVER_NS
        self.connection = ConnectionTally()
        self.types = [MessageTally(max_latency_ns) for max_latency_ns in max_latencies_ns]

    def take(self) -> tuple[list[MessageCell], ConnectionCell | None]:
        """All cells since the last call in which something happened."""
        cells = (
            tally.take(self.population, self.phase, index, self.endpoint)
            for index, tally in enumerate(self.types)
        )
        messages = [cell for cell in cells if cell is not None]
        return messages, self.connection.take(self.population, self.phase, self.endpoint)
