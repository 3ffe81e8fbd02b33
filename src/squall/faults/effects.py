"""What faults did to which message, from the logs of the proxies and the sessions that client faults hit.

An *attempt* of a message is destroyed if one of its frames (the message, or its reply) was dropped, corrupted, or held
and never released. A message whose every attempt was destroyed cannot be delivered: a fault explains its loss. If only
the service retries, a message that was destroyed on its way to the service has no further attempt; if the service
delivers each message once and acknowledges it separately, a copy that was destroyed on its way back has none. A stream
whose connection a fault ended may have lost what was sent before, but not what was sent over a later connection. If a
message has several receivers, each copy can be missing: all of them if the message did not reach the service. Messages
without squall's envelope cannot be identified: what was done to them is only counted.

Bounded: beyond `MESSAGES_MAX` further messages are not distinguished, and `is_whole` is false. Pure.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Final

from squall.faults.broken_nodes import NOTICED_NS, TakenAlong
from squall.faults.log import FaultAction, FaultEntry
from squall.record.failures import Failure
from squall.record.reconciliation import FaultedErrors

MESSAGES_MAX: Final = 2_000_000

_DESTROYS: Final = frozenset({"dropped", "discarded", "truncated", "corrupted"})
_RELEASES: Final = frozenset({"delayed", "reordered"})
_ENDS: Final = frozenset({"reset", "half_closed", "limited", "closed"})
_CORRUPTS: Final = frozenset({"truncated", "corrupted"})

Message = tuple[int, int]
"""A stream and a number in it."""
Connection = tuple[int, int]
"""A proxy's log and a connection's number in it."""
Sent = tuple[int, int]
"""When the first and the last of some messages were sent, in nanoseconds of the run."""
_ENDS_MAX: Final = 64
"""How many ends of connections are kept for a stream; the last one stands for any before it."""
_TO_ALL: Final[Connection] = (-1, 0)
"""Stands for the sender's connection, from which a message goes to all receivers."""


# What was destroyed of a message, as bits of one number: there may be millions of them.
BEFORE_SERVICE: Final = 1
"""It was destroyed on its way to the service."""
ATTEMPTS: Final = 0xFFFE
"""Bit n: its attempt n was destroyed, somewhere."""
BEFORE_RECEIVER: Final = 1 << 16
"""A copy of it was destroyed on its way to the receiver."""


@dataclass(frozen=True)
class SendPolicy:
    """How often a message is sent at most, and which side retries.

    `by_service`: the service retries. `delivered_once`: the service acknowledges each attempt, and delivers the message
    itself once; if that copy is lost, nothing is sent again. `is_named`: the proxies can identify the message.
    """

    attempts: int = 1
    by_service: bool = False
    delivered_once: bool = False
    is_named: bool = True

    def is_over(self, destroyed: int) -> bool:
        """Whether the message can no longer arrive, given the bits of what was destroyed."""
        return (
            (destroyed & ATTEMPTS).bit_count() >= self.attempts
            or bool(self.by_service and destroyed & BEFORE_SERVICE)
            or bool(self.delivered_once and destroyed & BEFORE_RECEIVER)
        )


ONCE: Final = SendPolicy()
"""The policy of a message without retries."""


class UnidentifiedMessages:
    """How often faults did what to messages that cannot be identified."""

    def __init__(self) -> None:
        self.destroyed = 0
        self.delayed = 0
        self.copies = 0
        self.corrupted = 0
        self._held: set[tuple[Connection, str, int | None]] = set()

    def add(self, entry: FaultEntry, connection: Connection) -> None:
        """Add one action, on its connection."""
        frame = (connection, entry.direction, entry.frame)
        if entry.what == "held":
            self._held.add(frame)
            return
        self._held.discard(frame)
        self.destroyed += entry.what in _DESTROYS
        self.delayed += entry.what in _RELEASES
        self.copies += entry.what == "duplicated"
        self.corrupted += entry.what in _CORRUPTS

    def settle(self) -> None:
        """The run is over: messages that are still held were never delivered."""
        self.destroyed += len(self._held)
        self._held.clear()


