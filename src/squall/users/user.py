"""`User`: the class that people subclass to write a session in Python. docs/reference/user.md describes it."""

# ruff: noqa: ASYNC109 - a timeout of squall's own tells late replies from lost ones

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager
from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self

from squall.seeds import word_draw
from squall.users import pacing
from squall.users.codecs import Codec, Json
from squall.users.tasks import FLOW

if TYPE_CHECKING:
    from squall.scenario.models import Scenario
    from squall.users.driver import Driver
    from squall.users.link import Link
    from squall.users.matching import Match

_NAME_FIELDS: Final = ("op", "type", "action", "event", "method")


class User:
    """One simulated client. Write `run`; the object lives across reconnects.

    Durations are text such as "250ms", or numbers of seconds.
    """

    is_squall_user: ClassVar[bool] = True
    """For the loader of scenarios, which may not import this module."""

    codec: Codec = Json()
    subprotocols: Sequence[str] = ()
    path: str | None = None
    """Replaces the path of the target's URL."""
    headers: dict[str, str]
    query: dict[str, Any]
    cookies: dict[str, str]
    data: dict[str, Any]
    """Its row of the data file. It fills the placeholders of URL and headers at each connect."""
    number: int
    """Its number in the run, from 0."""
    index: int
    """Its number in its population, from 0."""
    last_id: str = ""
    connection: Link
    scenario: Scenario
    settings: Any
    """The `exchange` of its population."""
    __driver: Driver

    @classmethod
    def _created(cls, driver: Driver, index: int, data: dict[str, Any]) -> Self:
        """A user whose attributes are set before its `__init__` runs, so that this needs no arguments."""
        user = cls.__new__(cls)
        user.__driver, user.connection = driver, driver.link
        user.number, user.index, user.data = driver.number, index, data
        user.scenario, user.settings = driver.group.scenario, driver.group.settings
        for name in ("headers", "query", "cookies"):
            setattr(user, name, dict(getattr(cls, name, ())))
        cls.__init__(user)
        return user

    @cached_property
    def random(self) -> Random:
        """Random numbers that are the same in each run with the same seed."""
        return Random(word_draw(self.__driver.group.seed, self.__driver.number, 1))

    # --- to override ---

    async def prepare(self) -> None:
        """Runs before each connect, for example to log in by HTTP. Its time is not measured."""

    async def handshake(self) -> None:
        """Runs after each upgrade, before `run`. Its time is `ws_opening`."""

    async def run(self) -> None:
        """What the user does on a connection. It is cancelled when the user leaves or the connection drops."""
        raise NotImplementedError

    async def on_stop(self) -> None:
        """Runs when the user leaves as planned, before the connection is closed."""

    def on_message(self, message: Any) -> None:
        """Called with each message that is no reply to an `ask`."""

    def intercept(self, message: Any) -> bool:
        """Called first with each message. Return true for heartbeats and the like: they go no further."""
        del message
        return False

    def adjust_resource(self, resource: str) -> str:
        """Called last with the path and query of each upgrade, for what a protocol must add."""
        return resource

    def name_of(self, message: Any) -> str | None:
        """The name of the series of an `ask` or `broadcast` that was given none."""
        if isinstance(message, dict):
            for key in _NAME_FIELDS:
                if isinstance(name := message.get(key), str):
                    return name
        return None

    # --- messages ---

    async def send(self, message: Any) -> None:
        """Send a message that needs no reply. Waits only while the service does not read."""
        await self.__driver.until_writable()
        self.__driver.write(message)

    def send_nowait(self, message: Any) -> None:
        """Send at once, also from `on_message` and `intercept`. Raises `ActionFailed` if the send buffer is full."""
        self.__driver.write(message)

    async def ask(
        self,
        message: Any,
        match: Match = None,
        /,
        *,
        name: str | None = None,
        timeout: str | float | None = None,
        check: Match = None,
        **fields: Any,
    ) -> Any:
        """Send a message, and return its reply: the first message that meets `match` and has these `fields`.

        Raises:
            NoReply: none arrived within `timeout`.
            WrongReply: it does not meet `check`.
        """
        driver = self.__driver
        flow = FLOW.get(driver.flow)
        if flow.is_over or driver.is_leaving:
            await driver.halt(flow)
        ask = driver.send_timed(message, flow, name, timeout)
        ask.match, ask.fields, ask.check = match, fields, check
        try:
            return await driver.reply_to(ask)
        finally:
            flow.due_ns = -1

    async def expect(
        self,
        match: Match = None,
        /,
        *,
        name: str | None = None,
        timeout: str | float | None = None,
        check: Match = None,
        **fields: Any,
    ) -> Any:
        """Return the next unasked message that matches; it may have arrived already. With a `name` the wait is an action.

        Raises:
            NoReply: none arrived within `timeout`.
            WrongReply: it does not meet `check`.
        """
        driver = self.__driver
        flow = FLOW.get(driver.flow)
        expected = driver.begin(name or "expect", flow)
        expected.match, expected.fields, expected.check = match, fields, check
        try:
            message = await driver.expect(expected, flow, timeout)
        except BaseException as error:
            if name:
                driver.end_action(expected, error)
            raise
        if name:
            driver.end_action(expected, None)
        return message

    def new_id(self) -> str:
        """An ID that is unique in the run; `last_id` has it afterwards."""
        driver = self.__driver
        driver.ids += 1
        self.last_id = f"{driver.group.id_prefix}{driver.number}-{driver.ids}"
        return self.last_id

    # --- time ---

    def every(self, period: str | float | None = None, times: int | None = None) -> AsyncIterator[int]:
        """Iterate at planned times, by default at `traffic.rate`. Yields 0, 1, 2, …"""
        driver = self.__driver
        return pacing.Every(
            driver, driver.group.period_ns if period is None else pacing.duration_ns(period), times
        )

    async def pause(self, duration: str | float, longest: str | float | None = None) -> None:
        """Think time: wait for `duration`, or for a random time between that and `longest`."""
        pause_ns = pacing.duration_ns(duration)
        if longest is not None:
            pause_ns = round(self.random.uniform(pause_ns, pacing.duration_ns(longest)))
        await pacing.pause(self.__driver, pause_ns)

    def timed(self, name: str) -> AbstractAsyncContextManager[None, None]:
        """Measure a block as an action. It fails if an exception leaves the block."""
        return pacing.Timed(self.__driver, name)

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Run a coroutine beside `run`, until the connection ends."""
        return self.__driver.tasks.start(work)

    async def reconnect(self) -> None:
        """Close the connection, and start again with `prepare`. Does not return."""
        self.__driver.link.reconnect()
        raise asyncio.CancelledError

    # --- rooms ---

    def room_name(self, size: int) -> str:
        """A name that `size` users of this population and worker share."""
        if size < 1:
            raise ValueError("a room has at least one member")
        return self.__driver.link.room_name(size)

    def joined(self, room: str | int, *, by: str = "id") -> None:
        """From now on this user must get each `broadcast` to a room, with its ID in the field `by`."""
        self.__driver.member.join(str(room), by)

    def left(self, room: str | int) -> None:
        """This user need not get further broadcasts to a room."""
        self.__driver.member.leave(str(room))

    async def broadcast(
        self,
        message: Any,
        *,
        id: str | int | None = None,  # noqa: A002 - the word that users look for
        room: str | int | None = None,
        name: str | None = None,
        timeout: str | float | None = None,
    ) -> None:
        """Send a message that each other member of the room must get. `id` is by default `last_id`."""
        driver, key = self.__driver, self.last_id if id is None else str(id)
        flow = await driver.until_writable()
        others = driver.member.others(None if room is None else str(room), key)
        sent = driver.send_timed(message, flow, name or self.name_of(message) or "broadcast", timeout)
        for member in others:
            member.expect(key, sent)
