"""Checks that each member of a room gets each broadcast, by an ID in a field of the service's own message.

The members are the users of this worker that have said that they joined. A broadcast counts once for each of them but
its sender.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Any, Final

from squall.users.link import Pending
from squall.users.matching import field

if TYPE_CHECKING:
    from squall.users.driver import Driver

_RECENT_MAX: Final = 64
"""How many IDs a member remembers to find duplicates."""


class Member:
    """The rooms of one user on one connection, and the broadcasts that it still has to get, by their ID."""

    def __init__(self, driver: Driver) -> None:
        self._driver = driver
        self._rooms: set[str] = set()
        self._paths: set[str] = set()
        self._recent: deque[str] = deque(maxlen=_RECENT_MAX)
        self.awaited: dict[str, Pending] = {}

    def join(self, room: str, path: str) -> None:
        """Expect the broadcasts to a room, with their IDs at `path`."""
        self._rooms.add(room)
        self._paths.add(path)
        self._driver.group.rooms.setdefault(room, set()).add(self)

    def leave(self, room: str | None = None) -> None:
        """Expect no further broadcasts to a room, or to any."""
        rooms = self._driver.group.rooms
        for name in [each for each in self._rooms if room in (None, each)]:
            self._rooms.remove(name)
            rooms[name].remove(self)
            if not rooms[name]:
                del rooms[name]

    def others(self, room: str | None, key: str) -> list[Member]:
        """The receivers of a broadcast. Raises `ValueError` if the room is not clear, or the ID is in use."""
        if room is None and len(self._rooms) != 1:
            raise ValueError("broadcast() needs room=, unless joined() was called for exactly one room")
        members = self._driver.group.rooms.get(next(iter(self._rooms)) if room is None else room, ())
        others = [each for each in members if each is not self and not each._driver.is_leaving]
        if not key or any(key in each.awaited for each in others):
            raise ValueError("each broadcast needs an ID of its own: use new_id()")
        return others

    def expect(self, key: str, sent: Pending) -> None:
        """Another member has sent a broadcast."""
        copy = Pending(sent.name, sent.due_ns, sent.woken_ns, sent.begun_ns, sent.deadline_ns)
        self.awaited[key] = copy
        self._driver.link.count_sent(copy)
        self._driver.watch(copy.deadline_ns)

    def receive(self, message: Any, now_ns: int) -> None:
        """Count a message if it is a broadcast."""
        for path in self._paths:
            key = str(field(message, path))
            if key in self.awaited:
                self._recent.append(key)
                self._driver.link.count_outcome(self.awaited.pop(key), "ok", now_ns)
                return
            if key in self._recent:
                self._driver.link.count_problem("duplicate", "a member got a broadcast again")
                return
