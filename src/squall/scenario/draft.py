"""Combines the sources of a scenario: file, then environment, then flags, each overriding the last.

First the short forms, which docs/reference/scenario.md lists, are expanded into the form that the models read: one value
may stand for a list, and for a mapping that has a main setting. Anything else is passed on unchanged, for the models to
check, and a second pass changes nothing. `Origins` remembers what was moved, so that a mistake is shown at its place in the
file.

A stronger source replaces single settings; lists are replaced as a whole. If it changes the kind of a shape, settings
that only the old kind had are removed, and of a duration and a doubling time only the one from the stronger source is
kept. The source of every setting is remembered.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from squall.scenario.fields import TOP_OF_SINGLE, Setting, find, kinds, settings_in
from squall.scenario.mistakes import Mistake, Path
from squall.scenario.models import Scenario

_COMMA = re.compile(r"\s*,\s*")
_COMMA_BEFORE_URL = re.compile(r"\s*,\s*(?=wss?://)", re.IGNORECASE)  # a query may contain commas

_BOUND = re.compile(r"\s*([^\s{}():<>=!]+(?:\{[^{}]*\})?)(?:\s*:\s*|\s+|(?=[<>=!]))(\S.*)", re.DOTALL)
_LONG_BOUND = frozenset({"metric", "threshold"})


class Origins:
    """The position in the file of values that a short form moved."""

    def __init__(self) -> None:
        self._moved: dict[Path, tuple[Path, bool]] = {}

    def move(self, path: Path, *, of: Path, whole: bool = False) -> None:
        """The value now at `path` is at `of` in the file; `whole`: including everything in it."""
        self._moved.setdefault(path, (self.in_file(of), whole))

    def forget(self, path: Path) -> None:
        """The value at this path, with everything in it, was replaced: it does not come from the file."""
        for known in [known for known in self._moved if known[: len(path)] == path]:
            del self._moved[known]

    def in_file(self, path: Path) -> Path:
        """The path in the file for a path here."""
        for length in range(len(path), 0, -1):
            if (moved := self._moved.get(path[:length])) is not None:
                origin, whole = moved
                return origin if whole else origin + path[length:]
        return path


def canonical(tree: Mapping[str, Any], origins: Origins) -> tuple[dict[str, Any], list[Mistake]]:
    """The scenario with every short form expanded, and the mistakes of the short forms."""
    top = dict(tree)
    short = {key: top.pop(key) for key in TOP_OF_SINGLE if key in top}
    mistakes = []
    if short and "populations" in top:
        mistakes = [
            Mistake((key,), "cannot be combined with populations; put it into each of them") for key in short
        ]
    elif short:
        top["populations"] = [short]
        for key in short:
            origins.move(("populations", 0, key), of=(key,))
    return _expanded(top, (Scenario,), (), origins), mistakes


def as_mapping(setting: Setting, value: Any) -> Any:
    """The mapping that a single value is short for; anything else unchanged."""
    main = setting.main
    if isinstance(value, (list, tuple)):
        is_short = main == "url" and not any(isinstance(each, Mapping) for each in value)
    elif main == "after_drop":
        is_short = isinstance(value, (bool, str))
    else:
        is_number = isinstance(value, (int, float)) and not isinstance(value, bool)
        is_short = isinstance(value, str) or (is_number and main in ("duration", "mean", "min", "size"))
    if not (main and is_short):
        return value
    if main == "duration" and isinstance(value, str) and not any(map(str.isdigit, value)):
        return {"kind": value.strip()}
    return {main: value}


def _expanded(value: Any, models: tuple[type, ...], path: Path, origins: Origins) -> Any:
    """A mapping of settings with the short forms in it expanded."""
    if not isinstance(value, Mapping):
        return value
    known = settings_in(models)
    return {
        key: _setting(known[key], each, (*path, key), origins) if key in known else each
        for key, each in value.items()
    }


def _setting(setting: Setting, value: Any, path: Path, origins: Origins) -> Any:
    """The value of one setting."""
    form = _FORMS.get(setting.name, _listed if setting.many else None)
    value = value if form is None else form(value, path, origins)
    if not setting.many:
        return _expanded(_as_mapping(setting, value, path, origins), setting.models, path, origins)
    if not isinstance(value, (list, tuple)):
        return value
    return [
        _expanded(_as_mapping(setting, each, at, origins), setting.models, at, origins)
        for at, each in (((*path, index), each) for index, each in enumerate(value))
    ]


def _as_mapping(setting: Setting, value: Any, path: Path, origins: Origins) -> Any:
    mapping = as_mapping(setting, value)
    if mapping is not value:
        for inner in mapping:
            origins.move((*path, inner), of=path, whole=True)
    return mapping


def _listed(value: Any, path: Path, origins: Origins, comma: re.Pattern[str] = _COMMA) -> Any:
    """The list for a single value, or for text with commas."""
    if value is None or isinstance(value, (list, tuple)):
        return value
    items = comma.split(value.strip()) if isinstance(value, str) else [value]
    for index in range(len(items)):
        origins.move((*path, index), of=path, whole=not isinstance(value, Mapping))
    return items


def _urls(value: Any, path: Path, origins: Origins) -> Any:
    return _listed(value, path, origins, _COMMA_BEFORE_URL)


def _headers(value: Any, _path: Path, _origins: Origins) -> Any:
    """Whole numbers as the text in the file; other values must already be text."""
    if not isinstance(value, Mapping):
        return value
    return {key: str(each) if type(each) is int else each for key, each in value.items()}


def _conditions(value: Any, _path: Path, _origins: Origins) -> Any:
    """Conditions of a ramp: one or several; each as text, or as `metric: bound`."""
    conditions: list[Any] = []
    for item in value if isinstance(value, (list, tuple)) else [value]:
        conditions += (
            [f"{name}: {bound}" for name, bound in item.items()] if isinstance(item, Mapping) else [item]
        )
    return conditions


def _types(value: Any, path: Path, origins: Origins) -> Any:
    """Types by their name, from `name: weight`, `name: {weight, max_latency}` or `name:` alone."""
    if not isinstance(value, Mapping) or isinstance(value.get("name"), str):
        return _listed(value, path, origins)
    types = []
    for index, (name, of) in enumerate(value.items()):
        is_mapping = isinstance(of, Mapping)
        origins.move((*path, index, "name"), of=(*path, name), whole=True)
        origins.move((*path, index), of=(*path, name), whole=not is_mapping)
        types.append({"name": name, **(of if is_mapping else {} if of is None else {"weight": of})})
    return types


def threshold_from(text: str) -> dict[str, str] | None:
    """The threshold for a text like `ws_response_time: p(95)<200`; None without a bound."""
    match = _BOUND.fullmatch(text)
    return None if match is None else {"metric": match[1], "threshold": match[2].strip()}


def _thresholds(value: Any, path: Path, origins: Origins) -> Any:
    """A list of bounds, each with its metric, from a mapping, a text, or a list with any of them."""
    if not isinstance(value, (str, Mapping, list, tuple)):
        return value
    several = isinstance(value, (list, tuple))
    thresholds: list[tuple[Path, bool, Any]] = []
    for index, each in enumerate(value if several else [value]):
        at: Path = (*path, index) if several else path
        if isinstance(each, str):
            thresholds.append((at, True, threshold_from(each) or each))
        elif isinstance(each, Mapping) and not (several and (not each or _LONG_BOUND & each.keys())):
            thresholds += _bounds_by_metric(each, at)
        else:
            thresholds.append((at, False, each))
    for index, (of, whole, _) in reversed(list(enumerate(thresholds))):  # the last first: the text only grows
        if (*path, index) != of or whole:
            origins.move((*path, index), of=of, whole=whole)
    return [bound for _, _, bound in thresholds]


def _bounds_by_metric(value: Mapping[str, Any], at: Path) -> Iterator[tuple[Path, bool, Any]]:
    """The position of each bound of a mapping, whether that includes its metric, and the bound with its metric."""
    for metric, given in value.items():
        several = isinstance(given, (list, tuple))
        for index, bound in enumerate(given if several else [given]):
            of = (*at, metric, index) if several else (*at, metric)
            is_mapping = isinstance(bound, Mapping)
            # A number alone is not a bound, and is reported as such later.
            text = str(bound) if isinstance(bound, (int, float)) else bound
            yield of, not is_mapping, {"metric": metric, **(bound if is_mapping else {"threshold": text})}


_FORMS: Final[dict[str, Callable[[Any, Path, Origins], Any]]] = {
    "url": _urls,
    "headers": _headers,
    "slow_when": _conditions,
    "stop_when": _conditions,
    "types": _types,
    "thresholds": _thresholds,
}
"""The settings with short forms of their own."""


_ALTERNATIVES: Final = {"duration": "double_every", "double_every": "duration"}
"""Settings of which only one is used: a stronger source that sets one removes the other."""


class Override(NamedTuple):
    """A value that overrides the file, and the name of its source ("flag -c")."""

    value: object
    source: str


class Draft:
    """The scenario as plain data, with the source of each setting; sources are applied one after another."""

    def __init__(self, tree: Mapping[str, Any]) -> None:
        self.origins = Origins()
        self.tree, self.mistakes = canonical(_copied(tree), self.origins)
        self._sources: dict[Path, str] = {}

    def name_sources(self, name: Mapping[Path, str], default: str) -> None:
        """Set the source of each setting so far by its path in the file, or its parent's."""
        for path, _ in leaves(self.tree):
            in_file = self.origins.in_file(path)
            known = (
                name[in_file[:length]] for length in range(len(in_file), 0, -1) if in_file[:length] in name
            )
            self._sources[path] = next(known, default)

    def source(self, path: Path) -> str | None:
        """The source of the setting at a path, or of the one that contains it; None for a default."""
        for length in range(len(path), 0, -1):
            if (source := self._sources.get(path[:length])) is not None:
                return source
        return None

    def sources(self) -> Iterator[tuple[Path, str]]:
        """Path and source of each setting that is not a default."""
        for path, _ in leaves(self.tree):
            if (source := self.source(path)) is not None:
                yield path, source

    def overlay(self, layer: Mapping[Path, Override]) -> None:
        """Apply a stronger source."""
        given = [(self._in_population(path, override), override) for path, override in layer.items()]
        steps = [
            (path, value, override.source)
            for whole, override in sorted(((p, o) for p, o in given if p), key=lambda each: len(each[0]))
            for path, value in self._single(whole, override.value)
        ]
        set_here = {path for path, _, _ in steps}
        for path, _, _ in steps:
            other = (*path[:-1], _ALTERNATIVES[path[-1]]) if path[-1] in _ALTERNATIVES else None
            if other is not None and other not in set_here:
                self._remove(other)
            for name in self._same_header(path, set_here):
                self._remove(name)
        # The kind comes first: it decides which of the weaker settings are kept.
        for path, value, source in sorted(steps, key=lambda step: step[0][-1] != "kind"):
            self._put(path, value, source)
        self.tree, mistakes = canonical(self.tree, self.origins)
        self.mistakes += mistakes

    def _in_population(self, path: Path, override: Override) -> Path:
        """The path with `traffic`, … moved into the only population; () and a mistake if there are more."""
        if path[0] not in TOP_OF_SINGLE:
            return path
        populations = self.tree.setdefault("populations", [{}])
        if isinstance(populations, list) and len(populations) == 1:
            self.origins.move(("populations", 0, path[0]), of=(path[0],))
            return ("populations", 0, *path)
        self.mistakes.append(
            Mistake(
                path, f"{override.source} sets it, but there are several populations; set it in one of them"
            )
        )
        return ()

    def _single(self, path: Path, value: Any) -> Iterator[tuple[Path, Any]]:
        """The settings in a value at a path: a mapping is split, a list is one setting."""
        setting = find(path)
        is_list = setting is not None and setting.many
        if setting is not None and not is_list:
            value = as_mapping(setting, value)
        if isinstance(value, Mapping) and value and not is_list:
            for key, each in value.items():
                yield from self._single((*path, str(key)), each)
        else:
            yield path, value

    def _same_header(self, path: Path, set_here: set[Path]) -> list[Path]:
        """The weaker headers with the name at this path; names are compared without case."""
        if len(path) < 2 or path[-2] != "headers":
            return []
        container = self._at(path[:-1])
        wanted = str(path[-1]).lower()
        names = [name for name in container if name.lower() == wanted] if isinstance(container, dict) else []
        return [same for name in names if (same := (*path[:-1], name)) not in set_here]

    def _put(self, path: Path, value: Any, source: str) -> None:
        container: Any = self.tree
        for index, part in enumerate(path[:-1]):
            if isinstance(part, int):
                if not isinstance(container, list) or part >= len(container):
                    self.mistakes.append(
                        Mistake(path, f"{source} sets it, but there is no {path[index - 1]}[{part}]")
                    )
                    return
                container = container[part]
            else:
                empty: list[Any] | dict[str, Any] = [{}] if isinstance(path[index + 1], int) else {}
                if not isinstance(container.get(part), type(empty)):
                    container[part] = empty
                container = container[part]
            if isinstance(part, int) and not isinstance(container, dict):
                return  # not a mapping, which the models report
        if path[-1] == "kind":
            self._change_kind(container, path, value)
        self._remove(path)
        container[path[-1]] = value
        self._sources[path] = source

    def _change_kind(self, container: dict[str, Any], path: Path, kind: Any) -> None:
        """Remove the settings that only the old kind had."""
        setting = find(path[:-1])
        if setting is None or kind == container.get("kind", setting.default_kind):
            return
        model = kinds(setting.models).get(str(kind))
        for key in [key for key in container if model is not None and key not in model.model_fields]:
            self._remove((*path[:-1], key))

    def _at(self, path: Path) -> Any:
        """The value at a path; None for none."""
        container: Any = self.tree
        try:
            for part in path:
                container = container[part]
        except (KeyError, IndexError, TypeError):
            return None
        return container

    def _remove(self, path: Path) -> None:
        container = self._at(path[:-1])
        if isinstance(container, dict):
            container.pop(path[-1], None)
        self.origins.forget(path)
        for known in [known for known in self._sources if known[: len(path)] == path]:
            del self._sources[known]


def leaves(tree: Any, at: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Every setting in a tree that is not a mapping; a list is one setting, except the populations."""
    entries: Iterable[tuple[str | int, Any]] | None = None
    if isinstance(tree, Mapping):
        entries = tree.items()
    elif isinstance(tree, (list, tuple)) and at == ("populations",):
        entries = enumerate(tree)
    if entries is None:
        yield at, tree
        return
    for key, value in entries:
        yield from leaves(value, (*at, key))


def _copied(value: Any) -> Any:
    """A deep copy of mappings and lists, so that the input stays unchanged."""
    if isinstance(value, Mapping):
        return {str(key): _copied(each) for key, each in value.items()}
    return [_copied(each) for each in value] if isinstance(value, (list, tuple)) else value
