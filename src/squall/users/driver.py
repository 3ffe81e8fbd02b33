"""Runs the messages of one user on a link: sends them, matches what arrives to what waits, and applies timeouts.

A message goes to the oldest ask that it matches, else to one that has timed out (a late reply); any other is *unasked*.
Every ask gets exactly one outcome. Knows nothing of when a user connects and leaves. Times are nanoseconds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

import msgspec

from squall.units import format_duration
from squall.users.codecs import Raw
from squall.users.failures import ActionFailed, Disconnected, NoReply, WrongReply
from squall.users.link import NEVER_NS, Link, Pending
from squall.users.matching import Match, matches
from squall.users.pacing import duration_ns
from squall.users.request import headers_of, resource_of
from squall.users.rooms import Member
from squall.users.tasks import FLOW, Flow, Tasks

if TYPE_CHECKING:
    from squall.users.user import User

TRACE: Final[ContextVar[Callable[[int, str, bytes, bool], None] | None]] = ContextVar("trace", default=None)
"""Called with the user's number, "sent", "received" or "failed", the payload, and whether that is text."""

INBOX_MAX: Final = 32
"""How many unasked messages are kept for a later `expect`."""
_INBOX_BYTES_MAX: Final = 1 << 20
_TIMED_OUT_MAX: Final = 100
_SENDS_AT_ONCE: Final = 16
"""After so many `send` lets other users run."""
POLL_S: Final = 0.01
_UNDECODABLE: Final = (ValueError, RecursionError, msgspec.DecodeError)


@dataclass(frozen=True, kw_only=True)
class Group:
    """What the users of a population share."""

    scenario: Any = None
    settings: Any = None
    seed: int = 1
    id_prefix: str = ""
    period_ns: int = 1_000_000_000
    timeout_ns: int = 10_000_000_000
    late_ns: int = 10_000_000_000
    """How long after its timeout a reply still counts as late."""
    rooms: dict[str, set[Member]] = field(default_factory=dict)


