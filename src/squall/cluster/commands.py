"""The user's own cluster: everything that is done to a node is a shell command.

A command has a session of its own, so Ctrl-C does not reach it, and a time-out, after which its process group is killed.
The end of its output is kept. Commands and output are shown with their secrets masked.
"""

from __future__ import annotations

import asyncio
import os
import signal
import tempfile
from contextlib import suppress
from typing import Final, get_args

from squall.cluster.base import UNDONE_BY, Action, Check, Observer
from squall.cluster.presets import templates_of
from squall.errors import EnvironmentFailure
from squall.scenario.cluster import NODE, Cluster, public_command
from squall.units import format_duration

CHECK_MAX_S: Final = 5.0
"""A node whose check takes longer is not up: many checks ask it something, and a frozen one never answers."""

_OUTPUT_MAX: Final = 1000
"""How many bytes of a command's output are kept, from its end."""


class CommandCluster:
    """See the module.

    Args:
        settings: the cluster of a scenario.
        held: a descriptor that commands which break a node inherit: it is open until all of them have ended.
    """

    def __init__(self, settings: Cluster, *, held: int | None = None) -> None:
        self._settings = settings
        self._templates = templates_of(settings)
        self._held = () if held is None else (held,)

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of its nodes."""
        return self._settings.nodes

    @property
    def load_balancers(self) -> tuple[str, ...]:
        """The names of its load balancers."""
        return self._settings.load_balancers

    @property
    def actions(self) -> frozenset[Action]:
        """What it has commands for."""
        return frozenset(action for action in get_args(Action) if action in self._templates)

    async def act(self, action: Action, node: str) -> str:
        """Run the command of an action, and return the end of its output.

        Raises:
            EnvironmentFailure: it failed or took too long; the message has the end of its output.
        """
        command, limit_s = self.command(action, node), self._settings.timeout
        held = self._held if action in UNDONE_BY else ()
        code, output = await _run(command, limit_s, held)
        if code == 0:
            return public_command(output)
        how = (
            f"took longer than {format_duration(limit_s)}"
            if code is None
            else f"failed with exit code {code}"
        )
        raise EnvironmentFailure(
            f"{action} {node}: the command {how}{': ' if output else ''}{public_command(output)}",
            hint=f"the command is {public_command(command)}",
        )

    async def is_up(self, node: str, check: Check = "check") -> bool | None:
        """Whether the check succeeds; None if there is none, or this machine cannot run it."""
        return await _succeeds(self.command(check, node))

    async def sees_up(self, observer: Observer, node: str) -> bool | None:
        """Whether the observer's command succeeds; None as for `is_up`."""
        command = getattr(self._settings.observers, observer)
        return None if command is None else await _succeeds(command.get_secret_value().replace(NODE, node))

    def command(self, action: Action | Check, node: str) -> str:
        """The shell command for an action or the check, secrets included; "" if there is none."""
        return self._templates.get(action, "").replace(NODE, node)


async def _succeeds(check: str) -> bool | None:
    if not check:
        return None
    try:
        code, _ = await _run(check, CHECK_MAX_S)
    except EnvironmentFailure:
        return None
    return code == 0


async def _run(command: str, limit_s: float, held: tuple[int, ...] = ()) -> tuple[int | None, str]:
    """Run a shell command; its exit code, None if it took too long, and the end of its output.

    The output goes to a file: a server that the command starts in the background may keep it open, and write to it.

    Raises:
        EnvironmentFailure: no shell can be started.
    """
    with tempfile.TemporaryFile() as output:
        try:
            process = await asyncio.create_subprocess_exec(
                *("/bin/sh", "-c", command),
                stdin=asyncio.subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
                pass_fds=held,
            )
        except OSError as error:
            raise EnvironmentFailure(f"no command can be run: {error.strerror}") from None
        code = None
        try:
            with suppress(TimeoutError):
                code = await asyncio.wait_for(process.wait(), limit_s)
        finally:
            if code is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                await process.wait()
        output.seek(max(0, output.seek(0, os.SEEK_END) - _OUTPUT_MAX))
        return code, " ".join(output.read().decode(errors="replace").split())
