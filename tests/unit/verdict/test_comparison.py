"""When a regression is claimed, and when the verdict is unknown."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from compared_runs import SPREAD, a_run, side
from squall.verdict.comparison import compare

OLD = side(0)


@pytest.mark.parametrize(
    ("p50", "result", "truth"),
    [
        (22, "worse", "failed"),
        (20.8, "tolerated", "passed"),
        (20, "not significant", "passed"),
        (18, "better", "passed"),
    ],
)
def test_a_regression_is_significant_and_beyond_the_tolerance(p50: float, result: str, truth: str) -> None:
    found = compare(side(1, p50), OLD)
    assert (found.changes[0].result, found.truth) == (result, truth)
    assert found.changes[0].ratio == pytest.approx(p50 / 20)
    assert compare(side(1, p50), OLD, 0.15).truth == "passed"


def test_less_throughput_is_worse_and_p99_is_not_judged() -> None:
    old = side(0, figures={"throughput": 100, "response_p99": 1})
    found = compare(side(1, figures={"throughput": 90, "response_p99": 9}), old)
    assert [(each.result, each.detectable) for each in found.changes] == [
        ("not judged", None),
        ("worse", 0.95),
    ]


def test_an_interval_that_barely_excludes_1_does_not_survive_the_correction() -> None:
    change = compare(side(1, 1, (19.85, 30, 31, 32, 33, 34)), OLD).changes[0]
    assert change.interval[0] > 1
    assert change.result == "not significant"


def test_the_least_detectable_change_is_where_claims_begin() -> None:
    wide = (0.8, 0.9, 1.0, 1.05, 1.1, 1.3)
    old = side(0, 20, wide)
    least = compare(side(1, 20, wide), old).changes[0].detectable
    assert least > 1.2
    assert compare(side(1, 20 * least * 1.001, wide), old).truth == "failed"
    assert compare(side(1, 20 * least * 0.999, wide), old).truth == "passed"


def test_false_alarms_stay_rare_if_every_metric_is_noisy() -> None:
    keys, alarms = ("response_p50", "response_p95", "throughput"), 0
    for values in np.random.default_rng(1).lognormal(0, 0.3, (2000, 12, 3)).tolist():
        runs = [a_run(at, figures=dict(zip(keys, each, strict=True))) for at, each in enumerate(values)]
        alarms += compare(runs[1::2], runs[::2]).truth == "failed"
    assert alarms < 70  # 2.5 % is 50 ± 7; without the correction there are about 120


@pytest.mark.parametrize(
    ("first", "runs", "truth"),
    [(1, 1, "unknown"), (1, 4, "unknown"), (1, 5, "failed"), (100, 9, "unknown"), (100, 10, "failed")],
)
def test_a_verdict_needs_five_runs_in_turns_or_ten_apart(first: int, runs: int, truth: str) -> None:
    spread = (SPREAD * 2)[:runs]
    found = compare(side(first, 40, spread), side(0, 20, spread))
    assert (found.truth, found.changes[0].ratio) == (truth, pytest.approx(2))
    assert (found.changes[0].interval is None) == (runs < 4)


@pytest.mark.parametrize(
    ("fields", "named"),
    [
        ({"scenario": {"load.connections": "200"}}, "load.connections was 100, is 200"),
        ({"generator": {"squall version": "0.2.0", "cores": "2"}}, "squall version was 0.1.0, is 0.2.0"),
        ({"generator": {"squall version": "0.1.0", "cores": "8"}}, "cores was 2, is 8"),
    ],
)
def test_another_setup_is_named_and_prevents_a_verdict(fields: dict[str, Any], named: str) -> None:
    found = compare(side(1, 40, **fields), OLD)
    assert (found.truth, found.differences) == ("unknown", (named,))
    assert compare([*side(1, 40), a_run(13, **fields)], OLD).truth == "unknown"


def test_a_faster_service_that_fails_its_checks_does_not_pass() -> None:
    found = compare(side(1, 10, outcome="failed", reason="7 messages lost"), OLD)
    assert (found.truth, found.doubts) == ("unknown", ("6 of 6 new runs did not pass: 7 messages lost",))
    assert compare(side(1), side(0, outcome="failed")).truth == "passed"


def test_an_unusable_run_is_left_out_and_named() -> None:
    found = compare([*side(1), a_run(13, 999, problem="it was killed", outcome=None)], OLD)
    assert (found.truth, found.notes) == ("passed", ("left out new run run-13: it was killed",))
    assert found.changes[0].ratio == pytest.approx(1)


@pytest.mark.parametrize("figures", [{}, {"response_p50": 20}, {**OLD[0].figures, "throughput": 0}])
def test_what_was_not_measured_never_passes(figures: dict[str, float]) -> None:
    assert compare(side(1, figures=figures), OLD).truth == "unknown"
    assert compare(side(1, figures=figures), side(0, figures={})).truth == "unknown"


def test_rare_pushes_do_not_block_a_verdict() -> None:
    figures = {**OLD[0].figures, "push_rate": 0.1}
    found = compare([*side(1), a_run(13, figures=figures)], [*OLD, a_run(12, figures=figures)])
    assert (found.truth, found.changes[-1].result) == ("passed", "not judged")


def test_without_messages_the_connect_time_is_judged() -> None:
    assert compare(side(1, figures={"connect_p50": 2}), side(0, figures={"connect_p50": 1})).truth == "failed"
