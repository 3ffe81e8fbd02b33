"""The commands: names, arguments, and the functions that carry them out.

This module imports nothing heavy. A command imports what it needs when it runs, so that `--version`, `--help` and a
mistyped flag answer at once.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Annotated, Any, Final, Literal, NoReturn

import typer

from squall.cli.cluster import cluster
from squall.cli.flags import FLAGS, parameter_of, program_parameters, with_flags, with_parameters
from squall.cli.help import Command, Group, Later
from squall.cli.state import State
from squall.series.catalogue import SERIES

app = typer.Typer(
    cls=Group,
    name="squall",
    help="Load tests for WebSocket services that account for every message.",
    epilog="`squall COMMAND --help` lists the options of a command. To try it out: `squall serve --port 8765` in one "
    "terminal, `squall echo ws://127.0.0.1:8765/` in another.\n\n"
    "Exit codes: 0 passed, 99 failed, 104 mistake in arguments or scenario, 105 interrupted, 110 run invalid, "
    "111 problem of the environment, 112 not decided, 113 this machine is too small for the plan.",
    add_completion=False,
    rich_markup_mode=None,
    context_settings={"help_option_names": ["-h", "--help"]},
)


def _command(panel: str, example: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Adds a command under a heading of the help, with an example."""
    return app.command(cls=Command, rich_help_panel=panel, epilog=example)


_RUN, _BEFORE, _AFTER, _TOOLS = "Run a test", "Before a run", "After a run", "Servers to test with"

_QUICK: Final = {
    "load.ramp_up.kind": "linear",
    "load.ramp_up.duration": "2s",
    "load.ramp_down.duration": "1s",
    "load.connect_rate_max": "1000/s",
}
"""The defaults of `echo` and `connect` that differ from a scenario's: a short ramp."""

Root = Annotated[Path, typer.Option("--root", help="folder that has the run folders", metavar="DIR")]
Url = Annotated[str, typer.Argument(metavar="URL", help="the service, ws:// or wss://", show_default=False)]
SaveBaseline = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="add the run to this file, for `squall compare --baseline`"),
]
ScenarioFile = Annotated[
    str | None,
    typer.Argument(
        metavar="SCENARIO",
        help="a .yaml, .json, .toml or .py file; may be left out if flags set everything",
        show_default=False,
    ),
]


def _state(ctx: typer.Context) -> State:
    state = ctx.find_root().obj
    if not isinstance(state, State):
        raise TypeError("a command of squall is called through squall.cli.call, which gives it a State")
    return state


@app.callback(invoke_without_command=True)
def squall(
    ctx: typer.Context,
    version: Annotated[
        bool, typer.Option("--version", help="show the version", is_eager=True, show_default=False)
    ] = False,
) -> None:
    """Load tests for WebSocket services that account for every message."""
    state = _state(ctx)
    if version:
        from importlib.metadata import version as version_of

        state.say(f"squall {version_of('squall')}")
        raise typer.Exit
    # Rich prints the help itself, and nothing remains to be printed.
    if ctx.invoked_subcommand is None and (text := ctx.get_help()):
        state.say(text)


@_command(_RUN, "squall run chat.yaml --connections 500 --hold 5m")
@with_flags()
def run(
    ctx: typer.Context, scenario: ScenarioFile = None, save_baseline: SaveBaseline = None, **flags: Any
) -> None:
    """Run a load test: ramp up, hold, ramp down, judge.

    A setting can come from the scenario file, from an environment variable (SQUALL_LOAD__HOLD=5m) or from a flag.
    A variable overrides the file, and a flag overrides both. Ctrl-C ends the run early and keeps its results; a
    second Ctrl-C stops at once.
    """
    from squall.cli.running import execute

    raise typer.Exit(execute(_state(ctx), scenario, flags, save_baseline, fixed={}, instead={}))


