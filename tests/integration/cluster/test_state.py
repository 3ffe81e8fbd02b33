"""The bundled cluster keeps keys and sessions in etcd, also through partitions; each bug does what its name says."""

from __future__ import annotations

import asyncio
import json
import shutil
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import psutil
import pytest
from websockets.asyncio.client import connect

from squall.cluster.bundled.client import BundledCluster, started
from squall.cluster.bundled.http_probe import ask as http_get
from squall.cluster.bundled.settings import ClusterSettings
from squall.errors import EnvironmentFailure, PlanError

pytestmark = [
    pytest.mark.usefixtures("left_over"),
    pytest.mark.skipif(shutil.which("etcd") is None, reason="needs etcd: apt install etcd-server"),
]

STATE = ClusterSettings(state=True, backup_nodes=0, node_names=("a", "b", "c"))
Message = dict[str, Any]
READ, HEALTH = {"op": "read", "key": "k"}, {"op": "health"}


def write(value: object) -> Message:
    return {"op": "write", "key": "k", "value": value}


async def ask(cluster: BundledCluster, node: str, *requests: Message, **until: object) -> list[Message]:
    """The replies on a new connection, once they have these fields: an election takes a while."""
    async with asyncio.timeout(40), connect(cluster.node_urls[node] + "state") as client:
        while True:
            for number, request in enumerate(requests):
                await client.send(json.dumps({"id": number, **request}))
            replies = [json.loads(await client.recv()) for _ in requests]
            if all(each.get(name) == value for each in replies for name, value in until.items()):
                return sorted(replies, key=lambda each: each["id"])


async def is_ready(cluster: BundledCluster, node: str) -> bool:
    return await http_get(urlsplit(cluster.node_urls[node]).port or 0, "/readyz", 20) is not None


def test_only_a_majority_writes_and_every_side_reads(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ETCD_NAME", "meant-for-another-etcd")

    async def run() -> None:
        async with started(STATE) as cluster:
            await ask(cluster, "a", write(1), ok=True)
            await cluster.act("partition", "a")
            assert (await cluster.is_up("a"), await cluster.is_up("a", "peer_check")) == (True, False)
            await ask(cluster, "b", write(2), ok=True)
            await ask(cluster, "a", HEALTH, healthy=False)
            assert await ask(cluster, "a", write(3), READ) == [
                {"id": 0, "node": "a", "ok": False, "error": "no_quorum"},
                {"id": 1, "node": "a", "ok": True, "value": 1, "fresh": False},
            ]
            assert (await is_ready(cluster, "a"), await is_ready(cluster, "b")) == (False, True)
            await cluster.act("partition", "b")
            for node in "bc":
                await ask(cluster, node, HEALTH, healthy=False)
                refused, stale = await ask(cluster, node, write(4), READ)
                assert (refused["error"], stale["fresh"]) == ("no_quorum", False)
            await cluster.act("kill", "b")
            assert await cluster.heal() == [("a", "rejoin"), ("b", "start"), ("b", "rejoin")]
            for node in "abc":
                assert (await ask(cluster, node, READ, fresh=True))[0]["value"] == 2
            assert (await ask(cluster, "a", READ | {"fresh": False}))[0]["fresh"] is False
            wrong = {"op": "erase"}, {"op": "read"}, {"op": "write", "key": "k"}, write("x" * 20_000)
            assert [each["error"] for each in await ask(cluster, "a", *wrong)] == ["bad_request"] * 4
            with pytest.raises(PlanError, match="has no etcd member"):
                await cluster.act("partition", "nginx-lb-primary")

    asyncio.run(run())


def test_the_bugs_of_a_partition_and_a_kill_in_the_middle_of_it(left_over: Callable[[], list[Any]]) -> None:
    async def run() -> None:
        async with started(
            replace(STATE, bugs=("stale-as-fresh", "write-without-quorum", "lie-health"))
        ) as cluster:
            await cluster.act("partition", "a")
            await ask(cluster, "a", write(1), ok=True)
            stale, health = await ask(cluster, "a", READ, HEALTH)
            assert (stale["value"], stale["fresh"], health["healthy"]) == (None, True, True)
            assert await is_ready(cluster, "a")
            psutil.Process(psutil.Process((await cluster.status("a"))[0].pid).ppid()).kill()
            assert left_over() == []
            with pytest.raises(EnvironmentFailure):
                await cluster.status()

    asyncio.run(run())


@pytest.mark.parametrize("bug", ["ack-early", "forget-sessions", "mix-sessions", "drop-field"])
def test_a_bug_changes_some_keys_or_some_sessions(bug: str) -> None:
    values = [{"user": number, "cart": [number]} for number in range(200)]

    async def changed(cluster: BundledCluster, kind: str) -> list[tuple[Message, Any]]:
        await ask(cluster, "a", *({"op": "write", kind: str(v["user"]), "value": v} for v in values), ok=True)
        replies = await ask(cluster, "a", *({"op": "read", kind: str(v["user"])} for v in values), fresh=True)
        return [(v, each["value"]) for v, each in zip(values, replies, strict=True) if v != each["value"]]

    async def run() -> None:
        async with started(replace(STATE, node_names=("a",), bugs=(bug,))) as cluster:
            keys, sessions = await changed(cluster, "key"), await changed(cluster, "session")
        affected, others = (keys, sessions) if bug == "ack-early" else (sessions, keys)
        assert 10 <= len(affected) <= 60
        assert others == []
        for written, found in affected:
            assert found in {"mix-sessions": values, "drop-field": [{"user": written["user"]}]}.get(
                bug, [None]
            )

    asyncio.run(run())


@pytest.mark.parametrize(
    ("own", "stops", "said"),
    [
        ({"by": "bundled"}, False, "partition of a is on, for 1 s\n"),
        ({"check": "true {node}"}, False, "partition of a is on, for 1 s (not verified)"),
        ({"peer_check": "true {node}", "timeout": 1}, True, "still connected to the other nodes"),
    ],
    ids=["verified", "no peer check", "does not take"],
)
def test_a_partition_as_the_fault_of_a_run(tmp_path: Path, own: Message, stops: bool, said: str) -> None:
    async def run() -> None:
        async with started(replace(STATE, node_names=("a",))) as cluster:
            commands = {} if "by" in own else {"partition": "true {node}", "rejoin": "true {node}"}
            scenario = {
                "target": cluster.urls[0],
                "load": {
                    "connections": 2,
                    "hold": 2,
                    "ramp_up": {"kind": "linear", "duration": 0.1},
                    "ramp_down": {"duration": 0.1},
                },
                "cluster": {"nodes": ["a"], "commands": commands, **own},
                "faults": [{"kind": "partition", "nodes": "all", "at": 0.2, "for": 1}],
            }
            (tmp_path / "s.json").write_text(json.dumps(scenario))
            process = await asyncio.create_subprocess_exec(
                *(sys.executable, "-m", "squall", "run", "s.json"),
                cwd=tmp_path,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.STDOUT,
            )
            assert said in (await process.communicate())[0].decode()
            assert (process.returncode == 111) == stops
            assert await cluster.heal() == []

    asyncio.run(run())
