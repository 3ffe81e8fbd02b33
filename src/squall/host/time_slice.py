"""Lets a worker get the CPU soon after it wakes, on a machine that has other work too.

Linux gives each thread a CPU for some milliseconds at a time, and a message that is due meanwhile is late. A thread
that asks for a shorter slice waits less, and gets no larger share (EEVDF, since Linux 6.12; older kernels ignore it). No
permission is needed.
"""

from __future__ import annotations

import ctypes
import os
import struct
import sys
from typing import Final

SLICE_NS: Final = 100_000
"""The shortest that Linux accepts."""

_SCHED_SETATTR: Final = {"x86_64": 314, "aarch64": 274}
"""The number of the system call, which the C library has no function for; see sched_setattr(2)."""
_ATTRIBUTES: Final = struct.Struct("=IIQiIQQQ")


def shorten_time_slice() -> None:
    """Ask for the shortest slice for this thread; its priority stays. Without effect where that is not possible."""
    call = _SCHED_SETATTR.get(os.uname().machine) if sys.platform == "linux" else None
    if call is None or os.sched_getscheduler(0) != os.SCHED_OTHER:
        return
    nice = os.getpriority(os.PRIO_PROCESS, 0)
    attributes = _ATTRIBUTES.pack(_ATTRIBUTES.size, os.SCHED_OTHER, 0, nice, 0, SLICE_NS, 0, 0)
    ctypes.CDLL(None).syscall(call, 0, attributes, 0)
