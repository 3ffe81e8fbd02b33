"""A JSON service on the ``websockets`` library that does what each message asks for, and counts it.

It runs in a thread, and shares no code with squall. The reply to ``{"op", "id"}`` is ``{"re": id, "status": "ok"}``; the
field ``do`` asks for something else. Any other message is echoed. ``GET /login`` gives a token after half a second.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import threading
from collections import Counter, defaultdict
from collections.abc import Iterator
from concurrent.futures import Future
from typing import Any

from websockets.asyncio.server import ServerConnection, broadcast, serve
from websockets.exceptions import ConnectionClosed
from websockets.http11 import Request, Response


class Obedient:
    """`did` counts each `op` and each `do`; `requests` are the upgrades, `echoed` the other messages."""

    def __init__(self) -> None:
        self.url = ""
        self.did: Counter[str] = Counter()
        self.requests: list[Request] = []
        self.echoed: list[str | bytes] = []
        self._rooms: dict[str, set[ServerConnection]] = defaultdict(set)

    async def http(self, connection: ServerConnection, request: Request) -> Response | None:
        if request.path == "/login":
            await asyncio.sleep(0.5)
            return connection.respond(200, "from-http")
        self.requests.append(request)
        return None

    async def talk(self, connection: ServerConnection) -> None:
        with contextlib.suppress(ConnectionClosed):
            async for data in connection:
                if isinstance(data, str) and data.startswith('{"op"'):
                    await self._answer(connection, json.loads(data))
                else:
                    self.echoed.append(data)
                    await connection.send(data)

    async def _answer(self, connection: ServerConnection, message: dict[str, Any]) -> None:
        op, do = message["op"], message.get("do", "ok")
        self.did.update((op, do))
        await asyncio.sleep(message.get("after", 0))
        if op == "join":
            self._rooms[message["room"]].add(connection)
        if op == "shout":
            members = list(self._rooms[message["room"]] - {connection})
            receivers = {"ok": members, "skip": members[1:], "twice": members + members[:1]}[do]
            broadcast([connection, *receivers], json.dumps({"event": "said", "data": message}))
        elif do == "drop":
            connection.transport.abort()
        elif do == "garbage":
            await connection.send("<html>Bad Gateway")
        elif do != "never":
            await connection.send(json.dumps({"re": message.get("id"), "status": do}))
        if do == "notice":
            await connection.send('{"event": "notice"}')


@contextlib.contextmanager
def obedient() -> Iterator[Obedient]:
    """The service on a free port."""
    service, started, stop = Obedient(), threading.Event(), Future[None]()

    async def main() -> None:
        async with serve(
            service.talk,
            "127.0.0.1",
            0,
            process_request=service.http,
            select_subprotocol=lambda _, offered: offered[-1] if offered else None,
        ) as server:
            service.url = f"ws://127.0.0.1:{server.sockets[0].getsockname()[1]}/"
            started.set()
            await asyncio.wrap_future(stop)

    thread = threading.Thread(target=asyncio.run, args=(main(),))
    thread.start()
    try:
        assert started.wait(30)
        yield service
    finally:
        stop.set_result(None)
        thread.join()
