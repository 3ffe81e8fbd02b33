"""`StepsUser`: the user that follows the `steps` of a scenario.

Captured values are kept in `data`, so they fill later messages, and the URL and headers of the next connection. A
failure names its step, and quotes no message.
"""

from __future__ import annotations

import asyncio
import itertools
import re
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from functools import cached_property
from typing import Any

from squall.protocols.base import Frame
from squall.protocols.reading import (
    MISSING,
    ReceivedMessage,
    checks_of,
    meets_all,
    meets_any,
    parsed_path,
    with_values,
)
from squall.scenario.data import columns
from squall.scenario.steps import Step, pattern_of
from squall.users.codecs import Json
from squall.users.failures import ActionFailed, Disconnected, NoReply, WrongReply
from squall.users.user import User


class TextOrJson(Json):
    """Conditions may be about the text of a message as well as its JSON."""

    def decode(self, payload: bytes, is_text: bool) -> ReceivedMessage:
        """See `Codec`."""
        return ReceivedMessage(Frame(payload, is_text, 0))


class StepsUser(User):
    """See the module."""

    codec = TextOrJson()

    def __init__(self) -> None:
        variables = with_values(self.settings.variables, self.data)
        self.data.update(dict.fromkeys(self.settings.fills, ""), **variables)
        self._generated: dict[str, Any] = {"session": self.number, "seq": -1}

    async def run(self) -> None:
        """Follow the steps."""
        await self._follow(self.settings.steps, "")

    async def _follow(self, steps: Sequence[Step], within: str) -> None:
        for index, step in enumerate(steps):
            await self._repeat(step, f"{within}steps[{index}]")

    async def _repeat(self, step: Step, place: str) -> None:
        if step.every is not None:
            async for _ in self.every(step.every, step.times):
                await self._attempt(step, place)
            return
        for _ in itertools.islice(itertools.count(), step.times):
            await self._attempt(step, place)

    async def _attempt(self, step: Step, place: str) -> None:
        try:
            async with self.timed(step.name) if step.name and not step.expect else nullcontext():
                await self._take(step, place)
        except ActionFailed as failure:
            if step.on_failure == "restart" or isinstance(failure, Disconnected):
                raise
            self.connection.count_problem("failure", str(failure))
            await asyncio.sleep(0)  # a repeated step that fails at once must not block other users

    async def _take(self, step: Step, place: str) -> None:
        if step.pause is not None:
            await self.pause(step.pause.min, step.pause.max)
        elif step.steps:
            await self._follow(step.steps, f"{place}.")
        elif step.choose:
            (index,) = self.random.choices(range(len(step.choose)), [each.weight for each in step.choose])
            await self._repeat(step.choose[index], f"{place}.choose[{index}]")
        elif step.expect:
            await self._wait(step, place)
        else:
            await self.send(with_values(step.send, self._values(step)))

    def _values(self, step: Step) -> dict[str, Any]:
        """`{id}` and `{seq}` are new in each message that has them, and stay so for the conditions that follow."""
        if "id" in step.generated:
            self._generated["id"] = self.new_id()
        if "seq" in step.generated:
            self._generated["seq"] += 1
        return {**self.data, **self._generated, "now_ms": self.connection.wall_ms()}

    async def _wait(self, step: Step, place: str) -> None:
        values = self._values(step)
        wanted = _Wanted(step, values, self._in_headers)
        options: dict[str, Any] = {"timeout": step.timeout, "check": wanted.is_right}
        try:
            if step.send is None:
                await self.expect(wanted.is_met, name=step.name, **options)
            else:
                # From the template: a name with values in it could show secrets.
                name = step.name or self.name_of(step.send)
                await self.ask(with_values(step.send, values), wanted.is_met, name=name, **options)
        except NoReply as failure:
            raise NoReply(f"{place}: {failure}{wanted.hint}") from None
        except WrongReply as failure:
            raise WrongReply(f"{place}: {failure}") from None
        self.data.update(wanted.captured)

    @cached_property
    def _in_headers(self) -> set[str]:
        """The names that fill headers."""
        target = self.scenario.target
        own = [each.headers for each in self.scenario.populations if each.exchange is self.settings]
        texts = [value.get_secret_value() for each in (target.headers, *own) for value in each.values()]
        return {name for text in (*texts, *target.subprotocols) for name in columns(text)}


class _Wanted:
    """The message that a step waits for, and what it captures from it."""

    def __init__(self, step: Step, values: Mapping[str, Any], in_headers: set[str]) -> None:
        self._step, self._values, self._in_headers = step, values, in_headers
        self._expect, self._refuse = checks_of(step.expect, values), checks_of(step.refuse, values)
        self.captured: dict[str, Any] = {}
        self.hint = ""

    def is_met(self, message: ReceivedMessage) -> bool:
        if meets_all(message, self._expect) or meets_any(message, self._refuse):
            return True
        if any(each.field for each in self._step.expect) and message.document is MISSING:
            self.hint = "; a message arrived that is not JSON"
        return False

    def is_right(self, message: ReceivedMessage) -> bool:
        if meets_any(message, self._refuse):
            raise ActionFailed("refused")
        correct = self._step.correct
        for condition, check in zip(correct, checks_of(correct, self._values), strict=True):
            if not check(message):
                raise ActionFailed(f"wrong {condition.field or 'text'}")
        for name, source in self._step.capture.items():
            value = self.captured[name] = _captured(message, name, source)
            if name in self._in_headers and not (str(value).isascii() and str(value).isprintable()):
                raise ActionFailed(f"capture {name}: a header takes printable ASCII only")
        return True


def _captured(message: ReceivedMessage, name: str, source: str) -> Any:
    if (pattern := pattern_of(source)) is not None:
        match = re.search(pattern, message.text)
        value, problem = match and match[1], "its pattern is not found"
    else:
        value = message.field(parsed_path(source))
        problem = "the message is not JSON" if message.document is MISSING else f"no value at {source}"
    if value is None or value is MISSING:
        raise ActionFailed(f"capture {name}: {problem}")
    return value
