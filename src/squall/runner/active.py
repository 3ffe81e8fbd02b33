"""One run while it lasts: its workers, its record, and its phases one after another.

The phases come from a plan (`squall.runner.run`) or from a caller (`squall.api`); both use this. On leaving it, for
whatever reason, all workers have ended and the record is closed.

A ramp up lasts until its level is held: at least as long as its profile, at most `settle_s` longer, and no longer than
`STILL_S` without a new connection. A ramp down that leaves connections lasts until the others have drained and closed.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from types import TracebackType
from typing import Final, Self

import msgspec

from squall.clock import Clock
from squall.engine.coordinator import Coordinator
from squall.engine.messages import PhaseOrder
from squall.errors import ExitCode, SquallError, StoreError
from squall.faults.node import NodeFault
from squall.fleet.base import Fleet
from squall.host.cpu_idle import CpuIdleInhibitor
from squall.host.machine import Machine
from squall.host.preflight import is_local
from squall.live.base import LiveView
from squall.metrics.summary import summarise
from squall.metrics.summary_document import Summary
from squall.metrics.totals import Selection, Totals
from squall.record.run import FORMAT_VERSION, Phase, RunHeader
from squall.record.verdicts import CleanupResult, Verdict
from squall.runner.adaptive_ramp import AdaptiveRampController, MonitoringCallback
from squall.runner.environment_info import environment_info, run_number_of, squall_version
from squall.runner.fault_controller import FaultController
from squall.runner.masking import masker
from squall.runner.phase_results import RampAccount
from squall.runner.plan import Plan, PlannedPhase, settle_s
from squall.runner.plan_lines import plan_lines
from squall.runner.ramps import AdaptiveRampRules
from squall.runner.recording import Recording
from squall.runner.reporting import write_all
from squall.runner.stopping import StopSwitch
from squall.runner.watching import Watching, left_at, target_descriptors, waiting_at, waiting_before
from squall.sampling.factory import make_samplers
from squall.sampling.sampler_runner import SamplerRunner
from squall.scenario.codec import redacted, to_bytes
from squall.scenario.models import Scenario
from squall.store.folder import create_run_folder
from squall.store.reader import open_run
from squall.store.writer import RunWriter
from squall.verdict.judge import judge

LEAD_NS: Final = 30_000_000
"""How far ahead a phase without a plan begins, so that every worker has its order in time."""

AHEAD_NS: Final = 150_000_000
"""How long before its start a planned phase is ordered, so that it follows the one before without a gap."""

OUTCOME_REPORTS: Final = 2
"""How many reports, one a second, the result of a held level waits for messages in flight."""
STILL_S: Final = 3.0
"""Seconds without a new connection after which a ramp up no longer waits for its level."""

_INTERVAL_MAX_S: Final = 5.0
"""How long to wait for a report before continuing without it."""

_CLEANUP_CHECKS: Final = 20
_CLEANUP_PAUSE_S: Final = 0.1
"""How often, and how far apart, the target's sockets are checked before connections count as left open."""


@dataclass(frozen=True, kw_only=True)
class RunResult:
    """The result of a finished run: its record, its summary and its exit code."""

    folder: Path
    header: RunHeader
    phases: tuple[Phase, ...]
    summary: Summary
    verdict: Verdict
    error: SquallError | None
    """An error of squall or its environment, besides the verdict; None for none."""

    @property
    def exit_code(self) -> int:
        """The exit code of the run."""
        return self.verdict.exit_code


