"""When each session of a worker connects, pauses and leaves, in order of time.

A session **comes** when a visit begins and **leaves** when its last planned visit ends. Between two visits it
**rests**: it disconnects, and returns. Without visits, sessions stay as long as the level needs them. Where the plan
sets a level, a session that rests returns; where it sets arrivals per second, each session has one visit, and each
arrival is a new session.

Everything follows from the scenario, the phases and the seed; each worker computes its own sessions, and the number of
workers changes nothing. It keeps only the next steps of active sessions and the level changes of the present phase,
however long a run is. Pure; times are nanoseconds of the run.
"""

from __future__ import annotations

import heapq
from collections import deque
from collections.abc import Callable
from typing import Literal, NamedTuple

from squall.engine.load_profiles import moves_of, profile_of
from squall.engine.messages import PhaseOrder, Steer
from squall.engine.tally import NEVER_NS
from squall.profiles.arrival_process import ArrivalProcess
from squall.profiles.backoff import RateLimiter
from squall.profiles.visits import Visits

What = Literal["come", "rest", "leave"]
VisitsOf = Callable[[int], tuple[Visits, int] | None]
"""The visits of a session, and its index in its population; None where it has none."""


class Step(NamedTuple):
    """One step. `leave_ns`: when a session that comes is to leave."""

    at_ns: int
    session: int
    what: What
    leave_ns: int = NEVER_NS


class _Stay(NamedTuple):
    """A planned session: the number of its visit, whether it is active, and when that changes."""

    visit: int
    here: bool
    until_ns: int


class SessionSchedule:
    """The steps of the sessions of one worker.

    `stay_s`: where arrivals are fixed, how long a session stays on average; None where the level is fixed.
    """

    def __init__(self, worker: int, workers: int, visits_of: VisitsOf, stay_s: float | None = None) -> None:
        self._worker, self._workers = worker, workers
        self._visits_of = visits_of
        self._stay_s = stay_s
        self._moves: deque[tuple[int, int, bool]] = deque()
        self._closes: dict[int, int] = {}
        self._arrival_processes: list[tuple[int, ArrivalProcess]] = []
        self._arriving = worker
        self._arrival_ns: int | None = None
        self._stays: dict[int, _Stay] = {}
        self._turns: list[tuple[int, int]] = []  # a heap of (time, session)
        self.here = 0
        """How many sessions are planned to be active."""

    def begin(self, order: PhaseOrder) -> list[tuple[int, int]]:
        """A phase follows. Returns the sessions that leave with it, each with its time."""
        if self._stay_s is not None:
            self._begin_arrivals(order, self._stay_s)
            return []
        moves = moves_of(order, self._worker, self._workers)
        self._moves.extend(moves)
        closing = [(session, at_ns) for at_ns, session, opens in moves if not opens]
        self._closes.update(closing)
        return closing

    def steer(self, turn: Steer) -> list[int]:
        """Slow down or cancel the rest of the current phase, from a given time.

        The sessions that started beyond the level at which the ramp stops: they leave.
        """
        if turn.stretch is not None:
            stretch = turn.stretch
            self._moves = deque(
                (_stretched(at_ns, turn.at_ns, stretch), number, opens)
                for at_ns, number, opens in self._moves
            )
            return []
        self._moves = deque(move for move in self._moves if move[0] <= turn.at_ns)
        beyond = sorted(session for session in self._stays if session >= turn.level)
        self._moves.extend((turn.at_ns, session, False) for session in beyond)
        return beyond

    def _begin_arrivals(self, order: PhaseOrder, stay_s: float) -> None:
        start_ns, before = order.phase.start_ns, 0.0
        if self._arrival_processes:
            last_ns, last = self._arrival_processes[-1]
            before = last.arrived((start_ns - last_ns) / 1e9)
        self._arrival_processes.append((start_ns, ArrivalProcess(profile_of(order).levels, stay_s, before)))
        self._arrival_ns = None

    @property
    def has_moves(self) -> bool:
        """Whether a change of level is still to come."""
        return bool(self._moves)

    @property
    def next_ns(self) -> int | None:
        """When the next step is due; None if none is known."""
        times = [self._moves[0][0]] if self._moves else []
        if self._turns:
            times.append(self._turns[0][0])
        if self._arrival_processes and (arrival_ns := self._next_arrival_ns()) is not None:
            times.append(arrival_ns)
        return min(times, default=None)

    def take(self, now_ns: int) -> Step | None:
        """The next step, if it is due."""
        while (at_ns := self.next_ns) is not None and at_ns <= now_ns:
            if self._moves and self._moves[0][0] == at_ns:
                _, session, opens = self._moves.popleft()
                return self._come(at_ns, session, 0) if opens else self._leave(at_ns, session)
            if self._turns and self._turns[0][0] == at_ns:
                _, session = heapq.heappop(self._turns)
                stay = self._stays.get(session)
                if stay is None or stay.until_ns != at_ns:
                    continue  # it has left, or returned, since this was planned
                return self._turn(at_ns, session, stay)
            session, self._arriving = self._arriving, self._arriving + self._workers
            self._arrival_ns = None
            return self._come(at_ns, session, 0)
        return None

    def leaves_ns(self) -> dict[int, int]:
        """The sessions that are planned to be active, each with its end."""
        return {
            session: min(stay.until_ns, self._closes.get(session, NEVER_NS))
            for session, stay in self._stays.items()
            if stay.here
        }

    def clear(self) -> None:
        """Cancel everything that is planned."""
        self._moves.clear()
        self._arrival_processes.clear()
        self._turns.clear()

    def _next_arrival_ns(self) -> int | None:
        """When the next session of this worker arrives; None if no phase so far has one."""
        if self._arrival_ns is None:
            self._arrival_ns = self._found_arrival_ns()
        return self._arrival_ns

    def _found_arrival_ns(self) -> int | None:
        while True:
            start_ns, arrivals = self._arrival_processes[0]
            offset_s = arrivals.offset_s(self._arriving)
            is_last = len(self._arrival_processes) == 1
            if offset_s is not None:
                at_ns = start_ns + round(offset_s * 1e9)
                if is_last or at_ns < self._arrival_processes[1][0]:
                    return at_ns
            if is_last:
                return None
            del self._arrival_processes[0]

    def _come(self, at_ns: int, session: int, visit: int) -> Step:
        visits_and_index = self._visits_of(session)
        until_ns = NEVER_NS
        if visits_and_index is not None:
            visits, index = visits_and_index
            until_ns = at_ns + visits.length_ns(index, visit)
            heapq.heappush(self._turns, (until_ns, session))
        self._stays[session] = _Stay(visit, True, until_ns)
        self.here += 1
        return Step(at_ns, session, "come", min(until_ns, self._closes.get(session, NEVER_NS)))

    def _turn(self, at_ns: int, session: int, stay: _Stay) -> Step:
        """A visit is over, or the pause between two."""
        if not stay.here:
            return self._come(at_ns, session, stay.visit + 1)
        self.here -= 1
        visits_and_index = self._visits_of(session)
        if self._stay_s is not None or visits_and_index is None:
            del self._stays[session]
            return Step(at_ns, session, "leave")
        visits, index = visits_and_index
        until_ns = at_ns + visits.think_ns(index, stay.visit)
        self._stays[session] = _Stay(stay.visit, False, until_ns)
        heapq.heappush(self._turns, (until_ns, session))
        return Step(at_ns, session, "rest")

    def _leave(self, at_ns: int, session: int) -> Step:
        stay = self._stays.pop(session, None)
        self._closes.pop(session, None)
        self.here -= stay is not None and stay.here
        return Step(at_ns, session, "leave")


