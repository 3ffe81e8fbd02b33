"""Breaks the nodes of a cluster when the scenario says so, and heals them whatever happens.

Each node of a fault has four times in the record, as events with its name: the fault was ordered, the node was seen to be
down (`down_since`), healing was ordered, the node was seen to be up. Without a check the second and the fourth are the ends
of the commands, and are marked as not verified.

A node is healed when its fault ends, when the run ends for whatever reason, and by the guard if squall is killed. What
could not be healed is named with the command that does it. A node has one fault at a time: the next one waits for it.

Times are nanoseconds of the run.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Final, Self

from squall.cluster import base
from squall.cluster.bundled.client import TEMPORARY, BundledCluster
from squall.cluster.commands import CommandCluster
from squall.cluster.guard import Broken, Guard
from squall.errors import EnvironmentFailure, SquallError
from squall.faults.client import window_s
from squall.faults.node import NodeFault, is_node_fault, nodes_of
from squall.record.snapshots import (
    FAULT,
    FAULT_HEALED,
    FAULT_ORDERED,
    HEALING_ORDERED,
    HEALTH_CHECK_FAILED,
    NODE_DOWN,
    NODE_REMOVED,
    NODE_UP,
    Event,
)
from squall.runner.masking import masker
from squall.scenario.cluster import Cluster, public_command
from squall.scenario.models import Scenario
from squall.units import format_duration

_NS: Final = 1_000_000_000
_POLL_S: Final = 0.1
"""Between two checks while a node is expected to go down, or to come back."""
_LONGEST_S: Final = 7 * 86_400.0
"""How long a fault lasts that has no end, in a run without a planned hold: until the run ends."""
_SLOW_POLL_S: Final = 1.0
"""Between two checks of a broken node, which may come back by itself, and between two attempts to heal one."""
_DETECTED: Final[dict[base.Observer, tuple[str, str]]] = {
    "health_check": (HEALTH_CHECK_FAILED, "the health check failed"),
    "load_balancer": (NODE_REMOVED, "the load balancer removed the node"),
}
"""Kind and text of the event for each observer that detects a broken node."""


@dataclass(frozen=True, slots=True)
class CheckResult:
    """The first check with the expected answer: its begin and end, and the end of the last one with the other answer."""

    begun_ns: int
    ended_ns: int
    other_ns: int = 0


def down_since(failed: CheckResult, done_ns: int) -> int:
    """When a node went down, from the first check that failed, and the end of the command that broke it.

    It was still up when the last check succeeded, and was down when the command or the failed check had ended. A command
    that ended before the last success takes effect later: then the failed check's start is nearest, since a frozen node
    does not answer, and the check ends with its time limit.
    """
    if done_ns < failed.other_ns:
        return failed.begun_ns
    return min(done_ns, failed.ended_ns)


def _check_of(fault: NodeFault) -> base.Check:
    """The check that fails while a fault is on: a partitioned node still serves."""
    return "peer_check" if fault.kind == "partition" else "check"


_PASSES: Final[dict[base.Check, str]] = {"check": "up", "peer_check": "connected to the other nodes"}


@dataclass(frozen=True, slots=True)
class _Target:
    """One node of a fault, and the window in which it is broken."""

    fault: NodeFault
    node: str
    from_ns: int
    until_ns: int

    def __str__(self) -> str:
        return f"{self.fault.label} of {self.node}"

    @property
    def healing(self) -> base.Action:
        """What heals the node; a restart is repeated."""
        return base.UNDONE_BY.get(self.fault.kind, self.fault.kind)

    @property
    def check(self) -> base.Check:
        """What verifies the fault and its healing."""
        return _check_of(self.fault)

    @property
    def length_s(self) -> float:
        """How long it is to be broken; 0 for a restart, and without an end."""
        length_s = (self.until_ns - self.from_ns) / _NS
        return 0.0 if self.is_restart or length_s >= _LONGEST_S else length_s

    @property
    def is_restart(self) -> bool:
        """It ends by itself."""
        return self.fault.kind == "restart"


class NodeFaults:
    """See the module. An async context manager: on leaving it, all nodes are healed, or named by `not_healed`.

    Args:
        scenario: with the cluster and its faults; without those, this does nothing.
        now_ns: the time of the run.
        wait_until: waits for a time of the run; false if the run was stopped before.
        is_killed: whether the run is to end at once: healing is then ordered, and tried and waited for only once.
        happened: called with each event.
        failed: called with an error, which ends the run.
    """

    def __init__(
        self,
        scenario: Scenario,
        *,
        now_ns: Callable[[], int],
        wait_until: Callable[[int], Coroutine[Any, Any, bool]],
        is_killed: Callable[[], bool],
        happened: Callable[[Event], None],
        failed: Callable[[SquallError], None],
    ) -> None:
        self._settings = scenario.cluster
        self._faults = [fault for fault in scenario.faults if is_node_fault(fault)]
        self._nodes = {
            fault.label: nodes_of(fault, scenario.cluster, scenario.seed)
            for fault in self._faults
            if scenario.cluster is not None  # the plan refuses such a scenario
        }
        self._now_ns = now_ns
        self._wait_until = wait_until
        self._is_killed = is_killed
        self._happened = happened
        self._failed = failed
        self._mask = masker(scenario)
        self._guard = Guard()
        self._stack = ExitStack()
        self._cluster: base.Cluster
        self._limit_s = 0.0
        """The time limit of a command; 0 until the cluster is found."""
        self._has: dict[base.Check, bool] = {}
        """Whether the cluster has a check."""
        self._observers: dict[str, list[base.Observer]] = {}
        """By node, the observers that saw it up before its fault."""
        self._group = asyncio.TaskGroup()
        self._tasks: list[asyncio.Task[None]] = []
        self._waits: set[asyncio.Task[bool]] = set()
        self._is_over = False
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._down: dict[str, set[str]] = {}
        """By fault that is on, its nodes that are not up again."""
        self._unhealed: dict[str, str] = {}
        """By node that could not be healed, the command that does it."""
        self.not_healed: EnvironmentFailure | None = None
        """Names the nodes that are still broken, and the commands that heal them."""

    async def __aenter__(self) -> Self:
        await self._group.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            await self.heal()
            await self._group.__aexit__(None, None, None)
        finally:
            self._stack.close()

    async def begin(self) -> None:
        """Start the guard, and check that the nodes which are to be broken are up; before the first connection.

        Raises:
            EnvironmentFailure: one is not, or its check is wrong.
        """
        if self._settings is None or not self._faults:
            return
        await self._open(self._settings)
        for fault in self._faults:
            await self._check(fault, self._nodes[fault.label])

    async def add(self, fault: NodeFault, scenario: Scenario) -> None:
        """Begin a fault that the run was not planned with; `at` counts from now.

        Raises:
            EnvironmentFailure: a node is not up, or its check is wrong.
        """
        assert scenario.cluster is not None  # noqa: S101 - the caller has checked the fault
        if not self._limit_s:
            await self._open(scenario.cluster)
        nodes = nodes_of(fault, scenario.cluster, scenario.seed)
        await self._check(fault, nodes)
        self._nodes[fault.label] = nodes
        self._start(fault, self._now_ns(), _LONGEST_S)

    async def _check(self, fault: NodeFault, nodes: tuple[str, ...]) -> None:
        """Whether these nodes are up, and whether there is a check. Raises `EnvironmentFailure`: one is not."""
        check = _check_of(fault)
        found = await asyncio.gather(*(self._cluster.is_up(node, check) for node in nodes))
        self._has[check] = None not in found
        for node, is_up in zip(nodes, found, strict=True):
            if is_up is False:
                raise EnvironmentFailure(
                    f"{node} is not {_PASSES[check]}, says its check",
                    hint=f"the check is {self._shown(check, node)}",
                )
            await self._find_observers(node)

    async def _find_observers(self, node: str) -> None:
        """Use only observers that see the node up: a command that always fails would look like instant detection."""
        self._observers[node] = []
        for observer in _DETECTED if node in self._cluster.nodes else ():
            is_up = await self._cluster.sees_up(observer, node)
            if is_up:
                self._observers[node].append(observer)
            elif is_up is False:
                text = (
                    f"observer {observer} reports {node} as down before its fault: detection is not measured"
                )
                self._happened(Event(at_ns=0, kind="observer_unused", text=text, node=node))

    async def _open(self, settings: Cluster) -> None:
        """Start the guard, and find the cluster."""
        try:
            self._stack.enter_context(self._guard)
        except OSError as error:
            raise EnvironmentFailure(f"no process can be started: {error.strerror}") from None
        self._limit_s = settings.timeout
        self._cluster = CommandCluster(settings, held=self._guard.held)
        if settings.by == "bundled":
            self._cluster = await BundledCluster.found(settings.name)

    def hold(self, from_ns: int, hold_ns: int) -> None:
        """The hold begins at this time of the run and lasts this long: start the windows of the faults."""
        for fault in self._faults:
            self._start(fault, from_ns, hold_ns / _NS)

    def _start(self, fault: NodeFault, from_ns: int, hold_s: float) -> None:
        from_s, until_s = window_s(fault, hold_s)
        window = from_ns + round(from_s * _NS), from_ns + round(until_s * _NS)
        for node in self._nodes[fault.label]:
            injection = self._carry_out(_Target(fault, node, *window))
            self._tasks.append(self._group.create_task(injection))

    async def heal(self) -> None:
        """End all faults, and none begins any more: returns when each node is healed or given up. May be repeated."""
        self._is_over = True
        for wait in self._waits:
            wait.cancel()
        await asyncio.gather(*self._tasks)

    async def _carry_out(self, target: _Target) -> None:
        """One fault of one node, from the start of its window until the node is healed."""
        if not await self._until(target.from_ns):
            return
        async with self._locks[target.node]:
            if target.node in self._unhealed or not await self._until(0):
                return
            try:
                self._prepare(target)
            except SquallError as error:
                self._failed(error)
                return
            is_back = False
            observing = [
                self._group.create_task(self._observe(observer, target))
                for observer in self._observers[target.node]
            ]
            try:
                await self._break(target)
                is_back = await self._stay(target)
            except SquallError as error:
                self._fail(error)
            finally:
                for task in observing:
                    task.cancel()
                await asyncio.shield(self._heal(target, is_back=is_back))

    async def _observe(self, observer: base.Observer, target: _Target) -> None:
        """Record when an observer detects the broken node."""
        while await self._cluster.sees_up(observer, target.node) is not False:  # noqa: ASYNC110 - can only be polled
            await asyncio.sleep(_POLL_S)
        kind, text = _DETECTED[observer]
        self._record(kind, target, f"{target}: {text}")

    async def _act(self, action: base.Action, target: _Target) -> None:
        """Run an action, and record its output."""
        if output := await self._cluster.act(action, target.node):
            self._record("command_output", target, self._mask(f"output of {action} {target.node}: {output}"))

    def _prepare(self, target: _Target) -> None:
        """Tell the guard how to heal the node, before it is broken.

        Raises:
            EnvironmentFailure: the fault cannot begin.
        """
        if self._now_ns() >= target.until_ns:
            raise EnvironmentFailure(
                f"{target}: not begun, the node was not back from its last fault in time"
            )
        if isinstance(self._cluster, BundledCluster) and self._cluster.name in TEMPORARY:
            return  # if squall is killed, there is nothing left to heal
        broken = Broken(
            node=target.node,
            heal=self._cluster.command(target.healing, target.node),
            shown=self._shown(target.healing, target.node),
            check=self._cluster.command(target.check, target.node),
            limit_s=self._limit_s,
        )
        try:
            self._guard.watch(broken)
        except OSError:
            raise EnvironmentFailure(
                f"{target}: not begun, the process that heals when squall is killed has ended"
            ) from None

    async def _break(self, target: _Target) -> None:
        """Order the fault, and wait until the node is down.

        Raises:
            EnvironmentFailure: the command failed, or the node stays up.
        """
        self._record(FAULT_ORDERED, target, f"{target} is ordered")
        latest_ns = self._now_ns() + round(2 * self._limit_s * _NS)  # for the command, and for its effect
        polling = self._group.create_task(self._seen(target, up=False, until_ns=latest_ns))
        try:
            await self._act(target.fault.kind, target)
            at_ns = self._now_ns()
            seen = None if target.is_restart and not polling.done() else await polling
            seen_ns = None if seen is None else down_since(seen, at_ns)
        finally:
            polling.cancel()
        if seen_ns is None and self._has[target.check] and not target.is_restart:
            # The run may have ended meanwhile, and with it the polling.
            if await self._is_up(target):
                raise EnvironmentFailure(
                    f"{target}: the command succeeded, but its check says that the node is still {_PASSES[target.check]}",
                    hint=f"the check is {self._shown(target.check, target.node)}",
                )
            seen_ns = at_ns
        is_first = target.fault.label not in self._down
        self._down.setdefault(target.fault.label, set(self._nodes[target.fault.label]))
        length = f", for {format_duration(target.length_s)}" if target.length_s else ""
        self._record(
            FAULT if is_first else NODE_DOWN,
            target,
            f"{target} is on{length}",
            at_ns=at_ns if seen_ns is None else seen_ns,
            verified=seen_ns is not None,
            figure=target.length_s,
        )

    async def _stay(self, target: _Target) -> bool:
        """Wait for the end of the fault; true, and earlier, if the node comes back by itself."""
        if target.is_restart:
            return False
        polls = self._seen(target, up=True, until_ns=target.until_ns, every_s=_SLOW_POLL_S)
        polling = self._group.create_task(polls)
        waiting = self._group.create_task(self._until(target.until_ns))
        try:
            await asyncio.wait({polling, waiting}, return_when=asyncio.FIRST_COMPLETED)
            seen = polling.result() if polling.done() else None
            if seen is None:
                await waiting
                return False
        finally:
            polling.cancel()  # a check of a frozen node may hang, and healing does not wait for it
            waiting.cancel()
        self._back(target, seen.ended_ns, by_itself=True)
        return True

    async def _heal(self, target: _Target, *, is_back: bool) -> None:
        """Heal the node, and wait until it is up; if that fails, remember the command."""
        node = target.node
        if not target.is_restart or not await self._returns(target):
            self._record(HEALING_ORDERED, target, f"{target}: healing is ordered")
            problem = await self._undo(target)
            if not problem and not is_back and not await self._returns(target):
                problem = f"its check says that it is not {_PASSES[target.check]}"
            if problem:
                self._unhealed[node] = self._shown(target.healing, node)
                text = self._mask(f"{node} is NOT healed: {problem}")
                self._record("not_healed", target, f"{text}; by hand: {self._unhealed[node]}")
                self._failed(EnvironmentFailure(text))
                self.not_healed = EnvironmentFailure(
                    f"not healed: {', '.join(self._unhealed)}",
                    hint=f"by hand: {'; '.join(self._unhealed.values())}",
                )
        with suppress(OSError):  # it has ended, and the node is healed or named
            self._guard.healed(node)

    async def _undo(self, target: _Target) -> str:
        """Order the healing until it succeeds, for a limited time; the problem, "" for none."""
        latest_ns = self._now_ns() + round(self._limit_s * _NS)
        while True:
            try:
                await self._act(target.healing, target)
            except EnvironmentFailure as error:
                if await self._is_up(target):
                    return ""  # what fails may have nothing left to do
                if self._now_ns() >= latest_ns or self._is_killed():
                    return error.message
            else:
                return ""
            await asyncio.sleep(_SLOW_POLL_S)

    async def _returns(self, target: _Target) -> bool:
        """Wait for a limited time until the node is up; without a check it is."""
        latest_ns = self._now_ns() + round(self._limit_s * _NS)
        seen = await self._seen(target, up=True, until_ns=latest_ns, after_end=True)
        if seen is None and self._has[target.check]:
            return False
        self._back(target, None if seen is None else seen.ended_ns)
        return True

    def _back(self, target: _Target, up_ns: int | None, *, by_itself: bool = False) -> None:
        """A node is up; the fault is over when all of its nodes are."""
        down = self._down.get(target.fault.label, set())
        down.discard(target.node)
        kind = NODE_UP if down else FAULT_HEALED
        how = " by itself" if by_itself else ""
        self._record(
            kind, target, f"{target} is over, the node is up{how}", at_ns=up_ns, verified=up_ns is not None
        )

    async def _seen(
        self, target: _Target, *, up: bool, until_ns: int, every_s: float = _POLL_S, after_end: bool = False
    ) -> CheckResult | None:
        """The first check that says that the node is up, or down; None if none does in time."""
        other_ns = 0
        while self._has[target.check]:
            asked_ns = self._now_ns()
            found = await self._is_up(target)
            if found is up:
                return CheckResult(asked_ns, self._now_ns(), other_ns)
            if found is not None:
                other_ns = self._now_ns()
            next_ns = min(self._now_ns() + round(every_s * _NS), until_ns)
            if next_ns >= until_ns:
                break
            if after_end and self._is_killed():
                break
            if after_end:
                await asyncio.sleep(every_s)
            elif not await self._until(next_ns):
                break
        return None

    async def _is_up(self, target: _Target) -> bool | None:
        """What the check says; None if it cannot be asked at the moment."""
        try:
            return await self._cluster.is_up(target.node, target.check)
        except EnvironmentFailure:
            return None

    async def _until(self, at_ns: int) -> bool:
        """Wait for a time of the run. False, and earlier, if the run or these faults end."""
        if self._is_over:
            return False
        waiting = self._group.create_task(self._wait_until(at_ns))
        self._waits.add(waiting)
        try:
            await asyncio.wait({waiting})
        finally:
            self._waits.discard(waiting)
            waiting.cancel()
        return not waiting.cancelled() and waiting.result()

    def _shown(self, action: base.Action | base.Check, node: str) -> str:
        """A command without its secrets."""
        return self._mask(public_command(self._cluster.command(action, node)))

    def _fail(self, error: SquallError) -> None:
        self._failed(EnvironmentFailure(self._mask(error.message), hint=self._mask(error.hint)))

    def _record(
        self,
        kind: str,
        target: _Target,
        text: str,
        *,
        at_ns: int | None = None,
        verified: bool | None = None,
        figure: float | None = None,
    ) -> None:
        event = Event(
            at_ns=self._now_ns() if at_ns is None else at_ns,
            kind=kind,
            text=text if verified is not False else f"{text} (not verified)",
            name=target.fault.label,
            figure=figure,
            node=target.node,
            verified=verified,
        )
        self._happened(event)
