"""Trends, with scipy as the oracle."""

from __future__ import annotations

import numpy as np
import pytest
from scipy import stats

from squall.statistics.trend import discoveries, slope_of, trend_of

TIMES = np.arange(60.0)


@pytest.mark.parametrize("seed", range(10))
def test_without_autocorrelation_slope_interval_and_test_are_those_of_scipy(seed: int) -> None:
    noise = np.diff(np.random.default_rng(seed).normal(size=61))  # neighbours are negatively correlated
    values = np.round(0.005 * seed * TIMES + noise, 1)  # with ties
    trend, line = trend_of(TIMES, values), stats.theilslopes(values, TIMES, method="joint")
    assert (trend.slope, trend.intercept, trend.slope_least, trend.slope_most) == pytest.approx(tuple(line))
    assert trend.p_value == pytest.approx(stats.kendalltau(TIMES, values, method="asymptotic").pvalue)
    assert slope_of(TIMES, values) == trend.slope


def test_a_slow_wave_that_the_plain_test_takes_for_a_trend_is_none() -> None:
    values = np.sin(TIMES / 9.5)
    trend = trend_of(TIMES, values)
    assert stats.kendalltau(TIMES, values).pvalue < 1e-6
    assert trend.p_value > 0.05
    assert trend.slope_least < 0 < trend.slope_most


def test_a_constant_has_no_trend() -> None:
    trend = trend_of(TIMES, np.full(60, 7.0))
    assert (trend.slope_least, trend.slope_most, trend.p_value) == (0, 0, 1)


@pytest.mark.parametrize("seed", range(10))
def test_discoveries_are_those_of_scipy(seed: int) -> None:
    p_values = np.random.default_rng(seed).uniform(0, 0.015, 8)
    assert discoveries(p_values.tolist(), 0.01) == (stats.false_discovery_control(p_values) <= 0.01).tolist()
