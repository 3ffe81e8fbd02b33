"""When a user acts, and how long its actions take: `every`, `pause` and `timed`.

The due times of `every` do not depend on the service. An iteration that begins late is measured from its due time, so a
slow service cannot reduce the load unnoticed (coordinated omission). Times are nanoseconds.
"""

from __future__ import annotations

import asyncio
import math
from functools import lru_cache
from types import TracebackType
from typing import TYPE_CHECKING, Final, NoReturn, Self

from squall.seeds import unit_draw
from squall.units import parse_duration_s
from squall.users.link import NEVER_NS
from squall.users.tasks import FLOW, Schedule

if TYPE_CHECKING:
    from squall.users.driver import Driver

_PERIOD_MIN_NS: Final = 100_000
_GOLDEN: Final = (5**0.5 - 1) / 2
"""Its multiples are spread evenly over [0, 1), however many there are."""


@lru_cache(maxsize=256)
def duration_ns(duration: str | float) -> int:
    """Nanoseconds, from "250ms" or a number of seconds. Raises `ValueError` if it is neither."""
    return round(parse_duration_s(duration) * 1e9)


async def pause(driver: Driver, pause_ns: int) -> None:
    """Wait; the next step is intended for the end of the pause."""
    flow = FLOW.get(driver.flow)
    until_ns = driver.link.now_ns() + pause_ns
    flow.paused_ns += pause_ns
    if (schedule := flow.schedule) is not None:  # the iterations that fall into pauses are not intended
        period_ns = schedule.period_ns
        skipped = flow.paused_ns // period_ns - (flow.paused_ns - pause_ns) // period_ns
        schedule.due_ns += skipped * period_ns
    if flow.is_over:
        await driver.halt(flow)
    flow.is_sleeping = True
    try:
        await driver.link.sleep_until(until_ns)
    finally:
        flow.is_sleeping = False
    if flow.due_ns < 0:
        flow.behind_ns = 0
    now_ns = driver.link.now_ns()
    flow.due_ns, flow.woken_ns = min(until_ns, now_ns) - flow.behind_ns, now_ns - flow.behind_ns


class Every:
    """The iterator of `User.every`."""

    __slots__ = ("_count", "_driver", "_flow", "_outer", "_schedule", "_woken_ns")

    def __init__(self, driver: Driver, period_ns: int, times: int | None) -> None:
        self._driver = driver
        self._flow = flow = FLOW.get(driver.flow)
        self._outer = flow.schedule
        self._schedule = Schedule(0, period_ns, math.inf if times is None else times)
        if period_ns < _PERIOD_MIN_NS:
            raise ValueError("every() needs a period of at least 0.1 ms")
        self._count = self._woken_ns = 0
        now_ns = driver.link.now_ns()
        share = (driver.number * _GOLDEN + unit_draw(driver.group.seed, 0, 0)) % 1
        self._schedule.due_ns = now_ns + (int(share * period_ns) - now_ns) % period_ns

    def __del__(self) -> None:
        # An iterator is not told of a `break` in any other way.
        self._leave()

    def _leave(self) -> None:
        if self._flow.schedule is self._schedule:
            self._flow.schedule = self._outer

    def __iter__(self) -> NoReturn:
        raise TypeError("write `async for` before every()")

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> int:
        driver, flow, schedule = self._driver, self._flow, self._schedule
        link = driver.link
        if schedule.left <= 0:
            self._leave()
            raise StopAsyncIteration
        flow.schedule = schedule
        while True:
            due_ns = schedule.due_ns
            if flow.is_over:
                await driver.halt(flow)
            if due_ns > link.now_ns():
                flow.is_sleeping = True
                try:
                    await link.sleep_until(due_ns)
                finally:
                    flow.is_sleeping = False
                now_ns = self._woken_ns = link.now_ns()
            else:
                await asyncio.sleep(0)
                now_ns = link.now_ns()
            if link.is_planned(due_ns):
                break
            schedule.due_ns = NEVER_NS if driver.is_leaving else due_ns + schedule.period_ns
        schedule.due_ns += schedule.period_ns
        schedule.left -= 1
        flow.due_ns = due_ns if due_ns < now_ns else now_ns
        flow.woken_ns = self._woken_ns if self._woken_ns > due_ns else flow.due_ns
        flow.behind_ns = now_ns - flow.woken_ns
        flow.paused_ns = 0
        self._count += 1
        return self._count - 1


class Timed:
    """The context manager of `User.timed`."""

    __slots__ = ("_action", "_driver", "_flow", "_name")

    def __init__(self, driver: Driver, name: str) -> None:
        self._driver = driver
        self._name = name

    def __enter__(self, *_: object) -> NoReturn:
        raise TypeError("write `async with` before timed()")

    __exit__ = __enter__

    async def __aenter__(self) -> None:
        driver = self._driver
        self._flow = flow = FLOW.get(driver.flow)
        if flow.is_over or driver.is_leaving:
            await driver.halt(flow)
        self._action = driver.begin(self._name, flow)
        flow.actions.append(self._name)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self._flow.actions.remove(self._name)
        if error is None:
            self._driver.link.count_action(self._action, "ok")
        else:
            self._driver.end_action(self._action, error)
