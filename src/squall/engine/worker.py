"""A worker: one event loop with its share of the sessions, controlled over its channel.

It computes its own steps for each phase, so that the coordinator is not part of the hot path. It reports once a second,
and ends when it is told to and every connection is closed, or when its channel ends.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import os
import resource
from typing import Final, Protocol

from squall.clock import Clock
from squall.engine.connection import OPEN
from squall.engine.messages import (
    PROTOCOL_VERSION,
    Begin,
    Done,
    End,
    Failed,
    FromWorker,
    Hello,
    Report,
    Steer,
    StopSending,
    ToWorker,
    Welcome,
)
from squall.engine.pacer import Pacer
from squall.engine.session import Session
from squall.engine.session_factory import WorkerSetup, make_counters, max_latencies_ns
from squall.engine.session_manager import SessionManager, pause_until
from squall.engine.session_schedule import SessionSchedule
from squall.engine.silence import SilenceWatch
from squall.engine.ticks import now_ns
from squall.engine.timer import FdTimer
from squall.errors import FleetError, SquallError
from squall.faults.client_actions import ClientFaultInjector
from squall.record.snapshots import Snapshot, WorkerSample
from squall.scenario.codec import from_bytes
from squall.scenario.models import Scenario

_SECOND_NS = 1_000_000_000
_TICK_S = 0.1


class WorkerEndpoint(Protocol):
    """The worker's end of its channel."""

    async def receive(self) -> ToWorker | None:
        """The next message; None once the coordinator has ended."""

    def send(self, message: FromWorker) -> None:
        """Send a message; never waits."""


async def run_worker(channel: WorkerEndpoint, clock: Clock, *, alone: bool = False) -> None:
    """Work for a coordinator until it ends the worker, or ends itself. `alone`: this process runs nothing else.

    Raises:
        SquallError: the worker cannot carry out an order; the caller reports it to the coordinator.
    """
    hello = Hello(
        version=PROTOCOL_VERSION,
        pid=os.getpid(),
        monotonic_ns=clock.monotonic_ns(),
        compiled=hasattr(Session, "__pyx_vtable__"),
    )
    channel.send(hello)
    welcome = await channel.receive()
    if welcome is None:
        return
    if not isinstance(welcome, Welcome) or welcome.version != PROTOCOL_VERSION:
        raise FleetError(f"a worker of protocol {PROTOCOL_VERSION} cannot accept {welcome!r:.40}")
    await Worker(channel, welcome, clock, alone=alone).run()


