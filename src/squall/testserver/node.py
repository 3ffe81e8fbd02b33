"""One process of the service: one event loop, one listening socket, many connections.

It runs in a child that the parent forked, and ends with it. On SIGTERM it closes its connections with 1001 first. Of the
other nodes it knows only the counters.
"""

from __future__ import annotations

import asyncio
import gc
import os
import signal
import ssl
import sys
import time
import traceback
from dataclasses import dataclass
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, BinaryIO, Final

import uvloop
from picows import WSListener, WSUpgradeRequest, WSUpgradeResponse, WSUpgradeResponseWithListener

from squall.errors import EnvironmentFailure
from squall.testserver import health, state
from squall.testserver.behaviours import counted_sender
from squall.testserver.bugs import BugTrigger, find
from squall.testserver.connection import Connection
from squall.testserver.counters import NOT_MEASURED, CounterBoard, CounterRow, Tally
from squall.testserver.draining import go_away
from squall.testserver.paths import Paths
from squall.testserver.requests import ListeningSocket, Server, listen_for_requests
from squall.testserver.state_bugs import StateBugs
from squall.testserver.wire_log import WireLog

if TYPE_CHECKING:
    from squall.testserver.service import ServiceSettings

READY: Final = b"ready\n"
"""What a node writes to its status pipe when it accepts connections; the pipe closes when the node ends."""

STOP_GRACE_S: Final = 2.0
"""How long the peers may take to answer our close frames before their sockets are closed."""

_BEAT_S: Final = 0.05
_LAG_WINDOW_BEATS: Final = 20
_GC_THRESHOLDS: Final = (
    20_000,
    20,
    100,
)  # with Python's own, a ramp to 10,000 stalls the event loop ten times as long


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeSetup:
    """What the parent passes to a node."""

    settings: ServiceSettings
    index: int
    listening: ListeningSocket
    tls: ssl.SSLContext | None
    board: CounterBoard
    status_fd: int
    log_file: BinaryIO | None

    @property
    def name(self) -> str:
        """The name in `X-Squall-Node`: that of the service, with a number if there are several nodes."""
        return self.settings.name if self.settings.processes == 1 else f"{self.settings.name}-{self.index}"


def run_node(setup: NodeSetup) -> None:
    """Serve until the node is told to stop.

    Raises:
        EnvironmentFailure: the wire log could not be written any more.
    """
    uvloop.run(_Node(setup).serve())


class _QuietLogger:
    """The logger for picows: nothing for each connection, a traceback if our own code raised an exception.

    picows creates a logger per connection from a `logging.Logger`, and formats several values for each; an object of
    another type is used directly.
    """

    def isEnabledFor(self, level: int) -> bool:  # noqa: ARG002, N802 - the logging module's name and signature
        """No level is enabled."""
        return False

    def info(self, *_: object, **__: object) -> None:
        """Discard the message."""

    debug = log = warning = error = info

    def exception(self, message: str, *_: object, **__: object) -> None:
        """A listener raised an exception, which is a bug: print it."""
        sys.stderr.write(f"squall serve: {message}\n{traceback.format_exc()}")


