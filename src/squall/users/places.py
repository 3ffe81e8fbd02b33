"""Finds the place in the user's own code, as `chat.py:12`: of an exception, of a waiting task, of a running call.

The user's code is everything but squall, the standard library and installed packages. No line of it is quoted: it may
have a secret.
"""

from __future__ import annotations

import linecache
import re
import sysconfig
import traceback
from collections.abc import Iterable
from itertools import islice
from pathlib import Path
from types import FrameType
from typing import Any, Final

_SQUALL: Final = f"{Path(__file__).parents[1]}/"
_PYTHON: Final = f"{sysconfig.get_path('stdlib')}/"
_LOOP: Final = ("asyncio/runners.py", "asyncio/events.py", "/bdb.py")
"""Frames outside these were not called by the event loop, or are stopped in a debugger."""

SCRIPTS: Final[set[str]] = set()
"""The files of the loaded user classes: they are the user's code even if they are installed."""


def is_squalls(frame: FrameType | None) -> bool:
    """Whether a frame runs code of squall itself."""
    return frame is not None and str(frame.f_globals.get("__name__")).startswith("squall.")


def _is_users(frame: FrameType) -> bool:
    file = frame.f_code.co_filename
    is_library = file.startswith((_PYTHON, "<")) or "-packages/" in file or file.endswith(".pyx")
    is_squall = file.startswith(_SQUALL) or is_squalls(frame)
    return not is_squall and (file in SCRIPTS or not is_library)


def _innermost(frames: Iterable[tuple[FrameType, int]]) -> str:
    places = [f"{Path(frame.f_code.co_filename).name}:{line}" for frame, line in frames if _is_users(frame)]
    return places[-1] if places else ""


def error_place(error: BaseException) -> str:
    """Where an exception left the user's code; "" if it did not pass through it."""
    return _innermost(traceback.walk_tb(error.__traceback__))


def waiting_place(work: Any) -> str:
    """Where a coroutine waits."""
    frames = []
    while (frame := getattr(work, "cr_frame", None)) is not None:
        frames.append((frame, frame.f_lineno))
        work = work.cr_await
    return _innermost(frames) or "a task"


def users_frame(frame: FrameType | None) -> FrameType | None:
    """The innermost frame of the user's code that the event loop has called."""
    while frame is not None and not frame.f_code.co_filename.endswith(_LOOP):
        if _is_users(frame):
            return frame
        frame = frame.f_back
    return None


def call_place(frame: FrameType) -> str:
    """The place of a frame, with the name of what it is calling, else its own: `chat.py:12: time.sleep()`."""
    code = frame.f_code
    _, _, column, _ = next(islice(code.co_positions(), max(0, frame.f_lasti) // 2, None))
    line = frame.f_lineno or code.co_firstlineno
    text = linecache.getline(code.co_filename, line).encode()[column:]
    called = re.match(rb"([\w.]+)\(", text)
    return f"{Path(code.co_filename).name}:{line}: {called[1].decode() if called else code.co_name}()"
