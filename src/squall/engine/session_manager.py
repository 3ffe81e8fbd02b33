"""The session manager: all sessions of a worker, from their planned start until nothing is outstanding.

It starts and ends sessions as planned: a session that ends stops sending, drains, and closes by handshake. A connection
that ends earlier is a drop. A session that pauses is kept, and its next visit begins as planned, but not before the
last one has ended. The counter registry tells it the phase, and receives everything that it counts.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from squall.engine import connect_failures
from squall.engine.connect_failures import Explanations, excerpt
from squall.engine.connection import CLOSING, DOWN, DRAINING, GONE, IDLE, OPEN, OPENING
from squall.engine.connector import Attempt, ConnectFailed
from squall.engine.session_schedule import ConnectQueue
from squall.engine.tally import NEVER_NS
from squall.engine.ticks import now_ns
from squall.engine.worker_counters import (
    Admissions,
    ConnectionChanges,
    Downtime,
    EndedConnections,
    EventLog,
)
from squall.profiles.backoff import Backoff, RateLimiter
from squall.record.failures import Failure
from squall.record.snapshots import Event
from squall.units import format_duration

if TYPE_CHECKING:
    from squall.engine.pacer import Pacer
    from squall.engine.session import Session
    from squall.engine.session_factory import WorkerSetup
    from squall.engine.tally import ConnectionTally, Tallies
    from squall.engine.websocket import WebSocket
    from squall.engine.worker_counters import CounterRegistry

_LINGER_S = 1.0
"""How long the peer may take to close the connection after both close frames (RFC 6455 §7.1.1 has it close first)."""
_GRACE_S = 1.0
"""How long a pending connect may still take when its session is to leave; it then counts as pending."""
_PAUSE_MIN_S = 0.002
"""The loop's timers round to milliseconds: a shorter pause would spin until its time has come."""
_QUIET_MIN_NS = 900_000_000
"""After this time without traffic an idle limit may be why a connection was dropped."""
_WITHOUT_A_CAUSE = frozenset((None, 1000, 1001, 1005))
"""Close codes that do not say why a service ends a connection; None: there was no close frame."""
_NORMAL_CLOSURE = 1000
_ABNORMAL_CLOSURE = 1006


