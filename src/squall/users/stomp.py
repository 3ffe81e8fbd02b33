"""`StompUser`: a client of STOMP 1.1 and 1.2 over WebSocket."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import msgspec

from squall.protocols.stomp import Decoder, Frame, encode
from squall.users.codecs import Codec, Raw
from squall.users.failures import ActionFailed
from squall.users.pacing import duration_ns
from squall.users.user import User

__all__ = ["Frame", "StompUser"]

Headers = Mapping[str, str] | None


class _Frames(Codec):
    def __init__(self) -> None:
        self._decoder = Decoder()

    def encode(self, message: Any) -> tuple[bytes, bool]:
        if isinstance(message, (dict, list)):
            raise TypeError(
                "STOMP sends frames: use publish(destination, body), or message(destination, body)"
            )
        if not isinstance(message, Frame):
            return super().encode(message)
        return encode(message), message.text.encode() == message.body

    def decode_all(self, payload: bytes, is_text: bool) -> list[Frame]:
        del is_text
        return self._decoder.feed(payload)


class StompUser(User):
    """A user that is connected to the broker when `run` begins. Its messages are `Frame`s.

    With `receipt`, a call waits for the broker's RECEIPT, is measured like an `ask`, and raises like one.
    """

    codec: Codec = Raw()
    subprotocols: Sequence[str] = ("v12.stomp", "v11.stomp")
    connect_headers: Headers = None
    """Headers of CONNECT, such as `login`, `passcode` and `host`."""
    heartbeat: str | float = "10s"
    """The interval that is offered in both directions; 0 for none."""
    __ids = 0
    __is_connected = False

    async def handshake(self) -> None:
        """Connect, and start the heartbeats that the broker asks for."""
        self.codec, self.__is_connected = _Frames(), False
        ours_ms = duration_ns(self.heartbeat) // 1_000_000
        headers = {"accept-version": "1.1,1.2", "heart-beat": f"{ours_ms},{ours_ms}"}
        reply = await self.ask(
            Frame("CONNECT", {**headers, **(self.connect_headers or {})}),
            check=_is_accepted,
            command=lambda command: command in ("CONNECTED", "ERROR"),
        )
        self.__is_connected = True
        wanted = reply.headers.get("heart-beat", "").partition(",")[2].strip()
        if ours_ms and wanted.isdecimal() and int(wanted):
            self.spawn(self.__beat(max(ours_ms, int(wanted)) / 1000))

    async def __beat(self, interval_s: float) -> None:
        while True:
            await asyncio.sleep(interval_s)
            self.send_nowait("\n")

    async def on_stop(self) -> None:
        """Disconnect."""
        await self.send(Frame("DISCONNECT"))

    def intercept(self, message: Any) -> bool:
        """Start again after an ERROR, unless it is the answer to a call that waits."""
        if isinstance(message, Frame) and self.__is_connected and "receipt-id" not in message.headers:
            _is_accepted(message)
        return False

    def name_of(self, message: Any) -> str | None:
        """The command, in lower case."""
        return message.command.lower() if isinstance(message, Frame) else None

    def message(self, destination: str, body: Any = b"", headers: Headers = None) -> Frame:
        """A SEND frame, for `ask` and `broadcast`. A body other than `str` and `bytes` is sent as JSON."""
        own = {"destination": destination}
        if isinstance(body, str):
            body, own["content-type"] = body.encode(), "text/plain;charset=utf-8"
        elif not isinstance(body, (bytes, bytearray, memoryview)):
            body, own["content-type"] = msgspec.json.encode(body), "application/json"
        return Frame("SEND", {**own, **(headers or {})}, bytes(body))

    async def publish(
        self, destination: str, body: Any = b"", headers: Headers = None, *, receipt: bool = False
    ) -> None:
        """Send a message to a destination."""
        await self.__send(self.message(destination, body, headers), receipt)

    async def subscribe(self, destination: str, headers: Headers = None, *, receipt: bool = False) -> str:
        """Subscribe to a destination; returns the ID of the subscription."""
        headers = {"id": self.__new_id(), "destination": destination, **(headers or {})}
        await self.__send(Frame("SUBSCRIBE", headers), receipt)
        return headers["id"]

    async def unsubscribe(self, subscription: str, headers: Headers = None, *, receipt: bool = False) -> None:
        """End the subscription with this ID."""
        await self.__send(Frame("UNSUBSCRIBE", {"id": subscription, **(headers or {})}), receipt)

    def ack(self, message: Frame) -> None:
        """Acknowledge a MESSAGE."""
        self.send_nowait(Frame("ACK", _naming(message)))

    def nack(self, message: Frame) -> None:
        """Tell the broker that a MESSAGE was not consumed."""
        self.send_nowait(Frame("NACK", _naming(message)))

    async def __send(self, frame: Frame, receipt: bool) -> None:
        if receipt:
            frame = replace(frame, headers={**frame.headers, "receipt": self.__new_id()})
            await self.ask(frame, {"headers.receipt-id": frame.headers["receipt"]}, check=_is_accepted)
        else:
            await self.send(frame)

    def __new_id(self) -> str:
        """Not `new_id`, which would change the script's `last_id`."""
        self.__ids += 1
        return str(self.__ids)


def _naming(message: Frame) -> dict[str, str]:
    """The headers by which 1.1 and 1.2 refer to a message."""
    names = {"id": "ack", "message-id": "message-id", "subscription": "subscription"}
    return {ours: message.headers[theirs] for ours, theirs in names.items() if theirs in message.headers}


def _is_accepted(frame: Frame) -> bool:
    if frame.command == "ERROR":  # its text is not passed on: it may quote the passcode
        raise ActionFailed("the STOMP broker sent ERROR; squall try shows it")
    return True
