"""Turns pydantic's errors into messages for the author of the scenario. Quotes no value that may be a secret."""

from __future__ import annotations

import re
from functools import cache
from typing import Any, Final

from pydantic import ValidationError

from squall.scenario.base import NAME, RUN_NAME, Model
from squall.scenario.exchange_base import FIELD, USER_FUNCTION
from squall.scenario.fields import ITEM, kinds, resolve, settings, settings_in
from squall.scenario.mistakes import Mistake, did_you_mean
from squall.scenario.models import Scenario

_WORDS = {
    "missing": "is required",
    "model_type": "must be a mapping of settings",
    "model_attributes_type": "must be a mapping of settings",
    "dict_type": "must be a mapping",
    "tuple_type": "must be a list",
    "string_type": "must be text; write it in quotes",
    "bool_parsing": "must be true or false",
    "bool_type": "must be true or false",
    "int_parsing": "must be a whole number",
    "int_type": "must be a whole number",
    "int_from_float": "must be a whole number",
    "float_parsing": "must be a number",
    "float_type": "must be a number",
    "finite_number": "must be a finite number",
    "union_tag_not_found": "names no kind",
}
_LIMITS = {
    "greater_than": ("gt", "must be above {}"),
    "greater_than_equal": ("ge", "must be at least {}"),
    "less_than": ("lt", "must be below {}"),
    "less_than_equal": ("le", "must be at most {}"),
    "too_short": ("min_length", "needs at least {} of them"),
    "too_long": ("max_length", "takes at most {} of them"),
    "string_too_short": ("min_length", "needs at least {} character"),
    "string_too_long": ("max_length", "takes at most {} characters"),
    "string_pattern_mismatch": ("pattern", "does not match {}"),
}
_PATTERNS = {
    RUN_NAME: "may have up to 100 letters from A to Z, digits, spaces, _ . and -, and begins with none of . - and space",
    NAME: "may have up to 64 letters from A to Z, digits, _ . and -, and begins with a letter or _",
    FIELD: "must be a field by its path, with a dot before each further key: data.user.name",
    USER_FUNCTION: "must be module:function or file.py:function",
}
"""Explanations of the patterns for names."""


def explained(error: ValidationError, root: type[Model] = Scenario) -> list[Mistake]:
    """Each mistake with its path below the model that reported it, without those that only follow from others."""
    mistakes = []
    for detail in error.errors(include_url=False):
        path, owners = resolve(detail["loc"], root)
        if detail["type"].startswith("union_tag"):
            path = (*path, "kind")
        message = _message(detail, owners)
        if detail["type"] == "extra_forbidden":
            message = f"unknown key{_of_another_kind(detail['loc'], root) or message}"
        mistakes.append((detail["type"], Mistake(path, message)))
    paths = [mistake.path for _, mistake in mistakes]
    return [
        mistake
        for kind, mistake in mistakes
        # A list with only invalid items counts as empty, too.
        if not (kind == "too_short" and any(_is_inside(path, mistake.path) for path in paths))
    ]


def _is_inside(path: tuple[Any, ...], outer: tuple[Any, ...]) -> bool:
    return len(path) > len(outer) and path[: len(outer)] == outer


def _message(detail: Any, owners: tuple[type[Model], ...]) -> str:
    kind, context, message = detail["type"], detail.get("ctx", {}), str(detail["msg"])
    if kind == "extra_forbidden":
        return likely_setting(str(detail["loc"][-1]), owners)
    if kind == "union_tag_invalid":
        tag, models = str(context["tag"]), _models_of(owners, detail["loc"])
        return f"no such kind; {' | '.join(kinds(models))}{did_you_mean(tag, kinds(models))}"
    if kind.endswith("_type") and detail["input"] is None:
        return "has no value; give it one, or remove it"
    if kind == "literal_error":
        return f"must be {context['expected']}"
    if kind == "string_pattern_mismatch" and context["pattern"] in _PATTERNS:
        return _PATTERNS[context["pattern"]]
    if kind in _LIMITS:
        name, words = _LIMITS[kind]
        limit = context[name]
        return words.format(
            limit if isinstance(limit, str) else f"{limit:,g}" if limit < 1 else f"{limit:,.0f}"
        )
    return _WORDS.get(kind, message.removeprefix("Value error, "))


def _of_another_kind(loc: tuple[str | int, ...], root: type[Model]) -> str:
    """`, kind request has it` for a key that exists with another `kind`; else nothing."""
    path, owners = resolve(loc[:-1], root)
    others = kinds(_models_of(owners, path)) if owners else {}
    having = [kind for kind, model in others.items() if loc[-1] in settings_in((model,))]
    return f" with this kind; write kind: {' or '.join(having)}" if having else ""


def _models_of(owners: tuple[type[Model], ...], loc: tuple[str | int, ...]) -> tuple[type[Model], ...]:
    """The possible models for the field at the end of `loc`."""
    setting = settings_in(owners).get(next(part for part in reversed(loc) if isinstance(part, str)))
    return () if setting is None else setting.models


_THEIRS: Final = {
    "vus": "load.connections",
    "users": "load.connections",
    "duration": "load.hold",
    "run_time": "load.hold",
    "stages": "load.ramp_up",
    "phases": "load.ramp_up",
    "spawn_rate": "load.connect_rate_max",
    "arrival_rate": "load.arrivals",
    "steps": "exchange.steps",
    "flow": "exchange.steps",
    "host": "target",
    "url": "target",
}
"""Settings of k6, Locust and Artillery that concern a whole test."""


def likely_setting(key: str, owners: tuple[type[Model], ...]) -> str:
    """`; did you mean "load.hold"?` for an unknown key; nothing without a similar one."""
    plain = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|[\s-]+", "_", key.strip()).lower()
    here = {name.lower(): name for name in settings_in(owners)}
    likely = here.get(plain) or (_THEIRS.get(plain) if Scenario in owners else None)
    likely = likely or (None if did_you_mean(plain, here) else _elsewhere().get(plain))
    return f'; did you mean "{likely}"?' if likely else did_you_mean(plain, here)


@cache
def _elsewhere() -> dict[str, str]:
    """By its last name, the shortest path of each setting, in a scenario with one population."""
    paths: dict[str, str] = {}
    for setting in settings():
        written = ".".join(setting.short_path).replace(f".{ITEM}", ITEM)
        if written.count(".") < paths.get(setting.name, written + ".").count("."):
            paths[setting.name] = written
    return paths
