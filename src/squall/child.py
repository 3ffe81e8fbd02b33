"""A child process that reports in one line of JSON when it is ready, and ends when its standard input is closed.

Stopping it lets it shut down gracefully. Because it watches its standard input, it also ends if this process is killed.
The code that starts a process must stop it.
"""

from __future__ import annotations

import json
import select
import subprocess
import tempfile
import threading
from collections.abc import Sequence
from typing import IO, Any, Final

from squall.errors import EnvironmentFailure

START_TIMEOUT_S: Final = 30.0
STOP_TIMEOUT_S: Final = 10.0


class Child:
    """A process that is started once.

    Args:
        command: the command line; the program must end when its standard input is closed.
        what: its name in messages: "the service".
    """

    def __init__(self, command: Sequence[str], what: str) -> None:
        self._command = tuple(command)
        self._what = what
        self._process: subprocess.Popen[bytes] | None = None
        self._errors: IO[bytes] | None = None

    @property
    def pid(self) -> int | None:
        """Its process id until it is stopped."""
        return None if self._process is None else self._process.pid

    @property
    def ended_with(self) -> int | None:
        """How it ended by itself; None while it runs and after it was stopped."""
        return None if self._process is None else self._process.poll()

    def start(self) -> dict[str, Any]:
        """Start it; returns the data that it reports when it is ready.

        Raises:
            EnvironmentFailure: it ended, or reported nothing within `START_TIMEOUT_S`; it is stopped.
        """
        errors = self._errors = tempfile.TemporaryFile()  # noqa: SIM115 - closed by `stop`
        self._process = subprocess.Popen(
            self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors
        )
        try:
            return self._report_of(self._process, errors)
        except BaseException:
            self.stop()
            raise

    def kill(self) -> None:
        """Kill it at once; `stop` is still necessary."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def stop(self) -> None:
        """Let it shut down, or kill it if that takes too long. May be called again."""
        process, errors = self._process, self._errors
        self._process = self._errors = None
        if process is None or errors is None:
            return
        if process.stdin is not None:
            process.stdin.close()
        try:
            process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        finally:
            if process.stdout is not None:
                process.stdout.close()
            errors.close()

    def leave(self) -> None:
        """Let it go on without this process; it must not end with its standard input."""
        process, errors = self._process, self._errors
        self._process = self._errors = None
        if process is None:
            return
        for file in filter(None, (process.stdin, process.stdout, errors)):
            file.close()
        threading.Thread(target=process.wait, daemon=True).start()  # or it would stay as a zombie

    def _report_of(self, process: subprocess.Popen[bytes], errors: IO[bytes]) -> dict[str, Any]:
        assert process.stdout is not None  # noqa: S101 - start requests a pipe
        ready, _, _ = select.select([process.stdout], [], [], START_TIMEOUT_S)
        line = process.stdout.readline() if ready else b""
        if line:
            facts: dict[str, Any] = json.loads(line)
            return facts
        why = f"nothing for {START_TIMEOUT_S:.0f} s"
        if ready:
            process.wait(STOP_TIMEOUT_S)
            errors.seek(0)
            lines = [line for line in errors.read().decode(errors="replace").splitlines() if _is_reason(line)]
            why = lines[-1].strip() if lines else f"exit code {process.returncode}"
        raise EnvironmentFailure(f"{self._what} did not start: {why}")


def _is_reason(line: str) -> bool:
    """Whether a line of its output can be the reason for its end, rather than a hint for users of a command line."""
    return bool(line.strip()) and not line.startswith("  hint:")
