"""A node or a load balancer: its program, and what has become of it."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, Literal

from squall.cluster.bundled.event_log import EventLog
from squall.cluster.bundled.http_probe import ask
from squall.cluster.bundled.process_group import ProcessGroup
from squall.errors import EnvironmentFailure

State = Literal["down", "starting", "up", "paused", "stopping", "stopped", "killed", "ended"]
"""`ended`: by itself, or by another process."""

START_TIMEOUT_S: Final = 30.0
_ASK_EVERY_S: Final = 0.02


class Server:
    """A program that can be started again after its end.

    Args:
        name: what it is called.
        command: starts it; it stays in the foreground.
        health: the port and path that answer with status 200 while it serves.
        output: the file for what it prints.
        tasks: for what must go on while it runs.
        log: receives an event if the process ends without being stopped.
    """

    def __init__(
        self,
        name: str,
        command: Sequence[str],
        health: tuple[int, str],
        output: Path,
        tasks: asyncio.TaskGroup,
        log: EventLog,
    ) -> None:
        self.name = name
        self.health = health
        self.output = output
        self.state: State = "down"
        self._command = command
        self._tasks = tasks
        self._log = log
        self._group: ProcessGroup | None = None
        self._starting = asyncio.Lock()

    @property
    def pid(self) -> int | None:
        """The process to which signals go; None while there is none."""
        return None if self._group is None else self._group.program.pid

    async def start(self) -> None:
        """Start it unless it runs, and return when it answers.

        Raises:
            EnvironmentFailure: it ended at once, or doesn't answer.
        """
        async with self._starting:
            if self._group is None:
                await self._start()

    async def _start(self) -> None:
        self.state = "starting"
        self._group = group = await ProcessGroup.start(self._command, self.output)
        self._tasks.create_task(self._watch(group))
        try:
            async with asyncio.timeout(START_TIMEOUT_S):
                while await ask(*self.health) is None:
                    if group.ended.is_set():
                        raise EnvironmentFailure(f"{self.name} did not start: {self._last_error_line()}")
                    await asyncio.sleep(_ASK_EVERY_S)
        except TimeoutError:
            await self.kill()
            raise EnvironmentFailure(
                f"{self.name} did not answer within {START_TIMEOUT_S:.0f} s of its start"
            ) from None
        if self.state == "starting":
            self.state = "up"

    async def stop(self) -> None:
        """Shut it down gracefully."""
        if self._group is not None:
            self.state = "stopping"
            self.signal(signal.SIGTERM)
            await self._group.ended.wait()

    async def kill(self) -> None:
        """End it at once, with all its processes."""
        if self._group is not None:
            self.state = "killed"
            self._group.kill()
            await self._group.ended.wait()

    async def end(self) -> None:
        """Kill it for good: it is not started again."""
        await self.kill()
        await self._starting.acquire()
        await self.kill()  # a start may have been under way

    def pause(self) -> None:
        """Freeze it: its connections stay open, and nothing answers."""
        if self._group is not None:
            self._group.pause()
            self.state = "paused"

    def resume(self) -> None:
        """Let it go on."""
        if self._group is not None and self.state == "paused":
            self._group.resume()
            self.state = "up"

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to its first process, if there is one."""
        if self._group is not None:
            with suppress(ProcessLookupError):  # it has just ended
                self._group.program.send_signal(number)

    async def _watch(self, group: ProcessGroup) -> None:
        code = await group.watch()
        self._group = None
        if self.state == "stopping":
            self.state = "stopped"
        elif self.state != "killed":
            self.state = "ended"
            how = f"by {signal.Signals(-code).name}" if code < 0 else f"with exit code {code}"
            self._log.add("ended", self.name, note=how)

    def _last_error_line(self) -> str:
        lines = self.output.read_text(errors="replace").split("\n")
        errors = [line.strip() for line in lines if line.strip() and not line.startswith("  hint:")]
        return errors[-1] if errors else "it said nothing"