@_command(_RUN, "squall echo ws://127.0.0.1:8765/ -c 200 -d 1m")
@with_flags(defaults=_QUICK)
def echo(ctx: typer.Context, url: Url, save_baseline: SaveBaseline = None, **flags: Any) -> None:
    """Test an echo service: send messages and check that each one comes back.

    Ramps up in 2 s (at most 1,000 new connections per second) and down in 1 s; the flags override this.
    """
    from squall.cli.running import execute

    raise typer.Exit(
        execute(_state(ctx), None, flags, save_baseline, fixed=_in_short("echo", url), instead=_quick("echo"))
    )


@_command(_RUN, "squall connect wss://chat.example/ws -c 5k -d 10m")
@with_flags(defaults=_QUICK)
def connect(ctx: typer.Context, url: Url, save_baseline: SaveBaseline = None, **flags: Any) -> None:
    """Open connections and hold them, without sending anything but pings.

    A ping goes out on each every 5 s. Browsers send none: `--ping-interval 0` shows how long a proxy keeps theirs.

    Ramps up in 2 s (at most 1,000 new connections per second) and down in 1 s; the flags override this.
    """
    from squall.cli.running import execute

    raise typer.Exit(
        execute(
            _state(ctx),
            None,
            flags,
            save_baseline,
            fixed=_in_short("connect", url),
            instead=_quick("connect"),
        )
    )


def _packaged(name: str) -> Callable[[], Any]:
    """Makes the command of a packaged test."""

    def command() -> Any:
        if name == "compare":
            from squall.cli.compare import compare_command

            return compare_command(_state, _QUICK, rich_help_panel=_RUN)
        from squall.cli.series import command_of

        return command_of(name, _state, rich_help_panel=_RUN)

    return command


for _name, _about in SERIES.items():
    app.command(_name, cls=Later, rich_help_panel=_RUN, help=_about)(_packaged(_name))


@_command(_BEFORE, "squall new chat.py")
def new(
    ctx: typer.Context,
    file: Annotated[str, typer.Argument(metavar="FILE", help=".py for a user in Python, .yaml for steps")],
) -> None:
    """Write a commented example of a test."""
    from squall.cli.new_file import write_example

    write_example(_state(ctx), file)


_OF_ONE_USER: Final = [
    flag for flag in FLAGS if flag.setting.startswith(("target.", "seed", "exchange.on_error"))
]


@app.command("try", cls=Command, rich_help_panel=_BEFORE, epilog="squall try chat.py -t ws://127.0.0.1:8765/")
@with_parameters([parameter_of(flag, help=flag.about, show_default=False) for flag in _OF_ONE_USER])
def try_(
    ctx: typer.Context,
    file: Annotated[str, typer.Argument(metavar="FILE", help="a script, or a scenario with users or steps")],
    duration: Annotated[
        str, typer.Option("--duration", "-d", help="how long the user stays", metavar="DURATION")
    ] = "5s",
    population: Annotated[
        str | None, typer.Option(help="whose user it is; by default the first with users", metavar="NAME")
    ] = None,
    raw: Annotated[
        bool, typer.Option("--raw", help="show whole messages, with secrets and binary content")
    ] = False,
    **flags: Any,
) -> None:
    """Run one user, and show each message that it sends and receives.

    Then shows its figures. The scenario's load, faults and thresholds are not used, and no run folder is kept.
    """
    from squall.cli.trying import try_user

    raise typer.Exit(try_user(_state(ctx), file, flags, duration=duration, population=population, is_raw=raw))


@_command(_BEFORE, "squall plan chat.yaml --connections 500")
@with_flags()
def plan(ctx: typer.Context, scenario: ScenarioFile = None, **flags: Any) -> None:
    """Show what `run` would do with the same arguments, and where each setting comes from, without connecting."""
    from squall.cli.loading import show_plan

    show_plan(_state(ctx), scenario, flags)


