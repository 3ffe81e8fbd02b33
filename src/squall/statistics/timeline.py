"""One figure over time, as columns: a level or a rate (`Spreads`), or a distribution of times (`Times`).

There is an entry for each point with the figure, under the number of the point, in order of time; a later value for the
same point is merged into it. Columns are arrays of numbers: an object for each figure of each second would be most of
the cost of a report. Percentiles are read from the merged histograms of many points at a time, when these are complete
or needed.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np
from numpy.typing import NDArray

from squall.record.snapshots import SparseHistogram
from squall.statistics.distribution import Distribution, Several

Floats = NDArray[np.float64]
Numbers = NDArray[np.int64]

QUANTILES: Final[dict[str, float]] = {"p50": 0.5, "p90": 0.9, "p95": 0.95, "p99": 0.99, "p999": 0.999}

_READ: Final = (*QUANTILES, "mean", "max")
_KEPT_MAX: Final = 16
_AT_ONCE: Final = 32
"""How many points are read at once, while their data are still in the CPU's cache."""
_NS_PER_MS: Final = 1_000_000


class Spreads:
    """A level or a rate: `total / weight` is its mean, `least` and `most` are those of the single seconds.

    A column each: `at`, the numbers of the points; `parts`, how many seconds of each have the figure; their sum and
    weight; their minimum and maximum.
    """

    __slots__ = ("at", "least", "most", "parts", "total", "weight")

    def __init__(self) -> None:
        self.at, self.parts = np.empty(0, dtype=np.int64), np.empty(0, dtype=np.int64)
        self.total, self.weight, self.least, self.most = (np.empty(0) for _ in range(4))

    def add(self, at: Numbers, total: Floats, weight: Floats, each: Floats) -> None:
        """Add seconds of points `at`: the value to add up, its weight, and the level or rate itself."""
        self.parts = np.concatenate((self.parts, np.ones_like(at)))
        self.total = np.concatenate((self.total, total))
        self.weight = np.concatenate((self.weight, weight))
        self.least = np.concatenate((self.least, each))
        self.most = np.concatenate((self.most, each))
        self._merge(np.concatenate((self.at, at)))

    def halve(self) -> None:
        """Merge pairs of neighbouring points."""
        self._merge(self.at >> 1)

    def _merge(self, at: Numbers) -> None:
        """Merge the entries of one point."""
        firsts = _firsts(at)
        if len(firsts) < len(at):
            groups = np.repeat(np.arange(len(firsts)), np.diff(firsts, append=len(at)))
            self.parts = np.add.reduceat(self.parts, firsts)
            self.total = _added(groups, self.total)
            self.weight = _added(groups, self.weight)
            self.least = np.minimum.reduceat(self.least, firsts)
            self.most = np.maximum.reduceat(self.most, firsts)
        self.at = at[firsts]


class Times:
    """A distribution of times: the non-empty histograms of each point."""

    __slots__ = ("_at", "_histograms", "_read_ms")

    def __init__(self) -> None:
        self._at = array("q")
        self._histograms: list[tuple[SparseHistogram, ...]] = []
        self._read_ms = array("d")
        """The results for the first points, a row of `_READ` for each."""

    def add(self, at: int, histograms: Iterable[SparseHistogram]) -> None:
        """Add a second of point `at`."""
        taken = tuple(histograms)
        if self._at and self._at[-1] == at:
            self._histograms[-1] = _few(self._histograms[-1] + taken)
            del self._read_ms[len(_READ) * (len(self._at) - 1) :]
            return
        if len(self._at) - self._points_read >= _AT_ONCE:
            self._read()
        self._at.append(at)
        self._histograms.append(_few(taken))

    def halve(self) -> None:
        """Merge pairs of neighbouring points."""
        at = self.at >> 1
        firsts = _firsts(at)
        kept = self._histograms
        ends = [*firsts[1:].tolist(), len(kept)]
        self._histograms = [
            kept[first] if end == first + 1 else _few((*kept[first], *kept[first + 1]))
            for first, end in zip(firsts.tolist(), ends, strict=True)
        ]
        self._at = array("q", at[firsts].tobytes())
        self._read_ms = array("d")

    @property
    def at(self) -> Numbers:
        """The numbers of the points."""
        return np.array(self._at)

    def milliseconds(self, what: str) -> Floats:
        """A percentile ("p99"), the mean or the maximum of each point."""
        self._read()
        return np.array(self._read_ms).reshape(-1, len(_READ))[:, _READ.index(what)].copy()

    def whole(self, chosen: NDArray[np.bool_]) -> Distribution:
        """All values of the selected points, merged; one boolean for each point."""
        merged = Distribution()
        for number in np.flatnonzero(chosen).tolist():
            merged.add_each(self._histograms[number])
        return merged

    @property
    def _points_read(self) -> int:
        return len(self._read_ms) // len(_READ)

    def _read(self) -> None:
        """Read the points that are new, or have changed since."""
        for start in range(self._points_read, len(self._at), _AT_ONCE):
            several = Several(self._histograms[start : start + _AT_ONCE])
            found_ns = (several.quantiles_ns(*QUANTILES.values()), several.means_ns, several.max_ns)
            self._read_ms.frombytes((np.column_stack(found_ns) / _NS_PER_MS).tobytes())


