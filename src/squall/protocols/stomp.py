"""Reads and writes the frames of STOMP 1.1 and 1.2. No I/O.

The frames are a stream: a WebSocket message may hold several, or part of one. Line ends between them are heartbeats.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final

import msgspec

FRAME_BYTES_MAX: Final = 16 << 20

_ESCAPES: Final = {"\\": "\\\\", "\r": "\\r", "\n": "\\n", ":": "\\c"}
_ESCAPING: Final = str.maketrans(_ESCAPES)
_CHARACTERS: Final = {escape: character for character, escape in _ESCAPES.items()}
_ESCAPE: Final = re.compile(r"\\[\\rnc]")
_NOT_ESCAPED: Final = ("CONNECT", "CONNECTED")
_COMMAND: Final = re.compile(rb"[\r\n]*+([A-Z]{0,16})\r?(?:\n|\Z)")
_EMPTY_LINE: Final = re.compile(rb"\r?\n\r?\n")


@dataclass(frozen=True)
class Frame:
    """One frame."""

    command: str
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes = b""

    @property
    def destination(self) -> str | None:
        """Its header `destination`."""
        return self.headers.get("destination")

    @property
    def text(self) -> str:
        """Its body as text."""
        return self.body.decode(errors="replace")

    @cached_property
    def json(self) -> Any:
        """The JSON in its body; None if there is none."""
        try:
            return msgspec.json.decode(self.body)
        except (ValueError, RecursionError):
            return None


def encode(frame: Frame) -> bytes:
    """The bytes of a frame. Raises `ValueError` for a line break in a header of CONNECT, which has no escapes."""
    table = {} if frame.command in _NOT_ESCAPED else _ESCAPING
    lines = [
        f"{name.translate(table)}:{str(value).translate(table)}" for name, value in frame.headers.items()
    ]
    if any("\n" in line for line in lines):
        raise ValueError(f"a header of {frame.command} has a line break")
    if frame.body and "content-length" not in frame.headers:
        lines.append(f"content-length:{len(frame.body)}")
    return "\n".join((frame.command, *lines, "\n")).encode() + frame.body + b"\0"


class Decoder:
    """Reads the messages of one connection."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    def feed(self, payload: bytes) -> list[Frame]:
        """The frames that a message completes. Raises `ValueError` if it is not STOMP, and starts afresh."""
        self._buffer += payload
        try:
            frames = list(iter(self._take, None))
            if len(self._buffer) > FRAME_BYTES_MAX:
                raise ValueError("a STOMP frame is too large")
        except ValueError:
            self._buffer.clear()
            raise
        return frames

    def _take(self) -> Frame | None:
        buffer = self._buffer
        if (start := _COMMAND.match(buffer)) is None:
            raise ValueError("not a STOMP frame")
        del buffer[: start.start(1)]
        if (gap := _EMPTY_LINE.search(buffer)) is None:
            return None
        command, *lines = re.split(r"\r?\n", buffer[: gap.start()].decode())
        headers: dict[str, str] = {}
        for line in lines:
            parts = line.split(":", 1)
            name, value = parts if command in _NOT_ESCAPED else map(_unescaped, parts)
            headers.setdefault(name, value)  # of a repeated header the first counts
        length = headers.get("content-length", "").strip()
        end = gap.end() + int(length) if length.isdecimal() else buffer.find(0, gap.end())
        if not 0 <= end < len(buffer):
            return None
        if buffer[end]:
            raise ValueError("a STOMP frame is longer than its content-length")
        frame = Frame(command, headers, bytes(buffer[gap.end() : end]))
        del buffer[: end + 1]
        return frame


def _unescaped(text: str) -> str:
    return _ESCAPE.sub(lambda escape: _CHARACTERS[escape[0]], text)
