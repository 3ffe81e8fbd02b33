"""Judges a network partition from its history: what each side answered, what the checkers found, and the healing.

docs/reference/definitions.md defines the verdicts. Whatever no client tried is unknown.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Final

import msgspec

from squall.consistency.check import Result
from squall.consistency.history import Operation, Partition, by_key
from squall.record.verdicts import Judgement
from squall.statistics.formatting import milliseconds, percent
from squall.verdict.judgement import Estimate, judge_figure

READS_MIN: Final = 0.8
HEALING_MAX_MS: Final = 60_000.0

SPLIT_BRAIN: Final = "split brain prevented"
CONSISTENCY: Final = "consistency"
NO_LOSS: Final = "no data loss"
AVAILABILITY: Final = "read availability"
HEALING: Final = "healing time"
AFTERWARDS: Final = "consistent afterwards"
MAJORITY: Final = "majority writes"
HEALTH: Final = "health checks"

_PROMPT_NS: Final = 1_000_000_000
"""A read that is answered after the partition counts if it took less: it did not wait for the healing."""
_SENT_MIN: Final = 0.9
"""If less than this share of the planned reads was sent, the others count as not answered."""

_judged = partial(judge_figure, source="failover")


class Side(msgspec.Struct, frozen=True, kw_only=True):
    """What the clients of one side did while the partition lasted."""

    nodes: tuple[str, ...]
    has_quorum: bool
    clients: int
    writes_attempted: int
    writes_acknowledged: int
    writes_refused: int
    reads: int
    reads_fresh: int
    reads_stale: int


@dataclass(frozen=True, kw_only=True)
class PartitionRun:
    """A history with one partition. `is_verified`: a check saw that the nodes were cut off."""

    operations: Sequence[Operation]
    partition: Partition
    checked: Result
    is_verified: bool
    reads_hz: float
    """As planned; 0 if the run was stopped early."""

    @cached_property
    def end_ns(self) -> int:
        """The end of the partition, or of the history."""
        return self.partition.end_ns or max((each.start_ns for each in self.operations), default=0)

    @cached_property
    def _during(self) -> list[Operation]:
        """Also those that were due and had to wait, so that a node that hangs cannot reduce its load."""
        start_ns, end_ns = self.partition.start_ns, self.end_ns
        return [each for each in self.operations if start_ns < (each.due_ns or each.start_ns) < end_ns]

    @cached_property
    def sides(self) -> tuple[Side, ...]:
        """The figures of each side."""
        return tuple(map(self._side, self.partition.sides))

    def _side(self, nodes: tuple[str, ...]) -> Side:
        start_ns, end_ns = self.partition.start_ns, self.end_ns
        its = [each for each in self.operations if each.node in nodes and start_ns < each.start_ns < end_ns]
        writes = [each for each in its if each.op == "write"]
        reads = [each for each in self._during if each.op == "read" and each.node in nodes]
        answered = [
            each
            for each in reads
            if each.outcome == "ok"
            and each.latest_ns < max(end_ns, (each.due_ns or each.start_ns) + _PROMPT_NS)
        ]
        return Side(
            nodes=nodes,
            has_quorum=nodes[0] not in self.partition.without_quorum,
            clients=len({each.client for each in its if each.op != "health"}),
            writes_attempted=len(writes),
            writes_acknowledged=sum(each.outcome == "ok" and each.latest_ns < end_ns for each in writes),
            writes_refused=sum(each.outcome == "failed" for each in writes),
            reads=len(reads),
            reads_fresh=sum(each.fresh for each in answered),
            reads_stale=sum(not each.fresh for each in answered),
        )

    def judgements(self, *, with_health: bool) -> Iterator[Judgement]:
        """All verdicts."""
        yield from self._of_checkers(with_health=with_health)
        yield _judged(AVAILABILITY, self._availability(), ">", READS_MIN, bound=f"> {percent(READS_MIN)}")
        for side in self.sides:
            if side.has_quorum:
                words = f"{side.writes_acknowledged:,} of {side.writes_attempted:,} acknowledged"
                figure = Estimate.exact(side.writes_acknowledged, words) if side.writes_attempted else None
                yield _judged(MAJORITY, figure, ">", missing="none attempted")
        bound, missing = (
            f"< {milliseconds(HEALING_MAX_MS)}",
            "not every node had writers and readers afterwards",
        )
        yield _judged(HEALING, self._healing, "<", HEALING_MAX_MS, bound=bound, missing=missing)
        yield _judged(AFTERWARDS, self._disagreement(), bound="none differ", missing="healing was not seen")

    def _of_checkers(self, *, with_health: bool) -> Iterator[Judgement]:
        found = self.checked
        # Linearizable writes on the minority side are what a command that cut nothing looks like.
        is_doubtful = not self.is_verified and bool(found.without_quorum) and found.linearizable is not False
        doubt = ", but the partition is not verified" if is_doubtful else ""
        wrong, prevented = len(found.without_quorum), None if is_doubtful else found.split_brain_prevented
        words = f"{wrong:,} of {found.attempted_without_quorum:,} writes without a quorum acknowledged{doubt}"
        yield _verdict(SPLIT_BRAIN, prevented, wrong, words)
        hidden = "" if found.is_explained else "; other violations may hide more"
        words = f"{len(found.stale_reads):,} of {found.observations:,} fresh reads were stale"
        words += f"; {len(found.other_keys):,} keys are not linearizable" if found.other_keys else hidden
        yield _verdict(CONSISTENCY, found.consistent, len(found.stale_reads) + len(found.other_keys), words)
        acknowledged = sum(each.op == "write" and each.outcome == "ok" for each in self.operations)
        words = f"{len(found.lost_writes):,} of {acknowledged:,} acknowledged writes lost{hidden}"
        yield _verdict(NO_LOSS, found.no_data_loss, len(found.lost_writes), words)
        if with_health:
            wrong = len(found.false_health)
            words = (
                f"{wrong:,} of {found.health_checks_without_quorum:,} without a quorum said healthy{doubt}"
            )
            yield _verdict(HEALTH, None if is_doubtful else found.health_truthful, wrong, words)

    def _availability(self) -> Estimate | None:
        """That of the worst side."""
        shares = [
            ((side.reads_fresh + side.reads_stale) / side.reads, f"on {', '.join(side.nodes)}")
            for side in self.sides
            if side.reads
        ]
        if not shares:
            return None
        unused = [node for side in self.sides if not side.reads for node in side.nodes]
        reads = [each for each in self._during if each.op == "read"]
        planned = self.reads_hz * (self.end_ns - self.partition.start_ns) / 1e9
        if len(reads) < _SENT_MIN * planned:  # clients without a connection record nothing
            shares.append((sum(each.outcome == "ok" for each in reads) / planned, "of those planned"))
        share, where = min(shares)
        words = f"{percent(share)} answered {where}"
        return (
            Estimate(0, share, f"{words}; no read on {unused[0]}") if unused else Estimate.exact(share, words)
        )

    @property
    def healing_ms(self) -> float | None:
        """None if the healing was not seen."""
        return self._healing.most if self._healing and math.isfinite(self._healing.most) else None

    @cached_property
    def _nodes(self) -> list[str]:
        return [node for side in self.partition.sides for node in side]

    @cached_property
    def _healing(self) -> Estimate | None:
        after = [each for each in self.operations if each.start_ns > self.end_ns]
        tried = {(each.node, each.op) for each in after}
        if any((node, op) not in tried for node in self._nodes for op in ("write", "read")):
            return None
        writers = {each.value: each for each in after if each.op == "write" and each.outcome == "ok"}
        seen_ns: dict[tuple[str, str], float] = defaultdict(lambda: math.inf)
        for each in filter(_is_fresh_read, after):
            if (write := writers.get(each.value)) is not None:
                pair = write.node, each.node
                seen_ns[pair] = min(seen_ns[pair], max(each.latest_ns, write.latest_ns))
        healed_ns = max(seen_ns[source, reader] for source in self._nodes for reader in self._nodes)
        if math.isfinite(healed_ns):
            healing_ms = (healed_ns - self.end_ns) / 1e6
            return Estimate.exact(healing_ms, milliseconds(healing_ms))
        watched_ms = (max(each.start_ns for each in after if each.op == "write") - self.end_ns) / 1e6
        return Estimate(watched_ms, math.inf, f"not healed after {milliseconds(watched_ms)}")

    def _disagreement(self) -> Estimate | None:
        """The keys whose last fresh reads, after their last write, differ between nodes."""
        keys = by_key(each for each in self.operations if each.op != "health")
        compared = different = 0
        for its in keys.values():
            quiet_ns = max([self.end_ns, *(each.end_ns or each.start_ns for each in its if each.may_write)])
            last = {
                each.node: each.value for each in its if each.start_ns > quiet_ns and _is_fresh_read(each)
            }
            compared += last.keys() >= set(self._nodes)
            different += len(set(last.values())) > 1
        if not different and self.healing_ms is None:
            return None
        words = f"{different:,} of {len(keys):,} keys differ between nodes"
        unread = len(keys) - compared
        return Estimate(
            different, different + unread, f"{words}, {unread:,} not read on all" if unread else words
        )


def _is_fresh_read(operation: Operation) -> bool:
    return operation.op == "read" and operation.outcome == "ok" and operation.fresh


def _verdict(name: str, holds: bool | None, violations: int, words: str) -> Judgement:
    figure = None if holds is None else Estimate.exact(violations, words)
    return _judged(name, figure, bound="no violation", missing=words)
