"""The steps of the session and partition tests, and what they refuse before anything starts."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from squall import LoadTester
from squall.consistency.history import Operation
from squall.errors import EnvironmentFailure, SquallError
from squall.record.snapshots import FAULT, FAULT_ORDERED, Event
from squall.scenario.loader import load_scenario
from squall.series.base import FinishedStep, Target
from squall.series.partition import PartitionSeries
from squall.series.sessions import SessionsSeries, affected
from squall.series.state import bundled_messages, outcome_with
from squall.verdict.judgement import Estimate, judge_figure
from unit.reports.reported import passed

OWN = {
    "target": "ws://127.0.0.1:1/",
    "cluster": {"by": "bundled", "name": "not-up", "nodes": ["a", "b", "c"]},
    "exchange": bundled_messages("key"),
}
SESSIONS, PARTITION = (
    LoadTester.execute_session_state_failover_test,
    LoadTester.execute_network_partition_test,
)


def split(first: str, second: str, **more: str) -> dict[str, Any]:
    return {
        "partition_scenarios": [
            {"scenario": "s", "partition": {"group1": [*first], "group2": [*second]}, **more}
        ]
    }


def test_partitions_have_their_sides_and_their_load() -> None:
    one, each = PartitionSeries.requested("full").steps(Target(load_scenario(OWN).scenario, bundled=False))
    assert [step.settings["faults"][0]["nodes"] for step in (one, each)] == [["a"], ["a", "b", "c"]]
    workload = one.settings["exchange"]["workload"]
    assert workload.pop("prefix") != each.settings["exchange"]["workload"]["prefix"]
    assert workload == {"keys": 1000, "writers": 1000, "write_every": 1, "read_every": 1}


def test_sessions_have_their_failures_and_the_connections_of_the_scenario() -> None:
    target = Target(load_scenario({**OWN, "load": {"connections": 70}}).scenario, bundled=False)
    steps = SessionsSeries.requested("full").steps(target)
    assert [each.settings["faults"][0]["kind"] for each in steps] == ["stop", "isolate", "kill"]
    assert {each.settings["load.connections"] for each in steps} == {70}


def test_recovery_from_a_silent_node_counts_from_the_fault() -> None:
    rows = [("write", 1, "ok", "a"), ("read", 50, "unknown", "a"), ("read", 60, "ok", "b")]
    operations = [
        Operation(client=0, op=op, value="x", start_ns=at, end_ns=at, outcome=outcome, node=node)
        for op, at, outcome, node in rows
    ]
    events = [Event(at_ns=at, kind=kind, text="", node="a") for at, kind in ((5, FAULT_ORDERED), (9, FAULT))]
    assert [(each.lost_ns, each.answered_ns) for each in affected(operations, events, "ab")] == [(9, 60)]


@pytest.mark.parametrize(
    ("test", "arguments", "words"),
    [
        (SESSIONS, {"failover_scenarios": ["fire"]}, "no failure 'fire'"),
        (SESSIONS, {"connections": 2}, "a connection for each"),
        (SESSIONS, {"session_types": [{"type": "t", "state_data": []}]}, "a field"),
        (SESSIONS, {"cluster.by": "commands"}, "none of the failures"),
        (SESSIONS, {"cluster": None}, "needs a cluster"),
        (SESSIONS, {"exchange": {"kind": "echo"}}, "how state is written"),
        (SESSIONS, {"exchange": {"kind": "user", "script": "squall:User"}}, "no `async def write"),
        (SESSIONS, {"bugs": ["drop-field"]}, "only in the bundled"),
        (SESSIONS, {"faults": [{"kind": "kill"}]}, "decides what fails"),
        (PARTITION, {"cluster.by": "docker"}, "cluster.commands.partition"),
        (PARTITION, {"duration": "9h"}, "at most 5,000,000"),
        (PARTITION, {"test_load": {"connections": 5}}, "6 connections or more"),
        (PARTITION, {"test_load": {"write_operations_per_second": 0}}, "above 0"),
        (PARTITION, {"cluster_configuration": {"replication_factor": 2}}, "must be 3"),
        (PARTITION, {"cluster_configuration": {"consensus": "paxos"}}, "consensus"),
        (PARTITION, split("a", "b"), "each node once"),
        (PARTITION, split("ab", "cd") | {"cluster.nodes": [*"abcd"]}, "only one side"),
        (PARTITION, split("a", "bc", expected_behavior="no_writes_accepted"), "minority_becomes_readonly"),
    ],
)
def test_bad_input_is_refused(test: Any, arguments: dict[str, Any], words: str, tmp_path: Path) -> None:
    with pytest.raises(SquallError, match=words):
        asyncio.run(test(scenario=OWN, scale="smoke", out=tmp_path / "out", **arguments))
    assert not (tmp_path / "out").exists()


def test_missing_etcd_is_named_with_its_package(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(EnvironmentFailure, match="etcd-server"):
        asyncio.run(PARTITION(scale="smoke", out=tmp_path / "out"))


@pytest.mark.parametrize(
    ("name", "lag_ms", "code"),
    [("read availability", 90, 99), ("read availability", 600, 110), ("no data loss", 600, 99)],
)
def test_an_overloaded_squall_does_not_blame_the_service_for_times(name: str, lag_ms: int, code: int) -> None:
    summary = passed()[1]
    latency = replace(summary.latency, pacer_lag=replace(summary.latency.pacer_lag, p99=lag_ms))
    step = FinishedStep(
        requested="",
        scenario=load_scenario(OWN).scenario,
        summary=replace(summary, latency=latency),
        folder=Path(),
    )
    found = outcome_with(step, [judge_figure(name, Estimate.exact(1, ""))], [])
    assert (found["exit_code"], found["valid"]) == (code, code == 99)
