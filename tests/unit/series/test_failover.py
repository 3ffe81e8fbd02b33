"""The failover test: what it asks of each scenario's run, and what its result and its report say."""

from __future__ import annotations

import asyncio
from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from squall.api import LoadTester
from squall.errors import PlanError
from squall.faults.node import Isolate, Kill, Stop
from squall.record.findings import Failover, ServiceLevel
from squall.reports.document import markdown_of
from squall.scale import SCALES
from squall.scenario.loader import load_scenario
from squall.scenario.models import Scenario
from squall.series.base import Target
from squall.series.failover import (
    SCENARIOS,
    FailoverResult,
    FailoverSeries,
    FailoverSeriesResult,
    FailureResult,
    RecoveryResult,
    ValidationResult,
    recommendations,
    service_after,
)
from squall.series.run import scenario_of

BASE = load_scenario({"target": {"url": ["ws://127.0.0.1:1/", "ws://127.0.0.1:2/"]}}).scenario
NODES = ("ws-node-1",)
BEFORE = ServiceLevel(connections=300, delivered_hz=300, response_p95_ms=10)


def planned(**requested: Any) -> list[Scenario]:
    """The scenarios of the runs on the bundled cluster, before it has an address."""
    test = FailoverSeries.requested("full", **requested)
    return [scenario_of(test, BASE, step, bundled=True) for step in test.steps(Target(BASE, bundled=True))]


def of_own(**settings: Any) -> Target:
    """A cluster of the user's own, with commands for a crash alone."""
    cluster = {"nodes": ["a", "b", "c"], "commands": {"kill": "k {node}", "start": "s {node}"}}
    settings = {"target": "ws://127.0.0.1:9/", "cluster": cluster} | settings
    return Target(load_scenario(settings).scenario, bundled=False)


def result(number: int, outcome: str = "passed") -> FailoverResult:
    asked = SCENARIOS[number]
    good = outcome == "passed"
    return FailoverResult(
        folder=f"{number + 1}-{asked.failure_type}",
        outcome="passed" if good else "failed",
        valid=True,
        exit_code=0 if good else 1,
        reasons=() if good else (f"failed: {asked.failure_type}: recovery: not as before",),
        scenario=asked.scenario,
        failure_type=asked.failure_type,
        affected_nodes=NODES,
        failure=FailureResult(
            injection_successful=True,
            detection_time=50.0,
            recovery_time=1940.0 if good else None,
            connection_loss=0.333,
        ),
        recovery=RecoveryResult(
            service_restored=good,
            performance_restored=good,
            data_integrity_maintained=True,
            no_message_loss=True,
        ),
        validation=ValidationResult(
            recovery_within_time=good, connection_loss_acceptable=True, service_quality_maintained=good
        ),
        messages_sent=5000,
        messages_lost=0,
        metrics=Failover(name=asked.failure_type, nodes=NODES, ordered_s=5.0),
    )


def combined(*results: FailoverResult, left_out: tuple[str, ...] = ()) -> FailoverSeriesResult:
    return FailoverSeries.requested("smoke").combine(results, left_out)


def test_the_full_size_is_the_specification_s() -> None:
    test = FailoverSeries.requested("full")
    assert test.size == (10_000, 5000)
    assert [(each.failure_type, each.expected_recovery_time) for each in test.scenarios] == [
        ("graceful_shutdown", 30),
        ("sudden_termination", 60),
        ("network_partition", 90),
        ("lb_crash", 120),
        ("datacenter_outage", 180),
    ]


def test_each_scenario_breaks_what_it_says() -> None:
    faults = [each.faults[0] for each in planned()]
    assert [type(each) for each in faults] == [Stop, Kill, Isolate, Kill, Kill]
    primary = ("ws-node-1", "ws-node-2", "ws-node-3")
    balancer = ("nginx-lb-primary",)
    assert [each.nodes for each in faults] == [
        primary[:1], primary[:1], primary[:2], balancer, primary + balancer
    ]  # fmt: skip


def test_a_run_waits_for_twice_the_time_that_recovery_may_take() -> None:
    for scenario, asked in zip(planned(), SCENARIOS, strict=True):
        (fault,) = scenario.faults
        assert scenario.load.end_on_recovery
        assert scenario.load.hold - fault.at == 2 * float(asked.expected_recovery_time)


@pytest.mark.parametrize("scale", SCALES)
def test_the_rate_is_for_the_whole_load(scale: Any) -> None:
    test = FailoverSeries.requested(scale)
    (first, *_) = test.steps(Target(BASE, bundled=True))
    scenario = scenario_of(test, BASE, first, bundled=True)
    (population,) = scenario.populations
    assert (scenario.load.connections, population.traffic.rate * test.size[0]) == pytest.approx(test.size)


