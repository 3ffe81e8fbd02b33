"""The answer of a capacity test, and the settings that it refuses."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from made_runs import scenario
from squall.errors import PlanError
from squall.reports.document_html import html_of
from squall.series.base import Target
from squall.series.capacity import CapacityResult, CapacitySeries
from squall.series.capacity_level import CapacityLevel
from squall.series.run import scenario_of

TARGET = Target(scenario(), bundled=False)
SERIES = CapacitySeries.requested("full", to=400)


def answer(fails: Callable[[int, int], bool], series: CapacitySeries = SERIES, **how: Any) -> CapacityResult:
    """A whole search. `fails` gets the level and the number of the run; `how` is what such a run has."""
    runs: list[CapacityLevel] = []
    while steps := series.remaining((), runs, TARGET):
        level = steps[0].requested
        fields: dict[str, Any] = {
            "state": "held",
            "outcome": "passed",
            "reasons": (),
            "delivered_per_s": level,
        }
        if fails(level, len(runs)):
            fields |= {"state": "broke", "outcome": "failed", "reasons": ("why",), **how}
        runs.append(
            CapacityLevel(folder="f", valid=True, exit_code=0, level=level, connections_held=level, **fields)
        )
    return series.combine(runs)


@pytest.mark.parametrize(
    ("limit", "how", "code", "verdict"),
    [
        (100, {}, 0, "PASSED: holds 100 connections, breaks at 106: why."),
        (400, {}, 0, "PASSED: holds at least 400 connections; nothing broke up to --to."),
        (
            100,
            {"state": "generator"},
            110,
            "holds at least 100 connections; the generator was the limit at 106: why.",
        ),
        (25, {}, 99, "FAILED: the first level, 50, did not hold; holds 25 connections, breaks at 26: why."),
        (0, {}, 99, "no level held, breaks at 1: why."),
        (0, {"state": "unknown"}, 112, "WARNING: no level held; the result is unknown at 50: why."),
        (0, {"admitted": 0, "borderline": True}, 99, "FAILED: why."),
        (
            100,
            {"admitted": 0, "borderline": True},
            99,
            "with 100 connections. Until then: holds at least 100 connections.",
        ),
    ],
)
def test_each_ending_has_its_sentence_and_exit_code(
    limit: int, how: dict[str, Any], code: int, verdict: str
) -> None:
    result = answer(lambda level, _: level > limit, **how)
    assert (result.capacity, result.exit_code) == (limit or None, code)
    assert result.verdict.endswith(verdict)
    assert verdict.rpartition(": ")[2] in html_of(SERIES.report(result))


def test_rates_are_those_delivered_and_the_margin_is_a_setting() -> None:
    result = answer(lambda level, _: level > 100, saturated=True, delivered_per_s=102)
    assert (result.messages_per_s, result.saturation_per_s, result.recommended_max) == (100, 102, 80)
    result = answer(lambda level, _: level > 100, CapacitySeries.requested("full", margin=0.9))
    assert (result.saturation_per_s, result.recommended_max) == (None, 10)


def test_nothing_is_recommended_for_a_service_that_did_not_recover() -> None:
    result = answer(lambda _, number: number > 1)
    assert (result.ending, result.exit_code, result.recommended_max) == ("unsteady", 112, None)


def test_every_level_on_the_way_down_is_possible_in_the_scenario() -> None:
    base = scenario(
        populations=[{"name": "a"}, {"name": "b"}], load={"ramp_up": {"kind": "exponential", "start": 40}}
    )
    target = Target(base, bundled=False)
    series = SERIES.fitted(target)
    runs = answer(lambda *_: True, series).levels
    (last,) = series.remaining((), runs[:-1], target)
    assert scenario_of(series, base, last).load.connections == 2


def test_a_machine_that_is_too_small_for_the_last_level_is_the_limit() -> None:
    series = CapacitySeries.requested("full", to=1_000_000).fitted(TARGET)
    result = answer(lambda *_: False, series)
    assert 50 < series.to < 65_536
    assert f"holds at least {series.to:,} connections; the generator was the limit: " in result.verdict
    assert "ports" in result.verdict


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"start": 0}, "from 0 to"),
        ({"start": 500, "to": 100}, "from 500 to 100"),
        ({"to": 10**9}, "cannot search"),
        ({"to": "many"}, "cannot search"),
        ({"duration": "1s"}, "too short"),
        ({"margin": 1}, "margin of 100%"),
        ({"precision": -0.1}, "precision of -10%"),
    ],
)
def test_a_search_that_cannot_give_an_answer_is_refused(given: dict[str, Any], words: str) -> None:
    with pytest.raises(PlanError, match=words):
        CapacitySeries.requested("full", **given)
