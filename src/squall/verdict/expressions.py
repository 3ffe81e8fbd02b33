"""Parses thresholds such as `ws_response_time: p(95)<200`: a metric with tags, and a bound on it.

ms      200, 200ms, 0.2s          bytes    512MiB
share   0.01, 1%                  others   10000, 10k; a rate per second also 100/s
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, get_args

from squall.errors import ScenarioError
from squall.metrics.catalogue import CATALOGUE
from squall.metrics.metric import Kind, Metric
from squall.metrics.totals import Selection
from squall.record.failures import Blame, Step
from squall.scenario.mistakes import did_you_mean
from squall.scenario.models import Scenario, Threshold
from squall.scenario.monitoring import source_names
from squall.statistics.phases import phase_names
from squall.units import Spelled, parse_duration_s, parse_number, parse_share, parse_size, read_float

OPERATOR: Final = r"(===|==|!=|<=|>=|=<|=>|<|>|≤|≥)"
LIMIT: Final = r"(-?[0-9.](?:[^<>=]*[^<>=\s])?)"

_NUMBER: Final = re.compile(r"-?(?:[0-9]+(?:\.[0-9]+)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?")
_UNIT: Final = re.compile(r"[^\W\d_]")
_READERS: Final[dict[str, Callable[[object], float]]] = {
    "ms": lambda text: parse_duration_s(text) * 1000 if _UNIT.search(str(text)) else parse_number(text),
    "bytes": parse_size,
    "share": parse_share,
}


def read_operator(sign: str) -> str:
    """One of < <= > >= == !=, from any of the forms of it."""
    return {"===": "==", "≤": "<=", "=<": "<=", "≥": ">=", "=>": ">="}.get(sign, sign)


def read_limit(text: str, unit: str, *, part: bool = False) -> float:
    """Parse a limit, in the metric's unit; `part`: the figure cannot be above 1.

    Raises:
        ScenarioError: it is invalid, ambiguous, or a limit that no figure can cross.
    """
    try:
        limit = read_float(text) if _NUMBER.fullmatch(text) else _READERS.get(unit, _number_of(unit))(text)
        if isinstance(limit, Spelled):
            limit = parse_number(limit)
    except ValueError as error:
        raise ScenarioError(str(error)) from None
    if not math.isfinite(limit):
        raise ScenarioError(f"{text} is infinite: nothing could cross it")
    if part and limit > 1:
        likely = "" if "%" in text else f": write {limit:g}% or {limit / 100:g}"
        raise ScenarioError(f"{text} is above {'100%' if '%' in text else '1'}, which is all{likely}")
    return limit


def _number_of(unit: str) -> Callable[[object], float]:
    def read(text: object) -> float:
        try:
            return parse_number(text)
        except ValueError:
            raise ValueError(f'"{text}" is not a number of {unit}') from None

    return read


_OURS: Final = re.compile(r"(?:ws|data|target|generator|host)_", re.IGNORECASE)
_THEIRS: Final = (
    ("tls", "ws_connect_tls"),
    ("req_connecting", "ws_connect_tcp"),
    ("blocked|connect", "ws_connecting"),
    ("dropped_iterations", "ws_msgs_not_sent"),
    ("iteration_duration|session_length", "ws_session_duration"),
    ("fail|error_rate", "ws_connect_failed"),
    ("error", "ws_errors"),
    (r"response|duration|latency|waiting|percentile|(?:^|_)(?:p\d+|mean|median|avg)$", "ws_response_time"),
    ("checks|success", "ws_delivery_success"),
    ("rps|rate|per_?sec|/s|throughput", "ws_system_throughput"),
    ("received", "ws_msgs_received"),
    ("vus|user", "ws_connections"),
    ("reqs|request|message|iterations", "ws_msgs_sent"),
    ("cpu", "target_cpu_share"),
    ("memory", "target_memory_share"),
)
"""Parts of the metric names of other tools, and the matching metric; the first match counts."""


def guess(name: str, others: Iterable[str] = ()) -> str:
    """`; did you mean "ws_response_time"?` if there is a similar name, also among `others`; else nothing."""
    close = did_you_mean(name, (*CATALOGUE, *others))
    if _OURS.match(name) or (close and not re.match("(?i)http|grpc|iteration|checks$|latency$", name)):
        return close
    plain = re.sub(r"[\s.]+", "_", re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name)).lower()
    likely = [] if plain in ("latency", "checks") else [each for each in CATALOGUE if f"_{plain}" in each]
    likely += [ours for theirs, ours in _THEIRS if re.search(theirs, plain)]
    return f'; did you mean "{likely[0]}"?' if likely else close


_AGGREGATIONS: Final[dict[Kind, tuple[str, ...]]] = {
    "trend": ("avg", "med", "min", "max", "p(N)"),
    "counter": ("count", "rate"),
    "rate": ("rate",),
    "gauge": ("value", "avg", "min", "max"),
    "mean": ("avg",),
}
_METRIC: Final = re.compile(r"\s*([A-Za-z_][A-Za-z0-9_]*)\s*(?:\{(.*)\})?\s*", re.DOTALL)
_TAG: Final = re.compile(r'\s*([A-Za-z_]+)\s*:\s*("[^"]*"|[^,{}"]*?)\s*(,|$)')
_THRESHOLD: Final = re.compile(
    rf"\s*([A-Za-z]+|[pP]\s*\(\s*([0-9.]+)\s*\)|[pP]([0-9.]+))\s*{OPERATOR}\s*{LIMIT}\s*"
)
_SAME: Final = {"mean": "avg", "average": "avg", "median": "med"}
_PER_SECOND: Final = re.compile(r"\s*/\s*s(?:ec)?$")


@dataclass(frozen=True, slots=True, kw_only=True)
class Bound:
    """A parsed bound. `share` is that of `p(N)`; `limit` is in the metric's unit."""

    metric: Metric
    selection: Selection
    aggregation: str
    share: float | None
    operator: str
    limit: float
    metric_text: str
    threshold_text: str


