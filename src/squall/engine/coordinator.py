"""The coordinator: gives orders to all workers, adds up their reports, and accounts for workers that die.

It is not part of the hot path: a worker computes its own share of each phase, and gets new orders only when an adaptive
ramp changes its rate. One task listens to each worker; reports are merged second by second and passed to the sink. A
lost worker is noticed when its channel ends or its reports stop. The coordinator does not plan: its caller says when a
phase begins and when the run is over.

Times are nanoseconds since the start of the run, which the first phase sets.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Final, Self

from msgspec.structs import replace

from squall.clock import Clock
from squall.engine.load_profiles import profile_of
from squall.engine.lost_workers import DueCounts, WorkerAccount
from squall.engine.merge import Merger
from squall.engine.messages import (
    PROTOCOL_VERSION,
    Begin,
    Done,
    End,
    Failed,
    Hello,
    PhaseOrder,
    Report,
    Route,
    SnapshotSink,
    Steer,
    StopSending,
    ToWorker,
    Welcome,
    WorkerChannel,
)
from squall.errors import FleetError, PreflightError, ScenarioError, SquallError, UserCodeError
from squall.profiles.adaptive import Adaptive
from squall.profiles.base import Profile
from squall.record.snapshots import Event, Interval, Snapshot
from squall.scenario.codec import from_bytes, to_bytes
from squall.scenario.models import Scenario

LEAD_NS: Final = 50_000_000
"""The time between the order and the start of the run, so that every worker has the order in time."""

HELLO_MAX_S: Final = 30.0
"""How long a worker may take to start and answer."""

SILENCE_MAX_S: Final = 30
"""Seconds without a report after which a worker counts as dead, and is killed."""

END_MARGIN_S: Final = 5.0
"""How much longer than its drains and closes a worker may take to end."""

CLOCK_SKEW_MAX_NS: Final = 60_000_000_000
"""The largest accepted offset of a worker's clock."""

_ERRORS: Final[dict[int, type[SquallError]]] = {
    error.exit_code: error for error in (ScenarioError, UserCodeError, FleetError, PreflightError)
}


