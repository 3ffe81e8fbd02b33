"""Runs the Python files of a scenario, and finds the user classes in them.

A file runs with its folder on the path, like a script. An exception of its code is the user's error and is reported with
its line; a mistake in a scenario that it builds is one of the scenario.
"""

from __future__ import annotations

import importlib
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import Final

from pydantic import ValidationError

from squall.errors import ScenarioError, SquallError, UserCodeError
from squall.scenario.explain import explained
from squall.scenario.fields import model_named
from squall.scenario.mistakes import path_text
from squall.scenario.text_files import read_text

FILE_MAX_BYTES: Final = 1 << 20
"""A larger scenario or script is probably a mistake."""

_LAST_RUN: Final[dict[Path, tuple[str, ModuleType]]] = {}
"""The text and the module of each file: one that is both scenario and script runs once."""


def run_script(file: Path, text: str) -> ModuleType:
    """Run the text of a file. Raises `UserCodeError`, or `ScenarioError` if it builds an invalid scenario."""
    module = ModuleType(f"_squall_scenario_{file.stem}")
    module.__file__ = str(file)
    try:
        with _as_script(module, file):
            exec(compile(text, str(file), "exec"), module.__dict__)  # noqa: S102 - running it is what was asked for
    except SquallError:
        raise
    except SyntaxError as error:
        raise UserCodeError(f"{Path(error.filename or file).name}:{error.lineno}: {error.msg}") from None
    except ValidationError as error:
        raise _of_models(file, error) from None
    except (Exception, SystemExit) as error:
        reason = f": {error}" if str(error) else ""
        hint = f"install it for {sys.executable}" if isinstance(error, ModuleNotFoundError) else ""
        raise UserCodeError(
            f"{file.name}:{_line(file, error)}: {type(error).__name__}{reason}", hint=hint
        ) from error
    _LAST_RUN[file.resolve()] = (text, module)
    return module


def load_module(where: str) -> ModuleType:
    """The module of a file, or of an importable name; its functions can import the modules next to it.

    Raises:
        ScenarioError: there is none.
        UserCodeError: it raised.
    """
    file, is_file = Path(where).resolve(), where.lower().endswith(".py")
    if str(file.parent) not in sys.path and not where.startswith("squall."):
        sys.path.append(str(file.parent))
    if is_file:
        text = read_text(file, shown_as=where, bytes_max=FILE_MAX_BYTES)
        last = _LAST_RUN.get(file)
        return last[1] if last is not None and last[0] == text else run_script(file, text)
    try:
        return importlib.import_module(where)
    except (Exception, SystemExit) as error:
        if isinstance(error, ModuleNotFoundError) and f"{where}.".startswith(f"{error.name}."):
            raise ScenarioError(
                f"there is no module {where}", hint="the name of a file ends in .py"
            ) from None
        frame = traceback.extract_tb(error.__traceback__)[-1]
        place = where if isinstance(error, SyntaxError) else f"{Path(frame.filename).name}:{frame.lineno}"
        raise UserCodeError(f"{place}: {type(error).__name__}: {error}") from error


def user_classes(module: ModuleType) -> list[str]:
    """The names of the subclasses of `User` that a module defines, without those that are only a base of another."""
    defined = {
        each: name
        for name, each in vars(module).items()
        if isinstance(each, type) and each.__module__ == module.__name__ and hasattr(each, "is_squall_user")
    }
    return [name for each, name in defined.items() if not any(each in other.__mro__[1:] for other in defined)]


def only_user_class(module: ModuleType, shown: str) -> str:
    """The name of a module's one user class. Raises `ScenarioError` if it has none, or several."""
    names = user_classes(module)
    if not names:
        raise ScenarioError(f"{shown} defines no subclass of squall.User", hint="class Chat(User): …")
    if len(names) > 1:
        raise ScenarioError(
            f"{shown} defines {len(names)} user classes: {', '.join(names)}",
            hint=f"name one, as in {shown}:{names[0]}, or give each a population in a scenario",
        )
    return names[0]


@contextmanager
def _as_script(module: ModuleType, file: Path) -> Iterator[None]:
    """While it runs, modules next to it can be imported by name; afterwards the module itself can."""
    folder = str(file.resolve().parent)
    sys.modules[module.__name__] = module
    sys.path.insert(0, folder)
    try:
        yield
    finally:
        sys.path.remove(folder)


def _of_models(file: Path, error: ValidationError) -> SquallError:
    """The error for what a model rejected: one of the scenario, or one of the user's own models."""
    where, model = f"{file.name}:{_line(file, error)}", model_named(error.title)
    if model is None:
        return UserCodeError(f"{where}: {type(error).__name__} of {error.title}")
    mistakes = "".join(f"\n  {path_text(each.path)}: {each.message}" for each in explained(error, model))
    return ScenarioError(f"{where}: mistakes in {error.title}{mistakes}")


def _line(file: Path, error: BaseException) -> int | str:
    """The last line of the file itself in the traceback."""
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.lineno or "?" for frame in reversed(frames) if frame.filename == str(file)), "?")
