"""How a user writes and reads state: what its methods may return and raise, and a user that sends a scenario's messages."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import msgspec

from squall.protocols.reading import (
    MISSING,
    ReceivedMessage,
    checks_of,
    meets_all,
    meets_any,
    parsed_path,
    with_values,
)
from squall.scenario.exchange_base import Template
from squall.scenario.state import StateExchange
from squall.users.failures import ActionFailed
from squall.users.steps import TextOrJson
from squall.users.user import User


class Refused(ActionFailed):
    """Raise it in `write` if the service certainly stored nothing. After any other `ActionFailed` it may have."""


@dataclass(frozen=True, slots=True)
class Stale:
    """Return it from `read` if the service says that the value may be out of date."""

    value: Any


class StateMessages(User):
    """Writes and reads by the messages of a `StateExchange`."""

    codec = TextOrJson()
    settings: StateExchange

    def __init__(self) -> None:
        settings = self.settings
        self._correct = checks_of(settings.correct, self.data)
        self._refused = checks_of(settings.refused, self.data)
        self._stale = checks_of(settings.stale, self.data)
        self._id, self._value, self._node = map(
            parsed_path, (settings.id_field, settings.value_field, settings.node_field)
        )

    async def write(self, key: str, value: Any) -> None:
        """Store a value. Raises `ActionFailed` unless that is acknowledged."""
        text = msgspec.json.encode(value).decode()
        self._check(await self._reply("write", self.settings.write, key=key, value=value, value_json=text))

    async def read(self, key: str) -> Any:
        """The value of a key. Raises `ActionFailed` if there is no answer."""
        reply = await self._reply("read", self.settings.read, key=key)
        self._check(reply)
        value = None if (found := reply.field(self._value)) is MISSING else found
        return Stale(value) if meets_any(reply, self._stale) else value

    async def healthy(self) -> bool:
        """Whether the node says that it is."""
        reply = await self._reply("health", self.settings.health, key="")
        return meets_all(reply, checks_of(self.settings.healthy, self.data))

    async def _reply(self, name: str, template: Template | None, **values: Any) -> ReceivedMessage:
        sent = self.new_id()
        values.update(self.data, id=sent, session=self.number, now_ms=self.connection.wall_ms())
        reply: ReceivedMessage = await self.ask(
            with_values(template, values), lambda message: message.field(self._id) == sent, name=name
        )
        if isinstance(node := reply.field(self._node), str | int):
            self.connection.node = str(node)
        return reply

    def _check(self, reply: ReceivedMessage) -> None:
        if meets_any(reply, self._refused):
            raise Refused("refused")
        if not meets_all(reply, self._correct):
            raise ActionFailed("an error")