def parse(metric: str, threshold: str) -> Bound:
    """Parse a metric with its tags, and a bound on it.

    Raises:
        ScenarioError: one of them is invalid; the message suggests the nearest known name.
    """
    parsed_metric, selection = _parse_metric(metric)
    match = _THRESHOLD.fullmatch(threshold)
    if match is None:
        several = "; put several in a list" if len(re.findall(OPERATOR, threshold)) > 1 else ""
        raise ScenarioError(
            f"{threshold!r} is not a valid bound; write one like {_example(parsed_metric)}{several}"
        )
    aggregation, share = _parse_aggregation(parsed_metric, match[1], match[2] or match[3])
    return Bound(
        metric=parsed_metric,
        selection=selection,
        aggregation=aggregation,
        share=share,
        operator=read_operator(match[4]),
        limit=_parse_limit(parsed_metric, aggregation, match[5], threshold),
        metric_text=metric.strip(),
        threshold_text=threshold.strip(),
    )


def problems(
    thresholds: Iterable[Threshold], scenario: Scenario | None = None, *, phases: Sequence[str] | None = None
) -> list[str]:
    """All problems of thresholds, a line each; `phases` are those of the run, if they differ from the scenario's."""
    mistakes = []
    known = {} if scenario is None else _known_values(scenario, phases)
    before = None
    for threshold in thresholds:
        cut, before = _cut_by_comma(before, threshold), threshold
        try:
            bound = parse(threshold.metric, threshold.threshold)
        except ScenarioError as error:
            mistakes.append(f"{threshold.metric}: {cut or error.message}")
            continue
        mistakes += [f"{threshold.metric}: {problem}" for problem in _unknown_values(bound.selection, known)]
    return mistakes


def _cut_by_comma(before: Threshold | None, threshold: Threshold) -> str:
    """The message for `[p(99)<1,500]`, a list of two in YAML; empty if the threshold is not the end of a number."""
    if before is None or before.metric != threshold.metric or not _NUMBER.fullmatch(threshold.threshold):
        return ""
    return (
        f"{threshold.threshold!r} is not a valid bound: in a list, the comma before it ends {before.threshold!r}; "
        "write the number without a comma"
    )


def _parse_metric(text: str) -> tuple[Metric, Selection]:
    match = _METRIC.fullmatch(text)
    if match is None:
        likely = guess(text) or "; write one like ws_response_time{phase:hold}"
        raise ScenarioError(f"{text!r} is no metric{likely}")
    name, tags = match.groups()
    if name not in CATALOGUE:
        raise ScenarioError(f'there is no metric "{name}"{guess(name)}')
    metric = CATALOGUE[name]
    selection = Selection() if tags is None else _parse_tags(metric, tags)
    if metric.needs and getattr(selection, metric.needs) is None:
        raise ScenarioError(f"{name} needs its {metric.needs}: {name}{{{metric.needs}:NAME}}")
    return metric, selection


