"""Compares two small samples by ranks: the Hodges–Lehmann ratio, its exact interval, and Holm's correction.

No distribution is assumed. Equal values count as evidence against a change, so rounding never produces one.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from functools import lru_cache
from itertools import accumulate


class Ratios:
    """The ratios of each new value to each old one. Both samples must have values, all above 0."""

    def __init__(self, new: Sequence[float], old: Sequence[float]) -> None:
        self._sorted = sorted(one / other for one in new for other in old)
        self._tails = _lower_tails(*sorted((len(new), len(old))))

    @property
    def estimate(self) -> float:
        """The Hodges–Lehmann estimate: the median ratio, on a logarithmic scale."""
        middle = len(self._sorted) // 2
        return math.sqrt(self._sorted[middle] * self._sorted[-middle - 1])

    @property
    def p_value(self) -> float:
        """The p-value of the exact, two-sided rank-sum test (Mann–Whitney) against "no change"."""
        at_most_1 = bisect_right(self._sorted, 1.0)
        at_least_1 = len(self._sorted) - bisect_left(self._sorted, 1.0)
        return min(1.0, 2 * self._tails[min(at_most_1, at_least_1)])

    def interval(self, alpha: float) -> tuple[float, float] | None:
        """The interval with a confidence of at least 1 - alpha; None if the samples are too small for one."""
        rank = bisect_right(self._tails, alpha / 2)
        return (self._sorted[rank - 1], self._sorted[-rank]) if rank else None


def holm(p_values: Sequence[float]) -> list[float]:
    """The p-values after Holm's correction for their number, in the same order."""
    adjusted, highest = list(p_values), 0.0
    for rank, index in enumerate(sorted(range(len(p_values)), key=p_values.__getitem__)):
        highest = max(highest, (len(p_values) - rank) * p_values[index])
        adjusted[index] = min(1.0, highest)
    return adjusted


@lru_cache(maxsize=8)
def _lower_tails(m: int, n: int) -> list[float]:
    """P(U ≤ u) for each u, for samples of m and n values from one distribution.

    The numbers of orders with each U are the coefficients of the product of (1 - q^(n+i)) / (1 - q^i), i = 1 … m.
    They exceed 64 bits, so this uses Python's integers.
    """
    counts = [1] + [0] * (m * n)
    for i in range(1, m + 1):
        for u in range(m * n, n + i - 1, -1):
            counts[u] -= counts[u - n - i]
        for u in range(i, m * n + 1):
            counts[u] += counts[u - i]
    orders = math.comb(m + n, m)
    return [count / orders for count in accumulate(counts)]
