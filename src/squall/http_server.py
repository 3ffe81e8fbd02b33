"""A small HTTP server for the live page, metrics, health and the proxy's control; one response per connection.

`routes` are fixed paths for GET and HEAD; an optional handler answers all other requests, with their bodies.

It never blocks the event loop or the end of the run. The size and time of requests are limited, responses are sent at
the client's pace, and a client that does not read is disconnected after `SEND_MAX_S`. On loopback only requests to this
machine's own host names are answered, so that no foreign web page can reach it under a name of its own (DNS rebinding).
It knows nothing of the content. aiohttp and uvicorn would do the same, and add 0.4 s and 15 to 25 MB to the start.
"""

from __future__ import annotations

import asyncio
import contextlib
import ipaddress
from collections.abc import AsyncGenerator, Callable, Mapping
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from types import TracebackType
from typing import Final, Self

from squall.errors import EnvironmentFailure
from squall.scenario.quantities import host_and_port

CLIENTS_MAX: Final = 64
REQUEST_BYTES_MAX: Final = 16 * 1024
BODY_BYTES_MAX: Final = 256 * 1024
REQUEST_MAX_S: Final = 5.0
SEND_MAX_S: Final = 10.0
"""How long a client may take to read one write."""

CLOSE_MAX_S: Final = 1.0
"""How long the server waits at its end for clients to read their responses."""

_SAID_ONCE: Final = frozenset(("host", "origin", "content-length"))
"""Headers that may occur only once. Others may be repeated and form one list (RFC 9110 §5.3)."""

_TEXT: Final = "text/plain; charset=utf-8"
_SAFE: Final = {
    "Cache-Control": "no-store",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Resource-Policy": "same-origin",
}


@dataclass(frozen=True, slots=True)
class Answer:
    """A complete response."""

    body: bytes
    content_type: str = _TEXT
    status: HTTPStatus = HTTPStatus.OK
    headers: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Stream:
    """A response in pieces; the next piece is requested when the client has read the last one."""

    pieces: Callable[[], AsyncGenerator[bytes, None]]
    content_type: str


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request."""

    method: str
    path: str
    query: str
    body: bytes


Route = Callable[[], Answer | Stream]
"""Creates the response for a path, at each request; must return at once."""


Handler = Callable[[Request], Answer]
"""Answers requests to other paths; must return at once."""


class HttpServer:
    """Serves `routes` on an address (HOST:PORT; port 0 selects a free one), as a context manager. `url` is its URL.

    `what` names the server in error messages. `handler` answers all other requests; by default they get a 404.

    Raises:
        EnvironmentFailure: it cannot listen there.
    """

    def __init__(
        self, address: str, routes: Mapping[str, Route], *, what: str, handler: Handler | None = None
    ) -> None:
        self.url = ""
        self._host, self._port = host_and_port(address)
        self._routes = routes
        self._what = what
        self._handler = handler
        self._clients: set[asyncio.Task[None]] = set()

    async def __aenter__(self) -> Self:
        try:
            self._server = await asyncio.start_server(
                self._client, self._host, self._port, limit=REQUEST_BYTES_MAX
            )
        except OSError as error:
            raise EnvironmentFailure(
                f"{self._what} cannot listen on {self._shown(self._port)}: {error.strerror or error}",
                hint="choose another address; port 0 takes a free one",
            ) from None
        self._port = self._server.sockets[0].getsockname()[1]
        self.url = f"http://{self._shown(self._port)}/"
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._server.close()
        if self._clients:
            await asyncio.wait(self._clients, timeout=CLOSE_MAX_S)
        for task in self._clients:
            task.cancel()
        if self._clients:
            await asyncio.wait(self._clients, timeout=CLOSE_MAX_S)

    def _shown(self, port: int) -> str:
        return f"[{self._host}]:{port}" if ":" in self._host else f"{self._host}:{port}"

    async def _client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serves one connection, from the request to the end. Errors of a client affect only that client."""
        task = asyncio.current_task()
        if task is None or len(self._clients) >= CLIENTS_MAX:
            writer.transport.abort()
            return
        self._clients.add(task)
        # Only the data that is being sent is kept for a client.
        writer.transport.set_write_buffer_limits(high=0)
        try:
            await self._serve(reader, writer)
            writer.close()
        except (OSError, TimeoutError, asyncio.IncompleteReadError, asyncio.CancelledError):
            writer.transport.abort()
        finally:
            self._clients.discard(task)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            async with asyncio.timeout(REQUEST_MAX_S):
                head = await reader.readuntil(b"\r\n\r\n")
        except asyncio.LimitOverrunError:
            await _send(writer, _plain(HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE), is_head=False)
            return
        request, headers = _parsed(head)
        if request is None:
            await _send(writer, _plain(HTTPStatus.BAD_REQUEST), is_head=False)
            return
        answer = refusal_of(headers, self._host) or await self._answer(request, headers, reader)
        if isinstance(answer, Answer):
            await _send(writer, answer, is_head=request.method == "HEAD")
            return
        await _write(writer, _head(HTTPStatus.OK, answer.content_type, {}, length=None))
        if request.method == "GET":
            async with contextlib.aclosing(answer.pieces()) as pieces:
                async for piece in pieces:
                    await _write(writer, piece)

    async def _answer(
        self, request: Request, headers: Mapping[str, str], reader: asyncio.StreamReader
    ) -> Answer | Stream:
        route = self._routes.get(request.path)
        if route is None and self._handler is not None:
            length = headers.get("content-length", "0")
            if "transfer-encoding" in headers or not length.isdecimal():
                return _plain(HTTPStatus.LENGTH_REQUIRED)
            if int(length) > BODY_BYTES_MAX:
                return _plain(HTTPStatus.REQUEST_ENTITY_TOO_LARGE)
            async with asyncio.timeout(REQUEST_MAX_S):
                body = await reader.readexactly(int(length))
            return self._handler(replace(request, body=body))
        if request.method not in ("GET", "HEAD"):
            return _plain(HTTPStatus.METHOD_NOT_ALLOWED, headers={"Allow": "GET, HEAD"})
        return _plain(HTTPStatus.NOT_FOUND) if route is None else route()


