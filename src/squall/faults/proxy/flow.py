"""One direction of one connection: bytes from its source pass the active faults on their way to its sink.

While no fault is on, data are passed on unchanged; only the headers of frames are read, so that message faults can
begin between any two. First comes the head of the upgrade, then frames: message faults are applied first, then byte
faults. Only faults remove or add bytes, and the log has each case. Buffers are bounded: beyond their limit the source
is not read.
"""

from __future__ import annotations

import asyncio
from copy import copy
from typing import TYPE_CHECKING, Final, Literal

from squall.faults.log import FaultAction
from squall.faults.network import Bandwidth, Blackhole, ByteLimit, CorruptBytes, Latency, Slice, SlowClose
from squall.faults.proxy.frames import CONTINUATION, TEXT, FrameCursor, HeadFinder, masked
from squall.faults.proxy.messages import Message, Stage
from squall.faults.proxy.shaping import Corruptor, Shaper
from squall.faults.proxy.table import ActiveFault

if TYPE_CHECKING:
    from squall.faults.proxy.connection import Connection, Side
    from squall.faults.proxy.hub import Hub

HELD_MAX: Final = 256 << 10
"""How many bytes may wait in one direction before the proxy stops reading from its source."""

HELD_SCARCE_MAX: Final = 16 << 10
"""The same while all connections together hold too much."""

_SLOWING: Final = (Latency, Bandwidth, Slice, Blackhole)
_STREAM_PROBES: Final = 16
"""How many reads at the beginning of a connection are searched for an envelope."""