class Driver:
    """See the module. It creates the user, and raises what its `__init__` raises."""

    def __init__(
        self,
        user_class: type[User],
        link: Link,
        *,
        number: int = 0,
        index: int = 0,
        data: Mapping[str, Any] | None = None,
        group: Group | None = None,
    ) -> None:
        self.link = link
        self.number = number
        self.group = group or Group()
        self.tasks = Tasks(link.on_error)
        self.flow = Flow()
        """That of tasks which squall did not start."""
        self.trace = TRACE.get()
        self.is_connected = self.is_leaving = self._is_drained = False
        self.sent = self.ids = self._yielded_at = 0
        self._member: Member | None = None
        self._asks: list[Pending] = []
        self._timed_out: list[Pending] = []
        self._expects: list[Pending] = []
        self._inbox: list[tuple[Any, bytes]] = []
        self._inbox_bytes = self._inbox_ns = 0
        self._timer: asyncio.TimerHandle | None = None
        self._timer_ns = NEVER_NS
        self.user = user_class._created(self, index, dict(data or {}))

    # --- the connection ---

    def request(
        self, resource: str, headers: Iterable[tuple[str, str]]
    ) -> tuple[str, tuple[tuple[str, str], ...]]:
        """Path with query, and headers of the upgrade. Raises `ValueError` for a header that cannot be sent."""
        return self.user.adjust_resource(resource_of(self.user, resource)), headers_of(self.user, headers)

    def connected(self) -> None:
        """The link has a new connection."""
        self._loop = asyncio.get_running_loop()
        self.is_connected, self._is_drained = True, False

    def disconnected(self, *, is_drained: bool = False) -> None:
        """The connection has ended. What is outstanding is unknown, or lost if there was time for it to arrive."""
        self.is_connected = self.is_leaving = False
        self._is_drained = is_drained
        self.tasks.cancel()
        for each in (*self._asks, *self._expects):
            _fail(each, Disconnected("the connection has ended"))
        now_ns = self.link.now_ns()
        for each in self.outstanding():
            self.link.count_outcome(each, "failed" if is_drained or each.is_late else "unknown", now_ns)
        if self._member is not None:
            self._member.leave()
        if self._timer is not None:
            self._timer.cancel()
        self._asks, self._timed_out, self._expects, self._inbox = [], [], [], []
        self._member, self._timer, self._timer_ns, self._inbox_bytes = None, None, NEVER_NS, 0

    @property
    def member(self) -> Member:
        """The user's rooms on this connection."""
        if self._member is None:
            self._member = Member(self)
        return self._member

    def outstanding(self) -> list[Pending]:
        """The replies and broadcasts that may still arrive."""
        return [*self._asks, *self._timed_out, *(self._member.awaited.values() if self._member else ())]

    def is_busy(self) -> bool:
        """Whether the user has begun something that it should finish before it leaves."""
        now_ns = self.link.now_ns()
        for flow in self.tasks.flows.values():
            due_ns = NEVER_NS if flow.schedule is None else flow.schedule.due_ns
            if not flow.is_over and (flow.is_busy or (due_ns <= now_ns and self.link.is_planned(due_ns))):
                return True
        return bool(self._asks)

    async def halt(self, flow: Flow) -> None:
        """Keep a task from beginning something new if it was cancelled, or is about to be."""
        if flow.is_over:
            await asyncio.sleep(POLL_S)  # a loop that swallows the cancellation must not block others
            raise asyncio.CancelledError
        if not flow.is_busy and not flow.is_last:
            await self._loop.create_future()

    # --- sending ---

    def write(self, message: Any) -> None:
        """Send a message at once."""
        if not self.is_connected:
            raise Disconnected("there is no connection")
        for payload, is_text in self.user.codec.encode_all(message):
            self.link.send(payload, is_text)
            if self.trace is not None:
                self.trace(self.number, "sent", payload, is_text)
        self.sent += 1

    async def until_writable(self) -> Flow:
        """Wait while the service does not read; returns the flow of the calling task."""
        flow = FLOW.get(self.flow)
        if self.sent >= self._yielded_at + _SENDS_AT_ONCE:
            self._yielded_at = self.sent
            await asyncio.sleep(0)
        while self.link.is_blocked():  # noqa: ASYNC110 - it depends on the other connections, too
            await asyncio.sleep(POLL_S)
        if flow.is_over or self.is_leaving:
            await self.halt(flow)
        return flow

    def begin(self, name: str, flow: Flow) -> Pending:
        """Something that is timed from now, and from when it was intended."""
        now_ns = self.link.now_ns()
        if flow.due_ns < 0:
            return Pending(name, now_ns, -1, now_ns)
        return Pending(name, flow.due_ns, flow.woken_ns, now_ns)

    def send_timed(self, message: Any, flow: Flow, name: str | None, timeout: str | float | None) -> Pending:
        """Send a message that has a series and a timeout."""
        name = name or self.user.name_of(message) or (flow.actions[-1] if flow.actions else "ask")
        sent = self.begin(name, flow)
        sent.deadline_ns = sent.begun_ns + (
            self.group.timeout_ns if timeout is None else duration_ns(timeout)
        )
        self.write(message)
        if flow.schedule is not None and flow.due_ns >= 0:
            flow.schedule.asks = name
        return sent

    def reply_to(self, ask: Pending) -> asyncio.Future[Any]:
        """The reply to a message that was just sent."""
        ask.reply = self._loop.create_future()
        self._asks.append(ask)
        self.link.count_sent(ask)
        if ask.deadline_ns < self._timer_ns:
            self.watch(ask.deadline_ns)
        return ask.reply

    def end_action(self, action: Pending, error: BaseException | None) -> None:
        """Count a timed action, unless the planned end of the user cut it short. One that outlasts the drain has failed."""
        if error is None or isinstance(error, Exception):
            self.link.count_action(action, "ok" if error is None else "failed")
        elif not self.is_leaving:
            self.link.count_action(action, "failed" if self._is_drained else "unknown")

    # --- receiving ---

    async def expect(self, expected: Pending, flow: Flow, within: str | float | None) -> Any:
        """The first unasked message that matches: from the inbox, or once it arrives."""
        if flow.is_over:
            await self.halt(flow)
        if not self.is_connected:
            raise Disconnected("there is no connection")
        expected.reply = self._loop.create_future()
        expected.deadline_ns = expected.begun_ns + (
            self.group.timeout_ns if within is None else duration_ns(within)
        )
        for at, (message, payload) in enumerate(self._inbox):
            if _first_match([expected], message, payload) is not None:
                self._inbox_bytes -= len(self._inbox.pop(at)[1])
                _resolve(expected, message, payload)
                break
        else:
            self._expects.append(expected)
            self.watch(expected.deadline_ns)
        flow.expects += 1
        try:
            message = await expected.reply
            flow.has_received = True
            return message
        finally:
            flow.expects -= 1
            flow.due_ns = -1
            if expected in self._expects:
                self._expects.remove(expected)

    def received(self, payload: bytes, is_text: bool, now_ns: int | None = None) -> None:
        """A whole message has arrived."""
        if self.trace is not None:
            self.trace(self.number, "received", payload, is_text)
        if not self.is_connected:
            return
        user = self.user
        now_ns = self.link.now_ns() if now_ns is None else now_ns
        try:
            try:
                messages, is_decoded = tuple(user.codec.decode_all(payload, is_text)), True
            except _UNDECODABLE:
                messages, is_decoded = (Raw().decode(payload, is_text),), False
            for message in messages:
                if user.intercept(message):
                    continue
                ask = _first_match(self._asks, message, payload) or _first_match(
                    self._timed_out, message, payload
                )
                if ask is None:
                    self._unasked(message, payload, now_ns, is_decoded=is_decoded)
                else:
                    self.link.count_outcome(ask, "ok" if _resolve(ask, message, payload) else "wrong", now_ns)
        except BaseException as error:  # noqa: BLE001 - hooks and conditions are the user's code
            self.link.on_error(error)

    def _unasked(self, message: Any, payload: bytes, now_ns: int, *, is_decoded: bool) -> None:
        if self._member is not None:
            self._member.receive(message, now_ns)
        expected = _first_match(self._expects, message, payload)
        self.link.count_unasked(is_undecodable=not is_decoded and expected is None)
        if expected is not None:
            _resolve(expected, message, payload)
        else:
            inbox = self._inbox
            if now_ns != self._inbox_ns:  # all of one read is kept: no task could have taken it yet
                self._inbox_ns = now_ns
                while len(inbox) >= INBOX_MAX or self._inbox_bytes > _INBOX_BYTES_MAX:
                    self._inbox_bytes -= len(inbox.pop(0)[1])
            inbox.append((message, payload))
            self._inbox_bytes += len(payload)
        self.user.on_message(message)

    # --- timeouts ---

    def watch(self, deadline_ns: int) -> None:
        """Apply timeouts by this time. One timer serves many asks: a timer for each would cost more than the ask."""
        if deadline_ns < self._timer_ns:
            if self._timer is not None:
                self._timer.cancel()
            self._timer_ns = deadline_ns
            wait_s = max(0.002, (deadline_ns - self.link.now_ns()) / 1e9)
            self._timer = self._loop.call_later(wait_s, self._time_out)

    def _time_out(self) -> None:
        now_ns = self.link.now_ns()
        self._timer, self._timer_ns = None, NEVER_NS
        if not (self._asks or self._timed_out or self._expects or self._member):
            return
        for each in (*self.outstanding(), *self._expects):
            if each.deadline_ns <= now_ns and not each.is_late:
                what = "no expected message" if each in self._expects else f"no reply to {each.name}"
                waited = format_duration((each.deadline_ns - each.begun_ns) / 1e9)
                _fail(each, NoReply(f"{what} within {waited}"))
                each.is_late, each.reply = True, None
                each.deadline_ns += self.group.late_ns
        self._timed_out += [each for each in self._asks if each.is_late]
        self._asks = [each for each in self._asks if not each.is_late]
        self._expects = [each for each in self._expects if not each.is_late]
        for each in list(self._timed_out):
            if each.deadline_ns <= now_ns or len(self._timed_out) > _TIMED_OUT_MAX:
                self._timed_out.remove(each)
                self.link.count_outcome(each, "failed", now_ns)
        awaited = self._member.awaited if self._member else {}
        for key in [key for key, each in awaited.items() if each.deadline_ns <= now_ns]:
            self.link.count_outcome(awaited.pop(key), "failed", now_ns)
        self.watch(
            min((each.deadline_ns for each in (*self.outstanding(), *self._expects)), default=NEVER_NS)
        )


