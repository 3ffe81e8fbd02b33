"""How soon 10,000 connections are back after a crash, and how soon they detect a silent peer."""

from __future__ import annotations

import asyncio
from typing import Final

from benchmarks.lab import Lab
from benchmarks.rows import Part, Row, judged
from squall.cluster.bundled.client import started
from squall.cluster.bundled.settings import ClusterSettings
from squall.record.findings import Failover
from squall.runner.run import run_scenario
from squall.scenario.loader import load_scenario
from squall.series.failover import SCENARIOS, execute_failover_test

CONNECTIONS: Final = 10_000
RECONNECT_MAX_S: Final = {"sudden_termination": 10.0, "lb_crash": 20.0}
SILENCE_S: Final = 2.0


def reconnects(lab: Lab) -> Part:
    """The two crashes of `squall failover`, at full size."""
    crashes = [each for each in SCENARIOS if each.failure_type in RECONNECT_MAX_S]
    result = asyncio.run(execute_failover_test(failover_scenarios=crashes, out=lab.fresh("failover")))
    rows = [
        _row(
            f"{CONNECTIONS:,} connections back: {each.scenario}",
            each.metrics.reconnected_s if each.metrics else None,
            RECONNECT_MAX_S[each.failure_type],
        )
        for each in result.scenarios
    ]
    return Part(rows=rows, commands=["squall failover --scale full"])


def silent_peers(lab: Lab) -> Part:
    """All nodes of the bundled cluster freeze."""
    failover = asyncio.run(_pause_all(lab))
    what = f"silent connections detected, {failover.lost:,} of {CONNECTIONS:,}, deadline {SILENCE_S:g} s"
    last_s = failover.detection_last_s if failover.lost == CONNECTIONS else None
    return Part(rows=[_row(what, last_s, SILENCE_S + 0.5)])


async def _pause_all(lab: Lab) -> Failover:
    async with started(ClusterSettings(name="bench", backup_nodes=0)) as cluster:
        reconnect = {"after_drop": True, "silence": SILENCE_S}
        settings = {
            "target": cluster.urls[0],
            "load": {
                "connections": CONNECTIONS,
                "ramp_up": 10,
                "hold": 12,
                "ramp_down": 1,
                "reconnect": reconnect,
            },
            "traffic": {"rate": 0.5},
            "outputs": {"out": str(lab.fresh("silence"))},
            "cluster": {"by": "bundled", "name": cluster.name, "nodes": cluster.nodes},
            "faults": [{"kind": "pause", "nodes": "all", "at": 5}],
        }
        result = await run_scenario(load_scenario(settings).scenario)
    return result.summary.faults.failovers[0]


def _row(what: str, seconds: float | None, bound_s: float) -> Row:
    measured, verdict = (
        ("not all", "not met") if seconds is None else (f"{seconds:.2f} s", judged(seconds, bound_s))
    )
    return Row(what=what, measured=measured, bound=f"≤ {bound_s:g} s", verdict=verdict)
