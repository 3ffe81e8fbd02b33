"""The exchanges whose sessions are `User` objects; `squall.users` runs them."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from squall.scenario.exchange_base import ExchangeKind
from squall.scenario.quantities import Duration
from squall.units import format_duration, format_rate

if TYPE_CHECKING:
    from squall.scenario.traffic import Traffic


class UserKind(ExchangeKind):
    """What these exchanges have in common."""

    timeout: Duration = Field(10.0, gt=0, le=600)
    """how long a user waits for a reply, unless it says otherwise; seconds"""
    setup_timeout: Duration = Field(30.0, gt=0, le=600)
    """for a user's `prepare` and its `handshake`, each; seconds"""
    on_error: Literal["stop", "count"] = "stop"
    """when a user's code raises: end the run with exit code 107, or count it and start that user again"""

    evidence: ClassVar[str] = "reply"
    runs_users: ClassVar[bool] = True

    @property
    def user_class(self) -> str:
        """The class of its users, as `squall.users.loading` takes it."""
        raise NotImplementedError

    @property
    def judges_order(self) -> bool:
        """See `ExchangeKind`."""
        return False

    @property
    def under_way_s(self) -> float:
        """See `ExchangeKind`."""
        return self.timeout


class UserExchange(UserKind):
    """Run a subclass of `squall.User` on each connection."""

    kind: Literal["user"] = "user"
    script: str = Field(min_length=1)
    """the class: `chat.py` (relative to the scenario), `chat.py:Chat` or `package.module:Chat`"""

    @property
    def user_class(self) -> str:
        """See `UserKind`."""
        return self.script

    def words(self, traffic: Traffic) -> str:
        """See `ExchangeKind`."""
        words = f"users of {Path(self.script).name}, replies within {format_duration(self.timeout)}"
        if "rate" in traffic.model_fields_set:
            words += f"; {format_rate(traffic.rate)} only where they call every() without a period"
        return words


def split_script(script: str) -> tuple[str, str]:
    """The file or module, and the name of the class; "" if none is given."""
    where, colon, name = script.rpartition(":")
    return (where, name) if colon and name.isidentifier() else (script, "")