def _first_match(waiting: list[Pending], message: Any, payload: bytes) -> Pending | None:
    """Remove and return the oldest that a message matches."""
    for each in waiting:
        if matches(each.fields, message, payload) and (
            each.match is None or matches(each.match, message, payload)
        ):
            waiting.remove(each)
            return each
    return None


def _resolve(pending: Pending, message: Any, payload: bytes) -> bool:
    """Pass a message to the task that waits for it; returns whether it passes the check."""
    try:
        if pending.check is None or matches(pending.check, message, payload):
            if pending.reply is not None and not pending.reply.done():
                pending.reply.set_result(message)
            return True
        _fail(
            pending,
            WrongReply(f"wrong reply to {pending.name}{_wrong_fields(pending.check, message)}", message),
        )
    except ActionFailed as failure:
        _fail(pending, WrongReply(str(failure), message))
    except Exception as error:  # noqa: BLE001 - an error of the check is raised by the call that has it
        _fail(pending, error)
    return False


def _wrong_fields(check: Match, message: Any) -> str:
    """The names of the fields that fail a check; not their values, which may be secret."""
    if not isinstance(check, Mapping):
        return ""
    return ", in " + ", ".join(path for path in check if not matches({path: check[path]}, message, b""))


def _fail(pending: Pending, error: Exception) -> None:
    if pending.reply is not None and not pending.reply.done():
        pending.reply.set_exception(error)
