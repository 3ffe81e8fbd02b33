"""Checks of a scenario beyond types: pure functions that say where a rule is violated.

Each yields findings: the path within the given value, and the problem. None quotes a header's value or a URL, which may
be secrets. Checks of files are in `disk`, those of thresholds in `verdict.expressions`.
"""

from __future__ import annotations

import ipaddress
import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final

from pydantic import AfterValidator, PlainSerializer, SecretStr

from squall.scenario.data import (
    TEMPLATED,
    columns,
    columns_of,
    is_made_value,
    other_placeholders,
    steps_in,
    variables_of,
    without_placeholders,
)
from squall.scenario.mistakes import Finding, Path, path_text, report
from squall.scenario.urls import Url, public_url, url_mistake
from squall.units import format_duration

if TYPE_CHECKING:
    from squall.scenario.exchange_base import ExchangeKind
    from squall.scenario.models import Load, Target
    from squall.scenario.traffic import Population, Traffic

CONNECTIONS_MAX: Final = 10_000_000
"""A higher level is a typing error."""

EXPONENTIAL_START: Final = 10
"""The default start of an exponential ramp."""

ENVELOPE_SIZES: Final[dict[str, int]] = {"binary": 48, "text": 64}
"""The smallest message with an envelope, by format; bytes."""

_AGREEMENT = 0.01  # people round: a duration and a doubling time may differ by this share
_TOKEN = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]{1,256}")  # RFC 9110, 5.6.2
_FIGURE = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,63}")
_HANDSHAKE_HEADERS = frozenset(
    (
        "upgrade",
        "connection",
        "sec-websocket-key",
        "sec-websocket-version",
        "sec-websocket-accept",
        "sec-websocket-extensions",
        "content-length",
        "transfer-encoding",
    )
)


def checked(check: Callable[[Any], Iterable[Finding]]) -> AfterValidator:
    """For a field's type: reports all that a check finds in the value."""

    def validate(value: Any) -> Any:
        report(check(value))
        return value

    return AfterValidator(validate)


def entry_points(urls: Sequence[str]) -> Iterator[Finding]:
    """Each must be a valid WebSocket URL."""
    for index, url in enumerate(urls):
        if (mistake := _no_placeholder(url) or url_mistake(url)) is not None:
            yield (index,), mistake


def headers(given: Mapping[str, SecretStr]) -> Iterator[Finding]:
    """Names and values must be valid in a request, unique, and different from those of the handshake."""
    seen: set[str] = set()
    for name, secret in given.items():
        value = secret.get_secret_value()
        low = name.lower()
        if not is_token(name):
            yield (path_text((name,)),), "is not a valid header name: use letters, digits and -"
            continue
        elif low == "sec-websocket-protocol":
            yield (name,), "is set by target.subprotocols"
        elif low in _HANDSHAKE_HEADERS:
            yield (name,), "belongs to the handshake, which sets it itself"
        elif low in seen:
            yield (name,), "is given twice; case makes no difference in header names"
        if "\r" in value or "\n" in value:
            yield (name,), "its value has a line break"
        elif not (value.isascii() and value.replace("\t", " ").isprintable()):
            yield (name,), "its value has characters other than printable ASCII"
        elif (mistake := _no_placeholder(value)) is not None:
            yield (name,), mistake
        seen.add(low)


def is_token(name: str) -> bool:
    """Whether this is a valid name of a header or of a sub-protocol."""
    return _TOKEN.fullmatch(name) is not None


def subprotocols(names: Sequence[str]) -> Iterator[Finding]:
    """Each must be a token once its placeholders are filled, and unique (RFC 6455, 4.1)."""
    for index, name in enumerate(names):
        if (mistake := _no_placeholder(name)) is not None:
            yield (index,), mistake
        elif not is_token(without_placeholders(name)):
            yield (index,), "is not a valid sub-protocol: use letters, digits and .-_"
        elif name in names[:index]:
            yield (index,), "is offered twice"


def _no_placeholder(text: str) -> str | None:
    """The replacement for a placeholder in another tool's syntax that would be sent as text; None without any."""
    for written, name, becomes in other_placeholders(text):
        if not becomes:
            right = "{column}, with the values in a data file" if is_made_value(name) else f"{{{name}}}"
            return f"{written} is not a placeholder: write {right}"
    return None


