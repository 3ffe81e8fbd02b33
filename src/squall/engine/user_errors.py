"""Describes an exception of user code in one line, with its place and without the user's secrets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final
from urllib.parse import quote

from squall.engine.connect_failures import excerpt
from squall.errors import SquallError
from squall.scenario.urls import MASK
from squall.users.failures import ActionFailed
from squall.users.places import error_place

if TYPE_CHECKING:
    from squall.users.user import User

_SECRET_LENGTH_MIN: Final = 4


def first_error(error: BaseException) -> BaseException:
    """The exception itself; of a task group's the first, errors before failures."""
    if not isinstance(error, BaseExceptionGroup):
        return error
    return min(map(first_error, error.exceptions), key=lambda each: isinstance(each, ActionFailed))


def described(error: BaseException, user: User | None) -> str:
    """As in `chat.py:12: KeyError: 'room'`. The values of the user's data, headers, query and cookies are masked."""
    text = error.message if isinstance(error, SquallError) else str(error)
    holders = [getattr(user, name, None) for name in ("data", "headers", "query", "cookies")]
    values = [str(value) for each in holders if isinstance(each, dict) for value in each.values()]
    forms = {
        form for each in values for form in (each, repr(each)[1:-1], quote(each, safe=""), *each.split()[-1:])
    }
    for secret in sorted(forms, key=len, reverse=True):
        if len(secret) >= _SECRET_LENGTH_MIN:
            text = text.replace(secret, MASK)
    kind = "" if text and isinstance(error, (ActionFailed, SquallError)) else type(error).__name__
    return ": ".join(filter(None, (error_place(error), kind, excerpt(text))))
