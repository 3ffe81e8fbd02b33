"""`GraphQLUser`: a client of GraphQL over WebSocket, by the protocol `graphql-transport-ws`."""

# ruff: noqa: ASYNC109 - a timeout of squall's own tells late replies from lost ones

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

from squall.users.failures import ActionFailed
from squall.users.matching import MISSING, Match, field, part_matches
from squall.users.user import User

__all__ = ["GraphQLUser", "Subscription"]

_OPERATION: Final = re.compile(r"^\s*(query|mutation)\b\s*(\w*)", re.MULTILINE)
_SINGLE: Final = "q"
"""Begins the ID of an operation with one result, whose `complete` is of no interest."""


class Subscription:
    """The results of a subscription. `async for` yields their data until the server completes it."""

    def __init__(self, user: User, operation_id: str, timeout: str | float | None) -> None:
        self.id = operation_id
        self._user = user
        self._timeout = timeout
        self._is_over = False

    async def next(self, *, name: str | None = None, check: Match = None) -> Any:
        """The data of the next result. Raises like `expect`; `WrongReply` also for errors, and at the end."""
        is_right = partial(_is_result, check)
        message = await self._user.expect(id=self.id, name=name, timeout=self._timeout, check=is_right)
        return message["payload"]["data"]

    async def __aiter__(self) -> AsyncIterator[Any]:
        while not self._is_over:
            message = await self._user.expect(id=self.id, timeout=self._timeout)
            self._is_over = message.get("type") == "complete"
            if not self._is_over and _is_result(None, message):
                yield message["payload"]["data"]

    async def stop(self) -> None:
        """Tell the server to send no more."""
        self._is_over = True
        await self._user.send({"type": "complete", "id": self.id})


class GraphQLUser(User):
    """A user whose connection is acknowledged when `run` begins. Pings are answered."""

    subprotocols: Sequence[str] = ("graphql-transport-ws",)
    connection_params: Mapping[str, Any] | None = None
    """The payload of `connection_init`."""
    __operations = 0

    async def handshake(self) -> None:
        """Initialise the connection."""
        init = {"type": "connection_init", "payload": self.connection_params or {}}
        await self.ask(init, type="connection_ack")

    def intercept(self, message: Any) -> bool:
        """Answer pings."""
        kind = field(message, "type")
        if kind == "ping":
            self.send_nowait({"type": "pong"})
        return kind in ("ping", "pong") or (kind == "complete" and str(message.get("id")).startswith(_SINGLE))

    async def execute(
        self,
        query: str,
        variables: Mapping[str, Any] | None = None,
        *,
        operation_name: str | None = None,
        name: str | None = None,
        timeout: str | float | None = None,
        check: Match = None,
    ) -> Any:
        """Run a query or a mutation, and return its `data`, to which `check` is applied.

        Raises like `ask`; `WrongReply` also for a result with errors.
        """
        request = self.__request(_SINGLE, query, variables, operation_name)
        found = _OPERATION.search(query)
        name = name or operation_name or (found[2] or found[1] if found else "query")
        is_right = partial(_is_result, check)
        reply = await self.ask(request, id=request["id"], name=name, timeout=timeout, check=is_right)
        return reply["payload"]["data"]

    async def subscribe(
        self,
        query: str,
        variables: Mapping[str, Any] | None = None,
        *,
        operation_name: str | None = None,
        timeout: str | float | None = None,
    ) -> Subscription:
        """Start a subscription. `timeout` is the longest wait for each result that is read."""
        request = self.__request("s", query, variables, operation_name)
        await self.send(request)
        return Subscription(self, request["id"], timeout)

    def __request(
        self, prefix: str, query: str, variables: Mapping[str, Any] | None, operation_name: str | None
    ) -> dict[str, Any]:
        self.__operations += 1
        given = {"query": query, "variables": variables, "operationName": operation_name}
        payload = {key: value for key, value in given.items() if value is not None}
        return {"type": "subscribe", "id": f"{prefix}{self.__operations}", "payload": payload}


def _is_result(check: Match, message: dict[str, Any]) -> bool:
    """The server's own words are not passed on: they may quote variables."""
    if message.get("type") == "error" or field(message, "payload.errors.0") is not MISSING:
        raise ActionFailed("the GraphQL operation has errors")
    if (data := field(message, "payload.data")) is MISSING:
        raise ActionFailed("the GraphQL operation ended without a result")
    return part_matches(check, data)
