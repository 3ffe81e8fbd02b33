"""Reads and writes the packets of Socket.IO 3 and 4 (its protocol 5, on Engine.IO 4) in WebSocket messages. No I/O.

A packet is a text like `42/chat,7["say","hi"]`: Engine.IO's type, its own type, namespace, ID and JSON. Each `bytes`
value is replaced by a placeholder, and follows in a binary message.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any, Final

import msgspec

_CODES: Final = {
    "open": "0",
    "close": "1",
    "ping": "2",
    "pong": "3",
    "noop": "6",
    "connect": "40",
    "disconnect": "41",
    "event": "42",
    "ack": "43",
    "connect_error": "44",
}
_BINARY_CODES: Final = {"event": "45", "ack": "46"}
_KINDS: Final = {code: kind for codes in (_CODES, _BINARY_CODES) for kind, code in codes.items()}
_HEAD: Final = re.compile(rb"(?:(4[56])(\d{1,3})-|(4[0-4]|[0-36]))(?:(/[^,]*),?)?(\d{1,18})?")


@dataclass(frozen=True, slots=True)
class Packet:
    """One packet. `kind` is "event", "ack", "connect", …; an event with an `id` asks for an acknowledgement."""

    kind: str
    event: str | None = None
    args: tuple[Any, ...] = ()
    id: int | None = None
    namespace: str = "/"

    @property
    def data(self) -> Any:
        """Its first argument; None without one."""
        return self.args[0] if self.args else None


def encode(packet: Packet) -> tuple[bytes, list[bytes]]:
    """The text of a packet, and the binary messages that follow it."""
    attachments: list[bytes] = []
    body = packet.data
    if packet.kind in _BINARY_CODES:
        named = (packet.event,) if packet.kind == "event" else ()
        body = _detached((*named, *packet.args), attachments)
    head = f"{_BINARY_CODES[packet.kind]}{len(attachments)}-" if attachments else _CODES[packet.kind]
    head += "" if packet.namespace == "/" else f"{packet.namespace},"
    head += "" if packet.id is None else str(packet.id)
    return head.encode() + (b"" if body is None else msgspec.json.encode(body)), attachments


class Decoder:
    """Reads the messages of one connection."""

    def __init__(self) -> None:
        self._head: re.Match[bytes] | None = None
        self._attachments: list[bytes] = []

    def feed(self, payload: bytes, is_text: bool) -> list[Packet]:
        """The packet that a message completes, if any. Raises `ValueError` if the message is not Socket.IO."""
        if is_text:
            self._head, self._attachments = _HEAD.match(payload), []
        head, attachments = self._head, self._attachments
        if head is None:
            raise ValueError("not a Socket.IO packet")
        if not is_text:
            attachments.append(payload)
        if len(attachments) < int(head[2] or 0):
            return []
        self._head, self._attachments = None, []
        return [_packet(head, attachments)]


def _packet(head: re.Match[bytes], attachments: list[bytes]) -> Packet:
    kind, text = _KINDS[(head[1] or head[3]).decode()], head.string[head.end() :]
    body, event = msgspec.json.decode(text) if text else None, None
    if kind not in _BINARY_CODES:
        args = [] if body is None else [body]
    elif isinstance(body, list):
        args = _attached(body, attachments) if attachments else body
    else:
        raise ValueError("the arguments of a packet are not a list")
    if kind == "event":
        event, *args = args
    return Packet(kind, event, tuple(args), int(head[5]) if head[5] else None, (head[4] or b"/").decode())


def _detached(value: Any, attachments: list[bytes]) -> Any:
    if isinstance(value, (bytes, bytearray, memoryview)):
        attachments.append(bytes(value))
        return {"_placeholder": True, "num": len(attachments) - 1}
    if isinstance(value, dict):
        return {key: _detached(each, attachments) for key, each in value.items()}
    return [_detached(each, attachments) for each in value] if isinstance(value, (list, tuple)) else value


def _attached(value: Any, attachments: list[bytes]) -> Any:
    if not isinstance(value, dict):
        return [_attached(each, attachments) for each in value] if isinstance(value, list) else value
    if value.get("_placeholder") is not True:
        return {key: _attached(each, attachments) for key, each in value.items()}
    if value.get("num") not in range(len(attachments)):
        raise ValueError("a placeholder names no attachment")
    return attachments[int(value["num"])]