def test_a_cluster_of_one_s_own_has_the_failures_that_it_has_commands_for() -> None:
    test = FailoverSeries.requested("smoke")
    (step,) = test.steps(of_own())
    assert step.name == "Primary Node Crash"
    assert step.settings["faults"][0]["nodes"] == ("a",)
    assert {name: why.partition(",")[0] for name, why in test.not_possible.items()} == {
        "Single Node Failure": "graceful_shutdown needs a command to stop a node: set cluster.commands.stop",
        "Multiple Node Failure": (
            "network_partition needs a command to isolate a node: set cluster.commands.isolate; network_partition"
            " needs a command to reconnect a node: set cluster.commands.reconnect"
        ),
        "Load Balancer Failure": "needs cluster.load_balancers",
        "Full Primary Cluster Failure": "needs a second entry point in target.url",
    }


def test_its_own_load_stays_unless_another_one_is_given() -> None:
    target = of_own(load={"connections": 40}, traffic={"rate": 3})
    (own,) = FailoverSeries.requested("smoke").steps(target)
    assert own.settings["load.connections"] == 40
    assert "traffic.rate" not in own.settings
    (given,) = FailoverSeries.requested("smoke", connections=50, messages_per_second=25.0).steps(target)
    assert (given.settings["load.connections"], given.settings["traffic.rate"]) == (50, 0.5)


def test_without_a_cluster_or_a_failure_that_it_can_have_there_is_no_test() -> None:
    test = FailoverSeries.requested("smoke")
    with pytest.raises(PlanError, match="there is no cluster"):
        test.steps(Target(BASE, bundled=False))
    alone = {"nodes": ["a"], "commands": {"kill": "k", "start": "s"}}
    with pytest.raises(PlanError, match="Primary Node Crash: needs 2 nodes"):
        test.steps(of_own(cluster=alone))


def test_service_is_as_before_or_only_slower_or_partly_gone() -> None:
    assert service_after(BEFORE, BEFORE) == (True, True)
    assert service_after(BEFORE, replace(BEFORE, response_p95_ms=100)) == (True, False)
    assert service_after(BEFORE, replace(BEFORE, connections=200)) == (False, False)
    assert service_after(None, BEFORE) == (None, None)


def test_the_terminal_ends_with_the_figures_and_how_many_passed() -> None:
    lines = FailoverSeries.lines(combined(result(0), result(1)))
    assert "passed   Single Node Failure: recovery 1.94 s, loss 33.3 %" in lines
    assert lines[-1] == "Failover testing complete: 2 of 2 scenarios ran, 2 passed"


def test_one_that_fails_and_one_that_did_not_run_are_counted() -> None:
    found = combined(result(0), result(1, "failed"), left_out=("Load Balancer Failure",))
    assert (found.outcome, found.exit_code) == ("failed", 1)
    lines = FailoverSeries.lines(found)
    assert "failed   Primary Node Crash: recovery not measured, loss 33.3 %" in lines
    assert lines[-1] == "Failover testing complete: 2 of 3 scenarios ran, 1 passed"


def test_the_page_has_a_row_for_each_scenario() -> None:
    text = markdown_of(FailoverSeries.report(combined(result(0))), {})
    assert (
        "| Single Node Failure | ws-node-1 | 50 ms | 33.3 % | not measured | 1.94 s | 0 of 5,000 | passed |"
        in text
    )


def test_advice_has_evidence_and_a_sound_scenario_gets_none() -> None:
    assert recommendations([result(0)]) == []
    late = replace(result(1), failure=replace(result(1).failure, detection_time=1690.0))
    (advice,) = recommendations([result(0), late])
    assert advice.advice.startswith("Send heartbeats")
    assert advice.evidence == ("Primary Node Crash: noticed after 1.69 s",)
    assert len(recommendations([result(0, "failed")])) == 2


def test_a_report_is_made_of_results_and_of_mappings() -> None:
    good, bad = result(0), result(1, "failed")
    mapping = {
        name: msgspec.to_builtins(getattr(bad, name)) for name in ("failure", "recovery", "validation")
    }
    report = asyncio.run(
        LoadTester.generate_failover_report(scenarios=[good, {"scenario": "Mine", **mapping}])
    )
    assert report.scenarios_passed == 1
    assert "| Mine | 50 ms | 33.3 % | not measured | failed |" in report.markdown
    assert len(report.recommendations) == 2
    brief = LoadTester.generate_failover_report(
        scenarios=[good], recommendations=False, include_metrics=False
    )
    assert "| Single Node Failure | passed |" in asyncio.run(brief).markdown
    with pytest.raises(PlanError, match="missing required field"):
        asyncio.run(LoadTester.generate_failover_report(scenarios=[{"scenario": "Mine"}]))
