"""Times of a failover, by hand-made seconds and changes whose figures can be counted on one's fingers."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from made_runs import messages, phase, second, some_totals
from squall.findings.failover import Failovers, is_back
from squall.findings.finding import finding_of
from squall.record.findings import STEADY_S, Failover, ServiceLevel
from squall.record.snapshots import ConnectionChange, Event, Interval

HELD = 300
P95_MS = pytest.approx(10, rel=0.01)


def a_second(number: int, held: int = HELD, delivered: int = 1000, p95_ms: float = 10.0) -> Interval:
    made = second(number, messages(0, delivered=delivered, response_ms=[p95_ms] * min(delivered, 20)))
    return replace(made, held=held)


def lost(at_s: float, count: int) -> ConnectionChange:
    return ConnectionChange(round(at_s * 100) - 1, ended=count, lost=count)


def opened(at_s: float, count: int) -> ConnectionChange:
    return ConnectionChange(round(at_s * 100) - 1, opened=count)


def event(kind: str, at_s: float, node: str = "node-1", verified: bool | None = None) -> Event:
    return Event(at_ns=round(at_s * 1e9), kind=kind, text="", name="crash", node=node, verified=verified)


def watch(
    seconds: list[Interval],
    *changes: ConnectionChange,
    took_s: float | None = 5.2,
    events: tuple[Event, ...] = (),
) -> Failover:
    """A fault that is ordered after 5.1 s, in a hold that lasts as long as these seconds."""
    found = Failovers()
    totals = some_totals(phases=[phase(1, "hold", "sustained", 0, None)], followers=[found])
    totals.happened(event("fault_ordered", 5.1))
    if took_s is not None:
        totals.happened(event("fault", took_s, verified=True))
    for later in events:
        totals.happened(later)
    for each in seconds:
        since_s, until_s = each.at_ns / 1e9 - 1, each.at_ns / 1e9
        totals.add(replace(each, changes=[c for c in changes if since_s < c.at_s <= until_s]))
    (got,) = found.all
    assert found.are_recovered(1) == (got.recovery_s is not None and not got.still_missing)
    assert not found.are_recovered(2)
    return got


def test_a_third_of_the_connections_goes_and_comes_back() -> None:
    seconds = [a_second(n) for n in range(5)]
    seconds += [a_second(5, 200, 700), a_second(6, 250, 800), a_second(7, 300, 950)]
    seconds += [a_second(n) for n in range(8, 20)]
    got = watch(seconds, lost(5.3, 40), lost(5.4, 60), opened(6.5, 50), opened(7.5, 50))
    assert got.zero_s == 5.2
    assert got.lost == 100
    assert got.detection_s == pytest.approx(0.2)
    assert got.missing_most == pytest.approx(1 / 3)
    assert got.recovery_s == pytest.approx(2.8)
    assert got.interruption_s == 0
    assert (got.reconnected_s, got.connects_peak_hz, got.still_missing) == (pytest.approx(2.3), 50, 0)
    assert (got.health_check_s, got.load_balancer_s) == (None, None)
    assert got.before == ServiceLevel(connections=300, delivered_hz=1000, response_p95_ms=P95_MS)
    assert got.after == replace(got.before, delivered_hz=995)


def test_a_moment_between_two_seconds_counts() -> None:
    seconds = [a_second(n) for n in range(20)]
    got = watch(seconds, lost(5.3, 300), opened(5.8, 300))
    assert (got.missing_most, got.recovery_s) == (1.0, pytest.approx(1.8))


def test_connections_lost_before_the_check_saw_it_show_when_it_took() -> None:
    seconds = [a_second(n) for n in range(20)]
    got = watch(seconds, lost(5.15, 3), lost(5.25, 1), took_s=5.9)
    assert got.zero_s == 5.15
    assert got.detection_s == 0


def test_one_good_second_is_no_recovery() -> None:
    dips = (
        [a_second(n) for n in range(6)]
        + [a_second(6, 200), a_second(7)]
        + [a_second(n, 200) for n in range(8, 30)]
    )
    assert watch(dips).recovery_s is None


def test_it_must_stay_good_until_the_end_of_what_was_watched() -> None:
    short = [a_second(n) for n in range(5)] + [a_second(5, 0, 0)]
    short += [a_second(n) for n in range(6, 6 + STEADY_S - 1)]
    assert watch(short).recovery_s is None
    assert watch([*short, a_second(6 + STEADY_S - 1)]).recovery_s == pytest.approx(1.8)


def test_the_ramp_down_that_begins_within_a_second_is_no_loss() -> None:
    found = Failovers()
    hold, down = phase(1, "hold", "sustained", 0, 9.5), phase(2, "ramp_down", "ramp_down", 9.5, None)
    totals = some_totals(phases=[hold, down], followers=[found])
    totals.happened(event("fault_ordered", 5.1))
    totals.happened(event("fault", 5.2, verified=True))
    for number in range(9):
        totals.add(a_second(number))
    totals.add(replace(a_second(9, 0), changes=[ConnectionChange(970, ended=HELD)]))
    (got,) = found.all
    assert got.missing_most == 0
    assert got.after is not None
    assert got.after.connections == HELD


def test_slow_answers_are_no_recovery() -> None:
    slow = [a_second(n) for n in range(6)] + [a_second(n, p95_ms=40) for n in range(6, 30)]
    got = watch(slow)
    assert got.recovery_s is None
    assert got.after is not None
    assert got.after.response_p95_ms == pytest.approx(40, rel=0.01)


def test_an_interruption_is_seconds_without_deliveries() -> None:
    seconds = [a_second(n) for n in range(5)]
    seconds += [a_second(n, 0, 0) for n in (5, 6, 7)]
    seconds += [a_second(8), a_second(9, 300, 0)] + [a_second(n) for n in range(10, 25)]
    assert watch(seconds).interruption_s == 3


def test_without_a_hold_before_it_nothing_is_compared() -> None:
    got = watch([a_second(n) for n in range(4, 30)], lost(5.5, 10))
    assert (got.before, got.missing_most, got.recovery_s) == (None, None, None)
    assert got.lost == 10


def test_a_fault_that_has_not_taken_has_no_figures() -> None:
    got = watch([a_second(n) for n in range(20)], took_s=None)
    assert got == Failover(name="crash", nodes=("node-1",), ordered_s=5.1)
    assert finding_of(got).text == "fault crash of node-1: it did not take effect"


def test_what_clients_saw_is_one_sentence() -> None:
    seconds = [a_second(n) for n in range(5)] + [a_second(5, 200, 700)] + [a_second(n) for n in range(6, 20)]
    got = watch(seconds, lost(5.3, 40), lost(5.4, 60), opened(5.9, 100))
    assert finding_of(got).text == (
        "fault crash of node-1: 100 connections lost (33.3 % missing at once), noticed after 200 ms (median);"
        " as before after 1.8 s"
    )


def test_five_percent_of_a_few_milliseconds_is_noise() -> None:
    before = ServiceLevel(connections=100, delivered_hz=100, response_p95_ms=2)
    assert is_back(ServiceLevel(connections=95, delivered_hz=95, response_p95_ms=7), before)
    assert not is_back(ServiceLevel(connections=94, delivered_hz=100, response_p95_ms=2), before)
    assert not is_back(ServiceLevel(connections=100, delivered_hz=94, response_p95_ms=2), before)
    assert not is_back(ServiceLevel(connections=100, delivered_hz=100, response_p95_ms=7.1), before)


@given(st.lists(st.tuples(st.integers(1, 300), st.integers(0, 200)), max_size=30))
def test_the_largest_gap_is_that_of_a_replay(steps: list[tuple[int, int]]) -> None:
    changes, held, least, away = [], HELD, HELD, 0
    for number, (tick, size) in enumerate(sorted(steps)):
        at = ConnectionChange(520 + tick * 3 + number, 0, 0, 0)
        gone = min(size, held) if number % 2 == 0 else 0
        back = min(size, away) if number % 2 else 0
        changes.append(ConnectionChange(at.tick, opened=back, ended=gone, lost=gone))
        held, away = held + back - gone, away + gone - back
        least = min(least, held)
    got = watch([a_second(n) for n in range(40)], *changes)
    assert got.missing_most == pytest.approx(1 - least / HELD)


def test_each_observer_has_its_own_detection_time() -> None:
    events = event("health_check_failed", 7.2), event("node_removed", 9.2), event("healing_ordered", 12)
    got = watch([a_second(n) for n in range(20)], events=events)
    assert (got.health_check_s, got.load_balancer_s, got.healing_s) == pytest.approx((2, 4, 12))


def test_one_connection_that_stays_away_is_counted() -> None:
    seconds = [a_second(n, HELD if n < 5 else HELD - 1) for n in range(20)]
    got = watch(seconds, lost(5.3, 100), opened(5.9, 99))
    assert got.recovery_s is not None
    assert (got.reconnected_s, got.still_missing) == (None, 1)


def test_a_hold_that_was_already_losing_connections_is_no_baseline() -> None:
    seconds = [a_second(n) for n in range(20)]
    assert watch(seconds, lost(2.5, 15), opened(2.9, 15)).recovery_s is not None
    got = watch(seconds, lost(2.5, 16), opened(2.9, 16))
    assert (got.before, got.recovery_s) == (None, None)