class Flow:
    """One direction of a connection."""

    def __init__(self, connection: Connection, direction: Literal["up", "down"], hub: Hub) -> None:
        self.source: Side
        self.sink: Side
        self.direction: Final = direction
        self.is_finished = False
        """Everything was passed on, and the source has ended."""
        self._connection = connection
        self._hub = hub
        self._head: HeadFinder | None = HeadFinder()
        self._cursor = FrameCursor()
        self._stage: Stage | None = None
        self._framing = False
        """Data are split into frames."""
        self._is_opaque = False
        """It is not a WebSocket, or its frames cannot be recognised."""
        self._shaper: Shaper | None = None
        self._messages: tuple[ActiveFault, ...] = ()
        self._applied: tuple[ActiveFault, ...] = ()
        self._corruptors: list[Corruptor] = []
        self._limits: dict[ActiveFault, int] = {}
        self._slow_close: ActiveFault | None = None
        self._version = -1
        self._busy = False
        """Data do not pass unchanged."""
        self._sink_full = False
        self._eof = False
        self._cut: ActiveFault | None = None
        self._is_dead = False
        self._is_ending = False
        self._timer: asyncio.TimerHandle | None = None
        self._timer_ns = 0
        self._probes_left = _STREAM_PROBES if direction == "up" else 0

    # --- received data ---

    def feed(self, data: bytes) -> None:
        """Handle bytes from the source."""
        if self._is_dead:
            return
        if self._hub.table.version != self._version:
            self.settle()
        if self._head is not None:
            data = self._take_head(self._head, data)
            if not data:
                return
        if self._probes_left:
            self._detect_stream(data)
        if not self._busy:
            self._cursor.skip(data)
            self.sink.write(data)
            return
        now_ns = self._hub.now_ns()
        before = copy(self._cursor) if self._corruptors else None
        chunks = self._framed(data, now_ns)
        if self._cut is None:
            if before is not None:
                chunks = self._damaged(chunks, before, now_ns)
            self._send(chunks, now_ns)

    def eof(self) -> None:
        """The source sends nothing more."""
        if self._eof:
            return
        self._eof = True
        if self._is_dead:
            self._finish()
            return
        now_ns = self._hub.now_ns()
        out: list[bytes] = []
        if self._framing and self._stage is not None:
            out = self._stage.flush(now_ns)
            self._stop_framing(out)
        self._send(out, now_ns)
        self._pump(now_ns)

    def sink_is_full(self, is_full: bool) -> None:
        """The sink cannot receive more now, or can again."""
        self._sink_full = is_full
        self.source.pause("sink", is_full)
        if not is_full and self._shaper is not None:
            self._pump(self._hub.now_ns())

    def die(self) -> None:
        """The sink has ended: discard what is held and what still arrives."""
        if self._is_dead:
            return
        self._is_dead = True
        if self._stage is not None:
            self._stage.discard(self._hub.now_ns())
        if self._shaper is not None:
            self._hub.memory.note(-self._shaper.held)
            self._shaper.clear()
        if self._timer is not None:
            self._timer.cancel()
        self.source.pause("sink", False)
        self.source.pause("held", False)
        if self._eof:
            self._finish()

    def cut(self, active: ActiveFault) -> None:
        """End this direction: further data are discarded."""
        if self._cut is not None or self._eof or self._is_dead:
            return
        now_ns = self._hub.now_ns()
        active.hits += 1
        self._tell(active, "half_closed", now_ns)
        if self._stage is None:
            self._stage = self._new_stage()
        elif self._framing:
            self._send(self._stage.flush(now_ns), now_ns)
        self._cut = active
        self._stage.close_by(active)
        self._busy = True
        self._pump(now_ns)

    # --- the upgrade ---

    def _take_head(self, head: HeadFinder, data: bytes) -> bytes:
        """Pass on the rest of the head; returns what follows it."""
        at = head.feed(data)
        now_ns = self._hub.now_ns()
        if at < 0:
            self._send([data], now_ns)
            if head.is_endless:
                self._connection.is_no_websocket()
            return b""
        self._send([data[:at]], now_ns)
        status = head.status
        if self.direction == "down" and status is not None and 100 <= status < 200 and status != 101:
            self._head = HeadFinder()  # an interim answer: the real one follows
            return self._take_head(self._head, data[at:]) if data[at:] else b""
        self._head = None
        if self.direction == "down":
            if status == 101:
                self._connection.is_upgraded()
            else:
                self._connection.is_no_websocket()
        return data[at:]

    def be_opaque(self) -> None:
        """No frames can be found from here on."""
        now_ns = self._hub.now_ns()
        self._head = None
        self._is_opaque = self._busy = True
        if self._framing and self._stage is not None:
            out = self._stage.flush(now_ns)
            self._stop_framing(out)
            self._send(out, now_ns)

    def _detect_stream(self, data: bytes) -> None:
        """Identify the stream by the first envelope on the connection."""
        self._probes_left -= 1
        for piece in FrameCursor().walk(data) if self._cursor.at_boundary else ():
            frame = piece.frame
            if piece.ends and not frame.is_control and frame.opcode != CONTINUATION:
                payload = masked(piece.data[len(frame.head) :], frame.mask)
                label = self._hub.envelopes.read(payload, frame.opcode == TEXT)
                if label is not None:
                    self._connection.stream, self._probes_left = label.stream, 0
                    return

    # --- frames ---

    def _framed(self, data: bytes, now_ns: int) -> list[bytes]:
        """What the message faults leave of `data`."""
        if self._is_opaque or self._cursor.is_lost:
            return [data]
        stage, faults = self._stage, self._messages
        out: list[bytes] = []
        if not self._framing:
            if stage is None or (not faults and stage.is_idle):
                self._cursor.skip(data)
                return [data]
            at = self._cursor.skip(data, to_boundary=True)
            out = [] if self._cut is not None else [data[:at]]
            if not self._cursor.at_boundary:
                return out
            data = data[at:]
            self._framing = True
            stage.begin()
        if stage is not None:
            out += stage.feed(data, now_ns, faults)
            if not faults and stage.is_idle:
                self._stop_framing(out)
        return out

    def _stop_framing(self, out: list[bytes]) -> None:
        """Data need not be split into frames any more."""
        self._framing = False
        if self._cursor.carried and self._cut is None:
            out.append(self._cursor.carried)
        self._note_busy()

    def _damaged(self, chunks: list[bytes], cursor: FrameCursor, now_ns: int) -> list[bytes]:
        """Flip the selected bits of the chunks; `cursor` is the position before them."""
        damaged = []
        for chunk in chunks:
            changed, passed = bytearray(chunk), 0
            offsets = [(at, each) for each in self._corruptors for at in each.offsets(len(chunk))]
            for at, corruptor in sorted(offsets, key=lambda hit: hit[0]):
                cursor.skip(chunk[passed : at + 1])
                passed = at + 1
                changed[at] = corruptor.flip(changed[at])
                self._tell(corruptor.active, "corrupted", now_ns, cursor.frames, note="a byte of the stream")
            cursor.skip(chunk[passed:])
            damaged.append(bytes(changed))
        return damaged

    # --- bytes ---

    def _send(self, chunks: list[bytes], now_ns: int) -> None:
        """Pass data on, at once or when they are due."""
        shaper = self._shaper
        if shaper is None or not shaper.is_on:
            for chunk in chunks:
                self._write(chunk)
            if self._framing:
                self._arm(now_ns)
            return
        for chunk in chunks:
            shaper.push(chunk, now_ns)
            self._hub.memory.note(len(chunk))
        self._pump(now_ns)

    def _pump(self, now_ns: int) -> None:
        """Pass on what is due, and plan the rest."""
        shaper = self._shaper
        if shaper is not None:
            if not self._sink_full:
                for piece in shaper.pop(now_ns):
                    self._hub.memory.note(-len(piece))
                    self._write(piece)
            if self._is_dead:
                return
            most = HELD_SCARCE_MAX if self._hub.memory.is_scarce else HELD_MAX
            self.source.pause("held", shaper.held > most)
            self._note_busy()
        if (self._eof or self._cut is not None) and not (shaper is not None and shaper.held):
            self._end()
        self._arm(now_ns)

    def _write(self, data: bytes) -> None:
        if self._is_dead or self.is_finished or not data:
            return
        reached: ActiveFault | None = None
        for active, left in self._limits.items():
            if len(data) >= left:
                data, reached = data[:left], active
        for active in self._limits:
            self._limits[active] -= len(data)
        self.sink.write(data)
        if reached is not None:
            self._tell(reached, "limited", self._hub.now_ns())
            self._connection.close()

    def _arm(self, now_ns: int) -> None:
        """Set the timer for what is due next."""
        dues = [self._shaper.next_due_ns if self._shaper is not None and not self._sink_full else None]
        if self._framing and self._stage is not None:
            dues.append(self._stage.next_due_ns)
        due_ns = min((each for each in dues if each is not None), default=None)
        if self._timer is not None:
            if due_ns is not None and self._timer_ns <= due_ns:
                return  # it is early enough, and checks again
            self._timer.cancel()
            self._timer = None
        if due_ns is not None:
            self._timer_ns = due_ns
            self._timer = self._hub.loop.call_later(max(0, due_ns - now_ns) / 1e9, self._on_time)

    def _on_time(self) -> None:
        self._timer = None
        now_ns = self._hub.now_ns()
        self._release(now_ns)
        self._pump(now_ns)

    def _release(self, now_ns: int) -> None:
        """Release messages that are no longer to be held."""
        if self._framing and self._stage is not None:
            out = self._stage.due(now_ns)
            if not self._messages and self._stage.is_idle:
                self._stop_framing(out)
            self._send(out, now_ns)

    # --- the end ---

    def _end(self) -> None:
        """Everything was passed on: pass on the end, too, at once or later."""
        if self._is_ending:
            return
        self._is_ending = True
        active = self._slow_close
        if active is None or not isinstance(active.fault, SlowClose):
            self._finish()
        else:
            self._hub.loop.call_later(active.fault.delay, self._end_slowly, active)

    def _end_slowly(self, active: ActiveFault) -> None:
        if not self.is_finished:
            self._tell(active, "close_delayed", self._hub.now_ns())
            self._finish()

    def _finish(self) -> None:
        if not self.is_finished:
            self.is_finished = True
            self._connection.flow_finished(self)

    # --- active faults ---

    def settle(self) -> None:
        """Apply the faults that are on now."""
        table, now_ns = self._hub.table, self._hub.now_ns()
        self._version = table.version
        if self._is_dead:
            return
        self._messages = table.of_messages[self.direction]
        hit = tuple(
            each
            for each in table.of_connections[self.direction]
            if each.selects(self._connection.number, 0) and not each.fault.ends_connections
        )
        if hit != self._applied:
            self._apply(hit, now_ns)
        if self._messages and self._stage is None:
            self._stage = self._new_stage()
        self._note_busy()
        self._release(now_ns)
        if self._shaper is not None or self._framing:
            self._pump(now_ns)

    def _apply(self, hit: tuple[ActiveFault, ...], now_ns: int) -> None:
        before, self._applied = self._applied, hit
        for each in before:
            if each not in hit:
                self._tell(each, "lifted", now_ns)
        for each in hit:
            if each not in before:
                each.hits += 1
                self._tell(each, "applied", now_ns)
        slowing = [each for each in hit if isinstance(each.fault, _SLOWING)]
        if slowing and self._shaper is None:
            self._shaper = Shaper(self._about)
        if self._shaper is not None:
            self._shaper.settle(slowing)
        known = {corruptor.active: corruptor for corruptor in self._corruptors}
        self._corruptors = [
            known.get(each) or Corruptor(each, self._about)
            for each in hit
            if isinstance(each.fault, CorruptBytes)
        ]
        self._limits = {
            each: self._limits.get(each, each.fault.bytes)
            for each in hit
            if isinstance(each.fault, ByteLimit)
        }
        self._slow_close = next((each for each in hit if isinstance(each.fault, SlowClose)), None)

    def _note_busy(self) -> None:
        shaped = self._shaper is not None and self._shaper.is_on
        self._busy = bool(
            shaped
            or self._framing
            or self._messages
            or self._corruptors
            or self._limits
            or self._is_opaque
            or self._cut is not None
        )

    @property
    def _about(self) -> int:
        """The seed of the random choices for this direction of this connection."""
        return 2 * self._connection.number + (self.direction == "down")

    def _new_stage(self) -> Stage:
        return Stage(self._about, self.direction == "up", self._cursor, self._tell, self._hub.memory)

    def _tell(
        self,
        active: ActiveFault,
        what: FaultAction,
        now_ns: int,
        frame: int | None = None,
        message: Message | None = None,
        note: str = "",
    ) -> None:
        self._hub.tell(
            self._connection, active, what,
            direction=self.direction, at_ns=now_ns, frame=frame, message=message, note=note,
        )  # fmt: skip
