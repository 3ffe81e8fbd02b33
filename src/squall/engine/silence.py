"""Finds connections whose peer has vanished: TCP reports that after minutes, or never.

A connection on which nothing arrives for half of the time allowed is pinged, because every live peer answers a ping, a
slow service, too. If nothing has arrived by the end of that time, the peer counts as gone; it has a quarter of the time,
at least, to answer the ping.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from squall.engine.connection import OPEN

if TYPE_CHECKING:
    from squall.engine.session import Session

_CALLS_A_ROUND: Final = 4
"""Each call checks a quarter of the sessions, so that none blocks the event loop for long."""


class SilenceWatch:
    """The connections of a worker. Times are nanoseconds of the run.

    `allowed_s` is how long nothing may arrive on a connection.
    """

    def __init__(self, allowed_s: float) -> None:
        self._allowed_ns = int(allowed_s * 1e9)
        self._round: list[Session] = []
        self._pinged: dict[int, tuple[int, int]] = {}
        """By session: when it was pinged, and when something had last arrived by then."""

    def check(self, sessions: Collection[Session], now_ns: int) -> None:
        """Ping quiet connections, and end those that did not answer. Call it ten times a second."""
        if not self._round:
            self._round = list(sessions)
        share = -(-len(sessions) // _CALLS_A_ROUND)
        now, self._round = self._round[:share], self._round[share:]
        for session in now:
            if session.state != OPEN or session.has_client_fault or session.transport is None:
                continue  # a session that a fault keeps from reading hears nothing from any peer
            received_ns = session.transport.received_ns
            pinged_ns, received_before_ns = self._pinged.get(session.number, (0, -1))
            if received_before_ns == received_ns:
                if min(now_ns - received_ns, 4 * (now_ns - pinged_ns)) >= self._allowed_ns:
                    session.transport.give_up()
            elif 2 * (now_ns - received_ns) >= self._allowed_ns:
                self._pinged[session.number] = (now_ns, received_ns)
                session.ping()
