"""Attributes losses to faults: compares what the faults did with what the ledger counted. Pure.

- **lost**: explained if a fault destroyed every attempt of the message, or the only copy for its receiver; possible if
  one flipped a bit somewhere on its connection.
- **unknown**: explained if the same happened, or if a fault ended the connection that carried the message: a connection
  of its stream, after the message was sent. Possible if only some of the stream's missing messages were sent before
  that, or the time is not known; explained if faults ended as many connections as were dropped.
  A message that was lost with a broken node is explained by that fault (`squall.faults.broken_nodes`).
- **late**: explained if a fault held the message, or destroyed an attempt of it so that a retry was needed. The rest is
  possible if a fault slowed all traffic, or ended or damaged the message's connection.
- **duplicated**, **corrupted**: explained, by count, by the copies that faults made and the messages that they corrupted.

The ledger lists late messages up to a limit. Beyond it, and where a message has several receivers, late messages are
compared by count: one that was held before the service is late for each receiver. The ledger lists missing numbers of
the worst streams only. If those are all there are, each message is looked up (`basis` number). Otherwise the other
streams are compared by count, as are messages with several receivers: as many missing messages are explained as faults
destroyed in them. A message that a fault destroyed and that still arrived came as a copy or by another attempt; it
explains nothing.

Messages without squall's envelope cannot be looked up. As many as faults hit, destroyed or held are *possible*, since
any of them may be one; so are all missing ones if faults ended or damaged connections that cannot be identified.

`effects` decides which connection errors the faults caused.

If the actions of the faults are not completely known (a proxy was killed, a log cannot be read), nothing is
unexplained: everything without an explanation is possible.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import msgspec

from squall.faults.effects import ONCE, FaultEffects, Message, SendPolicy, Sent, errors_by_faults
from squall.record.failures import Failure
from squall.record.reconciliation import Explanation, FaultAccount, LossOutcome, Reconciliation, Unexplained

UNEXPLAINED_MAX: Final = 50
"""How many streams with unexplained numbers are kept."""

_MISSING: Final[tuple[LossOutcome, LossOutcome]] = ("lost", "unknown")


@dataclass(frozen=True)
class MissingRange:
    """Missing numbers of a stream: from `first` to the one before `end`."""

    stream: int
    first: int
    end: int
    unknown: bool
    member: int = -1
    """The receiver, if that is another session."""
    sent: Sent | None = None
    """When the first and the last of the stream's missing messages were sent; None if not known."""


@dataclass(frozen=True, kw_only=True)
class CountedLosses:
    """What the ledger counted in the whole run. `send_policy_of` gives the send policy of a stream.

    `missing` may lack streams, and lacks ranges of those in `cut_short`.
    """

    lost: int
    unknown: int
    late: int
    duplicated: int
    corrupted: int
    dropped: int
    """Connections that were dropped."""
    missing: Sequence[MissingRange]
    cut_short: frozenset[int] = frozenset()
    send_policy_of: Callable[[int], SendPolicy] = lambda _stream: ONCE
    late_messages: Sequence[Message] = ()
    """The late messages by stream and number, as far as they are known."""
    failures: Mapping[Failure, int] = field(default_factory=dict)
    """The kinds of connection failures, and how often each occurred."""


def reconcile(
    ledger: CountedLosses, effects: FaultEffects, kinds: Mapping[str, str], problems: Sequence[str] = ()
) -> Reconciliation:
    """Finds the fault that explains each loss.

    `kinds` has the kind of each fault by its name, `problems` why the recorded actions may be incomplete.
    """
    effects.settle()
    lookup = _Lookup(ledger, effects)
    reasons = list(problems)
    if not effects.is_whole:
        reasons.append(f"only the first {effects.messages_hit:,} messages affected by faults were tracked")
    lost, unknown = (lookup.explanation(name, getattr(ledger, name)) for name in _MISSING)
    late, late_open = _late(ledger, effects, spare=effects.messages_hit - lookup.used, doubts=lookup.doubts)
    outcomes = [
        lost,
        unknown,
        late,
        _by_count("duplicated", ledger.duplicated, effects.copies, effects.unidentified.copies),
        _by_count("corrupted", ledger.corrupted, effects.corrupted, effects.unidentified.corrupted),
    ]
    errors, least, most = errors_by_faults(ledger.failures, effects, is_whole=not reasons)
    return Reconciliation(
        faults=[
            FaultAccount(name=name, kind=kind, deeds=dict(sorted(effects.by_fault[name].items())))
            for name, kind in kinds.items()
        ],
        outcomes=[_benefit_of_doubt(each) for each in outcomes] if reasons else outcomes,
        unexplained=[] if reasons else _worst(lookup.named()),
        unexplained_late=[] if reasons else _worst(late_open),
        problems=reasons,
        delayed=len(effects.delayed),
        delayed_lost=_delayed_lost(ledger, effects),
        dropped=ledger.dropped,
        ended=effects.endings,
        errors=errors,
        errors_by_faults=least,
        errors_by_faults_most=most,
    )


