"""Finds user code that blocks the event loop, and interrupts it if it never returns.

The loop postpones an alarm signal again and again. If the loop is blocked, the signal arrives, and its handler sees the
running call. This needs the main thread and SIGALRM, which worker processes have; without them it does nothing.
"""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from types import FrameType
from typing import Final

from squall.errors import UserCodeError
from squall.record.users import BLOCKED_ADVICE
from squall.users.places import call_place, is_squalls, users_frame

STUCK_S: Final = 5.0
_BEAT_S: Final = 0.01
_BLOCKED_S: Final = 0.03


class Stuck(BaseException):
    """Raised in user code that does not return to the event loop."""

    def __str__(self) -> str:
        return "interrupted because it blocked the event loop"


class Watchdog:
    """`on_blocked` gets the place and the nanoseconds; `on_stuck` the error that must end the run."""

    def __init__(
        self, on_blocked: Callable[[str, int], None], on_stuck: Callable[[UserCodeError], None]
    ) -> None:
        self._on_blocked = on_blocked
        self._on_stuck = on_stuck
        self._samples: Counter[str] = Counter()
        self._timer: asyncio.TimerHandle | None = None
        self._beat_s = self._cpu_s = 0.0
        self._limit_s = STUCK_S
        self._in_user_code = 0

    def start(self) -> None:
        """Begin to watch the running loop."""
        is_main = threading.current_thread() is threading.main_thread()
        if is_main and signal.getsignal(signal.SIGALRM) == signal.SIG_DFL:
            signal.signal(signal.SIGALRM, self._on_alarm)
            self._beat()

    def close(self) -> None:
        """Stop watching."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            signal.setitimer(signal.ITIMER_REAL, 0)
            signal.signal(signal.SIGALRM, signal.SIG_DFL)

    def _beat(self) -> None:
        signal.setitimer(signal.ITIMER_REAL, 2 * _BEAT_S)
        now_s, cpu_s = time.monotonic(), time.thread_time()
        if self._samples:
            seen, self._samples, self._in_user_code = self._samples, Counter(), 0
            [(place, samples)] = seen.most_common(1)
            blocked_s = (now_s - self._beat_s) * samples / seen.total()
            # One sample without CPU time may be a pause of the whole process; with it, it is a long call in C.
            is_certain = samples > 1 or cpu_s - self._cpu_s > _BLOCKED_S
            if place and 2 * samples > seen.total() and blocked_s >= _BLOCKED_S and is_certain:
                self._on_blocked(place, round(blocked_s * 1e9))
        self._beat_s, self._cpu_s = now_s, cpu_s
        self._timer = asyncio.get_running_loop().call_later(_BEAT_S, self._beat)

    def _on_alarm(self, _signal: int, running: FrameType | None) -> None:
        try:
            self._sample(running)
        finally:
            # Not a periodic timer: on a busy machine that would interrupt this handler with itself.
            if self._timer is not None:
                signal.setitimer(signal.ITIMER_REAL, _BEAT_S)

    def _sample(self, running: FrameType | None) -> None:
        frame = users_frame(running)
        place = "" if frame is None else call_place(frame)
        # The lines of a loop in one function are one place.
        known = list(self._samples)
        place = next((each for each in known if each.split(":")[::2] == place.split(":")[::2]), place)
        # An overloaded worker spends its time in calls such as `ask`: that is not the script's fault.
        self._samples["" if is_squalls(running) else place] += 1
        self._in_user_code += frame is not None
        if frame is None or self._in_user_code < 3 or time.monotonic() - self._beat_s < self._limit_s:
            return
        self._limit_s = 0.0  # the other users are likely to do the same
        self._on_stuck(
            UserCodeError(f"{place} blocked the event loop for {STUCK_S:g} s", hint=BLOCKED_ADVICE)
        )
        # A bare `except` would swallow the exception, so its first line raises another.
        frame.f_trace = _raise_at_next_line
        sys.settrace(lambda *_: None)
        raise Stuck


def _raise_at_next_line(_frame: FrameType, event: str, _argument: object) -> None:
    if event == "line":
        raise Stuck
