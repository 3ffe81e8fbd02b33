"""Growth is found with its rate where a figure drifts, and not in noise, steps or caches that fill up."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
import pytest

from made_runs import S, messages, phase, second, some_totals
from squall.findings.growth import Growths, growth_finding
from squall.metrics.totals import Totals
from squall.record.growth import Growth, GrowthLimit
from squall.record.resources import ResourceSample

HOUR = np.arange(60) / 60
LEAK = 30e6 + 7.2e6 * HOUR


def held(minutes: int, *limits: GrowthLimit) -> Totals:
    return some_totals(phases=[phase(1, "hold", "sustained", 0, 60 * minutes)], followers=[Growths(limits)])


def watched(totals: Totals, memory: Iterable[float], start: int = 0, **given: Any) -> list[Growth]:
    """The trends after one sample in the middle of each minute, of a target that may use 1 GB."""
    for minute, used in enumerate(map(round, memory), start):
        keys = {
            "source": "target",
            "role": "target",
            "memory_bytes": used,
            "memory_share": used / 1e9,
        } | given
        totals.sampled(ResourceSample(at_ns=(60 * minute + 30) * S, **keys))
    return list(totals.sections()["growth"])


def slow_noise(seed: int) -> Any:
    """An hour with a standard deviation of 1 MB, correlated over ten minutes."""
    noise = np.random.default_rng(seed).normal(0, 1e6, 60)
    for at in range(1, 60):
        noise[at] = 0.9 * noise[at - 1] + 0.19**0.5 * noise[at]
    return noise


def test_a_leak_is_named_with_its_rate_and_the_time_to_the_limit() -> None:
    memory, descriptors = watched(held(60), LEAK, descriptors=12)
    assert (memory.found, descriptors.found) == (True, False)
    assert str(growth_finding(memory)) == (
        "0:30–59:30: memory of target grew by 7.2 MB an hour (95 % interval: 7.2 MB to 7.2 MB), from 30 MB to 37.1 MB;"
        " at this rate the limit of 1 GB is reached in 6 days"
    )


@pytest.mark.parametrize(
    ("limit", "words"),
    [
        (GrowthLimit(None, "memory_bytes", 51.48e6), "51.5 MB is reached in 2 h 0 min"),
        (GrowthLimit("target", "memory_share", 0.035), "that is past the limit of 35 MB"),
        (GrowthLimit("other", "memory_bytes", 40e6), "1 GB is reached in 6 days"),
    ],
)
def test_the_lowest_limit_of_its_source_counts(limit: GrowthLimit, words: str) -> None:
    assert growth_finding(*watched(held(60, limit), LEAK)).text.endswith(words)


@pytest.mark.parametrize(
    "added",
    [
        0 * HOUR,
        HOUR,
        -10 * HOUR,
        10 * (HOUR > 0.5),
        20 * HOUR.clip(0, 0.6),
        20 - 20 * np.exp(-6 * HOUR),
        60 * HOUR % 7,
    ],
    ids=["flat", "below 5 %", "falling", "step", "full cache", "warming cache", "sawtooth"],
)
def test_this_is_no_growth(added: Any) -> None:
    (memory,) = watched(held(60), 30e6 + 1e6 * added)
    assert (memory.found, memory.limit_in_s) == (False, None)


def test_slow_noise_is_rarely_growth_and_does_not_hide_a_leak() -> None:
    def is_found(memory: Any) -> bool:
        return watched(held(60), memory, descriptors=12, threads=1)[0].found

    assert sum(is_found(30e6 + slow_noise(seed)) for seed in range(200)) <= 2
    assert all(is_found(30e6 + slow_noise(seed) + 20e6 * HOUR) for seed in range(20))


def test_only_an_hour_of_the_target_at_one_load_is_judged() -> None:
    assert watched(held(59), LEAK[:59]) == []
    assert watched(held(60), LEAK, role="host") == []
    for first in ("warm_up", "hold"):
        phases = [phase(1, first, "sustained", 0, 600), phase(2, "hold", "sustained", 600, 3600)]
        assert watched(some_totals(phases=phases, followers=[Growths()]), LEAK) == []


def test_a_restart_does_not_hide_a_leak() -> None:
    (memory,) = watched(held(200), 30e6 + 1e6 * (np.arange(200) % 70))
    assert (memory.found, memory.end_s, round(memory.per_hour)) == (True, 69.5 * 60, 60e6)


def test_a_week_is_thinned_out_and_asking_meanwhile_changes_nothing() -> None:
    memory, asked = 30e6 + 1e3 * np.arange(10_080), held(10_080)
    watched(asked, memory[:100])
    (week,) = watched(asked, memory[100:], 100)
    assert [week] == watched(held(10_080), memory)
    assert (week.found, round(week.per_hour), week.end_s) == (True, 60e3, 10_079.5 * 60)


@pytest.mark.parametrize(("slower_ms", "fewer", "found"), [(20, 60, True), (2, -60, False)])
def test_latency_counts_above_its_floor_and_throughput_if_it_falls(
    slower_ms: int, fewer: int, found: bool
) -> None:
    totals = held(60, GrowthLimit(None, "delivered_per_s", 21))
    for minute, part in enumerate(HOUR):
        cell = messages(round(60 * (200 - fewer * part)), response_ms=[1 + slower_ms * part])
        totals.add(second(minute, cell, at_ns=60 * (minute + 1) * S))
    median, tail, throughput = totals.sections()["growth"]
    assert [median.found, tail.found, throughput.found] == [found] * 3
    assert (median.per_hour, throughput.per_hour) == pytest.approx((slower_ms, -fewer), rel=0.01)
    assert throughput.limit_in_s == (pytest.approx(7200) if found else None)
