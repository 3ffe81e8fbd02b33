"""The Prometheus endpoint of the running test: `GET /metrics`.

An answer is made on request, at most once for each second of the run; a scraper that asks more often gets the same one
again. Without a scraper there is no cost. prometheus_client would take 180 ms to import, and twelve times as long for
each answer.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from typing import Final

from squall.http_server import Answer
from squall.live.base import LiveView
from squall.metrics.catalogue import METRICS
from squall.metrics.label_groups import LabelGroup, action_parts, connection_parts, message_parts
from squall.metrics.metric import Between, Metric, Share
from squall.metrics.totals import EVERYTHING, Selection, Totals
from squall.record.resources import FIGURES, ResourceSample, Role
from squall.record.run import RunHeader
from squall.record.snapshots import CLEARED, RAISED, Event, Interval
from squall.record.verdicts import Verdict
from squall.statistics.distribution import Distribution
from squall.statistics.phases import phase_at

SOURCES_MAX: Final = 100
"""How many watched machines, and names of alerts, are included."""


class PrometheusView(LiveView):
    """Keeps what the totals do not have, and answers scrapes."""

    def __init__(self) -> None:
        self._header: RunHeader | None = None
        self._totals: Totals | None = None
        self._resources: dict[str, ResourceSample] = {}
        self._overflows: Counter[tuple[Role, str]] = Counter()
        self._alerts: dict[str, bool] = {}
        self._verdict: Verdict | None = None
        self._answer: Answer | None = None

    def answer(self) -> Answer:
        """The answer to a scrape."""
        if self._header is None or self._totals is None:
            return Answer(b"the run has not begun\n", status=HTTPStatus.SERVICE_UNAVAILABLE)
        if self._answer is None:
            exposed = RunState(
                header=self._header,
                resources=self._resources,
                overflows=self._overflows,
                alerts=self._alerts,
                verdict=self._verdict,
            )
            self._answer = Answer(exposition(self._totals, exposed).encode(), CONTENT_TYPE)
        return self._answer

    def begin_run(self, header: RunHeader, folder: Path, totals: Totals) -> None:  # noqa: ARG002 - the view's form
        """From now on there is an answer."""
        self._header, self._totals, self._answer = header, totals, None

    def accept(self, interval: Interval) -> None:
        """The next answer includes this second."""
        self._answer = None
        for event in interval.events:
            self._note(event)

    def happened(self, event: Event) -> None:
        """Only alerts have a metric of their own."""
        self._note(event)

    def sampled(self, sample: ResourceSample) -> None:
        """The next answer includes this sample."""
        if sample.source not in self._resources and len(self._resources) >= SOURCES_MAX:
            return
        self._resources[sample.source] = sample
        if sample.accept_overflows is not None:
            self._overflows[sample.role, sample.source] += sample.accept_overflows
        self._answer = None

    def concluded(self, verdict: Verdict) -> None:
        """The last answer includes the outcome."""
        self._verdict, self._answer = verdict, None

    def _note(self, event: Event) -> None:
        known = event.name in self._alerts or len(self._alerts) < SOURCES_MAX
        if event.kind in (RAISED, CLEARED) and known:
            self._alerts[event.name] = event.kind == RAISED
            self._answer = None


CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"

PARTS_MAX: Final = 100
"""How many combinations of labels there are at most; each of them has all metrics."""

BOUNDS_NS: Final = tuple(
    digit * 10**power for power in range(5, 11) for digit in (1, 2, 5) if digit * 10**power <= 20 * 10**9
)
"""The upper bounds of a histogram's buckets: 0.1, 0.2, 0.5, 1, … ms to 20 s."""

_NS: Final = 1_000_000_000
_MS: Final = 1_000


@dataclass(frozen=True, kw_only=True)
class RunState:
    """The state besides the totals."""

    header: RunHeader
    resources: Mapping[str, ResourceSample] | None = None
    """The last sample of each source."""
    overflows: Mapping[tuple[Role, str], int] | None = None
    """Refused connections at each source's listeners, over the run."""
    alerts: Mapping[str, bool] | None = None
    """All alerts that were raised so far, and whether they are active."""
    verdict: Verdict | None = None


