"""Counts the unusual outcomes of a session's messages: late arrivals, lost and unknown messages.

This is not part of the hot path; messages that arrive in order never get here. The ledger says what happened to which
numbers; this module adds them to the cell of their label and type.

A session that receives its own messages has one ledger, its stream. A member of a room has one for each publisher, the
`pair` of the two, with the publisher's numbers.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from squall.record.failures import RANGES_MAX, Ending, StreamFailures

if TYPE_CHECKING:
    from squall.delivery.ledger import OutcomeOf, Range
    from squall.engine.room_session import Pair
    from squall.engine.session import Session
    from squall.engine.tally import MessageTally

_INVALID_TEXT = "invalid UTF-8 in a text message: counted as corrupted, not closed with 1007 as in RFC 6455"


def count_late(
    session: Session, tally: MessageTally, sequence: int, type_index: int, pair: Pair | None = None
) -> None:
    """A first copy arrived after a later message: had it the same type, and which messages had to wait for it?

    For a pair, `sequence` is the publisher's number.
    """
    stream, ledger = (session.stream, session.stream) if pair is None else (pair.stream, pair)
    publisher = session.number if pair is None else pair.publisher
    type_of, labelled = session.context.mix.type_of, session.context.callbacks.tallies_labelled

    def tally_of(number: int) -> MessageTally:
        return labelled(ledger.label_of(number)).types[int(type_of(publisher, number))]

    tally.reordered_by(stream.extent, stream.late_ns)
    # Searched from the highest number down, a message of the same type is found soon.
    tally.reordered_in_type += any(
        type_of(publisher, number) == type_index for number in ledger.arrived_after(sequence)
    )
    for number, longer_ns, first in ledger.take_waits():
        waiting = tally_of(number)
        waiting.order_waited += first
        waiting.order_wait_ns_sum += longer_ns
    for begin, end in ledger.take_unmeasured():
        for number in range(begin, end):
            tally_of(number).order_wait_unmeasured += 1


def enter_damaged(session: Session, tally: MessageTally | None, text: bool) -> None:
    """Count a good header with a bad body if it belongs to a message; also a message in the other kind of frame."""
    if tally is not None:
        tally.corrupted_body += 1
    sent_as_text = session.context.codec.text
    if text != sent_as_text and session.received_tallies is not None:
        session.received_tallies.connection.misfit("binary_for_text" if sent_as_text else "text_for_binary")


def count_invalid_text(session: Session) -> None:
    """A text message is not valid UTF-8. Each is counted; the first one on a connection is reported as an event."""
    if session.received_tallies is not None:  # true from the first connection on
        session.received_tallies.connection.invalid_utf8 += 1
    if session.invalid_text_epoch != session.epoch:
        session.invalid_text_epoch = session.epoch
        session.context.callbacks.on_event(session, "invalid_utf8", _INVALID_TEXT)


def count_evicted(session: Session, pair: Pair | None = None) -> None:
    """Missing numbers left the ledger's window: their outcome stays unknown."""
    session.context.callbacks.tallies_now(session).connection.window_exceeded += 1
    ledger = session.stream if pair is None else pair
    count_outcomes(session, ledger.take_evicted(), "", pair)


def count_settled(
    session: Session, *, lived: bool, outcome_of: OutcomeOf | None = None, pair: Pair | None = None
) -> None:
    """A ledger is settled: count its missing messages as lost or unknown, by `outcome_of`."""
    ledger = session.stream if pair is None else pair
    publisher = session.number if pair is None else pair.publisher
    count_outcomes(session, ledger.settle(lived, outcome_of), "drained" if lived else "died", pair)
    for begin, end, label, begins in ledger.take_gaps():
        types = session.context.callbacks.tallies_labelled(label).types
        types[_type_of(session, publisher, begin)].gaps += begins
        for number in range(begin, end):
            types[_type_of(session, publisher, number)].messages_in_gaps += 1


def count_outcomes(session: Session, ranges: list[Range], why: Ending, pair: Pair | None = None) -> None:
    """Count numbers as lost or unknown. `why`: how the connection ended; "" if it goes on."""
    context = session.context
    stream = session.stream if pair is None else pair.stream
    publisher = session.number if pair is None else pair.publisher
    sent: list[int] = []
    for begin, end, label, unknown, acknowledged in ranges:
        session.has_silence_loss |= pair is not None or end > session.silent_from
        types = context.callbacks.tallies_labelled(label).types
        for number in range(begin, end):
            tally = types[_type_of(session, publisher, number)]
            sent_ns = session.times.of(number, stream.next_sequence) if pair is None else pair.sent_at(number)
            if unknown:
                tally.unknown += 1
            else:
                tally.lost += 1
                tally.acknowledged_lost += acknowledged
            context.sending_failures.count(sent_ns, lost=not unknown, unknown=unknown)
            if sent_ns >= 0:
                sent.append(sent_ns)
    told_elsewhere = pair is not None and pair.member != session.number  # when its reader ends
    if ranges or (why and not told_elsewhere and (stream.duplicated or stream.reordered)):
        context.worst_streams.add(
            StreamFailures(
                population=context.population,
                stream=publisher,
                worker=context.worker,
                lost=sum(each[1] - each[0] for each in ranges if not each[3]),
                unknown=sum(each[1] - each[0] for each in ranges if each[3]),
                duplicated=stream.duplicated,
                reordered=stream.reordered,
                lost_ranges=_rows(each for each in ranges if not each[3]),
                unknown_ranges=_rows(each for each in ranges if each[3]),
                first_sent_ns=min(sent, default=None),
                last_sent_ns=max(sent, default=None),
                why=why,
                member=-1 if pair is None else pair.member,
            )
        )


def _rows(ranges: Iterable[Range]) -> list[tuple[int, int]]:
    """Merge adjacent ranges of one kind, given by their first and last numbers."""
    rows: list[tuple[int, int]] = []
    for begin, end, *_ in ranges:
        if rows and rows[-1][1] + 1 == begin:
            rows[-1] = (rows[-1][0], end - 1)
        else:
            rows.append((begin, end - 1))
    return rows[:RANGES_MAX]


def _type_of(session: Session, publisher: int, number: int) -> int:
    return int(session.context.mix.type_of(publisher, number))