class ActiveRun:
    """See the module. An async context manager.

    The caller carries out the phases; `command` is the command line with its secrets masked.

    Raises:
        StoreError: the record cannot be created.
        FleetError: the workers cannot be started.
    """

    def __init__(
        self,
        plan: Plan,
        machine: Machine,
        fleet: Fleet,
        clock: Clock,
        *,
        views: Sequence[LiveView] = (),
        switch: StopSwitch | None = None,
        command: str = "",
    ) -> None:
        self.plan = plan
        self._machine = machine
        self._fleet = fleet
        self._clock = clock
        self._views = views
        self._switch = switch or StopSwitch()
        self._command = command
        self.recording = Recording(plan.scenario, views)
        self._stack = AsyncExitStack()
        self._workers = AsyncExitStack()
        self._phase_end_ns = 0
        self._begun = 0
        self.verdict: Verdict | None = None
        """The result; None until the run has finished."""
        self.left = CleanupResult()
        """What the run left open; not measured until it has finished."""
        self.level = 0
        """The planned level that has been reached."""
        self._ramp_controller: AdaptiveRampController | None = None

    async def __aenter__(self) -> Self:
        try:
            await self._open()
        except BaseException:
            await self._close()
            raise
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._close()

    @property
    def totals(self) -> Totals:
        """All reports so far."""
        return self.recording.totals

    @property
    def folder(self) -> Path:
        """The folder of its record."""
        return self._writer.folder

    @property
    def phases(self) -> tuple[Phase, ...]:
        """The phases that have begun."""
        return tuple(self.recording.phases)

    def reached_s(self, phase: Phase) -> float | None:
        """How long after its start a phase reached its last level; None if it never did."""
        at_ns = self.recording.reached_ns.get(phase.id)
        return None if at_ns is None else (at_ns - phase.start_ns) / 1e9

    async def begin(
        self, planned: PlannedPhase, *, open_ended: bool = False, traffic: Scenario | None = None
    ) -> Phase | None:
        """Begin a phase after the present one; at once, if that is over. None if the run is over.

        `traffic` is a scenario with the traffic from now on; allowed only while nothing was sent.
        """
        if self.is_over:
            return None
        start_ns = self._phase_end_ns
        if self._begun:
            start_ns = max(start_ns, self.coordinator.now_ns() + LEAD_NS)
        order = planned.order(self._begun, start_ns)
        if traffic is not None:
            order = self._with_traffic(order, traffic)
        self._begun += 1
        self.level = planned.spec.target
        self._phase_end_ns = start_ns + round(planned.duration_s * 1e9)
        if self._begun == 1:
            await self.faults.begin()
        await self.coordinator.begin(order)
        if self._begun == 1:
            await self._watching.start()
        if order.hold_ns:
            self.faults.hold(order.phase.start_ns, order.hold_ns)
        self._watching.sample_now()
        self.recording.begin_phase(order.phase, None if open_ended else planned.duration_s, planned.stability)
        return order.phase

    async def execute(
        self,
        planned: PlannedPhase,
        *,
        ahead_ns: int = AHEAD_NS,
        traffic: Scenario | None = None,
        callback: MonitoringCallback | None = None,
    ) -> bool:
        """Begin a phase and wait until `ahead_ns` before its end. False if the run ended meanwhile.

        `callback` is called each interval of an adaptive ramp; `ramp_account` raises its exceptions.
        """
        phase = await self.begin(planned, traffic=traffic)
        if phase is None:
            return False
        if planned.rules is not None:
            return await self._control_ramp(phase, planned.rules, callback)
        if planned.kind == "ramp_up" and self.plan.scenario.load.arrivals is None:
            return await self.coordinator.wait_until(self._phase_end_ns) and await self._settle(
                phase.level_end
            )
        if planned.kind == "ramp_down" and phase.level_end > 0:
            return await self.coordinator.wait_until(self._phase_end_ns) and await self._wait_for_closes(
                phase
            )
        if planned.kind == "sustained" and self.plan.scenario.load.end_on_recovery:
            await self._wait_for_recovery()
        return await self.coordinator.wait_until(self._phase_end_ns - ahead_ns)

    async def break_nodes(self, fault: NodeFault) -> None:
        """Begin a fault of nodes now, and judge it as if it had been planned.

        Raises:
            EnvironmentFailure: a node is not up.
        """
        scenario = self.plan.scenario
        scenario = scenario.model_copy(update={"faults": (*scenario.faults, fault)})
        await self.faults.add(fault, scenario)
        self.plan = replace(self.plan, scenario=scenario)

    def ramp_account(self) -> RampAccount:
        """What slowed or froze the last adaptive ramp. Raises `UserCodeError`: its callback raised."""
        if self._ramp_controller is None:
            return RampAccount()
        if self._ramp_controller.failure is not None:
            raise self._ramp_controller.failure
        return self._ramp_controller.account

    async def reported(self, at_ns: int) -> None:
        """Wait until the totals include all reports up to a time of the run, for a limited time."""
        while self.totals.last_at_ns < at_ns and not self.is_over:
            if not await self.recording.next_interval(_INTERVAL_MAX_S):
                return

    async def outcomes_known(self, phase: Phase) -> None:
        """Wait briefly for the outcomes of messages in flight at the end of a phase, and until all its checks are
        complete.
        """
        selection = Selection(phases=frozenset((phase.id,)))
        for _ in range(OUTCOME_REPORTS):
            if self.is_over or self.totals.messages(selection).unsettled == 0:
                break
            await self.reported(self.totals.last_at_ns + 1)
        while not self.is_over and not self.recording.has_checked(phase):
            await self.reported(self.totals.last_at_ns + 1)

    def now_ns(self) -> int:
        """The time of the run."""
        return self.coordinator.now_ns()

    async def finish(self) -> RunResult:
        """Drain and close, wait until every worker has ended, check what is left open, judge, and close the record."""
        await self.coordinator.wait_until(self._phase_end_ns)
        self._watching.sample_now()
        await self.coordinator.end()
        await self.faults.heal()
        end_ns = self.coordinator.now_ns()
        self.recording.end_phase(end_ns)
        await self._watching.aclose()
        self.recording.finish()
        self.left = await self._check_cleanup()
        reconciliation = await self.faults.reconciled(self.totals)
        if reconciliation is not None:
            self.recording.reconciled(reconciliation)
        verdict = self._judge()
        try:
            self._writer.finish(verdict)
        except StoreError as error:
            self.recording.failure = self.recording.failure or error
            verdict = self._judge()
        summary = summarise(self.header, self.phases, self.totals, verdict)
        try:
            self._write_reports(summary)
        except StoreError as error:
            self.recording.failure = self.recording.failure or error
            verdict = self._judge()
            summary = summarise(self.header, self.phases, self.totals, verdict)
        self.verdict = verdict
        for view in self._views:
            view.concluded(verdict)
        return RunResult(
            folder=self._writer.folder,
            header=self.header,
            phases=self.phases,
            summary=summary,
            verdict=verdict,
            error=self.coordinator.failure or self.recording.failure or self.faults.failure,
        )

    def _write_reports(self, summary: Summary) -> None:
        outputs = self.plan.scenario.outputs
        folder = self._writer.folder
        write_all(
            open_run(folder),
            summary,
            folder,
            csv=outputs.csv,
            markdown=outputs.markdown,
            html=outputs.html,
            junit=outputs.junit,
        )

    # --- setting up and tearing down ---

    async def _open(self) -> None:
        scenario = self.plan.scenario
        wall_ns = self._clock.wall_ns()
        run_number = run_number_of(wall_ns, os.getpid())
        self._before = waiting_before(self._local_ports())
        self._descriptors_before = await self._descriptors()
        awake = self._stack.enter_context(CpuIdleInhibitor(wanted=scenario.engine.keep_awake))
        channels = await self._fleet.start()
        mask = masker(scenario, with_rows=True)
        coordinator = Coordinator(scenario, channels, self.recording, self._clock, run_number, mask)
        self.coordinator = await self._workers.enter_async_context(coordinator)
        await self.coordinator.start()
        folder = create_run_folder(scenario.outputs.out, scenario.name, wall_ns)
        self.header = self._header(folder, wall_ns, run_number, workers=len(channels), cpu_idle=awake.words)
        faults = FaultController(scenario, folder, coordinator, self.recording.happened, self._clock)
        self.faults = await self._workers.enter_async_context(faults)
        coordinator.routes = faults.routes
        self._writer = self._stack.enter_context(RunWriter(folder, self.header))
        self.recording.open(self._writer)
        for view in self._views:
            view.begin_run(self.header, folder, self.totals)
        self._watching = self._watch(scenario)
        self._stack.push_async_callback(self._watching.aclose)
        self.recording.stop = self.coordinator.stop
        self._switch.bind(self.coordinator.stop, self.coordinator.kill)
        self._stack.callback(self._switch.release)

    def _watch(self, scenario: Scenario) -> Watching:
        """The samplers of the watched machines; those that hold resources are closed by it."""
        coordinator = self.coordinator
        ports = [each.port for each in self.plan.demand.destinations]
        here = self._before is not None
        samplers = make_samplers(scenario.watch, lambda: coordinator.pids, ports, here=here)
        return Watching(
            [
                SamplerRunner(each, lambda: (coordinator.now_ns(), self._clock.monotonic_ns()))
                for each in samplers
            ],
            interval_s=scenario.watch.interval,
            timeout_s=scenario.watch.timeout,
            sampled=self.recording.sampled,
        )

    async def _close(self) -> None:
        try:
            await self._workers.aclose()
        finally:
            await self._stack.aclose()
            for view in self._views:
                view.finish()

    def _header(
        self, folder: Path, wall_ns: int, run_number: int, *, workers: int, cpu_idle: str
    ) -> RunHeader:
        scenario = self.plan.scenario
        return RunHeader(
            format_version=FORMAT_VERSION,
            run_id=f"{folder.name}-{run_number:08x}",
            name=scenario.name,
            squall_version=squall_version(),
            started_wall_ns=wall_ns,
            seed=scenario.seed,
            run_number=run_number,
            scenario=redacted(scenario),
            populations=list(self.totals.populations),
            types=[list(names) for names in self.totals.types],
            plan=plan_lines(self.plan),
            environment=environment_info(self._machine, workers, cpu_idle),
            command=self._command,
        )

    # --- phases ---

    def _with_traffic(self, order: PhaseOrder, scenario: Scenario) -> PhaseOrder:
        """The order with the new traffic; header and plan are updated, too."""
        types = [[each.name for each in population.traffic.types] for population in scenario.populations]
        self.plan = replace(self.plan, scenario=scenario)
        self.header = msgspec.structs.replace(self.header, types=types)
        phase = msgspec.structs.replace(order.phase, types=types)
        return msgspec.structs.replace(order, phase=phase, traffic=to_bytes(scenario))

    async def _control_ramp(
        self, phase: Phase, rules: AdaptiveRampRules, callback: MonitoringCallback | None
    ) -> bool:
        """An adaptive ramp, until its level is reached or frozen. False if the run ended meanwhile."""
        controller = self._ramp_controller = AdaptiveRampController(
            self.coordinator, self.recording, phase, rules, self.reported, callback
        )

        async def settle() -> None:
            self._phase_end_ns = min(controller.end_ns, self.coordinator.now_ns())
            if controller.freeze is not None:
                self.level = controller.freeze.level
            await self._settle(self.level)

        await controller.execute(settle)
        return not self.is_over

    async def _settle(self, level: int) -> bool:
        """Wait, for a limited time, until the level of a ramp up is held. False if the run ended meanwhile."""
        coordinator = self.coordinator
        planned_end_ns = self._phase_end_ns
        latest_ns = planned_end_ns + round(settle_s(self.plan.scenario.target) * 1e9)
        established, still_since_ns = self._established, coordinator.now_ns()
        while not self.is_over:
            if self.totals.last_at_ns >= planned_end_ns and self.recording.is_reached(level):
                break
            now_ns = coordinator.now_ns()
            if self._established > established:
                established, still_since_ns = self._established, now_ns
            if now_ns >= latest_ns or now_ns - still_since_ns >= STILL_S * 1e9:
                break
            await self.recording.next_interval(1.0)
        self._phase_end_ns = max(planned_end_ns, coordinator.now_ns())
        return not self.is_over

    async def _wait_for_recovery(self) -> None:
        """End the phase early, once service is back after the last fault of nodes."""
        while not self.is_over and self.coordinator.now_ns() < self._phase_end_ns - AHEAD_NS:
            if self.recording.is_recovered:
                self._phase_end_ns = self.coordinator.now_ns() + AHEAD_NS
                break
            await self.recording.next_interval(1.0)

    async def _wait_for_closes(self, phase: Phase) -> bool:
        """Wait, for a limited time, until the sessions that leave have drained and closed. False if the run ended."""
        planned_end_ns = self._phase_end_ns
        scenario = self.plan.scenario
        latest_ns = planned_end_ns + round((scenario.drain_s + scenario.target.close_timeout) * 1e9)
        while not self.is_over and self.coordinator.now_ns() < latest_ns:
            held = self.totals.level().last
            if held is not None and self.totals.last_at_ns >= planned_end_ns and held <= phase.level_end:
                break
            await self.recording.next_interval(1.0)
        self._phase_end_ns = max(planned_end_ns, self.coordinator.now_ns())
        return not self.is_over

    @property
    def _established(self) -> int:
        return self.totals.connections().established

    @property
    def is_over(self) -> bool:
        """Whether the run was stopped, or no worker is left."""
        return bool(self.coordinator.stopped_by) or self.coordinator.workers_left == 0

    # --- the end ---

    async def _check_cleanup(self) -> CleanupResult:
        """Wait until every worker has ended; returns what the run left open."""
        by_workers = self.coordinator.resources_left
        await self._workers.aclose()
        for _ in range(_CLEANUP_CHECKS):
            left = await self._left_at_target()
            if not left:
                break
            await asyncio.sleep(_CLEANUP_PAUSE_S)
        return CleanupResult(at_squall=by_workers, at_target=left)

    async def _left_at_target(self) -> int | None:
        """From the socket table if the target listens on this machine, else from its metrics; None without either."""
        if self._before is not None:
            return left_at(self._before, waiting_at(self._local_ports()))
        before, after = self._descriptors_before, await self._descriptors()
        return None if before is None or after is None else max(0, after - before)

    async def _descriptors(self) -> int | None:
        """The open descriptors of a target that the socket table does not show, if its metrics have them."""
        if self._before is not None:
            return None
        return await target_descriptors(self.plan.scenario.watch, lambda: (0, self._clock.monotonic_ns()))

    def _local_ports(self) -> list[int]:
        """The ports of the target, if all of it is on this machine; else none."""
        destinations = self.plan.demand.destinations
        if not all(is_local(each.host, self._machine) for each in destinations):
            return []
        return [each.port for each in destinations]

    def _judge(self) -> Verdict:
        run_errors = set()
        if self._switch.times:
            run_errors.add(ExitCode.INTERRUPTED)
        for failure in (self.recording.failure, self.faults.failure):
            if failure is not None:
                run_errors.add(failure.exit_code)
        if self.coordinator.failure is not None:
            run_errors.add(self.coordinator.failure.exit_code)
        return judge(
            self.plan.scenario,
            self.totals,
            run_errors=run_errors,
            stopped_by=self.coordinator.stopped_by,
            aborted=self.recording.aborted,
            left=self.left,
        )
