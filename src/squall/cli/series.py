"""The commands of the packaged tests, each made from what its class declares (`squall.series.base`)."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from squall.cli.flags import FLAGS, one_value, parameter_of, with_flags
from squall.cli.help import Command
from squall.cli.state import State
from squall.errors import EnvironmentFailure, ScenarioError
from squall.reports.document import printable
from squall.scale import SCALES, Scale
from squall.series.base import Series, StepResult
from squall.series.catalogue import SERIES, series_named
from squall.statistics.formatting import duration
from squall.units import parse_count, parse_duration_s, parse_share

if TYPE_CHECKING:
    from squall.live.base import LiveView
    from squall.runner.active import RunResult
    from squall.scenario.models import Scenario

AnySeries = type[Series[Any, Any, Any]]

SCALE: Final = "SQUALL_SCALE"
"""The environment variable for the size of a test, if no flag sets it."""

_BY_SCALE: Final = {"load.connections": "", "load.hold": "", "traffic.messages_per_session": ""}
"""Defaults that differ in packaged tests; the help shows them."""


def _milliseconds(text: str) -> float:
    from squall.verdict.expressions import read_limit  # slow to load, and not needed for the help

    return read_limit(text.strip(), "ms")


_OUT: Final = next(flag for flag in FLAGS if flag.key == "out")

_READERS: Final[dict[str, Callable[[str], Any]]] = {
    "COUNT": parse_count,
    "DURATION": parse_duration_s,
    "SHARE": parse_share,
    "LATENCY": _milliseconds,
}
"""By kind, how the value of a flag is parsed that the test reads itself; others are texts."""

Url = Annotated[
    str | None,
    typer.Argument(
        metavar="URL",
        help="the service, ws:// or wss://, or a scenario file; without it squall starts a service of its own",
        show_default=False,
    ),
]
Size = Annotated[
    str | None,
    typer.Option(help="smoke, standard or full; by default SQUALL_SCALE, else full", metavar="SCALE"),
]


def command_of(name: str, state_of: Callable[[typer.Context], State], *, rich_help_panel: str) -> Any:
    """The command of the test with this name."""
    series = series_named(name)
    own = [parameter_of(flag, help=flag.about, show_default=flag.default or False) for flag in series.flags()]

    def command(ctx: typer.Context, url: Url = None, scale: Size = None, **given: Any) -> None:
        raise typer.Exit(execute_series(state_of(ctx), series, url, scale, given))

    command.__name__, command.__doc__ = name, f"{SERIES[name]}\n\n    {series.command.about.strip()}"
    alone = typer.Typer(add_completion=False, rich_markup_mode=None)
    register = alone.command(
        name, cls=Command, rich_help_panel=rich_help_panel, epilog=series.command.example
    )
    add_flags = with_flags(defaults=_BY_SCALE, without=series.refusals(), before=own)
    register(add_flags(command))
    return typer.main.get_command(alone)


def execute_series(
    state: State, series: AnySeries, url: str | None, scale: str | None, given: dict[str, Any]
) -> int:
    """Run a test and show its result; returns the exit code. `given` has the flags.

    Raises:
        SquallError: it could not start. typer.BadParameter: the value of a flag is invalid.
    """
    import asyncio

    import uvloop

    arguments = arguments_of(series, given)
    refuse_flags(series, given)
    test = series.requested(_scale(state, scale), **arguments)
    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        return runner.run(_run_all(state, test, url, given))


def _scale(state: State, given: str | None) -> Scale:
    """The size of the test; full by default."""
    text = given or state.environment.get(SCALE) or "full"
    for each in SCALES:
        if each == text:
            return each
    raise typer.BadParameter(f"{text!r} is none of {', '.join(SCALES)}", param_hint="--scale")


def refuse_flags(series: AnySeries, given: Mapping[str, Any]) -> None:
    """Refuse flags that the test would ignore."""
    for flag in FLAGS:
        why = series.why_not(flag.setting)
        if why is not None and given.get(flag.key) not in (None, []):
            raise typer.BadParameter(f"{series.called} takes none: {why}", param_hint=flag.name)


def arguments_of(series: AnySeries, given: dict[str, Any]) -> dict[str, Any]:
    """The arguments of the test from the flags that it reads itself, which are removed from `given`."""
    own = [(flag, flag.setting) for flag in series.flags()]
    own += [(flag, series.command.sizes[flag.key]) for flag in FLAGS if flag.key in series.command.sizes]
    arguments: dict[str, Any] = {}
    for flag, argument in own:
        texts = given.pop(flag.key, None)
        if not texts:
            continue
        read = _READERS.get(flag.metavar, str)
        try:
            value = list(map(read, texts)) if flag.repeats else read(one_value(flag, texts))
        except (ValueError, ScenarioError) as error:
            raise typer.BadParameter(str(error), param_hint=flag.name) from None
        group, _, field = argument.partition(".")
        if field:
            arguments.setdefault(group, {})[field] = value
        else:
            arguments[group] = value
    return arguments


def _names_a_target(state: State, url: str | None, given: Mapping[str, Any]) -> bool:
    """Whether a target is set anywhere; else the bundled service is used."""
    return bool(url or given.get("target")) or any(
        name.startswith("SQUALL_TARGET") for name in state.settings
    )


async def _run_all(state: State, test: Series[Any, Any, Any], url: str | None, given: dict[str, Any]) -> int:
    """Run on the given target, else on the bundled service."""
    from squall.cli.loading import load_arguments
    from squall.cli.running import watched
    from squall.scenario.readers import SUFFIXES
    from squall.series import run

    file = url if url is not None and Path(url).suffix in SUFFIXES and "://" not in url else None
    url = None if file is not None else url
    bundled = file is None and not _names_a_target(state, url, given)
    out = given.pop("out", None)
    folder = str(state.cwd / one_value(_OUT, out)) if out else None
    async with test.service(bundled=bundled) as service:
        fixed = {path: (value, f"command {test.name}") for path, value in test.common().items()}
        fixed |= {path: (value, "the bundled service") for path, value in service.items()}
        fixed |= {} if url is None else {"target.url": ([url], "argument URL")}
        base = load_arguments(state, file, given, fixed=fixed, instead={}).scenario
        async with watched(state, base) as (others, switch):
            progress = Progress(state, test, others)
            result = await run.run_steps(
                test,
                base,
                bundled=bundled,
                out=folder,
                switch=switch,
                planned=progress.planned,
                views=progress.views,
                finished=progress.finished,
                command=state.command,
            )
            if base.outputs.progress != "json":
                show_result(state, test, result)
    return int(result.exit_code)


def show_result(state: State, test: Series[Any, Any, Any], result: Any) -> None:
    """Print the result, and its folder if it has one. An error of the output does not change the exit code."""
    with contextlib.suppress(BrokenPipeError, EnvironmentFailure):
        state.say("\n".join(["", *test.lines(result)]))
        if result.folder:
            from squall.series.stored import page_of

            state.say(f"\nfolder: {result.folder}")
            if (page := Path(result.folder) / page_of(test)).exists():
                state.say(f"report: {page}")


class Progress:
    """Shows the runs of a test while they last."""

    def __init__(self, state: State, test: Series[Any, Any, Any], others: Sequence[LiveView]) -> None:
        self._state, self._test, self._others = state, test, others
        self._warnings: set[str] = set()

    def planned(self, scenarios: Sequence[Scenario]) -> None:
        """Called with all runs before the first one starts."""
        if self._test.is_search:
            self._state.tell(
                f"a search takes about 15 runs, each with {_hold_text(*scenarios)} of load, warm-up included"
            )
        elif not self._test.is_one_run:
            held = _hold_text(*scenarios)
            steps = (
                f"{len(scenarios)} {self._test.step}{'s, one after another' if len(scenarios) > 1 else ''}"
            )
            self._state.tell(f"{steps}: {held} of load")

    def views(self, scenario: Scenario) -> list[LiveView]:
        """Announce a run and return its live views."""
        from squall.cli.running import view_of, warnings_before

        new = [warning for warning in warnings_before(scenario) if warning not in self._warnings]
        self._warnings.update(new)
        for warning in new:
            self._state.tell(f"warning: {warning}")
        if not self._test.is_one_run:
            load = scenario.load
            self._state.tell(f"{scenario.name}: {load.connections:,} connections for {_hold_text(scenario)}")
        return [view_of(self._state, scenario), *self._others]

    def finished(self, scenario: Scenario, result: StepResult, run: RunResult) -> None:
        """Show the result of a run: the full report if it is the only one, else one line."""
        from squall.cli.running import show_run

        if self._test.is_one_run:
            show_run(self._state, scenario, run)
            return
        if run.error is not None:
            self._state.complain(run.error.message, run.error.hint)
        why = f": {printable(result.why[0])}" if self._test.is_search and result.why else ""
        self._state.tell(f"{scenario.name}: {result.outcome}{why}")


def _hold_text(*scenarios: Scenario) -> str:
    may_end_early = any(each.load.end_on_recovery for each in scenarios)
    return ("at most " if may_end_early else "") + duration(sum(each.load.hold for each in scenarios))
