"""The clients of the session and partition tests: they call a user's `write` and `read`, and record the history.

All workers append to one file. A write is in it before it is sent, so the history of a killed run has no read of a value
that nobody wrote. Of a session, and of any value that squall did not write, only digests are recorded.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import io
import re
import secrets
from collections import Counter
from typing import Any, Final, Literal

import msgspec

from squall.consistency.history import FILE, Operation, encode
from squall.consistency.sessions import digest, digests_of, type_of
from squall.errors import ScenarioError, StoreError, UserCodeError
from squall.scenario.state import FINAL_READS_S, StateExchange, Workload
from squall.seeds import word_draw
from squall.users.failures import ActionFailed
from squall.users.state import Refused, Stale
from squall.users.tasks import FLOW
from squall.users.user import User

_BUFFER_BYTES: Final = 1 << 16
_HEALTH_EVERY_S: Final = 2.0
_HEALTH_CLIENTS: Final = 30
"""So many readers also ask their node whether it is healthy."""
_WRITTEN: Final = re.compile(r"v\d+-\d+")


def with_workload(base: type[User], exchange: StateExchange) -> type[User]:
    """A subclass of a user whose `run` is the workload of a test.

    Raises:
        ScenarioError: no test has set one. UserCodeError: a method is missing.
    """
    workload = exchange.workload
    if workload is None:
        raise ScenarioError("the exchange state is for `squall sessions` and `squall partition`")
    for name, parameters in (("write", "key, value"), ("read", "key")):
        if not inspect.iscoroutinefunction(getattr(base, name, None)):
            raise UserCodeError(f"{base.__name__} has no `async def {name}(self, {parameters})`")
    shared = _Shared(workload)
    kind = _SessionClient if workload.session_fields else _KeyClient
    clients: dict[int, _SessionClient | _KeyClient] = {}

    async def run(user: User) -> None:
        if user.number not in clients:
            clients[user.number] = kind(user, shared)
        try:
            await clients[user.number].run()
        finally:
            clients[user.number].flush()

    return type(base.__name__, (base,), {"run": run})


def _asks_health(user: User) -> bool:
    """Whether clients can ask a node if it is healthy."""
    if user.settings.script is None:
        return user.settings.health is not None
    return inspect.iscoroutinefunction(getattr(user, "healthy", None))


class _Shared:
    """What the clients of one worker share."""

    def __init__(self, workload: Workload) -> None:
        self.workload = workload
        self.lines = bytearray()
        self.final_reads: Counter[str] = Counter()


class _Client:
    """Carries out single operations, and records them."""

    def __init__(self, user: Any, shared: _Shared) -> None:
        self._user = user
        self._link = user.connection
        self._shared = shared
        self._workload = shared.workload
        self._count = 0

    def flush(self) -> None:
        """Append the worker's lines to the file, in one piece. Raises `StoreError` if that fails."""
        lines = self._shared.lines
        if not lines:
            return
        path = f"{self._user.scenario.outputs.out}/{FILE}"
        try:
            with io.FileIO(path, "a") as file:
                while lines:
                    del lines[: file.write(lines)]
        except OSError as error:
            raise StoreError(f"{path}: {error.strerror}", hint="give another place with --out") from None
        finally:
            lines.clear()

    def _recorded(self, value: Any) -> str | None:
        """A value as the history has it."""
        raise NotImplementedError

    def _begin(self, op: Literal["write", "read", "health"], key: str, value: str | None = None) -> Operation:
        due_ns = FLOW.get().due_ns
        return Operation(
            client=self._user.number,
            op=op,
            key=key,
            value=value,
            start_ns=self._link.now_ns(),
            due_ns=None if due_ns < 0 else due_ns,
            outcome="unknown",
            node=self._link.node,
        )

    def _end(self, operation: Operation) -> None:
        operation.end_ns, operation.node = self._link.now_ns(), str(self._link.node)
        self._shared.lines += encode(operation)
        if len(self._shared.lines) > _BUFFER_BYTES:
            self.flush()

    async def _write(self, key: str, value: Any) -> None:
        operation = self._begin("write", key, self._recorded(value))
        self._shared.lines += encode(operation)
        self.flush()
        try:
            await self._user.write(key, value)
            operation.outcome = "ok"
        except ActionFailed as failure:
            operation.outcome = "failed" if isinstance(failure, Refused) else "unknown"
        finally:
            self._end(operation)

    async def _read(self, key: str) -> Operation:
        operation = self._begin("read", key)
        try:
            value = await self._user.read(key)
            if isinstance(value, Stale):
                operation.fresh, value = False, value.value
            operation.outcome, operation.value = "ok", self._recorded(_decoded(value))
        except ActionFailed:
            operation.outcome = "failed"
        finally:
            self._end(operation)
        return operation