@dataclass(slots=True)
class _Family:
    """The lines of one metric."""

    name: str
    kind: str
    about: str
    lines: list[str]

    def add(self, labels: str, value: float, ending: str = "") -> None:
        """A sample; `labels` as `_labels` writes them."""
        braces = f"{{{labels}}}" if labels else ""
        self.lines.append(f"{self.name}{ending}{braces} {_number(value)}")


def exposition(totals: Totals, exposed: RunState) -> str:
    """The whole answer to a scrape."""
    by_type = list(message_parts(totals, most=PARTS_MAX))
    by_action = list(action_parts(totals, most=PARTS_MAX))
    by_phase = list(connection_parts(totals, most=PARTS_MAX))
    families = [*_run(totals, exposed), *_levels(totals)]
    for metric in METRICS:
        if not metric.is_tracked(totals.tracking):
            continue
        if "type" in metric.tags:
            seen = [part for part in by_type if part.labels["population"] not in totals.unseen]
            families.append(_family(metric, seen if metric.by_receiver else by_type))
        elif "action" in metric.tags:
            families.append(_family(metric, by_action))
        elif "population" in metric.tags:
            families.append(_family(metric, by_phase))
    families += _resources(exposed)
    lines: list[str] = []
    for family in families:
        if family.lines:
            lines += [f"# HELP {family.name} {family.about}", f"# TYPE {family.name} {family.kind}"]
            lines += family.lines
    return "\n".join(lines) + "\n"


def _run(totals: Totals, exposed: RunState) -> Iterator[_Family]:
    header = exposed.header
    info = _Family("squall_run_info", "gauge", "Which run this is.", [])
    info.add(_labels(name=header.name, run_id=header.run_id, version=header.squall_version), 1)
    yield info
    time = _Family("squall_run_time_seconds", "gauge", "The time of the run to which all values belong.", [])
    time.add("", totals.last_at_ns / _NS)
    yield time
    phase = _Family("squall_phase_info", "gauge", "The phase of the run.", [])
    if (now := phase_at(totals.phases.values(), totals.last_at_ns)) is not None:
        phase.add(_labels(phase=now.name, kind=now.kind), 1)
    yield phase
    alert = _Family("squall_alert", "gauge", "Alerts of the run: 1 while raised.", [])
    for name, is_raised in (exposed.alerts or {}).items():
        alert.add(_labels(name=name), is_raised)
    yield alert
    code = _Family("squall_run_exit_code", "gauge", "The exit code of the run; absent until it ends.", [])
    if exposed.verdict is not None:
        code.add(_labels(outcome=exposed.verdict.outcome), exposed.verdict.exit_code)
    yield code


def _levels(totals: Totals) -> Iterator[_Family]:
    """The levels of the whole run, and the share that was held in each phase."""
    held = _Family("squall_ws_connections", "gauge", "Connections held at the last second's end.", [])
    planned = _Family("squall_ws_connections_planned", "gauge", "Connections planned for then.", [])
    if (last := totals.level().last) is not None:
        held.add("", last)
        planned.add("", totals.planned)
    yield held
    yield planned
    metric = next(each for each in METRICS if each.name == "ws_connection_stability")
    stability = _Family("squall_ws_connection_stability_ratio", "gauge", _sentence(metric), [])
    for name in dict.fromkeys(phase.name for phase in totals.phases.values()):
        reading = metric.read(totals, Selection(phase=name))
        if isinstance(reading, Share) and reading.of:
            stability.add(_labels(phase=name), reading.least / reading.of)
    yield stability


def _family(metric: Metric, parts: Iterable[LabelGroup]) -> _Family:
    """One metric for every label group."""
    ending, kind = {
        "trend": ("_seconds", "histogram"),
        "counter": ("_total", "counter"),
        "rate": ("_ratio", "gauge"),
        "gauge": ("", "gauge"),
        "mean": ("_mean_seconds", "gauge"),
    }[metric.kind]
    family = _Family(f"squall_{metric.name}{ending}", kind, _sentence(metric), [])
    for part in parts:
        for labels, selection in _cuts(metric, part):
            _add(family, labels, metric.read(part, selection), _MS if metric.kind == "mean" else 1)
    return family


