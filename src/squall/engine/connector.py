"""Opens one WebSocket connection for a session: resolve, TCP, TLS and upgrade, each with its time and its failures.

An upgraded connection is passed to its session as a `WebSocket`. Knows nothing of when to connect, or how often to try.
"""

from __future__ import annotations

import asyncio
import errno
import os
import socket
import ssl
from base64 import b64encode
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeVar
from urllib.parse import urlsplit

from squall.engine import connect_failures
from squall.engine.connect_failures import UpgradeRefused
from squall.engine.reader import READ, WRITE, Reader
from squall.engine.ticks import now_ns
from squall.engine.tls import client_context
from squall.engine.upgrade import (
    SWITCHING_PROTOCOLS,
    Answer,
    AnswerReader,
    accept_key,
    check_answer,
    explanation,
    is_enough,
    upgrade_request,
)
from squall.engine.websocket import WebSocket
from squall.host.machine import LocalPorts, port_range
from squall.record.failures import Failure

if TYPE_CHECKING:
    from squall.engine.session import Session
    from squall.scenario.models import Target

_IP_BIND_ADDRESS_NO_PORT = 24  # Linux: choose the port at connect, so that different targets can share ports
_UNDER_WAY = (errno.EINPROGRESS, errno.EALREADY, errno.EINTR)
_READ_AT_ONCE_BYTES = 16_384
"""The size of a TLS record: nothing would report data that stays in the TLS library."""
_REFUSAL_WAIT_S = 0.2
"""How long to wait for the body of an answer that refuses the upgrade."""
_RESOLVED_FOR_NS = 60_000_000_000

_Done = TypeVar("_Done")


class ConnectFailed(Exception):  # noqa: N818 - data on its way to a tally, never shown as an error
    """An attempt failed; `failure` says how, `explanation` what the service said about it, if anything."""

    def __init__(self, failure: Failure, explanation: str = "") -> None:
        super().__init__(failure.kind)
        self.failure = failure
        self.explanation = explanation


@dataclass(frozen=True)
class EntryPoint:
    """An entry point of the target, with its URL parsed once."""

    url: str
    public: str
    host: str
    port: int
    secure: bool
    netloc: str
    resource: str
    user: str = field(default="", repr=False)
    """`name:password` as in the URL; "" if there is none."""

    @classmethod
    def parse(cls, url: str, public: str) -> EntryPoint:
        """Parse a URL that the scenario has checked; `public` is the part that may be shown."""
        parts = urlsplit(url)
        secure = parts.scheme == "wss"
        host = parts.hostname or ""
        user, _, netloc = parts.netloc.rpartition("@")
        return cls(
            url=url,
            public=public,
            host=host,
            port=parts.port or (443 if secure else 80),
            secure=secure,
            netloc=netloc,
            resource=(parts.path or "/") + (f"?{parts.query}" if parts.query else ""),
            user=user,
        )


@dataclass(slots=True)
class Attempt:
    """One attempt to connect a session, with its times (nanoseconds of the run, -1 until reached)."""

    session: Session
    entry: EntryPoint
    resource: str
    headers: tuple[tuple[str, str], ...]
    source: str | None
    via: tuple[str, int] | None = None
    """A fault proxy to connect to instead of the entry point; the proxy speaks TLS with the target where needed."""
    begun_ns: int = -1
    """When the TCP connect to the first address of the host began: time lost at an unresponsive address counts."""
    tcp_ns: int = -1
    secured_ns: int = -1
    node: str = ""
    subprotocol: str = ""
    """The sub-protocol that the server chose."""
    prepare: Callable[[Attempt], Awaitable[None]] | None = None
    """Runs first and is not timed: a user sets `resource` and `headers` there."""

    @property
    def subprotocols(self) -> set[str]:
        """The sub-protocols that are offered."""
        offered = (value for name, value in self.headers if name.lower() == "sec-websocket-protocol")
        return {each.strip() for value in offered for each in value.split(",")}

    @property
    def secure(self) -> bool:
        """Whether squall itself uses TLS for this target."""
        return self.entry.secure and self.via is None


