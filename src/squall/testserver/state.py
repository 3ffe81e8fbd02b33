"""The path `/state`: keys and sessions, kept in etcd. The node itself keeps nothing.

The requests of all clients go to etcd in batches, one transaction each. With a quorum, reads are linearizable and marked
fresh. Without one, writes are refused, and reads come from the member's own copy and are marked stale.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Final, Literal, NoReturn

import msgspec
from picows import WSMsgType

from squall.testserver.behaviours import MessageHandler, Wire, is_writable
from squall.testserver.etcd_client import EtcdClient, EtcdError, NoLeaderError
from squall.testserver.state_bugs import NULL, StateBugs

PATH: Final = "/state"
_REQUEST_BYTES_MAX: Final = 16_384
_BATCH_MAX: Final = 400
"""So many of the largest requests fit into one request to etcd."""
_WAITING_MAX: Final = 20_000
_PROBE_S: Final = 0.2
_NO_ID: Final = msgspec.Raw(NULL)
_NO_VALUE: Final = msgspec.Raw()


class _Identified(msgspec.Struct, kw_only=True):
    id: msgspec.Raw = _NO_ID


class _Request(_Identified, kw_only=True):
    op: Literal["write", "read", "health"]
    key: str = ""
    session: str = ""
    value: msgspec.Raw = _NO_VALUE
    fresh: bool = True

    def __post_init__(self) -> None:
        if self.op != "health" and bool(self.key) == bool(self.session):
            raise ValueError("give either `key` or `session`")
        if self.op == "write" and not self.value:
            raise ValueError("a write needs a `value`")

    @property
    def path(self) -> bytes:
        """Its key in etcd."""
        return (f"key/{self.key}" if self.key else f"session/{self.session}").encode()


_Batch = Sequence[tuple[Wire, _Request]]
_DECODE: Final = msgspec.json.Decoder(_Request).decode


class StateStore:
    """The behaviour of the path; `run` must run beside it. `window_s` is the least time between two batches."""

    def __init__(
        self, node: str, etcd_port: int, window_s: float, bugs: StateBugs, send: MessageHandler
    ) -> None:
        self._node = node
        self._etcd = EtcdClient(etcd_port)
        self._probe = EtcdClient(etcd_port)
        self._window_s = window_s
        self._bugs = bugs
        self._send = send
        self._has_quorum = True  # until etcd says otherwise
        self._waiting: deque[tuple[Wire, _Request]] = deque()
        self._has_work = asyncio.Event()
        self._session_of: dict[Wire, str] = {}
        """The session that each connection wrote last."""
        self._deferred: dict[bytes, bytes] = {}
        """What the bug write-without-quorum has acknowledged, and writes when the quorum is back."""

    @property
    def is_healthy(self) -> bool:
        """Whether the node reports that it has a quorum."""
        return self._has_quorum or self._bugs.lies_about_health

    def on_open(self, wire: Wire) -> None:
        """A connection needs no preparation."""

    def on_closed(self, wire: Wire) -> None:
        """Forget the connection."""
        self._session_of.pop(wire, None)

    def on_message(self, wire: Wire, _opcode: WSMsgType, payload: memoryview) -> None:
        """Queue a request for the next batch, or refuse it."""
        data = bytes(payload)
        try:
            request = _parsed(data)
        except (ValueError, RecursionError) as error:
            self._reply(wire, _identified(data), error="bad_request", detail=str(error))
            return
        if len(self._waiting) >= _WAITING_MAX:
            self._reply(wire, request, error="overloaded")
            return
        self._waiting.append((wire, request))
        self._has_work.set()

    async def run(self) -> None:
        """Answer requests and watch the quorum until cancelled."""
        await asyncio.gather(self._answer_batches(), self._watch_quorum())

    async def _watch_quorum(self) -> NoReturn:
        while True:
            try:
                await self._probe.commit({}, ())
                while self._deferred:
                    count = min(len(self._deferred), _BATCH_MAX)
                    await self._probe.commit(dict(self._deferred.popitem() for _ in range(count)), ())
            except EtcdError:
                self._has_quorum = False
            else:
                self._has_quorum = True
            await asyncio.sleep(_PROBE_S)

    async def _answer_batches(self) -> NoReturn:
        loop = asyncio.get_running_loop()
        while True:
            await self._has_work.wait()
            due = loop.time() + self._window_s
            batch = [self._waiting.popleft() for _ in range(min(len(self._waiting), _BATCH_MAX))]
            if not self._waiting:
                self._has_work.clear()
            await self._answer(batch)
            if len(self._waiting) < _BATCH_MAX:
                await asyncio.sleep(due - loop.time())

    async def _answer(self, batch: _Batch) -> None:
        writes = [each for each in batch if each[1].op == "write"]
        fresh = [each for each in batch if each[1].op == "read" and each[1].fresh]
        stale = [each for each in batch if each[1].op == "read" and not each[1].fresh]
        if error := await self._commit(writes, fresh):
            self._refuse(writes, error)
            stale += fresh
        for wire, request in batch:
            if request.op == "health":
                self._reply(wire, request, healthy=self.is_healthy)
        if stale:
            await self._read_stale(stale)

    async def _commit(self, writes: _Batch, reads: _Batch) -> str:
        """Carry out and answer these requests; returns the error if they are not answered."""
        if not self._has_quorum:
            return "no_quorum"
        # Writes of one batch are concurrent, so it is linearizable to store only the last one of a key.
        values = {
            each.path: bytes(each.value)
            for _, each in writes
            if each.session or not self._bugs.loses(each.path, bytes(each.value))
        }
        try:
            found = await self._etcd.commit(values, {each.path for _, each in reads})
        except EtcdError as error:
            self._has_quorum = False
            return "no_quorum" if isinstance(error, NoLeaderError) else "timeout"
        for wire, request in writes:
            if request.session and is_writable(wire):
                self._session_of[wire] = request.session
                self._bugs.remember(request.path, bytes(request.value))
            self._reply(wire, request)
        self._answer_reads(reads, found, is_fresh=True)
        return ""

    def _refuse(self, writes: _Batch, error: str) -> None:
        for wire, request in writes:
            if (
                error == "no_quorum"
                and self._bugs.writes_without_quorum
                and len(self._deferred) < _WAITING_MAX
            ):
                self._deferred[request.path] = bytes(request.value)
                self._reply(wire, request)
            else:
                self._reply(wire, request, error=error)

    async def _read_stale(self, reads: _Batch) -> None:
        try:
            found = await self._etcd.read_stale({each.path for _, each in reads})
        except EtcdError:
            for wire, request in reads:
                self._reply(wire, request, error="unavailable")
        else:
            self._answer_reads(reads, found, is_fresh=self._bugs.calls_stale_fresh)

    def _answer_reads(self, reads: _Batch, found: Mapping[bytes, bytes], *, is_fresh: bool) -> None:
        for wire, request in reads:
            value = found.get(request.path, NULL)
            if request.session and self._session_of.get(wire) != request.session:
                value = self._bugs.restored(request.path, value)
            self._reply(wire, request, value=msgspec.Raw(value), fresh=is_fresh)

    def _reply(self, wire: Wire, request: _Identified, **fields: object) -> None:
        if is_writable(wire):
            reply = {"id": request.id, "node": self._node, "ok": "error" not in fields, **fields}
            self._send(wire, WSMsgType.TEXT, memoryview(msgspec.json.encode(reply)))


def _parsed(data: bytes) -> _Request:
    if len(data) > _REQUEST_BYTES_MAX:
        raise ValueError(f"a request has at most {_REQUEST_BYTES_MAX:,} bytes")
    try:
        return _DECODE(data.decode())
    except msgspec.DecodeError as error:
        raise ValueError(str(error)) from None


def _identified(data: bytes) -> _Identified:
    """The id of a request that is otherwise wrong, if it has one."""
    try:
        return msgspec.json.decode(data.decode(), type=_Identified)
    except (msgspec.DecodeError, ValueError, RecursionError):
        return _Identified()
