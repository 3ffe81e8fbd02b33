"""What a user runs on: a connection, a clock, and something that counts.

`Link` itself counts nothing and uses the event loop's timers; a subclass only has to write `send`. The link of a load
test is `squall.engine.user_link`. Times are nanoseconds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Mapping
from typing import TYPE_CHECKING, Any, Literal

import msgspec

from squall.clock import RealClock

if TYPE_CHECKING:
    from squall.record.run import Phase
    from squall.record.users import ProblemKind
    from squall.users.matching import Match

NEVER_NS = 1 << 62

Outcome = Literal["ok", "wrong", "failed", "unknown"]
"""`failed`: no reply, or an action that raised. `unknown`: the connection ended first."""

_CLOCK = RealClock()


class Pending(msgspec.Struct, eq=False):
    """Something that was begun and has no outcome yet: an ask, an expect, a broadcast to one member, an action.

    It was intended for `due_ns`; squall's own lag delayed it until `woken_ns`, which is -1 if it had no planned time.
    """

    name: str
    due_ns: int
    woken_ns: int
    begun_ns: int
    deadline_ns: int = NEVER_NS
    match: Match = None
    fields: Mapping[str, Any] | None = None
    check: Match = None
    reply: asyncio.Future[Any] | None = None
    is_late: bool = False
    number: int = -1
    cell: Any = None
    """With `number`, for the link: where it is counted."""


class Link:
    """See the module. Users have it as `self.connection`."""

    subprotocol = ""
    """The sub-protocol that the service chose."""
    node = ""
    """The node that answered the upgrade, by `target.node_header`."""
    raw: Any = None
    """The WebSocket itself."""

    @property
    def phase(self) -> Phase | None:
        """The present phase of the run."""
        return None

    def send(self, payload: bytes, is_text: bool) -> None:
        """Send a whole message, without waiting."""
        raise NotImplementedError

    def reconnect(self) -> None:
        """Close the connection, and start the user again on a new one."""
        raise NotImplementedError

    def is_blocked(self) -> bool:
        """Whether the service has left too much unread."""
        return False

    def now_ns(self) -> int:
        """The time; in a load test since its start."""
        return _CLOCK.monotonic_ns()

    def wall_ms(self) -> int:
        """Milliseconds since 1970."""
        return _CLOCK.wall_ns() // 1_000_000

    def sleep_until(self, at_ns: int) -> Awaitable[None]:
        """Wait until a time."""
        return asyncio.sleep((at_ns - self.now_ns()) / 1e9)

    def is_planned(self, at_ns: int) -> bool:
        """Whether the plan has traffic of this user at a time."""
        del at_ns
        return True

    def room_name(self, size: int) -> str:
        """A name that `size` users share."""
        return f"room-of-{size}"

    def count_sent(self, message: Pending) -> None:
        """A reply, or a broadcast of another user, is expected from now on."""

    def count_outcome(self, message: Pending, outcome: Outcome, now_ns: int) -> None:
        """It has arrived, or will not."""

    def count_action(self, action: Pending, outcome: Outcome) -> None:
        """A timed action has ended."""

    def count_unasked(self, *, is_undecodable: bool) -> None:
        """A message arrived that is no reply."""

    def count_problem(self, kind: ProblemKind, text: str) -> None:
        """Something for the report, without secrets."""

    def on_error(self, error: BaseException) -> None:
        """A task or a hook of the user raised."""
        raise error
