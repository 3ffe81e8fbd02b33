"""A history: what clients asked, what they were told and when, and how the nodes were partitioned.

Its file has one JSON object per line, in any order. All times are nanoseconds on one clock.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Any, Final, Literal

import msgspec

from squall.errors import ScenarioError

FILE: Final = "history.jsonl"
START: Final = attrgetter("start_ns")
_SCALARS: Final = (str, int, type(None))
_EXAMPLE: Final = '{"client": 1, "op": "write", "key": "x", "value": 7, "start_ns": 10, "end_ns": 25}'


class Operation(msgspec.Struct, kw_only=True, omit_defaults=True, forbid_unknown_fields=True, gc=False):
    """One request and its answer. A key that was never written has the value None."""

    client: int | str
    op: Literal["write", "read", "cas", "health"]
    key: str | int = ""
    value: Any
    """What was written or read, hashable; for `health`, whether the node called itself healthy."""
    expected: Any = None
    """The value that a compare-and-set replaces."""
    start_ns: int
    end_ns: int | None = None
    due_ns: int | None = None
    """When it should have started; for response times, not for the checks."""
    outcome: Literal["ok", "failed", "unknown", "mismatch"] = "ok"
    """`failed`: it certainly had no effect. `mismatch`: a compare-and-set found another value."""
    node: str = ""
    fresh: bool = True
    """False for a read that the service marked as stale."""

    @property
    def latest_ns(self) -> float:
        """The latest time at which it can take effect: an unknown outcome stays open for ever."""
        return math.inf if self.end_ns is None or self.outcome == "unknown" else self.end_ns

    @property
    def may_write(self) -> bool:
        """Whether it has set the value, or may have."""
        return self.op in ("write", "cas") and self.outcome in ("ok", "unknown")

    def accepts(self, value: object) -> bool:
        """Whether its answer is right if the key has this value."""
        if self.op == "cas":
            return bool(value == self.expected) != (self.outcome == "mismatch")
        return self.op == "write" or bool(value == self.value)


class Partition(msgspec.Struct, frozen=True, tag_field="op", tag="partition", forbid_unknown_fields=True):
    """A time in which nodes certainly reached only those on their own side. `sides` has all nodes."""

    sides: tuple[tuple[str, ...], ...]
    start_ns: int
    end_ns: int | None = None

    @property
    def without_quorum(self) -> frozenset[str]:
        """The nodes whose side has no majority."""
        nodes = sum(map(len, self.sides))
        return frozenset(node for side in self.sides if 2 * len(side) <= nodes for node in side)


@dataclass(frozen=True, slots=True)
class History:
    """Operations and partitions in any order. `notes` say what was odd about their file."""

    operations: list[Operation]
    partitions: list[Partition] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    is_truncated: bool = False
    """Whether the file ends within a line, so that writes may be missing."""


def encode(entry: Operation | Partition) -> bytes:
    """Its line in a file."""
    return msgspec.json.encode(entry) + b"\n"


def by_key(operations: Iterable[Operation]) -> dict[str | int, list[Operation]]:
    """The operations of each key."""
    keys = defaultdict(list)
    for each in operations:
        keys[each.key].append(each)
    return keys


def parse(lines: Iterable[bytes]) -> History:
    """The history in these lines of UTF-8, each with its line end.

    Raises:
        ScenarioError: a line is wrong; the message has its number.
    """
    reader, cut_at = _Reader(), 0
    for number, line in enumerate(lines, 1):
        try:
            reader.add(line)
        except (msgspec.DecodeError, ValueError, RecursionError) as error:
            if not _is_cut_off(line, error):
                raise ScenarioError(f"line {number}: {error}", hint=f"a line looks like {_EXAMPLE}") from None
            cut_at = number
    operations, duplicates = _merged(reader.operations)
    notes = [f"the last line ({cut_at:,}) is not complete and was left out"] if cut_at else []
    if reader.ignored:
        notes.append(f"unknown fields were ignored: {', '.join(map(repr, sorted(reader.ignored)[:10]))}")
    if duplicates:
        notes.append(f"duplicate lines, left out: {duplicates:,}")
    if overlaps := _overlaps(operations):
        notes.append(
            f"operations that overlap an earlier one of their client, taken as concurrent: {overlaps:,}"
        )
    return History(operations, list(reader.partitions.values()), notes, is_truncated=bool(cut_at))


def _is_cut_off(line: bytes, error: Exception) -> bool:
    """Whether a wrong line is the beginning of a last line, as a killed writer leaves it."""
    is_open = "truncated" in str(error) or not line.rstrip().endswith(b"}")
    return is_open and line.startswith(b"{") and not line.endswith(b"\n")


class _Reader:
    """Collects and validates lines."""

    def __init__(self) -> None:
        self.operations: list[Operation] = []
        self.partitions: dict[object, Partition] = {}
        self.ignored: set[str] = set()
        self._decode = msgspec.json.Decoder(Operation).decode
        # Equal names and values share one object, which halves the memory.
        self._shared: dict[Any, Any] = {}
        self._last_values: dict[str, object] = {}

    def add(self, line: bytes) -> None:
        try:
            each: Operation | None = self._decode(line)
        except msgspec.DecodeError:
            each = self._unusual(msgspec.json.decode(line, type=dict[str, Any])) if line.strip() else None
        if each is None:
            return
        is_usual = each.outcome == "ok" and each.op in ("read", "write") and type(each.value) in _SCALARS
        if not is_usual or each.end_ns is None or each.end_ns < each.start_ns:
            _validate(each)
        shared = self._shared.setdefault
        key, node, client = str(each.key), each.node, each.client
        each.key, each.node, each.client = shared(key, key), shared(node, node), shared(client, client)
        if each.value == (last := self._last_values.get(key)):
            each.value = last
        else:
            self._last_values[key] = each.value
        self.operations.append(each)

    def _unusual(self, fields: dict[str, Any]) -> Operation | None:
        """An operation with more or fewer fields than usual; None for a partition, which is added."""
        kind = Partition if fields.get("op") == "partition" else Operation
        for name in fields.keys() - {"op", *kind.__struct_fields__}:
            self.ignored.add(name)
            del fields[name]
        if kind is Partition:
            self._add_partition(msgspec.convert(fields, Partition))
            return None
        if fields.get("op") in ("read", "health") and fields.get("outcome", "ok") != "ok":
            fields.setdefault("value", None)
        return msgspec.convert(fields, Operation)

    def _add_partition(self, partition: Partition) -> None:
        nodes = [node for side in partition.sides for node in side]
        if len(set(nodes)) < len(nodes):
            raise ValueError("a node is listed twice in `sides`")
        _check_times(partition)
        identity = partition.sides, partition.start_ns
        if partition.end_ns is not None or identity not in self.partitions:
            self.partitions[identity] = partition


def _validate(each: Operation) -> None:
    """Raises `ValueError` if it is wrong; makes its values comparable."""
    _check_times(each)
    if each.end_ns is None and each.outcome in ("ok", "mismatch"):
        raise ValueError('`end_ns` is missing; an operation without an answer has "outcome": "unknown"')
    if each.op == "cas":
        each.expected = _comparable(each.expected)
    elif each.outcome == "mismatch":
        raise ValueError("only a cas can have the outcome mismatch")
    if each.op != "health":
        each.value = _comparable(each.value)
    elif each.outcome == "ok" and not isinstance(each.value, bool):
        raise ValueError("the `value` of a health check is true or false")


def _check_times(entry: Operation | Partition) -> None:
    if entry.end_ns is not None and entry.end_ns < entry.start_ns:
        raise ValueError("it ends before it starts, so the clock has stepped; record with a monotonic clock")


def _comparable(value: object) -> object:
    """Lists, objects and booleans become their JSON in bytes: hashable, and `true` differs from 1."""
    return msgspec.json.encode(value, order="sorted") if isinstance(value, (list, dict, bool)) else value


def _merged(operations: list[Operation]) -> tuple[list[Operation], int]:
    """Sorted by start, without duplicates and lines that an answer replaces; and the number of duplicates."""
    operations.sort(key=START)
    kept: list[Operation] = []
    places: dict[
        object, int
    ] = {}  # in `kept`, of the operations that start at `start_ns`, if there are several
    start_ns, duplicates = None, 0
    for each in operations:
        if each.start_ns != start_ns:
            start_ns, places = each.start_ns, {}
            kept.append(each)
            continue
        places = places or {_request(kept[-1]): len(kept) - 1}
        place = places.setdefault(_request(each), len(kept))
        if place == len(kept):
            kept.append(each)
        elif kept[place] == each:
            duplicates += 1
        elif kept[place].outcome == "unknown":
            kept[place] = each
        elif each.outcome != "unknown":
            kept.append(each)
    return kept, duplicates


def _request(each: Operation) -> object:
    return each.client, each.op, each.key, each.expected, each.op in ("write", "cas") and each.value


def _overlaps(operations: list[Operation]) -> int:
    """How many of these operations, sorted by start, begin while their client waits for an answer."""
    busy_until: dict[int | str, int] = {}
    overlaps = 0
    for each in operations:
        until_ns = busy_until.get(each.client, each.start_ns)
        overlaps += each.start_ns < until_ns
        if each.end_ns is not None and each.end_ns > until_ns:
            busy_until[each.client] = each.end_ns
    return overlaps