class _Lookup:
    """Looks up each missing message that the ledger lists; the rest is compared by count."""

    def __init__(self, ledger: CountedLosses, effects: FaultEffects) -> None:
        self._ledger = ledger
        self._effects = effects
        self._found: dict[LossOutcome, Counter[str]] = {"lost": Counter(), "unknown": Counter()}
        self._listed: Counter[LossOutcome] = Counter()
        self._possible: Counter[LossOutcome] = Counter()
        self._without: Counter[LossOutcome] = Counter()
        self._open: dict[LossOutcome, dict[int, list[tuple[int, int]]]] = {
            name: defaultdict(list) for name in _MISSING
        }
        self._ended = 0
        """Unknown messages of connections that some fault ended, not known which."""
        self._endings = effects.endings - effects.ended_with_nodes
        """Connections that faults ended, without those of which the messages are told apart."""
        self._drops_are_faults = self._endings >= max(1, ledger.dropped - effects.ended_with_nodes)
        self.used = 0
        """Messages that a fault destroyed and that are missing."""
        self.doubts = effects.unidentified.destroyed
        """Unidentified messages that a fault destroyed: as many of the unexplained ones are possible."""
        whole = {each.stream for each in ledger.missing} - ledger.cut_short
        seen: set[tuple[int, int]] = set()
        for each in ledger.missing:
            self._look_up(each)
            if each.stream in ledger.cut_short:
                seen.update((each.stream, sequence) for sequence in range(each.first, each.end))
        self._rest: Counter[str] = Counter()
        for message, fault, receivers in effects.destroyed(ledger.send_policy_of):
            if message[0] not in whole and message not in seen:
                self._rest[fault] += receivers
        for message, fault in effects.lost_with_node.items():
            if message[0] not in whole and message not in seen:
                self._rest[fault] += 1

    def _look_up(self, missing: MissingRange) -> None:
        outcome: LossOutcome = "unknown" if missing.unknown else "lost"
        self._listed[outcome] += missing.end - missing.first
        effects, sending = self._effects, self._ledger.send_policy_of(missing.stream)
        ended: str | None = None
        may_be = False
        if missing.unknown:
            ended, may_be = effects.ending_fault({missing.stream, missing.member}, missing.sent)
            may_be = may_be or bool(self._endings and not sending.is_named)
        by_some_fault = may_be and self._drops_are_faults
        may_be = may_be or bool(missing.stream in effects.damaged if sending.is_named else effects.damaged)
        # If a message's connection broke during its attempts, one destroyed attempt is enough.
        sending = ONCE if missing.unknown else sending
        for sequence in range(missing.first, missing.end):
            fault = effects.destroying_fault((missing.stream, sequence), sending)
            self.used += fault is not None
            fault = fault or effects.lost_with_node.get((missing.stream, sequence)) or ended
            if fault is not None:
                self._found[outcome][fault] += 1
            elif by_some_fault:
                self._ended += 1
            elif may_be:
                self._possible[outcome] += 1
            else:
                self._without[outcome] += 1
                _append(self._open[outcome][missing.stream], sequence)

    def explanation(self, outcome: LossOutcome, total: int) -> Explanation:
        """What explains an outcome; ask for lost messages first."""
        by_fault = Counter(self._found[outcome])
        unlisted = max(0, total - self._listed[outcome])
        by_fault += self._take(unlisted)
        possible = self._possible[outcome]
        ended = self._ended if outcome == "unknown" else 0
        rest = max(0, total - by_fault.total() - ended - possible - self._without[outcome])
        if outcome == "unknown" and self._drops_are_faults:
            ended += rest
        elif self._effects.damaged or (outcome == "unknown" and self._endings):
            possible += rest
        explained = by_fault.total() + ended
        doubted = min(self.doubts, max(0, total - explained - possible))
        self.doubts -= doubted
        if doubted:
            self._open[outcome].clear()  # not known which of them
        return _explanation(outcome, total, explained, possible + doubted, by_fault, is_listed=not unlisted)

    def named(self) -> dict[int, list[tuple[int, int]]]:
        """By stream, the missing numbers without an explanation."""
        found = defaultdict[int, list[tuple[int, int]]](list)
        for by_stream in self._open.values():
            for stream, ranges in by_stream.items():
                found[stream] = sorted(found[stream] + ranges)
        return found

    def _take(self, most: int) -> Counter[str]:
        """As many of the unlisted destroyed messages as are missing, each for one outcome only."""
        taken: Counter[str] = Counter()
        for fault, count in sorted(self._rest.items()):
            part = min(count, most - taken.total())
            if part > 0:
                taken[fault] += part
        self._rest -= taken
        self.used += taken.total()
        return taken