@_command(_BEFORE, "squall doctor")
def doctor(ctx: typer.Context) -> None:
    """Show how many connections this machine can make, and what limits it."""
    from squall.cli.doctor import show_doctor

    show_doctor(_state(ctx))


@_command(_BEFORE, "squall schema scenario > scenario.schema.json")
def schema(
    ctx: typer.Context,
    what: Annotated[
        Literal["scenario", "summary", "progress"],
        typer.Argument(
            metavar="WHAT",
            help="scenario (a scenario file), summary (summary.json) or progress (lines of --progress json)",
        ),
    ] = "scenario",
) -> None:
    """Print a JSON Schema."""
    from squall.cli.loading import show_schema

    show_schema(_state(ctx), what)


@_command(_AFTER, "squall runs")
def runs(ctx: typer.Context, root: Root = Path("runs")) -> None:
    """List the runs and the packaged tests, the newest first."""
    from squall.cli.history import show_runs

    show_runs(_state(ctx), root)


@_command(_AFTER, "squall history chat.yaml")
def history(
    ctx: typer.Context,
    scenario: Annotated[
        str,
        typer.Argument(
            metavar="SCENARIO", help="its name or file, one of its runs, a baseline file, or last"
        ),
    ] = "last",
    root: Root = Path("runs"),
    limit: Annotated[
        int, typer.Option(min=1, metavar="COUNT", help="how many of the latest runs to show")
    ] = 30,
    as_json: Annotated[
        bool, typer.Option("--json", help="print the runs as JSON", show_default=False)
    ] = False,
) -> None:
    """Show the runs of one scenario over time, with their latency, throughput and errors."""
    from squall.cli.run_history import show_history

    show_history(_state(ctx), root, scenario, limit, as_json=as_json)


@_command(_AFTER, "squall show last --json")
def show(
    ctx: typer.Context,
    run: Annotated[
        str,
        typer.Argument(
            metavar="RUN", help="a folder of a run or a packaged test, the beginning of its name, or last"
        ),
    ] = "last",
    root: Root = Path("runs"),
    as_json: Annotated[
        bool, typer.Option("--json", help="print the summary as JSON", show_default=False)
    ] = False,
) -> None:
    """Show the results of a run, even of one that was killed, or of a packaged test."""
    from squall.cli.history import show_run

    show_run(_state(ctx), root, run, as_json=as_json)


@_command(_AFTER, "squall report last --out report.html")
def report(
    ctx: typer.Context,
    run: Annotated[
        str,
        typer.Argument(
            metavar="RUN",
            help="a folder of a run or a packaged test, the beginning of its name, or last",
        ),
    ] = "last",
    root: Root = Path("runs"),
    out: Annotated[
        Path | None,
        typer.Option(
            help="file to write; by default report.html, or that of the test, in the folder",
            metavar="FILE",
            show_default=False,
        ),
    ] = None,
) -> None:
    """Write the HTML report of a run or a packaged test, even of a run that was killed or is still going on."""
    from squall.cli.history import report_run

    report_run(_state(ctx), root, run, out)


@_command(_AFTER, "squall check history.jsonl")
def check(
    ctx: typer.Context,
    run: Annotated[
        str,
        typer.Argument(
            metavar="RUN",
            help="a history file (JSON lines), a run's folder, the beginning of its name, or last",
        ),
    ] = "last",
    root: Root = Path("runs"),
    budget: Annotated[
        int | None,
        typer.Option(
            min=1,
            metavar="STEPS",
            help="limit of the search, for keys with repeated values; by default 50000000",
            show_default=False,
        ),
    ] = None,
    as_json: Annotated[
        bool, typer.Option("--json", help="print the results as JSON", show_default=False)
    ] = False,
) -> None:
    """Check a history of reads and writes: linearizability, lost writes, stale reads, split brain."""
    from squall.cli.check import check_histories

    raise typer.Exit(check_histories(_state(ctx), root, run, budget=budget, as_json=as_json))