class FaultEffects:
    """Everything that the faults of a run did.

    `receivers` gives how many receivers the messages of a stream have; `start_ns` is the start of the run on the clock
    of the logs.
    """

    def __init__(self, receivers: Callable[[int], int] = lambda _stream: 1, start_ns: int = 0) -> None:
        self.by_fault: dict[str, Counter[str]] = defaultdict(Counter)
        """By the fault's name, how often it did what."""
        self.ended: dict[int, list[tuple[int, str]]] = defaultdict(list)
        """By stream, when in the run a fault ended its connection (ns), and the fault's name."""
        self.damaged: dict[int, str] = {}
        """The streams with a connection on which a fault flipped a bit in an unknown message; -1: in an unknown stream."""
        self.unidentified = UnidentifiedMessages()
        """What was done to messages that cannot be identified."""
        self.slowed = ""
        """A fault that slowed connections or sessions without recording which messages; "" for none."""
        self.delayed: dict[Message, str] = {}
        """The messages that a fault held and released, with its name."""
        self.delayed_copies = 0
        """How many copies of those there are, one for each receiver."""
        self.copies = 0
        """Extra copies that faults made of messages."""
        self.corrupted = 0
        """Messages that were corrupted and passed on."""
        self.ends: Counter[tuple[FaultAction, str]] = Counter()
        """How many connections the proxies ended, by fault and direction."""
        self.damaged_connections: set[Connection] = set()
        """Connections with corrupted data, which either side may have ended because of it."""
        self.lost_with_node: dict[Message, str] = {}
        """The messages without an answer on connections that ended with a broken node, with the fault's name."""
        self.ended_with_nodes = 0
        """How many connections were dropped because their node was broken."""
        self.errors_of_nodes: Counter[Failure] = Counter()
        """The errors of those connections, and of those that a broken node did not close."""
        self.breaks_nodes = False
        """Whether nodes were down: that may be why others could not connect."""
        self.is_whole = True
        self._receivers = receivers
        self._start_ns = start_ns
        self._destroyed: dict[Message, tuple[int, str]] = {}
        self._copies_delayed: dict[Message, set[Connection]] = {}
        self._copies_destroyed: dict[Message, set[Connection]] = defaultdict(set)
        self._ended_connections: set[Connection] = set()
        self._cut = 0
        self._held: dict[tuple[int, int, int, Connection, str, bool], str] = {}

    def add(self, entry: FaultEntry, log: int = 0) -> None:
        """Add one log entry, of the log with that number. Entries without a fault explain nothing."""
        if not entry.fault:
            return
        self.by_fault[entry.fault][entry.what] += 1
        connection = (log, entry.connection)
        if entry.what in _CORRUPTS and self._has_room(len(self.damaged_connections)):
            self.damaged_connections.add(connection)
        if entry.what in _ENDS:
            if connection not in self._ended_connections and self._has_room(len(self._ended_connections)):
                self._ended_connections.add(connection)
                self.ends[entry.what, entry.direction] += 1
            self._end(entry)
        elif entry.stream is not None and entry.sequence is not None:
            self._add_message(entry, (entry.stream, entry.sequence), connection)
        elif entry.size_bytes is not None:
            self.unidentified.add(entry, connection)
        elif entry.what == "corrupted":
            self.corrupted += 1
            self.damaged.setdefault(-1 if entry.stream is None else entry.stream, entry.fault)
            self._end(entry)  # in a header it violates the protocol

    def _end(self, entry: FaultEntry) -> None:
        """Note when the connection of a stream was ended."""
        if entry.stream is None:
            return
        ends, end = self.ended[entry.stream], (entry.at_ns - self._start_ns, entry.fault)
        if len(ends) < _ENDS_MAX:
            ends.append(end)
        else:
            ends[-1] = max(ends[-1], end)

    def _add_message(self, entry: FaultEntry, message: Message, connection: Connection) -> None:
        attempt, is_ack = entry.attempt or 1, bool(entry.is_ack)
        held = (*message, attempt, connection, entry.direction, is_ack)
        if entry.what == "held":
            self._held[held] = entry.fault
            return
        self._held.pop(held, None)
        if entry.what in _DESTROYS:
            self._destroy(message, connection, entry.fault, _bits(attempt, entry.direction, is_ack))
        elif entry.what in _RELEASES and self._has_room(len(self.delayed)):
            self._delay(message, connection, entry.fault, is_up=entry.direction == "up")
        if not is_ack:
            copies = self._receivers(message[0]) if entry.direction == "up" else 1
            self.copies += copies * (entry.what == "duplicated")
            self.corrupted += copies * (entry.what in _CORRUPTS)

    def _delay(self, message: Message, connection: Connection, fault: str, *, is_up: bool) -> None:
        """Note that a message was held and released: on its way to the service, for all of its receivers."""
        receivers = self._receivers(message[0])
        if receivers == 1:
            self.delayed_copies += message not in self.delayed
        else:
            late = self._copies_delayed.setdefault(message, set())
            before = receivers if _TO_ALL in late else len(late)
            late.add(_TO_ALL if is_up else connection)
            self.delayed_copies += (receivers if _TO_ALL in late else len(late)) - before
        self.delayed.setdefault(message, fault)

    def _destroy(self, message: Message, connection: Connection, fault: str, bits: int) -> None:
        """Note which part of a message was destroyed."""
        if not bits & BEFORE_SERVICE and self._receivers(message[0]) > 1:
            self._copies_destroyed[message].add(connection)
        known = self._destroyed.get(message)
        if known is not None:
            self._destroyed[message] = (known[0] | bits, known[1])
        elif self._has_room(len(self._destroyed)):
            self._destroyed[message] = (bits, fault)

    def _has_room(self, kept: int) -> bool:
        self.is_whole &= kept < MESSAGES_MAX
        return kept < MESSAGES_MAX

    def hit_sessions(self, fault: str, sessions: int) -> None:
        """A client fault has hit this many sessions."""
        self.by_fault[fault]["struck"] += sessions

    def cut(self, fault: str, streams: Mapping[int, int], sessions: int) -> None:
        """A client fault dropped connections: when in the run (ns), for each of these streams, and how many in all."""
        self.hit_sessions(fault, sessions)
        self._cut += sessions
        for stream, at_ns in streams.items():
            self.ended[stream].append((at_ns, fault))

    def end_with_node(self, taken: TakenAlong, *, is_listed: bool) -> None:
        """A connection ended because its node was broken.

        `is_listed`: its messages are told apart; if not, what is missing of its stream and was sent before is explained.
        """
        connection, fault = taken.connection, taken.fault
        self.by_fault[fault]["dropped connections"] += connection.is_dropped
        self.ended_with_nodes += connection.is_dropped
        if connection.failure is not None and connection.failure.blame == "target":
            self.errors_of_nodes[connection.failure] += 1
        if not is_listed:
            self.ended[connection.stream].append((connection.at_ns, fault))
        for number in taken.messages if is_listed else ():
            if self._has_room(len(self.lost_with_node)):
                self.lost_with_node.setdefault((connection.stream, number), fault)

    def slows(self, fault: str) -> None:
        """A fault was on that makes messages late without recording which."""
        self.slowed = self.slowed or fault

    def settle(self) -> None:
        """The run is over: messages that are still held were never delivered."""
        for (stream, sequence, attempt, connection, direction, is_ack), fault in self._held.items():
            self._destroy((stream, sequence), connection, fault, _bits(attempt, direction, is_ack))
        self._held.clear()
        self.unidentified.settle()

    @property
    def endings(self) -> int:
        """How many connections faults ended."""
        return len(self._ended_connections) + self._cut + self.ended_with_nodes

    def has_hit(self, stream: int, *, is_named: bool) -> bool:
        """Whether a fault ended or damaged a connection of a stream; if the stream is not known, any connection."""
        if not is_named:
            return bool(self.endings or self.damaged)
        return stream in self.ended or stream in self.damaged

    def ending_fault(self, streams: Iterable[int], sent: Sent | None) -> tuple[str | None, bool]:
        """The fault that ended the connection with the messages of one of these streams, and whether any may have.

        What was sent after a fault ended a connection used another one. `sent` None: the time is not known.
        """
        ends = sorted(end for stream in streams for end in self.ended.get(stream, ()))
        if sent is None or not ends:
            return None, bool(ends)
        behind = [fault for at_ns, fault in ends if sent[1] <= at_ns + NOTICED_NS]
        return (behind[0], True) if behind else (None, sent[0] <= ends[-1][0] + NOTICED_NS)

    @property
    def messages_hit(self) -> int:
        """Distinct messages of which an attempt was destroyed."""
        return len(self._destroyed)

    def delaying_fault(self, message: Message) -> str | None:
        """The fault that held a message for a time, or destroyed an attempt of it so that another was needed."""
        found = self._destroyed.get(message)
        return (
            self.delayed.get(message)
            or self.lost_with_node.get(message)
            or (None if found is None else found[1])
        )

    def destroying_fault(self, message: Message, sending: SendPolicy) -> str | None:
        """The fault that destroyed all attempts of a message; None if one was left."""
        found = self._destroyed.get(message)
        return found[1] if found is not None and sending.is_over(found[0]) else None

    def destroyed(self, send_policy_of: Callable[[int], SendPolicy]) -> Iterator[tuple[Message, str, int]]:
        """Each message of which all attempts were destroyed, the first fault that did so, and its number of receivers.

        `send_policy_of` gives the send policy of a stream.
        """
        for message, (bits, fault) in self._destroyed.items():
            if send_policy_of(message[0]).is_over(bits):
                receivers = self._receivers(message[0])
                if receivers > 1 and not bits & BEFORE_SERVICE:
                    receivers = len(self._copies_destroyed[message])
                yield message, fault, receivers


