"""The etcd members of a cluster, one beside each node, and the network between them, which can be partitioned.

Members reach each other through a relay in front of each one. Every Raft request names its sender in a header, so a
relay knows both ends of a connection, and resets it if one of them is cut off.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from squall.cluster.bundled.etcd import find_etcd, member_command
from squall.cluster.bundled.event_log import EventLog
from squall.cluster.bundled.ports import ReservedPorts
from squall.cluster.bundled.server import Server

_SENDER: Final = re.compile(rb"\r\nX-PeerURLs: http://127\.0\.0\.1:(\d+)\r\n", re.IGNORECASE)
_CHUNK: Final = 1 << 16


class Members:
    """The members, by the names of their nodes; none in a cluster that keeps no state.

    Raises:
        EnvironmentFailure: there is no etcd of a supported version.
    """

    def __init__(
        self,
        nodes: Sequence[str],
        ports: ReservedPorts,
        folder: Path,
        tasks: asyncio.TaskGroup,
        log: EventLog,
    ) -> None:
        program = find_etcd() if nodes else ""
        self.client_ports = {node: ports.take() for node in nodes}
        self._cut_off: set[str] = set()
        """The nodes whose member reaches no other member."""
        self._peers = {node: (ports.take(), ports.take()) for node in nodes}
        self._by_relay_port = {port: node for node, (port, _) in self._peers.items()}
        self._relays: list[asyncio.Server] = []
        self._ends: dict[asyncio.StreamWriter, set[str]] = {}
        """The nodes at the ends of each open connection, as far as they are known."""
        self._servers = []
        for number, (node, port) in enumerate(self.client_ports.items(), 1):
            name = f"etcd-{number}"
            command = member_command(program, node, folder / name, port, self._peers)
            self._servers.append(Server(name, command, (port, "/health"), folder / f"{name}.log", tasks, log))

    async def start(self) -> None:
        """Start relays and members; returns when they have a leader."""
        for port, node in self._by_relay_port.items():
            self._relays.append(await asyncio.start_server(partial(self._relay, node), "127.0.0.1", port))
        await asyncio.gather(*(server.start() for server in self._servers))

    async def end(self) -> None:
        """Kill the members."""
        for relay in self._relays:
            relay.close()
        await asyncio.gather(*(server.end() for server in self._servers))

    def is_partitioned(self, node: str) -> bool | None:
        """Whether the node's member is cut off; None if it has no member."""
        return node in self._cut_off if node in self._peers else None

    def partition(self, node: str) -> None:
        """Pass nothing between this node's member and the others from now on."""
        self._cut_off.add(node)
        for writer, ends in self._ends.items():
            if node in ends:
                writer.transport.abort()

    def rejoin(self, node: str) -> None:
        """Let the member connect again."""
        self._cut_off.discard(node)

    async def _relay(self, node: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        ends = self._ends[writer] = {node}
        try:
            # Python 3.11 prints a traceback for a handler that is cancelled when the process ends.
            with suppress(OSError, asyncio.CancelledError):
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._peers[node][1])
                await asyncio.gather(
                    self._copy(reader, far_writer, ends), self._copy(far_reader, writer, ends)
                )
        finally:
            del self._ends[writer]
            writer.close()

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, ends: set[str]) -> None:
        seen = b""
        with suppress(OSError):
            while data := await reader.read(_CHUNK):
                if len(ends) == 1:  # a connection may carry probes, which name no sender, before Raft
                    seen = seen[-64:] + data
                    if (match := _SENDER.search(seen)) and int(match[1]) in self._by_relay_port:
                        ends.add(self._by_relay_port[int(match[1])])
                if ends & self._cut_off:
                    break
                writer.write(data)
                await writer.drain()
        writer.close()
