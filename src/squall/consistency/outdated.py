"""Lost writes and stale reads of a key whose written values are unique.

A fresh read misses a write if that write started after the read's value was written, and was complete before the read
started. Such a read is outdated. This module finds these reads, and the evidence that tells a lost write from a stale
read; `check` weighs it.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from operator import attrgetter

from squall.consistency.history import Operation
from squall.consistency.zones import Zone, Zones


@dataclass(frozen=True, slots=True)
class OutdatedRead:
    """A read that misses a write."""

    read: Operation
    returned: Zone
    missed: Zone
    """One that it misses; if possible, one that another read returned."""
    is_final: bool
    """Whether no read from then on returned another value."""

    @property
    def witnesses(self) -> list[Operation]:
        """A few operations that prove it."""
        others = self.returned.witnesses[:2] + self.missed.witnesses[:2]
        return [self.read, *(each for each in others if each is not self.read)]


class _Successors:
    """Finds, of the writes that started after a time, the one that was complete first."""

    def __init__(self, zones: Iterable[Zone]) -> None:
        written = sorted(
            ((zone.write.start_ns, zone) for zone in zones if zone.write), key=lambda pair: pair[0]
        )
        self._starts = [start_ns for start_ns, _ in written]
        backwards = (zone for _, zone in reversed(written))
        self._first: list[Zone] = list(accumulate(backwards, partial(min, key=attrgetter("first_end_ns"))))
        self._first.reverse()

    def after(self, time_ns: float) -> list[Zone]:
        place = bisect_right(self._starts, time_ns)
        return self._first[place : place + 1]


def outdated_reads(zones: Zones) -> Iterator[OutdatedRead]:
    """All reads of a key that miss a write."""
    read_zones = [zone for zone in zones.by_value.values() if zone.reads]
    of_read, of_all = _Successors(read_zones), _Successors(zones.by_value.values())
    last_two = sorted(read_zones, key=lambda zone: zone.last_start_ns)[-2:]
    for zone in read_zones:
        successors = of_read.after(zone.first_end_ns) + of_all.after(zone.first_end_ns)
        other_ns = max((other.last_start_ns for other in last_two if other is not zone), default=-math.inf)
        for read in zone.reads:
            for missed in successors:
                if missed.first_end_ns < read.start_ns:
                    yield OutdatedRead(read, zone, missed, is_final=read.start_ns > other_ns)
                    break


def missed_writes(zones: Zones, reads: Sequence[OutdatedRead]) -> Iterator[Operation]:
    """The acknowledged writes that at least one of these reads misses."""
    spans = sorted((each.returned.first_end_ns, each.read.start_ns) for each in reads)
    begins = [begin for begin, _ in spans]
    ends = list(accumulate((end for _, end in spans), max))
    for zone in zones.by_value.values():
        if zone.write is not None and zone.write.outcome == "ok":
            place = bisect_left(begins, zone.write.start_ns)
            if place and zone.first_end_ns < ends[place - 1]:
                yield zone.write