class Coordinator:
    """The workers of one run. An async context manager: on leaving it, every worker has ended.

    `mask` removes secrets from a text that is kept.
    """

    def __init__(
        self,
        scenario: Scenario,
        channels: Sequence[WorkerChannel],
        sink: SnapshotSink,
        clock: Clock,
        run_number: int,
        mask: Callable[[str], str] = str,
    ) -> None:
        self._scenario = scenario
        self._channels = list(channels)
        self._sink = sink
        self._clock = clock
        self._run_number = run_number
        self._mask = mask
        numbers = [channel.worker for channel in channels]
        self._accounts = {worker: WorkerAccount(worker) for worker in numbers}
        self._merger = Merger(numbers, self._planned)
        self._live = dict(zip(numbers, channels, strict=True))
        self._quiet_s = dict.fromkeys(numbers, 0)
        self._orders: list[PhaseOrder] = []
        self._profiles: list[Profile] = []
        self._due: DueCounts | None = None
        self._lost: dict[int, int] = {}
        self._start_ns: int | None = None
        self._stop_ns: int | None = None
        self._group: asyncio.TaskGroup | None = None
        self._helpers: list[asyncio.Task[None]] = []
        self._ending = asyncio.Event()
        self._stopping = asyncio.Event()
        self._changed = asyncio.Event()
        self._pids: dict[int, int] = {}
        self._finished = False
        self.killed = False
        """Whether its workers were ended at once."""
        self.stopped_by = ""
        """Why the run was stopped; empty while it follows its plan."""
        self.failure: SquallError | None = None
        """The first error: of a worker, of its channel, or of the user's code."""
        self.resources_left: int | None = 0
        """What workers left open when they ended; None if one could not tell."""
        self.routes: tuple[Route, ...] = ()
        """By entry point, the address to connect to instead; set it before the first phase."""
        self.compiled = True
        """Whether every worker runs the compiled hot path."""

    # --- control of the run ---

    async def start(self) -> None:
        """Send the welcome to every worker and wait for its answer.

        Raises:
            FleetError: a worker does not answer, or has another version.
        """
        scenario = to_bytes(self._scenario)
        for channel in self._channels:
            welcome = Welcome(
                version=PROTOCOL_VERSION,
                worker=channel.worker,
                workers=len(self._channels),
                run_number=self._run_number,
                scenario=scenario,
            )
            await self._receive_hello(channel)
            await channel.send(welcome)
        group = self._group = await asyncio.TaskGroup().__aenter__()
        self._helpers = [group.create_task(self._watchdog()), group.create_task(self._forward_stop())]
        for channel in self._channels:
            group.create_task(self._listen(channel))

    async def begin(self, order: PhaseOrder) -> None:
        """Begin a phase at its start, now or in some seconds. The first one starts the run's clock.

        No phase begins after the run was stopped.
        """
        if self._ending.is_set():
            return
        if self._start_ns is None:
            self._start_ns = self._clock.monotonic_ns() + LEAD_NS
        if order.traffic is not None:
            self._scenario, self._due = from_bytes(order.traffic), None
        self._orders.append(order)
        self._profiles.append(profile_of(order))
        for channel in list(self._live.values()):
            start_ns = self._start_ns + channel.clock_offset_ns
            await channel.send(Begin(order=order, start_monotonic_ns=start_ns, routes=self.routes))

    async def steer(self, share: float) -> int:
        """Let the current phase, an adaptive one, grow by this share of its plan; 0 freezes it.

        It takes effect a little later, at the same time in every worker. Returns the level reached by then.
        """
        start_ns = self._orders[-1].phase.start_ns
        at_ns = max(start_ns, self.now_ns() + LEAD_NS)
        before = self.ramp
        after = self._profiles[-1] = before.turned((at_ns - start_ns) / 1e9, share)
        level = after.level_at((at_ns - start_ns) / 1e9)
        stretch = before.share / share if share else None
        await self._broadcast(Steer(at_ns=at_ns, stretch=stretch, level=level))
        return level

    @property
    def ramp(self) -> Adaptive:
        """The profile of the current phase, with its changes so far."""
        profile = self._profiles[-1]
        if not isinstance(profile, Adaptive):
            raise TypeError(f"{profile.describe()}: only an adaptive ramp is steered")
        return profile

    def fail(self, error: SquallError) -> None:
        """Stop the run because of an error in squall or the user's code; the workers' results are kept."""
        self._failed(error)

    def now_ns(self) -> int:
        """The time of the run; 0 before its start."""
        return 0 if self._start_ns is None else max(0, self._clock.monotonic_ns() - self._start_ns)

    async def wait_until(self, at_ns: int) -> bool:
        """Wait for a time of the run. False, and earlier, if the run is stopped or no worker is left."""
        while not self._ending.is_set():
            left_ns = at_ns - self.now_ns()
            if left_ns <= 0:
                return True
            try:
                async with asyncio.timeout(left_ns / 1e9):
                    await self._ending.wait()
            except TimeoutError:
                pass
        return False

    def stop(self, reason: str) -> None:
        """Let all sessions stop sending, drain and close, from now on. Only the first reason counts."""
        if self._stop_ns is None and not self._finished:
            self._stop_ns = self.now_ns()
            self.stopped_by = reason
            self._sink.happened(Event(at_ns=self._stop_ns, kind="stop", text=self._mask(reason)))
            self._ending.set()
            self._stopping.set()

    async def end(self) -> None:
        """No phase follows: wait until every worker has drained and ended, and pass the last reports to the sink.

        A worker that takes longer than its drains and closes may take is killed, and counts as lost.
        """
        self._ending.set()
        if self._stop_ns is None:
            await self._broadcast(End())
        try:
            async with asyncio.timeout(self._end_max_s()):
                while self._live:
                    self._changed.clear()
                    await self._changed.wait()
        except TimeoutError:
            for worker, channel in self._live.items():
                self._log_event("worker_stuck", f"worker {worker} did not end in time and is killed", worker)
                channel.kill()
            while self._live:
                self._changed.clear()
                await self._changed.wait()
        self._finish()

    def kill(self, reason: str) -> None:
        """End every worker at once; the outcome of their outstanding messages is unknown."""
        self.stop(reason)
        self.killed = True
        for channel in self._live.values():
            channel.kill()

    @property
    def lost(self) -> tuple[int, ...]:
        """The workers that died before their last report."""
        return tuple(sorted(self._lost))

    @property
    def pids(self) -> tuple[int, ...]:
        """The processes of the workers that have not ended."""
        return tuple(pid for worker, pid in self._pids.items() if worker in self._live)

    @property
    def workers_left(self) -> int:
        """How many workers have not ended."""
        return len(self._live)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            self._finished = True
            self._ending.set()
            for channel in self._live.values():
                channel.kill()
            for helper in self._helpers:
                helper.cancel()
            if self._group is not None:
                # The error is not raised here: a task group would wrap it, and the caller's own error must pass unchanged.
                await self._group.__aexit__(None, None, None)
        except BaseExceptionGroup as group:
            raise group.exceptions[0] from None
        finally:
            for channel in self._channels:
                await channel.close()

    # --- reports of workers ---

    async def _receive_hello(self, channel: WorkerChannel) -> None:
        """Wait for a worker's answer, and check its identity and version."""
        try:
            async with asyncio.timeout(HELLO_MAX_S):
                hello = await channel.receive()
        except TimeoutError:
            raise FleetError(f"worker {channel.worker} sent nothing for {HELLO_MAX_S:g} s") from None
        if isinstance(hello, Failed):
            raise _error(self._mask(f"worker {channel.worker}: {hello.message}"), hello.exit_code)
        if not isinstance(hello, Hello):
            reason = self._mask(channel.how_it_ended()) or "its first message was not Hello"
            raise FleetError(f"worker {channel.worker} did not start: {reason}")
        if hello.version != PROTOCOL_VERSION:
            raise FleetError(
                f"worker {channel.worker} speaks protocol {hello.version}, this squall {PROTOCOL_VERSION}",
                hint="install the same version of squall on all machines",
            )
        skew_ns = abs(hello.monotonic_ns - channel.clock_offset_ns - self._clock.monotonic_ns())
        if skew_ns > CLOCK_SKEW_MAX_NS:
            raise FleetError(f"worker {channel.worker}: its clock is {skew_ns / 1e9:.0f} s off")
        self.compiled = self.compiled and hello.compiled
        self._pids[channel.worker] = hello.pid

    async def _listen(self, channel: WorkerChannel) -> None:
        """Handle the messages of one worker until it ends."""
        worker = channel.worker
        while True:
            try:
                message = await channel.receive()
            except FleetError as error:
                self._failed(error)
                channel.kill()
                message = None
            match message:
                case Report(snapshot=snapshot):
                    self._quiet_s[worker] = 0
                    self._accounts[worker].add(snapshot)
                    self._emit_intervals(self._merger.add(self._without_secrets(snapshot)))
                case Done(resources_left=count) if self._accounts[worker].final or not self._orders:
                    self.resources_left = _sum(self.resources_left, count)
                    self._emit_intervals(self._merger.gone(worker))
                    return self._remove_worker(worker)
                case Failed(message=text, exit_code=code):
                    self._failed(_error(self._mask(f"worker {worker}: {text}"), code))
                case None:
                    return await self._on_worker_died(channel)
                case Hello() | Done():
                    self._failed(FleetError(f"worker {worker} sent an unexpected {type(message).__name__}"))
                    channel.kill()

    def _without_secrets(self, snapshot: Snapshot) -> Snapshot:
        """A report with the texts of services masked: they may quote secrets that they were sent."""
        if snapshot.users is not None and snapshot.users.problems:
            problems = [replace(each, text=self._mask(each.text)) for each in snapshot.users.problems]
            snapshot = replace(snapshot, users=replace(snapshot.users, problems=problems))
        if not any(cell.explanations for cell in snapshot.connections):
            return snapshot
        connections = []
        for cell in snapshot.connections:
            masked = Counter[str]()
            for text, count in cell.explanations.items():
                masked[self._mask(text)] += count
            connections.append(replace(cell, explanations=dict(masked)))
        events = [replace(event, text=self._mask(event.text)) for event in snapshot.events]
        return replace(snapshot, connections=connections, events=events)

    async def _on_worker_died(self, channel: WorkerChannel) -> None:
        """A worker died: account for its messages and connections, and go on without it if the scenario allows that."""
        await channel.close()
        worker = channel.worker
        self.resources_left = None
        if not self._finished:
            reason = self._mask(channel.how_it_ended()) or "its channel ended"
            if not self._orders:
                self._failed(FleetError(f"worker {worker} ended before the run began: {reason}"))
            elif not self._accounts[worker].final:
                self._account_for(worker, reason)
            self._emit_intervals(self._merger.gone(worker))
        self._remove_worker(worker)

    def _account_for(self, worker: int, reason: str) -> None:
        """A worker ended before its last report."""
        now_ns = self._lost[worker] = self.now_ns()
        kind, what = ("killed", "was killed") if self.killed else ("worker_lost", "is lost")
        event = Event(at_ns=now_ns, kind=kind, text=f"worker {worker} {what}: {reason}", worker=worker)
        until_ns = now_ns if self._stop_ns is None else min(now_ns, self._stop_ns)
        account = self._accounts[worker]
        self._add_own(account.lost(event, due_until_ns=until_ns, due=self._due_counts(), orders=self._orders))
        if self._scenario.engine.on_worker_loss == "stop":
            self.stop(f"worker {worker} was lost")

    def _remove_worker(self, worker: int) -> None:
        del self._live[worker]
        if not self._live:
            self._ending.set()
        self._changed.set()

    def _failed(self, error: SquallError) -> None:
        """The first failure stops the run; the other workers' results are kept."""
        self.failure = self.failure or error
        self.stop(error.message)

    # --- timers ---

    async def _watchdog(self) -> None:
        """Kill a worker that no longer reports: a stopped or stuck process keeps its channel open.

        Seconds are counted, not measured, so that a pause of this process does not count against the workers.
        """
        while True:
            await asyncio.sleep(1.0)
            for worker, channel in self._live.items():
                self._quiet_s[worker] += self._start_ns is not None
                if self._quiet_s[worker] == SILENCE_MAX_S:
                    self._log_event(
                        "worker_silent", f"worker {worker} sent nothing for {SILENCE_MAX_S} s", worker
                    )
                    channel.kill()

    async def _forward_stop(self) -> None:
        """Pass a stop on at once, even if nothing waits for it."""
        await self._stopping.wait()
        await self._broadcast(StopSending(reason=self.stopped_by))

    async def _broadcast(self, message: ToWorker) -> None:
        for channel in list(self._live.values()):
            await channel.send(message)

    def _end_max_s(self) -> float:
        return self._scenario.drain_s + self._scenario.target.close_timeout + END_MARGIN_S

    def _finish(self) -> None:
        """Count what lost workers could not send, and pass on all intervals that still wait."""
        self._finished = True
        until_ns = self.now_ns() if self._stop_ns is None else self._stop_ns
        for worker, noticed_ns in self._lost.items():
            missing = self._accounts[worker].not_sent(
                noticed_ns, until_ns, due=self._due_counts(), orders=self._orders
            )
            if missing is not None:
                self._add_own(missing)
        self._emit_intervals(self._merger.finish())

    def _due_counts(self) -> DueCounts:
        if self._due is None:
            self._due = DueCounts(self._scenario, len(self._channels))
        return self._due

    def _add_own(self, snapshot: Snapshot) -> None:
        self._emit_intervals(self._merger.add(snapshot))

    def _emit_intervals(self, intervals: list[Interval]) -> None:
        for interval in intervals:
            self._sink.accept(interval)

    def _log_event(self, kind: str, text: str, worker: int) -> None:
        self._sink.happened(Event(at_ns=self.now_ns(), kind=kind, text=text, worker=worker))

    def _planned(self, at_ns: int) -> int:
        """The planned level at a time."""
        for order, profile in zip(reversed(self._orders), reversed(self._profiles), strict=True):
            if order.phase.start_ns <= at_ns:
                return profile.level_at((at_ns - order.phase.start_ns) / 1e9)
        return 0


def _error(message: str, exit_code: int) -> SquallError:
    """The exception for a worker's exit code; a bug if the code is unknown."""
    return _ERRORS.get(exit_code, SquallError)(message)


def _sum(one: int | None, other: int | None) -> int | None:
    return None if one is None or other is None else one + other
