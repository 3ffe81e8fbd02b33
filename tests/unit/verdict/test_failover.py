"""The bounds of a run that breaks nodes: each with a run that keeps it, one that breaks it, and one that leaves it open."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec.structs import replace

from made_runs import messages, phase, second, some_totals
from squall.metrics.totals import Follower
from squall.record.findings import Failover, ServiceLevel
from squall.record.verdicts import Judgement
from squall.scenario.loader import load_scenario
from squall.verdict.failover import judge_failovers

USUAL = ServiceLevel(connections=300, delivered_hz=1000, response_p95_ms=10)
SEEN = Failover(
    name="kill",
    nodes=("a",),
    ordered_s=10,
    took_s=10.2,
    verified=True,
    zero_s=10.1,
    lost=100,
    missing_most=0.34,
    recovery_s=4.0,
    watched_s=15,
    before=USUAL,
    after=USUAL,
)


class Seen(Follower):
    def __init__(self, *found: Failover) -> None:
        self.found = found

    def sections(self) -> dict[str, Any]:
        return {"failovers": list(self.found)}


def judge(
    seen: Failover | None = SEEN, fault: dict[str, Any] | None = None, **counts: int
) -> dict[str, Judgement]:
    asked = {"kind": "kill", "nodes": ["a"], "at": "10s", **(fault or {})}
    cluster = {"by": "docker", "nodes": ["a", "b", "c"], "load_balancers": ["lb"]}
    scenario = load_scenario({"target": "ws://localhost:1/", "cluster": cluster, "faults": [asked]}).scenario
    found = [] if seen is None else [seen]
    totals = some_totals(phases=[phase(1, "hold", "sustained", 0, None)], followers=[Seen(*found)])
    totals.add(second(0, messages(10_000, **counts)))
    return {each.name: each for each in judge_failovers(scenario, totals)}


def truths(**given: Any) -> dict[str, str]:
    return {name: each.truth for name, each in judge(**given).items()}


def test_a_good_failover_keeps_every_bound() -> None:
    got = judge()
    assert {name: each.truth for name, each in got.items()} == {
        "kill: in effect": "passed",
        "kill: connections": "passed",
        "kill: recovery": "passed",
        "messages lost": "passed",
    }
    assert got["kill: connections"].evidence == "34 % of the connections at one moment"


@pytest.mark.parametrize(
    ("name", "changed", "truth"),
    [
        ("kill: in effect", {"verified": False}, "unknown"),
        ("kill: connections", {"missing_most": 0.4}, "failed"),
        ("kill: connections", {"missing_most": None}, "unknown"),
        ("kill: recovery", {"healing_s": 15.0}, "passed"),
        ("kill: recovery", {"healing_s": 13.0}, "unknown"),
        ("kill: recovery", {"healing_s": 45.0, "recovery_s": 36.0}, "failed"),
        ("kill: recovery", {"recovery_s": 31.0}, "failed"),
        ("kill: recovery", {"recovery_s": None, "watched_s": 20}, "unknown"),
        ("kill: recovery", {"recovery_s": None, "watched_s": 60}, "failed"),
    ],
)
def test_each_bound_can_fail_or_stay_open(name: str, changed: dict[str, Any], truth: str) -> None:
    assert truths(seen=replace(SEEN, **changed))[name] == truth


def test_where_all_connections_may_go_all_must_come_back() -> None:
    everybody = {"nodes": ["lb"]}
    gone = replace(SEEN, missing_most=1.0)
    assert truths(seen=gone, fault=everybody)["kill: connections"] == "passed"
    fewer = replace(gone, still_missing=1)
    assert truths(seen=fewer, fault=everybody)["kill: connections"] == "failed"


@pytest.mark.parametrize(
    ("counts", "truth"), [({"lost": 9}, "passed"), ({"lost": 11}, "failed"), ({"unknown": 11}, "unknown")]
)
def test_less_than_a_thousandth_of_the_messages_may_be_lost(counts: dict[str, int], truth: str) -> None:
    delivered = 10_000 - sum(counts.values())
    assert truths(delivered=delivered, **counts)["messages lost"] == truth


def test_a_fault_that_never_began_is_not_judged_by_what_was_not_seen() -> None:
    got = truths(seen=None)
    assert {got[f"kill: {what}"] for what in ("in effect", "connections", "recovery")} == {"unknown"}


def test_recovery_after_healing_counts_if_no_node_was_left() -> None:
    assert truths(seen=replace(SEEN, healing_s=13.0), fault={"nodes": ["lb"]})["kill: recovery"] == "passed"
