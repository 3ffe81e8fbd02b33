"""`SocketIOUser`: a client of Socket.IO 3 and 4, on the WebSocket transport and in one namespace."""

# ruff: noqa: ASYNC109 - a timeout of squall's own tells late replies from lost ones

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from squall.protocols.socketio import Decoder, Packet, encode
from squall.users.codecs import Codec
from squall.users.failures import ActionFailed, NoReply
from squall.users.matching import Match, part_matches
from squall.users.user import User

__all__ = ["Packet", "SocketIOUser"]


class _Packets(Codec):
    def __init__(self) -> None:
        self._decoder = Decoder()

    def encode_all(self, message: Any) -> list[tuple[bytes, bool]]:
        if isinstance(message, (dict, list)):
            raise TypeError("Socket.IO sends events: use emit(name, data), or event(name, data)")
        if not isinstance(message, Packet):
            return [self.encode(message)]
        text, attachments = encode(message)
        return [(text, True), *((each, False) for each in attachments)]

    def decode_all(self, payload: bytes, is_text: bool) -> list[Packet]:
        return self._decoder.feed(payload, is_text)


class SocketIOUser(User):
    """A user that is connected to `namespace` when `run` begins. Its messages are `Packet`s; pings are answered."""

    codec: Codec = _Packets()
    namespace: str = "/"
    auth: Mapping[str, Any] | None = None
    """Sent when it connects to the namespace."""
    sid: str = ""
    """The ID that the server gave this connection."""
    __calls = 0

    def adjust_resource(self, resource: str) -> str:
        """Add Engine.IO's parameters; the default path is /socket.io/."""
        path, _, query = resource.partition("?")
        own = [each for each in query.split("&") if each.partition("=")[0] not in ("", "EIO", "transport")]
        return f"{path.rstrip('/') or '/socket.io'}/?{'&'.join(('EIO=4&transport=websocket', *own))}"

    async def handshake(self) -> None:
        """Connect to the namespace."""
        self.codec = _Packets()
        self.namespace = "/" + self.namespace.removeprefix("/")
        try:
            await self.expect(kind="open")
        except NoReply:
            raise NoReply("no Engine.IO open packet: is this a Socket.IO server?") from None
        reply = await self.ask(
            Packet("connect", args=(self.auth,), namespace=self.namespace),
            name="connect",
            check=_is_admitted,
            kind=lambda kind: kind in ("connect", "connect_error"),
        )
        self.sid = reply.data["sid"]

    async def on_stop(self) -> None:
        """Leave the namespace."""
        await self.send(Packet("disconnect", namespace=self.namespace))

    def intercept(self, message: Any) -> bool:
        """Answer pings, and start again if the server ends the session."""
        kind = getattr(message, "kind", None)
        if kind == "ping":
            self.send_nowait(Packet("pong"))
        elif kind == "disconnect" and message.namespace == self.namespace:
            raise ActionFailed("the Socket.IO server disconnected the user")
        return kind in ("ping", "noop", "close")

    def name_of(self, message: Any) -> str | None:
        """The name of the event."""
        return message.event if isinstance(message, Packet) else None

    def event(self, event: str, /, *args: Any) -> Packet:
        """An event, for `ask` and `broadcast`."""
        return Packet("event", event, args, namespace=self.namespace)

    async def emit(self, event: str, /, *args: Any) -> None:
        """Send an event that needs no acknowledgement."""
        await self.send(self.event(event, *args))

    async def call(
        self,
        event: str,
        /,
        *args: Any,
        name: str | None = None,
        timeout: str | float | None = None,
        check: Match = None,
    ) -> Any:
        """Send an event, and return the argument of its acknowledgement; a tuple if there are several.

        `check` is applied to that result. Raises like `ask`.
        """
        self.__calls += 1
        reply = await self.ask(
            Packet("event", event, args, self.__calls, self.namespace),
            {"kind": "ack", "id": self.__calls},
            name=name,
            timeout=timeout,
            check=lambda reply: part_matches(check, _result(reply)),
        )
        return _result(reply)

    def ack(self, event: Packet, /, *args: Any) -> None:
        """Acknowledge an event of the server, if it asks for that."""
        if event.id is not None:
            self.send_nowait(Packet("ack", None, args, event.id, event.namespace))


def _result(ack: Packet) -> Any:
    return ack.args if len(ack.args) > 1 else ack.data


def _is_admitted(reply: Packet) -> bool:
    if reply.kind == "connect_error":
        raise ActionFailed("the Socket.IO server refused the connection: check namespace and auth")
    if not isinstance(reply.data, dict) or "sid" not in reply.data:
        raise ActionFailed("the server sent no sid: Socket.IO 2 is not supported")
    return True
