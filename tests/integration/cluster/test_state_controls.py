"""The session and partition tests on small bundled clusters: each bug fails its own verdict, and a clean one none.

`make test` runs a few cases; `make controls` ten seeds of each bug, and fifty clean partitions.
"""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from squall import LoadTester
from squall.cluster.bundled.etcd import find_etcd
from squall.errors import EnvironmentFailure, ExitCode
from squall.fleet.inline import InlineFleet
from squall.series.partition import ClusterConfiguration, PartitionResult, default_scenarios
from squall.series.sessions import FAILURES, SessionFailureResult

VERDICT_OF = {
    "ack-early": "no data loss",
    "stale-as-fresh": "consistency",
    "write-without-quorum": "split brain prevented",
    "lie-health": "health checks",
}
FATE_OF = {"forget-sessions": "forgotten", "mix-sessions": "mixed_up", "drop-field": "incomplete"}
SMALL: dict[str, Any] = {"baseline": 1, "fleet": InlineFleet, "outputs": {"html": False, "csv": False}}


@pytest.fixture(autouse=True)
def _needs_etcd(left_over: object) -> None:
    del left_over
    try:
        find_etcd()
    except EnvironmentFailure as missing:
        pytest.skip(missing.message)


def seeds(count: int, always: int = 0) -> list[Any]:
    return [pytest.param(seed, marks=[] if seed < always else [pytest.mark.matrix]) for seed in range(count)]


def partition(out: Path, seed: int, *bugs: str, is_equal: bool = False) -> PartitionResult:
    """The seed also chooses the node that is cut off."""
    nodes = ClusterConfiguration().nodes
    running = LoadTester.execute_network_partition_test(
        partition_scenarios=[default_scenarios(nodes[seed % 3 :] + nodes[: seed % 3])[is_equal]],
        test_load={"connections": 30, "write_operations_per_second": 12, "read_operations_per_second": 45},
        duration=7,
        healing=9,
        bugs=bugs,
        seed=seed,
        out=out,
        **SMALL,
    )
    return asyncio.run(running).scenario_results[0]


def sessions(out: Path, seed: int, *bugs: str) -> tuple[SessionFailureResult, Counter[str]]:
    running = LoadTester.execute_session_state_failover_test(
        connections=120,
        failover_scenarios=[list(FAILURES)[seed % 3]],
        duration=8,
        bugs=bugs,
        seed=seed,
        out=out,
        **SMALL,
    )
    (result,) = asyncio.run(running).results_by_failure
    return result, sum((Counter(each.sessions) for each in result.results_by_session_type), Counter())


@pytest.mark.parametrize("seed", seeds(50, always=1))
def test_a_clean_partition_raises_no_alarm(tmp_path: Path, seed: int) -> None:
    result = partition(tmp_path, seed, is_equal=bool(seed % 2))
    assert (result.outcome, result.linearizable) == ("passed", True), result.reasons
    for side in result.sides:
        assert side.writes_attempted > 0
        assert (side.writes_acknowledged > 0) == side.has_quorum


@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.parametrize("bug", VERDICT_OF)
def test_a_bug_fails_its_verdict_and_no_other(tmp_path: Path, bug: str, seed: int) -> None:
    result = partition(tmp_path, seed, bug)
    assert [each.name for each in result.bounds if each.truth == "failed"] == [VERDICT_OF[bug]], (
        result.reasons
    )
    assert result.exit_code == ExitCode.FAILED
    assert result.counter_examples


@pytest.mark.parametrize("seed", seeds(9, always=1))
def test_a_clean_cluster_preserves_every_session(tmp_path: Path, seed: int) -> None:
    result, fates = sessions(tmp_path, seed)
    assert fates.keys() == {"preserved"}, result.reasons
    assert [
        each.name for each in result.bounds if each.truth != "passed" and "recovery" not in each.name
    ] == []


@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.parametrize("bug", FATE_OF)
def test_a_session_bug_is_named_and_no_other(tmp_path: Path, bug: str, seed: int) -> None:
    result, fates = sessions(tmp_path, seed, bug)
    assert fates.keys() == {"preserved", FATE_OF[bug]}, result.reasons
    failed = {each.name.rpartition(": ")[2] for each in result.bounds if each.truth == "failed"}
    assert failed == {"preserved", *(("sessions mixed up", "consistency") if bug == "mix-sessions" else ())}


def test_a_run_that_is_killed_in_a_partition_leaves_a_history_and_no_process(
    tmp_path: Path, left_over: Callable[[], list[Any]]
) -> None:
    squall, history = [sys.executable, "-m", "squall"], tmp_path / "1-minority-partition" / "history.jsonl"
    command = [*squall, "partition", "--scale", "smoke", "--bug", "write-without-quorum", "-d", "1m"]
    with subprocess.Popen([*command, "--out", tmp_path], stdout=subprocess.DEVNULL) as process:
        try:
            while not history.exists() or history.read_bytes().count(b'"fresh":false') < 300:
                assert process.poll() is None
                asyncio.run(asyncio.sleep(0.2))
        finally:
            process.kill()
    assert left_over() == []
    checked = subprocess.run([*squall, "check", tmp_path], capture_output=True, text=True, check=False)
    assert checked.returncode == ExitCode.FAILED, checked
    assert "partition: ws-primary-1 | ws-primary-2, ws-primary-3" in checked.stdout
    assert "had not been written" not in checked.stdout