def _worst(found: Mapping[int, list[tuple[int, int]]]) -> list[Unexplained]:
    """The streams with the most unexplained numbers."""
    worst = sorted(found.items(), key=lambda each: (-sum(end - first for first, end in each[1]), each[0]))
    return [Unexplained(stream=stream, ranges=ranges) for stream, ranges in worst[:UNEXPLAINED_MAX]]


def _append(ranges: list[tuple[int, int]], sequence: int) -> None:
    if ranges and ranges[-1][1] == sequence:
        ranges[-1] = (ranges[-1][0], sequence + 1)
    else:
        ranges.append((sequence, sequence + 1))


def _late(
    ledger: CountedLosses, effects: FaultEffects, *, spare: int, doubts: int
) -> tuple[Explanation, dict[int, list[tuple[int, int]]]]:
    """What explains the late messages, and by stream the numbers of the unexplained ones.

    An attempt of `spare` messages was destroyed, and they came by another; `doubts` unidentified ones may be like them.
    """
    total, unexplained = ledger.late, defaultdict[int, list[tuple[int, int]]](list)
    by_fault: Counter[str] = Counter()
    is_listed = len(ledger.late_messages) == total
    if is_listed:
        possible = 0
        for stream, sequence in sorted(ledger.late_messages):
            fault = effects.delaying_fault((stream, sequence))
            if fault is not None:
                by_fault[fault] += 1
            elif effects.slowed or effects.has_hit(stream, is_named=ledger.send_policy_of(stream).is_named):
                possible += 1
            else:
                _append(unexplained[stream], sequence)
        explained = by_fault.total()
    else:
        explained = min(total, effects.delayed_copies + max(0, spare))
        possible = total - explained if effects.slowed or effects.ended or effects.damaged else 0
    doubted = min(total - explained - possible, doubts + effects.unidentified.delayed)
    if doubted:
        unexplained.clear()  # not known which of them
    found = _explanation("late", total, explained, possible + doubted, by_fault, is_listed=is_listed)
    return found, unexplained


def _by_count(outcome: LossOutcome, total: int, done: int, may_be: int) -> Explanation:
    explained = min(total, done)
    possible = min(total - explained, may_be)
    return _explanation(outcome, total, explained, possible, {}, is_listed=False)


def _explanation(
    outcome: LossOutcome,
    total: int,
    explained: int,
    possible: int,
    by_fault: Mapping[str, int],
    *,
    is_listed: bool,
) -> Explanation:
    """`is_listed`: each message was looked up, not only their number compared."""
    return Explanation(
        outcome=outcome,
        total=total,
        explained=explained,
        possible=possible,
        unexplained=max(0, total - explained - possible),
        basis="number" if is_listed else "count",
        by_fault=dict(sorted(by_fault.items())),
    )


def _benefit_of_doubt(found: Explanation) -> Explanation:
    """An unknown action may explain what the known ones do not."""
    return msgspec.structs.replace(found, possible=found.possible + found.unexplained, unexplained=0)


def _delayed_lost(ledger: CountedLosses, effects: FaultEffects) -> int:
    """Delayed messages among the missing ones; where not all missing ones are listed, the others do not count."""
    listed = found = 0
    for each in ledger.missing:
        listed += each.end - each.first
        found += sum((each.stream, sequence) in effects.delayed for sequence in range(each.first, each.end))
    return min(len(effects.delayed), found + max(0, ledger.lost + ledger.unknown - listed))
