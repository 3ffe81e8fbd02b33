"""The rank statistics, with scipy as the oracle."""

from __future__ import annotations

import numpy as np
import pytest
from scipy.stats import mannwhitneyu

from squall.statistics.ranks import Ratios, holm


@pytest.mark.parametrize(("m", "n"), [(4, 4), (5, 5), (6, 6), (3, 9), (20, 10), (40, 40)])
@pytest.mark.parametrize("seed", range(4))
def test_p_value_and_interval_are_those_of_the_exact_test(m: int, n: int, seed: int) -> None:
    rng = np.random.default_rng(seed)
    new, old = rng.lognormal(0.1, 0.2, m), rng.lognormal(0, 0.2, n)

    def p_of(ratio: float) -> float:
        return float(mannwhitneyu(new / ratio, old, method="exact").pvalue)

    ratios = Ratios(new.tolist(), old.tolist())
    low, high = ratios.interval(0.05)
    assert ratios.p_value == pytest.approx(p_of(1))
    assert ratios.estimate == pytest.approx(np.exp(np.median(np.subtract.outer(np.log(new), np.log(old)))))
    assert p_of(low - 1e-9) <= 0.05 < p_of(low + 1e-9)
    assert p_of(high + 1e-9) <= 0.05 < p_of(high - 1e-9)


def test_three_a_side_give_no_interval() -> None:
    assert Ratios([4, 5, 6], [1, 2, 3]).interval(0.05) is None


def test_equal_values_are_no_evidence() -> None:
    assert Ratios([2] * 6, [2] * 6).p_value == 1
    assert Ratios([2, 3, 3, 3, 3, 3], [2] * 6).p_value > 0.05


def test_holm_scales_by_rank_and_keeps_the_order() -> None:
    assert holm([0.04, 0.01, 0.03, 0.9]) == pytest.approx([0.09, 0.04, 0.09, 0.9])
    assert holm([0.7, 0.8]) == [1, 1]
