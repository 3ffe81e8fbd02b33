"""nginx in front of some nodes."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import psutil

from squall.cluster.bundled.event_log import EventLog
from squall.cluster.bundled.nginx import HEALTH_PATH, configuration
from squall.cluster.bundled.server import Server

_RELOAD_MAX_S: Final = 5.0
_POLL_S: Final = 0.02
_ACCEPTING: Final = ["nginx:", "worker", "process"]
"""What a worker calls itself until it is told to finish; then it `is shutting down`."""


class LoadBalancer(Server):
    """A server whose program is nginx.

    Args:
        name: what it is called.
        nginx: the program.
        port: where clients connect.
        nodes: the ports that lead to its nodes, by name.
        folder: for its files.
        tasks: as for every server.
        log: the same.
    """

    def __init__(
        self,
        name: str,
        nginx: str,
        port: int,
        nodes: Mapping[str, int],
        folder: Path,
        tasks: asyncio.TaskGroup,
        log: EventLog,
    ) -> None:
        folder.mkdir(exist_ok=True)
        command = [nginx, "-p", f"{folder}/", "-e", f"../{name}.log", "-c", "nginx.conf"]
        super().__init__(name, command, (port, HEALTH_PATH), folder.with_suffix(".log"), tasks, log)
        self.port = port
        self.nodes = nodes
        self.taken_out: frozenset[str] = frozenset()
        """The nodes that get no new connections."""
        self._folder = folder
        self._configure()

    async def start(self) -> None:
        """Start it, and let it know the nodes that were taken out meanwhile."""
        known = self.taken_out
        await super().start()
        if self.taken_out != known:
            await self._reload()

    async def take_out(self, nodes: frozenset[str]) -> None:
        """Send new connections to all nodes but these; returns when that is so."""
        self.taken_out = nodes
        self._configure()
        if self.state != "starting":  # it might not know the signal yet
            await self._reload()

    async def _reload(self) -> None:
        """Let nginx read its configuration, and wait until no worker with the old one accepts connections."""
        old = self._accepting()
        self.signal(signal.SIGHUP)
        with suppress(TimeoutError):
            async with asyncio.timeout(_RELOAD_MAX_S):
                while self.state == "up" and old & self._accepting():  # noqa: ASYNC110 - nginx has no event for it
                    await asyncio.sleep(_POLL_S)

    def _accepting(self) -> set[int]:
        """The workers, without those that only finish what they have."""
        try:
            workers = psutil.Process(self.pid).children() if self.pid else []
            return {each.pid for each in workers if " ".join(each.cmdline()).split() == _ACCEPTING}
        except psutil.Error:
            return set()

    def _configure(self) -> None:
        text = configuration(self.port, self.nodes, self.taken_out, f"../{self.name}.log")
        written = self._folder / "nginx.conf.new"
        written.write_text(text)
        written.replace(self._folder / "nginx.conf")