class SessionManager:
    """Sessions by number, and their events. Implements `squall.engine.session_callbacks.SessionCallbacks`."""

    def __init__(
        self,
        setup: WorkerSetup,
        counters: CounterRegistry,
        pacer: Pacer,
        on_error: Callable[[BaseException], None],
    ) -> None:
        self._setup = setup
        self._counters = counters
        self._pacer = pacer
        self.on_error = on_error
        self.on_new_session: Callable[[int], None] = _ignore_new_session
        """Called with each new session."""
        self.sessions: dict[int, Session] = {}
        self._left: dict[int, Session] = {}
        """Sessions that have left while the level may rise again: they continue their streams then."""
        self.held = 0
        self.started = 0
        self.pending = 0
        self.downtime = Downtime()
        self.changes = ConnectionChanges()
        self.ended = EndedConnections(is_kept=setup.breaks_nodes)
        self._admissions = Admissions()
        self._planned: dict[int, int] = {}  # sessions to connect or reconnect → when they are to leave
        self._pausing: set[int] = set()
        self._connecting: dict[int, asyncio.Task[None]] = {}
        self._down_ns: dict[int, int] = {}  # dropped sessions, and when they were dropped
        self._retries: dict[int, int] = {}  # how often each has tried again since it was last connected
        self._wake = asyncio.Event()
        self._has_left = asyncio.Event()
        self._connect_slots = asyncio.Semaphore(setup.connects_in_flight_max)
        self._stopped = False
        self._close_timed_out: set[int] = set()
        self._have_dropped: set[int] = set()
        """Sessions that have lost a connection since their visit began."""
        self._leave_when_open: set[int] = set()
        """Sessions that leave while their opening waits for an answer: without one, the target has failed."""
        self._timers: dict[int, asyncio.TimerHandle] = {}
        self._loop = asyncio.get_running_loop()
        self._event_log = EventLog(setup.worker)
        self._explanations = Explanations()
        self._policy = policy = setup.reconnect
        self._backoff = Backoff(
            policy.backoff, policy.backoff_max, jitter=policy.jitter == "full", seed=setup.seed
        )
        rate_hz = policy.rate_max
        self._connect_queue = ConnectQueue(
            None if rate_hz is None else RateLimiter(rate_hz, setup.worker, setup.workers)
        )

    def now_ns(self) -> int:
        """The time of the run."""
        return int(now_ns() - self._setup.start_ns)

    # --- the plan ---

    def want(self, number: int, at_ns: int, leave_ns: int = NEVER_NS) -> None:
        """Session `number` is active from `at_ns` until `leave_ns`; messages due then or later are not intended."""
        self._planned[number] = leave_ns
        self._pausing.discard(number)
        self.downtime.begin(number, self.now_ns())
        self._admissions.begin(number, at_ns)
        if number in self._left:
            self.sessions[number] = self._left.pop(number)
        session = self.sessions.get(number)
        if session is not None and session.state == GONE:  # a connect of its last visit is still pending
            session.begin_next_visit()
        # While its last visit is being closed, or a connect for it is pending, it waits for the end of that.
        if number not in self._connecting and (session is None or session.state == IDLE):
            self._connect_at(number, at_ns)

    def rest(self, number: int) -> None:
        """Session `number` leaves now, and will return."""
        self._pausing.add(number)
        self._part(number)

    def leave(self, number: int) -> None:
        """Session `number` leaves now; one that has not connected yet never will."""
        self._pausing.discard(number)
        self._part(number)

    def _part(self, number: int) -> None:
        self._planned.pop(number, None)
        self.downtime.end(number, self.now_ns())
        self._connect_queue.forget(number)
        self._has_left.set()
        session = self.sessions.get(number)
        if session is None:
            self._visit_over(number)
            return
        if session.state == OPENING and not self._stopped:
            self._leave_when_open.add(number)
        elif session.state in {OPEN, OPENING}:
            self._drain(session)
        elif session.state in {DOWN, IDLE}:
            self._gone(session, lived=False)

    def plan_leave(self, number: int, at_ns: int) -> None:
        """Session `number`, if it is active, will leave at `at_ns`: messages due then or later are not intended."""
        if number in self._planned:
            self._planned[number] = min(self._planned[number], at_ns)
        if number in self.sessions:
            session = self.sessions[number]
            session.leave_ns = min(session.leave_ns, at_ns)

    def stop(self) -> None:
        """No message is intended from now on, no session connects, and all leave."""
        self._stopped = True
        self._admissions.stop()
        self._connect_queue.clear()
        now = self.now_ns()
        for session in list(self.sessions.values()):
            session.leave_ns = min(session.leave_ns, now)
            self.leave(session.number)
        for number in list(self._planned):
            self.leave(number)
        self.downtime.clear(now)
        self._has_left.set()

    async def emptied(self) -> None:
        """Wait until no session is open or about to open."""
        while self.sessions or self._planned:
            self._has_left.clear()
            await self._has_left.wait()

    def remaining(self) -> list[int]:
        """The numbers of all sessions that are active or planned."""
        return sorted(self._planned.keys() | self.sessions.keys())

    def discard_closed(self) -> None:
        """Nothing was sent so far: sessions that have left have no stream to continue."""
        for session in self._left.values():
            self._setup.forget(session)
        self._left.clear()

    def _session(self, number: int) -> Session:
        if number not in self.sessions:
            self.sessions[number] = self._setup.session(number)
            self.on_new_session(number)
        return self.sessions[number]

    def _visit_over(self, number: int) -> None:
        """A visit is over, or makes no further attempt: count why it never connected, if it did not."""
        failed = self._admissions.end(number, self.now_ns())
        if failed is not None:
            session = self.sessions.get(number)
            entry = "" if session is None or session.attempt is None else session.attempt.entry.public
            tallies = self._counters.at(
                self._setup.population_of(number), failed.begun_ns, self._counters.endpoint(entry, "")
            )
            tallies.connection.kept_out_by(failed.failure)

    def _admitted(self, session: Session) -> None:
        session.has_received = False
        begun_ns = self._admissions.admit(session.number)
        if begun_ns is not None:
            self._counters.at(session.context.population, begun_ns, session.endpoint).connection.admitted += 1

    # --- connecting ---

    def _connect_at(self, number: int, at_ns: int, *, again: bool = False) -> None:
        self._connect_queue.add(number, at_ns, again=again)
        self._wake.set()

    async def run(self) -> None:
        """Begin each connect at its time, a limited number at once. Runs until it is cancelled."""
        async with asyncio.TaskGroup() as group:
            while True:
                await self._wait_for_due()
                await self._connect_slots.acquire()
                number = self._connect_queue.take(self.now_ns())
                if number is not None and number in self._planned and not self._stopped:
                    self.pending += 1
                    self._connecting[number] = group.create_task(self._attempt(number))
                else:
                    self._connect_slots.release()

    async def _wait_for_due(self) -> None:
        while (next_ns := self._connect_queue.next_ns) is None or next_ns > self.now_ns():
            self._wake.clear()
            pause_s = None if next_ns is None else pause_until(next_ns - self.now_ns())
            try:
                async with asyncio.timeout(pause_s):
                    await self._wake.wait()
            except TimeoutError:
                pass

    async def _attempt(self, number: int) -> None:
        """One attempt; if it fails, it is counted and repeated according to the policy."""
        try:
            session = self._session(number)
            attempt = session.attempt = self._setup.attempt(session)
            session.attempts += 1
            self._attempt_tallies(session).connection.attempted += 1
            failed = None
            try:
                await self._setup.connector.connect(attempt)
            except ConnectFailed as error:
                failed = error
            finally:
                self._connecting.pop(number, None)
            if failed is not None:
                self._connect_failed(session, failed.failure, failed.explanation)
        except Exception as error:  # noqa: BLE001 - a bug of ours: the worker ends with it
            self.on_error(error)
        finally:
            left = None if number in self._planned else self.sessions.get(number)
            if left is not None and left.state in {IDLE, GONE}:
                self._visit_over(number)
            self._discard_if_done(number)
            self.pending -= 1
            self._connect_slots.release()

    def _connect_failed(self, session: Session, failure: Failure, explanation: str) -> None:
        connection = self._attempt_tallies(session).connection
        connection.failed += 1
        connection.failure(failure)
        self._log_event(
            "connect_failed",
            f"{failure.step}: {failure.kind} ({failure.blame}) at {session.attempt.entry.public}"
            f"{self._explained(connection, failure, explanation)}",
            session.number,
        )
        retries = self._setup.reconnects(session) or self._counters.order_at(self.now_ns()).retries
        self._admissions.fail(session.number, failure)
        if session.number in self._planned and retries and self._schedule_retry(session):
            return
        self._visit_over(session.number)
        if session.state == DOWN:
            self._give_up(session)
        elif session.state == IDLE:
            self._planned.pop(session.number, None)
            # A session that returns keeps its stream and begins its next visit.
            if session.epoch < 0:
                self._gone(session, lived=False)

    def _explained(self, connection: ConnectionTally, failure: Failure, text: str) -> str:
        """Count the service's text, if there is one; returns how an event message continues with it."""
        kept = self._explanations.keep(text)
        if not kept:
            return ""
        connection.explained(failure, kept)
        return f": {kept}"

    def _attempt_tallies(self, session: Session) -> Tallies:
        """The tallies of an attempt: no node has answered yet."""
        endpoint = self._counters.endpoint(session.attempt.entry.public, "")
        return self._counters.at(session.context.population, self.now_ns(), endpoint)

    def _schedule_retry(self, session: Session) -> bool:
        """Let a session connect again after its pause; False if it has no attempt left, or the run is being stopped."""
        most = self._policy.attempts_max
        retries = self._retries.get(session.number, 0)
        if self._stopped or (most is not None and retries >= most):
            return False
        pause_ns = self._backoff.pause_ns(session.number, session.epoch, retries)
        self._retries[session.number] = retries + 1
        self._connect_at(session.number, self.now_ns() + pause_ns, again=True)
        return True

    # --- callbacks of sessions ---

    def tallies_at(self, session: Session, intended_ns: int) -> Tallies:
        """The tallies of the phase that contains a time."""
        return self._counters.at(session.context.population, intended_ns, session.endpoint)

    def tallies_now(self, session: Session) -> Tallies:
        """The tallies of the present phase."""
        return self._counters.at(session.context.population, self.now_ns(), session.endpoint)

    def tallies_labelled(self, label: int) -> Tallies:
        """The tallies under a label that a ledger has kept."""
        return self._counters.labelled(label)

    def on_upgraded(self, session: Session, transport: WebSocket) -> None:
        """A connection is established: record its times and let the session send."""
        attempt: Attempt = session.attempt
        now = self.now_ns()
        session.endpoint = self._counters.endpoint(attempt.entry.public, attempt.node)
        tallies = self.tallies_now(session)
        connection = tallies.connection
        connection.established += 1
        connection.connect.record(now - attempt.begun_ns)
        connection.tcp.record(attempt.tcp_ns - attempt.begun_ns)
        if attempt.secure:
            connection.tls.record(attempt.secured_ns - attempt.tcp_ns)
        connection.upgrade.record(now - attempt.secured_ns)
        connection.without_subprotocol += not attempt.subprotocol and bool(attempt.subprotocols)
        down_ns = self._down_ns.pop(session.number, None)
        if down_ns is not None:
            connection.reconnected += 1
            connection.reconnect.record(now - down_ns)
        session.leave_ns = self._planned.get(session.number, session.leave_ns)
        session.connected(transport, tallies)
        session.attempts = 0
        if session.state == OPEN:
            self._retries.pop(session.number, None)
            self._admitted(session)
        self._setup.checks.roll(now, self.held)
        self._setup.checks.joined_at(now)
        self.held += 1
        self.changes.opened(now)
        self.downtime.end(session.number, now)
        if session.number not in self._planned:
            self._drain(session)

    def on_ready(self, session: Session) -> None:
        """A session may send for the first time in its visit: from now on the pacer asks it."""
        self.started += not session.started
        session.started = True
        self._pacer.add_session(session)

    def reschedule(self, session: Session) -> None:
        """A session has something to do earlier than planned."""
        self._pacer.add_session(session)

    def on_waiting(self, session: Session, timeout_s: float) -> None:
        """A session in its opening waits for an answer, at most this long."""
        self._after(session, timeout_s, _is_late)

    def on_opened(self, session: Session) -> None:
        """The opening is complete: record how long it took."""
        self._cancel_timer(session)
        self._retries.pop(session.number, None)
        self._admitted(session)
        self.tallies_now(session).connection.opening.record(self.now_ns() - session.upgraded_ns)
        if session.number in self._leave_when_open:
            self._leave_when_open.discard(session.number)
            self._loop.call_soon(self._leave_at_last, session)

    def _leave_at_last(self, session: Session) -> None:
        if session.state == OPEN:
            self._drain(session)

    def _drain(self, session: Session) -> None:
        self._after(session, self._setup.drain_timeout_s, self._close)
        session.drain()

    def on_drained(self, session: Session) -> None:
        """Nothing is outstanding any more: close."""
        self._close(session)

    def _close(self, session: Session) -> None:
        session.drop_queued()
        self._after(session, self._setup.close_timeout_s, self._on_close_timeout)
        session.close(_NORMAL_CLOSURE)

    def on_close_answered(self, session: Session) -> None:
        """Both close frames were sent; the peer should end the connection."""
        self._after(session, _LINGER_S, self._abort)

    def _on_close_timeout(self, session: Session) -> None:
        """The peer has not answered our close frame in time."""
        self._close_timed_out.add(session.number)
        self._abort(session)

    def _abort(self, session: Session) -> None:
        if session.transport is not None:
            session.transport.disconnect(False)

    def _after(self, session: Session, delay_s: float, then: Callable[[Session], None]) -> None:
        """One timer for each session: a new one replaces the last."""
        self._cancel_timer(session)
        self._timers[session.number] = self._loop.call_later(delay_s, self._fire, session, then)

    def _cancel_timer(self, session: Session) -> None:
        timer = self._timers.pop(session.number, None)
        if timer is not None:
            timer.cancel()

    def _fire(self, session: Session, then: Callable[[Session], None]) -> None:
        self._timers.pop(session.number, None)
        try:
            then(session)
        except Exception as error:  # noqa: BLE001 - the loop would only log it
            self.on_error(error)

    def on_event(self, session: Session, kind: str, text: str) -> None:
        """Record an event."""
        self._log_event(kind, text, session.number)

    def on_refused(self, session: Session, code: int, why: str) -> None:
        """The session fails its connection because the peer violated the protocol."""
        session.refusal = (code, why)

    def on_disconnected(self, session: Session, transport: WebSocket) -> None:
        """A connection has ended: closed if that was planned, else dropped."""
        connection = self.tallies_now(session).connection
        now = self.now_ns()
        connection.session.record(now - session.upgraded_ns)
        connection.without_messages += session.state != OPENING and not session.has_received
        handshake = transport.close_handshake
        received = handshake.recv if handshake is not None else None
        code = None if received is None else received.code or 1005  # no code in the frame: RFC 6455 §7.1.5
        self._setup.checks.roll(now, self.held)
        self.held -= 1
        self.changes.ended(now, lost=session.state != CLOSING or session.refusal is not None)
        if session.number in self._planned:
            self.downtime.begin(session.number, now)
        self._cancel_timer(session)
        sent = None if session.refusal is None else session.refusal[0]
        connection.closed_with(code or sent or _ABNORMAL_CLOSURE)
        if session.state == CLOSING and session.refusal is None:
            connection.closed += 1
            connection.graceful += code is not None
            forced = self._forced(session, transport.error) if code is None else None
            self.ended.note(session, now, forced, is_dropped=False)
            self._gone(session, lived=True)
            return
        if (
            session.refusal is None
            and received is None
            and handshake is not None
            and handshake.sent is not None
        ):
            session.refusal = (handshake.sent.code, handshake.sent.reason)
        failure = connect_failures.CUT
        if not session.cut_by_fault:
            failure = connect_failures.drop_failure(
                transport.error, code, session.refusal, opening=session.state == OPENING
            )
        reason = "" if received is None else excerpt(received.reason or "")
        quiet_ns = now - session.active_ns
        by_others = session.refusal is None and failure.blame != "tester"
        if by_others and quiet_ns >= _QUIET_MIN_NS and code in _WITHOUT_A_CAUSE and not reason:
            connection.quiet_end(quiet_ns / 1e9)
        self._dropped(session, failure, session.refusal, reason)

    def _forced(self, session: Session, error: BaseException | None) -> Failure:
        """No close frame answered a planned close."""
        cut = session.number in self._close_timed_out
        failure = connect_failures.close_failure(error, cut=cut)
        self.tallies_now(session).connection.failure(failure)
        waited = f"no close frame within {format_duration(self._setup.close_timeout_s)}"
        self._log_event("forced", waited if cut else f"{failure.kind} ({failure.blame})", session.number)
        return failure

    def _dropped(
        self, session: Session, failure: Failure, refusal: tuple[int, str] | None, reason: str
    ) -> None:
        connection = self.tallies_now(session).connection
        connection.dropped += 1
        connection.clients_dropped += session.number not in self._have_dropped
        self._have_dropped.add(session.number)
        self._setup.checks.dropped_at(self.now_ns())
        connection.failure(failure)
        why = f": {refusal[1]}" if refusal is not None else ""
        why += self._explained(connection, failure, reason)
        self._log_event("drop", f"{failure.kind} ({failure.blame}){why}", session.number)
        self.ended.note(session, self.now_ns(), failure, is_dropped=True)
        session.refusal = None
        leaving = session.state in {DRAINING, CLOSING} or session.number not in self._planned
        session.on_dropped()
        self._down_ns[session.number] = self.now_ns()
        session.is_down_by_squall = failure.blame == "tester"
        self._admissions.fail(session.number, failure)
        if leaving:
            self._gone(session, lived=False)
        elif not (self._setup.reconnects(session) and self._schedule_retry(session)):
            self._give_up(session)

    def _give_up(self, session: Session) -> None:
        """A dropped connection is not replaced: what was in flight on it will not arrive."""
        session.settle(False)
        self._visit_over(session.number)
        self._abandon(session)

    def _abandon(self, session: Session) -> None:
        if self._down_ns.pop(session.number, None) is not None:
            self.tallies_now(session).connection.abandoned += 1

    def _gone(self, session: Session, *, lived: bool) -> None:
        """A visit is over, and with it the session, unless another visit is planned."""
        session.end(lived)
        self._count_silence(session)
        number = session.number
        if number not in self._connecting:
            self._visit_over(number)
        self._abandon(session)
        self._have_dropped.discard(number)
        self._retries.pop(number, None)
        self._close_timed_out.discard(number)
        self._leave_when_open.discard(number)
        self._has_left.set()
        if number in self._planned or number in self._pausing:
            session.begin_next_visit()
            session.attempts = 0
            if number in self._planned:
                self._connect_at(number, self.now_ns())
        elif number in self._connecting:
            self._loop.call_later(_GRACE_S, self._connecting[number].cancel)
        else:
            self._discard_if_done(number)

    def _count_silence(self, session: Session) -> None:
        """A fault made it stop reading: that was handled if nothing is missing that was in flight then or sent since."""
        if session.silent_from >= 0:
            connection = self.tallies_now(session).connection
            connection.silenced += 1
            connection.silence_handled += not session.has_silence_loss
            session.silent_from = -1

    def _discard_if_done(self, number: int) -> None:
        """A session has ended for good, and no connect of it is pending."""
        if number in self.sessions and self.sessions[number].state == GONE:
            session = self.sessions.pop(number)
            if self._setup.sessions_never_return:
                self._setup.forget(session)
            else:
                self._left[number] = session
            self._has_left.set()

    # --- reporting ---

    def note_client_fault(self, number: int, fault: str, what: str) -> None:
        """A client fault hits a session; `what` says what happens to it, "" if it is not connected."""
        session = self.sessions[number]
        self.tallies_now(session).connection.client_fault(fault, hit=bool(what))
        if what:
            self._log_event("struck", f"{fault}: {what}", number)

    def _log_event(self, kind: str, text: str, stream: int) -> None:
        self._event_log.say(self.now_ns(), kind, text, stream)

    def take_events(self) -> tuple[list[Event], int]:
        """The events since the last call, and how many were too many to keep."""
        return self._event_log.take()


def _ignore_new_session(_number: int) -> None:
    """Ignores new sessions."""


def _is_late(session: Session) -> None:
    """A message of the opening was not answered."""
    session.on_opening_timeout()


def pause_until(wait_ns: int) -> float:
    """How long to sleep, in seconds, for something `wait_ns` away: never so short that the loop would spin."""
    return max(_PAUSE_MIN_S, wait_ns / 1e9)
