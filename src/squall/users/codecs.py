"""Codecs: how the messages of a user become WebSocket messages, and back.

With every codec a `str` is sent as text and `bytes` as binary, unchanged.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import msgspec

__all__ = ["Codec", "Json", "MessagePack", "Protobuf", "Raw"]

_UNCHANGED = (str, bytes, bytearray, memoryview)


class Codec:
    """The base class. It sends and receives `str` and `bytes`."""

    def encode(self, message: Any) -> tuple[bytes, bool]:
        """The payload, and whether it is text. Raises `TypeError` for a message that it cannot encode."""
        if isinstance(message, str):
            return message.encode(), True
        if isinstance(message, (bytes, bytearray, memoryview)):
            return bytes(message), False
        raise TypeError(f"the codec {type(self).__name__} cannot send a {type(message).__name__}")

    def decode(self, payload: bytes, is_text: bool) -> Any:
        """The message in a payload. Raises `ValueError` if there is none."""
        return payload.decode(errors="replace") if is_text else payload

    def encode_all(self, message: Any) -> Iterable[tuple[bytes, bool]]:
        """All payloads of a message, for protocols in which it may need several."""
        return (self.encode(message),)

    def decode_all(self, payload: bytes, is_text: bool) -> Iterable[Any]:
        """All messages in a payload, for protocols in which there may be several, or none."""
        return (self.decode(payload, is_text),)


class Raw(Codec):
    """Text as `str`, binary as `bytes`."""


class Json(Codec):
    """JSON in text messages, or with `binary` in binary ones."""

    def __init__(self, *, binary: bool = False) -> None:
        self._binary = binary

    def encode(self, message: Any) -> tuple[bytes, bool]:
        """See `Codec`."""
        if isinstance(message, _UNCHANGED):
            return super().encode(message)
        return msgspec.json.encode(message), not self._binary

    def decode(self, payload: bytes, is_text: bool) -> Any:
        """See `Codec`."""
        return msgspec.json.decode(payload) if is_text or self._binary else payload


class MessagePack(Codec):
    """MessagePack in binary messages."""

    def encode(self, message: Any) -> tuple[bytes, bool]:
        """See `Codec`."""
        if isinstance(message, _UNCHANGED):
            return super().encode(message)
        return msgspec.msgpack.encode(message), False

    def decode(self, payload: bytes, is_text: bool) -> Any:
        """See `Codec`."""
        return super().decode(payload, is_text) if is_text else msgspec.msgpack.decode(payload)


class Protobuf(Codec):
    """Protocol Buffers in binary messages. It sends any generated class, and receives the class `received`."""

    def __init__(self, received: Any) -> None:
        self._parse = received.FromString

    def encode(self, message: Any) -> tuple[bytes, bool]:
        """See `Codec`."""
        if hasattr(message, "SerializeToString"):
            return message.SerializeToString(), False
        return super().encode(message)

    def decode(self, payload: bytes, is_text: bool) -> Any:
        """See `Codec`."""
        try:
            return super().decode(payload, is_text) if is_text else self._parse(payload)
        except Exception as error:  # each Protobuf library has an error class of its own
            raise ValueError("not a Protobuf message of this class") from error
