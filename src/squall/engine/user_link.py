"""The link of a user in a load test: it sends on the session's connection, and counts in the worker's tallies.

Asks have numbers in the session's stream, so that their losses are attributed to faults like those of other messages.
"""

from __future__ import annotations

from collections.abc import Awaitable
from typing import TYPE_CHECKING

from squall.engine.ticks import now_ns
from squall.engine.websocket import BINARY, TEXT
from squall.record.failures import StreamFailures
from squall.record.users import ProblemKind, UserProblem
from squall.users.failures import ActionFailed
from squall.users.link import Link, Outcome, Pending

if TYPE_CHECKING:
    from squall.engine.tally import MessageTally, Tallies
    from squall.engine.user_session import UserSession
    from squall.engine.worker_users import WorkerUsers
    from squall.record.run import Phase


class SessionLink(Link):
    """See the module, and `Link` for the methods."""

    # ruff: noqa: D102 - described in Link

    def __init__(self, session: UserSession, users: WorkerUsers) -> None:
        self._session = session
        self._users = users
        self._counters = users.counters
        self._start_ns: int = session.context.start_ns
        self.begin()

    def begin(self) -> None:
        """The session has a new connection, and perhaps another endpoint."""
        session = self._session
        self._from_ns = self.now_ns()
        self._tallies: Tallies = session.tallies or session.context.callbacks.tallies_now(session)
        self.raw = session.transport
        self.node, self.subprotocol = session.attempt.node, session.attempt.subprotocol

    def _tallies_at(self, at_ns: int) -> Tallies:
        if not self._from_ns <= at_ns < self._tallies.until_ns:
            self._tallies = self._session.context.callbacks.tallies_at(self._session, at_ns)
            self._from_ns = at_ns
        return self._tallies

    @property
    def phase(self) -> Phase:
        return self._users.phase_at(self.now_ns())

    def send(self, payload: bytes, is_text: bool) -> None:
        session, opcode = self._session, TEXT if is_text else BINARY
        if session.paused and self.raw.get_write_buffer_size() > session.context.send_buffer_max:
            raise ActionFailed("the service does not read: the send buffer is full")
        if session.slow is None:
            self.raw.send(opcode, payload)
        elif not session.slow.begun and not session.slow.ended:
            session._send_slowly(opcode, payload)
        else:
            session.clear_way()
            self.raw.send(opcode, payload)
        session.active_ns = now = now_ns() - self._start_ns
        connection = self._tallies_at(now).connection
        connection.messages_sent += 1
        connection.bytes_sent += len(payload)

    def reconnect(self) -> None:
        self._session.restart(0.0)

    def is_blocked(self) -> bool:
        session = self._session
        return session.paused and session.transport is not None and session._is_blocked(self.now_ns())

    def now_ns(self) -> int:
        now: int = now_ns()
        return now - self._start_ns

    def sleep_until(self, at_ns: int) -> Awaitable[None]:
        return self._session.sleep_until(at_ns)

    def is_planned(self, at_ns: int) -> bool:
        return at_ns < self._session.leave_ns and self._tallies_at(at_ns).sends

    def room_name(self, size: int) -> str:
        return self._users.room_name(self._session, size)

    def on_error(self, error: BaseException) -> None:
        self._session.on_user_error(error)

    def count_sent(self, message: Pending) -> None:
        session, due_ns = self._session, message.due_ns
        message.cell = (self._tallies_at(due_ns), message.name)
        message.number = session.stream.assign()
        session.times.note(message.number, message.begun_ns, session.stream)
        session.context.checks.sent_at(due_ns)
        tally = self._counters.asks[message.cell]
        tally.intended += 1
        if message.woken_ns >= 0:
            tally.sent_late_by(due_ns, message.woken_ns, message.begun_ns)

    def count_not_sent(self, name: str, due_ns: int) -> None:
        """An iteration was due and never began."""
        tally = self._counters.asks[self._tallies_at(due_ns), name]
        tally.intended += 1
        if self._session.is_down_by_squall:
            tally.not_sent_squall += 1
            tally.not_sent_fault += self._session.cut_by_fault
        else:
            tally.not_sent_target += 1

    def count_outcome(self, message: Pending, outcome: Outcome, now_ns: int) -> None:
        session, tally = self._session, self._counters.asks[message.cell]
        # The stream only knows what is outstanding: the outcomes are counted here.
        session.stream.arrive(message.number, now_ns)
        session.times.take(message.number, session.stream.next_sequence)
        if outcome != "ok":
            tally.wrong_replies += outcome == "wrong"
            self._count_missing(tally, message, is_unknown=outcome == "unknown")
            return
        is_slow = _count_times(tally, message, now_ns)
        if is_slow or message.is_late:
            tally.late += not is_slow
            session.context.note_late(session.number, message.number)
        session.context.checks.delivered_at(message.due_ns, now_ns, session.number << 16)

    def _count_missing(self, tally: MessageTally, message: Pending, *, is_unknown: bool) -> None:
        session, context = self._session, self._session.context
        lost, unknown, numbers = int(not is_unknown), int(is_unknown), [(message.number, message.number)]
        tally.lost += lost
        tally.unknown += unknown
        session.has_silence_loss |= message.number >= session.silent_from
        context.sending_failures.count(message.begun_ns, lost=lost, unknown=unknown)
        context.worst_streams.add(
            StreamFailures(
                population=context.population,
                stream=session.number,
                worker=context.worker,
                lost=lost,
                unknown=unknown,
                lost_ranges=numbers * lost,
                unknown_ranges=numbers * unknown,
                first_sent_ns=message.begun_ns,
                last_sent_ns=message.begun_ns,
                why="died" if is_unknown else "",
            )
        )

    def count_action(self, action: Pending, outcome: Outcome) -> None:
        tally = self._counters.actions[self._tallies_at(action.due_ns), action.name]
        tally.intended += 1
        if outcome == "ok":
            _count_times(tally, action, now_ns() - self._start_ns)
        elif outcome == "unknown":
            tally.unknown += 1
        else:
            tally.lost += 1

    def count_unasked(self, *, is_undecodable: bool) -> None:
        connection = self._tallies_at(self._session.active_ns).connection
        connection.pushed += 1
        if is_undecodable:
            connection.misfit("undecodable")

    def count_problem(self, kind: ProblemKind, text: str) -> None:
        self._counters.count_problem(UserProblem(kind, text))


def _count_times(tally: MessageTally, pending: Pending, now: int) -> bool:
    """Count a success with its times; returns whether it exceeds the maximum latency of its type."""
    tally.service.record(now - pending.begun_ns)
    tally.blocked_delivered = True
    return tally.delivered_after(
        now - pending.due_ns, now - (pending.due_ns if pending.woken_ns < 0 else pending.woken_ns)
    )
