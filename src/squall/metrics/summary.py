"""The summary of a run, summary.json, computed from the totals and the verdict.

A figure that was not measured is null, and the identities of `squall.metrics.cell_totals` hold for the summary. Latency
is that of the settled phases, or of all phases if a run has none (`squall.statistics.phases`); every other figure
covers the whole run. Throughput is per second of sending, from the start of the first second with a sent message to the
end of the last.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, TypeVar

import msgspec

from squall.metrics.cell_totals import DERIVED, ConnectionTotals, MessageTotals
from squall.metrics.pushes import counts_pushes, push_figures
from squall.metrics.resources import SourceTotals
from squall.metrics.success import confirmed
from squall.metrics.summary_details import (
    client_timeout_handling,
    filled,
    ordering_of,
    sent_badly,
    server_delay_handling,
    worst_streams,
)
from squall.metrics.summary_document import (
    Acknowledgements,
    Connect,
    Connections,
    Delivery,
    DeliverySuccess,
    Faults,
    Latency,
    NotSent,
    Percentiles,
    PhaseSummary,
    PlaceSummary,
    PopulationSummary,
    Push,
    Reordering,
    ResourceFigure,
    SourceSummary,
    StabilitySummary,
    Summary,
    Throughput,
    TroubleCount,
    VerdictSummary,
    Workers,
)
from squall.metrics.totals import EVERYTHING, Selection, Totals
from squall.metrics.users import users_summary
from squall.record.counters import CONNECTIONS, MESSAGES
from squall.record.failures import Failure
from squall.record.run import Phase, RunHeader
from squall.record.verdicts import Verdict
from squall.scenario.exchanges import EXCHANGES
from squall.statistics.distribution import Distribution
from squall.statistics.estimates import milliseconds, ratio
from squall.statistics.phases import settled, sustained

_OF_MESSAGES: Final = MESSAGES | DERIVED
_NS_PER_MS: Final = 1_000_000
_NS_PER_S: Final = 1_000_000_000
_EVIDENCE: Final = {kind: getattr(model, "evidence", "") for kind, model in EXCHANGES.items()}
"""The evidence of delivery, by the exchange of a population, if the exchange does not say it itself."""


def summarise(header: RunHeader, phases: Sequence[Phase], totals: Totals, verdict: Verdict | None) -> Summary:
    """The summary of a run, from its totals; without a verdict it was killed before it had one.

    `phases` are those that took place. The totals are updated with them.
    """
    for phase in phases:
        totals.note(phase)
    whole = _Part.of(totals)
    connections, messages = whole.connections, whole.messages
    names = settled(phases)
    latency_of = Selection(phases=names) if names else EVERYTHING
    types = _types(header, totals)
    sections = totals.sections()
    of_faults = {key: sections.pop(key, []) for key in ("recoveries", "failovers")}
    return whole.section(
        Summary,
        header,
        totals,
        test_environment=str(header.scenario.get("test_environment", "")),
        **sections,
        alerts=list(totals.alerts.kept),
        alert_counts=dict(totals.alerts.counts),
        worst_streams=worst_streams(totals),
        sent_badly=sent_badly(totals),
        duration_s=totals.last_at_ns / _NS_PER_S if totals.seconds else None,
        counters=whole.counters() if totals.seconds else {},
        delivery=_delivery(totals, EVERYTHING),
        delivery_by_type={name: _delivery(totals, Selection(type=name)) for name in types},
        latency=_latency(totals, latency_of),
        connections=_connections(totals, EVERYTHING),
        verdict=_verdict(verdict),
        latency_phases=[phase.name for phase in phases if not names or phase.id in names],
        latency_by_type={name: _latency(totals, replace(latency_of, type=name)) for name in types},
        latency_by_phase=_latency_by_phase(totals, phases),
        peak_latency_ms=milliseconds(totals.peak_ns()),
        delivery_success=_success(messages),
        not_sent=NotSent(target=whole.value("not_sent_target"), squall=whole.value("not_sent_squall")),
        reordering=_reordering(messages),
        evidence=_evidence(header.scenario),
        connect=whole.section(Connect, total=_percentiles(connections.connect)),
        session_duration=_percentiles(connections.session),
        errors=_errors(totals, connections),
        close_codes={str(code): count for code, count in sorted(connections.close_codes.items())},
        throughput=_throughput(whole),
        phases=[_phase(totals, phase) for phase in phases],
        populations=_populations(totals, phases, header, latency_of),
        places=_endpoints(totals),
        workers=_workers(totals),
        stability=_stability(totals),
        resources=_resources(totals, phases),
        push=_push(totals, phases, _pushing(header)),
        misfits=dict(sorted(connections.misfits.items())),
        users=users_summary(totals, latency_of, _percentiles),
        ordering=ordering_of(totals, EVERYTHING),
        ordering_by_type={name: ordering_of(totals, Selection(type=name)) for name in types},
        acknowledgements=_acknowledgements(whole),
        faults=_faults(whole, of_faults) if header.scenario.get("faults") else Faults(),
    )


_Section = TypeVar("_Section", bound=msgspec.Struct)


@dataclass(frozen=True, slots=True)
class _Part:
    """What was counted in a part of the run, or in the whole run."""

    totals: Totals
    selection: Selection
    messages: MessageTotals = field(default_factory=MessageTotals)
    connections: ConnectionTotals = field(default_factory=ConnectionTotals)

    @classmethod
    def of(cls, totals: Totals, selection: Selection = EVERYTHING) -> _Part:
        """Both messages and connections."""
        return cls(totals, selection, totals.messages(selection), totals.connections(selection))

    def section(self, section: type[_Section], *sources: object, **given: Any) -> _Section:
        """A section of the summary: a key that is not given has the counter of its name, null if it was not measured.

        A key that is no counter has the attribute of its name, of the first of `sources` that has one.
        """
        for name in section.__struct_fields__:
            if name not in given and (name in _OF_MESSAGES or name in CONNECTIONS):
                given[name] = self.value(name)
        return filled(section, *sources, **given)

    def counters(self) -> dict[str, int | None]:
        """All counters that have a metric, by its name."""
        rows = {name: row for name, row in (_OF_MESSAGES | CONNECTIONS).items() if row.merge != "times"}
        return {row.metric: self.value(name) for name, row in rows.items() if row.metric}

    def value(self, name: str) -> Any:
        """The counter of this name, None if it was not measured; of times their percentiles."""
        row = _OF_MESSAGES.get(name) or CONNECTIONS[name]
        value = getattr(self.messages if name in _OF_MESSAGES else self.connections, name)
        if row.merge == "times":
            return _percentiles(value)
        # What belongs to no message has no type.
        of_no_type = self.selection.type is not None and name in CONNECTIONS
        is_measured = self.totals.seconds and self.totals.is_measured(row, self.selection)
        return value if is_measured and not of_no_type else None


def _latency_by_phase(totals: Totals, phases: Sequence[Phase]) -> dict[str, Latency]:
    names = dict.fromkeys(phase.name for phase in phases)
    return {name: _latency(totals, Selection(phase=name)) for name in names}


def _latency(totals: Totals, selection: Selection) -> Latency:
    return _Part(totals, selection, totals.messages(selection)).section(Latency)


def _delivery(totals: Totals, selection: Selection) -> Delivery:
    if not totals.seconds:
        return Delivery()
    part = _Part.of(totals, selection)
    messages = part.messages
    shown = confirmed(totals, selection) if totals.tracking.confirmations else None
    return part.section(
        Delivery,
        wrong_replies=messages.answered_wrongly,
        lost=messages.lost - messages.answered_wrongly,
        unknown=messages.unknown + messages.unsettled,
        confirmed=None if shown is None else int(shown.least),
    )


def _percentiles(values: Distribution) -> Percentiles:
    if not values.count:
        return Percentiles()
    p50, p90, p95, p99, p999 = values.quantiles_ns(0.5, 0.9, 0.95, 0.99, 0.999)
    return Percentiles(
        p50=milliseconds(p50),
        p90=milliseconds(p90),
        p95=milliseconds(p95),
        p99=milliseconds(p99),
        p999=milliseconds(p999),
        max=milliseconds(values.max_ns),
        mean=milliseconds(values.mean_ns),
        min=milliseconds(values.min_ns),
        count=values.count,
    )


def _connections(totals: Totals, selection: Selection) -> Connections:
    """The level is that of the whole run: it applies only to all populations together."""
    if not totals.seconds:
        return Connections()
    connections = totals.connections(selection)
    level = totals.level(Selection(phases=sustained(totals.phases.values())))
    all_of_it = selection == EVERYTHING
    return _Part(totals, selection, connections=connections).section(
        Connections,
        open=connections.open,
        pending=connections.pending,
        peak=totals.level().most if all_of_it else None,
        success_rate=ratio(connections.established, connections.attempted),
        drop_rate=ratio(*connections.dropped_of_clients),
        graceful_rate=ratio(connections.graceful, connections.closed),
        stability=ratio(level.held_of_planned_ns, level.planned_ns) if all_of_it else None,
        held_mean=level.mean if all_of_it else None,
        held_last=totals.level().last if all_of_it else None,
    )


def _verdict(verdict: Verdict | None) -> VerdictSummary:
    if verdict is None:
        return VerdictSummary()
    lists = {
        "reasons": list(verdict.reasons),
        "warnings": list(verdict.validity.warnings),
        "judgements": list(verdict.judgements),
    }
    return filled(VerdictSummary, verdict, verdict.validity, **lists)


def _faults(whole: _Part, sections: Mapping[str, Any]) -> Faults:
    totals, connections = whole.totals, whole.connections
    return Faults(
        **sections,
        server_delay_handling=server_delay_handling(totals),
        client_timeout_handling=client_timeout_handling(connections),
        struck=dict(sorted(connections.strikes.items())),
        missed=dict(sorted(connections.strikes_missed.items())),
        not_sent=whole.value("not_sent_fault"),
        reconciliation=totals.reconciliation,
    )


def _success(messages: MessageTotals) -> DeliverySuccess:
    interval = messages.delivery_success
    return DeliverySuccess() if interval is None else DeliverySuccess(lower=interval[0], upper=interval[1])


def _reordering(messages: MessageTotals) -> Reordering:
    if not messages.reordered:
        return Reordering()
    return Reordering(
        extent_mean=messages.reorder_extent_sum / messages.reordered,
        extent_max=messages.reorder_extent_max,
        late_mean_ms=messages.reorder_late_ns_sum / messages.reordered / _NS_PER_MS,
        late_max_ms=messages.reorder_late_ns_max / _NS_PER_MS,
    )


def _acknowledgements(whole: _Part) -> Acknowledgements:
    """None without acknowledgements, or if they were not tracked."""
    totals, messages = whole.totals, whole.messages
    waited = messages.acknowledged or messages.retried or messages.gave_up or messages.duplicate_arrivals
    if not waited or not totals.tracking.confirmations:
        return Acknowledgements()
    return whole.section(
        Acknowledgements,
        duplicate_arrivals=messages.duplicate_arrivals if totals.is_seen(EVERYTHING) else None,
        ack_time=_percentiles(messages.ack),
        ack_time_first=_percentiles(messages.ack_first),
        ack_time_retried=_percentiles(messages.ack_retried),
        ack_time_total=_percentiles(messages.ack_total),
    )


def _errors(totals: Totals, connections: ConnectionTotals) -> list[TroubleCount]:
    """The most frequent first."""
    known = totals.reconciliation
    faulted = {} if known is None else {(each.step, each.kind): each for each in known.errors}
    errors = []
    for failure, count in connections.troubles.items():
        by_faults = faulted.get((failure.step, failure.kind)) if failure.blame == "target" else None
        errors.append(
            filled(
                TroubleCount,
                failure,
                count=count,
                by_faults=0 if by_faults is None else by_faults.least,
                by_faults_most=0 if by_faults is None else by_faults.most,
                said=_texts_of_service(connections, failure),
            )
        )
    return sorted(errors, key=lambda each: (-each.count, each.step, each.kind, each.blame))


def _texts_of_service(connections: ConnectionTotals, failure: Failure) -> dict[str, int]:
    """The texts of services about a failure, the most frequent first."""
    head = f"{failure.in_words}: "
    texts = {
        text.removeprefix(head): count
        for text, count in connections.explanations.items()
        if text.startswith(head)
    }
    return dict(sorted(texts.items(), key=lambda each: (-each[1], each[0])))


def _throughput(whole: _Part) -> Throughput:
    totals, messages = whole.totals, whole.messages
    rates: dict[str, float | None] = {}
    if totals.sending_from_ns is not None and totals.sending_to_ns is not None:
        sending_s = (totals.sending_to_ns - totals.sending_from_ns) / _NS_PER_S
        rates = {
            "sending_s": sending_s,
            "sent_per_s": ratio(messages.sent, sending_s),
            "delivered_per_s": ratio(messages.delivered, sending_s),
        }
    return whole.section(Throughput, **rates)


def _phase(totals: Totals, phase: Phase) -> PhaseSummary:
    selection = Selection(phases=frozenset((phase.id,)))
    level = totals.level(selection)
    freeze = phase.freeze
    return filled(
        PhaseSummary,
        phase,
        start_s=phase.start_ns / _NS_PER_S,
        end_s=None if phase.end_ns is None else phase.end_ns / _NS_PER_S,
        held_mean=level.mean,
        held_min=level.least,
        held_max=level.most,
        held_last=level.last,
        peak_latency_ms=milliseconds(totals.peak_ns(selection)),
        delivery=_delivery(totals, selection),
        frozen_level=None if freeze is None else freeze.level,
        frozen_s=None if freeze is None else freeze.at_ns / _NS_PER_S,
        frozen_why="" if freeze is None else freeze.why,
    )


def _populations(
    totals: Totals, phases: Sequence[Phase], header: RunHeader, latency_of: Selection
) -> dict[str, PopulationSummary]:
    pushing = _pushing(header)
    summaries = {}
    for name in header.populations:
        selection = Selection(population=name)
        summaries[name] = PopulationSummary(
            delivery=_delivery(totals, selection),
            latency=_latency(totals, replace(latency_of, population=name)),
            connections=_connections(totals, selection),
            push=_push(totals, phases, [name] if name in pushing else [], name),
        )
    return summaries


def _types(header: RunHeader, totals: Totals) -> list[str]:
    """The names of the message types; users have those of their asks."""
    of_users = _with_users(header)
    declared = [
        names for each, names in zip(header.populations, header.types, strict=True) if each not in of_users
    ]
    return sorted(set(totals.ask_names).union(*declared))


def _with_users(header: RunHeader) -> list[str]:
    """The populations whose sessions are users."""
    kinds = {kind for kind, model in EXCHANGES.items() if model.runs_users}
    given = header.scenario.get("populations", ())
    return [each["name"] for each in given if each.get("exchange", {}).get("kind") in kinds]


def _pushing(header: RunHeader) -> list[str]:
    """The populations that count pushed messages."""
    given = header.scenario.get("populations", ())
    return [each["name"] for each in given if counts_pushes(each.get("exchange", {}))] + _with_users(header)


def _push(totals: Totals, phases: Sequence[Phase], pushing: list[str], population: str | None = None) -> Push:
    if not pushing or not totals.seconds:
        return Push()
    delay = totals.connections(Selection(population=population)).push_delay
    return push_figures(totals, phases, _percentiles(delay), population)


def _endpoints(totals: Totals) -> list[PlaceSummary]:
    summaries = []
    for endpoint in totals.places:
        selection = Selection(entry_point=endpoint.entry_point, node=endpoint.node)
        part = _Part.of(totals, selection)
        summaries.append(
            part.section(
                PlaceSummary,
                endpoint,
                response_p99_ms=milliseconds(part.messages.response.quantile_ns(0.99)),
            )
        )
    return summaries


def _stability(totals: Totals) -> StabilitySummary:
    if not totals.checks.checks:
        return StabilitySummary()
    return msgspec.convert(totals.checks, StabilitySummary, from_attributes=True)


def _workers(totals: Totals) -> Workers:
    if not totals.workers:
        return Workers()
    return Workers(
        count=len(totals.workers),
        lost=sorted(totals.workers_lost),
        rss_max_bytes=totals.rss_max_bytes,
        cpu_s=sum(sample.cpu_ns for sample in totals.workers.values()) / _NS_PER_S,
        loop_lag_max_ms=totals.loop_lag_max_ns / _NS_PER_MS,
        silence_max_ms=totals.silence_max_ns / _NS_PER_MS,
        silence_start_s=totals.silence_start_ns / _NS_PER_S,
    )


def _resources(totals: Totals, phases: Sequence[Phase]) -> dict[str, SourceSummary]:
    return {name: _source(source, phases) for name, source in totals.resources.sources.items()}


def _source(source: SourceTotals, phases: Sequence[Phase]) -> SourceSummary:
    names = dict.fromkeys(phase.name for phase in phases)
    by_name = {
        name: _figures(source, frozenset(phase.id for phase in phases if phase.name == name))
        for name in names
    }
    return filled(
        SourceSummary,
        source,
        looks=sum(source.looks.values()),
        last_problem=source.last_problem or None,
        run=_figures(source, None),
        sustained=_figures(source, sustained(phases)),
        phases={name: figures for name, figures in by_name.items() if figures},
    )


def _figures(source: SourceTotals, phases: frozenset[int] | None) -> dict[str, ResourceFigure]:
    figures = {}
    for name in source.names():
        gauge = source.gauge(name, phases)
        if gauge is not None:
            figures[name] = ResourceFigure(average=gauge.mean, peak=gauge.most, looks=gauge.count)
    return figures


def _evidence(scenario: dict[str, Any]) -> str | None:
    populations: Iterable[dict[str, Any]] = scenario.get("populations", ())
    exchanges = [population.get("exchange", {}) for population in populations]
    kinds = {each.get("evidence", _EVIDENCE.get(each.get("kind", ""))) for each in exchanges}
    return " and ".join(sorted(kind for kind in kinds if kind)) or None
