"""Lists all settings in one walk over the models, for names, suggestions, schema and reference.

Only this module reads annotations. A path here has `[]` for any item of a list of models.
"""

from __future__ import annotations

import ast
import inspect
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cache
from itertools import pairwise
from typing import Any, get_args, get_origin

from pydantic.fields import FieldInfo

from squall.scenario.base import Model
from squall.scenario.mistakes import Path
from squall.scenario.models import Scenario

ITEM = "[]"
"""Stands for any item of a list in a path."""

TOP_OF_SINGLE = ("exchange", "traffic", "sessions", "data", "opening")
"""Settings of a population that may be at the top level of a scenario with a single one."""


@dataclass(frozen=True)
class Setting:
    """A field of a model, and its path in a scenario."""

    path: tuple[str, ...]
    owner: type[Model]
    info: FieldInfo
    models: tuple[type[Model], ...]
    """The models nested in it, several if `kind` selects one; none for a plain value."""
    many: bool
    """It is a list."""

    @property
    def name(self) -> str:
        """The field's name."""
        return self.path[-1]

    @property
    def short_path(self) -> tuple[str, ...]:
        """Its path in a scenario with a single population."""
        is_short = self.path[:2] == ("populations", ITEM) and self.path[2:3] and self.path[2] in TOP_OF_SINGLE
        return self.path[2:] if is_short else self.path

    @property
    def main(self) -> str:
        """The setting within it that a single value stands for; empty for none."""
        return self.models[0].main if self.models else ""

    @property
    def default_kind(self) -> str | None:
        """The kind of a mapping that names none; None where one must be named."""
        return getattr(self.info.default, "kind", None)

    @property
    def description(self) -> str:
        """What it means: the text under it in the source, or that of pydantic's `Field`."""
        texts = (_texts(base.__module__).get((base.__name__, self.name)) for base in self.owner.__mro__[:-1])
        return self.info.description or next(filter(None, texts), "")


@cache
def _texts(module: str) -> dict[tuple[str, str], str]:
    """The text under each setting in a module, by model and setting. Read when asked for, to start fast."""
    texts = {}
    definitions = ast.parse(inspect.getsource(sys.modules[module])).body
    for model in (each for each in definitions if isinstance(each, ast.ClassDef)):
        for setting, text in pairwise(model.body):
            match setting, text:
                case ast.AnnAssign(target=ast.Name(id=name)), ast.Expr(value=ast.Constant(value=str(words))):
                    texts[model.name, name] = " ".join(words.split())
    return texts


@cache
def settings_in(models: tuple[type[Model], ...]) -> dict[str, Setting]:
    """The settings of these models by key, under all of their names; the first one if kinds share a name."""
    settings: dict[str, Setting] = {}
    for model in models:
        for name, info in model.model_fields.items():
            many = get_origin(info.annotation) is tuple
            setting = Setting((name,), model, info, _models_in(info.annotation), many)
            for key in (info.alias or name, name):
                settings.setdefault(key, setting)
    return settings


def settings(model: type[Model] = Scenario, at: tuple[str, ...] = ()) -> Iterator[Setting]:
    """Every setting below a model, each before its nested ones, in the models' order."""
    for setting in dict.fromkeys(settings_in((model,)).values()):
        path = (*at, setting.name)
        yield replace(setting, path=path)
        for each in setting.models:
            if each is not model:  # steps contain steps
                yield from settings(each, (*path, ITEM) if setting.many else path)


def find(path: Path) -> Setting | None:
    """The setting at a path of a scenario with numbered items; the first one if kinds share a name."""
    return _by_path().get(tuple(ITEM if isinstance(part, int) else part for part in path))


@cache
def _by_path() -> dict[tuple[str, ...], Setting]:
    found: dict[tuple[str, ...], Setting] = {}
    for setting in settings():
        found.setdefault(setting.path, setting)
    return found


def kinds(models: tuple[type[Model], ...]) -> dict[str, type[Model]]:
    """The models by their `kind`; empty if there is only one."""
    return {str(each.model_fields["kind"].default): each for each in models if "kind" in each.model_fields}


def model_named(name: str) -> type[Model] | None:
    """The model of this name, if it is part of a scenario."""
    models: list[type[Model]] = [Scenario, *(model for setting in settings() for model in setting.models)]
    return next((model for model in models if model.__name__ == name), None)


def resolve(loc: Path, root: type[Model] = Scenario) -> tuple[Path, tuple[type[Model], ...]]:
    """The path of a pydantic error, without the kinds that it contains, and the models that have the last key."""
    path: list[str | int] = []
    owners: tuple[type[Model], ...] = ()
    inside: tuple[type[Model], ...] = (root,)
    for part, following in pairwise((*loc, "")):
        # `steps` is a kind, and a list of that kind.
        if len(inside) > 1 and part in kinds(inside) and not isinstance(following, int):
            inside = (kinds(inside)[str(part)],)
            continue
        path.append(part)
        if isinstance(part, str):
            owners = inside
            setting = settings_in(inside).get(part)
            inside = () if setting is None else setting.models
    return tuple(path), owners


def _models_in(annotation: Any) -> tuple[type[Model], ...]:
    if isinstance(annotation, type) and issubclass(annotation, Model):
        return (annotation,)
    return tuple(model for argument in get_args(annotation) for model in _models_in(argument))
