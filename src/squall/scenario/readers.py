"""Reads scenario files: YAML (including JSON), TOML or Python by the suffix, as plain data with the position of each
setting.

Reads one file and checks only its syntax. No message quotes a file's content. A Python file defines `scenario`, a `Scenario`
or a mapping; or a subclass of `User`; or both.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from squall.errors import ScenarioError
from squall.scenario.base import RUN_NAME
from squall.scenario.codec import tree_of
from squall.scenario.mistakes import Mistake
from squall.scenario.mistakes import Path as SettingPath
from squall.scenario.models import Scenario
from squall.scenario.scripts import FILE_MAX_BYTES, only_user_class, run_script, user_classes
from squall.scenario.strict_yaml import read_yaml
from squall.scenario.text_files import odd_lines, read_text, toml_advice, yaml_advice
from squall.scenario.user_exchange import split_script
from squall.units import read_float

SUFFIXES: Final = (".yaml", ".yml", ".json", ".toml", ".py")
"""The suffixes of scenario files."""


@dataclass
class Source:
    """The input for a scenario: a file's content, or a mapping or `Scenario` from code."""

    tree: Mapping[str, Any]
    name: str
    """Its name in messages."""
    folder: Path | None = None
    """The folder for relative paths in it; None for the working directory."""
    places: dict[SettingPath, str] = field(default_factory=dict)
    """"scenario.yaml:12" by path, if the line is known."""
    mistakes: list[Mistake] = field(default_factory=list)
    odd_lines: dict[int, str] = field(default_factory=dict)
    """Characters that look like plain ones, by the line's number."""


def read_source(given: str | Path | Mapping[str, Any] | Scenario) -> Source:
    """The input as plain data.

    Raises:
        ScenarioError: a file cannot be read, or has a syntax error.
        UserCodeError: a Python file raised.
    """
    if isinstance(given, Scenario):
        return Source(tree_of(given), "code")
    if isinstance(given, Mapping):
        return Source(given, "code")
    where, user_class = split_script(str(given))
    file = Path(where if where.endswith(".py") else given)
    if file.suffix.lower() not in SUFFIXES:
        name = file.stem if Path(file.stem).suffix.lower() in SUFFIXES else f"{file.stem}.yaml"
        raise ScenarioError(f"{file}: a scenario file ends in {', '.join(SUFFIXES)}; rename it, as in {name}")
    text = read_text(file, shown_as=str(file), bytes_max=FILE_MAX_BYTES)
    if file.suffix.lower() == ".toml":
        return Source(_toml(file, text), file.name, file.parent)
    if file.suffix.lower() == ".py":
        scenario = run_python(file, text, user_class)
        tree = tree_of(scenario) if isinstance(scenario, Scenario) else scenario
        return Source(tree, file.name, file.parent)
    parsed = read_yaml(text, shown_as=file.name)
    if not isinstance(parsed.tree, Mapping):
        first = re.match(r"(?:\s*(?:[#%].*|---.*)?[\r\n])*", text)
        line = 1 + len(re.findall("\r\n|\r|\n", first[0] if first is not None else ""))
        what = (
            "it is empty"
            if parsed.tree is None
            else f"it is not a mapping of settings{yaml_advice(text, line)}"
        )
        raise ScenarioError(f"{file.name}: {what}", hint="one line is enough: target: ws://127.0.0.1:8080/")
    locations = {path: f"{file.name}:{line}" for path, line in parsed.lines.items()}
    return Source(parsed.tree, file.name, file.parent, locations, parsed.mistakes, odd_lines(text))


def _toml(file: Path, text: str) -> dict[str, Any]:
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    try:
        return tomllib.loads(text, parse_float=read_float)
    except tomllib.TOMLDecodeError as error:
        match = re.search(r"\(at line ([0-9]+)", str(error))
        advice = toml_advice(text, int(match[1])) if match is not None else ""
        if str(error).startswith("Cannot "):  # overwrite, declare twice, redefine
            advice = "; it is given twice"
        raise ScenarioError(f"{file.name}: not valid TOML: {error}{advice}") from None
    except RecursionError:
        raise ScenarioError(f"{file.name}: nested too deep to be a scenario") from None


def run_python(file: Path, text: str, user_class: str = "") -> Scenario | Mapping[str, Any]:
    """The `scenario` that a Python file defines. Its populations without an exchange run the file's user class.

    Raises:
        UserCodeError: its code raised an exception, or is not valid Python.
        ScenarioError: it defines neither a scenario nor one user class, or an invalid scenario.
    """
    module = run_script(file, text)
    has_users = bool(user_class or user_classes(module))
    scenario = module.__dict__.get("scenario", {} if has_users else None)
    if scenario is None:
        raise ScenarioError(
            f"{file.name} defines no `scenario` and no subclass of squall.User",
            hint="class Chat(User): …; or scenario = Scenario(…), or a mapping",
        )
    if not isinstance(scenario, (Scenario, Mapping)):
        raise ScenarioError(
            f"{file.name} has a {type(scenario).__name__} as its `scenario`",
            hint="scenario = Scenario(…), or a mapping",
        )
    if not has_users:
        return scenario

    def with_users(population: Any) -> Any:
        exchange = population.get("exchange", {}) if isinstance(population, Mapping) else None
        if not isinstance(exchange, Mapping) or exchange.get("kind", "user") != "user":
            return population
        script = exchange.get("script") or f"{file.name}:{user_class or only_user_class(module, file.name)}"
        return {**population, "exchange": {**exchange, "kind": "user", "script": script}}

    tree = tree_of(scenario) if isinstance(scenario, Scenario) else dict(scenario)
    if re.fullmatch(RUN_NAME, file.stem):
        tree.setdefault("name", file.stem)
    if isinstance(populations := tree.get("populations"), (list, tuple)):
        return {**tree, "populations": list(map(with_users, populations))}
    return dict(with_users(tree))