def refusal_of(headers: Mapping[str, str], listening_on: str) -> Answer | None:
    """Why a request is rejected: its host is not this machine, or it comes from another site's page."""
    host = headers.get("host", "")
    if _is_loopback(listening_on) and not _is_of_this_machine(host, listening_on):
        return _plain(HTTPStatus.MISDIRECTED_REQUEST, "this server is asked by its address, or as localhost")
    origin = headers.get("origin")
    if origin is not None and origin != f"http://{host}":
        return _plain(HTTPStatus.FORBIDDEN, "pages of other servers are not answered")
    return None


def _is_of_this_machine(host_header: str, listening_on: str) -> bool:
    """IP addresses are safe, as they cannot be rebound to another host; of host names only our own are accepted."""
    host = (
        host_header.rpartition(":")[0]
        if not host_header.endswith("]") and ":" in host_header
        else host_header
    )
    host = host.removeprefix("[").removesuffix("]").lower()
    return host in ("localhost", listening_on.lower()) or _is_address(host)


def _is_loopback(host: str) -> bool:
    return host == "localhost" or (_is_address(host) and ipaddress.ip_address(host).is_loopback)


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _parsed(head: bytes) -> tuple[Request | None, dict[str, str]]:
    """Read the request line and the headers, by lower-case name; None if it is no HTTP request."""
    first, *rest = head.decode("latin-1").split("\r\n")
    words = first.split(" ")
    if len(words) != 3 or not words[2].startswith("HTTP/1."):
        return None, {}
    headers: dict[str, str] = {}
    for line in rest:
        written, colon, value = line.partition(":")
        name, value = written.lower(), value.strip()
        if name in headers and name in _SAID_ONCE:
            return None, {}
        if colon:
            headers[name] = f"{headers[name]}, {value}" if name in headers else value
    path, _, query = words[1].partition("?")
    return Request(words[0], path, query, b""), headers


def _plain(status: HTTPStatus, words: str = "", *, headers: Mapping[str, str] | None = None) -> Answer:
    return Answer(f"{words or status.phrase}\n".encode(), status=status, headers=headers or {})


def _head(status: HTTPStatus, content_type: str, headers: Mapping[str, str], *, length: int | None) -> bytes:
    fields = {"Content-Type": content_type, "Connection": "close", **_SAFE, **headers}
    if length is not None:
        fields["Content-Length"] = str(length)
    lines = [
        f"HTTP/1.1 {status.value} {status.phrase}",
        *(f"{name}: {text}" for name, text in fields.items()),
    ]
    return "\r\n".join([*lines, "", ""]).encode("latin-1")


async def _send(writer: asyncio.StreamWriter, answer: Answer, *, is_head: bool) -> None:
    head = _head(answer.status, answer.content_type, answer.headers, length=len(answer.body))
    await _write(writer, head if is_head else head + answer.body)


async def _write(writer: asyncio.StreamWriter, data: bytes) -> None:
    """Send data at the pace at which the client reads.

    Raises:
        TimeoutError: the client does not read.
    """
    writer.write(data)
    async with asyncio.timeout(SEND_MAX_S):
        await writer.drain()
