"""Whether a level held, and who was the limit."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from made_runs import S, a_run, connections, messages, phase, scenario, second
from squall.errors import ExitCode
from squall.metrics.summary import summarise
from squall.record.resources import ResourceSample
from squall.series.base import FinishedStep
from squall.series.capacity_level import CapacityLevel, Flow, flow_in, judge_level
from squall.verdict.judge import judge
from unit.series.test_delivery import HEADER

KEPT_UP = Flow(due=1100, delivered=1100, seconds=10)
BEHIND = Flow(due=1100, delivered=1000, seconds=10)


def level(
    *extra: Any,
    bound: str = "ws_response_time p(95)<100",
    held: int = 10,
    flow: Flow = KEPT_UP,
    cores: float = 0.1,
    error: ExitCode = ExitCode.PASSED,
    **settings: Any,
) -> CapacityLevel:
    """A run of ten connections with a response time of 20 ms."""
    metric, threshold = bound.split()
    asked, totals = (
        scenario(thresholds=[{"metric": metric, "threshold": threshold}], **settings),
        a_run(*extra),
    )
    for at_s in (2, 3):
        totals.sampled(
            ResourceSample(at_ns=at_s * S, source="generator", role="generator", cpu_process_max_cores=cores)
        )
    summary = summarise(
        HEADER, list(totals.phases.values()), totals, judge(asked, totals, run_errors=[error])
    )
    return judge_level(
        FinishedStep(requested=10, scenario=asked, summary=summary, folder=Path("f")), (held, 10), flow
    )


@pytest.mark.parametrize(
    ("bound", "state", "borderline"),
    [
        ("ws_response_time p(95)<100", "held", False),
        ("ws_response_time p(95)<22", "held", True),
        ("ws_response_time p(95)<19", "broke", True),
        ("ws_response_time p(95)<10", "broke", False),
        ("ws_connection_stability rate>0.99", "held", False),
        ("target_cpu_share max<0.5", "unknown", True),
    ],
)
def test_a_threshold_decides_and_a_close_one_is_borderline(bound: str, state: str, borderline: bool) -> None:
    result = level(bound=bound)
    assert (result.state, result.borderline) == (state, borderline)


def test_a_latency_that_broke_is_named_with_its_limit() -> None:
    assert level(bound="ws_response_time p(95)<10").reasons == ("ws_response_time p95 20 ms (limit 10 ms)",)


def test_a_level_counts_by_what_was_held_and_delivered() -> None:
    short, behind = level(held=9), level(flow=BEHIND)
    assert (short.state, short.admitted, short.reasons) == (
        "broke",
        9,
        ("only 9 of 10 connections were held",),
    )
    assert (behind.state, behind.saturated, behind.delivered_per_s) == ("broke", True, 100)
    assert behind.reasons == ("only 100 msg/s of 110 msg/s were delivered",)


def test_what_arrives_after_the_hold_does_not_count() -> None:
    seconds = [second(at, messages(110, delivered=100)) for at in range(3)] + [
        second(3, messages(delivered=30))
    ]
    assert flow_in(seconds, phase(1, "hold", "sustained", 1, 3)) == Flow(due=220, delivered=200, seconds=2)


@pytest.mark.parametrize(("later_ms", "due"), [(0, 300), (500, 600)])
def test_users_that_fall_behind_their_schedule_had_more_due_than_they_sent(later_ms: int, due: int) -> None:
    seconds = [second(at, messages(100, lag_ms=[1 + later_ms * at])) for at in range(3)]
    assert flow_in(seconds, phase(1, "hold", "sustained", 0, 3), users=True).due == due


def test_loss_that_the_scenario_allows_is_no_backlog() -> None:
    lost = messages(5, delivered=0, lost=5)
    assert level(lost, flow=BEHIND, delivery={"integrity": False}).state == "held"
    assert level(lost).state == "broke"


def test_messages_without_an_outcome_on_dropped_connections_break_a_level() -> None:
    result = level(messages(2, delivered=0, unknown=2), connections(phase=1, dropped=2))
    assert (result.state, result.reasons) == ("broke", ("2 of 10 connections dropped",))


def test_the_service_is_not_blamed_while_squall_is_at_its_limit() -> None:
    invalid = level(messages(9, delivered=0, not_sent_squall=9), flow=BEHIND)
    busy = level(flow=BEHIND, cores=0.99)
    assert [(each.state, each.saturated) for each in (invalid, busy)] == [("generator", False)] * 2
    assert busy.reasons == ("a process of squall used 99 % of a core",)
    assert level(cores=0.99).state == "held"


def test_a_level_whose_load_squall_could_not_offer_did_not_hold() -> None:
    late = messages(50, response_ms=[2000] * 50, lag_ms=[1990] * 50)
    result = level(late, bound="ws_connection_stability rate>0.99")
    assert (result.valid, result.state) == (True, "generator")


def test_an_interrupted_run_decides_nothing() -> None:
    assert level(held=3, error=ExitCode.INTERRUPTED).state == "stopped"


def test_connections_without_messages_hold_and_have_no_rate() -> None:
    result = level(flow=Flow(seconds=10))
    assert (result.state, result.delivered_per_s) == ("held", None)
