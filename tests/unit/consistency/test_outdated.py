"""Outdated reads and missed writes are exactly those of the definition."""

from __future__ import annotations

import math

from histories import drawn, has_an_order
from squall.consistency.outdated import missed_writes, outdated_reads
from squall.consistency.zones import zones_of


def test_they_agree_with_a_comparison_of_all_pairs() -> None:
    total = 0
    for seed in range(400):
        operations = drawn(seed, 30, unique=True)
        zones = zones_of(operations)
        assert zones is not None
        valid = [each for each in operations if each not in zones.unwritten]
        complete = {a.value: min(b.latest_ns for b in valid if b.value == a.value) for a in valid} | {
            None: -math.inf
        }
        pairs = [
            (read, write)
            for read in valid
            for write in valid
            if (read.op, write.op) == ("read", "write")
            and complete[read.value] < write.start_ns
            and complete[write.value] < read.start_ns
        ]
        found = list(outdated_reads(zones))
        assert sorted(id(each.read) for each in found) == sorted({id(read) for read, _ in pairs})
        assert set(map(id, missed_writes(zones, found))) == {
            id(write) for _, write in pairs if write.outcome == "ok"
        }
        assert not any(has_an_order(each.witnesses) for each in found)
        total += len(found)
    assert total > 100