def source_addresses(addresses: Sequence[str]) -> Iterator[Finding]:
    """Each an IP address, listed once."""
    for index, address in enumerate(addresses):
        try:
            ipaddress.ip_address(address)
        except ValueError:
            yield (index,), "is not an IP address"
        else:
            if address in addresses[:index]:
                yield (index,), "is listed twice"


def scraped_metrics(metrics: Mapping[str, str], parse: Callable[[str], object]) -> Iterator[Finding]:
    """Each figure needs a name that is valid in a report, and a valid expression."""
    for name, text in metrics.items():
        if _FIGURE.fullmatch(name) is None:
            yield (path_text((name,)),), "is not a valid name: use letters, digits and _"
            continue
        try:
            parse(text)
        except ValueError as error:
            yield (name,), str(error)


def sent(traffic: Traffic, exchange: ExchangeKind, *, whole: bool) -> Iterator[Finding]:
    """Traffic must suit what its exchange sends; `whole`: all of its settings are known, not only the sizes."""
    if exchange.enveloped:
        smallest = ENVELOPE_SIZES[traffic.format]
        for index, payload in enumerate(traffic.payload):
            if payload.size < smallest:
                message = (
                    f"{payload.size} bytes; a {traffic.format} message has at least {smallest}, its envelope"
                )
                yield ("payload", index, "size"), message
    if whole and exchange.runs_users:
        for name in sorted(traffic.model_fields_set - {"rate", "types", "during_ramp", "ping_interval"}):
            yield (name,), "has no use here: the users decide what they send, and when"
        if "rate" in traffic.model_fields_set and any(steps_in(exchange)):
            yield ("rate",), "has no use here: give a step `every`"
    elif whole and exchange.sends and not exchange.enveloped:
        for name in sorted({"payload", "format"} & traffic.model_fields_set):
            yield (name,), "has no use here: exchange.send defines the message"
    if whole and exchange.sends and traffic.pattern == "sequential" and not exchange.answers_sender:
        yield ("pattern",), "waits for a reply to each message, and in this exchange the sender gets none"


def ramp(shape: Any, *, before: int, to: int) -> Iterator[Finding]:
    """A shape must lead from the level `before` to the level `to` without contradictions."""
    if shape.kind == "sequence":
        level = before
        for index, part in enumerate(shape.parts):
            for path, message in ramp(part.ramp, before=level, to=part.to):
                yield ("parts", index, "ramp", *path), message
            level = part.to
        if level != to:
            last = len(shape.parts) - 1
            yield (
                ("parts", last, "to"),
                f"the last part leads to {level:,} connections, but the level is to be {to:,}",
            )
        return
    start_set = "start" in shape.model_fields_set and shape.start is not None
    if before > 0 and start_set and shape.start != before:
        yield ("start",), f"it begins at the {before:,} connections held then; leave start out"
    elif before == 0 and start_set and shape.start > to:
        yield ("start",), f"{shape.start:,} is above the {to:,} connections it leads to"
    elif shape.kind == "exponential":
        yield from _doubling(shape, start=before or shape.start, to=to)
    elif shape.kind == "adaptive" and shape.shape == "exponential" and to > 0:
        yield from _doubling(shape, start=before or shape.start or min(EXPONENTIAL_START, to), to=to)


def _doubling(shape: Any, *, start: int, to: int) -> Iterator[Finding]:
    """If both are given, the duration must match the doubling time."""
    if shape.duration is None or shape.double_every is None:
        return
    doublings = math.log2(start) + 1 if to == 0 else abs(math.log2(to / start))
    follows_s = shape.double_every * doublings
    if abs(shape.duration - follows_s) > _AGREEMENT * max(shape.duration, follows_s):
        yield (
            ("duration",),
            f"contradicts double_every, from which {format_duration(follows_s)} follows; give one of them",
        )


def arrivals(load: Load, populations: Sequence[Population]) -> Iterator[Finding]:
    """If new sessions arrive at a rate, each must end; the number of connections follows from that."""
    if "connections" in load.model_fields_set:
        yield (), "load.arrivals is given, from which the connections follow; leave load.connections out"
    for index, each in enumerate(populations):
        if each.sessions.length is None:
            yield (index, "sessions", "length"), "is missing: with load.arrivals each session ends by itself"
        if each.sessions.think_time.mean > 0:
            yield (index, "sessions", "think_time"), "has no use: with load.arrivals no session returns"


