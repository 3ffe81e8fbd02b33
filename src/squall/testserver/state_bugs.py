"""The bugs that can be switched on in a node that keeps state. The seed draws the writes and sessions that they affect."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from typing import Final

import msgspec
import xxhash

NAMES: Final = (
    "ack-early",
    "stale-as-fresh",
    "write-without-quorum",
    "forget-sessions",
    "mix-sessions",
    "drop-field",
    "lie-health",
)
NULL: Final = b"null"
_ONE_WRITE_IN: Final = 10
_ONE_SESSION_IN: Final = 5


class StateBugs:
    """The bugs of one node."""

    def __init__(self, names: Collection[str], seed: int) -> None:
        self._names = names
        self._seed = seed
        self._recent: deque[tuple[bytes, bytes]] = deque(maxlen=2)
        self.calls_stale_fresh = "stale-as-fresh" in names
        self.writes_without_quorum = "write-without-quorum" in names
        self.lies_about_health = "lie-health" in names

    def loses(self, key: bytes, value: bytes) -> bool:
        """Whether a write is acknowledged although etcd never gets it, as when a write-behind buffer is lost."""
        return self._affects("ack-early", key + value, _ONE_WRITE_IN)

    def remember(self, session: bytes, value: bytes) -> None:
        """Keep the last two sessions that this node has seen, to mix one up with."""
        if value != NULL and (not self._recent or self._recent[-1][0] != session):
            self._recent.append((session, value))

    def restored(self, session: bytes, value: bytes) -> bytes:
        """What a client gets for a session that it wrote on another connection."""
        self.remember(session, value)
        if self._affects("forget-sessions", session, _ONE_SESSION_IN):
            return NULL
        if self._affects("mix-sessions", session, _ONE_SESSION_IN):
            return next((its for other, its in self._recent if other != session), value)
        if self._affects("drop-field", session, _ONE_SESSION_IN) and value.startswith(b"{"):
            fields = msgspec.json.decode(value, type=dict[str, msgspec.Raw])
            return msgspec.json.encode(dict(list(fields.items())[:-1]))
        return value

    def _affects(self, bug: str, what: bytes, one_in: int) -> bool:
        return bug in self._names and xxhash.xxh3_64_intdigest(bug.encode() + what, self._seed) % one_in == 0
