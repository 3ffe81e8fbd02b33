"""`squall compare`: its arguments. Unlike the other packaged tests it has two sides, and may need no run at all."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from squall.cli.flags import flag_values, parameter_of, with_flags
from squall.cli.help import Command
from squall.cli.series import Progress, arguments_of, refuse_flags, show_result
from squall.cli.state import State
from squall.errors import PlanError
from squall.metrics.key_figures import load_settings
from squall.series.catalogue import SERIES
from squall.series.compare import CompareSeries, ComparisonResult, write_for_ci
from squall.series.compare_sides import sides_of
from squall.statistics.formatting import duration
from squall.units import counted
from squall.verdict.comparison import RUNS_APART_MIN, RUNS_IN_TURNS_MIN, differences, usable

if TYPE_CHECKING:
    from squall.live.base import LiveView
    from squall.scenario.models import Scenario

_USAGE: Final = "squall compare NEW --against OLD, or squall compare --baseline FILE"

New = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="NEW", help="a URL, run folders, or a folder of runs; with --baseline by default the last run"
    ),
]
Old = Annotated[list[str] | None, typer.Option(metavar="OLD", help="a URL, run folders, or a folder of runs")]
Baseline = Annotated[
    list[str] | None, typer.Option(metavar="FILE", help="file of --save-baseline, instead of --against")
]
File = Annotated[
    str | None, typer.Option(metavar="FILE", help="scenario to run; the URLs replace its target")
]
Root = Annotated[Path, typer.Option(metavar="DIR", help="folder in which runs are looked up by name")]


class _TwoSided(Command):
    """Gives `--against` all values up to the next flag. Otherwise `--against old-*` would put old runs into NEW."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        spread: list[str] = []
        is_old = False
        for argument in args:
            if argument.startswith("-"):
                is_old = argument.partition("=")[0] == "--against"
            elif is_old and spread[-1] != "--against":
                spread.append("--against")
            spread.append(argument)
        return super().parse_args(ctx, spread)


class _Numbered(Progress):
    """Numbers the runs, which otherwise all look alike."""

    _done = _total = 0

    def planned(self, scenarios: Sequence[Scenario]) -> None:
        self._total = len(scenarios)
        self._state.tell(
            f"{counted(self._total, 'run')} of {duration(scenarios[0].load.hold)} each, plus ramps and pauses"
        )

    def views(self, scenario: Scenario) -> list[LiveView]:
        self._done += 1
        self._state.tell(f"run {self._done} of {self._total}")
        return super().views(scenario)


def compare_command(
    state_of: Callable[[typer.Context], State], quick: Mapping[str, str], *, rich_help_panel: str
) -> Any:
    """The command. `quick` has the settings of `squall echo`, which apply without a scenario."""

    def compare(
        ctx: typer.Context,
        new: New = None,
        *,
        against: Old = None,
        baseline: Baseline = None,
        scenario: File = None,
        root: Root = Path("runs"),
        **given: Any,
    ) -> None:
        state = state_of(ctx)
        if bool(against) == bool(baseline):
            raise PlanError("give either --against or --baseline", hint=_USAGE)
        if against and not new:
            raise PlanError("NEW is missing; it comes before --against", hint=_USAGE)
        arguments = arguments_of(CompareSeries, given)
        refuse_flags(CompareSeries, given)
        old = against or [str(state.cwd / each) for each in baseline or ()]
        test = CompareSeries.requested("full", **sides_of(new or "last", old, state.cwd, root), **arguments)
        if test.urls:
            raise typer.Exit(_with_runs(state, test, scenario, given, {} if scenario else quick).exit_code)
        unused = [f"--{name}" for name in arguments if name != "tolerance"] + ["--scenario"] * bool(scenario)
        raise typer.Exit(_of_stored(state, test, given, unused).exit_code)

    compare.__doc__ = f"{SERIES['compare']}\n\n    {CompareSeries.command.about}"
    own = [parameter_of(flag, help=flag.about, show_default=flag.default) for flag in CompareSeries.flags()]
    alone = typer.Typer(add_completion=False, rich_markup_mode=None)
    register = alone.command(
        cls=_TwoSided, rich_help_panel=rich_help_panel, epilog=CompareSeries.command.example
    )
    register(with_flags(defaults=quick, without=CompareSeries.refusals(), before=own)(compare))
    return typer.main.get_command(alone)


def _of_stored(
    state: State, test: CompareSeries, given: Mapping[str, Any], unused: list[str]
) -> ComparisonResult:
    flags = {flag.name: value for flag, value in flag_values(given)}
    for name in (*unused, *flags):
        if name not in ("--out", "--junit", "--html"):
            raise typer.BadParameter("both sides are stored, so nothing is run", param_hint=name)
    out, junit = (str(state.cwd / flags[name]) if name in flags else None for name in ("--out", "--junit"))
    result = test.of_stored(out, html=flags.get("--html", True))
    show_result(state, test, result)
    write_for_ci(result, junit)
    return result


def _with_runs(
    state: State, test: CompareSeries, file: str | None, given: Mapping[str, Any], quick: Mapping[str, str]
) -> ComparisonResult:
    import asyncio

    import uvloop

    from squall.cli.loading import load_arguments
    from squall.runner.stopping import StopSwitch, stopped_by_signals
    from squall.series.run import run_steps

    fixed = {"target.url": (list(test.new.urls or test.old.urls), "argument URL")}
    instead = {path: (value, "command compare") for path, value in quick.items()}
    base = load_arguments(state, file, given, fixed=fixed, instead=instead).scenario
    for doubt in _doubts(test, base):
        state.tell(f"warning: the verdict will be unknown: {doubt}")

    async def run_all() -> ComparisonResult:
        switch, progress = StopSwitch(), _Numbered(state, test, ())
        with stopped_by_signals(switch):
            result = await run_steps(
                test,
                base,
                out=base.outputs.out,
                switch=switch,
                planned=progress.planned,
                views=progress.views,
                finished=progress.finished,
                command=state.command,
            )
            if base.outputs.progress != "json":
                show_result(state, test, result)
            write_for_ci(result, base.outputs.junit)
        return result

    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        return runner.run(run_all())


def _doubts(test: CompareSeries, base: Scenario) -> Iterator[str]:
    """What is known to prevent a verdict before minutes are spent on runs."""
    from squall.scenario.codec import redacted

    in_turns = len(test.urls) == 2
    stored = [run.scenario for run in usable((*test.old.runs, *test.new.runs))]
    needed = RUNS_IN_TURNS_MIN if in_turns else RUNS_APART_MIN
    if (test.runs or needed) < needed or (not in_turns and len(stored) < needed):
        yield f"it needs {needed} runs on each side"
    if (planned := load_settings(redacted(base))) not in stored:
        yield from differences([planned], stored[-1:])
