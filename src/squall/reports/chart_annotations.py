"""What all charts over the time of a run share: the axis, and the marks for phases, faults, outages and events.

An event is a mark at its time. An outage is known only once it is over, so it is a band, from the second with the first
dropped connections to the one in which the last was settled.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from squall.charts.chart import SIGNS, Chart, Line, Mark, MarkKind, Span
from squall.charts.scales import Unit
from squall.findings.finding import finding_of, is_part_of
from squall.record.findings import Failover, Outage
from squall.reports.document import printable
from squall.reports.wording import EVENT_URGENCY
from squall.statistics.history import History, Source

_NS: Final = 1_000_000_000
_PHASES_MAX: Final = 60
_MARKS_MAX: Final = 60
_OUTAGES_MAX: Final = 40
_FAULTS_NAMED: Final = 6
_KINDS: Final[dict[str, MarkKind]] = {
    "alert": "alert",
    "alert_cleared": "cleared",
    **dict.fromkeys(
        (
            "fault",
            "fault_healed",
            "killed",
            "no_acknowledgement",
            "not_healed",
            "ramp_faster",
            "ramp_frozen",
            "ramp_slower",
            "store",
            "worker_lost",
        ),
        "event",
    ),
}
_WORDS: Final[dict[MarkKind, str]] = {
    "alert": "an alert",
    "cleared": "the end of an alert",
    "event": "another event",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class ChartAnnotations:
    """What all charts over time share: the axis, the phases in the background, the marks."""

    x_range: tuple[float, float]
    spans: tuple[Span, ...]
    marks: tuple[Mark, ...]
    faults: tuple[Span, ...] = ()
    outages: tuple[Span, ...] = ()
    unmarked: int = 0
    """Events and outages without a mark, because there are too many."""

    def chart(self, title: str, unit: Unit, lines: Sequence[Line], **more: object) -> Chart:
        """A chart over the time of the run."""
        shared = {name: getattr(self, name) for name in ("x_range", "spans", "marks", "faults", "outages")}
        return Chart(title=title, unit=unit, lines=lines, **shared, **more)  # type: ignore[arg-type]  # its other fields


def chart_annotations(
    history: History, outages: Sequence[Outage] = (), failovers: Sequence[Failover] = ()
) -> ChartAnnotations:
    """The annotations of a run, up to its last second; of too many outages, those with the most drops."""
    outages = [each for each in outages if not any(is_part_of(each, fault) for fault in failovers)]
    end_s = max(history.last_at_ns, *(_source_end(each) for each in history.sources.values()), 1) / _NS
    spans = [
        Span(
            phase.start_ns / _NS,
            end_s if phase.end_ns is None else phase.end_ns / _NS,
            phase.name.replace("_", " "),
        )
        for phase in history.phases[:_PHASES_MAX]
    ]
    events = [
        event
        for event in history.events
        if event.kind in _KINDS and not any(is_part_of(event, fault) for fault in failovers)
    ]
    chosen = sorted(events, key=lambda each: (EVENT_URGENCY.get(each.kind, 2), each.at_ns))[:_MARKS_MAX]
    marks = [
        Mark(event.at_ns / _NS, printable(event.text), _KINDS[event.kind])
        for event in sorted(chosen, key=lambda each: each.at_ns)
    ]
    seen = sum(history.events_by_kind[kind] for kind in _KINDS)
    seen -= sum(event.kind in _KINDS for event in history.events) - len(events)
    worst = sorted(outages, key=lambda each: -each.dropped)[:_OUTAGES_MAX]
    return ChartAnnotations(
        x_range=(0.0, end_s),
        spans=tuple(spans),
        marks=tuple(marks),
        faults=tuple(_faults(history, end_s, {each.name: each.zero_s for each in failovers})),
        unmarked=max(0, seen - len(marks)) + len(outages) - len(worst),
        outages=tuple(
            Span(each.start_s, end_s if each.end_s is None else each.end_s, f"outage {finding_of(each)}")
            for each in sorted(worst, key=lambda each: each.start_s)
        ),
    )


def mark_kind(event: str) -> MarkKind | None:
    """The kind of mark for an event of this kind; None for none."""
    return _KINDS.get(event)


def legend(behind: ChartAnnotations) -> str:
    """A sentence that explains the marks and bands of all charts over time; "" without any."""
    there = {mark.kind for mark in behind.marks}
    sentences = [f"{SIGNS[kind]} marks {words}" for kind, words in _WORDS.items() if kind in there]
    if behind.faults:
        names = list(dict.fromkeys(fault.name for fault in behind.faults))
        more = ", …" if len(names) > _FAULTS_NAMED else ""
        sentences.append(
            f"a red band shows when a fault was active ({', '.join(names[:_FAULTS_NAMED])}{more})"
        )
    if behind.outages:
        sentences.append(
            "a band with a bar at its foot is an outage, from its first drop until all was settled"
        )
    if not sentences:
        return ""
    return (
        f"In all charts over time: {'; '.join(sentences)}. Point at one to read what it was; each is listed under"
        " “What stands out” or “Alerts and events”."
    )


def _faults(history: History, end_s: float, zero_s: Mapping[str, float | None]) -> Iterator[Span]:
    """The windows of the faults; one without an end lasts until the end of the record. `zero_s`: when nodes went down."""
    begun: dict[str, float] = {}
    for event in sorted(history.events, key=lambda each: each.at_ns):
        if event.kind == "fault":
            begun.setdefault(event.name, zero_s.get(event.name) or event.at_ns / _NS)
        elif event.kind == "fault_healed" and event.name in begun:
            yield Span(begun.pop(event.name), event.at_ns / _NS, printable(event.name))
    yield from (Span(start_s, end_s, printable(name)) for name, start_s in begun.items())


def _source_end(source: Source) -> int:
    """When its last sample was taken, in nanoseconds of the run."""
    return int(source.timeline.at_ns[-1]) if len(source.timeline) else 0
