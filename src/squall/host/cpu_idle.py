"""Keeps the CPUs of this machine from going idle during a run, where the system allows it.

A CPU without work between two messages goes to sleep, and takes time to wake: some hundred microseconds from the
deep states of real hardware, milliseconds on a virtual machine, whose host gives the CPU to others meanwhile.
squall would measure that as its own lag and as latency of the target. Linux accepts a limit for the wake-up time for as
long as a file stays open (`Documentation/power/pm_qos_interface.rst`); with 0 µs an idle CPU polls. The limit
ends with this process.
"""

from __future__ import annotations

import os
import struct
from pathlib import Path
from types import TracebackType
from typing import Final, Self

DEVICE: Final = Path("/dev/cpu_dma_latency")

_WAKE_MAX_US: Final = struct.pack("=i", 0)


class CpuIdleInhibitor:
    """A context manager: inside, CPUs do not go idle, if that is wanted and the system allows it."""

    def __init__(self, *, wanted: bool = True, device: Path = DEVICE) -> None:
        self._wanted = wanted
        self._device = device
        self._file: int | None = None
        self._reason = "not asked for"

    def __enter__(self) -> Self:
        if self._wanted:
            try:
                self._file = _opened(self._device)
            except OSError as error:
                self._reason = _words(error, self._device)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._file is not None:
            os.close(self._file)
            self._file = None

    @property
    def words(self) -> str:
        """Whether the limit is active, or why not."""
        return "kept awake" if self._file is not None else f"may sleep ({self._reason})"


def reason_against(device: Path = DEVICE) -> str:
    """Why CPUs cannot be kept from going idle; empty if they can, which is tried for a moment."""
    try:
        os.close(_opened(device))
    except OSError as error:
        return _words(error, device)
    return ""


def _opened(device: Path) -> int:
    # Never created if it does not exist: a regular file of that name would have no effect, and remain.
    file = os.open(device, os.O_WRONLY | os.O_CLOEXEC)
    try:
        os.write(file, _WAKE_MAX_US)
    except OSError:
        os.close(file)
        raise
    return file


def _words(error: OSError, device: Path) -> str:
    return f"{device}: {(error.strerror or str(error)).lower()}"