class Connector:
    """Connects sessions to a target."""

    def __init__(self, target: Target, start_ns: int, receive_message_max: int, workers: int = 1) -> None:
        self.target = target
        self.start_ns = start_ns
        self.receive_message_max = receive_message_max
        self._tls = client_context(target)
        self._ports = LocalPorts(port_range(), sharing=workers / max(1, len(target.source_addresses)))
        self._reader: Reader | None = None
        self.there = 0
        """The connections that are open."""
        self._resolved: dict[tuple[str, int], tuple[int, list[Any]]] = {}

    def now_ns(self) -> int:
        """The time of the run."""
        return int(now_ns() - self.start_ns)

    @property
    def reader(self) -> Reader:
        """Reads all connections."""
        return self._reader or self.open()

    def open(self, *, may_wait: bool = False) -> Reader:
        """Prepare for connecting, in the running event loop; see `Reader`. `close` releases everything."""
        self._reader = Reader(asyncio.get_running_loop(), may_wait=may_wait)
        return self._reader

    def close(self) -> None:
        """Release everything; all connections have ended."""
        if self._reader is not None:
            self._reader.close()
            self._reader = None

    async def connect(self, attempt: Attempt) -> WebSocket:
        """Make one attempt; the session's `on_ws_connected` has been called when this returns.

        Raises:
            ConnectFailed: with the reason; nothing is left open.
        """
        if attempt.prepare is not None:
            await attempt.prepare(attempt)
        host, port = attempt.via or (attempt.entry.host, attempt.entry.port)
        sock = await self._connect_any(attempt, await self._resolve(host, port))
        self.there += 1
        try:
            if attempt.secure and self._tls is not None:
                sock = await self._secure(self._tls, sock, attempt.entry.host)
            attempt.secured_ns = self.now_ns()
            came = await self._upgrade(sock, attempt)
        except BaseException:
            self._ended()
            sock.close()
            raise
        transport = WebSocket(
            self.reader, sock, attempt.session, self.start_ns, self.receive_message_max, self._ended
        )
        attempt.session.on_ws_connected(transport)
        transport.begin(came)
        return transport

    def _ended(self) -> None:
        self.there -= 1

    async def _resolve(self, host: str, port: int) -> list[Any]:
        """The addresses of a host, beginning with the one that answered last; looked up again after a minute."""
        key = (host, port)
        known = self._resolved.get(key)
        if known is None or self.now_ns() - known[0] > _RESOLVED_FOR_NS:
            try:
                async with asyncio.timeout(self.target.connect_timeout):
                    addresses = await asyncio.get_running_loop().getaddrinfo(
                        host, port, type=socket.SOCK_STREAM
                    )
            except (OSError, UnicodeError) as error:
                raise ConnectFailed(connect_failures.resolve_failure(error)) from None
            known = self._resolved[key] = (self.now_ns(), addresses)
        return known[1]

    async def _connect_any(self, attempt: Attempt, addresses: list[Any]) -> socket.socket:
        """Connect to the first address that answers; the error is that of the last one tried.

        An address that our source address cannot reach was not tried, unless that is true of all.
        """
        failure = Failure("resolve", "name_not_found", "network")
        attempt.begun_ns = self.now_ns()
        for index, address in enumerate(list(addresses)):
            try:
                sock = await self._connect_tcp(attempt, address)
            except ConnectFailed as error:
                if index == 0 or error.failure != connect_failures.SOURCE_UNUSABLE:
                    failure = error.failure
                continue
            if index:
                addresses.insert(0, addresses.pop(index))
            return sock
        raise ConnectFailed(failure)

    async def _connect_tcp(self, attempt: Attempt, address: Any) -> socket.socket:
        family, kind, protocol, _, sockaddr = address
        try:
            sock = socket.socket(family, kind, protocol)
        except OSError as error:
            raise ConnectFailed(connect_failures.connect_failure(error)) from None
        try:
            sock.setblocking(False)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if attempt.source is not None:
                _bind(sock, attempt.source)
            await self._connect_from_a_part(sock, sockaddr)
        except OSError as error:
            sock.close()
            raise ConnectFailed(connect_failures.connect_failure(error)) from None
        except (ConnectFailed, asyncio.CancelledError):
            sock.close()
            raise
        attempt.tcp_ns = self.now_ns()
        return sock

    async def _connect_from_a_part(self, sock: socket.socket, address: Any) -> None:
        """Connect from the worker's part of the local ports, or from any port once that part is full."""
        is_held = self._ports.narrow(sock, self.there)
        try:
            await self._connect(sock, address)
        except OSError as error:
            if not is_held or error.errno != errno.EADDRNOTAVAIL:
                raise
            self._ports.widen(sock)
            await self._connect(sock, address)

    async def _connect(self, sock: socket.socket, address: Any) -> None:
        """Like the loop's `sock_connect`, which would look up the address again for each connection, in a thread.

        Raises:
            OSError: the connection failed.
        """
        for _ in range(2):  # a second call shows that a connection within one machine is established
            error = sock.connect_ex(address)
            if not error:
                return
            if error not in _UNDER_WAY:
                raise OSError(error, os.strerror(error))
        await self.reader.until(sock.fileno(), WRITE, self._after(self.target.connect_timeout))
        if error := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(error, os.strerror(error))

    async def _secure(self, context: ssl.SSLContext, sock: socket.socket, host: str) -> ssl.SSLSocket:
        """Start TLS on the connection."""
        try:
            secure = context.wrap_socket(
                sock, server_hostname=self.target.tls.server_name or host, do_handshake_on_connect=False
            )
        except (OSError, ValueError) as error:
            raise ConnectFailed(connect_failures.tls_failure(error)) from None
        try:
            by_s = self._after(self.target.connect_timeout)
            await self._when_possible(by_s, secure, READ, secure.do_handshake)
        except OSError as error:
            secure.close()
            raise ConnectFailed(connect_failures.tls_failure(error)) from None
        except BaseException:
            secure.close()
            raise
        return secure

    async def _upgrade(self, sock: socket.socket, attempt: Attempt) -> bytes:
        """Request the upgrade; returns what followed the answer."""
        key = b64encode(os.urandom(16)).decode()
        unsent = upgrade_request(attempt.entry.netloc, attempt.resource, key, attempt.headers)
        reader = AnswerReader()
        answer = None
        by_s = self._after(self.target.handshake_timeout)
        try:
            while unsent:
                unsent = unsent[await self._when_possible(by_s, sock, WRITE, sock.send, unsent) :]
            await self.reader.until(sock.fileno(), READ, by_s)  # there is nothing to read before that
            while answer is None:
                came = await self._when_possible(by_s, sock, READ, sock.recv, _READ_AT_ONCE_BYTES)
                if not came:
                    raise ConnectFailed(connect_failures.upgrade_failure(None))
                answer = reader.feed(came)
            if answer.status != SWITCHING_PROTOCOLS:
                await self._refused(sock, answer, reader.rest)
            attempt.subprotocol = check_answer(answer, accept_key(key), attempt.subprotocols)
        except UpgradeRefused as refusal:
            raise ConnectFailed(connect_failures.upgrade_failure(refusal), refusal.explanation) from None
        except OSError as error:
            raise ConnectFailed(connect_failures.upgrade_failure(error)) from None
        if self.target.node_header is not None:
            attempt.node = answer.fields.get(self.target.node_header.lower(), "")[:64]
        return reader.rest

    async def _refused(self, sock: socket.socket, answer: Answer, body: bytes) -> None:
        """Raise the reason why the server refused, with the beginning of its answer's body.

        Raises:
            UpgradeRefused: always.
        """
        by_s = self._after(_REFUSAL_WAIT_S)
        try:
            while not is_enough(answer, body) and (
                came := await self._when_possible(by_s, sock, READ, sock.recv, _READ_AT_ONCE_BYTES)
            ):
                body += came
        except OSError:
            pass  # what has arrived is enough
        refusal = UpgradeRefused(f"status_{answer.status}")
        refusal.explanation = explanation(answer, body)
        raise refusal

    def _after(self, timeout_s: float) -> float:
        """The event loop's time after a timeout that begins now."""
        return float(self.reader.loop.time() + timeout_s)

    async def _when_possible(
        self, by_s: float, sock: socket.socket, events: int, action: Callable[..., _Done], *arguments: object
    ) -> _Done:
        """Call a socket operation, and wait for the peer as often as needed, until `by_s` of the event loop's time."""
        while True:
            try:
                return action(*arguments)
            except BlockingIOError:
                await self.reader.until(sock.fileno(), events, by_s)
            except ssl.SSLWantReadError:
                await self.reader.until(sock.fileno(), READ, by_s)
            except ssl.SSLWantWriteError:
                await self.reader.until(sock.fileno(), WRITE, by_s)
            except ssl.SSLEOFError:  # what Python makes of a reset
                raise ConnectionResetError(errno.ECONNRESET, os.strerror(errno.ECONNRESET)) from None


def _bind(sock: socket.socket, source: str) -> None:
    """Bind a socket to one of our addresses; the port is chosen at connect."""
    try:
        sock.setsockopt(socket.IPPROTO_IP, _IP_BIND_ADDRESS_NO_PORT, 1)
        sock.bind((source, 0))
    except OSError:
        raise ConnectFailed(connect_failures.SOURCE_UNUSABLE) from None
