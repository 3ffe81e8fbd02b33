"""Loads a scenario from its sources: a file or a mapping, the environment, flags.

Flags override the environment, which overrides the file. All mistakes of all sources are in one message, each with its
path in its source, and never with a secret's value.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from squall.errors import ScenarioError
from squall.scenario.draft import Draft, Override
from squall.scenario.environment import from_environment
from squall.scenario.explain import explained
from squall.scenario.fields import TOP_OF_SINGLE, find, settings
from squall.scenario.mistakes import Mistake, did_you_mean, path_text
from squall.scenario.mistakes import Path as SettingPath
from squall.scenario.models import Scenario
from squall.scenario.placeholders import mistakes_on_disk, rebased
from squall.scenario.readers import Source, read_source


@dataclass(frozen=True)
class Loaded:
    """A scenario, and the source of each setting."""

    scenario: Scenario
    sources: dict[str, str]
    """By path ("load.hold"): "flag --hold", "environment SQUALL_LOAD__HOLD", "scenario.yaml:12", "code"; other settings
    have their defaults.
    """
    doubts: tuple[str, ...] = ()
    """Warnings, each with its path and line."""


def load_scenario(
    given: str | Path | Mapping[str, Any] | Scenario,
    *,
    overrides: Mapping[str, Override] | None = None,
    environment: Mapping[str, str] | None = None,
) -> Loaded:
    """The scenario in a file, a mapping or a `Scenario`, with stronger settings applied.

    Args:
        given: the path of a .yaml, .yml, .json, .toml or .py file, or the scenario itself.
        overrides: values by dotted path ("load.hold", "traffic.rate") with their source ("flag -d"). Short
            forms are understood; a mapping changes only the settings that it names.
        environment: variables like SQUALL_LOAD__HOLD; none by default.

    Raises:
        ScenarioError: with every mistake.
        UserCodeError: a Python file raised.
    """
    source = read_source(given)
    from_flags, mistakes = _from_flags(overrides or {})
    from_variables, mistakes_there = from_environment(environment or {})
    draft = Draft(source.tree)
    if source.folder is not None:
        rebased(draft.tree, source.folder)
    draft.name_sources(source.places, source.name)
    draft.overlay(from_variables)
    draft.overlay(from_flags)
    all_mistakes = [
        *source.mistakes,
        *mistakes,
        *mistakes_there,
        *draft.mistakes,
        *mistakes_on_disk(draft.tree),
    ]
    try:
        scenario = Scenario.model_validate(draft.tree)
    except ValidationError as error:
        cut_short = {mistake.path for mistake in source.mistakes}
        all_mistakes += [
            each for each in explained(error) if draft.origins.in_file(each.path) not in cut_short
        ]
        raise _error(source, all_mistakes, draft) from None
    doubts = tuple(dict.fromkeys(_line(each, source, draft)[1] for each in all_mistakes if each.is_warning))
    if not all(each.is_warning for each in all_mistakes):
        raise _error(source, all_mistakes, draft)
    return Loaded(scenario, {path_text(path): name for path, name in draft.sources()}, doubts)


def _from_flags(overrides: Mapping[str, Override]) -> tuple[dict[SettingPath, Override], list[Mistake]]:
    layer: dict[SettingPath, Override] = {}
    mistakes = []
    for dotted, override in overrides.items():
        path: SettingPath = tuple(int(part) if part.isdecimal() else part for part in dotted.split("."))
        full = ("populations", 0, *path) if path[0] in TOP_OF_SINGLE else path
        if find(full) is None:
            names = [".".join(setting.short_path) for setting in settings()]
            mistakes.append(Mistake(path, f"is no setting{did_you_mean(dotted, names)}"))
        else:
            layer[path] = override
    return layer, mistakes


def _error(given: Source, mistakes: list[Mistake], draft: Draft) -> ScenarioError:
    """All mistakes as one error, in the order of the file as far as it is known."""
    name = given.name
    lines = list(dict.fromkeys(_line(each, given, draft) for each in mistakes if not each.is_warning))
    lines.sort(key=lambda line: line[0])
    many = f"{len(lines)} mistakes" if len(lines) > 1 else "a mistake"
    text = "\n".join(f"  {line}" for _, line in lines)
    what = "the scenario" if name == "code" else name
    if text.strip() == "target: is required" and name.endswith(".py"):
        return ScenarioError(f"{what} has no target", hint="give one, as in -t ws://host/path")
    return ScenarioError(f"{what} has {many}:\n{text}", hint="`squall schema` prints every setting there is")


def _line(mistake: Mistake, given: Source, draft: Draft) -> tuple[int, str]:
    """The text of a mistake, after its line in the file; 0 if that is not known."""
    name = given.name
    in_file = draft.origins.in_file(mistake.path)
    shown = f"{path_text(in_file)}: {mistake.message}"
    source = draft.source(mistake.path) or given.places.get(in_file)
    if source is None or source == name:
        return 0, shown
    number = source.removeprefix(f"{name}:")
    if number != source and number.isdecimal():
        odd = given.odd_lines.get(int(number))
        return int(number), f"{shown} (line {number}{f', which has {odd}' if odd else ''})"
    return 0, shown if source in shown else f"{shown} (from {source})"
