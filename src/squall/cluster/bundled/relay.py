"""Carries the connections between load balancers and nodes, in a process of its own, and cuts links on order.

While a link is cut, new connections are refused, and what is open stays open without passing a byte on: like a network
that is split. What has waited goes on when the link is joined again. The supervisor writes `cut NAME` or `join NAME` to
standard input, and reads `done`.

Each connection needs two open files here; processes that share the ports share the connections.
"""

from __future__ import annotations

import asyncio
import gc
import json
import os
import resource
import socket
import sys
from collections.abc import Sequence
from typing import Any, Final

import uvloop

_BACKLOG: Final = 4096
_GC_THRESHOLDS: Final = (20_000, 20, 100)  # with Python's own, a reconnect storm stalls the event loop
_STDIN: Final = 0
_STDOUT: Final = 1


class _End(asyncio.Protocol):
    """One end of a connection; what it receives goes to the other end."""

    __slots__ = ("early", "link", "other", "transport")

    def __init__(self, link: _Link) -> None:
        self.link = link
        self.transport: Any = None
        self.other: _End | None = None
        self.early = b""  # what came before there was another end

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """The connection to the other end is still to be made."""
        self.transport = transport
        self.link.ends.add(self)

    def data_received(self, data: bytes) -> None:
        """Pass it on."""
        if self.other is None:
            self.early += data
        else:
            self.other.transport.write(data)

    def flow(self) -> None:
        """Pass on what comes, or nothing while the link is cut."""
        if self.link.is_cut:
            self.transport.pause_reading()
        elif self.other is not None:
            self.other.transport.write(self.early)
            self.early = b""
            self.transport.resume_reading()

    def pause_writing(self) -> None:
        """This end reads too slowly: read no more from the other."""
        if self.other is not None:
            self.other.transport.pause_reading()

    def resume_writing(self) -> None:
        """It has caught up."""
        if self.other is not None and not self.link.is_cut:
            self.other.transport.resume_reading()

    def connection_lost(self, _error: Exception | None) -> None:
        """Close the other end too, but not across a link that is cut."""
        self.link.ends.discard(self)
        other, self.other = self.other, None
        if other is None:
            return
        other.other = None
        if self.link.is_cut:
            self.link.orphaned.append(other)
        else:
            other.transport.close()


class _Link:
    """The link to one node: pairs of a port here and one of its ports."""

    def __init__(self, port_pairs: Sequence[tuple[int, int]], tasks: asyncio.TaskGroup) -> None:
        self.ends: set[_End] = set()
        self.orphaned: list[_End] = []
        self.is_cut = False
        self._port_pairs = port_pairs
        self._tasks = tasks
        self._servers: list[asyncio.Server] = []

    async def join(self) -> None:
        """Accept connections, and pass on what has waited."""
        self.is_cut = False
        for port, to in self._port_pairs:
            self._servers.append(await self._listen(port, to))
        for end in self.orphaned:
            end.transport.close()
        self.orphaned.clear()
        for end in self.ends:
            end.flow()

    async def cut(self) -> None:
        """Refuse connections, and pass nothing on."""
        self.is_cut = True
        for end in self.ends:
            end.flow()
        for server in self._servers:
            server.close()
        self._servers.clear()
        await asyncio.sleep(0)  # the sockets are closed by the loop

    async def _listen(self, port: int, to: int) -> asyncio.Server:
        loop = asyncio.get_running_loop()
        sock = socket.socket()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        sock.bind(("127.0.0.1", port))

        def accepted() -> _End:
            near = _End(self)
            self._tasks.create_task(self._connect(near, to))
            return near

        return await loop.create_server(accepted, sock=sock, backlog=_BACKLOG)

    async def _connect(self, near: _End, to: int) -> None:
        try:
            _, far = await asyncio.get_running_loop().create_connection(lambda: _End(self), "127.0.0.1", to)
        except OSError:
            near.transport.abort()
            return
        if near.transport.is_closing():
            far.transport.abort()
            return
        near.other, far.other = far, near
        near.flow()
        far.flow()


async def _run(port_pairs: dict[str, Sequence[tuple[int, int]]]) -> None:
    loop = asyncio.get_running_loop()
    orders = asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(orders), os.fdopen(_STDIN, "rb"))
    async with asyncio.TaskGroup() as tasks:
        links = {name: _Link(each, tasks) for name, each in port_pairs.items()}
        for link in links.values():
            await link.join()
        gc.freeze()
        gc.set_threshold(*_GC_THRESHOLDS)
        os.write(_STDOUT, b"done\n")
        while order := await orders.readline():
            what, name = order.decode().split()
            await (links[name].cut() if what == "cut" else links[name].join())
            os.write(_STDOUT, b"done\n")


if __name__ == "__main__":
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    uvloop.run(_run(json.loads(sys.argv[1])))
