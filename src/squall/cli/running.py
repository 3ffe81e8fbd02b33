"""`squall run`, `echo` and `connect`: from a scenario to the run, and from its result to the exit code.

Progress and warnings go to standard error, the summary to standard output; with `--progress json` standard output has
the JSON lines and no summary, which is in the run folder. Once a run has begun, an error of the output does not change
the exit code.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import uvloop

from squall._native import reason_for_sources
from squall.cli.history import show_report
from squall.cli.loading import Settings, load_arguments
from squall.cli.state import State
from squall.errors import EnvironmentFailure, StoreError
from squall.host.machine import this_machine
from squall.host.preflight import warnings
from squall.live.base import LiveView
from squall.live.choose import view_for
from squall.live.endpoints import http_views
from squall.live.snapshot import Title
from squall.runner.active import RunResult
from squall.runner.plan import make_plan
from squall.runner.reporting import HTML_FILE
from squall.runner.run import run_scenario
from squall.runner.stopping import StopSwitch, stopped_by_signals
from squall.runner.stored_runs import read_run, with_timeline
from squall.scenario.models import Scenario
from squall.scenario.urls import public_url
from squall.store.baseline import add_to_baseline, prepare_baseline
from squall.store.reader import open_run
from squall.units import counted, format_duration
from squall.verdict.unmeasured import unmeasured

_SERVED = {"web": "live page", "prometheus": "metrics"}
"""The line for each address that is served."""


def execute(
    state: State,
    file: str | None,
    flags: Mapping[str, Any],
    baseline: Path | None = None,
    *,
    fixed: Settings,
    instead: Settings,
) -> int:
    """Carry out a run and print the result; returns the exit code.

    The run is added to the file `baseline`. The other arguments are those of `load_arguments`.

    Raises:
        SquallError: it could not start, or the baseline could not be written.
    """
    scenario = load_arguments(state, file, flags, fixed=fixed, instead=instead).scenario
    if baseline is not None:
        prepare_baseline(state.cwd / baseline)
    for doubt in warnings_before(scenario):
        state.tell(f"warning: {doubt}")
    view = view_of(state, scenario)
    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            result = runner.run(_run(state, scenario, view))
    finally:
        view.finish()  # if the run did not begin, nothing else closes them
    if baseline is not None:
        _save_baseline(state, baseline, result.folder)
    return result.exit_code


def _save_baseline(state: State, file: Path, folder: Path) -> None:
    run = read_run(folder)
    if run.problem:
        state.tell(f"warning: the run was not added to the baseline: {run.problem}")
        return
    runs = add_to_baseline(state.cwd / file, with_timeline(run))
    state.tell(f"baseline: {file} has {counted(runs, 'run')}")


def view_of(state: State, scenario: Scenario) -> LiveView:
    """The live output of a run on the command line."""
    title = Title(scenario.name, ", ".join(map(public_url, scenario.target.url)))
    return view_for(
        scenario.outputs.progress,
        state.stderr,
        title,
        is_terminal=state.is_terminal,
        is_dumb=state.is_dumb,
        results=state.stdout,
    )


async def _run(state: State, scenario: Scenario, view: LiveView) -> RunResult:
    async with watched(state, scenario) as (others, switch):
        result = await run_scenario(scenario, views=[view, *others], switch=switch, command=state.command)
        with contextlib.suppress(BrokenPipeError, EnvironmentFailure):
            show_run(state, scenario, result)
    return result


@asynccontextmanager
async def watched(state: State, scenario: Scenario) -> AsyncIterator[tuple[Sequence[LiveView], StopSwitch]]:
    """The views that are served while the block runs, and `outputs.linger` longer; and the switch that signals throw."""
    switch, outputs = StopSwitch(), scenario.outputs
    async with http_views(scenario.name, outputs) as served:
        for setting, url in served.urls.items():
            state.tell(f"{_SERVED[setting]}: {url}")
        with stopped_by_signals(switch):
            yield served.views, switch
            if served.urls and outputs.linger and not switch.times:
                left = f"for {format_duration(outputs.linger)}, or until Ctrl-C"
                state.tell(f"still served {left}: {', '.join(served.urls.values())}")
                await switch.wait(outputs.linger)


def warnings_before(scenario: Scenario) -> list[str]:
    """Warnings before the run."""
    machine = this_machine(scenario.target.source_addresses)
    demand = make_plan(scenario, machine).demand
    lines = [*unmeasured(scenario), *warnings(demand, machine)]
    if reason := reason_for_sources():
        lines.append(f"the hot path runs from its Python sources, several times slower: {reason}")
    if not scenario.target.tls.verify:
        lines.append("certificates are not verified")
    return lines


def show_run(state: State, scenario: Scenario, result: RunResult) -> None:
    """The report, the run folder, and errors besides the verdict; with JSON lines only the errors."""
    if result.error is not None:
        state.complain(result.error.message, result.error.hint)
    if scenario.outputs.progress == "json":
        return
    try:
        record = open_run(result.folder)
    except StoreError as error:
        state.complain(error.message, error.hint)
    else:
        show_report(state, record, result.summary)
    state.say(f"\nrun folder: {result.folder}")
    if (page := result.folder / HTML_FILE).exists():
        state.say(f"report: {page}")