def _few(histograms: tuple[SparseHistogram, ...]) -> tuple[SparseHistogram, ...]:
    """A few are not merged: that would cost more than keeping them."""
    if len(histograms) <= _KEPT_MAX:
        return histograms
    merged = Distribution()
    merged.add_each(histograms)
    packed = merged.sparse()
    return histograms if packed is None else (packed,)


def _added(groups: Numbers, values: Floats) -> Floats:
    """The sum of each group: added one by one, so that the result does not depend on how many were added at once."""
    sums: Floats = np.bincount(groups, weights=values).astype(np.float64, copy=False)
    return sums


def _firsts(at: Numbers) -> Numbers:
    """The first entry of each point in a column."""
    return np.flatnonzero(np.diff(at, prepend=-1))


POINTS_MAX: Final = 3_600
"""An hour of seconds."""

_NS_PER_S: Final = 1_000_000_000
_NEVER: Final = -1
"""A silence that was not measured."""
_FRESH_MAX: Final = 256


@dataclass(slots=True)
class Point:
    """A second, or a sample: when it ended, how long it was, and its figures by name.

    `figures` are levels and counts; `times` are histograms that add up to a distribution.
    """

    at_ns: int
    length_ns: int
    figures: Mapping[str, float]
    times: Mapping[str, Sequence[SparseHistogram]] = field(default_factory=dict)
    silence_ns: int | None = None
    silence_start_ns: int = 0


