"""The times of a failover against the cluster's own log: a node is broken at a moment that squall is not told."""

from __future__ import annotations

import asyncio
import random
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final

import pytest

from squall.cluster.base import UNDONE_BY, Action
from squall.cluster.bundled.client import BundledCluster, start
from squall.cluster.bundled.event_log import read_events
from squall.cluster.bundled.nginx import find_nginx
from squall.cluster.bundled.settings import ClusterSettings
from squall.errors import EnvironmentFailure
from squall.live.base import LiveView
from squall.record.snapshots import Event
from squall.runner.active import RunResult
from squall.scenario.models import Scenario

NODE: Final = "ws-node-1"
SILENCE_S: Final = 1.0
TICK_S: Final = 0.02
"""Connections are counted by 10 ms, and the worker needs a moment to see them end."""


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[BundledCluster]:
    try:
        find_nginx()
    except EnvironmentFailure as missing:
        pytest.skip(missing.message)
    with tempfile.TemporaryDirectory(prefix="squall-") as folder:  # short: it has a Unix socket
        monkeypatch.setenv("XDG_RUNTIME_DIR", folder)
        started = asyncio.run(start(ClusterSettings(backup_nodes=0, check_interval=0.5)))
        try:
            yield started
        finally:
            asyncio.run(started.down())


class Clock(LiveView):
    """Finds the start of the run on CLOCK_MONOTONIC, the clock of the cluster's log."""

    start_ns = 0

    def __init__(self) -> None:
        self.texts: dict[str, str] = {}

    def happened(self, event: Event) -> None:
        self.texts[event.kind] = event.text
        if event.kind == "fault_ordered":
            self.start_ns = time.monotonic_ns() - event.at_ns


async def break_when_asked(cluster: BundledCluster, kind: Action, folder: Path) -> None:
    """What the command asks for comes after a time that only this test knows."""
    while not (folder / "asked").exists():  # noqa: ASYNC110 - a command of squall writes it
        await asyncio.sleep(0.005)
    await asyncio.sleep(random.Random(kind).uniform(0.3, 1.2))
    await cluster.act(kind, NODE)
    (folder / "done").touch()


@pytest.mark.parametrize("kind", ["kill", "stop", "pause", "isolate"])
def test_the_times_agree_with_the_log_of_the_cluster(
    cluster: BundledCluster,
    make: Callable[..., Scenario],
    run: Callable[..., RunResult],
    tmp_path: Path,
    kind: Action,
) -> None:
    asked = (
        f"touch {tmp_path}/asked; until test -e {tmp_path}/done; do sleep 0.01; done; sleep 0.7 # {{node}}"
    )
    # The command and its check take their time, as those that start a program do.
    check = f"sleep 0.3; test ! -e {tmp_path}/done # {{node}}"
    healed = f"rm -f {tmp_path}/done # {{node}}"
    nodes: dict[str, Any] = {"nodes": list(cluster.nodes), "check": check, "timeout": 10}
    scenario = make(
        {"hold": 9, "reconnect": {"after_drop": True, "backoff": "50ms", "silence": SILENCE_S}},
        target={"url": cluster.urls[0], "close_timeout": 0.5},
        traffic={"rate": 20},
        delivery={"drain_timeout": 0.5},
        cluster=nodes | {"commands": {kind: asked, UNDONE_BY[kind]: healed}},
        faults=[{"kind": kind, "nodes": [NODE], "at": 4}],
    )
    clock = Clock()
    with ThreadPoolExecutor() as threads:
        breaking = threads.submit(asyncio.run, break_when_asked(cluster, kind, tmp_path))
        result = run(scenario, clock)
        breaking.result()
    [found] = result.summary.faults.failovers
    log = {each.event: each.at_ns for each in read_events(Path(cluster.log)) if each.name == NODE}
    ordered_s, done_s = ((log[event] - clock.start_ns) / 1e9 for event in ("ordered", "done"))
    assert found.zero_s is not None
    assert found.detection_s is not None
    assert found.lost > 0
    # A node goes down while the cluster carries out the action; 10 % of the time to notice, or what can be told apart.
    exact_s = max(0.1 * found.detection_s, TICK_S)
    assert ordered_s - exact_s <= found.zero_s <= done_s + exact_s
    if kind in ("pause", "isolate"):
        assert SILENCE_S * 0.9 <= found.detection_s <= SILENCE_S + 0.5
        assert found.missing_most == pytest.approx(found.lost / found.before.connections)
    else:
        assert found.detection_s < 0.2


def test_detection_by_health_check_and_load_balancer_agrees_with_the_log(
    cluster: BundledCluster, make: Callable[..., Scenario], run: Callable[..., RunResult]
) -> None:
    scenario = make(
        {"hold": 6, "reconnect": {"after_drop": True}},
        target={"url": cluster.urls[0]},
        cluster={"by": "bundled", "nodes": list(cluster.nodes)},
        faults=[{"kind": "kill", "nodes": [NODE], "at": 1}],
    )
    clock = Clock()
    [found] = run(scenario, clock).summary.faults.failovers
    log = [each for each in read_events(Path(cluster.log)) if each.name == NODE]
    for event, after_s in (("missed", found.health_check_s), ("taken_out", found.load_balancer_s)):
        logged_s = (next(each.at_ns for each in log if each.event == event) - clock.start_ns) / 1e9
        assert -TICK_S <= found.zero_s + after_s - logged_s < 0.45  # below the time between two checks


def test_observers_can_be_commands_and_one_that_always_fails_is_not_used(
    make: Callable[..., Scenario], run: Callable[..., RunResult], tmp_path: Path
) -> None:
    down = tmp_path / "down"
    scenario = make(
        {"hold": 4},
        cluster={
            "nodes": ["a"],
            "commands": {"kill": f"(sleep 1; touch {down}) & echo killed token=hunter2", "start": "true"},
            "observers": {"load_balancer": f"test ! -e {down}", "health_check": "false"},
        },
        faults=[{"kind": "kill", "at": 0.2}],
    )
    clock = Clock()
    [found] = run(scenario, clock).summary.faults.failovers
    assert found.health_check_s is None
    assert found.zero_s + found.load_balancer_s >= found.ordered_s + 1
    assert "health_check reports a as down" in clock.texts["observer_unused"]
    assert clock.texts["command_output"] == "output of kill a: killed token=***"
