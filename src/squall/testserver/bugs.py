"""Bugs that the service can simulate, to test that they are found.

    --bug lose:10              each tenth message gets no answer
    --bug lose:0.01            one in a hundred, drawn by --bug-seed
    --bug delay:10:0.2         each tenth answer comes 0.2 s late

A bug counts the events at its node, over all connections, from the start: with EVERY = n it affects the n-th, the
2n-th, …; with a RATE below 1 a random choice by seed, name and count. It does not change the counts: what is counted
and logged as sent was sent.

The bugs that affect deliveries are carried out here, those of acknowledgements and priorities by the behaviours. Each
wraps the next sender, so several can be combined, the first outermost; it counts the deliveries that reach it, and affects
some. What is held back for a while is copied and counted against one budget for each node; if the budget is used up, the
message is sent as without the bug.
"""

from __future__ import annotations

import math
import zlib
from asyncio import AbstractEventLoop
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from picows import WSMsgType

from squall.testserver.behaviours import Behaviour, MessageHandler, Wire, is_writable
from squall.testserver.envelope import BINARY_HEADER_BYTES, MAGIC_BYTES, TEXT_HEADER_BYTES, read

BUGS: Final = {
    "lose": "the message gets no answer",
    "duplicate": "the answer is sent twice",
    "reorder": "the answer comes after the next one to its connection, or SECONDS later (1) where none follows",
    "corrupt": "the last byte of the answer is changed",
    "corrupt-header": "a byte of the answer's envelope is changed, after the magic bytes",
    "delay": "the answer comes SECONDS late (1 by default)",
    "stall": "the answers to the connection pause for SECONDS (1 by default), and then come in order",
    "ack-then-lose": "the message is acknowledged, and not delivered",
    "ack-never": "the message is delivered, and never acknowledged, even when retried",
    "cross-deliver": "the answer goes to another connection instead, in a room to another member",
    "break-causality": "a member of a room gets a message after one that follows from it, or SECONDS (1) later",
    "ignore-priorities": "the message is answered when it arrives, even if messages of higher priority are waiting",
    "cut": "the connection is cut, without an answer and without a close frame",
    "refuse": "the upgrade request is answered with 503",
}
"""By name, what happens each time."""

TIMED: Final = frozenset({"reorder", "delay", "stall", "break-causality"})
"""The bugs that take SECONDS."""

_SECONDS: Final = 1.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Bug:
    """One bug: its name, how often it occurs (one of `every` and `rate`), and for how long, if it lasts."""

    name: str
    every: int | None = None
    rate: float | None = None
    seconds: float = _SECONDS


def parse_bug(text: str) -> Bug:
    """Parse NAME:EVERY or NAME:RATE, followed by :SECONDS for those that last.

    Raises:
        ValueError: it is invalid; says what is expected.
    """
    name, _, rest = text.partition(":")
    frequency, _, seconds = rest.partition(":")
    if name not in BUGS:
        raise ValueError(f"{name!r} is not a bug; choose from {', '.join(BUGS)}")
    every, rate = None, None
    if frequency.isdecimal():
        every = int(frequency)
    else:
        rate = _number(frequency)
    if every == 0 or (rate is not None and not 0 < rate < 1):
        raise ValueError(
            f"{text!r}: a bug is written {name}:10 (each tenth) or {name}:0.1 (one in ten, drawn by the seed)"
        )
    if not seconds:
        return Bug(name=name, every=every, rate=rate)
    if name not in TIMED:
        raise ValueError(f"{text!r}: only {', '.join(sorted(TIMED))} take seconds")
    lasts_s = _number(seconds)
    if not 0 < lasts_s < math.inf:
        raise ValueError(f"{text!r}: {seconds!r} is not a time; {name} is written as in {name}:10:0.2")
    return Bug(name=name, every=every, rate=rate, seconds=lasts_s)


class BugTrigger:
    """Decides, for one bug of one node, which events it affects."""

    __slots__ = ("_every", "_seed", "_seen", "_threshold", "bug")

    def __init__(self, bug: Bug, seed: int) -> None:
        self.bug = bug
        self._every = bug.every
        self._threshold = round((bug.rate or 0.0) * 2**64)
        self._seed = drawn(seed, zlib.crc32(bug.name.encode()))  # no two bugs affect the same events
        self._seen = 0

    def next(self) -> bool:
        """Count one event; returns whether it is affected."""
        self._seen += 1
        if self._every is not None:
            return self._seen % self._every == 0
        return drawn(self._seed, self._seen) < self._threshold

    def draw(self) -> int:
        """64 random bits for the present event, independent of whether it is affected."""
        return drawn(self._seed, self._seen, 1)


