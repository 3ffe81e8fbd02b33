"""Samples by running a command of the user, which runs as long as the run and prints a JSON object on each line.

Figures may have squall's names or any others; the newest line counts. The command has a process group of its own, which
is killed at the end; a process that leaves the group is not found again. If squall itself is killed, a shell next to
the command notices, because it holds the other end of a pipe. Neither the output nor the text of the command appears in
a problem, because they may contain secrets.
"""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
from contextlib import suppress
from typing import Final

from squall.sampling.base import Measured, Sampler
from squall.sampling.custom_figures import fields_of

UNREAD_BYTES_MAX: Final = 32 << 10
"""How much a command may print between two samples: a pipe holds little more, and a full one means old lines."""

_QUIET_INTERVALS: Final = 3
"""Intervals without a line after which the figures count as not measured."""

_GUARDED: Final = """\
{ /bin/sh -c "$1"; echo "#ended $?"; } </dev/null &
exec >/dev/null
read -r _
kill -KILL 0
"""
"""Runs the command beside a shell that waits for the end of its input, and then kills the whole group."""

_ENDED: Final = re.compile(rb"#ended (\d+)")


class CommandSampler(Sampler):
    """One command, for the shell. `interval_s` is the time between two samples."""

    def __init__(self, source: str, command: str, *, interval_s: float) -> None:
        super().__init__(source)
        self._quiet_ns = round(_QUIET_INTERVALS * interval_s * 1e9)
        self._unfinished = b""
        self._heard_ns: int | None = None
        self._over = ""
        lifeline, self._held_end = os.pipe()
        try:
            self._process: subprocess.Popen[bytes] | None = _started(command, lifeline)
        except OSError as error:
            self._process = None
            self._over = f"the command could not be started: {error.strerror}"
        finally:
            os.close(lifeline)

    def measure(self, clock_ns: int) -> Measured | None:
        """The figures of the newest line."""
        if self._heard_ns is None:
            self._heard_ns = clock_ns
        lines, problem = self._lines()
        if not lines:
            problem = problem or self._over
            quiet_ns = clock_ns - self._heard_ns
            if not problem and quiet_ns >= self._quiet_ns:
                problem = f"the command has printed nothing for {quiet_ns / 1e9:.0f} s"
            return ({}, problem) if problem else None
        self._heard_ns = clock_ns
        if problem:
            return {}, problem
        reported = _object(lines[-1])
        if reported is None:
            return {}, "the command printed a line that is not a JSON object"
        return fields_of(reported)

    def close(self) -> None:
        """Kill the command and everything in its process group."""
        os.close(self._held_end)
        if self._process is not None:
            with suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
            if self._process.stdout is not None:
                self._process.stdout.close()

    def _lines(self) -> tuple[list[bytes], str]:
        """The complete lines since the last sample, and their problems."""
        content = self._unfinished + self._unread()
        *lines, self._unfinished = content.split(b"\n")
        if len(content) >= UNREAD_BYTES_MAX:
            self._unfinished = b""
            return lines, f"the command prints more than {UNREAD_BYTES_MAX >> 10} KiB between two samples"
        if lines and (ended := _ENDED.fullmatch(lines[-1])):
            self._over = f"the command has ended with exit code {int(ended[1])}"
            lines.pop()
        return [line for line in lines if line.strip()], ""

    def _unread(self) -> bytes:
        """The content of the pipe."""
        content = b""
        if self._process is None or self._process.stdout is None:
            return content
        with suppress(BlockingIOError):
            while len(content) <= UNREAD_BYTES_MAX:
                part = os.read(self._process.stdout.fileno(), UNREAD_BYTES_MAX)
                if not part:
                    self._over = self._over or "the command has ended"
                    break
                content += part
        return content


def _started(command: str, lifeline: int) -> subprocess.Popen[bytes]:
    process = subprocess.Popen(
        ["/bin/sh", "-c", _GUARDED, "squall-watch", command],
        stdin=lifeline,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    )
    if process.stdout is not None:
        os.set_blocking(process.stdout.fileno(), False)
    return process


def _object(line: bytes) -> dict[str, object] | None:
    try:
        value = json.loads(line)
    except (ValueError, RecursionError):
        return None
    return value if isinstance(value, dict) else None