def _decoded(value: Any) -> Any:
    """A service that stores text returns the JSON that it was given."""
    if isinstance(value, bytes):
        value = value.decode(errors="replace")
    if isinstance(value, str) and value.startswith(("{", '"')):
        with contextlib.suppress(ValueError, RecursionError):
            return msgspec.json.decode(value)
    return None if value in ("", {}) else value


class _KeyClient(_Client):
    """Writes or reads shared keys. No client does both, so that writes that hang delay no read."""

    async def run(self) -> None:
        user, workload = self._user, self._workload
        if user.number < workload.writers:
            async for _ in user.every(workload.write_every):
                if self._is_final():
                    return
                await self._write(self._drawn_key(), f"v{user.number}-{self._count}")
        if user.number - workload.writers < _HEALTH_CLIENTS and _asks_health(user):
            user.spawn(self._ask_health())
        async for _ in user.every(workload.read_every):
            await self._read(self._next_key() if self._is_final() else self._drawn_key())

    def _is_final(self) -> bool:
        phase = self._link.phase
        if phase.kind != "sustained":
            return bool(phase.kind == "ramp_down")
        left_s = self._user.scenario.load.hold - (self._link.now_ns() - phase.start_ns) / 1e9
        return bool(left_s < FINAL_READS_S)

    def _drawn_key(self) -> str:
        self._count += 1
        return self._key(word_draw(self._user.scenario.seed, self._user.number, self._count))

    def _next_key(self) -> str:
        """The clients of a node go through all keys together; each worker begins elsewhere."""
        reads, node = self._shared.final_reads, self._link.node
        reads[node] += 1 if node in reads else word_draw(0, self._user.number, 0)
        return self._key(reads[node])

    def _key(self, number: int) -> str:
        return f"{self._workload.prefix}{number % self._workload.keys}"

    def _recorded(self, value: Any) -> str | None:
        is_public = value is None or (isinstance(value, str) and _WRITTEN.fullmatch(value))
        return value if is_public else digest(value)

    async def _ask_health(self) -> None:
        async for _ in self._user.every(_HEALTH_EVERY_S):
            operation = self._begin("health", "")
            operation.client = f"{operation.client}-health"  # it overlaps the client's reads
            with contextlib.suppress(ActionFailed):
                operation.value, operation.outcome = bool(await self._user.healthy()), "ok"
            self._end(operation)


class _SessionClient(_Client):
    """Changes all fields of its session again and again. On each new connection it first reads them back."""

    def __init__(self, user: Any, shared: _Shared) -> None:
        super().__init__(user, shared)
        types = self._workload.session_fields
        self._fields = types[type_of(user.number, len(types))]
        self._key = f"{self._workload.prefix}{user.number}"

    async def run(self) -> None:
        try:
            if self._count:
                await self._read_back()
            await self._change()
            async for _ in self._user.every(self._workload.write_every):
                await self._change()
        except asyncio.CancelledError:
            if self._link.phase.kind == "sustained":
                self._end(self._begin("read", self._key))  # a read without an answer marks the loss
            raise

    async def _read_back(self) -> None:
        while (read := await self._read(self._key)).outcome != "ok" or not read.fresh:
            await self._user.pause(self._workload.read_every)

    async def _change(self) -> None:
        self._count += 1
        # Not from the seed: a token that is left in a service must not be predictable.
        unique = secrets.token_hex(12)
        await self._write(self._key, {name: f"{name}-{unique}" for name in self._fields})

    def _recorded(self, value: Any) -> str | None:
        return digests_of(value, self._fields)