def _bits(attempt: int, direction: str, is_ack: bool) -> int:
    """What is destroyed with a frame."""
    message = BEFORE_SERVICE if direction == "up" else BEFORE_RECEIVER
    return 1 << attempt | (0 if is_ack else message)


_Way = tuple[int, Callable[[Failure], bool]]
"""How many connections a fault may have ended in one way, and which errors that can cause."""
_ANY_NUMBER: Final = 1 << 62


def errors_by_faults(
    failures: Mapping[Failure, int], effects: FaultEffects, *, is_whole: bool
) -> tuple[list[FaultedErrors], int, int]:
    """For each kind of error, how many were caused by the scenario's faults, if any can be; and for all kinds together
    the least and the most.

    `is_whole`: all actions of the faults are known.
    """
    certain = {each: min(count, failures.get(each, 0)) for each, count in effects.errors_of_nodes.items()}
    unsettled = {each: count - certain.get(each, 0) for each, count in failures.items()}
    suspects = {
        each: count
        for each, count in unsettled.items()
        if count and (_is_suspect(each) or (effects.breaks_nodes and _is_kept_out(each)))
    }
    known = [(times, _shows_of(*end)) for end, times in effects.ends.items()]
    ways = known + _doubts(effects) + ([] if is_whole else [(_ANY_NUMBER, _is_suspect)])
    found, least = [], _matched(suspects, known)
    for each in sorted(certain.keys() | suspects.keys(), key=lambda each: (each.step, each.kind)):
        others = {other: count for other, count in suspects.items() if other != each}
        most = _matched({each: suspects.get(each, 0)}, ways)
        if most or certain.get(each):
            found.append(
                FaultedErrors(
                    step=each.step,
                    kind=each.kind,
                    count=failures[each],
                    least=certain.get(each, 0) + least - _matched(others, known),
                    most=certain.get(each, 0) + most,
                )
            )
    settled = sum(certain.values())
    return found, settled + least, settled + _matched(suspects, ways)


