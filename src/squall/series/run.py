"""Runs a packaged test: its steps one after another, each a run of its own, in one folder.

    runs/20260131-142530-ordering-3f9a/
        1-sequential/ …     the run folder of each step
        ordering.json, ordering.md, ordering-report.html, charts/

Steps run **one after another**, because each would otherwise be measured under the load of the others. Every run has
new workers and connections, and the service gets a pause between two runs. A failed step does not end the series;
Ctrl-C, a bug or a full disk does, and the remaining steps are listed as left out. The result is written after each
step, so a series that was killed still has a result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, Generic, TypeVar

import msgspec

from squall.clock import RealClock
from squall.errors import ExitCode, PlanError, strongest
from squall.fleet.base import Fleet
from squall.host.machine import this_machine
from squall.host.preflight import check
from squall.live.base import LiveView
from squall.runner.active import RunResult
from squall.runner.plan import make_plan
from squall.runner.run import run_scenario
from squall.runner.stopping import StopSwitch
from squall.scenario.draft import Override
from squall.scenario.loader import load_scenario
from squall.scenario.models import Scenario
from squall.series.base import FinishedStep, R, S, Series, Step, StepResult, Target
from squall.series.stored import write_result
from squall.store.folder import create_run_folder

T = TypeVar("T")

_ENDS: Final = frozenset((ExitCode.BUG, ExitCode.INTERRUPTED, ExitCode.ENVIRONMENT, ExitCode.CANNOT_CARRY))
"""The errors of a run that end the series."""


async def run_test(
    series: Series[T, S, R],
    url: str | Sequence[str] | None,
    *,
    scenario: Scenario | str | Path | Mapping[str, Any] | None,
    out: str | Path | None,
    fleet: Callable[[], Fleet] | None,
    settings: Mapping[str, Any],
) -> R:
    """Run a test for the Python API.

    Args:
        series: the test.
        url: the entry point, or several; without it and without a scenario, the bundled service is started.
        scenario: a scenario, or a file with one, for everything that the test leaves open.
        out: the folder of the test; by default a new one under runs/.
        fleet: creates the fleet of workers for a run; by default they are processes of this host.
        settings: any other scenario setting (`seed=7`, `watch={"target": [{"pid": 7}]}`).

    Raises:
        SquallError: it could not start: a mistake in the settings, or a machine that is too small.
    """
    chosen = series.common() | dict(settings)
    if url is not None:
        chosen["target.url"] = url if isinstance(url, str) else list(url)
    bundled = url is None and scenario is None and "target" not in settings
    async with series.service(bundled=bundled) as of_service:
        overrides = {path: Override(value, "code") for path, value in (of_service | chosen).items()}
        base = load_scenario({} if scenario is None else scenario, overrides=overrides).scenario
        given = None if out is None else str(out)
        return await run_steps(series, base, bundled=bundled, out=given, fleet=fleet, command="Python API")


async def run_steps(
    series: Series[T, S, R],
    base: Scenario,
    *,
    bundled: bool = False,
    out: str | None = None,
    switch: StopSwitch | None = None,
    planned: Callable[[Sequence[Scenario]], None] = lambda _scenarios: None,
    views: Callable[[Scenario], Sequence[LiveView]] = lambda _scenario: (),
    finished: Callable[[Scenario, StepResult, RunResult], None] = lambda _scenario, _result, _run: None,
    fleet: Callable[[], Fleet] | None = None,
    command: str = "",
) -> R:
    """Run the steps of a test and judge them.

    Args:
        series: the test.
        base: the target and the other settings that all steps share.
        bundled: whether the target is the bundled service.
        out: the folder of the series; by default a new one under runs/.
        switch: lets the caller end the series.
        planned: called with the scenarios of all steps before the first one starts.
        views: show each run while it lasts.
        finished: called after each step.
        fleet: creates the fleet of workers; by default they are processes of this host.
        command: the command line with its secrets masked; kept in the records.

    Raises:
        SquallError: it could not start; no step is started if this machine is too small for one of them.
    """
    target, switch = Target(base, bundled), switch or StopSwitch()
    series = series.fitted(target)
    account = _Progress(series, _planned(series, target, planned), target, switch, out)
    for number, step in enumerate(account.steps(), 1):
        if not series.is_one_run:
            write_result(series, account.result())
            if number > 1:
                await switch.wait(series.settle_s)
            if switch.times:
                break
        async with series.surroundings(step, target) as found:
            whole = replace(step, settings={**step.settings, **found})
            scenario = scenario_of(series, base, whole, account.folder_of(number, step), bundled=bundled)
            run = await run_scenario(
                scenario,
                views=views(scenario),
                switch=switch,
                command=command,
                fleet=None if fleet is None else fleet(),
            )
        finished(scenario, account.take(step, scenario, run), run)
        if run.exit_code in _ENDS:
            break
    result = account.result()
    write_result(series, result, whole=True, html=base.outputs.html)
    return result


def _planned(
    series: Series[T, S, R], target: Target, planned: Callable[[Sequence[Scenario]], None]
) -> tuple[Step[T], ...]:
    """The steps of a test, after checking that all of them can run.

    Raises: ScenarioError, PlanError, PreflightError: one cannot run.
    """
    base, most = target.scenario, series.populations_max
    if most is not None and len(base.populations) > most:
        raise PlanError(f"{len(base.populations)} populations: {series.called} has one")
    steps = tuple(series.steps(target))
    _refuse(series, base, steps)
    machine = this_machine(base.target.source_addresses)
    scenarios = [scenario_of(series, base, step, bundled=target.bundled) for step in steps]
    for scenario in scenarios:
        check(make_plan(scenario, machine).demand, machine)
    planned(scenarios)
    return steps


class _Progress(Generic[T, S, R]):
    """The results so far. Creates the folder of a series; a test of a single run uses the run folder."""

    def __init__(
        self,
        series: Series[T, S, R],
        steps: Sequence[Step[T]],
        target: Target,
        switch: StopSwitch,
        out: str | None,
    ) -> None:
        self._series, self._steps, self._target, self._switch = series, steps, target, switch
        self._clock = RealClock()
        self._wall_ns, self._start_ns = self._clock.wall_ns(), self._clock.monotonic_ns()
        self._results: list[S] = []
        self._peak = 0
        self._folder = None if out is None else Path(out)
        if not series.is_one_run:
            self._folder = create_run_folder(out, series.name, self._wall_ns)

    def steps(self) -> Iterator[Step[T]]:
        """Each step, chosen once the one before it has a result."""
        while remaining := self._remaining():
            yield remaining[0]

    def _remaining(self) -> Sequence[Step[T]]:
        return self._series.remaining(self._steps, self._results, self._target)

    def folder_of(self, number: int, step: Step[T]) -> Path | None:
        """The run folder of a step; None if the run chooses its own."""
        if self._series.is_one_run or self._folder is None:
            return self._folder
        return self._folder / self._series.run_folder.format(number=number, key=step.key)

    def take(self, step: Step[T], scenario: Scenario, run: RunResult) -> S:
        """Add the result of a step's run, and return it."""
        finished = FinishedStep(
            requested=step.requested, scenario=scenario, summary=run.summary, folder=run.folder
        )
        result = self._series.judge_step(finished)
        if not self._series.is_one_run:
            result = msgspec.structs.replace(result, folder=run.folder.name)
        self._results.append(result)
        self._peak = max(self._peak, run.summary.connections.peak or 0)
        return self._results[-1]

    def result(self) -> R:
        """The result, with steps that have not run yet listed as left out."""
        if self._series.is_one_run:
            return self._results[0]  # type: ignore[return-value]  # that of the one run is that of the test
        left_out = [step.name or step.key for step in self._remaining()]
        document = self._series.combine(self._results, left_out, str(self._folder))
        codes = {ExitCode(document.exit_code), *([ExitCode.INTERRUPTED] if self._switch.times else [])}
        return msgspec.structs.replace(
            document,
            exit_code=int(strongest(codes)),
            started_wall_ns=self._wall_ns,
            duration_s=(self._clock.monotonic_ns() - self._start_ns) / 1e9,
            connections_peak=self._peak,
        )


