"""Linearizability of one key whose written values are unique, in O(n log n).

Definition (Herlihy and Wing, "Linearizability", 1990): every operation can be given one moment between its start and its
end so that each read returns the value of the last write before it.

Method (Gibbons and Korach, "Testing shared memories", 1997): a write and the reads of its value have a zone, between the
earliest of their ends and the latest of their starts. If that end comes first, the zone is forward: the key has the value
all that time. The key is linearizable exactly if no read ends before its write starts, no two forward zones overlap, and
no other zone lies inside a forward one.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter

from squall.consistency.history import START, Operation


@dataclass(slots=True)
class Zone:
    """The write of a value and its reads. The initial value has no write."""

    write: Operation | None
    reads: list[Operation]
    first_end_ns: float
    """By this time the value was certainly written."""
    last_start_ns: float

    @property
    def witnesses(self) -> list[Operation]:
        """The write, and the reads that may set the bounds."""
        found = [self.write] if self.write else []
        if self.reads:
            first, last = min(self.reads, key=attrgetter("end_ns")), max(self.reads, key=START)
            found += [first] if first is last else [first, last]
        return found


@dataclass(frozen=True, slots=True)
class Zones:
    """The zones of a key."""

    by_value: dict[object, Zone]
    unwritten: list[Operation]
    """Reads of a value whose write had not started, or does not exist."""

    def conflicts(self) -> Iterator[list[Operation]]:
        """Operations of two zones that cannot be put in any order."""
        zones = self.by_value.values()
        forward = [zone for zone in zones if zone.first_end_ns < zone.last_start_ns]
        forward.sort(key=attrgetter("first_end_ns"))
        begins = [zone.first_end_ns for zone in forward]
        longest: list[Zone] = []  # of the forward zones up to each place, the one that ends last
        for zone in forward:
            before = longest[-1] if longest else zone
            if before is not zone and zone.first_end_ns < before.last_start_ns:
                yield before.witnesses + zone.witnesses
            longest.append(zone if zone.last_start_ns > before.last_start_ns else before)
        for zone in zones:
            if zone.first_end_ns >= zone.last_start_ns:
                place = bisect_left(begins, zone.last_start_ns)
                if place and zone.first_end_ns < longest[place - 1].last_start_ns:
                    yield longest[place - 1].witnesses + zone.witnesses


def zones_of(operations: Sequence[Operation]) -> Zones | None:
    """The zones of answered reads and possible writes; None with a compare-and-set, or a value written twice."""
    zones = Zones({None: Zone(None, [], -math.inf, -math.inf)}, [])
    reads = []
    for each in operations:
        if each.op == "read":
            reads.append(each)
        elif each.op == "cas" or each.value in zones.by_value:
            return None
        else:
            zones.by_value[each.value] = Zone(each, [], each.latest_ns, each.start_ns)
    for read in reads:
        zone, end_ns = zones.by_value.get(read.value), read.latest_ns
        if zone is None or (zone.write is not None and end_ns < zone.write.start_ns):
            zones.unwritten.append(read)
        else:
            zone.reads.append(read)
            if end_ns < zone.first_end_ns:  # noqa: PLR1730 - a call for each read is slower
                zone.first_end_ns = end_ns
            if read.start_ns > zone.last_start_ns:  # noqa: PLR1730 - the same
                zone.last_start_ns = read.start_ns
    return zones
