"""How a service's state is written and read, for `squall sessions` and `squall partition`."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Final, Literal, Self

from pydantic import Field, model_validator

from squall.scenario.base import Model
from squall.scenario.data import columns_of, generated_in
from squall.scenario.exchange_base import FIELD, Condition, Template
from squall.scenario.quantities import Duration
from squall.scenario.user_exchange import UserKind
from squall.units import format_duration

if TYPE_CHECKING:
    from squall.scenario.traffic import Traffic

FINAL_READS_S: Final = 2.0
"""At the end of a partition test's hold nothing is written for so long, and every key is read on every node."""

_VALUES: Final = frozenset({"value", "value_json"})


class Workload(Model):
    """What the clients write and read. The test sets it."""

    prefix: str
    """all keys begin with it"""
    session_fields: tuple[tuple[str, ...], ...] = ()
    """the fields of each session type; the types have equal shares"""
    keys: int = Field(1, ge=1)
    """without sessions: how many keys the clients share"""
    writers: int = Field(1, ge=1)
    """without sessions: so many clients write, and the others read"""
    write_every: Duration = Field(2.0, gt=0)
    """between two writes of a client; seconds"""
    read_every: Duration = Field(0.25, gt=0)
    """between two reads of a client; seconds"""


class StateExchange(UserKind):
    """Write and read state, in `squall sessions` and `squall partition`: by two messages, or by a script."""

    kind: Literal["state"] = "state"
    write: Template | None = Field(None, repr=False)
    """the message that stores {value} under {key}, with {id}; {value_json} is the value as JSON text; kept secret"""
    read: Template | None = Field(None, repr=False)
    """the message that reads {key}, with {id}; kept secret"""
    id_field: str = Field("id", pattern=FIELD)
    """field of a reply that repeats {id}"""
    value_field: str = Field("value", pattern=FIELD)
    """field of a read's reply that has the value; missing or null for an unknown key"""
    node_field: str = Field("node", pattern=FIELD)
    """field of a reply that names the node; if it is missing, target.node_header does"""
    correct: tuple[Condition, ...] = ()
    """a reply that meets all of these acknowledges a write, or answers a read"""
    refused: tuple[Condition, ...] = ()
    """a reply that meets one of these means that nothing was written; after other errors that is unknown"""
    stale: tuple[Condition, ...] = ()
    """a read's reply that meets one of these may be out of date; all others must be linearizable"""
    health: Template | None = Field(None, repr=False)
    """a message that asks a node whether it is healthy, with {id}; kept secret"""
    healthy: tuple[Condition, ...] = ()
    """its reply meets all of these if the node says yes"""
    script: str | None = Field(None, min_length=1)
    """instead of the messages: a user class with the methods `write` and `read`"""
    workload: Workload | None = None
    """what the clients write and read; the test sets it"""

    fills: ClassVar[frozenset[str]] = _VALUES | {"key"}

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        messages = {"write": self.write, "read": self.read, "health": self.health}
        if self.script is not None:
            if unused := self.model_fields_set - {"script", "workload", *UserKind.model_fields}:
                raise ValueError(f"{min(unused)} has no use with a script: its methods write and read")
            return self
        if self.write is None or self.read is None:
            raise ValueError("needs the messages write and read, or a script")
        for name, message in messages.items():
            if message is not None:
                _check_placeholders(name, message)
        if not self.correct:
            raise ValueError("needs correct: without it an error would count as an acknowledgement")
        if (self.health is None) == bool(self.healthy):
            raise ValueError("health and healthy go together: the message, and the reply of a healthy node")
        return self

    @property
    def user_class(self) -> str:
        """See `UserKind`."""
        return self.script or "squall.users.state:StateMessages"

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        del traffic
        return f"writes and reads, replies within {format_duration(self.timeout)}"


def _check_placeholders(name: str, message: Template) -> None:
    columns, generated = columns_of(message), generated_in(message)
    if "id" not in generated:
        raise ValueError(f"{name} has no {{id}}: its reply could not be matched")
    if name != "health" and "key" not in columns:
        raise ValueError(f"{name} has no {{key}}")
    if name == "write" and not columns & _VALUES:
        raise ValueError("write has neither {value} nor {value_json}")
    if unknown := (generated - {"id", "session", "now_ms"}) | (
        set() if name == "write" else columns & _VALUES
    ):
        raise ValueError(f"{{{min(unknown)}}} is not filled in for {name}")