def _stretched(at_ns: int, since_ns: int, stretch: float) -> int:
    """When something happens that was planned for a time, if everything after another time takes `stretch` times as long."""
    return at_ns if at_ns <= since_ns else since_ns + round((at_ns - since_ns) * stretch)


class ConnectQueue:
    """The connects of a worker that have not begun: each has its time, and retries also wait for the rate limit.

    Each session has one entry, the latest. A retry waits for its back-off and then, where the rate of retries is
    limited, for the worker's next free slot; the plan itself limits first attempts.
    """

    def __init__(self, rate_limiter: RateLimiter | None) -> None:
        self._rate_limiter = rate_limiter
        self._heap: list[tuple[int, int, bool]] = []  # (time, session, whether it is a retry)
        self._waiting_for_slot: deque[int] = deque()
        self._latest: dict[int, tuple[int, bool]] = {}

    def add(self, session: int, at_ns: int, *, again: bool = False) -> None:
        """Let a session connect at this time or later."""
        self._latest[session] = (at_ns, again)
        heapq.heappush(self._heap, (at_ns, session, again))

    def forget(self, session: int) -> None:
        """Cancel the connect of a session."""
        self._latest.pop(session, None)

    def clear(self) -> None:
        """Cancel all connects."""
        self._heap.clear()
        self._waiting_for_slot.clear()
        self._latest.clear()

    @property
    def next_ns(self) -> int | None:
        """When to ask again; None where nothing waits."""
        times = [self._heap[0][0]] if self._heap else []
        if self._waiting_for_slot and self._rate_limiter is not None:
            times.append(self._rate_limiter.next_ns)
        return min(times, default=None)

    def take(self, now_ns: int) -> int | None:
        """The session to connect now, or None."""
        while self._heap and self._heap[0][0] <= now_ns:
            at_ns, session, again = heapq.heappop(self._heap)
            if self._latest.get(session) != (at_ns, again):
                continue
            if not again or self._rate_limiter is None:
                del self._latest[session]
                return session
            self._waiting_for_slot.append(session)
        while (
            self._waiting_for_slot
            and self._latest.get(self._waiting_for_slot[0], (now_ns + 1, True))[0] > now_ns
        ):
            self._waiting_for_slot.popleft()
        if not self._waiting_for_slot or self._rate_limiter is None or not self._rate_limiter.take(now_ns):
            return None
        session = self._waiting_for_slot.popleft()
        del self._latest[session]
        return session