_SERVE: Final = """
    --host IP | | 127.0.0.1 | address to listen on
    --port PORT | | 0 | port of the service; 0 takes a free one
    --health-port PORT | | 0 | port for /healthz alone; 0 takes a free one
    --processes COUNT | | 1 | processes that share the port
    --name NAME | | reference | name of the service in the header X-Squall-Node
    --tls-cert FILE | | | certificate (PEM), to serve wss://
    --tls-key FILE | | | its key (PEM), if that is in another file
    --bug NAME:EVERY + | | | misbehave at every 10th message (lose:10) or at a rate (lose:0.01); may be repeated
    --bug-seed NUMBER | | 0 | seed for bugs with a rate
    --wire-log DIR | | | folder for a log of all messages, one file per process
    --drain-rate COUNT | | | connections a process closes per second at its end
    --stdin-lifeline | | | stop when standard input is closed
"""
_PROXY: Final = """
    --listen [HOST:]PORT | | required | address to listen on; port 0 takes a free one
    --upstream URL | | required | the service: ws:// or wss://, host and port; path and query come from the client
    --control [HOST:]PORT | | 0 | address of its HTTP control; 0 takes a free port
    --fault FAULT + | | | KIND[:PROBABILITY][:KEY=VALUE]..., as in drop:0.01:direction=up (may be repeated)
    --log FILE | | | log of its actions, as JSON lines
    --seed NUMBER | | 1 | seed of all random choices
    --ca-file FILE | | | certificates to trust (PEM) for a wss:// service
    --insecure | | | accept any certificate of the service
    --stdin-lifeline | | | stop when standard input is closed
"""


@_command(_TOOLS, "squall serve --port 8765")
@with_parameters(program_parameters(_SERVE))
def serve(ctx: typer.Context, **options: Any) -> None:
    """Start a WebSocket service to test against: echo, acknowledgements and rooms, with /healthz and /metrics.

    Prints one line of JSON with its addresses when it is ready, and runs until Ctrl-C or SIGTERM.
    """
    _replace_process(ctx, options, "squall.testserver", "serve")


@_command(_TOOLS, "squall proxy --listen 9000 --upstream ws://127.0.0.1:8765 --fault drop:0.01")
@with_parameters(program_parameters(_PROXY))
def proxy(ctx: typer.Context, **options: Any) -> None:
    """Start a proxy between clients and a service that acts like a bad network: it drops, delays, cuts.

    Prints one line of JSON with its addresses when it is ready, and runs until Ctrl-C or SIGTERM.
    """
    _replace_process(ctx, options, "squall.faults.proxy")


def _replace_process(ctx: typer.Context, options: Mapping[str, Any], *program: str) -> NoReturn:
    """Replace this process by `python -m PROGRAM` with the options of the command.

    The process ID stays the same, so signals reach the program directly, and nothing is left behind when it ends.
    """
    command = [sys.executable, "-m", *program]
    for parameter in ctx.command.params:
        value, name = options[parameter.name or ""], parameter.opts[0]
        if value is True:
            command.append(name)
        elif isinstance(value, list):
            command += [f"{name}={each}" for each in value]
        elif value is not None and value is not False:
            command.append(f"{name}={value}")
    state = _state(ctx)
    state.stdout.flush()
    state.stderr.flush()
    state.replace_process(command, state.environment)


app.add_typer(cluster, name="cluster", rich_help_panel=_TOOLS)


def _in_short(command: Literal["echo", "connect"], url: str) -> dict[str, tuple[Any, str]]:
    """The settings of these commands, and the name of their source in a plan."""
    return {
        "target.url": ([url], "argument URL"),
        "exchange.kind": ("echo" if command == "echo" else "idle", f"command {command}"),
    }


def _quick(command: Literal["echo", "connect"]) -> dict[str, tuple[Any, str]]:
    """The load of these commands, and the name of its source in a plan."""
    return {path: (value, f"command {command}") for path, value in _QUICK.items()}
