"""One connection through the proxy: the client's side, the service's side, and a flow in each direction.

What ends one side ends the other in the same way, after everything before it was passed on: the end of a stream (FIN)
or a reset. Events on one connection never affect another.
"""

from __future__ import annotations

import asyncio
import socket
import struct
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from squall.faults.network import HalfClose, Reset
from squall.faults.proxy.flow import Flow
from squall.faults.proxy.table import ActiveFault

if TYPE_CHECKING:
    from squall.faults.proxy.hub import Hub

SINK_FULL_BYTES: Final = 64 << 10
"""The unsent bytes of one side at which the proxy stops reading from the other."""

REFUSED_MAX_S: Final = 1.0
"""How long a refused client may take to read the reason."""

_RESET_AT_CLOSE: Final = struct.pack("ii", 1, 0)


class Side(asyncio.Protocol):
    """One end of a connection: the client's or the service's."""

    def __init__(
        self, at_start: Callable[[Side], None], lost: Callable[[Side, Exception | None], None]
    ) -> None:
        self.transport: Any = None
        self.outgoing: Flow
        """The flow of what this side sends."""
        self.incoming: Flow
        """The flow of what it receives."""
        self.is_lost = False
        self._lost = lost
        self._at_start = at_start
        self._paused: set[str] = set()
        """Why reading is paused."""
        self._is_open = False
        self._early = b""
        """Data that arrived before the flow existed: an event loop may read once before it can be paused."""
        self._has_ended = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """It is connected."""
        self.transport = transport
        self.transport.set_write_buffer_limits(high=SINK_FULL_BYTES)
        self._at_start(self)

    def data_received(self, data: bytes) -> None:
        """Bytes came."""
        if self._is_open:
            self.outgoing.feed(data)
        else:
            self._early += data
            self.pause("early", True)

    def open(self) -> None:
        """The flow of what it sends exists now: pass on earlier data, too."""
        self._is_open = True
        early, self._early = self._early, b""
        if early:
            self.outgoing.feed(early)
            self.pause("early", False)
        if self._has_ended:
            self.outgoing.eof()

    def eof_received(self) -> bool:
        """It sends nothing more; returns whether data can still be sent to it (not with TLS)."""
        self._has_ended = True
        if self._is_open:
            self.outgoing.eof()
        return bool(self.transport.can_write_eof())

    def connection_lost(self, error: Exception | None) -> None:
        """It is gone."""
        self.is_lost = True
        self._lost(self, error)

    def pause_writing(self) -> None:
        """It reads more slowly than data arrive."""
        self.incoming.sink_is_full(True)

    def resume_writing(self) -> None:
        """It can receive more again."""
        self.incoming.sink_is_full(False)

    def write(self, data: bytes) -> None:
        """Send."""
        if self._is_alive:
            self.transport.write(data)

    def pause(self, why: str, is_paused: bool) -> None:
        """Pause reading for one of several reasons, or continue once none is left."""
        if is_paused == (why in self._paused):
            return
        was_paused = bool(self._paused)
        (self._paused.add if is_paused else self._paused.discard)(why)
        if not self._is_alive or was_paused == bool(self._paused):
            return
        if self._paused:
            self.transport.pause_reading()
        else:
            self.transport.resume_reading()

    def end(self) -> None:
        """End what is sent to it (FIN), after everything that is written."""
        if not self._is_alive:
            return
        if self.transport.can_write_eof():
            self.transport.write_eof()
        else:
            self.transport.close()

    def close(self) -> None:
        """Close it, after everything that is written."""
        if self._is_alive:
            self.transport.close()

    def reset(self) -> None:
        """End it at once, with a reset."""
        if self.is_lost or self.transport is None:
            return
        sock = self.transport.get_extra_info("socket")
        if sock is not None:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_AT_CLOSE)
        self.transport.abort()

    @property
    def _is_alive(self) -> bool:
        """It is connected, and not closed by the proxy."""
        return self.transport is not None and not self.is_lost and not self.transport.is_closing()