def _doubts(effects: FaultEffects) -> list[_Way]:
    """What may have ended connections, and need not have."""
    return [
        (len(effects.damaged_connections), lambda error: error.step != "upgrade"),
        (
            effects.unidentified.destroyed + effects.unidentified.delayed,
            lambda error: error.step == "opening",
        ),
        (_ANY_NUMBER if effects.slowed else 0, _is_wait),
        (_ANY_NUMBER if effects.breaks_nodes else 0, _is_kept_out),
    ]


def _matched(errors: Mapping[Failure, int], ways: Sequence[_Way]) -> int:
    """The largest possible number of pairs of an error and an end that can cause it, each in one pair (Hall's theorem)."""
    there: Counter[frozenset[Failure]] = Counter()
    for times, shows in ways:
        there[frozenset(each for each in errors if shows(each))] += times
    return min(
        sum(times for shown, times in there.items() if shown not in some)
        + sum(errors[each] for each in frozenset().union(*some))
        for size in range(len(there) + 1)
        for some in combinations(there, size)
    )


def _is_kept_out(error: Failure) -> bool:
    """Whether a connect failed as it does where the node, or what stands before it, is down."""
    return error.blame == "target" and error.step in ("connect", "tls", "upgrade")


def _is_suspect(error: Failure) -> bool:
    """Whether a proxy's action on a connection can cause this error."""
    return error.blame == "target" and error.step in ("upgrade", "opening", "open", "close")


def _shows_of(action: FaultAction, direction: str) -> Callable[[Failure], bool]:
    """Which errors the end of a connection can cause: if the way to the service ends, the service answers."""
    if action == "reset":
        return lambda error: error.kind == "reset"
    if action == "closed" and direction == "down":
        return _is_close_frame
    if action == "limited" or direction == "down":
        return _is_broken
    if action == "closed":
        return lambda error: _is_broken(error) or _is_close_frame(error)
    return lambda error: _is_broken(error) or _is_close_frame(error) or error.kind == "not_answered"


def _is_broken(error: Failure) -> bool:
    """It ended without a close frame."""
    return error.kind in ("reset", "closed", "closed_without_frame")


def _is_close_frame(error: Failure) -> bool:
    return error.kind.removeprefix("closed_").isdecimal()


def _is_wait(error: Failure) -> bool:
    return error.kind == "not_answered" or error.kind.startswith("timeout")
