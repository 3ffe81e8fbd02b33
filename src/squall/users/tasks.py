"""The tasks of one user: their errors are reported, and they end with the connection.

They are ordinary asyncio tasks, so that any library works in them. Each has a `Flow`, which the tasks that it starts by
`asyncio.gather` or a task group share.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Coroutine
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, Final

from squall.errors import UserCodeError
from squall.users.places import waiting_place

CANCEL_GRACE_S: Final = 2.0
"""How long a cancelled task may take to clean up."""


@dataclass(slots=True, eq=False)
class Schedule:
    """The next due time of an `every` loop, and how many iterations are left."""

    due_ns: int
    period_ns: int
    left: float
    asks: str = ""
    """The name of the ask with which its iterations begin."""


@dataclass(slots=True, eq=False)
class Flow:
    """Where a task is in its script. Times are nanoseconds."""

    due_ns: int = -1
    """When its next step was intended; -1 once it has waited for the service."""
    woken_ns: int = -1
    behind_ns: int = 0
    """How late the iteration began because the one before took too long."""
    paused_ns: int = 0
    actions: list[str] = field(default_factory=list)
    """The open `timed` blocks."""
    schedule: Schedule | None = None
    """That of the innermost `every` loop."""
    is_sleeping: bool = False
    expects: int = 0
    has_received: bool = False
    """An `expect` of it has returned."""
    is_last: bool = False
    """It runs `on_stop`, and so may send while the user leaves."""
    is_over: bool = False

    @property
    def is_busy(self) -> bool:
        """Whether it is in an action or an iteration that it should finish before it leaves."""
        return not self.is_sleeping and bool(self.actions or (self.schedule and not self.expects))


FLOW: Final[ContextVar[Flow]] = ContextVar("flow")


class Tasks:
    """See the module."""

    __slots__ = ("_on_error", "flows")

    def __init__(self, on_error: Callable[[BaseException], None]) -> None:
        self._on_error = on_error
        self.flows: dict[asyncio.Task[Any], Flow] = {}

    def start(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Run a coroutine in a task."""

        def forget(task: asyncio.Task[Any]) -> None:
            self.flows.pop(task, None)
            if task.cancelled():
                work.close()  # it may never have started
            elif task.exception() is not None and not flow.is_over:
                task.result()  # `on_error` raised it: the event loop reports it

        flow = Flow()
        task = asyncio.get_running_loop().create_task(self._guarded(work, flow))
        task.add_done_callback(forget)
        self.flows[task] = flow
        return task

    async def _guarded(self, work: Coroutine[Any, Any, Any], flow: Flow) -> Any:
        FLOW.set(flow)
        try:
            return await work
        except (asyncio.CancelledError, GeneratorExit):
            raise
        except BaseException as error:  # noqa: BLE001 - sys.exit() in a script is an error, too
            self._on_error(error)

    def cancel(self) -> None:
        """Cancel all. One that goes on is an error of the user's code."""
        for task, flow in self.flows.items():
            if not flow.is_over:
                flow.is_over = True
                task.cancel()
                task.get_loop().call_later(CANCEL_GRACE_S, self._abandon, task)

    def _abandon(self, task: asyncio.Task[Any]) -> None:
        if task.done():
            return
        work: Any = task.get_coro()
        place = waiting_place(work)
        del self.flows[task]
        with contextlib.suppress(RuntimeError):  # a bare `except` swallows this, too
            work.close()
        task.cancel()
        self._on_error(
            UserCodeError(
                f"{place}: still running {CANCEL_GRACE_S:g} s after it was cancelled",
                hint="catch Exception, not BaseException or asyncio.CancelledError, or raise it again",
            )
        )
