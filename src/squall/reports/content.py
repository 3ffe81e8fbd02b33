"""What the report of a run says: its sections as tables, counts and sentences, the same on a terminal and on pages.

A section shows figures of the summary and of the history, and computes none. `squall.reports.document` has the blocks
that sections consist of.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import groupby
from types import MappingProxyType
from typing import Final, TypeVar

from squall.charts.chart import SIGNS, Chart
from squall.findings.finding import finding_of
from squall.metrics.summary_document import (
    PhaseSummary,
    PlaceSummary,
    PopulationSummary,
    Summary,
    TroubleCount,
)
from squall.record.run import RunHeader, RunRecord
from squall.record.snapshots import Event
from squall.reports.chart_annotations import ChartAnnotations, chart_annotations, mark_kind
from squall.reports.delivery_words import fault_lines
from squall.reports.document import (
    Block,
    Column,
    Command,
    Facts,
    Findings,
    Folded,
    Picture,
    Report,
    Section,
    Sentences,
    table_of,
)
from squall.reports.failovers import failovers
from squall.reports.growth import growth_blocks
from squall.reports.headline import headline
from squall.reports.judged import advised, judged
from squall.reports.machines import machines
from squall.reports.messages import delivery, messages, throughput
from squall.reports.percentiles import percentile_tables
from squall.reports.users import users
from squall.reports.wording import (
    ACCOUNT_MISSING,
    EVENT_URGENCY,
    failure,
    findings,
    is_told,
    notes,
    ramps,
    verdict_sentence,
)
from squall.statistics.formatting import (
    NOT_MEASURED,
    count,
    duration,
    megabytes,
    milliseconds,
    percent,
    plain,
    when,
)
from squall.statistics.history import History
from squall.units import counted

T = TypeVar("T")

_EVENTS_MAX: Final = 200
_STREAMS_NAMED: Final = 8


@dataclass(frozen=True, kw_only=True)
class RunContext:
    """The data of a report. The intervals of the record are not read: the history has them.

    Without a history there are no anomalies and no events. `running` is for the live page: a missing verdict is normal
    then.
    """

    record: RunRecord
    summary: Summary
    history: History | None = None
    running: bool = False

    @cached_property
    def behind(self) -> ChartAnnotations:
        """What all charts over time share."""
        return chart_annotations(
            self.history or History(), self.summary.outages, self.summary.faults.failovers
        )


def run_report(context: RunContext, pictures: Mapping[str, Chart] = MappingProxyType({})) -> Report:
    """The report of a run, with these pictures by their file name."""
    overview = Sentences([headline(context.summary)], brief=False)
    sections = [
        Section(title="At a glance", blocks=[overview, *(Picture(*each) for each in pictures.items())]),
        *(Section(title=title, blocks=list(write(context))) for title, _, write in SECTIONS.values()),
    ]
    return replace(heading(context), sections=sections)


def heading(context: RunContext) -> Report:
    """The report without its sections: the verdict and the notes for reading the figures."""
    record, summary = context.record, context.summary
    return Report(
        title=record.header.name,
        outcome=summary.verdict.outcome or "none",
        verdict="RUNNING: there is no verdict yet." if context.running else verdict_sentence(record, summary),
        notes=[*_cut_short(context), *notes(record, summary)],
        sections=(),
    )


def _cut_short(context: RunContext) -> Iterator[str]:
    if not context.running and not context.record.complete:
        lasted = duration(context.summary.duration_s) if context.summary.duration_s else "no second"
        yield (
            f"this run was killed or is still going on, or its record was cut short: {lasted} of it"
            f" {'are' if context.summary.duration_s else 'was'} recorded, and the report covers only that"
        )


def _stands_out(context: RunContext) -> Iterator[Block]:
    if shown := findings(context.summary, context.history):
        yield Findings(shown)
        if more := context.summary.outages_more:
            yield Sentences([f"{counted(more, 'more outage is', 'more outages are')} in the record."])
    else:
        nothing = "Nothing: no alert, outage, silence, spike of latency, drops or slow endpoint."
        yield Sentences([nothing], brief=False)


def _connections(context: RunContext) -> Iterator[Block]:
    held = context.summary.connections
    if held.attempted is None:
        yield Sentences([ACCOUNT_MISSING])
        return
    if unmarked := context.behind.unmarked:
        more = f"{unmarked:,} more events are not marked in the charts; all are in the record."
        yield Sentences([more], brief=False)
    rows = [
        ("attempted", count(held.attempted), ""),
        ("= established", count(held.established), ""),
        ("+ failed", count(held.failed), ""),
        ("+ pending", count(held.pending), ""),
        ("established", count(held.established), ""),
        ("= closed", count(held.closed), "as planned"),
        (
            "+ dropped",
            count(held.dropped),
            f"not closed by squall; {percent(held.drop_rate)} of clients",
        ),
        ("+ open", count(held.open), "at the end"),
        ("peak", count(held.peak), "held at once"),
        ("planned connection time held", percent(held.stability), ""),
    ]
    if held.closed:
        rows.append(
            ("closes answered", f"{count(held.graceful)} ({percent(held.graceful_rate)})", "by a close frame")
        )
    yield Facts("Connections", rows)
    if held.reconnected or held.abandoned:
        back, gone = count(held.reconnected), count(held.abandoned)
        yield Sentences([f"of {count(held.dropped)} dropped {back} connected again and {gone} did not"])
    yield Sentences([f"{each}." for each in ramps(context.summary)])


def _latency(context: RunContext) -> Iterator[Block]:
    summary = context.summary
    types = summary.latency_by_type if len(summary.latency_by_type) > 1 else {}
    rows = [
        ("response", summary.latency.response, "from when the message was due"),
        *((f"of {name}", each.response, "response to messages of this type") for name, each in types.items()),
        ("service", summary.latency.service, "from when it was sent"),
        ("send lag", summary.latency.lag, "their difference"),
        ("push delay", summary.push.delay, "by the time stamp of the push"),
        ("connect", summary.connect.total, "until the upgrade was accepted"),
        ("opening", summary.connect.opening, "after that, before the traffic"),
        ("ping", summary.ping, "until the pong"),
        ("reconnect", summary.reconnect, "from a drop until connected again"),
    ]
    if not any(times.count for _, times, _ in rows):
        yield Sentences([NOT_MEASURED])
    yield from percentile_tables("Latency", rows)
    if summary.latency.response.count:
        covers = ", ".join(dict.fromkeys(map(_plain, summary.latency_phases)))
        peak = milliseconds(summary.peak_latency_ms)
        yield Sentences([f"Measured in {covers}. Peak latency, the highest p99 of a window: {peak}."])
    by_phase = [(_plain(name), each.response, "") for name, each in summary.latency_by_phase.items()]
    yield from percentile_tables("Response time by phase", by_phase, brief=False)


def _errors(context: RunContext) -> Iterator[Block]:
    summary = context.summary
    if summary.connections.attempted is None:
        yield Sentences([NOT_MEASURED])
        return
    if summary.errors:
        yield table_of("Errors", _ERROR, summary.errors)
    codes = ", ".join(f"{code} ({counted(times, 'time')})" for code, times in summary.close_codes.items())
    texts = [] if summary.errors else ["No errors."]
    yield Sentences([*texts, f"Close codes: {codes or 'none'}."])


def _generator(context: RunContext) -> Iterator[Block]:
    workers, lag = context.summary.workers, context.summary.latency.pacer_lag
    if workers.count is None:
        yield Sentences([NOT_MEASURED])
        return
    lost = f"lost: {', '.join(map(str, workers.lost))}" if workers.lost else ""
    at = "" if workers.silence_start_s is None else f" at {when(workers.silence_start_s)}"
    rows = [
        ("workers", count(workers.count), lost),
        ("CPU time", duration(workers.cpu_s), "of all workers"),
        ("memory", megabytes(workers.rss_max_bytes), "highest sum of all workers"),
        ("own lag p99", milliseconds(lag.p99), "how late squall itself sent"),
        ("event loop lag", milliseconds(workers.loop_lag_max_ms), "longest"),
        (
            "silence",
            milliseconds(workers.silence_max_ms) + at,
            "longest time in which a worker received nothing",
        ),
    ]
    yield Facts("The load generator", rows)


def _stability(context: RunContext) -> Iterator[Block]:
    stability = context.summary.stability
    if not stability.checks:
        return
    shares = (
        ("drops", stability.drop_share_max),
        ("slow connections", stability.spike_share_max),
        ("messages not delivered", stability.failure_share_max),
    )
    words = f"{count(stability.failed)} of {count(stability.checks)} checks failed; at worst " + ", ".join(
        f"{name} {percent(share)}" for name, share in shares
    )
    kept = [] if context.history is None else context.history.checks
    more = stability.checks - len(kept)
    rest = [Sentences([f"{more:,} more are in the record."])] if more else []
    yield Folded(words, [Findings(list(map(finding_of, kept))), *rest])


def _events(context: RunContext) -> Iterator[Block]:
    """The events in groups of the same text; if there are too many, the most important ones."""
    if context.history is None or not context.history.events:
        yield Sentences(["No events."], brief=False)
        return
    listed = [each for each in context.history.events if not is_told(each, context.summary)]
    events = sorted(listed, key=lambda each: each.at_ns)
    repeats = [list(group) for _, group in groupby(events, key=lambda each: (each.kind, each.text))]
    urgent = sorted(repeats, key=lambda each: EVENT_URGENCY.get(each[0].kind, 2))[:_EVENTS_MAX]
    shown = sorted(urgent, key=lambda each: each[0].at_ns)
    yield table_of(
        "Alerts and events", _EVENT, shown, lambda each: _ALERTS.get(each[0].kind, ""), brief=False
    )
    if (
        more := context.history.events_by_kind.total()
        - len(context.history.events)
        + len(listed)
        - sum(map(len, shown))
    ):
        yield Sentences([f"{more:,} more are in the record."], brief=False)


def _environment(context: RunContext) -> Iterator[Block]:
    record, summary = context.record, context.summary
    code = summary.verdict.exit_code
    phases = [f"{_plain(each.name)} {duration(_length_s(each))}" for each in summary.phases]
    rows = [
        ("name", record.header.name),
        ("run", record.header.run_id),
        ("test environment", summary.test_environment),
        ("duration", duration(summary.duration_s)),
        ("phases", f"({', '.join(phases)})" if phases else ""),
        ("exit code", "" if code is None else str(code)),
    ]
    yield from run_method(record.header, rows)


def _length_s(phase: PhaseSummary) -> float | None:
    return None if phase.end_s is None else phase.end_s - phase.start_s


def run_method(header: RunHeader, first: Sequence[tuple[str, str]]) -> Iterator[Block]:
    """How a run was measured; `first` are rows before those of every record."""
    hot_path = str(header.environment.get("hot_path", ""))
    rows = [*first, ("squall", header.squall_version), ("seed", str(header.seed)), ("hot path", hot_path)]
    yield Facts("The run", [row for row in rows if row[1]])
    limits = [
        (_plain(name), _format_value(value))
        for name, value in header.environment.items()
        if name != "hot_path"
    ]
    yield Facts("Versions, machine and limits", limits, brief=False)


def _format_value(value: object) -> str:
    if isinstance(value, dict):
        return ", ".join(f"{name} {_format_value(each)}" for name, each in value.items())
    if isinstance(value, list | tuple):
        return ", ".join(map(_format_value, value))
    if isinstance(value, bool):
        return "yes" if value else "no"
    return NOT_MEASURED if value is None else f"{value:,}" if isinstance(value, int) else str(value)


def _plain(name: str) -> str:
    return name.replace("_", " ")


_ERROR: Final[Sequence[Column[TroubleCount]]] = (
    Column("count", lambda each: count(each.count)),
    Column("error", failure),
)
_ENDPOINT: Final[Sequence[Column[PlaceSummary]]] = (
    Column("endpoint", lambda each: f"{each.node} at {each.entry_point}" if each.node else each.entry_point),
    Column("established", lambda each: count(each.established)),
    Column("failed", lambda each: count(each.failed)),
    Column("dropped", lambda each: count(each.dropped)),
    Column("delivered", lambda each: count(each.delivered)),
    Column("lost", lambda each: count(each.lost)),
    Column("p99 of response", lambda each: milliseconds(each.response_p99_ms)),
)
_POPULATION: Final[Sequence[Column[tuple[str, PopulationSummary]]]] = (
    Column("population", lambda each: each[0]),
    Column("established", lambda each: count(each[1].connections.established)),
    Column("dropped", lambda each: count(each[1].connections.dropped)),
    Column("sent", lambda each: count(each[1].delivery.sent)),
    Column("delivered", lambda each: count(each[1].delivery.delivered)),
    Column("p50", lambda each: milliseconds(each[1].latency.response.p50)),
    Column("p99", lambda each: milliseconds(each[1].latency.response.p99)),
)
_PHASE: Final[Sequence[Column[PhaseSummary]]] = (
    Column("phase", lambda each: _plain(each.name)),
    Column("when", lambda each: when(each.start_s, each.end_s)),
    Column("plan", lambda each: each.words),
    Column("held", lambda each: count(None if each.held_mean is None else round(each.held_mean))),
    Column("min", lambda each: count(each.held_min)),
    Column("max", lambda each: count(each.held_max)),
    Column("sent", lambda each: count(each.delivery.sent)),
    Column("delivered", lambda each: count(each.delivery.delivered)),
    Column("peak latency", lambda each: milliseconds(each.peak_latency_ms)),
)

_ALERTS: Final = {"alert": "failed", "alert_cleared": "passed"}


def _event_kind(repeats: Sequence[Event]) -> str:
    """With the symbol of its mark in the charts."""
    kind = mark_kind(repeats[0].kind)
    return f"{SIGNS[kind]} {_plain(repeats[0].kind)}" if kind else _plain(repeats[0].kind)


def _event_text(repeats: Sequence[Event]) -> str:
    """With how often it was noted, and the affected connections by the numbers of their streams."""
    streams = list(dict.fromkeys(each.stream for each in repeats if each.stream >= 0))
    details = [f"{len(repeats):,} times"] if len(repeats) > 1 else []
    if streams:
        more = len(streams) - _STREAMS_NAMED
        numbers = ", ".join(map(str, streams[:_STREAMS_NAMED])) + (f" and {more:,} more" if more > 0 else "")
        details.append(f"stream{'s' if len(streams) > 1 else ''} {numbers}")
    return (repeats[0].text or _plain(repeats[0].name)) + (f" ({', '.join(details)})" if details else "")


def _event_figure(event: Event, value: float | None) -> str:
    """Of the alerts, one is a latency and all others are shares."""
    if value is None:
        return ""
    if event.kind not in _ALERTS:
        return plain(value)
    return milliseconds(value) if event.name == "connection_latency" else percent(value)


_EVENT: Final[Sequence[Column[Sequence[Event]]]] = (
    Column("when", lambda repeats: when(repeats[0].at_ns / 1e9, repeats[-1].at_ns / 1e9)),
    Column("kind", _event_kind),
    Column("what", _event_text),
    Column("figure", lambda repeats: _event_figure(repeats[0], repeats[0].figure)),
    Column("bound", lambda repeats: _event_figure(repeats[0], repeats[0].bound)),
)


def _table_if_several(caption: str, columns: Sequence[Column[T]], items: Sequence[T]) -> Iterator[Block]:
    if len(items) > 1:
        yield table_of(caption, columns, items, brief=False)


SECTIONS: Final[dict[str, tuple[str, str, Callable[[RunContext], Iterable[Block]]]]] = {
    "happened": ("What stands out", "Stands out", _stands_out),
    "judged": ("Thresholds and checks", "Judged", lambda it: judged(it.summary, running=it.running)),
    "failovers": ("When nodes failed", "Failover", lambda it: failovers(it.summary)),
    "advice": ("What to do", "", lambda it: advised(it.record, it.summary)),
    "connections": ("Connections", "Connections", _connections),
    "users": ("Users", "Users", lambda it: users(it.summary)),
    "latency": ("Latency", "Latency", _latency),
    "distribution": ("Distribution", "", lambda _: ()),
    "throughput": ("Throughput", "Throughput", lambda it: throughput(it.summary)),
    "messages": ("Messages", "Messages", lambda it: messages(it.summary)),
    "delivery": (
        "Delivery",
        "Delivery",
        lambda it: delivery(it.summary, it.behind.faults, running=it.running),
    ),
    "faults": ("What the faults did", "Faults", lambda it: [Sentences(fault_lines(it.summary))]),
    "growth": ("Growth", "Growth", lambda it: growth_blocks(it.summary)),
    "errors": ("Errors and close codes", "Errors", _errors),
    "places": (
        "Entry points and nodes",
        "",
        lambda it: _table_if_several("By entry point and node", _ENDPOINT, it.summary.places),
    ),
    "populations": (
        "Populations",
        "",
        lambda it: _table_if_several("By population", _POPULATION, list(it.summary.populations.items())),
    ),
    "resources": ("Resources", "Resources", lambda it: machines(it.summary)),
    "generator": ("The load generator", "Generator", _generator),
    "stability": ("Stability", "Stability", _stability),
    "events": ("Alerts and events", "", _events),
    "phases": (
        "Phases and plan",
        "",
        lambda it: [
            table_of("Phases", _PHASE, it.summary.phases, brief=False),
            Sentences(it.record.header.plan, brief=False),
        ],
    ),
    "environment": ("How it was measured", "Run", _environment),
    "repeat": ("Repeat it", "Repeat with", lambda it: [Command(it.record.header.command)]),
}
"""Each section's ID, title, short title for terminals and content, in the order of every report."""