class Worker:
    """The state of one worker; see the module."""

    def __init__(self, channel: WorkerEndpoint, welcome: Welcome, clock: Clock, *, alone: bool) -> None:
        scenario = from_bytes(welcome.scenario)
        self._channel = channel
        self._clock = clock
        self._open_resources = OpenResources() if alone else None
        self._setup = WorkerSetup(scenario, welcome.worker, welcome.workers, welcome.run_number)
        self._counters = make_counters(scenario)
        self._session_schedule = SessionSchedule(
            welcome.worker, welcome.workers, self._setup.visits, scenario.stay_s
        )
        self._failure: BaseException | None = None
        self._finished = asyncio.Event()
        self._ending = False
        self._stopping = False
        self._has_user_failed = False
        self._schedule_changed = asyncio.Event()
        self._reported = 0
        self._loop_lag_ns = 0
        self._ping_cursors: dict[int, float] = {}
        silence_s = self._setup.silence_s
        self._silence = None if silence_s is None else SilenceWatch(silence_s)

    async def run(self) -> None:
        """Wait for the first phase, then run all tasks until the run is over."""
        first = await self._channel.receive()
        if first is None:
            return
        if not isinstance(first, Begin):
            self._channel.send(
                Done(resources_left=0)
            )  # the end came before any phase: there is nothing to report
            return
        self._start_run(first)
        gc.collect()
        gc.freeze()
        gc.disable()  # a full garbage collection over all sessions would stop the pacer for tens of milliseconds
        tasks = [self._listen(), self._follow_schedule(), self._report_each_second(), self._tick()]
        self._connecting = asyncio.ensure_future(self._session_manager.run())
        running = [asyncio.ensure_future(task) for task in tasks] + [self._connecting]
        if self._open_resources is not None:
            self._open_resources.begin(besides=self._connecting)
        try:
            for task in running:
                task.add_done_callback(self._on_task_done)
            await self._finished.wait()
        finally:
            for task in running:
                task.cancel()
            await asyncio.gather(*running, return_exceptions=True)
            await self._setup.users.close(self._session_manager.sessions.values())
            self._timer.close()
            self._setup.connector.close()
            gc.enable()
        if self._failure is not None:
            raise self._failure

    def _on_task_done(self, task: asyncio.Future[None]) -> None:
        if not task.cancelled() and task.exception() is not None:
            self._fail(task.exception())

    def _fail(self, error: BaseException | None) -> None:
        """The first error ends the worker."""
        self._failure = self._failure or error
        self._finished.set()

    def _stop_run(self, error: SquallError) -> None:
        """User code has failed: the coordinator stops the run, and what was measured is kept."""
        if not self._has_user_failed:
            self._has_user_failed = True
            self._channel.send(Failed(message=str(error), exit_code=error.exit_code))

    def _start_run(self, begin: Begin) -> None:
        self._start_ns = begin.start_monotonic_ns
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(self._loop_exception)
        self._pacer = Pacer(
            int(self._setup.scenario.engine.pacing_window * 1e9), self._start_ns, self._arm, self._fail
        )
        # The tasks of users need the event loop after each message.
        may_wait = self._open_resources is not None and not self._setup.users.classes
        reader = self._setup.connector.open(may_wait=may_wait)
        self._setup.users.start(self._counters, self._fail, self._stop_run)
        self._timer = FdTimer(reader, self._pacer.tick)
        self._session_manager = SessionManager(self._setup, self._counters, self._pacer, self._fail)
        self._faults = ClientFaultInjector(self._setup, self._session_manager)
        started_wall_ns = self._clock.wall_ns() - self._clock.monotonic_ns() + self._start_ns
        self._setup.begin(self._start_ns, started_wall_ns, self._session_manager, begin.routes)
        self._begin_phase(begin)

    def _arm(self, at_ns: int) -> None:
        self._timer.arm(at_ns + self._start_ns)

    def _loop_exception(self, _loop: asyncio.AbstractEventLoop, context: dict[str, object]) -> None:
        """Fail the worker on programming errors that asyncio would only log."""
        error = context.get("exception")
        if self._setup.users.handles(error):
            return
        if isinstance(error, SquallError | AssertionError | TypeError | AttributeError | KeyError):
            self._fail(error)

    def _now_ns(self) -> int:
        return int(now_ns() - self._start_ns)

    # --- orders ---

    async def _listen(self) -> None:
        while True:
            message = await self._channel.receive()
            match message:
                case None:
                    self._finished.set()
                    return
                case Begin():
                    self._begin_phase(message)
                case Steer():
                    self._steer(message)
                case StopSending():
                    self._stop()
                case End():
                    self._ending = True
                    self._schedule_changed.set()
                case Welcome():
                    raise FleetError("a worker received a second Welcome")

    def _begin_phase(self, begin: Begin) -> None:
        order = begin.order
        if order.traffic is not None:
            self._switch_traffic(from_bytes(order.traffic), order.phase.start_ns)
        self._counters.begin(order)
        self._setup.checks.begin(
            order.phase.id, order.phase.start_ns, order.check_interval_ns, order.spike_ns
        )
        for number, at_ns in self._session_schedule.begin(order):
            self._session_manager.plan_leave(number, at_ns)
        if order.hold_ns:
            self._faults.begin(order.phase.start_ns, order.hold_ns)
        self._schedule_changed.set()

    def _steer(self, change: Steer) -> None:
        """Slow down or cancel the rest of the current phase, from a given time."""
        for number in self._session_schedule.steer(change):
            self._session_manager.plan_leave(number, self._now_ns())
        self._schedule_changed.set()

    def _switch_traffic(self, scenario: Scenario, from_ns: int) -> None:
        """Use this scenario's traffic from `from_ns`. Only before the first message is sent."""
        self._setup.retune(scenario, self._session_manager)
        self._counters.retune(max_latencies_ns(scenario))
        self._session_manager.discard_closed()
        for session in self._session_manager.sessions.values():
            session.retune(self._setup.contexts[session.context.population], from_ns)
            self._pacer.add_session(session)

    def _stop(self) -> None:
        self._stopping = True
        self._ending = True
        self._session_schedule.clear()
        self._connecting.cancel()
        self._faults.stop()
        self._session_manager.stop()
        self._schedule_changed.set()

    async def _follow_schedule(self) -> None:
        """Start and end sessions at the planned times; at the end drain all, report and finish."""
        while True:
            now = self._now_ns()
            while (step := self._session_schedule.take(now)) is not None:
                if step.what == "come":
                    self._session_manager.want(step.session, step.at_ns, step.leave_ns)
                elif step.what == "rest":
                    self._session_manager.rest(step.session)
                else:
                    self._session_manager.leave(step.session)
            if self._ending and not self._session_schedule.has_moves:
                break
            next_ns = self._session_schedule.next_ns
            pause_s = None if next_ns is None else pause_until(next_ns - now)
            self._schedule_changed.clear()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(pause_s):
                    await self._schedule_changed.wait()
        await self._shut_down()

    async def _shut_down(self) -> None:
        for number in self._session_manager.remaining():
            self._session_manager.leave(number)
        await self._session_manager.emptied()
        self._connecting.cancel()
        left = 0 if self._open_resources is None else await self._open_resources.count()
        self._report(final=True)
        self._channel.send(
            Done(resources_left=None if left is None else max(self._session_manager.held, left))
        )
        self._finished.set()

    # --- timers ---

    async def _tick(self) -> None:
        """Ten times a second: measure the lag of the event loop, and ping the next connections."""
        loop = asyncio.get_running_loop()
        due = loop.time()
        while True:
            due += _TICK_S
            await asyncio.sleep(max(0.0, due - loop.time()))
            late_s = loop.time() - due
            self._loop_lag_ns = max(self._loop_lag_ns, int(late_s * 1e9))
            if late_s > 1.0:
                due = loop.time()
            self._ping()
            if self._silence is not None:
                self._silence.check(self._session_manager.sessions.values(), self._now_ns())

    def _ping(self) -> None:
        """Ping a share of the connections, so that each is pinged once an interval."""
        intervals = [self._setup.ping_interval_s(index) for index in range(len(self._setup.contexts))]
        if not any(intervals):
            return
        open_now = [session for session in self._session_manager.sessions.values() if session.state == OPEN]
        for population, interval_s in enumerate(intervals):
            group = [session for session in open_now if session.context.population == population]
            if not interval_s or not group:
                continue
            cursor = self._ping_cursors.get(population, 0.0)
            until = cursor + len(group) * _TICK_S / interval_s
            for index in range(int(cursor), int(until)):
                group[index % len(group)].ping()
            self._ping_cursors[population] = until

    async def _report_each_second(self) -> None:
        while True:
            next_ns = (self._reported + 1) * _SECOND_NS
            await asyncio.sleep(max(0.0, (next_ns - self._now_ns()) / 1e9))
            while (self._reported + 1) * _SECOND_NS <= self._now_ns():
                self._report(final=False)
            gc.collect(0)
            self._setup.users.collect_garbage(len(self._session_manager.sessions))

    def _report(self, *, final: bool) -> None:
        """Send the changes since the last report."""
        now = self._now_ns()
        messages, connections, endpoints = self._counters.take(now)
        events, dropped = self._session_manager.take_events()
        users = self._setup.users.counters.take(now)
        index = self._reported
        self._reported += 1
        self._channel.send(
            Report(
                snapshot=Snapshot(
                    index=index,
                    at_ns=now,
                    sample=self._sample(now),
                    messages=messages,
                    connections=connections,
                    places=endpoints,
                    events=events,
                    users=users,
                    events_dropped=dropped,
                    final=final,
                    checks=self._setup.checks.take(now, self._session_manager.held),
                    streams=self._setup.worst_streams.all if final else [],
                    seconds=self._setup.sending_failures.take(),
                    late=[] if self._setup.late_messages is None else self._setup.late_messages.take(),
                    changes=self._session_manager.changes.take(),
                    ended=self._session_manager.ended.take(),
                )
            )
        )

    def _sample(self, now: int) -> WorkerSample:
        """The state of this worker itself."""
        contexts = self._setup.contexts
        usage = resource.getrusage(resource.RUSAGE_SELF)
        quietest = max(contexts, key=lambda context: context.silence_ns)
        sample = WorkerSample(
            worker=self._setup.worker,
            held=self._session_manager.held,
            pending=self._session_manager.pending,
            outstanding=self._counters.outstanding + self._setup.users.counters.outstanding,
            blocked=sum(context.queued_total for context in contexts),
            unsent_bytes=self._setup.backlog.unsent,
            started=self._session_manager.started,
            cpu_ns=int((usage.ru_utime + usage.ru_stime) * 1e9),
            rss_bytes=_resident_bytes(),
            loop_lag_max_ns=self._loop_lag_ns,
            silence_ns=quietest.silence_ns,
            silence_start_ns=quietest.silence_start_ns,
            wanted=self._session_schedule.here if self._setup.has_visits else None,
            absent=self._session_manager.downtime.count,
            absent_ns=self._session_manager.downtime.take(now),
        )
        self._loop_lag_ns = 0
        for context in contexts:
            context.silence_ns = 0
        return sample


