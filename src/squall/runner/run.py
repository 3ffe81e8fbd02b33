"""Carries out a planned run: from the scenario to the verdict."""

from __future__ import annotations

from collections.abc import Sequence

from squall.clock import Clock, RealClock
from squall.fleet.base import Fleet
from squall.fleet.local import LocalFleet
from squall.host.machine import this_machine
from squall.host.preflight import check
from squall.live.base import LiveView
from squall.runner.active import ActiveRun, RunResult
from squall.runner.plan import Plan, make_plan, phases_after
from squall.runner.stopping import StopSwitch
from squall.scenario.models import Scenario

NOTHING_CONNECTED = "no connection could be established"
"""Why a run is stopped if no connection was established in the whole ramp up."""


async def run_scenario(
    scenario: Scenario,
    *,
    views: Sequence[LiveView] = (),
    switch: StopSwitch | None = None,
    command: str = "",
    fleet: Fleet | None = None,
    clock: Clock | None = None,
) -> RunResult:
    """Plan, check, ramp up, hold, ramp down, audit, judge and report.

    `switch` lets the caller end the run. `command` is the command line with its secrets masked, for the record. By
    default the workers are processes of this host.

    Raises:
        PlanError: the settings contradict each other.
        PreflightError: this machine is too small.
        StoreError: the run folder cannot be created.
        FleetError: the workers cannot be started.
    """
    machine = this_machine(scenario.target.source_addresses)
    plan = make_plan(scenario, machine)
    check(plan.demand, machine)
    workers = fleet or LocalFleet(plan.workers)
    async with ActiveRun(
        plan, machine, workers, clock or RealClock(), views=views, switch=switch, command=command
    ) as run:
        await _follow(plan, run)
        return await run.finish()


async def _follow(plan: Plan, run: ActiveRun) -> None:
    """Carry out the phases, one after another, until the run is over."""
    ramp_up, *rest = plan.phases
    if not plan.scenario.load.keep_trying:
        run.recording.stops_if_unreachable = True
    if not await run.execute(ramp_up):
        return
    connections = run.totals.connections()
    none_connected = connections.attempted and not connections.established
    if none_connected and not plan.scenario.load.keep_trying:
        run.coordinator.stop(NOTHING_CONNECTED)
        return
    if run.level != ramp_up.spec.target:
        rest = list(phases_after(plan.scenario, run.level))
    for planned in rest:
        if not await run.execute(planned):
            return
