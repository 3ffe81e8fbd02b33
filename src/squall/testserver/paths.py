"""Selects the behaviour of each path, with the requested bugs around it.

    /ack           each good message is acknowledged
    /ack/echo      and delivered back, once however often it is sent
    /push/acked    each message is delivered back until it is acknowledged; ?timeout=MILLISECONDS&retries=COUNT
    /room          {"join": "NAME"}, then each message goes to all other members
    /relay         the same, in rooms of exactly two
    /priority      an echo that answers what it read in one go by priority
    anything else  an echo

One behaviour serves all connections of a path, except for pushes, which each have their own. The bugs of a node count
events on all of its paths.
"""

from __future__ import annotations

from asyncio import AbstractEventLoop
from collections.abc import Sequence
from typing import Final
from urllib.parse import parse_qs

from squall.testserver.acknowledging import Acknowledging
from squall.testserver.behaviours import (
    Behaviour,
    Echo,
    MessageHandler,
    OpenConnections,
    Wire,
    counted_sender,
)
from squall.testserver.bugs import Budget, BugTrigger, Peers, with_arrival_bugs, with_delivery_bugs
from squall.testserver.counters import Tally
from squall.testserver.priorities import PriorityEcho
from squall.testserver.pushing import AckedPush, PushTiming
from squall.testserver.rooms import Rooms

_ROOMS_ONLY: Final = frozenset({"break-causality"})
_AT_ARRIVAL: Final = frozenset({"lose"})
"""With acknowledgements, a lost message gets neither an answer nor an acknowledgement: the behaviour decides on arrival."""


class Paths:
    """The behaviours of a node. `seed` is for random choices other than bugs: the jitter of retries."""

    def __init__(
        self, tally: Tally, triggers: Sequence[BugTrigger], loop: AbstractEventLoop, seed: int
    ) -> None:
        self._send = counted_sender(tally)
        self._triggers = tuple(triggers)
        self._loop = loop
        self._seed = seed
        self._budget = Budget()
        self._pushes = self._connections()
        self._echo = self._with_cuts(Echo(*self._connections()))
        acknowledged, acknowledge = self._connections(_ROOMS_ONLY | _AT_ARRIVAL)
        delivered, deliver = self._connections(_ROOMS_ONLY | _AT_ARRIVAL)
        behaviours = {
            # Nothing is delivered here, so the bugs of deliveries affect the acknowledgements.
            "/ack": Acknowledging(acknowledged, acknowledge, None, triggers),
            "/ack/echo": Acknowledging(delivered, self._send, deliver, triggers),
            "/room": self._rooms(None, without=frozenset()),
            "/relay": self._rooms(2, without=_ROOMS_ONLY),
            "/priority": PriorityEcho(*self._connections(), loop, triggers),
        }
        self._served = {path: self._with_cuts(behaviour) for path, behaviour in behaviours.items()}

    def behaviour(self, path: str, query: str) -> Behaviour:
        """The behaviour for a connection to this path.

        Raises:
            ValueError: the query is invalid; lists the valid parameters.
        """
        if path != "/push/acked":
            return self._served.get(path, self._echo)
        timing = PushTiming.from_query(parse_qs(query, keep_blank_values=True))
        return self._with_cuts(AckedPush(*self._pushes, self._loop, timing, self._seed))

    def _with_cuts(self, behaviour: Behaviour) -> Behaviour:
        return with_arrival_bugs(behaviour, self._triggers)

    def _sender(self, after: Peers, without: frozenset[str]) -> MessageHandler:
        """A sender, with all bugs except some before it."""
        triggers = [each for each in self._triggers if each.bug.name not in without]
        return with_delivery_bugs(self._send, triggers, self._loop, self._budget, after)

    def _connections(
        self, without: frozenset[str] = _ROOMS_ONLY
    ) -> tuple[OpenConnections[Wire], MessageHandler]:
        """The connections of one path, and the sender to them."""
        connections: OpenConnections[Wire] = OpenConnections()
        return connections, self._sender(connections.after, without)

    def _rooms(self, size_max: int | None, *, without: frozenset[str]) -> Behaviour:
        rooms = Rooms(OpenConnections(), self._send, size_max)
        rooms.deliver = self._sender(rooms.after, without)
        return rooms
