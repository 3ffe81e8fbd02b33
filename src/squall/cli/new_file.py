"""`squall new`: writes a commented example to start from. Never replaces a file."""

from __future__ import annotations

import re
import shlex
import sys
from pathlib import Path
from typing import Final

from squall.cli.state import State
from squall.errors import EnvironmentFailure, ScenarioError

_TEMPLATES: Final = {".py": "user.py.txt", ".yaml": "steps.yaml.txt", ".yml": "steps.yaml.txt"}


def write_example(state: State, file: str) -> None:
    """Write the example that suits the file's ending.

    Raises:
        ScenarioError: the name is not suitable, or taken.
        EnvironmentFailure: the file cannot be written.
    """
    path = state.cwd / file
    if path.suffix not in _TEMPLATES:
        raise ScenarioError(f"{file} ends with neither .py (a user in Python) nor .yaml (steps)")
    if path.suffix == ".py" and path.stem in (*sys.stdlib_module_names, "squall"):
        raise ScenarioError(f"{file} would hide the module {path.stem}", hint="choose another name")
    text = (Path(__file__).with_name("templates") / _TEMPLATES[path.suffix]).read_text("utf-8")
    if re.fullmatch(r"[\w.-]+", path.name):
        text = text.replace("FILE", path.name)
    try:
        path.touch(exist_ok=False)
        try:
            path.write_text(text, "utf-8")
        except OSError:
            path.unlink()
            raise
    except FileExistsError:
        raise ScenarioError(f"{file} exists already", hint="choose another name") from None
    except OSError as error:
        raise EnvironmentFailure(f"cannot write {file}: {error.strerror}") from None
    state.say(f"Wrote {file}. To try it against the bundled echo service:\n")
    state.say(f"  squall serve --port 8765 &\n  squall try {shlex.quote(file)} -t ws://127.0.0.1:8765/")
