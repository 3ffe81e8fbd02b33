"""What is monitored besides the connections: machines, alerts and stability checks. Frozen models.

The generator and the host are always watched, and are not listed here. A source is one of four: a process, a listener
on a local port, a Prometheus endpoint, or a command that prints figures. An endpoint's URL and headers and a command
may contain secrets: they are masked.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import count
from typing import Annotated, Final, Self

from pydantic import (
    Field,
    SecretStr,
    field_validator,
    model_validator,
)

from squall.scenario import checks
from squall.scenario.base import NAME, Model
from squall.scenario.checks import Headers, PublicUrl, checked
from squall.scenario.mistakes import Finding, report
from squall.scenario.quantities import Duration, Share
from squall.scenario.urls import http_url_mistake

TARGET: Final = "target"
"""The default name of the target's source."""

OWN_SOURCES: Final = ("generator", "host")
"""What squall always watches."""

DEFAULT_METRICS: Final = {
    "cpu_cores": "rate(process_cpu_seconds_total)",
    "memory_bytes": "process_resident_memory_bytes",
    "descriptors": "process_open_fds",
}
"""The default metrics of an endpoint: those of the client libraries."""

_KINDS: Final = ("pid", "port", "prometheus", "command")


class WatchedSource(Model):
    """The target, or one of its nodes, watched in exactly one of the four ways."""

    name: str | None = Field(None, pattern=NAME)
    """name of the source; by default `target`"""
    pid: int | None = Field(None, ge=1)
    """a process of this machine, its children included"""
    port: int | None = Field(None, ge=1, le=65535)
    """the process that listens on this port of this machine, children included"""
    prometheus: PublicUrl | None = None
    """a page in Prometheus' text format, by its http:// or https:// URL"""
    headers: Headers = Field(default_factory=dict)
    """sent to the Prometheus endpoint; kept secret"""
    metrics: Annotated[
        dict[str, str], checked(lambda metrics: checks.scraped_metrics(metrics, parse_expression))
    ] = Field(default_factory=dict)
    """of the Prometheus endpoint: figure → series, `rate(series)`, `series / 100`"""
    command: SecretStr | None = Field(None, min_length=1)
    """a shell command that prints lines of JSON; kept secret"""

    @field_validator("prometheus")
    @classmethod
    def _is_a_page(cls, url: str | None) -> str | None:
        if url is not None and (mistake := http_url_mistake(url)) is not None:
            raise ValueError(mistake)
        return url

    @model_validator(mode="after")
    def _is_one_way(self) -> Self:
        given = [kind for kind in _KINDS if getattr(self, kind) is not None]
        if len(given) != 1:
            named = " and ".join(given) or "none"
            raise ValueError(f"takes one of pid, port, prometheus and command; {named} is given")
        for key in ("headers", "metrics"):
            if getattr(self, key) and self.prometheus is None:
                raise ValueError(f"{key} are for a Prometheus endpoint, and none is given")
        return self


class Watch(Model):
    """Monitoring of resources. The generator and the host are always watched."""

    interval: Duration = Field(5.0, ge=0.1, le=3600)
    """time between samples; each source is also sampled at the end of each phase; seconds"""
    timeout: Duration = Field(2.0, gt=0, le=60)
    """timeout for one sample; seconds"""
    target: tuple[WatchedSource, ...] = Field((), max_length=32)
    """the sources; several for the nodes of a cluster. None: not measured"""

    @field_validator("target")
    @classmethod
    def _have_names_of_their_own(cls, target: tuple[WatchedSource, ...]) -> tuple[WatchedSource, ...]:
        findings: list[Finding] = []
        seen: set[str] = set()
        for index, source in enumerate(target):
            if source.name in OWN_SOURCES:
                findings.append(((index, "name"), f"{source.name} is what squall calls a source of its own"))
            elif source.name is not None and source.name in seen:
                findings.append(((index, "name"), f"two sources are called {source.name}"))
            seen.add(source.name or "")
        report(findings)
        return target


def source_names(watch: Watch) -> tuple[str, ...]:
    """The name of each source: as set, else `target`, `target-2`, …"""
    taken = {source.name for source in watch.target}
    free = (name for name in _default_names() if name not in taken)
    return tuple(source.name or next(free) for source in watch.target)


def provides(watch: Watch, figure: str) -> bool:
    """Whether a source provides a figure: a process or port always, an endpoint if it is listed."""
    return any(
        source.pid is not None or source.port is not None or figure in source.metrics
        for source in watch.target
    )


def _default_names() -> Iterator[str]:
    yield TARGET
    yield from (f"{TARGET}-{number}" for number in count(2))


