"""The client of the bundled cluster: start a cluster or attach to a running one, and inject faults.

async with started(ClusterSettings()) as cluster:       # ends with the block, and with this process
    connect_to(cluster.urls[0])
    await cluster.act("kill", "ws-node-1")
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final, get_args

import msgspec

from squall.child import Child
from squall.cluster.base import Action, Check, Observer
from squall.cluster.bundled.control import Answer, Request, ServerStatus, ask
from squall.cluster.bundled.event_log import read_events
from squall.cluster.bundled.settings import DEFAULT_NAME, ClusterSettings, folder_of, no_member
from squall.errors import EnvironmentFailure, PlanError

_CHECKS: Final = {"check": "status", "peer_check": "status --peers"}
_HEALS: Final = frozenset[Action]({"resume", "start", "reconnect", "rejoin"})
_MEANS_UP: Final[dict[Observer, dict[str, bool]]] = {
    "health_check": {"missed": False, "answered": True},
    "load_balancer": {"taken_out": False, "taken_back": True},
}

TEMPORARY: Final[set[str]] = set()
"""The names of the clusters that end with this process."""


class BundledCluster:
    """A bundled cluster that is up (a `squall.cluster.base.Cluster`). `found` and `started` make it."""

    actions: Final = frozenset[Action](get_args(Action))

    def __init__(self, name: str, answer: Answer) -> None:
        self.name = name
        self.log = answer.log
        """The path of its log of events (`event_log`)."""
        self.nodes = tuple(each.name for each in answer.servers if each.behind)
        self.load_balancers = tuple(each.name for each in answer.servers if not each.behind)
        self.urls = tuple(f"ws://127.0.0.1:{each.port}/" for each in answer.servers if not each.behind)
        """Its entry points, one for each load balancer, the primary first."""
        self.node_urls = {each.name: f"ws://127.0.0.1:{each.port}/" for each in answer.servers if each.behind}
        """The address of each node, without a load balancer."""

    @classmethod
    async def found(cls, name: str = DEFAULT_NAME) -> BundledCluster:
        """The cluster of this name.

        Raises:
            EnvironmentFailure: it isn't up.
        """
        return cls(name, await _ask(name, Request(what="status")))

    async def act(self, action: Action, node: str) -> None:
        """Carry out an action on a node or a load balancer, and return when it has taken effect.

        Raises:
            PlanError: there is no such node.
            EnvironmentFailure: it failed, or the node is not in a state for it.
        """
        await _ask(self.name, Request(what="act", action=action, name=node))

    async def heal(self, *servers: str) -> list[tuple[str, Action]]:
        """Undo whatever was done to these nodes and load balancers, or to all; returns what each one needed.

        Raises:
            PlanError: there is no such node; nothing was done.
            EnvironmentFailure: one could not be healed.
        """
        needed = [(each.name, action) for each in await self.status(*servers) for action in _healing(each)]
        await asyncio.gather(*(self.act(action, name) for name, action in needed))
        return needed

    async def is_up(self, node: str, check: Check = "check") -> bool:
        """Whether a node or load balancer answers; for `peer_check`, whether it is not partitioned. Raises like `act`."""
        (server,) = await self.status(node)
        if check == "check":
            return server.answers
        if server.is_partitioned is None:
            raise no_member(node)
        return not server.is_partitioned

    async def sees_up(self, observer: Observer, node: str) -> bool | None:
        """The observer's last entry on a node in the log; None if the log is gone."""
        means_up = _MEANS_UP[observer]
        try:
            events = [each.event for each in read_events(Path(self.log)) if each.name == node]
        except OSError:
            return None
        return next((means_up[event] for event in reversed(events) if event in means_up), True)

    async def status(self, *servers: str) -> tuple[ServerStatus, ...]:
        """The status of these load balancers and nodes, or of all. Raises like `act`."""
        known = {each.name: each for each in (await _ask(self.name, Request(what="status"))).servers}
        if unknown := [name for name in servers if name not in known]:
            raise PlanError(f"there is no node {unknown[0]!r}", hint=f"there are {', '.join(known)}")
        return tuple(known[name] for name in servers or known)

    async def down(self) -> None:
        """End it; returns when no process and no port of it is left."""
        await ask(folder_of(self.name), Request(what="down"))

    def command(self, action: Action | Check, node: str) -> str:
        """The shell command that does the same."""
        verb = "heal" if action in _HEALS else _CHECKS.get(action, action)
        return f"squall cluster {verb} {node}" + ("" if self.name == DEFAULT_NAME else f" --name {self.name}")


@asynccontextmanager
async def started(settings: ClusterSettings) -> AsyncIterator[BundledCluster]:
    """A cluster that ends with the block, and also when this process is killed.

    Raises:
        EnvironmentFailure: it can't be started, or one of its name is up.
    """
    supervisor = _supervisor(settings)
    TEMPORARY.add(settings.name)
    try:
        yield BundledCluster(settings.name, await _start(supervisor))
    finally:
        TEMPORARY.discard(settings.name)
        await asyncio.to_thread(supervisor.stop)


async def start(settings: ClusterSettings) -> BundledCluster:
    """Start a cluster that outlives this process. Raises like `started`."""
    supervisor = _supervisor(settings)
    try:
        answer = await _start(supervisor)
        await _ask(settings.name, Request(what="stay"))
    except BaseException:
        await asyncio.to_thread(supervisor.stop)
        raise
    supervisor.leave()
    return BundledCluster(settings.name, answer)


def _healing(server: ServerStatus) -> Iterator[Action]:
    """The actions that restore a server."""
    if server.state == "paused":
        yield "resume"
    elif server.state in ("stopped", "killed", "ended"):
        yield "start"
    if server.is_isolated:
        yield "reconnect"
    if server.is_partitioned:
        yield "rejoin"


def _supervisor(settings: ClusterSettings) -> Child:
    text = msgspec.json.encode(settings).decode()
    return Child([sys.executable, "-m", "squall.cluster.bundled", text], "the cluster")


async def _start(supervisor: Child) -> Answer:
    return msgspec.convert(await asyncio.to_thread(supervisor.start), Answer)


async def _ask(name: str, request: Request) -> Answer:
    answer = await ask(folder_of(name), request)
    if answer is None:
        raise EnvironmentFailure(f"the cluster {name!r} has ended")
    return answer