def _resident_bytes() -> int:
    """The resident memory of this process; 0 if the system does not tell."""
    try:
        with open("/proc/self/statm", encoding="ascii") as statm:
            return int(statm.read().split()[1]) * resource.getpagesize()
    except OSError:
        return 0


_POLLS: Final = 20
_PAUSE_S: Final = 0.05
_FD_DIRECTORY: Final = "/dev/fd"


class OpenResources:
    """What a worker has left open when all of its sessions have ended: descriptors and tasks of its process.

    They are counted before the first connect and after the last close. An event loop closes a descriptor a moment after
    its transport, so the second count waits a little. Only for a process that runs nothing but a worker.
    """

    def __init__(self) -> None:
        self._descriptors: int | None = None
        self._tasks = 0

    def begin(self, *, besides: asyncio.Future[None]) -> None:
        """Begin to count; the task `besides` is expected to have ended by the second count."""
        self._descriptors = _descriptors()
        self._tasks = len(asyncio.all_tasks() - {besides})

    async def count(self) -> int | None:
        """What is left once the number no longer falls; None where the system does not tell."""
        for _ in range(_POLLS):
            descriptors = _descriptors()
            if descriptors is None or self._descriptors is None:
                return None
            left = max(0, descriptors - self._descriptors) + max(0, len(asyncio.all_tasks()) - self._tasks)
            if not left:
                return 0
            await asyncio.sleep(_PAUSE_S)
        return left


def _descriptors() -> int | None:
    """How many descriptors this process has open."""
    try:
        return len(os.listdir(_FD_DIRECTORY))
    except OSError:
        return None
