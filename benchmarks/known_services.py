"""Echo services whose limit or growth is known: `python -m benchmarks.known_services NAME`. They share no code with squall.

A service prints its port as one line of JSON, and ends with its standard input.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import mmap
import os
import random
import sys
import time
from collections import deque
from http import HTTPStatus
from typing import Any, Final

from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed
from websockets.http11 import Request, Response

CAP: Final = 48
LOCK_S: Final = 0.010
LEAK_BYTES: Final = 100
SOUND: Final = (
    "plain", "cache", "warming", "batches", "garbage", "step", "wandering", "pool", "jitter", "threads",
)  # fmt: skip
"""The services in which nothing grows without end."""


class Service:
    """Each public method is a service: what it does before it echoes a message. Times are for 20 messages a second."""

    def __init__(self) -> None:
        self._messages = 0
        self._bytes = bytearray()
        self._kept: deque[Any] = deque()
        self._random = random.Random(1)
        self._noise = 0.0

    async def plain(self) -> None:
        """Nothing."""

    async def cap(self) -> None:
        """Nothing; connections beyond `CAP` are refused."""

    async def lock(self) -> None:
        """Blocks all connections for 10 ms."""
        time.sleep(LOCK_S)  # noqa: TID251, ASYNC251 - blocking is its purpose

    async def leak(self) -> None:
        """Keeps 100 bytes."""
        self._bytes += b"x" * LEAK_BYTES

    async def descriptors(self) -> None:
        """Leaves a file open every 10 s."""
        if self._messages % 200 == 0:
            os.open(os.devnull, os.O_RDONLY)

    async def slowing(self) -> None:
        """Answers 20 ms later with each hour."""
        await asyncio.sleep(0.020 * self._messages / 72_000)

    async def cache(self) -> None:
        """Fills a cache of 10 MB, in 30 minutes."""
        self._kept.append(os.urandom(250))
        if len(self._kept) > 36_000:
            self._kept.popleft()

    async def warming(self) -> None:
        """Caches random keys out of 12,000, so that memory approaches its limit ever more slowly."""
        if self._random.randrange(12_000) >= len(self._kept):
            self._kept.append(os.urandom(1000))

    async def batches(self) -> None:
        """Collects 8 MB, and frees them every 7 minutes."""
        self._keep_pages(self._messages % 8400 // 4)

    async def garbage(self) -> None:
        """Leaves a cycle for the garbage collector."""
        cycle: list[object] = [os.urandom(10_000)]
        cycle.append(cycle)

    async def step(self) -> None:
        """Loads 10 MB once, after 25 minutes."""
        if self._messages == 30_000:
            self._keep_pages(2500)

    async def wandering(self) -> None:
        """Has 8 ± 2 MB of buffers."""
        self._keep_pages(round(2000 + 500 * self._noise))

    async def pool(self) -> None:
        """Has 40 ± 10 files open."""
        if len(self._kept) < max(1, 40 + 10 * self._noise):
            self._kept.append(os.open(os.devnull, os.O_RDONLY))
        else:
            os.close(self._kept.pop())

    async def jitter(self) -> None:
        """Answers after 30 ± 8 ms."""
        await asyncio.sleep(0.030 + 0.008 * self._noise)

    async def threads(self) -> None:
        """Works in a pool of threads."""
        await asyncio.to_thread(time.sleep, self._random.expovariate(50))  # noqa: TID251 - in a thread

    def _keep_pages(self, pages: int) -> None:
        while len(self._kept) < pages:
            self._kept.append(mmap.mmap(-1, 4096, mmap.MAP_PRIVATE))
            self._kept[-1][0] = 1
        while len(self._kept) > max(0, pages):
            self._kept.pop().close()

    async def __call__(self, name: str, connection: ServerConnection) -> None:
        """Echo the messages of a connection."""
        with contextlib.suppress(ConnectionClosed):
            async for message in connection:
                self._messages += 1
                # Slow noise: a standard deviation of 1, correlated over 3 minutes.
                self._noise += self._random.gauss(0, (2 / 3600) ** 0.5) - self._noise / 3600
                await getattr(self, name)()
                await connection.send(message)


async def main(name: str) -> None:
    """Serve until the standard input ends."""
    service, ended = Service(), asyncio.Event()

    def admit(connection: ServerConnection, _request: Request) -> Response | None:
        is_full = name == "cap" and len(server.connections) >= CAP
        return connection.respond(HTTPStatus.SERVICE_UNAVAILABLE, "full") if is_full else None

    asyncio.get_running_loop().add_reader(sys.stdin, ended.set)
    server = await serve(
        lambda each: service(name, each), "127.0.0.1", 0, process_request=admit, backlog=1024
    )
    print(json.dumps({"port": next(iter(server.sockets)).getsockname()[1], "pid": os.getpid()}), flush=True)
    await ended.wait()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
