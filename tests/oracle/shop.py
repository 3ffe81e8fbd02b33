"""A cluster of three nodes with a protocol of its own, in one process. It stores text, and logs what it did wrong.

Files in its folder are its faults: `down-a` closes the connections of node a, and `cut-a` takes its quorum.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed

NODES = ("a", "b", "c")


class Shop:
    """With `is_careless` it forgets the 1st session that is read, mixes up the 2nd and 3rd, and drops a field of 3 more."""

    def __init__(self, folder: Path, *, is_careless: bool = False) -> None:
        self.folder, self.is_careless = folder, is_careless
        self.stored: dict[str, str] = {}
        self.written: list[str] = []
        self.reads = self.refusals = 0

    @asynccontextmanager
    async def running(self) -> AsyncIterator[dict[str, Any]]:
        """The target and the cluster of a scenario."""
        async with AsyncExitStack() as stack:
            servers = [
                await stack.enter_async_context(
                    serve(
                        partial(self._serve, node), "127.0.0.1", 0, process_request=partial(self._admit, node)
                    )
                )
                for node in NODES
            ]
            down, cut = (f"{self.folder}/{name}-{{node}}" for name in ("down", "cut"))
            commands = {"kill": f"touch {down}", "start": f"rm -f {down}"}
            commands |= {"partition": f"touch {cut}", "rejoin": f"rm -f {cut}"}
            checks = {"check": f"test ! -e {down}", "peer_check": f"test ! -e {cut}"}
            yield {
                "target": {
                    "url": [f"ws://127.0.0.1:{each.sockets[0].getsockname()[1]}/" for each in servers]
                },
                "cluster": {"nodes": NODES, "commands": commands, **checks},
            }

    def _is(self, fault: str, node: str) -> bool:
        return (self.folder / f"{fault}-{node}").exists()

    def _admit(self, node: str, connection: ServerConnection, _: object) -> Any:
        return connection.respond(503, "down") if self._is("down", node) else None

    async def _serve(self, node: str, connection: ServerConnection) -> None:
        with suppress(ConnectionClosed):
            while not self._is("down", node):
                with suppress(TimeoutError):
                    request = json.loads(await asyncio.wait_for(connection.recv(), 0.2))
                    await connection.send(
                        json.dumps({"re": request["n"], "host": node, **self._do(node, request)})
                    )

    def _do(self, node: str, request: dict[str, str]) -> dict[str, Any]:
        if "get" in request:
            return {"status": 200, "body": self._read(request["get"]), "cached": self._is("cut", node)}
        if self._is("cut", node):
            self.refusals += 1
            return {"status": 503}
        self.stored[request["put"]] = request["body"]
        self.written.append(request["body"])
        return {"status": 200}

    def _read(self, key: str) -> str | None:
        self.reads += 1
        if not self.is_careless or self.reads > 6:
            return self.stored.get(key)
        if self.reads > 3:
            return json.dumps(dict(list(json.loads(self.stored[key]).items())[1:]))
        return None if self.reads == 1 else next(text for other, text in self.stored.items() if other != key)
