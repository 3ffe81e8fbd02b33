"""What all exchanges share: conditions on messages, the steps of an opening, and facts about the exchange.

The kinds themselves are in `exchanges`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self

from pydantic import Field, PlainSerializer, field_validator, model_validator

from squall.scenario.base import Model
from squall.scenario.data import GENERATED_ONCE, generated_in
from squall.scenario.quantities import Duration
from squall.scenario.urls import MASK
from squall.units import format_size

if TYPE_CHECKING:
    from collections.abc import Sequence

    from squall.scenario.traffic import Traffic

Template = Annotated[
    str | dict[str, Any], PlainSerializer(lambda _: MASK, return_type=str, when_used="json-unless-none")
]
"""Text that is sent unchanged, or a mapping that is sent as JSON; not written down, because it may have secrets."""

USER_FUNCTION = r"^[^:\s]+:[A-Za-z_][A-Za-z0-9_]*$"
"""A function of the user: a module or a file, and its name."""

FIELD = r"^[^.\s]+(\.[^.\s]+)*$"
"""A field of JSON by its path: keys, and numbers for the items of lists, separated by dots."""


class Condition(Model):
    """A condition on a message: one of its fields, or all of its text, compared with one value."""

    field: str | None = Field(None, pattern=FIELD)
    """path of a JSON field, as in `data.user.0.name`; by default the whole text"""
    equals: str | int | float | bool | None = None
    """the expected value; {column} is filled in from the data"""
    matches: str | None = None
    """a regular expression to search for in the value; {column} is filled in"""
    exists: bool | None = None
    """whether the field must be present or absent"""

    @field_validator("matches")
    @classmethod
    def _is_an_expression(cls, expression: str | None) -> str | None:
        return expression if expression is None else compiled(expression)

    @model_validator(mode="after")
    def _asks_one_thing(self) -> Self:
        given = [name for name in ("equals", "matches", "exists") if name in self.model_fields_set]
        if len(given) != 1:
            raise ValueError("needs one of equals, matches and exists")
        if self.field is None and "exists" in given:
            raise ValueError("exists asks for a field")
        return self


class OpeningStep(Model):
    """One step before the traffic of each connection: send a frame, wait for an answer, or both."""

    send: Template | None = Field(None, repr=False)
    """text, or a mapping that is sent as JSON; kept secret"""
    expect: tuple[Condition, ...] = ()
    """the answer is the first message that meets all of these; if empty, the step does not wait"""
    refuse: tuple[Condition, ...] = ()
    """a message that meets one of these is a refusal, and ends the connection"""
    timeout: Duration = Field(10.0, gt=0)
    """for the answer; seconds"""

    @field_validator("send")
    @classmethod
    def _is_known_by_then(cls, send: Template | None) -> Template | None:
        return known_once(send)

    @model_validator(mode="after")
    def _does_something(self) -> Self:
        if self.send is None and not self.expect:
            raise ValueError("needs send or expect")
        if self.refuse and not self.expect:
            raise ValueError("refuse needs expect: without, nothing is waited for")
        return self


class ExchangeKind(Model):
    """What all exchanges have in common."""

    main: ClassVar[str] = "kind"

    kind: str = ""
    """the exchange's name"""

    sends: ClassVar[bool] = True
    """Its sessions send the traffic, and expect a reply to each message."""
    enveloped: ClassVar[bool] = False
    """Its messages carry squall's envelope and use the hot path."""
    counts_pushes: ClassVar[bool] = False
    """It counts pushed messages."""
    runs_users: ClassVar[bool] = False
    """Its sessions are `User` objects, which decide themselves what they send and when."""
    evidence: ClassVar[str]
    """The evidence of delivery; "" if nothing is sent."""
    answers_sender: ClassVar[bool] = True
    """The part of it that the sender gets, and may wait for before its next message."""
    acknowledged_by: ClassVar[Literal["", "service", "client"]] = ""
    """The side that acknowledges each message, which is sent again without an acknowledgement."""
    ping_interval_s: ClassVar[float | None] = None
    """The default ping interval of its connections."""
    fills: ClassVar[frozenset[str]] = frozenset()
    """The placeholders that it fills in itself, in addition to the columns of the data."""

    @property
    def confirms(self) -> bool:
        """Whether the sender gets a confirmation."""
        return self.sends and self.answers_sender

    @property
    def members(self) -> int:
        """How many sessions share a room; 1 without rooms."""
        return 1

    @property
    def answers_share(self) -> float:
        """The share of messages that name a cause."""
        return 0.0

    @property
    def joining(self) -> tuple[OpeningStep, ...]:
        """The last step before the traffic, after the population's own opening."""
        return ()

    @property
    def judges_order(self) -> bool:
        """Whether a reply that overtakes another is a violation."""
        return True

    @property
    def under_way_s(self) -> float:
        """How long its messages may take by its own settings, in seconds; 0 for none."""
        return 0.0

    def words(self, traffic: Traffic) -> str:
        """What the sessions do, for the plan. Shows no secret."""
        raise NotImplementedError


def shares_in_words(parts: Sequence[tuple[str, float]]) -> str:
    """Names with their shares of the total; for a single one only its name."""
    if len(parts) == 1:
        return parts[0][0]
    total = sum(weight for _, weight in parts)
    return ", ".join(f"{name} {weight / total:.4g}" for name, weight in parts)


def payload_in_words(traffic: Traffic) -> str:
    """The form and the sizes of the messages."""
    sizes = shares_in_words([(format_size(each.size), each.weight) for each in traffic.payload])
    return f"{traffic.format}, {sizes}"


def known_once(template: Template | None) -> Template | None:
    """A template that is filled in before there is a message.

    Raises:
        ValueError: it uses a value that belongs to a message.
    """
    if early := generated_in(template) - set(GENERATED_ONCE):
        names = ", ".join(f"{{{name}}}" for name in sorted(early))
        raise ValueError(f"{names} belongs to a message; before the first there is none")
    return template


def compiled(expression: str) -> str:
    """A valid regular expression.

    Raises:
        ValueError: it is invalid; says where.
    """
    try:
        re.compile(expression)
    except re.error as error:
        raise ValueError(f"is not a regular expression: {error.msg} at {error.pos}") from None
    return expression