def find(name: str, triggers: Iterable[BugTrigger]) -> BugTrigger | None:
    """The trigger of this bug; None if it was not requested."""
    return next((each for each in triggers if each.bug.name == name), None)


def _number(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return math.nan


_MASK: Final = (1 << 64) - 1
_GOLDEN: Final = 0x9E3779B97F4A7C15


def drawn(*numbers: int) -> int:
    """A 64-bit hash of these values in their order."""
    state = 0
    for number in numbers:
        state = (state ^ number) + _GOLDEN & _MASK
        state = (state ^ state >> 30) * 0xBF58476D1CE4E5B9 & _MASK
        state = (state ^ state >> 27) * 0x94D049BB133111EB & _MASK
        state ^= state >> 31
    return state


def share(*numbers: int) -> float:
    """The same, as a number from 0 to below 1."""
    return (drawn(*numbers) >> 11) / (1 << 53)


HELD_BYTES_MAX: Final = 256 * 1024 * 1024
"""How many bytes all bugs of a node may hold back at a time."""

_OBJECT_BYTES: Final = 200  # about what a held message costs besides its payload

Message = tuple[WSMsgType, memoryview]
Peers = Callable[[Wire], Iterator[Wire]]
"""The other connections to which a message could be sent by mistake, the most plausible first."""


class Budget:
    """How much may still be held back."""

    def __init__(self, most: int = HELD_BYTES_MAX) -> None:
        self._left = most

    def keep(self, opcode: WSMsgType, payload: memoryview) -> Message | None:
        """A copy that is kept until it is released; None if the budget is used up."""
        cost = len(payload) + _OBJECT_BYTES
        if cost > self._left:
            return None
        self._left -= cost
        return opcode, memoryview(bytes(payload))

    def give_back(self, message: Message) -> Message:
        """Release it: the same message, no longer counted."""
        self._left += len(message[1]) + _OBJECT_BYTES
        return message


def with_delivery_bugs(
    send: MessageHandler,
    triggers: Iterable[BugTrigger],
    loop: AbstractEventLoop,
    budget: Budget,
    peers: Peers,
) -> MessageHandler:
    """Wrap the sender in the delivery bugs; the first is the outermost."""
    for trigger in reversed(tuple(triggers)):
        if (bug := _BUGS.get(trigger.bug.name)) is not None:
            send = bug(send, trigger, loop, budget, peers).deliver
    return send


def with_arrival_bugs(behaviour: Behaviour, triggers: Iterable[BugTrigger]) -> Behaviour:
    """Wrap the behaviour in the bugs that affect incoming messages."""
    cut = find("cut", triggers)
    return behaviour if cut is None else _Cut(behaviour, cut)


class _Lose:
    """The base of all bugs: what is affected is not sent, and everything else is."""

    def __init__(
        self, send: MessageHandler, trigger: BugTrigger, loop: AbstractEventLoop, budget: Budget, peers: Peers
    ) -> None:
        self._send = send
        self._trigger = trigger
        self._loop = loop
        self._budget = budget
        self._peers = peers

    def deliver(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        if self._trigger.next():
            self._affect(wire, opcode, payload)
        else:
            self._send(wire, opcode, payload)

    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        pass


class _Duplicate(_Lose):
    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        self._send(wire, opcode, payload)
        self._send(wire, opcode, payload)


class _Corrupt(_Lose):
    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        changed = bytearray(payload)
        if changed:
            changed[-1] ^= 1  # flip the lowest bit: text stays valid UTF-8
        self._send(wire, opcode, memoryview(changed))


class _CorruptHeader(_Lose):
    """A payload too short for an envelope has no header, and is passed on unchanged."""

    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        header = TEXT_HEADER_BYTES if opcode is WSMsgType.TEXT else BINARY_HEADER_BYTES
        changed = bytearray(payload)
        if len(changed) >= header:
            changed[MAGIC_BYTES + self._trigger.draw() % (header - MAGIC_BYTES)] ^= 1
        self._send(wire, opcode, memoryview(changed))


class _CrossDeliver(_Lose):
    """A connection that is alone on its path gets its own messages, with or without the bug."""

    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        other = next((each for each in self._peers(wire) if is_writable(each)), wire)
        self._send(other, opcode, payload)


class _Delay(_Lose):
    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        message = self._budget.keep(opcode, payload)
        if message is None:
            self._send(wire, opcode, payload)
        else:
            self._hold(wire, message)

    def _hold(self, wire: Wire, message: Message) -> None:
        self._loop.call_later(self._trigger.bug.seconds, self._release, wire, message)

    def _release(self, wire: Wire, message: Message) -> None:
        opcode, payload = self._budget.give_back(message)
        if is_writable(wire):
            self._send(wire, opcode, payload)


class _Stall(_Delay):
    """Holds back what is sent to a connection until it goes on. All of that is counted, and starts no stall of its own."""

    def __init__(
        self, send: MessageHandler, trigger: BugTrigger, loop: AbstractEventLoop, budget: Budget, peers: Peers
    ) -> None:
        super().__init__(send, trigger, loop, budget, peers)
        self._waiting: dict[Wire, deque[Message]] = {}

    def deliver(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        waiting = self._waiting.get(wire)
        if waiting is None:
            super().deliver(wire, opcode, payload)
        else:
            self._trigger.next()
            self._on_next(wire, waiting, opcode, payload)

    def _hold(self, wire: Wire, message: Message) -> None:
        waiting = self._waiting[wire] = deque([message])
        self._loop.call_later(self._trigger.bug.seconds, self._resume, wire, waiting)

    def _on_next(self, wire: Wire, waiting: deque[Message], opcode: WSMsgType, payload: memoryview) -> None:
        """A message to a connection for which others wait: it waits, too."""
        message = self._budget.keep(opcode, payload)
        if message is None:  # no budget left: the stall ends at once, to keep the order
            self._resume(wire, waiting)
            self._send(wire, opcode, payload)
        else:
            waiting.append(message)

    def _resume(self, wire: Wire, waiting: deque[Message]) -> None:
        if self._waiting.get(wire) is waiting:
            del self._waiting[wire]
            for message in waiting:
                self._release(wire, message)


class _Reorder(_Stall):
    """Holds at most one message of a connection, until the next one was sent."""

    def _on_next(self, wire: Wire, waiting: deque[Message], opcode: WSMsgType, payload: memoryview) -> None:
        self._send(wire, opcode, payload)
        self._resume(wire, waiting)


class _BreakCausality(_Stall):
    """Holds back a message and the later ones of its stream, whose order stays correct, until an answer to it was sent."""

    def _affect(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        if read(opcode, payload) is None:
            self._send(wire, opcode, payload)
        else:
            super()._affect(wire, opcode, payload)

    def _on_next(self, wire: Wire, waiting: deque[Message], opcode: WSMsgType, payload: memoryview) -> None:
        cause, envelope = read(*waiting[0]), read(opcode, payload)
        if cause is None or envelope is None:
            self._send(wire, opcode, payload)
        elif (envelope.run, envelope.stream) == (cause.run, cause.stream):
            super()._on_next(wire, waiting, opcode, payload)
        else:
            self._send(wire, opcode, payload)
            if envelope.cause == (cause.stream, cause.sequence):
                self._resume(wire, waiting)


_BUGS: Final = {
    "lose": _Lose,
    "duplicate": _Duplicate,
    "corrupt": _Corrupt,
    "corrupt-header": _CorruptHeader,
    "cross-deliver": _CrossDeliver,
    "delay": _Delay,
    "stall": _Stall,
    "reorder": _Reorder,
    "break-causality": _BreakCausality,
}


class _Cut:
    """Cuts the connection instead of handling its message."""

    def __init__(self, inner: Behaviour, trigger: BugTrigger) -> None:
        self._inner = inner
        self._trigger = trigger
        self.on_open = inner.on_open
        self.on_closed = inner.on_closed

    def on_message(self, wire: Wire, opcode: WSMsgType, payload: memoryview) -> None:
        if wire.underlying_transport.is_closing():
            return  # it was cut, and this was read before
        if self._trigger.next():
            wire.disconnect(False)
        else:
            self._inner.on_message(wire, opcode, payload)