class _Node:
    def __init__(self, setup: NodeSetup) -> None:
        self._setup = setup
        self._tally = Tally()
        self._triggers = [BugTrigger(bug, setup.settings.bug_seed) for bug in setup.settings.bugs]
        self._refusals = find("refuse", self._triggers)
        self._log = None if setup.log_file is None else WireLog(setup.log_file, self._on_log_failure)
        self._failure: EnvironmentFailure | None = None
        self._held: set[Connection] = set()
        self._row = setup.board.row(setup.index)
        self._node_header = {health.NODE_HEADER: setup.name}
        self._state: state.StateStore | None = None

    async def serve(self) -> None:
        settings = self._setup.settings
        if settings.etcd_port is None:
            await self._serve()
            return
        bugs, send = StateBugs(settings.state_bugs, settings.bug_seed), counted_sender(self._tally)
        self._state = state.StateStore(
            self._setup.name, settings.etcd_port, settings.batch_window, bugs, send
        )
        async with asyncio.TaskGroup() as tasks:
            storing = tasks.create_task(self._state.run())
            await self._serve()
            storing.cancel()

    async def _serve(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._paths = Paths(self._tally, self._triggers, self._loop, self._setup.settings.bug_seed)
        self._loop.set_exception_handler(self._on_loop_error)
        self._stopping = asyncio.Event()
        self._loop.add_signal_handler(signal.SIGTERM, self._stopping.set)
        self._row.write(pid=os.getpid())
        _Beat(self._loop, self._row, self._tally, self._log).start()
        server = await listen_for_requests(
            self._setup.listening,
            self._answer,
            admit=self._admit,
            tls=self._setup.tls,
            logger=_QuietLogger(),
        )
        gc.collect()
        gc.freeze()
        gc.set_threshold(*_GC_THRESHOLDS)
        os.write(self._setup.status_fd, READY)
        await self._stopping.wait()
        await self._go_away(server)
        if self._log is not None:
            self._log.flush()
        if self._failure is not None:
            raise self._failure

    def _admit(self, request: WSUpgradeRequest) -> health.HttpAnswer:
        """Upgrade on any path, unless its query is invalid."""
        if self._refusals is not None and self._refusals.next():
            return health.refusal(self._setup.name, HTTPStatus.SERVICE_UNAVAILABLE, "Not this time.")
        path, _, query = request.path.decode("latin-1").partition("?")
        try:
            behaviour = self._paths.behaviour(path, query)
        except ValueError as error:
            return health.refusal(self._setup.name, HTTPStatus.BAD_REQUEST, str(error))
        if path == state.PATH and self._state is not None:
            behaviour = self._state
        log = None if self._log is None else self._log.connection(path)
        listener: WSListener = Connection(self._loop, behaviour, self._tally, self._held, log)
        offered = request.headers.get("Sec-WebSocket-Protocol", "").partition(",")[0].strip()
        chosen = (
            {"Sec-WebSocket-Protocol": offered} if offered else {}
        )  # a browser accepts no answer without one
        response = WSUpgradeResponse.create_101_response(self._node_header | chosen)
        return WSUpgradeResponseWithListener(response, listener)

    def _answer(self, path: bytes) -> health.HttpAnswer:
        """Answer a plain request."""
        name = self._setup.name
        self._row.publish(self._tally)
        if path == b"/readyz" and self._state is not None and not self._state.is_healthy:
            return health.refusal(name, HTTPStatus.SERVICE_UNAVAILABLE, "No quorum.")
        if path in (b"/healthz", b"/readyz"):
            return health.node_health(name, self._setup.board.figures()[self._setup.index])
        if path == b"/metrics":
            return health.metrics_text(name, self._setup.board.figures())
        if path == b"/":
            upgrade = {"Upgrade": "websocket"}
            return health.refusal(name, HTTPStatus.UPGRADE_REQUIRED, "This is a WebSocket service.", upgrade)
        return health.refusal(name, HTTPStatus.NOT_FOUND, "Here are /, /healthz and /metrics.")

    async def _go_away(self, server: Server) -> None:
        """Close every connection by handshake; those without an answer in time are cut."""
        server.close()
        await go_away(list(self._held), self._setup.settings.drain_rate)
        deadline = self._loop.time() + STOP_GRACE_S
        while self._held and self._loop.time() < deadline:  # noqa: ASYNC110 - a set has no event; ends soon
            await asyncio.sleep(0.01)
        for connection in list(self._held):
            connection.abort()
        await asyncio.sleep(0)
        self._row.publish(self._tally)

    def _on_log_failure(self, error: OSError) -> None:
        self._failure = EnvironmentFailure(f"cannot write the wire log any more: {error.strerror}")
        self._stopping.set()

    def _on_loop_error(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Peers that reset, vanish or never finish their handshake are normal; anything else is a bug."""
        if not isinstance(context.get("exception"), OSError | TimeoutError):
            loop.default_exception_handler(context)


class _Beat:
    """Runs every 50 ms: publishes the counts and its own delay, which is the lag of the event loop (uvloop: to 1 ms).
    Writes the lines of the wire log, if there is one.
    """

    def __init__(
        self, loop: asyncio.AbstractEventLoop, row: CounterRow, tally: Tally, log: WireLog | None
    ) -> None:
        self._loop = loop
        self._row = row
        self._tally = tally
        self._log = log
        self._due_ns = 0
        self._beats = 0
        self._window_ns = self._window_before_ns = self._max_ns = NOT_MEASURED

    def start(self) -> None:
        """Publish at once, so that the row is valid before the first beat is due."""
        self._publish_and_schedule(time.monotonic_ns())

    def _on_due(self) -> None:
        now_ns = time.monotonic_ns()
        lag_ns = max(0, now_ns - self._due_ns)
        if self._beats % _LAG_WINDOW_BEATS == 0:
            self._window_before_ns, self._window_ns = self._window_ns, NOT_MEASURED
        self._beats += 1
        self._window_ns = max(self._window_ns, lag_ns)
        self._max_ns = max(self._max_ns, lag_ns)
        self._publish_and_schedule(now_ns)
        if self._log is not None:
            self._log.flush()

    def _publish_and_schedule(self, now_ns: int) -> None:
        self._row.publish(self._tally)
        self._row.write(
            beat_ns=now_ns, lag_ns=max(self._window_ns, self._window_before_ns), lag_max_ns=self._max_ns
        )
        self._due_ns = now_ns + round(_BEAT_S * 1e9)
        self._loop.call_later(_BEAT_S, self._on_due)