def _cuts(metric: Metric, part: LabelGroup) -> Iterator[tuple[str, Selection]]:
    """The group; for errors and close codes, one value for each."""
    if "code" in metric.tags:
        for code in sorted(part.sum_of_connections.close_codes):
            yield _labels(**part.labels, code=str(code)), Selection(code=code)
    elif "step" in metric.tags:
        for each in sorted(part.sum_of_connections.troubles, key=lambda each: (each.step, each.kind)):
            labels = _labels(**part.labels, step=each.step, kind=each.kind, blame=each.blame)
            yield labels, Selection(step=each.step, kind=each.kind, blame=each.blame)
    else:
        yield _labels(**part.labels), EVERYTHING


def _add(family: _Family, labels: str, reading: object, per: int) -> None:
    if isinstance(reading, Distribution):
        _add_histogram(family, labels, reading)
    elif isinstance(reading, Share):
        if reading.of:
            family.add(f'{labels},end="least"', reading.least / reading.of / per)
            family.add(f'{labels},end="most"', reading.most / reading.of / per)
    elif isinstance(reading, int):
        family.add(labels, reading)
    elif isinstance(reading, Between):
        family.add(labels, reading.least)


def _add_histogram(family: _Family, labels: str, times: Distribution) -> None:
    if not times.count:
        return
    bucket = f'{family.name}_bucket{{{labels},le="'
    counts = times.at_most(*BOUNDS_NS)
    family.lines += [f'{bucket}{bound}"}} {count}' for bound, count in zip(_BOUNDS, counts, strict=True)]
    family.lines.append(f'{bucket}+Inf"}} {times.count}')
    family.add(labels, times.sum_ns / _NS, "_sum")
    family.add(labels, times.count, "_count")


def _resources(exposed: RunState) -> Iterator[_Family]:
    """The last sample of each watched machine, under the names of the catalogue: `squall_target_cpu_share`."""
    families: dict[str, _Family] = {}

    def family(role: Role, figure: str, kind: str = "gauge") -> _Family:
        name = f"squall_{role}_{figure}"
        about = f"The {role}'s {figure.removesuffix('_total').replace('_', ' ')}."
        return families.setdefault(name, _Family(name, kind, about, []))

    for sample in (exposed.resources or {}).values():
        labels = _labels(source=sample.source)
        for figure in FIGURES:
            value = getattr(sample, figure)
            if value is not None and figure != "accept_overflows":  # that is a count, added below
                family(sample.role, figure.replace("_hz", "_per_second")).add(labels, value)
        for state, count in sorted((sample.tcp_states or {}).items()):
            family(sample.role, "tcp_sockets").add(f"{labels},{_labels(state=state)}", count)
        for name, value in sorted(sample.custom.items()):
            family(sample.role, "custom").add(f"{labels},{_labels(name=name)}", value)
    for (role, source), count in (exposed.overflows or {}).items():
        family(role, "accept_overflows_total", "counter").add(_labels(source=source), count)
    yield from families.values()


def _sentence(metric: Metric) -> str:
    return f"{metric.about[0].upper()}{metric.about[1:]}.".replace("\\", r"\\").replace("\n", r"\n")


def _labels(**labels: str) -> str:
    """The text between the braces."""
    return ",".join(f'{name}="{_escaped(value)}"' for name, value in labels.items())


def _escaped(value: str) -> str:
    return value.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")


def _number(value: float) -> str:
    if math.isfinite(value):
        return str(int(value)) if float(value).is_integer() else repr(float(value))
    return "NaN" if math.isnan(value) else "+Inf" if value > 0 else "-Inf"


_BOUNDS: Final = tuple(_number(bound_ns / _NS) for bound_ns in BOUNDS_NS)