class Timeline:
    """Points in order of time, at most `points_max` of them.

    A name in `counted` is a count, shown as a rate: if a point does not have it, its rate is 0. Any other is a level;
    when several seconds are merged into a point, it is weighted by their length, or with `samples` by their number.
    """

    def __init__(
        self,
        points_max: int = POINTS_MAX,
        *,
        counted: Callable[[str], bool] = lambda _: False,
        samples: bool = False,
    ) -> None:
        if points_max < 2:
            raise ValueError(f"a timeline has two points at least, not {points_max}")
        self.parts = 1
        """How many seconds (or samples) a point covers; the last one may cover fewer."""
        self._points_max = points_max
        self._counted = counted
        self._samples = samples
        self._fresh: list[tuple[int, int, Mapping[str, float]]] = []
        """The figures of the last seconds, to be added to the series (many at once are faster): their point and length."""
        self._spreads: dict[str, Spreads] = {}
        self._times: dict[str, Times] = {}
        self._at_ns, self._length_ns, self._seconds = array("q"), array("q"), array("q")
        self._silence_ns, self._silence_start_ns = array("q"), array("q")

    def add(self, point: Point) -> None:
        """Add the next second or sample."""
        self._add_length(point)
        at = len(self._at_ns) - 1
        self._fresh.append((at, point.length_ns, point.figures))
        if len(self._fresh) == _FRESH_MAX:
            self._settle()
        for name, histograms in point.times.items():
            there = [histogram for histogram in histograms if histogram.count]
            if there:
                if name not in self._times:
                    self._times[name] = Times()
                self._times[name].add(at, there)

    def _add_length(self, point: Point) -> None:
        """Find its point: the last one, if that is not full, or a new one."""
        is_full = bool(self._at_ns) and self._seconds[-1] == self.parts
        if is_full and len(self._at_ns) == self._points_max:
            self._halve()
            is_full = self._seconds[-1] == self.parts
        silence_ns = _NEVER if point.silence_ns is None else point.silence_ns
        if is_full or not self._at_ns:
            self._at_ns.append(point.at_ns)
            self._length_ns.append(point.length_ns)
            self._seconds.append(1)
            self._silence_ns.append(silence_ns)
            self._silence_start_ns.append(point.silence_start_ns)
            return
        self._at_ns[-1] = point.at_ns
        self._length_ns[-1] += point.length_ns
        self._seconds[-1] += 1
        if silence_ns > self._silence_ns[-1]:
            self._silence_ns[-1], self._silence_start_ns[-1] = silence_ns, point.silence_start_ns

    def __len__(self) -> int:
        return len(self._at_ns)

    @property
    def at_ns(self) -> Numbers:
        """When each point ends, in nanoseconds of the run."""
        return np.array(self._at_ns)

    @property
    def length_ns(self) -> Numbers:
        """How long each point is."""
        return np.array(self._length_ns)

    @property
    def seconds(self) -> Numbers:
        """How many seconds (or samples) each point covers."""
        return np.array(self._seconds)

    @property
    def silence_ms(self) -> Floats:
        """The longest silence of each point; NaN if none was measured."""
        silence_ns = np.array(self._silence_ns)
        return np.where(silence_ns == _NEVER, np.nan, silence_ns / 1e6)

    @property
    def silence_start_ns(self) -> Numbers:
        """When the longest silence of each point began."""
        return np.array(self._silence_start_ns)

    @property
    def grain_s(self) -> float:
        """The usual length of a point: the median."""
        if not self._length_ns:
            return 1.0
        lengths = np.sort(self.length_ns)
        return int(lengths[len(lengths) // 2]) / _NS_PER_S

    def at_s(self) -> Floats:
        """When each point ends, in seconds of the run."""
        return self.at_ns / _NS_PER_S

    def names(self) -> list[str]:
        """The levels and rates, in the order of their first occurrence."""
        self._settle()
        return list(self._spreads)

    def has(self, name: str) -> NDArray[np.bool_]:
        """Whether each point has a level, a rate or a distribution of this name."""
        present = np.zeros(len(self), dtype=bool)
        for columns in (self._spread(name), self._times.get(name)):
            if columns is not None:
                present[columns.at] = True
        return present

    def mean(self, name: str) -> Floats:
        """The mean of a level, or a rate, in each point."""
        means, spreads = self._nothing(name), self._spread(name)
        if spreads is not None:
            at = spreads.at
            weight = self.length_ns[at] / _NS_PER_S if self._counted(name) else spreads.weight
            means[at] = spreads.total / weight
        return means

    def least(self, name: str) -> Floats:
        """The minimum of the single seconds in each point."""
        return self._extreme(name, "least", np.minimum)

    def most(self, name: str) -> Floats:
        """The maximum of the single seconds in each point."""
        return self._extreme(name, "most", np.maximum)

    def _extreme(self, name: str, which: str, choose: np.ufunc) -> Floats:
        extremes, spreads = self._nothing(name), self._spread(name)
        if spreads is not None:
            values = getattr(spreads, which)
            # A point may have both seconds with this count and seconds without it.
            was_zero = (spreads.parts < self.seconds[spreads.at]) & self._counted(name)
            extremes[spreads.at] = np.where(was_zero, choose(values, 0), values)
        return extremes

    def milliseconds(self, name: str, what: str) -> Floats:
        """A percentile ("p99"), the mean or the maximum of a distribution in each point; NaN without a value."""
        result, times = np.full(len(self), np.nan), self._times.get(name)
        if times is not None:
            result[times.at] = times.milliseconds(what)
        return result

    def whole(self, name: str, *, from_ns: int = -1, to_ns: int | None = None) -> Distribution:
        """All values of a distribution in the points that end after `from_ns` and not after `to_ns`, merged."""
        times = self._times.get(name)
        if times is None:
            return Distribution()
        at_ns = self.at_ns[times.at]
        chosen = at_ns > from_ns
        return times.whole(chosen if to_ns is None else chosen & (at_ns <= to_ns))

    def totals(self, name: str) -> Floats:
        """The count under a name in each point."""
        totals, spreads = np.zeros(len(self)), self._spread(name)
        if spreads is not None:
            totals[spreads.at] = spreads.total
        return totals

    def total(self, name: str) -> float:
        """The total of a count."""
        return float(self.totals(name).sum())

    def _spread(self, name: str) -> Spreads | None:
        self._settle()
        return self._spreads.get(name)

    def _settle(self) -> None:
        """Add the figures of the last seconds to their series."""
        if not self._fresh:
            return
        columns: dict[str, tuple[list[int], list[float]]] = {}
        for row, (_, _, figures) in enumerate(self._fresh):
            for name, value in figures.items():
                column = columns.get(name)
                if column is None:
                    column = columns[name] = ([], [])
                column[0].append(row)
                column[1].append(value)
        numbers = np.array([at for at, _, _ in self._fresh])
        lengths_s = np.array([length_ns for _, length_ns, _ in self._fresh]) / _NS_PER_S
        self._fresh.clear()
        for name, (rows, parts) in columns.items():
            values, weight = np.array(parts, dtype=np.float64), lengths_s[rows]
            spreads = self._spreads.setdefault(name, Spreads())
            if self._counted(name):
                spreads.add(numbers[rows], values, weight, values / weight)
            else:
                weight = np.ones_like(values) if self._samples else weight
                spreads.add(numbers[rows], values * weight, weight, values)

    def _nothing(self, name: str) -> Floats:
        """The value of each point without the figure."""
        return np.full(len(self), 0.0 if self._counted(name) else np.nan)

    def _halve(self) -> None:
        """Merge pairs of neighbours."""
        self._settle()
        self.parts *= 2
        for spreads in self._spreads.values():
            spreads.halve()
        for times in self._times.values():
            times.halve()
        firsts = np.arange(0, len(self), 2)
        lasts = np.minimum(firsts + 1, len(self) - 1)
        silence_ns = self._silence_ns
        longest = [
            last if silence_ns[last] > silence_ns[first] else first
            for first, last in zip(firsts.tolist(), lasts.tolist(), strict=True)
        ]
        self._length_ns = array("q", np.add.reduceat(self.length_ns, firsts).tobytes())
        self._seconds = array("q", np.add.reduceat(self.seconds, firsts).tobytes())
        self._silence_start_ns = array("q", self.silence_start_ns[longest].tobytes())
        self._silence_ns = array("q", np.array(silence_ns)[longest].tobytes())
        self._at_ns = array("q", self.at_ns[lasts].tobytes())
