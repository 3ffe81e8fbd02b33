"""Client faults: what the sessions of a worker do to the service; each fault hits a session at most once.

`FaultTargets` decides which sessions are hit, and when; the session carries the fault out. A session that is not
connected at its time, or already affected by another fault, is skipped and counted as such. A fault ends after its own
time, and at the latest when the session begins to drain, so that none lasts longer than the sending; the session then
catches up with what was left undone.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from squall.engine.connection import OPEN
from squall.engine.slow_frame import SlowFrame
from squall.faults.client import (
    Cut,
    SlowFrameFault,
    StopAcknowledging,
    StopReading,
    faults_of,
    window_s,
)
from squall.faults.network import FaultKind
from squall.seeds import derive, unit_draw
from squall.units import format_duration

if TYPE_CHECKING:
    from squall.engine.session import Session
    from squall.engine.session_factory import WorkerSetup
    from squall.engine.session_manager import SessionManager
    from squall.scenario.models import Scenario

_NS = 1_000_000_000


class ClientFaultInjector:
    """The client faults of a scenario, on the sessions of one worker."""

    def __init__(self, setup: WorkerSetup, session_manager: SessionManager) -> None:
        self._scenario = setup.scenario
        self._session_manager = session_manager
        self._loop = asyncio.get_running_loop()
        self._targets: list[tuple[FaultKind, FaultTargets]] = []
        self._stopped = False

    def begin(self, hold_from_ns: int, hold_ns: int) -> None:
        """The hold begins at this time of the run and lasts this long: faults are on from now."""
        faults = faults_of("client", self._scenario.faults)
        if not faults or self._targets:
            return
        self._targets = [
            (fault, fault_targets(fault, self._scenario, hold_from_ns, hold_ns)) for fault in faults
        ]
        for number in list(self._session_manager.sessions):
            self._plan(number)
        self._session_manager.on_new_session = self._plan

    def stop(self) -> None:
        """Stop hitting sessions."""
        self._stopped = True

    def _plan(self, number: int) -> None:
        now_ns = self._session_manager.now_ns()
        for fault, targets in self._targets:
            at_ns = targets.at_ns(number)
            if at_ns is not None and at_ns >= now_ns:
                self._later((at_ns - now_ns) / _NS, self._hit, number, fault)

    def _guarded(self, action: Callable[..., None], *arguments: object) -> None:
        """Called by timers: the event loop would only log an exception."""
        try:
            if not self._stopped:
                action(*arguments)
        except Exception as error:  # noqa: BLE001 - a bug of ours: the worker ends with it
            self._session_manager.on_error(error)

    def _hit(self, number: int, fault: FaultKind) -> None:
        session = self._session_manager.sessions.get(number)
        if session is None:
            return
        is_busy = session.state != OPEN or session.has_client_fault
        if is_busy or (fault.needs_sending and session.context.silent):
            self._session_manager.note_client_fault(number, fault.label, "")
            return
        words, act = self._action(session, fault)
        self._session_manager.note_client_fault(number, fault.label, words)
        act()

    def _action(self, session: Session, fault: FaultKind) -> tuple[str, Callable[[], None]]:
        """What a fault does to a session, in words, and the call that does it."""
        match fault:
            case Cut():
                return "drops its connection without a close", lambda: _cut(session)
            case StopReading(pause=pause_s):
                words = f"reads nothing for {format_duration(pause_s)}"
                return words, lambda: self._pause(session, pause_s, reads=False)
            case StopAcknowledging(pause=pause_s):
                words = f"acknowledges nothing for {format_duration(pause_s)}"
                return words, lambda: self._pause(session, pause_s, reads=True)
            case SlowFrameFault(pieces=pieces, takes=takes_s):
                words = f"sends a frame in {pieces} pieces over {format_duration(takes_s)}"
                return words, lambda: self._send_slowly(session, pieces, takes_s)
        raise NotImplementedError(fault.label)

    def _pause(self, session: Session, pause_s: float, *, reads: bool) -> None:
        _stop_reading(session, reads=reads)
        self._later(pause_s, self._recover, session, session.epoch)

    def _send_slowly(self, session: Session, pieces: int, takes_s: float) -> None:
        session.has_client_fault = True
        slow, gap_s = SlowFrame(pieces), takes_s / (pieces - 1)
        session.slow = slow
        self._later(gap_s, self._send_piece, session, slow, gap_s)

    def _later(self, delay_s: float, action: Callable[..., None], *arguments: object) -> None:
        self._loop.call_later(delay_s, self._guarded, action, *arguments)

    def _recover(self, session: Session, epoch: int) -> None:
        """The fault ends for this session, unless its connection has ended."""
        if session.epoch == epoch:
            session.recover()

    def _send_piece(self, session: Session, slow: SlowFrame, gap_s: float) -> None:
        if session.slow is not slow:
            return
        session.send_piece()
        if slow.ended:
            session.recover()
        else:
            self._later(gap_s, self._send_piece, session, slow, gap_s)


def _cut(session: Session) -> None:
    """Drop the connection, without a close."""
    if session.transport is not None:
        session.cut_by_fault = True
        session.transport.disconnect(False)


def _stop_reading(session: Session, *, reads: bool) -> None:
    """Let a session stop acknowledging, or stop reading, until it recovers."""
    session.has_client_fault = True
    if session.silent_from < 0:
        session.silent_from = session.stream.oldest_outstanding()
        session.has_silence_loss = False
    if reads:
        session.is_ack_paused = True
    elif session.transport is not None:
        session.transport.pause_reading()


def fault_targets(fault: FaultKind, scenario: Scenario, hold_from_ns: int, hold_ns: int) -> FaultTargets:
    """Which sessions a fault hits, and when, in a run whose hold begins at this time and lasts this long."""
    from_s, until_s = window_s(fault, hold_ns / _NS)
    return FaultTargets(
        seed=derive(scenario.seed, f"fault {fault.label}") if fault.seed is None else fault.seed,
        share=fault.probability,
        sessions=scenario.level,
        from_ns=hold_from_ns + round(from_s * _NS),
        until_ns=hold_from_ns + round(until_s * _NS),
        lasts_ns=round(fault.session_s * _NS),
    )


_NO_SESSION = -1.0
_ALL_SESSIONS = 1.0


class FaultTargets:
    """The sessions that one fault hits. Times are nanoseconds of the run.

    `lasts_ns` is how long one session is affected.
    """

    def __init__(
        self, *, seed: int, share: float, sessions: int, from_ns: int, until_ns: int, lasts_ns: int
    ) -> None:
        self._who = derive(seed, "who is struck")
        self._when = derive(seed, "when it strikes")
        self._limit = self._limit_of(share, sessions)
        self._from_ns = from_ns
        self._spread_ns = max(0, until_ns - from_ns - lasts_ns)

    def _limit_of(self, share: float, sessions: int) -> float:
        """Sessions whose random number is at most this are hit."""
        if share <= 0 or sessions <= 0:
            return _NO_SESSION
        hit = max(1, round(share * sessions))
        if hit >= sessions:
            return _ALL_SESSIONS
        draws = sorted(unit_draw(self._who, session, 0) for session in range(sessions))
        return float(draws[hit - 1])

    def at_ns(self, session: int) -> int | None:
        """When a session is hit; None if it is not."""
        if unit_draw(self._who, session, 0) > self._limit:
            return None
        return self._from_ns + int(unit_draw(self._when, session, 0) * self._spread_ns)