class Connection:
    """Both sides of it."""

    def __init__(
        self,
        number: int,
        hub: Hub,
        begun: Callable[[Connection], None],
        ended: Callable[[Connection], object],
    ) -> None:
        self.number = number
        self.stream: int | None = None
        """From the first envelope on it."""
        self.client = Side(lambda _: begun(self), self._lost)
        self.service = Side(self._connected, self._lost)
        self.up = Flow(self, "up", hub)
        self.down = Flow(self, "down", hub)
        self.up.source = self.down.sink = self.client
        self.up.sink = self.down.source = self.service
        self.client.outgoing = self.service.incoming = self.up
        self.client.incoming = self.service.outgoing = self.down
        self._hub = hub
        self._ended = ended
        self._is_upgraded = False
        self._is_refused = False
        self._is_reset = False
        self._version = -1
        self._timers: dict[ActiveFault, asyncio.TimerHandle] = {}

    # --- opening ---

    def _connected(self, _service: Side) -> None:
        """The service is connected: read from the client."""
        if self.client.is_lost:
            self.service.reset()
            return
        self.service.open()
        self.client.open()

    def refuse(self, status: str, why: str) -> None:
        """The service is not available: answer with an HTTP error, and close."""
        self._is_refused = True
        self._hub.tell(self, None, "refused", note=f"{status}: {why}")
        body = f"squall proxy: {why}\n".encode()
        head = f"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: {len(body)}\r\n\r\n"
        self.up.die()
        self.down.die()
        self.client.write(head.encode() + body)
        # Read what the client has sent, and let it close first: closing with unread bytes would cause a reset, and the
        # answer would be lost.
        self.client.open()
        self._hub.loop.call_later(REFUSED_MAX_S, self.client.close)

    def is_upgraded(self) -> None:
        """The service has accepted the WebSocket."""
        self._is_upgraded = True
        self.settle()

    def is_no_websocket(self) -> None:
        """Its bytes are not WebSocket frames."""
        self.up.be_opaque()
        self.down.be_opaque()

    # --- faults ---

    def settle(self) -> None:
        """Apply the faults that are on now."""
        self.up.settle()
        self.down.settle()
        table = self._hub.table
        on = dict.fromkeys(each for faults in table.of_connections.values() for each in faults)
        for active in [each for each in self._timers if each not in on]:
            self._timers.pop(active).cancel()
        if not self._is_upgraded:
            return
        for active in on:
            fault = active.fault
            if (
                isinstance(fault, (Reset, HalfClose))
                and active not in self._timers
                and active.selects(self.number, 0)
            ):
                self._timers[active] = self._hub.loop.call_later(fault.after, self._apply_fault, active)

    def _apply_fault(self, active: ActiveFault) -> None:
        if isinstance(active.fault, HalfClose):
            for flow in (self.up, self.down):
                if flow.direction in active.fault.directions:
                    flow.cut(active)
            return
        active.hits += 1
        self._hub.tell(self, active, "reset")
        self._reset()

    def close(self) -> None:
        """Close both sides, after everything that is written."""
        self.client.close()
        self.service.close()
        self.up.die()
        self.down.die()

    def abort(self) -> None:
        """End both sides at once."""
        self._reset()

    # --- closing ---

    def flow_finished(self, flow: Flow) -> None:
        """Everything from one side was passed on: pass on its end, too."""
        if self._is_reset:
            return
        if flow.source.is_lost or (self.up.is_finished and self.down.is_finished):
            self.client.close()
            self.service.close()
        else:
            flow.sink.end()

    def _reset(self) -> None:
        self._is_reset = True
        self.up.die()
        self.down.die()
        self.client.reset()
        self.service.reset()

    def _lost(self, side: Side, error: Exception | None) -> None:
        """One side has ended."""
        if error is not None and not self._is_refused:
            if side is self.service:
                self._hub.tell(self, None, "upstream_lost", note=str(error))
            self._reset()
        side.incoming.die()
        side.outgoing.eof()
        if side.outgoing.is_finished:
            self.client.close()
            self.service.close()
        if self.client.is_lost and (self.service.is_lost or self.service.transport is None):
            for timer in self._timers.values():
                timer.cancel()
            self._ended(self)