def _parse_tags(metric: Metric, text: str) -> Selection:
    values: dict[str, str] = {}
    position = 0
    while position < len(text) or not values:
        match = _TAG.match(text, position)
        if match is None or not match[2] or (match[3] == "," and match.end() == len(text)):
            raise ScenarioError(
                f"{{{text}}} are not valid tags; write them like {{phase:hold,type:critical}}"
            )
        tag = match[1]
        if tag not in metric.tags:
            listed = ", ".join(metric.tags)
            guess = did_you_mean(tag, metric.tags)
            raise ScenarioError(f'{metric.name} has no tag "{tag}"{guess or f"; it has {listed}"}')
        if tag in values:
            raise ScenarioError(f'the tag "{tag}" is given twice')
        values[tag] = match[2].strip('"')
        position = match.end()
    code = values.pop("code", None)
    if code is not None and not code.isdecimal():
        raise ScenarioError(f'a close code is a number, and "{code}" is none')
    picked = Selection(code=None if code is None else int(code))
    return replace(picked, **values)  # type: ignore[arg-type]  # the tags left are all text


def _parse_aggregation(metric: Metric, text: str, share: str | None) -> tuple[str, float | None]:
    known = _AGGREGATIONS[metric.kind]
    if share is None:
        text = _SAME.get(text.lower(), text.lower())
        if text in known:
            return text, None
        raise ScenarioError(
            f'{metric.name} is a {metric.kind} and has no "{text}"{did_you_mean(text, known)}; '
            f"it has {', '.join(known)}"
        )
    if "p(N)" not in known:
        raise ScenarioError(
            f"{metric.name} is a {metric.kind} and has no percentiles; it has {', '.join(known)}"
        )
    try:
        percent = float(share)
    except ValueError:
        percent = math.nan
    if not 0 <= percent <= 100:
        raise ScenarioError(f"p({share}): a percentile is a number from 0 to 100")
    if 0.5 <= percent < 1:  # the share of it, as in quantile(0.95)
        raise ScenarioError(f"p({share}) is below nearly every value; write p({percent * 100:g})")
    return "p(N)", percent / 100


def _parse_limit(metric: Metric, aggregation: str, text: str, threshold: str) -> float:
    per_second = (metric.kind == "counter" and aggregation == "rate") or metric.unit == "messages a second"
    if per_second and "%" in text:
        raise ScenarioError(
            f"{threshold!r} is not a valid bound: the rate of {metric.name} is per second, not a share"
        )
    try:
        limit = _PER_SECOND.sub("", text) if per_second else text
        part = metric.kind == "rate" and metric.unit == "share"
        return read_limit(limit, metric.unit, part=part)
    except ScenarioError as error:
        raise ScenarioError(f"{threshold!r} is not a valid bound: {error.message}") from None


def _known_values(scenario: Scenario, phases: Sequence[str] | None) -> Mapping[str, tuple[str, ...]]:
    types = {kind.name: None for population in scenario.populations for kind in population.traffic.types}
    return {
        "population": tuple(population.name for population in scenario.populations),
        # Users name their messages during the run.
        **({} if any(each.exchange.runs_users for each in scenario.populations) else {"type": tuple(types)}),
        "phase": phase_names(scenario) if phases is None else tuple(phases),
        "step": get_args(Step),
        "blame": get_args(Blame),
        "source": source_names(scenario.watch),
    }


def _unknown_values(selection: Selection, known: Mapping[str, tuple[str, ...]]) -> list[str]:
    """Tag values that cannot occur. Nodes and kinds of errors are known only once they have occurred."""
    mistakes = []
    for tag, names in known.items():
        value = getattr(selection, tag)
        if value is not None and value not in names:
            guess = did_you_mean(value, names) or f"; there are {', '.join(names) or 'none'}"
            mistakes.append(f'there is no {tag} "{value}"{guess}')
    return mistakes


def _example(metric: Metric) -> str:
    return {
        "trend": "p(95)<200",
        "counter": "count>=500",
        "rate": "rate<0.01",
        "gauge": "value>=100",
        "mean": "avg<50",
    }[metric.kind]
