"""A session that runs a `User`: `prepare` before each connect, then `handshake`, `run`, and at its end `on_stop`.

The session manager treats it like any other session. The pacer wakes the user's tasks instead of sending. While the user
has no connection, the iterations of its `every` loops still become due, and count as not sent.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Mapping
from typing import TYPE_CHECKING, Any, Final

from squall.engine.connection import CLOSING, DRAINING, GONE, OPEN, OPENING
from squall.engine.connector import Attempt, ConnectFailed
from squall.engine.protocol_session import ProtocolSession
from squall.engine.tally import NEVER_NS
from squall.engine.user_errors import described, first_error
from squall.engine.user_link import SessionLink
from squall.errors import SquallError, UserCodeError
from squall.protocols.opening import Opening, OpeningScript
from squall.record.failures import Failure
from squall.units import format_duration
from squall.users.driver import POLL_S, Driver, Group
from squall.users.failures import ActionFailed, Disconnected
from squall.users.places import waiting_place
from squall.users.tasks import FLOW, Schedule, Tasks
from squall.users.user import User

if TYPE_CHECKING:
    from squall.engine.population import PopulationContext
    from squall.engine.worker_users import WorkerUsers

Request = Callable[[Mapping[str, str]], tuple[str, tuple[tuple[str, str], ...]]]
"""The resource and headers of the scenario, filled from a row of data."""

_RESTART_PAUSE_S: Final = 1.0
"""Keeps a user that fails at once from connecting in a tight loop."""


class UserSession(ProtocolSession):
    """See the module. It is its own protocol handler, and runs the opening itself: the handshake follows that."""

    __slots__ = (
        "_driver",
        "_ending",
        "_failure",
        "_interrupted",
        "_is_logging_out",
        "_link",
        "_loop",
        "_opening",
        "_script",
        "_sleepers",
        "_user",
        "_users",
    )

    def __init__(
        self,
        number: int,
        index: int,
        context: PopulationContext,
        script: OpeningScript | None,
        users: WorkerUsers,
    ) -> None:
        super().__init__(number, index, context, self, None)
        self._script = script
        self._opening: Opening | None = None
        self.stream.orders = False
        self._users = users
        self._loop = asyncio.get_running_loop()
        self._sleepers: list[tuple[int, asyncio.Future[None]]] = []
        self._interrupted: list[Schedule] = []
        self._ending: asyncio.Task[None] | None = None
        self._failure = ""
        self._is_logging_out = False
        self._link: SessionLink
        self._driver: Driver
        self._user: User | None = None

    @property
    def _group(self) -> Group:
        return self._users.groups[self.context.population]

    # --- before the connect ---

    async def prepare(self, row: Mapping[str, str], request: Request, attempt: Attempt) -> None:
        """Run the user's `prepare`, and complete the attempt. Raises `ConnectFailed` if that fails."""
        self._failure = ""
        if self._user is None:
            self._link = SessionLink(self, self._users)
        tasks, timeout_s = Tasks(self.on_user_error), self._group.settings.setup_timeout
        task = tasks.start(self._prepare(attempt, row, request))
        try:
            await asyncio.wait([task], timeout=timeout_s)
            if not task.done():
                late = f"prepare() took more than {format_duration(timeout_s)}"
                self.on_user_error(ActionFailed(f"{waiting_place(task.get_coro())}: {late}"))
        finally:
            tasks.cancel()
        if self._failure or task.cancelled():
            raise ConnectFailed(Failure("connect", "prepare_failed", "target"))

    async def _prepare(self, attempt: Attempt, row: Mapping[str, str], request: Request) -> None:
        if self._user is None:
            user_class = self._users.classes[self.context.population]
            self._driver = Driver(
                user_class, self._link, number=self.number, index=self.index, data=row, group=self._group
            )
            self._user = self._driver.user
        await self._user.prepare()
        data = {name: str(value) for name, value in self._user.data.items()}
        attempt.resource, attempt.headers = self._driver.request(*request(data))

    # --- on a connection ---

    def may_send(self, now: int) -> None:
        """The connection is established: the scenario's opening comes first, then the user's handshake."""
        self._interrupted = []
        self._is_logging_out = False
        self._link.begin()
        self._driver.connected()
        if self._script is not None:
            self.state, self._opening = OPENING, Opening(self._script)
            self._take_turn(self._opening.begin(now), now)
        elif type(self._driver.user).handshake is not User.handshake:
            self._begin_handshake()
        else:
            self.begin_traffic(now)

    def _take_turn(self, turn: Any, now: int) -> None:
        if not turn.is_over or turn.failed:
            super()._take_turn(turn, now)
            return
        for text in turn.says:
            self._link.send(text.encode(), True)
        self._opening = None
        self._begin_handshake()

    def _begin_handshake(self) -> None:
        self.state = OPENING
        self.context.callbacks.on_waiting(self, self._group.settings.setup_timeout)
        self._driver.tasks.start(self._handshake())

    async def _handshake(self) -> None:
        await self._driver.user.handshake()
        if self.state == OPENING and self._driver.is_connected:
            self.context.callbacks.on_opened(self)
            self.begin_traffic(self._link.now_ns())

    def on_opening_timeout(self) -> None:
        """The opening or the handshake took too long."""
        if self.state == OPENING:
            self.opening_failed("timeout_in_handshake" if self._opening is None else self._opening.late())

    def begin_traffic(self, now: int) -> None:
        """Start the user's `run`."""
        super().begin_traffic(now)
        self._reschedule()
        self._driver.tasks.start(self._run())

    async def _run(self) -> None:
        driver = self._driver
        user, sent, turns = driver.user, driver.sent, list[None]()
        self._loop.call_soon(turns.append, None)
        await user.run()
        is_listening = type(user).on_message is not User.on_message or len(driver.tasks.flows) > 1
        if not turns and driver.sent == sent and not is_listening:
            text = f"{type(user).__name__}.run() returned at once; the user only held its connection"
            self._link.count_problem("idle", text)

    def read(self, frame: Any) -> None:
        """Part of `ProtocolHandler`."""
        turn = None if self._opening is None or self.state != OPENING else self._opening.read(frame)
        if turn is None:
            self._driver.received(frame.payload, frame.text, frame.at_ns)
        else:
            self._take_turn(turn, frame.at_ns)

    def _enter(self, event: object, frame: object, now: int) -> None:
        """The link has counted the message."""

    # --- the pacer ---

    def sleep_until(self, at_ns: int) -> asyncio.Future[None]:
        """A future that the pacer completes at a time."""
        woken: asyncio.Future[None] = self._loop.create_future()
        if self._sleepers:
            self._sleepers = [each for each in self._sleepers if not each[1].done()]
        self._sleepers.append((at_ns, woken))
        if at_ns < self.due_ns:
            self.due_ns = at_ns
            self.context.callbacks.reschedule(self)
        return woken

    def on_due(self, now: int) -> int:
        """Wake the tasks that are due; returns when the next one is."""
        if (
            len(self._sleepers) == 1 and self._sleepers[0][0] <= now and not self._interrupted
        ):  # the usual case
            if not (only := self._sleepers.pop()[1]).done():
                only.set_result(None)
            self.due_ns = NEVER_NS
            return NEVER_NS
        sleepers, self._sleepers, due_ns = self._sleepers, [], NEVER_NS
        for at_ns, woken in sleepers:
            if woken.done():
                continue
            if at_ns <= now:
                woken.set_result(None)
            else:
                self._sleepers.append((at_ns, woken))
                due_ns = min(due_ns, at_ns)
        for schedule in self._interrupted:
            while schedule.due_ns <= now:
                if schedule.left > 0 and self._link.is_planned(schedule.due_ns):
                    self._link.count_not_sent(schedule.asks, schedule.due_ns)
                    schedule.left -= 1
                schedule.due_ns += schedule.period_ns
            due_ns = min(due_ns, schedule.due_ns)
        self.due_ns = due_ns
        return due_ns

    def _reschedule(self) -> None:
        self.due_ns = self._link.now_ns()
        self.context.callbacks.reschedule(self)

    def retune(self, context: PopulationContext, from_ns: int) -> None:
        """See `Session`; the user's own due times stay."""
        due_ns = self.due_ns
        super().retune(context, from_ns)
        self.stream.orders, self.due_ns = False, due_ns

    # --- errors ---

    def on_user_error(self, error: BaseException) -> None:
        """An exception has left the user's code: end the run, or count it and start the user again."""
        error = first_error(error)
        if isinstance(error, Disconnected) and self.state in {CLOSING, GONE}:
            return
        text = described(error, self._user)
        if isinstance(error, SquallError) and not isinstance(error, UserCodeError):
            self._users.stop_run(error)
        elif not isinstance(error, ActionFailed) and self._group.settings.on_error == "stop":
            hint = error.hint if isinstance(error, UserCodeError) else ""
            if isinstance(error, KeyError) and self._user is not None and not self._user.data:
                hint = "if this reads self.data: that is empty without a data file (--data users.csv)"
            hint = hint or "to count such errors and go on, use --on-error count"
            self._users.stop_run(UserCodeError(f"{text} (user {self.number})", hint=hint))
        self._failure = error.kind if isinstance(error, ActionFailed) else "user_error"
        self._link.count_problem("failure" if isinstance(error, ActionFailed) else "error", text)
        if self._user is not None and self._driver.trace is not None:
            self._driver.trace(self.number, "failed", text.encode(), True)
        if self.state == OPENING:
            self.opening_failed(f"{self._failure}_in_handshake")
        elif not isinstance(error, UserCodeError):  # that is about a task of an earlier connection
            self.restart(_RESTART_PAUSE_S)

    def opening_failed(self, why: str) -> None:
        """See `ProtocolSession`."""
        super().opening_failed(why)
        self.stop_user(is_drained=False)

    # --- the end of a connection ---

    def restart(self, pause_s: float) -> None:
        """Close the connection after a pause; the session manager then connects again."""
        if self.state in {OPEN, OPENING} and self._ending is None:
            self.state = OPEN
            self._driver.tasks.cancel()
            self._end_by(self._restart(pause_s))

    async def _restart(self, pause_s: float) -> None:
        await asyncio.sleep(pause_s)
        await _until(lambda: all(each.is_late for each in self._driver.outstanding()))
        self.context.callbacks.on_drained(self)

    def drain(self) -> None:
        """Let the user finish what it has begun, stop it, and wait for what is outstanding."""
        if self.state in {OPEN, OPENING}:
            was_open = self.state == OPEN
            self.recover()
            self.leave_ns = min(self.leave_ns, self._link.now_ns())
            self.state = DRAINING
            if self._ending is None:
                self._end_by(self._leave(was_open=was_open))

    async def _leave(self, *, was_open: bool) -> None:
        driver = self._driver
        await _until(lambda: not driver.is_busy())
        for task, flow in driver.tasks.flows.items():
            if flow.expects and not flow.has_received:
                text = f"{waiting_place(task.get_coro())}: a user left while it still waited for its first expected message"
                self._link.count_problem("idle", text)
        driver.tasks.cancel()
        await _until(lambda: not driver.tasks.flows and all(each.is_late for each in driver.outstanding()))
        if was_open and type(driver.user).on_stop is not User.on_stop:
            await asyncio.wait([driver.tasks.start(self._on_stop())])
        await _until(lambda: not driver.outstanding())
        self.context.callbacks.on_drained(self)

    async def _on_stop(self) -> None:
        FLOW.get().is_last = self._is_logging_out = True
        await self._driver.user.on_stop()

    def _end_by(self, work: Coroutine[Any, Any, None]) -> None:
        self._driver.is_leaving = True
        self._ending = self._users.tasks.start(work)

    def close(self, code: int) -> None:
        """Begin the close handshake."""
        self.recover()
        self.stop_user(is_drained=True)
        super().close(code)

    def on_ws_disconnected(self, transport: Any) -> None:
        """A service may close the connection in answer to `on_stop`: that is no drop."""
        if self.state == DRAINING and self._is_logging_out:
            self.state = CLOSING
        super().on_ws_disconnected(transport)

    def on_dropped(self) -> None:
        """See `Session`."""
        super().on_dropped()
        self.stop_user(is_drained=False)
        self._reschedule()

    def stop_user(self, *, is_drained: bool) -> None:
        """Cancel the user's tasks, and count what is outstanding."""
        if self._ending is not None:
            self._ending.cancel()
            self._ending = None
        if self._user is not None:
            schedules = [flow.schedule for flow in self._driver.tasks.flows.values() if not flow.is_over]
            self._interrupted += [each for each in schedules if each is not None and each.asks]
            self._driver.disconnected(is_drained=is_drained)

    def settle(self, lived: bool) -> None:
        """The link has counted all outcomes."""
        self.stream.settle(lived, None)

    def end(self, lived: bool) -> None:
        """See `Session`."""
        self.stop_user(is_drained=lived)
        self._catch_up()
        self._interrupted = []
        super().end(lived)


async def _until(is_done: Callable[[], bool]) -> None:
    """Poll: it is needed only at the end of a connection, and an event would cost time at each message."""
    pause_s = 0.0
    while not is_done():
        await asyncio.sleep(pause_s)
        pause_s = min(pause_s + POLL_S, 0.2)
