"""The bundled cluster does what it is told, and clients notice what they would notice of a real one."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import psutil
import pytest
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus

from squall.cluster.base import UNDONE_BY, Action
from squall.cluster.bundled.client import BundledCluster, start, started
from squall.cluster.bundled.event_log import read_events
from squall.cluster.bundled.settings import ClusterSettings, log_of
from squall.errors import EnvironmentFailure, PlanError

pytestmark = pytest.mark.usefixtures("left_over")

QUICK = ClusterSettings(check_interval=0.2, backup_check_interval=0.2)
SMALL = ClusterSettings(nodes=2, backup_nodes=0, check_interval=0.2)


def node_of(client: ClientConnection) -> str:
    assert client.response is not None
    return client.response.headers["X-Squall-Node"]


async def eventually(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(20):
        while not condition():  # noqa: ASYNC110 - the log is written by another process
            await asyncio.sleep(0.02)


def events(cluster: BundledCluster, event: str) -> list[str]:
    return [each.name for each in read_events(Path(cluster.log)) if each.event == event]


def test_each_load_balancer_leads_to_its_nodes() -> None:
    async def run() -> None:
        async with started(QUICK) as cluster:
            assert cluster.load_balancers == ("nginx-lb-primary", "nginx-lb-backup")
            reached = []
            for url in cluster.urls:
                clients = [await connect(url) for _ in range(12)]
                reached.append({node_of(client) for client in clients})
                await clients[0].send("there and back")
                assert await clients[0].recv() == "there and back"
                await asyncio.gather(*(client.close() for client in clients))
            assert reached == [{"ws-node-1", "ws-node-2", "ws-node-3"}, {"ws-backup-1", "ws-backup-2"}]
            assert cluster.nodes == ("ws-node-1", "ws-node-2", "ws-node-3", "ws-backup-1", "ws-backup-2")

    asyncio.run(run())


@pytest.mark.parametrize("server", ["ws-node-1", "nginx-lb-primary"])
def test_what_breaks_a_server_can_be_undone(server: str) -> None:
    async def run() -> None:
        async with started(SMALL) as cluster:
            assert await cluster.is_up(server)
            for action, undo in UNDONE_BY.items():
                if action == "partition":
                    continue  # needs etcd: see test_state.py
                await cluster.act(action, server)
                assert not await cluster.is_up(server), action
                with pytest.raises(EnvironmentFailure, match=f"{server}.* is "):
                    await cluster.act(action, server)
                await cluster.act(undo, server)
                await cluster.act(undo, server)  # healing what is whole does no harm
                assert await cluster.is_up(server), undo
            await cluster.act("restart", server)
            assert await cluster.is_up(server)

    asyncio.run(run())


def test_a_killed_node_cuts_its_clients_who_get_in_elsewhere_at_once() -> None:
    async def run() -> None:
        async with started(SMALL) as cluster:
            clients = [await connect(cluster.urls[0]) for _ in range(6)]
            lost = [client for client in clients if node_of(client) == "ws-node-1"]
            kept = [client for client in clients if node_of(client) == "ws-node-2"]
            assert lost
            await cluster.act("kill", "ws-node-1")
            for client in lost:
                with pytest.raises(ConnectionClosed) as end:
                    await client.recv()
                assert end.value.rcvd is None  # no close frame
            back = [await connect(cluster.urls[0]) for _ in lost]
            assert {node_of(client) for client in back} == {"ws-node-2"}
            await kept[0].send("still here")
            assert await kept[0].recv() == "still here"
            await asyncio.gather(*(client.close() for client in (*kept, *back)))

    asyncio.run(run())


def test_a_stopped_node_says_goodbye_at_the_drain_rate() -> None:
    async def run() -> None:
        async with started(ClusterSettings(nodes=1, backup_nodes=0, drain_rate=20)) as cluster:
            clients = [await connect(cluster.urls[0]) for _ in range(20)]
            loop = asyncio.get_running_loop()
            begun = loop.time()

            async def closed(client: ClientConnection) -> float:
                await client.wait_closed()
                assert client.close_code == 1001
                return loop.time() - begun

            async def refuses_others() -> None:
                await clients[0].wait_closed()
                assert not await cluster.is_up("ws-node-1")
                with pytest.raises(InvalidStatus, match="502"):
                    await connect(cluster.urls[0])
                assert sum(client.close_code is None for client in clients) > 5

            ends, _, _ = await asyncio.gather(
                asyncio.gather(*map(closed, clients)), cluster.act("stop", "ws-node-1"), refuses_others()
            )
            assert 0.9 <= max(ends) - min(ends) < 5
            assert sum(end - min(ends) < 0.4 for end in ends) <= 10
            assert (await cluster.status())[1].state == "stopped"

    asyncio.run(run())


def test_an_isolated_node_is_silent_and_nothing_is_lost_when_it_is_back() -> None:
    async def run() -> None:
        async with started(ClusterSettings(nodes=1, backup_nodes=0, check_interval=60)) as cluster:
            client = await connect(cluster.urls[0])
            await client.send("1")
            assert await client.recv() == "1"
            await cluster.act("isolate", "ws-node-1")
            await client.send("2")
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(client.recv(), 0.5)
            with pytest.raises(InvalidStatus, match="502"):
                await connect(cluster.urls[0])
            await cluster.act("reconnect", "ws-node-1")
            await client.send("3")
            assert [await client.recv(), await client.recv()] == ["2", "3"]
            await client.close()

    asyncio.run(run())


@pytest.mark.parametrize("action", ["kill", "pause", "isolate"])
def test_health_checks_take_a_node_out_and_back_in(action: Action) -> None:
    async def run() -> None:
        async with started(SMALL) as cluster:
            await cluster.act(action, "ws-node-1")
            await eventually(lambda: events(cluster, "taken_out") == ["ws-node-1"])
            assert events(cluster, "missed") == ["ws-node-1"] * 2
            clients = [await connect(cluster.urls[0]) for _ in range(4)]
            assert {node_of(client) for client in clients} == {"ws-node-2"}
            assert await cluster.heal() == [("ws-node-1", UNDONE_BY[action])]
            await eventually(lambda: events(cluster, "taken_back") == ["ws-node-1"])
            clients += [await connect(cluster.urls[0]) for _ in range(4)]
            assert "ws-node-1" in {node_of(client) for client in clients[4:]}
            await asyncio.gather(*(client.close() for client in clients))

    asyncio.run(run())


def test_what_somebody_else_killed_is_noticed_and_healed() -> None:
    async def run() -> None:
        async with started(SMALL) as cluster:
            pids = {each.name: each.pid for each in await cluster.status()}
            for name in ("ws-node-1", "nginx-lb-primary"):
                psutil.Process(pids[name]).kill()
            await eventually(lambda: len(events(cluster, "ended")) == 2)
            assert {each.name: each.state for each in await cluster.status()} == {
                "nginx-lb-primary": "ended", "ws-node-1": "ended", "ws-node-2": "up",
            }  # fmt: skip
            await cluster.heal()
            assert await cluster.is_up("ws-node-1")
            await (await connect(cluster.urls[0])).close()

    asyncio.run(run())


def test_the_log_has_every_action_from_its_order_to_its_effect(tmp_path: Path) -> None:
    kept = tmp_path / "kept.jsonl"

    async def run() -> None:
        async with started(replace(SMALL, log=str(kept))) as cluster:
            await cluster.act("kill", "ws-node-2")
            with pytest.raises(EnvironmentFailure):
                await cluster.act("pause", "ws-node-2")
            log = [
                each for each in read_events(Path(cluster.log)) if each.name == "ws-node-2" and each.action
            ]
            assert [(each.event, each.action) for each in log] == [
                ("ordered", "kill"), ("done", "kill"), ("ordered", "pause"), ("failed", "pause"),
            ]  # fmt: skip
            assert sorted(log, key=lambda each: each.at_ns) == log
            assert log_of(cluster.name).read_bytes() == kept.read_bytes()

    asyncio.run(run())
    assert [each.event for each in read_events(kept)][-1] == "down"


def test_mistakes_are_answered_with_what_is_known() -> None:
    async def run() -> None:
        async with started(SMALL) as cluster:
            with pytest.raises(PlanError) as unknown:
                await cluster.act("kill", "ws-node-9")
            assert unknown.value.hint == "there are nginx-lb-primary, ws-node-1, ws-node-2"
            with pytest.raises(EnvironmentFailure, match="'default' is up already"):
                await start(SMALL)
            port = int(re.findall(r"\d+", cluster.urls[0])[-1])
            with pytest.raises(EnvironmentFailure, match=rf"port {port}: .* by nginx \(process \d+\)"):
                await start(ClusterSettings(name="other", port=port))
            assert await cluster.is_up("ws-node-1")
        with pytest.raises(EnvironmentFailure, match="no cluster 'default' is up"):
            await BundledCluster.found()

    asyncio.run(run())
