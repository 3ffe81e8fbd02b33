"""The trend of a series over time: its slope, the slope's 95 % interval, and how likely it is by chance. Pure.

The slope is the median of the slopes between all pairs of points (Theil–Sen), so outliers do not move it. The test is
Mann–Kendall's. It assumes independent points, which measurements over time are not: so its variance is multiplied by a
factor for the autocorrelation of the line's residuals. The interval uses the same variance.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from squall.statistics.timeline import Floats

_Z_95: Final = 1.959964


@dataclass(frozen=True, slots=True, kw_only=True)
class Trend:
    """A line, `intercept + slope * time`; `p_value` is two-sided."""

    slope: float
    slope_least: float
    slope_most: float
    intercept: float
    p_value: float


def slope_of(times: Floats, values: Floats) -> float:
    """The Theil–Sen slope of two or more points, at increasing times."""
    return float(np.median(_slopes(times, values)))


def trend_of(times: Floats, values: Floats) -> Trend:
    """The trend of three or more points, at increasing times. Time and memory grow with the square of their number."""
    slopes = np.sort(_slopes(times, values))
    slope = float(np.median(slopes))
    residuals = values - slope * times
    deviation = math.sqrt(_variance(values) * _autocorrelation_factor(residuals))
    score = abs(float(np.sign(slopes).sum()))
    lowest = round((len(slopes) - _Z_95 * deviation) / 2) - 1
    highest = round((len(slopes) + _Z_95 * deviation) / 2)
    return Trend(
        slope=slope,
        slope_least=float(slopes[max(lowest, 0)]),
        slope_most=float(slopes[min(highest, len(slopes) - 1)]),
        intercept=float(np.median(residuals)),
        p_value=math.erfc(score / deviation / math.sqrt(2)) if deviation else 1.0,
    )


def discoveries(p_values: Sequence[float], rate: float) -> list[bool]:
    """Which of several tests are significant at a false discovery rate (Benjamini–Hochberg)."""
    passing = [p for rank, p in enumerate(sorted(p_values), 1) if p <= rate * rank / len(p_values)]
    return [bool(passing) and p <= passing[-1] for p in p_values]


def _slopes(times: Floats, values: Floats) -> Floats:
    first, second = np.triu_indices(len(times), 1)
    slopes: Floats = (values[second] - values[first]) / (times[second] - times[first])
    return slopes


def _variance(values: Floats) -> float:
    """The variance of Mann–Kendall's score for independent points, some of which may be equal."""
    count, ties = len(values), np.unique(values, return_counts=True)[1]
    return float(count * (count - 1) * (2 * count + 5) - (ties * (ties - 1) * (2 * ties + 5)).sum()) / 18


def _autocorrelation_factor(residuals: Floats) -> float:
    """How many points are worth one independent point, by the lags before the first without a positive correlation."""
    count, centred = len(residuals), residuals - residuals.mean()
    covariances = np.correlate(centred, centred, "full")[count - 1 :]
    factor = 1.0
    for lag in range(1, count):
        if covariances[lag] <= 0:
            break
        factor += 2 * (1 - lag / count) * covariances[lag] / covariances[0]
    return factor
