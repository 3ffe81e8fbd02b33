"""What became of sessions that lost their connection, from a history.

A session is one key of one client. Its value in the history has a digest for each field, and every write changes all of
them. A read with an unknown outcome marks the loss of a connection. The first answer after that decides, unless it is marked
as stale and is wrong. It must have the last acknowledged value, or that of a write with an unknown outcome.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import blake2b
from typing import Literal

from squall.consistency.history import START, Operation, by_key
from squall.seeds import word_draw

Fate = Literal["preserved", "forgotten", "mixed_up", "incomplete", "outdated", "unanswered", "same_node"]
"""`outdated`: old or unknown values. `same_node`: right, but no other node is known to have answered."""


@dataclass(frozen=True, slots=True)
class Session:
    """A session that lost its connection to `node`."""

    client: int
    node: str
    fate: Fate
    lost_ns: int
    answered_ns: int | None = None
    fields_read: int = 0
    fields_right: int = 0


def type_of(client: int, types: int) -> int:
    """The session type of a client. The shares are equal; a fixed order would put each type on one node."""
    group, place = divmod(client, types)
    return int((place + word_draw(0, group, 0)) % types)


def digest(value: object) -> str:
    """Stands for a value that may be secret."""
    return blake2b(ascii(value).encode(), digest_size=8).hexdigest()


def digests_of(state: object, fields: Sequence[str]) -> str | None:
    """The digests of a session's fields, separated by commas; empty for a missing one.

    If one is missing, those of all other fields follow: they may belong to a session of another type.
    """
    if state is None:
        return None
    if not isinstance(state, Mapping):
        return ",".join([digest(state)] * len(fields))
    found = ["" if state.get(name) is None else digest(state[name]) for name in fields]
    if "" in found:
        found += [digest(value) for name, value in state.items() if name not in fields]
    return ",".join(found)


def sessions_after(operations: Sequence[Operation], since_ns: int) -> Iterator[Session]:
    """The sessions with an acknowledged write that lost their connection from this time on."""
    read = {part for each in operations if each.op == "read" and each.value for part in each.value.split(",")}
    writes = (each for each in operations if each.op == "write")
    owners = {part: each.key for each in writes for part in each.value.split(",") if part in read}
    for its in by_key(sorted(operations, key=START)).values():
        reads = [each for each in its if each.op == "read" and each.start_ns >= since_ns]
        loss = next((each for each in reads if each.outcome == "unknown"), None)
        if loss is None:
            continue
        before = [each for each in its if each.may_write and each.start_ns <= loss.start_ns]
        allowed = [each.value for each in before if each.outcome == "ok"][-1:]
        if allowed:
            allowed += [each.value for each in before if each.outcome == "unknown"]
            answers = [each for each in reads if each.outcome == "ok" and each.start_ns >= loss.start_ns]
            answer = next((each for each in answers if each.fresh or each.value in allowed), None)
            yield _session(loss, answer, allowed, owners)


def _session(
    loss: Operation, answer: Operation | None, allowed: Sequence[str], owners: Mapping[str, object]
) -> Session:
    if answer is None:
        return Session(int(loss.client), loss.node, "unanswered", loss.start_ns)
    found = answer.value.split(",") if answer.value else []
    own = found[: allowed[0].count(",") + 1]
    read = sum(map(bool, own))
    right = max(sum(map(str.__eq__, own, each.split(","))) for each in allowed)
    fate: Fate
    if answer.value in allowed:
        fate = "preserved" if loss.node and answer.node not in ("", loss.node) else "same_node"
    elif any(owners.get(part, loss.key) != loss.key for part in found):
        fate, read = "mixed_up", sum(map(bool, found))
    else:
        fate = "forgotten" if not read else "incomplete" if right == read else "outdated"
    return Session(int(loss.client), loss.node, fate, loss.start_ns, answer.end_ns, read, right)