class AlertBounds(Model):
    """The value above which each alert is raised; null switches it off."""

    connection_latency: Duration | None = Field(0.1, gt=0)
    """mean connect_time, or mean response_time, of an interval; seconds"""
    memory_usage: Share | None = Field(0.85, gt=0, le=1)
    """the target's resident memory, as a share of what it may use"""
    cpu_usage: Share | None = Field(0.80, gt=0, le=1)
    """the target's CPU time, as a share of the cores it may use"""
    connection_drop_rate: Share | None = Field(0.01, ge=0, le=1)
    """drops of an interval, as a share of the connections there were in it"""


class Monitoring(Model):
    """Alerts: raised and cleared during a run. They are shown and recorded, and are not part of the verdict."""

    interval: Duration = Field(5.0, ge=1, le=3600)
    """how often the alerts are evaluated; seconds"""
    alerts: AlertBounds = AlertBounds()
    """the bounds of the alerts"""


class Tolerances(Model):
    """The tolerances of a stability check; above one of them the check fails."""

    connection_drops: Share = Field(0.005, ge=0, le=1)
    """drops during one check, as a share of the connections held at its start"""
    latency_spikes: Share = Field(0.02, ge=0, le=1)
    """share of those connections with a response above `spike`"""
    message_delivery_failures: Share = Field(0.001, ge=0, le=1)
    """share of the messages due and sent in it that never came, or too late"""


class Stability(Model):
    """The checks of a held level; the threshold set `readiness` requires that none fails."""

    check_interval: Duration = Field(30.0, ge=1, le=3600)
    """time covered by one check; seconds"""
    spike: Duration = Field(0.5, gt=0)
    """a response time above this counts as a latency spike of its connection; seconds"""
    tolerances: Tolerances = Tolerances()
    """the limits of each check"""


_NUMBER: Final = re.compile(r"[0-9]+(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?")
_SERIES: Final = re.compile(r"([A-Za-z_:][A-Za-z0-9_:]*)\s*(?:\{([^{}]*)\})?")
_LABEL: Final = re.compile(r'\s*([A-Za-z_][A-Za-z0-9_]*)\s*=\s*"([^"\\]*)"\s*(,|$)')
_RATE: Final = re.compile(r"rate\s*\((.*)\)", re.DOTALL)
_OPERATOR: Final = re.compile(r'([*/])(?=(?:[^"]*"[^"]*")*[^"]*$)')


@dataclass(frozen=True, slots=True)
class Series:
    """The lines of one name with all of `labels`; `rate`: the growth of their sum per second."""

    name: str
    labels: frozenset[tuple[str, str]] = frozenset()
    rate: bool = False


@dataclass(frozen=True, slots=True)
class Expression:
    """A term, and the factors (`*`) or divisors (`/`) after it, from left to right."""

    first: Series | float
    rest: tuple[tuple[str, Series | float], ...] = ()

    def series(self) -> Iterator[Series]:
        """Every series in it."""
        return (term for term in (self.first, *(term for _, term in self.rest)) if isinstance(term, Series))

    def value(self, read: Callable[[Series], float | None]) -> float | None:
        """Its value; None if a series has no value, or for a division by zero."""
        result = self.first if isinstance(self.first, float) else read(self.first)
        for operator, term in self.rest:
            other = term if isinstance(term, float) else read(term)
            if result is None or other is None or (operator == "/" and other == 0):
                return None
            result = result * other if operator == "*" else result / other
        return result


def parse_expression(text: str) -> Expression:
    """Read one.

    Raises:
        ValueError: it is invalid; the message does not quote it.
    """
    first, *rest = _OPERATOR.split(text)
    expression = Expression(
        _term(first), tuple((sign, _term(term)) for sign, term in zip(rest[::2], rest[1::2], strict=True))
    )
    if not any(True for _ in expression.series()):
        raise ValueError("names no series")
    return expression


def _term(text: str) -> Series | float:
    text = text.strip()
    if _NUMBER.fullmatch(text):
        return float(text)
    rate = _RATE.fullmatch(text)
    match = _SERIES.fullmatch(rate[1].strip() if rate else text)
    if match is None:
        raise ValueError(
            'is not a series; write name, name{label="value"} or rate(name), and * or / a number'
        )
    return Series(match[1], frozenset(_labels(match[2] or "")), rate=rate is not None)


def _labels(text: str) -> Iterator[tuple[str, str]]:
    position = 0
    while position < len(text.rstrip()):
        match = _LABEL.match(text, position)
        if match is None:
            raise ValueError('has labels that are not written name="value"')
        yield match[1], match[2]
        position = match.end()
