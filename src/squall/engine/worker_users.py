"""What the users of a worker share: their classes and settings, their rooms, their counters, and the watchdog."""

from __future__ import annotations

import asyncio
import gc
import re
import sys
import warnings
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any

from squall.engine.user_counters import UserCounters
from squall.engine.user_errors import described
from squall.engine.user_session import UserSession
from squall.errors import SquallError, UserCodeError
from squall.record.users import UserProblem
from squall.scenario.user_exchange import UserKind
from squall.seeds import derive
from squall.users.driver import Group
from squall.users.failures import ActionFailed, Disconnected
from squall.users.loading import runnable_class
from squall.users.places import SCRIPTS, error_place
from squall.users.tasks import Tasks
from squall.users.watchdog import Watchdog

if TYPE_CHECKING:
    from squall.engine.session import Session
    from squall.engine.worker_counters import CounterRegistry
    from squall.profiles.room_assignment import RoomAssignment
    from squall.record.run import Phase
    from squall.scenario.models import Scenario
    from squall.users.rooms import Member
    from squall.users.user import User

_COLLECT_S = 0.02
_COLLECT_SKIPS = 20
_BLOCKS_PER_USER = 300
"""About three times the memory blocks of a simple user."""


class WorkerUsers:
    """See the module. `classes` and `groups` are by population, and empty in a run without users."""

    def __init__(self, scenario: Scenario, run_number: int, room_assignment: RoomAssignment) -> None:
        self._prefix = f"{run_number:08x}-"
        self._room_assignment = room_assignment
        self._live_blocks = sys.getallocatedblocks()
        self._show_warning = warnings.showwarning
        self._sessions_max = 0
        self.counters = UserCounters(scenario)
        self.classes: dict[int, type[User]] = {}
        self.groups: dict[int, Group] = {}
        rooms: dict[str, set[Member]] = {}
        for index, population in enumerate(scenario.populations):
            exchange, rate_hz = population.exchange, population.traffic.mean_rate
            if isinstance(exchange, UserKind):
                self.classes[index] = runnable_class(exchange)
                self.groups[index] = Group(
                    scenario=scenario,
                    settings=exchange,
                    seed=derive(scenario.seed, "users"),
                    id_prefix=self._prefix,
                    period_ns=round(1e9 / max(rate_hz, 1e-9)),
                    timeout_ns=round(exchange.timeout * 1e9),
                    late_ns=round(scenario.delivery.drain_timeout * 1e9),
                    rooms=rooms,
                )

    def start(
        self,
        registry: CounterRegistry,
        on_bug: Callable[[BaseException], None],
        stop_run: Callable[[SquallError], None],
    ) -> None:
        """The run begins. `on_bug` ends the worker at once, `stop_run` after a drain."""
        self._registry = registry
        self.stop_run = stop_run
        self.tasks = Tasks(on_bug)
        """Those of squall itself that end users."""
        self._watchdog = Watchdog(self.counters.count_blocked, stop_run)
        if self.classes:
            self._watchdog.start()
            self._collect_young()
            warnings.showwarning = self._on_warning  # type: ignore[assignment] # it is called by position

    async def close(self, sessions: Iterable[Session]) -> None:
        """Stop the users that still run, as after an error."""
        try:
            if self.classes:
                self._collecting.cancel()
                for session in sessions:
                    if isinstance(session, UserSession):
                        session.stop_user(is_drained=False)
                await asyncio.sleep(0)  # their `finally` blocks run while the watchdog is on
        finally:
            self._watchdog.close()
            warnings.showwarning = self._show_warning

    def phase_at(self, at_ns: int) -> Phase:
        """The phase that contains a time."""
        return self._registry.order_at(at_ns).phase

    def room_name(self, session: Session, size: int) -> str:
        """The name of a session's room."""
        room = self._room_assignment.room(session.number, size)
        return f"{self._prefix}{session.context.population}-{size}-{room}"

    def handles(self, error: object) -> bool:
        """Report an exception of a task or callback that user code started by itself; false if it is another."""
        if not self.classes or not isinstance(error, BaseException):
            return False
        if isinstance(error, ActionFailed):
            if not isinstance(error, Disconnected) and error_place(error):
                self.counters.count_problem(UserProblem("failure", described(error, None)))
            return True
        if not error_place(error):
            return False
        # Without its message: whose secrets to mask is not known.
        self._count_error(
            f"{error_place(error)}: {type(error).__name__}", "start tasks by self.spawn() to see the message"
        )
        return True

    def _on_warning(self, message: Warning | str, category: Any, file: str, line: int, *rest: Any) -> None:
        """Python only warns of a forgotten `await`; the run would pass without having sent anything."""
        if file in SCRIPTS and re.fullmatch(r"coroutine '.*' was never awaited", str(message)):
            self._count_error(f"{Path(file).name}:{line}: {message}", "write `await` before the call")
        else:
            self._show_warning(message, category, file, line, *rest)

    def _count_error(self, text: str, hint: str) -> None:
        self.counters.count_problem(UserProblem("error", text))
        if any(group.settings.on_error == "stop" for group in self.groups.values()):
            self.stop_run(UserCodeError(text, hint=hint))

    def collect_garbage(self, sessions: int) -> None:
        """Users leave cycles. A full collection stops the loop, so it waits for far more objects than they need."""
        self._sessions_max = max(self._sessions_max, sessions)
        if (
            self.classes
            and sys.getallocatedblocks() > 2 * self._live_blocks + _BLOCKS_PER_USER * self._sessions_max
        ):
            gc.unfreeze()
            gc.collect()
            self._live_blocks = sys.getallocatedblocks()

    def _collect_young(self, skips: int = 0) -> None:
        """Often and briefly, to keep the pacer on time; while that finds nothing, most new objects are set aside unseen."""
        if skips:
            gc.freeze()
            skips -= 1
        elif not gc.collect(0):
            skips = _COLLECT_SKIPS
        self._collecting = asyncio.get_running_loop().call_later(_COLLECT_S, self._collect_young, skips)
