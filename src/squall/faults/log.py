"""The log of the fault proxy: one entry for each action, as lines of JSON.

The log, not the list of faults, says what happened. A line is written when the action is done. If the writer was killed
only the last line can be incomplete, and that one is ignored.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, Literal

import msgspec

FaultAction = Literal[
    "on", "off", "applied", "lifted", "dropped", "held", "delayed", "duplicated", "reordered",
    "corrupted", "truncated", "closed", "swallowed", "discarded", "passed", "reset", "half_closed",
    "limited", "close_delayed", "refused", "upstream_lost",
]  # fmt: skip

ACTIONS: Final[dict[FaultAction, str]] = {
    "on": "the fault began; connection 0",
    "off": "the fault ended; connection 0",
    "applied": "a fault of connections acts on this connection and direction from now on",
    "lifted": "it no longer does",
    "dropped": "the message was thrown away",
    "held": "the message is kept back; `delayed`, `reordered` or `discarded` follows",
    "delayed": "the held message was forwarded after a delay",
    "duplicated": "the message was forwarded twice",
    "reordered": "the held message was forwarded after later ones",
    "corrupted": "a bit was flipped in the message, or in a byte of the stream",
    "truncated": "the message was truncated",
    "closed": "a close frame was inserted after the message",
    "swallowed": "the ping was thrown away",
    "discarded": "the message could not be forwarded: its direction had ended",
    "passed": "the message was selected, but forwarded unchanged; `note` says why",
    "reset": "the connection was reset on both sides",
    "half_closed": "the direction was ended",
    "limited": "the connection was closed at its limit of bytes",
    "close_delayed": "the end of the direction was passed on, later",
    "refused": "no connection to the service: the client was answered 502 or 503; not an injected fault",
    "upstream_lost": "the service reset the connection; not an injected fault",
}
"""What each action means."""


class FaultEntry(msgspec.Struct, frozen=True, kw_only=True):
    """One action. Stored by keyword: fields may be added, with a default."""

    at_ns: int
    """CLOCK_MONOTONIC of the proxy's host."""
    connection: int
    """The number of the connection, from 1 in the order of arrival; 0: the whole proxy."""
    direction: Literal["up", "down", "both"]
    frame: int | None
    """The number of the (first) frame in its direction, from 1 after the upgrade; None: no frame."""
    fault: str
    """The fault's name; "" for none."""
    what: FaultAction
    stream: int | None = None
    """From the envelope of the message; for actions on a whole connection, from the first envelope on it."""
    sequence: int | None = None
    attempt: int | None = None
    is_ack: bool | None = None
    epoch: int | None = None
    size_bytes: int | None = None
    """Of the message's payload."""
    note: str = ""


_ENCODER: Final = msgspec.json.Encoder()
_DECODER: Final = msgspec.json.Decoder(FaultEntry)


def encode_entry(entry: FaultEntry) -> bytes:
    """The entry as a line of JSON."""
    return _ENCODER.encode(entry) + b"\n"


def read_entries(text: bytes) -> Iterator[FaultEntry]:
    """The entries of a log, in order; an incomplete last line is ignored.

    Raises:
        ValueError: a line is not an entry.
    """
    for number, line in enumerate(text.split(b"\n")[:-1], 1):
        try:
            yield _DECODER.decode(line)
        except msgspec.MsgspecError as error:
            raise ValueError(f"line {number} of the fault log is not a valid entry: {error}") from None
