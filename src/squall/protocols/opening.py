"""What a connection begins with: a login, a subscription, step by step. No I/O.

Each step sends a frame, waits for an answer, or both. Other messages that arrive meanwhile are handled as they would be
later.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from squall.protocols.base import Frame, RunContext, SessionInfo
from squall.protocols.reading import Check, ReceivedMessage, checks_of, meets_all, meets_any
from squall.protocols.template import Filled, filled_with
from squall.scenario.exchange_base import OpeningStep

_NS_PER_MS: Final = 1_000_000


@dataclass(frozen=True, slots=True)
class Turn:
    """What to do next: send this, then wait this long for an answer; or it is complete, or it has failed."""

    says: tuple[str, ...] = ()
    wait_s: float = 0.0
    is_over: bool = False
    failed: str = ""


@dataclass(frozen=True, slots=True)
class _Step:
    send: Filled | None
    expect: tuple[Check, ...]
    refuse: tuple[Check, ...]
    timeout_s: float


class OpeningScript:
    """The opening of one session, repeated for each of its connections."""

    def __init__(
        self, steps: Sequence[OpeningStep], session_info: SessionInfo, run_context: RunContext
    ) -> None:
        self._steps = tuple(
            _Step(
                None if step.send is None else filled_with(step.send, session_info.row),
                checks_of(step.expect, session_info.row),
                checks_of(step.refuse, session_info.row),
                step.timeout,
            )
            for step in steps
        )
        self._session = session_info.session
        self._started_wall_ns = run_context.started_wall_ns

    def __len__(self) -> int:
        return len(self._steps)

    def __getitem__(self, index: int) -> _Step:
        return self._steps[index]

    def text(self, filled: Filled, at_ns: int) -> str:
        """A frame that is sent at a time of the run."""
        now_ms = (self._started_wall_ns + at_ns) // _NS_PER_MS
        return filled.text({"session": self._session, "now_ms": now_ms})


class Opening:
    """The opening of one connection."""

    def __init__(self, script: OpeningScript) -> None:
        self._script = script
        self._step_index = 0

    def begin(self, at_ns: int) -> Turn:
        """The connection is established."""
        messages: list[str] = []
        while self._step_index < len(self._script):
            step = self._script[self._step_index]
            if step.send is not None:
                messages.append(self._script.text(step.send, at_ns))
            if step.expect:
                return Turn(tuple(messages), wait_s=step.timeout_s)
            self._step_index += 1
        return Turn(tuple(messages), is_over=True)

    def read(self, frame: Frame) -> Turn | None:
        """The result of a message for the opening; None: none."""
        step, received = self._script[self._step_index], ReceivedMessage(frame)
        if meets_any(received, step.refuse):
            return Turn(failed=self._named("refused"))
        if not meets_all(received, step.expect):
            return None
        self._step_index += 1
        return self.begin(frame.at_ns)

    def late(self) -> str:
        """The reason for an answer that did not arrive in time."""
        return self._named("timeout")

    def _named(self, word: str) -> str:
        return word if len(self._script) == 1 else f"{word}_at_step_{self._step_index + 1}"
