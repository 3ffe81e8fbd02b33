"""The failures that a user can catch or raise. They are results of the test, not errors of the script."""

from __future__ import annotations

from typing import Any, ClassVar


class ActionFailed(Exception):  # noqa: N818 - a result, not an error
    """The service did not do what the user needs. If nothing catches it, the user starts again on a new connection."""

    kind: ClassVar[str] = "action_failed"


class NoReply(ActionFailed, TimeoutError):  # noqa: N818 - a result, not an error
    """No matching message arrived within the timeout."""

    kind = "timeout"


class WrongReply(ActionFailed):
    """The matching message, `reply`, failed its check."""

    kind = "wrong_reply"

    def __init__(self, text: str, reply: Any = None) -> None:
        super().__init__(text)
        self.reply = reply


class Disconnected(ActionFailed):
    """The connection has ended. Only tasks that squall did not start see this; the others are cancelled."""