def scenario_of(
    series: Series[T, S, R],
    base: Scenario,
    step: Step[T],
    folder: Path | None = None,
    *,
    bundled: bool = False,
) -> Scenario:
    """The scenario of a step: its own settings on top of those that the test shares.

    Raises:
        ScenarioError: the settings are invalid.
    """
    chosen = dict(step.settings)
    if not series.is_one_run:
        chosen["name"] = f"{series.name}-{step.key}"
    if step.thresholds:
        chosen["thresholds"] = [*(each.model_dump() for each in base.thresholds), *step.thresholds]
    if bundled and step.path:
        chosen["target.url"] = [f"{url.rstrip('/')}/{step.path}" for url in base.target.url]
    if folder is not None:
        chosen["outputs.out"] = str(folder)
    return varied(base, chosen, f"the {series.step}")


def varied(base: Scenario, settings: Mapping[str, Any], source: str) -> Scenario:
    """A scenario with some settings changed; `source` names who changed them in error messages.

    Raises:
        ScenarioError: the settings are invalid.
    """
    overrides = {path: Override(value, source) for path, value in settings.items()}
    return load_scenario(base, overrides=overrides).scenario


def _refuse(series: Series[T, S, R], base: Scenario, steps: Sequence[Step[T]]) -> None:
    """Reject settings that the test would ignore. Raises `PlanError`: a value is invalid."""
    if not series.is_strict:
        return
    decided = {"name", *(path for step in steps for path in step.settings)}
    for path, why in series.refusals().items():
        group, _, name = path.partition(".")
        owners = [each.traffic for each in base.populations] if group == "traffic" else [getattr(base, group)]
        if path not in decided and any(getattr(owner, name) for owner in owners):
            raise PlanError(f"{path}: {series.called} takes none: {why}")
