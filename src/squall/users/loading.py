"""Loads a user class, given as `chat.py`, `chat.py:Chat` or `package.module:Chat`, and checks its methods."""

from __future__ import annotations

import inspect
from pathlib import Path

from squall.errors import ScenarioError, UserCodeError
from squall.scenario.scripts import load_module, only_user_class
from squall.scenario.state import StateExchange
from squall.scenario.user_exchange import UserKind, split_script
from squall.users.codecs import Codec
from squall.users.places import SCRIPTS
from squall.users.state_clients import with_workload
from squall.users.user import User

_ASYNC = ("prepare", "handshake", "run", "on_stop")
_PLAIN = ("on_message", "intercept", "name_of")


def user_class(script: str) -> type[User]:
    """The class.

    Raises:
        ScenarioError: there is no such file or class, or several classes and no name.
        UserCodeError: the file raised, or a method has the wrong form.
    """
    where, name = split_script(script)
    module, shown = load_module(where), Path(where).name
    found = getattr(module, name or only_user_class(module, shown), None)
    if not (isinstance(found, type) and issubclass(found, User)):
        raise ScenarioError(f"{shown} has no subclass of squall.User called {name}")
    SCRIPTS.add(module.__file__ or "")
    for method in (*_ASYNC, *_PLAIN):
        function = getattr(found, method)
        if inspect.iscoroutinefunction(function) != (method in _ASYNC):
            code = getattr(function, "__code__", None)
            place = shown if code is None else f"{Path(code.co_filename).name}:{code.co_firstlineno}"
            form = "`async def`, without `yield`" if method in _ASYNC else "`def`, without `async`"
            raise UserCodeError(f"{place}: {found.__name__}.{method} must be defined by {form}")
    if not isinstance(inspect.getattr_static(found, "codec"), Codec):
        raise UserCodeError(f"{shown}: {found.__name__}.codec must be a codec object, as in MessagePack()")
    return found


def runnable_class(exchange: UserKind) -> type[User]:
    """The class, for a load test. Raises like `user_class`, and if it has no `run`."""
    script = exchange.user_class
    found = user_class(script)
    if isinstance(exchange, StateExchange):
        return with_workload(found, exchange)
    if found.run is User.run:
        raise UserCodeError(
            f"{Path(split_script(script)[0]).name}: {found.__name__} has no `async def run(self)`"
        )
    return found
