"""Starts, breaks, heals and ends the processes of a cluster: nodes, load balancers, and the links between them."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from squall.cluster.base import Action
from squall.cluster.bundled.control import ServerStatus
from squall.cluster.bundled.event_log import EventLog
from squall.cluster.bundled.health_checks import HealthChecks
from squall.cluster.bundled.http_probe import ask
from squall.cluster.bundled.links import Links
from squall.cluster.bundled.load_balancer import LoadBalancer
from squall.cluster.bundled.members import Members
from squall.cluster.bundled.nginx import find_nginx
from squall.cluster.bundled.ports import ReservedPorts
from squall.cluster.bundled.server import Server
from squall.cluster.bundled.settings import ClusterSettings, no_member
from squall.errors import EnvironmentFailure, PlanError, SquallError

_END_TIMEOUT_S: Final = 5.0
_NEEDS_UP: Final = frozenset[Action]({"stop", "pause", "restart"})


class Supervisor:
    """One cluster.

    Args:
        settings: its nodes, ports and intervals.
        folder: the folder for its files.
        tasks: the task group for its background tasks.
        log: receives every action and observation.
        on_failure: called when the cluster cannot continue.

    Raises:
        EnvironmentFailure: there is no nginx or no etcd, or a port is taken.
    """

    def __init__(
        self,
        settings: ClusterSettings,
        folder: Path,
        tasks: asyncio.TaskGroup,
        log: EventLog,
        on_failure: Callable[[str], None],
    ) -> None:
        self._settings = settings
        self._folder = folder
        self._tasks = tasks
        self._log = log
        self._nginx = find_nginx()
        self._ports = ReservedPorts()
        self._nodes: dict[str, Server] = {}
        self._load_balancers: dict[str, LoadBalancer] = {}
        self._port_pairs: dict[str, list[tuple[int, int]]] = {}
        self._checks: list[HealthChecks] = []
        self._checking: list[asyncio.Task[None]] = []
        self._members = Members(
            settings.primary_nodes if settings.state else (), self._ports, folder, tasks, log
        )
        self._add_group("primary", settings.primary_nodes, settings.port, settings.check_interval)
        if settings.backup_nodes:
            names = [f"ws-backup-{number}" for number in range(1, settings.backup_nodes + 1)]
            self._add_group("backup", names, settings.backup_port, settings.backup_check_interval)
        self._links = Links(self._port_pairs, folder / "relays.log", tasks, on_failure)

    async def start(self) -> None:
        """Start everything; returns when clients can connect.

        Raises:
            EnvironmentFailure: a program doesn't start.
        """
        await self._members.start()
        await asyncio.gather(self._links.start(), *(node.start() for node in self._nodes.values()))
        await asyncio.gather(*(each.start() for each in self._load_balancers.values()))
        self._checking += [self._tasks.create_task(each.run()) for each in self._checks]
        self._log.add("up")

    async def end(self) -> None:
        """Kill all processes. Waits a few seconds at most: any that are left end with this process."""
        self._log.add("down")
        for check in self._checking:
            check.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout(_END_TIMEOUT_S):
                await asyncio.gather(
                    self._links.end(), self._members.end(), *(each.end() for each in self._servers.values())
                )
        self._ports.release()

    async def act(self, action: Action, name: str) -> None:
        """Carry out an action on a node or a load balancer; returns when it has taken effect.

        Raises:
            PlanError: there is no such server.
            EnvironmentFailure: its state does not allow the action, or the action failed.
        """
        server = self._servers.get(name)
        if server is None:
            raise PlanError(f"there is no node {name!r}", hint=f"there are {', '.join(self._servers)}")
        self._log.add("ordered", name, action=action)
        try:
            self._check_possible(action, server)
            await self._carry_out(action, server)
        except SquallError as error:
            self._log.add("failed", name, action=action, note=error.message)
            raise
        self._log.add("done", name, action=action)

    async def status(self) -> tuple[ServerStatus, ...]:
        """The state of each load balancer and node."""
        return tuple(await asyncio.gather(*map(self._status_of, self._servers.values())))

    @property
    def _servers(self) -> dict[str, Server]:
        return {**self._load_balancers, **self._nodes}

    def _add_group(self, which: str, nodes: Sequence[str], port: int, check_interval_s: float) -> None:
        """Prepare a load balancer with its nodes, their links and health checks."""
        name = f"nginx-lb-{which}"
        port = self._ports.take(port)
        to_nodes, to_health = {}, {}
        for node in nodes:
            self._port_pairs[node] = [(self._ports.take(), to) for to in self._add_node(node)]
            to_nodes[node], to_health[node] = (link_port for link_port, _ in self._port_pairs[node])
        folder = self._folder / name
        balancer = LoadBalancer(name, self._nginx, port, to_nodes, folder, self._tasks, self._log)
        self._load_balancers[name] = balancer
        self._checks.append(
            HealthChecks(balancer, to_health, check_interval_s, self._settings.misses, self._log)
        )

    def _add_node(self, name: str) -> tuple[int, int]:
        """Prepare a node; returns its ports, for clients and for health checks."""
        port, health_port = self._ports.take(), self._ports.take()
        command = [sys.executable, "-m", "squall.testserver", "serve", f"--name={name}", f"--port={port}"]
        command += [f"--health-port={health_port}", f"--drain-rate={self._settings.drain_rate}"]
        if etcd_ports := list(self._members.client_ports.values()):
            # Backup nodes share the members of the primary ones.
            command += [f"--etcd-port={etcd_ports[len(self._nodes) % len(etcd_ports)]}"]
            command += [
                f"--batch-window={self._settings.batch_window}",
                f"--bug-seed={self._settings.bug_seed}",
            ]
            command += [f"--state-bug={bug}" for bug in self._settings.bugs]
        output = self._folder / f"{name}.log"
        health = (health_port, "/healthz")
        self._nodes[name] = Server(name, command, health, output, self._tasks, self._log)
        return port, health_port

    async def _status_of(self, server: Server) -> ServerStatus:
        is_isolated = self._is_isolated(server)
        if isinstance(server, LoadBalancer):
            answers = not is_isolated and await ask(*server.health) is not None
            return ServerStatus(
                name=server.name,
                state=server.state,
                pid=server.pid,
                port=server.port,
                answers=answers,
                is_isolated=is_isolated,
            )
        balancer = next(each for each in self._load_balancers.values() if server.name in each.nodes)
        (_, port), (health_port, _) = self._port_pairs[server.name]
        health = await ask(health_port, "/healthz")
        return ServerStatus(
            name=server.name,
            state=server.state,
            pid=server.pid,
            port=port,
            behind=balancer.name,
            connections=None if health is None else json.loads(health)["connections"],
            answers=health is not None,
            is_isolated=is_isolated,
            is_taken_out=server.name in balancer.taken_out,
            is_partitioned=self._members.is_partitioned(server.name),
        )

    def _linked_nodes(self, server: Server) -> Sequence[str]:
        """The nodes whose links are those of a server."""
        return tuple(server.nodes) if isinstance(server, LoadBalancer) else (server.name,)

    def _is_isolated(self, server: Server) -> bool:
        return self._links.cut_off.issuperset(self._linked_nodes(server))

    def _check_possible(self, action: Action, server: Server) -> None:
        """Refuse to break a server that is already broken. Healing one that is already healed is allowed."""
        if action == "partition" and server.name not in self._members.client_ports:
            raise no_member(server.name)
        if action == "partition" and self._members.is_partitioned(server.name):
            raise EnvironmentFailure(f"{server.name} is partitioned already")
        if action == "isolate" and self._is_isolated(server):
            raise EnvironmentFailure(f"{server.name} is isolated already")
        if (action in _NEEDS_UP and server.state != "up") or (action == "kill" and server.pid is None):
            raise EnvironmentFailure(
                f"cannot {action} {server.name}: it is {server.state}",
                hint=f"`squall cluster heal {server.name}` brings it back",
            )

    async def _carry_out(self, action: Action, server: Server) -> None:
        match action:
            case "stop":
                await server.stop()
            case "kill":
                await server.kill()
            case "restart":
                await server.stop()
                await server.start()
            case "start":
                await server.start()
            case "pause":
                server.pause()
            case "resume":
                server.resume()
            case "partition":
                self._members.partition(server.name)
            case "rejoin":
                self._members.rejoin(server.name)
            case "isolate" | "reconnect":
                change = self._links.cut if action == "isolate" else self._links.join
                await asyncio.gather(*map(change, self._linked_nodes(server)))
