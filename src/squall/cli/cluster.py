"""`squall cluster`: start the bundled cluster, inject faults, show its status, stop it.

Like `app`, this module loads nothing heavy before a command runs.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from squall.cli.help import Command, Group
from squall.cli.state import State
from squall.errors import EnvironmentFailure, ScenarioError

if TYPE_CHECKING:
    from squall.cluster.base import Action
    from squall.cluster.bundled.client import BundledCluster
    from squall.cluster.bundled.control import ServerStatus
    from squall.cluster.bundled.settings import ClusterSettings

cluster = typer.Typer(
    cls=Group,
    help="Start a cluster of WebSocket services behind load balancers, to break on purpose.",
    epilog="Three nodes behind nginx-lb-primary, two behind nginx-lb-backup, all on this machine. To try it out: "
    "`squall cluster up`, then `squall cluster kill ws-node-1`.",
    context_settings={"help_option_names": ["-h", "--help"]},
)

_WHOLE, _BREAK = "The whole cluster", "Its nodes and load balancers"

_DONE: Final[dict[Action, str]] = {
    "stop": "stopped",
    "kill": "killed",
    "pause": "paused",
    "resume": "resumed",
    "restart": "restarted",
    "start": "started",
    "isolate": "isolated",
    "reconnect": "reconnected",
    "partition": "partitioned",
    "rejoin": "rejoined",
}

Name = Annotated[
    str, typer.Option("--name", metavar="NAME", help="name of the cluster, if there are several")
]
Nodes = Annotated[
    list[str], typer.Argument(metavar="NODE...", help="nodes or load balancers", show_default=False)
]
KeepsState = Annotated[
    bool,
    typer.Option("--state", help="keep keys and sessions in etcd, on the path /state", show_default=False),
]
BatchWindow = Annotated[
    str, typer.Option(metavar="DURATION", help="how long a node collects operations for one etcd transaction")
]
Bugs = Annotated[
    list[str] | None,
    typer.Option(
        "--bug",
        metavar="NAME",
        help="a bug of nodes that keep state, such as ack-early; may be repeated",
        show_default=False,
    ),
]
BugSeed = Annotated[
    int, typer.Option(min=0, metavar="NUMBER", help="draws the writes and sessions that a bug affects")
]
LogFile = Annotated[
    Path | None, typer.Option(metavar="FILE", help="log of events to keep, as JSON lines", show_default=False)
]


def _command(panel: str, example: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    return cluster.command(cls=Command, rich_help_panel=panel, epilog=example)


@_command(_WHOLE, "squall cluster up --port 8000")
def up(
    ctx: typer.Context,
    name: Name = "default",
    nodes: Annotated[
        int, typer.Option(min=1, max=50, metavar="COUNT", help="nodes behind nginx-lb-primary")
    ] = 3,
    backup_nodes: Annotated[
        int, typer.Option(min=0, max=50, metavar="COUNT", help="nodes behind nginx-lb-backup; 0 for none")
    ] = 2,
    port: Annotated[
        int,
        typer.Option(min=0, max=65535, metavar="PORT", help="port of nginx-lb-primary; 0 takes a free one"),
    ] = 0,
    backup_port: Annotated[
        int,
        typer.Option(min=0, max=65535, metavar="PORT", help="port of nginx-lb-backup; 0 takes a free one"),
    ] = 0,
    drain_rate: Annotated[
        int,
        typer.Option(min=1, metavar="COUNT", help="connections a node closes per second when it is stopped"),
    ] = 1000,
    check_interval: Annotated[
        str, typer.Option(metavar="DURATION", help="time between two health checks of a primary node")
    ] = "5s",
    backup_check_interval: Annotated[
        str, typer.Option(metavar="DURATION", help="the same for a backup node")
    ] = "3s",
    misses: Annotated[
        int, typer.Option(min=1, metavar="COUNT", help="missed checks in a row that take a node out")
    ] = 2,
    log: LogFile = None,
    keeps_state: KeepsState = False,
    batch_window: BatchWindow = "20ms",
    bugs: Bugs = None,
    bug_seed: BugSeed = 0,
) -> None:
    """Start a cluster. It runs in the background until `squall cluster down`."""
    from squall.cluster.bundled.settings import ClusterSettings

    state = _state(ctx)
    settings = ClusterSettings(
        name=name,
        nodes=nodes,
        backup_nodes=backup_nodes,
        port=port,
        backup_port=backup_port,
        drain_rate=drain_rate,
        check_interval=_seconds("--check-interval", check_interval),
        backup_check_interval=_seconds("--backup-check-interval", backup_check_interval),
        misses=misses,
        log=None if log is None else str(state.cwd / log),
        state=keeps_state,
        batch_window=_seconds("--batch-window", batch_window),
        bugs=tuple(bugs or ()),
        bug_seed=bug_seed,
    )
    _run(_start(state, settings))


async def _start(state: State, settings: ClusterSettings) -> None:
    from squall.cluster.bundled.client import start

    _show(state, await (await start(settings)).status())


@_command(_WHOLE, "squall cluster status")
def status(
    ctx: typer.Context,
    nodes: Annotated[
        list[str] | None,
        typer.Argument(metavar="NODE...", help="nodes or load balancers; by default all", show_default=False),
    ] = None,
    name: Name = "default",
    as_json: Annotated[bool, typer.Option("--json", help="print it as JSON", show_default=False)] = False,
    peers: Annotated[
        bool, typer.Option("--peers", help="also fail if a node is partitioned", show_default=False)
    ] = False,
) -> None:
    """Show each load balancer and node: its state, its connections, and where it listens.

    Fails if a node that is named does not answer.
    """

    async def run(cluster: BundledCluster) -> None:
        servers = await cluster.status(*nodes or ())
        if as_json:
            import msgspec

            _state(ctx).say(msgspec.json.format(msgspec.json.encode(servers)).decode())
        else:
            _show(_state(ctx), servers)
        if silent := [each.name for each in servers if nodes and not each.answers]:
            raise EnvironmentFailure(f"no answer from {', '.join(silent)}")
        if cut_off := [each.name for each in servers if peers and each.is_partitioned]:
            raise EnvironmentFailure(f"partitioned: {', '.join(cut_off)}")

    _with_cluster(name, run)


@_command(_WHOLE, "squall cluster logs")
def logs(
    ctx: typer.Context,
    node: Annotated[
        str | None,
        typer.Argument(metavar="NODE", help="a node or load balancer: what it printed", show_default=False),
    ] = None,
    name: Name = "default",
) -> None:
    """Show what was done to the cluster and what its health checks saw, as JSON lines with exact times.

    The times are those of CLOCK_MONOTONIC, in nanoseconds. The log can be read until the next `up`, even if the
    cluster was killed.
    """
    from squall.cluster.bundled.settings import log_of

    path = log_of(name, node)
    try:
        _state(ctx).say(path.read_text(encoding="utf-8", errors="replace").rstrip("\n"))
    except FileNotFoundError:
        what = f"cluster {name!r}" if node is None else f"node {node!r} in the cluster {name!r}"
        raise EnvironmentFailure(
            f"there is no log of a {what}", hint="`squall cluster up` starts one"
        ) from None


@_command(_WHOLE, "squall cluster down")
def down(ctx: typer.Context, name: Name = "default") -> None:
    """End the cluster at once, with all its processes."""

    async def run(cluster: BundledCluster) -> None:
        await cluster.down()
        _state(ctx).say(f"the cluster {name!r} has ended")

    _with_cluster(name, run)


@_command(_BREAK, "squall cluster kill ws-node-1")
def kill(ctx: typer.Context, nodes: Nodes, name: Name = "default") -> None:
    """Kill nodes at once, as a crash does (SIGKILL)."""
    _act(ctx, "kill", nodes, name)


@_command(_BREAK, "squall cluster stop ws-node-1")
def stop(ctx: typer.Context, nodes: Nodes, name: Name = "default") -> None:
    """Stop nodes gracefully (SIGTERM): they close their connections with 1001, at the drain rate."""
    _act(ctx, "stop", nodes, name)


@_command(_BREAK, "squall cluster pause ws-node-1")
def pause(ctx: typer.Context, nodes: Nodes, name: Name = "default") -> None:
    """Freeze nodes (SIGSTOP): their connections stay open, and nothing answers."""
    _act(ctx, "pause", nodes, name)


@_command(_BREAK, "squall cluster isolate ws-node-1 ws-node-2")
def isolate(ctx: typer.Context, nodes: Nodes, name: Name = "default") -> None:
    """Cut nodes off from their load balancer, as a split network does; a load balancer from all its nodes."""
    _act(ctx, "isolate", nodes, name)


@_command(_BREAK, "squall cluster partition ws-node-1")
def partition(ctx: typer.Context, nodes: Nodes, name: Name = "default") -> None:
    """Cut each of these nodes off from all other nodes; clients still reach it. Needs `up --state`."""
    _act(ctx, "partition", nodes, name)


@_command(_BREAK, "squall cluster restart ws-node-1")
def restart(ctx: typer.Context, nodes: Nodes, name: Name = "default") -> None:
    """Stop nodes gracefully, and start them again."""
    _act(ctx, "restart", nodes, name)


@_command(_BREAK, "squall cluster heal")
def heal(
    ctx: typer.Context,
    nodes: Annotated[
        list[str] | None,
        typer.Argument(metavar="NODE...", help="nodes or load balancers; by default all", show_default=False),
    ] = None,
    name: Name = "default",
) -> None:
    """Bring nodes back: start them, let them go on, connect them again, whatever they need."""

    async def run(cluster: BundledCluster) -> None:
        healed = await cluster.heal(*nodes or ())
        for node, action in healed:
            _state(ctx).say(f"{_DONE[action]} {node}")
        if not healed:
            _state(ctx).say("nothing to heal")

    _with_cluster(name, run)


def _act(ctx: typer.Context, action: Action, nodes: list[str], name: str) -> None:
    """Act on all of them at the same time; the first error is raised when the others are done."""

    import asyncio

    async def run(cluster: BundledCluster) -> None:
        results = await asyncio.gather(*(cluster.act(action, node) for node in nodes), return_exceptions=True)
        for node, result in zip(nodes, results, strict=True):
            if result is None:
                _state(ctx).say(f"{_DONE[action]} {node}")
        for result in results:
            if result is not None:
                raise result

    _with_cluster(name, run)


def _with_cluster(name: str, run: Callable[[BundledCluster], Coroutine[Any, Any, None]]) -> None:
    from squall.cluster.bundled.client import BundledCluster

    async def found() -> None:
        await run(await BundledCluster.found(name))

    _run(found())


def _run(work: Coroutine[Any, Any, None]) -> None:
    import asyncio

    asyncio.run(work)


def _state(ctx: typer.Context) -> State:
    state: State = ctx.find_root().obj
    return state


def _seconds(option: str, text: str) -> float:
    from squall.units import parse_duration_s

    try:
        seconds = parse_duration_s(text)
    except ValueError as error:
        raise ScenarioError(f"{option}: {error}") from None
    if not seconds:
        raise ScenarioError(f"{option} must be above 0")
    return seconds


def _show(state: State, servers: tuple[ServerStatus, ...]) -> None:
    rows = [("name", "state", "connections", "address")]
    for each in servers:
        notes = [each.state, *["isolated"] * each.is_isolated, *["taken out"] * each.is_taken_out]
        notes += ["partitioned"] if each.is_partitioned else []
        held = "" if each.connections is None else f"{each.connections:,}"
        rows.append((each.name, ", ".join(notes), held, f"ws://127.0.0.1:{each.port}/"))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        state.say("  ".join(f"{cell:<{width}}" for cell, width in zip(row, widths, strict=True)).rstrip())
