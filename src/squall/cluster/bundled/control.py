"""Requests to the supervisor: one line of JSON each way over a Unix socket that only this user can reach."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Literal

import msgspec

from squall.cluster.base import Action
from squall.cluster.bundled.server import State
from squall.errors import EnvironmentFailure, ExitCode, PlanError, SquallError


class Request(msgspec.Struct, frozen=True, kw_only=True):
    """A request to the supervisor. `stay`: keep running when the process that started the cluster ends."""

    what: Literal["status", "act", "stay", "down"]
    action: Action = "start"
    name: str = ""


class ServerStatus(msgspec.Struct, frozen=True, kw_only=True):
    """The status of a node or a load balancer."""

    name: str
    state: State
    pid: int | None
    port: int
    """Where it listens: clients connect to a load balancer's."""
    behind: str = ""
    """The load balancer of a node; "" for a load balancer."""
    connections: int | None = None
    """How many connections a node holds; None if it doesn't answer, and for a load balancer."""
    answers: bool = False
    """Whether it answered a health check just now, over the same route as its load balancer."""
    is_isolated: bool = False
    is_taken_out: bool = False
    """Whether the load balancer sends it no new connections."""
    is_partitioned: bool | None = None
    """Whether its etcd member is cut off from the others; None if it has no member."""


class Answer(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The supervisor's response: the status of the cluster, or an error."""

    servers: tuple[ServerStatus, ...] = ()
    log: str = ""
    """The path of the log of events."""
    error: str = ""
    hint: str = ""
    is_mistake: bool = False
    """Whether the request itself was wrong."""


Respond = Callable[[Request], Awaitable[Answer]]


def socket_in(folder: Path) -> str:
    """The path of the socket."""
    return str(folder / "control")


async def listen(folder: Path, respond: Respond) -> asyncio.Server:
    """Answer requests; an error of squall is an answer, too."""

    async def connected(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not (line := await reader.readline()):
            return
        try:
            answer = await respond(msgspec.json.decode(line, type=Request))
        except SquallError as error:
            is_mistake = error.exit_code is ExitCode.SCENARIO
            answer = Answer(error=error.message, hint=error.hint, is_mistake=is_mistake)
        writer.write(msgspec.json.encode(answer) + b"\n")
        writer.close()

    return await asyncio.start_unix_server(connected, socket_in(folder))


async def ask(folder: Path, request: Request) -> Answer | None:
    """Ask the supervisor; None if it ended before it answered, as it does for `down`.

    Raises:
        PlanError: the request is invalid.
        EnvironmentFailure: there is no cluster, or it couldn't do it.
    """
    try:
        reader, writer = await asyncio.open_unix_connection(socket_in(folder))
    except OSError:
        raise EnvironmentFailure(
            f"no cluster {folder.name!r} is up", hint="`squall cluster up` starts one"
        ) from None
    try:
        writer.write(msgspec.json.encode(request) + b"\n")
        line = await reader.readline()
    except ConnectionError:
        line = b""
    finally:
        writer.close()
    if not line:
        return None
    answer = msgspec.json.decode(line, type=Answer)
    if answer.error:
        raise (PlanError if answer.is_mistake else EnvironmentFailure)(answer.error, hint=answer.hint)
    return answer
