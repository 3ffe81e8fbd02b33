"""Masks a scenario's secrets in texts that are kept or shown, such as the output of workers.

Secrets are the values of headers, the user and the query values of URLs, tokens among the sub-protocols, whole
commands, and in messages the values of keys that suggest a secret (password, token, …). Where a data file fills in one
of these, or a part of a URL's path, the values of that column are secret, too. A text shorter than `LENGTH_MIN` is not
masked: it occurs everywhere, and masking it there would reveal it. Pure, except for reading the data files.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from itertools import chain
from typing import Any
from urllib.parse import quote, unquote, urlsplit

from squall.errors import ScenarioError
from squall.scenario.cluster import command_secrets
from squall.scenario.codec import SECRET_NAME, public_subprotocols
from squall.scenario.data import WRITTEN_OUT, basic_authorization, columns, columns_of, read_rows, steps_in
from squall.scenario.models import Population, Scenario
from squall.scenario.urls import MASK

LENGTH_MIN = 4

_ONLY_PLACEHOLDER = re.compile(r"[$%#]?\{+[\w .-]+\}+")
"""`{token}`, also in the syntax of other tools: its value is secret, its name is not."""

_SCHEMES = frozenset({"bearer", "basic", "digest", "token"})
"""Words before the secret in a header that are not secret themselves."""

_WITHHELD = f"{MASK} (not shown: it may quote a data file, and that cannot be read any more)"


def masker(scenario: Scenario, *, with_rows: bool = False) -> Callable[[str], str]:
    """A function that masks every secret of the scenario in a text.

    Args:
        with_rows: includes those in the data files. They are read for the first text, and kept: for texts that are
            rare, and may quote what a session sent. A million rows take a second or two.
    """
    fixed = frozenset(_forms(_secrets(scenario)))

    @cache
    def secrets() -> frozenset[str]:
        return fixed.union(_forms(_secrets_of_rows(scenario))) if with_rows else fixed

    def mask(text: str) -> str:
        try:
            return _masked(text, secrets()) if text else ""
        except ScenarioError:
            return _WITHHELD

    return mask


def _masked(text: str, secrets: frozenset[str]) -> str:
    """The text with each run of characters that belong to a secret masked as one: secrets may overlap."""
    lengths = sorted({len(secret) for secret in secrets}, reverse=True)
    shown: list[str] = []
    at = hidden_to = 0
    for index in range(len(text)):
        longest = next((length for length in lengths if text[index : index + length] in secrets), 0)
        if not longest:
            continue
        if index >= hidden_to:
            shown += (text[at:index], MASK)
        at = hidden_to = max(hidden_to, index + longest)
    return "".join((*shown, text[at:]))


def _forms(secrets: Iterable[str]) -> Iterator[str]:
    """Each secret as written and as decoded; without those that are too short, or only name a scheme."""
    for secret in secrets:
        for form in (secret, unquote(secret)):
            if len(form) < LENGTH_MIN or form.lower() in _SCHEMES or _ONLY_PLACEHOLDER.fullmatch(form):
                continue
            yield form


def _secrets(scenario: Scenario) -> list[str]:
    """The secrets in the scenario itself."""
    sources = scenario.watch.target
    headers = [
        scenario.target.headers,
        *(population.headers for population in scenario.populations),
        *(source.headers for source in sources),
    ]
    values = [value.get_secret_value() for each in headers for value in each.values()]
    secrets = [part for value in values for part in (value, *value.split())]
    secrets += [source.command.get_secret_value() for source in sources if source.command is not None]
    if scenario.cluster is not None:
        secrets += command_secrets(scenario.cluster)
    pages = [source.prometheus for source in sources if source.prometheus is not None]
    for url in (*scenario.target.url, *pages):
        parts = urlsplit(url)
        user = parts.netloc.rpartition("@")[0]
        if user and not columns(user):
            secrets += [*user.split(":", 1), basic_authorization(user, {}).split()[1]]
        # A parameter without "=" may be the secret itself.
        secrets += [
            parameter.partition("=")[2] if "=" in parameter else parameter
            for parameter in parts.query.split("&")
        ]
    offered = scenario.target.subprotocols
    secrets += [
        name for name, shown in zip(offered, public_subprotocols(offered), strict=True) if shown == MASK
    ]
    for population in scenario.populations:
        for template in _written_out(population):
            secrets += (value for value in _secrets_in(template) if not columns_of(value))
    return secrets


def _secrets_of_rows(scenario: Scenario) -> Iterator[str]:
    """The values from data files that are used as secrets. Raises `ScenarioError` if a file cannot be read."""
    templates = [*scenario.target.url, *scenario.target.subprotocols]
    for population in scenario.populations:
        if population.data is None:
            continue
        headers = chain(scenario.target.headers.values(), population.headers.values())
        all_templates = [*templates, *(value.get_secret_value() for value in headers)]
        all_templates += chain.from_iterable(map(_secrets_in, _written_out(population)))
        if not any("{" in template for template in all_templates):
            continue
        rows = read_rows(population.data.file)
        named = {name for template in all_templates for name in columns(template, rows.names)}
        wanted = [name for name in rows.names if name in named]
        for index in range(len(rows)):
            row = rows.row_for(index)
            for value in map(row.__getitem__, wanted):
                yield from (value, quote(value, safe=""), *value.split())


def _written_out(population: Population) -> Iterator[Any]:
    """The templates of what a population's sessions send."""
    yield from (getattr(population.exchange, name, None) for name in WRITTEN_OUT)
    yield from (step.send for step in population.opening)
    yield from (step.send for _, step in steps_in(population.exchange))


def _secrets_in(template: Any, key: str = "") -> Iterator[str]:
    """The values in a template whose keys suggest a secret."""
    if isinstance(template, Mapping):
        for name, value in template.items():
            yield from _secrets_in(value, name)
    elif isinstance(template, (list, tuple)):
        for value in template:
            yield from _secrets_in(value, key)
    elif isinstance(template, str) and SECRET_NAME.search(key):
        yield template