_OF_PATTERNS: Final = {
    "rate": ("steady",),
    "arrival": ("steady", "burst"),
    "burst_size": ("burst",),
    "burst_every": ("burst",),
    "reply_timeout": ("sequential",),
}
"""Settings for when messages are due, each with the patterns that support it."""


def rates(traffic: Traffic) -> Iterator[Finding]:
    """The rate of messages is set once: by the pattern's own settings, or by rate, or by type."""
    for name, patterns in _OF_PATTERNS.items():
        if name in traffic.model_fields_set and traffic.pattern not in patterns:
            yield (name,), f"has no use with pattern {traffic.pattern}, only with {' or '.join(patterns)}"
    rated = [each.rate is not None for each in traffic.types]
    if not any(rated):
        return
    if traffic.pattern != "steady":
        yield ("types",), f"have rates, which have no use with pattern {traffic.pattern}"
    elif "rate" in traffic.model_fields_set:
        yield ("rate",), "is given, and the types have rates of their own; give one of them"
    for index, each in enumerate(traffic.types):
        if each.rate is None:
            yield ("types", index, "rate"), "is missing: another type has one"
        elif "weight" in each.model_fields_set:
            yield ("types", index, "weight"), "is given together with a rate; give one of them"


def repeated_names(items: Any, *, default: str) -> Iterator[tuple[int, str]]:
    """Position and name of each item that repeats an earlier name; for raw or validated items."""
    seen: set[str] = set()
    for index, item in enumerate(items if isinstance(items, (list, tuple)) else ()):
        name = item.get("name", default) if isinstance(item, Mapping) else getattr(item, "name", None)
        if isinstance(name, str):
            if name in seen:
                yield index, name
            seen.add(name)


def columns_of_target(target: Target) -> set[str]:
    """The columns that the target uses from the data of each population."""
    values = [value.get_secret_value() for value in target.headers.values()]
    return set().union(*(columns(each, strict=True) for each in (*values, *target.url, *target.subprotocols)))


def templates(population: Population) -> Iterator[tuple[Path, set[str]]]:
    """Where a population has message templates or conditions with data, and their columns."""
    holders: list[tuple[Path, Any]] = [(("exchange",), population.exchange)]
    holders += [(("opening", index), step) for index, step in enumerate(population.opening)]
    holders += steps_in(population.exchange, ("exchange",))
    for path, holder in holders:
        for name in TEMPLATED:
            named = columns_of(_plain(getattr(holder, name, None)))
            yield (*path, name), named - population.exchange.fills


def opening(steps: Sequence[Any], exchange: ExchangeKind | None) -> Iterator[Finding]:
    """An opening has only the data, and no values of the steps that follow it."""
    for index, step in enumerate(steps):
        used = columns_of([_plain(getattr(step, name, None)) for name in TEMPLATED])
        for name in sorted(used & variables_of(exchange)):
            yield (index,), f"{{{name}}} is a value of the steps; move this step to exchange.steps"


def _plain(value: Any) -> Any:
    """A template unchanged; for conditions, the values to compare with."""
    return [each.equals for each in value] if isinstance(value, tuple) else value


def without_data(given: Mapping[str, SecretStr], fills: frozenset[str]) -> Iterator[Finding]:
    """Headers that name a column without data, unless the exchange fills it in."""
    for name, value in given.items():
        if names := columns(value.get_secret_value(), strict=True) - fills:
            yield (name,), f"{columns_in_words(names)}, but the population has no data"


def columns_in_words(names: set[str]) -> str:
    """ "{token} names a column", for one name or more."""
    listed = ", ".join(f"{{{name}}}" for name in sorted(names))
    return f"{listed} {'names a column' if len(names) == 1 else 'name columns'}"


def variables_hint(names: set[str]) -> str:
    """Advice for names that look like environment variables, which other tools fill in."""
    if not any(name.isupper() for name in names):
        return ""
    return "; a variable of the environment sets a whole setting, as SQUALL_TARGET__HEADERS__AUTHORIZATION"


PublicUrl = Annotated[str, AfterValidator(Url), PlainSerializer(public_url, when_used="json-unless-none")]
"""A URL of which only the public parts are written down."""

Headers = Annotated[dict[str, SecretStr], checked(headers)]
"""Headers of a request, kept secret."""
