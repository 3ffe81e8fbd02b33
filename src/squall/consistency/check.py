"""All checks of a history. Each violation is counted under one cause, so that one bug fails one verdict.

- Split brain: a node acknowledged a write that started and ended while its side had no majority.
- Lost write: fresh reads miss an acknowledged write until the end of the history, or no read ever returned it.
- Stale read: any other fresh read that misses a write. A node that answered without a quorum, or has such a read, is known
  to lag: its reads are no evidence that a write that was never read is lost.
- False health check: a node called itself healthy although it had been without a majority for a while.

Verdicts are True, False, or None for unknown.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from squall.consistency.history import START, History, Operation, Partition, by_key
from squall.consistency.outdated import OutdatedRead, missed_writes, outdated_reads
from squall.consistency.search import Budget, BudgetSpentError, first_violation
from squall.consistency.shrinking import shrunk
from squall.consistency.zones import Zones, zones_of

BUDGET: Final = 50_000_000
HEALTH_GRACE_NS: Final = 3_000_000_000
_CANDIDATES: Final = 20
"""So many violations of a kind are made minimal, to show the smallest."""


@dataclass(frozen=True, slots=True)
class Example:
    """A counter-example."""

    title: str
    operations: Sequence[Operation]
    partition: Partition | None = None


@dataclass(kw_only=True, slots=True)
class Result:
    """What the checks found."""

    keys: int = 0
    observations: int = 0
    """Fresh reads and compare-and-sets with an answer."""
    violated_keys: list[str] = field(default_factory=list)
    other_keys: list[str] = field(default_factory=list)
    """Those of `violated_keys` with a violation that has none of the named causes."""
    undecided_keys: list[str] = field(default_factory=list)
    written_keys: int = 0
    read_back_keys: int = 0
    """Those of `written_keys` that were read after their last acknowledged write."""
    lost_writes: list[Operation] = field(default_factory=list)
    stale_reads: list[Operation] = field(default_factory=list)
    without_quorum: list[Operation] = field(default_factory=list)
    attempted_without_quorum: int = 0
    false_health: list[Operation] = field(default_factory=list)
    health_checks_without_quorum: int = 0
    examples: list[Example] = field(default_factory=list)

    @property
    def linearizable(self) -> bool | None:
        """Whether every key is, whatever the cause."""
        return _verdict(self.violated_keys, is_known=self.observations > 0 and not self.undecided_keys)

    @property
    def split_brain_prevented(self) -> bool | None:
        """Unknown if no write was attempted without a quorum."""
        return _verdict(self.without_quorum, is_known=self.attempted_without_quorum > 0)

    @property
    def no_data_loss(self) -> bool | None:
        """Unknown if nothing was read back, or other violations may hide a loss."""
        return _verdict(self.lost_writes, is_known=self.read_back_keys > 0 and self.is_explained)

    @property
    def consistent(self) -> bool | None:
        """Whether there is no stale read, and no violation without a named cause."""
        return _verdict(
            self.stale_reads or self.other_keys, is_known=self.observations > 0 and self.is_explained
        )

    @property
    def health_truthful(self) -> bool | None:
        """Unknown if no health check was answered without a quorum."""
        return _verdict(self.false_health, is_known=self.health_checks_without_quorum > 0)

    @property
    def is_explained(self) -> bool:
        """Whether every key is decided, and every violation is a lost write or a stale read."""
        return not (self.undecided_keys or self.other_keys or (self.without_quorum and self.violated_keys))


def _verdict(violations: Sequence[object], *, is_known: bool) -> bool | None:
    return False if violations else is_known or None


def check_history(
    history: History, *, budget: int = BUDGET, health_grace_ns: float = HEALTH_GRACE_NS
) -> Result:
    """Check a history.

    Args:
        history: all writes to its keys, and any reads.
        budget: the steps of the search, for all keys together; keys with unique values need none.
        health_grace_ns: how long a node may take to notice that it has no quorum.
    """
    check = _Check(history, budget)
    for partition in history.partitions:
        check.partition(partition, health_grace_ns)
    keys = by_key([each for each in history.operations if each.op != "health"])
    for key in sorted(keys, key=lambda key: len(keys[key])):  # a long one may spend the whole budget
        check.key(str(key), keys[key])
    return check.finish()


class _Check:
    def __init__(self, history: History, budget: int) -> None:
        self._history = history
        self._budget = Budget(budget)
        self._result = Result()
        self._split_ns = math.inf
        """The start of the first partition with a split brain."""
        self._cut_off_reads: set[int] = set()
        self._lagging: set[str] = set()
        self._outdated: list[tuple[Zones, list[OutdatedRead]]] = []
        self._unordered: list[list[Operation]] = []
        self._examples: dict[str, Example] = {}

    def partition(self, partition: Partition, grace_ns: float) -> None:
        """Check what the nodes without a quorum answered."""
        result, nodes = self._result, partition.without_quorum
        end_ns = math.inf if partition.end_ns is None else partition.end_ns
        during = [each for each in self._history.operations if partition.start_ns < each.start_ns < end_ns]
        writes = [each for each in during if each.op in ("write", "cas")]
        result.attempted_without_quorum += sum(each.node in nodes for each in writes)
        acknowledged = [each for each in writes if each.outcome == "ok" and each.latest_ns < end_ns]
        if wrong := [each for each in acknowledged if each.node in nodes]:
            result.without_quorum += wrong
            self._split_ns = min(self._split_ns, partition.start_ns)
            self._examples.setdefault("split", _split_brain(wrong[0], acknowledged, partition))
        for each in during:
            if each.node not in nodes or each.outcome != "ok" or each.latest_ns >= end_ns:
                continue
            if each.op == "read" and each.fresh:
                self._cut_off_reads.add(id(each))
                self._lagging.add(each.node)
            elif each.op == "health" and each.start_ns >= partition.start_ns + grace_ns:
                result.health_checks_without_quorum += 1
                if each.value:
                    result.false_health.append(each)
                    title = "False health check: a node without a quorum reported that it is healthy"
                    self._examples.setdefault("health", Example(title, [each], partition))

    def key(self, key: str, operations: list[Operation]) -> None:
        """Decide whether a key is linearizable."""
        judged = [
            each
            for each in operations
            if (each.outcome == "ok" and each.fresh if each.op == "read" else each.outcome != "failed")
        ]
        self._count(judged)
        zones = zones_of(judged)
        if zones is None:
            self._search(key, judged)
            return
        conflict = next(zones.conflicts(), None)
        outdated = list(outdated_reads(zones)) if conflict else []
        is_unwritten = bool(zones.unwritten) and not self._history.is_truncated
        is_unordered = conflict and not outdated and max(map(START, conflict)) < self._split_ns
        if outdated:
            self._outdated.append((zones, outdated))
        if is_unwritten and "unwritten" not in self._examples:
            self._examples["unwritten"] = _unwritten(zones.unwritten[0], operations)
        if conflict and is_unordered:
            self._unordered.append(conflict)
        if is_unwritten or is_unordered:
            self._result.other_keys.append(key)
        if conflict or is_unwritten:
            self._result.violated_keys.append(key)
        elif zones.unwritten:
            self._result.undecided_keys.append(key)

    def _count(self, judged: list[Operation]) -> None:
        result = self._result
        read_ns = [each.start_ns for each in judged if each.op != "write" and each.outcome != "unknown"]
        written_ns = [each.latest_ns for each in judged if each.op != "read" and each.outcome == "ok"]
        result.keys += 1
        result.observations += len(read_ns)
        result.written_keys += bool(written_ns)
        result.read_back_keys += bool(written_ns and read_ns) and max(read_ns) > max(written_ns)

    def _search(self, key: str, judged: list[Operation]) -> None:
        try:
            stuck_ns = first_violation(judged, self._budget)
        except BudgetSpentError:
            self._result.undecided_keys.append(key)
            return
        if stuck_ns is not None and self._history.is_truncated:  # a missing write may explain it
            self._result.undecided_keys.append(key)
        elif stuck_ns is not None:
            self._result.violated_keys.append(key)
            self._result.other_keys.append(key)
            self._unordered.append([each for each in judged if each.start_ns <= stuck_ns])

    def finish(self) -> Result:
        """Tell lost writes from stale reads, which takes the evidence of all keys, and choose the examples."""
        for _, reads in self._outdated:
            self._lagging.update(each.read.node for each in reads if each.missed.reads and not each.is_final)
        lost: list[OutdatedRead] = []
        stale: list[OutdatedRead] = []
        for zones, reads in self._outdated:
            losses = [each for each in reads if self._shows_loss(each)]
            self._result.lost_writes += missed_writes(zones, losses)
            lost += losses
            stale += (
                each for each in reads if not self._shows_loss(each) and each.read.start_ns < self._split_ns
            )
        self._result.stale_reads = [each.read for each in stale]
        self._result.examples = [
            *self._examples.values(),
            *_smallest("Lost write: an acknowledged write is gone", (each.witnesses for each in lost)),
            *_smallest(
                "Stale read: a fresh read returned an overwritten value", (each.witnesses for each in stale)
            ),
            *_smallest("Not linearizable: these operations fit no order", sorted(self._unordered, key=len)),
        ]
        return self._result

    def _shows_loss(self, each: OutdatedRead) -> bool:
        write = each.missed.write
        if write is None or write.outcome != "ok" or id(each.read) in self._cut_off_reads:
            return False
        # After a split brain, writes can arrive late from the other side; only the final value proves a loss.
        return each.is_final or (each.read.node not in self._lagging and each.read.start_ns < self._split_ns)


def _smallest(title: str, candidates: Iterable[list[Operation]]) -> list[Example]:
    budget = Budget(BUDGET)
    found = [shrunk(each, budget) for each in islice(candidates, _CANDIDATES)]
    return [Example(title, min(found, key=len))] if found else []


def _split_brain(write: Operation, acknowledged: list[Operation], partition: Partition) -> Example:
    elsewhere = {node for side in partition.sides if write.node not in side for node in side}
    others = [each for each in acknowledged if each.node in elsewhere]
    if not others:
        return Example("Split brain: a node without a quorum acknowledged a write", [write], partition)
    nearest = min(others, key=lambda each: abs(each.start_ns - write.start_ns))
    return Example("Two leaders: nodes on two sides acknowledged writes", [write, nearest], partition)


def _unwritten(read: Operation, operations: list[Operation]) -> Example:
    writes = [each for each in operations if each.op == "write" and each.value == read.value]
    return Example("Not linearizable: a read returned a value that had not been written", [read, *writes[:1]])
