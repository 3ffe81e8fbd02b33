"""The watched machines as tables and charts: target first, then squall itself, then the host.

Figures refer to the sustained phases, or to the whole run if there was none. A target that was not watched is shown as
*not measured*.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, Literal

import numpy as np

from squall.charts.chart import Chart, Line
from squall.charts.scales import Unit, quantity
from squall.metrics.summary_document import ResourceFigure, SourceSummary, Summary
from squall.reports.chart_annotations import ChartAnnotations
from squall.reports.document import Block, Column, Folded, Sentences, printable, table_of
from squall.reports.wording import LINES_MAX, left_out, sentences
from squall.statistics.formatting import NOT_MEASURED, count
from squall.statistics.history import History, Source

_ROLES: Final[tuple[str, ...]] = ("target", "generator", "host")


def machines(summary: Summary) -> Iterator[Block]:
    """Each machine with its main figures, what could not be measured, and all averages and peaks."""
    sources = sorted(summary.resources.items(), key=lambda item: _ROLES.index(item[1].role))
    if not any(source.role == "target" for _, source in sources):
        yield Sentences([f"The target: {NOT_MEASURED}, nothing was configured to watch it."])
    if not sources:
        return
    yield table_of("Machines", _MACHINE, sources)
    yield Sentences(
        [
            f"{name}: {count(source.problems)} of {count(source.looks)} samples failed, the last: {source.last_problem}"
            for name, source in sources
            if source.problems
        ]
    )
    rows = [(name, *each) for name, source in sources for each in _figures(source).items()]
    table = table_of("Averages and peaks", _FIGURE, rows)
    words = "Averages and peaks of the sustained phases, or of the whole run where there was none"
    yield Folded(words, [table], brief=False)


def _shown(figure: str, value: float | None) -> str:
    return NOT_MEASURED if value is None else quantity(value, _UNITS.get(figure, "count"))


def _figures(source: SourceSummary) -> dict[str, ResourceFigure]:
    return source.sustained or source.run


def _of_machine(
    name: str, figure: str, which: Literal["average", "peak"]
) -> Column[tuple[str, SourceSummary]]:
    def cell(each: tuple[str, SourceSummary]) -> str:
        value = _figures(each[1]).get(figure)
        if value is None:
            return NOT_MEASURED if name == "CPU" else ""
        if name == "overflows" and not value.peak:
            return ""
        return _shown(figure, getattr(value, which))

    return Column(name, cell)


_MACHINE: Final[Sequence[Column[tuple[str, SourceSummary]]]] = (
    Column("machine", lambda each: each[0]),
    _of_machine("CPU", "cpu_share", "average"),
    _of_machine("peak", "cpu_share", "peak"),
    _of_machine("busiest thread", "cpu_thread_max_cores", "peak"),
    _of_machine("throttled", "cpu_throttled_share", "average"),
    _of_machine("memory", "memory_share", "average"),
    _of_machine("peak", "memory_share", "peak"),
    _of_machine("size", "memory_bytes", "peak"),
    _of_machine("overflows", "accept_overflows", "peak"),
)
_FIGURE: Final[Sequence[Column[tuple[str, str, ResourceFigure]]]] = (
    Column("machine", lambda each: each[0]),
    Column("figure", lambda each: each[1].removesuffix("_hz").replace("_", " ")),
    Column("average", lambda each: _shown(each[1], each[2].average)),
    Column("peak", lambda each: _shown(each[1], each[2].peak)),
    Column("samples", lambda each: count(each[2].looks)),
)


_FIGURES: Final[tuple[tuple[str, str, Unit, tuple[str, ...]], ...]] = (
    ("CPU", "Share of the cores that each may use.", "share", ("cpu_share",)),
    ("Cores in use", "The busiest process and thread beside the whole.", "cores",
     ("cpu_cores", "cpu_process_max_cores", "cpu_thread_max_cores")),
    ("Throttled by a quota", "Share of the CPU quota periods.", "share", ("cpu_throttled_share",)),
    ("Memory", "Resident.", "bytes", ("memory_bytes",)),
    ("Memory share", "Share of the memory limit, or of the host's memory.", "share", ("memory_share",)),
    ("Descriptors", "Open files and sockets.", "count", ("descriptors",)),
    ("Threads", "", "count", ("threads",)),
    ("Network", "Received and sent.", "bytes/s", ("received_bytes_hz", "sent_bytes_hz")),
    ("Waiting to be accepted", "Also those rejected by a full accept queue.", "count", ("accept_queue", "accept_overflows")),
)  # fmt: skip
_UNITS: Final = {name: unit for _, _, unit, names in _FIGURES for name in names}
_WORDS: Final = {
    "cpu_process_max_cores": "busiest process",
    "cpu_thread_max_cores": "busiest thread",
    "received_bytes_hz": "received",
    "sent_bytes_hz": "sent",
    "accept_queue": "waiting",
    "accept_overflows": "turned away",
}


def resources(history: History, behind: ChartAnnotations) -> list[Chart]:
    """The charts: one for each share, one for each other figure of each role, then the sources' own figures."""
    sources = sorted(history.sources.values(), key=lambda each: _ROLES.index(each.role))
    charts: list[Chart] = []
    for title, note, unit, names in _FIGURES:
        if unit == "share":
            charts += _compared(title, note, unit, names, sources, behind)
            continue
        for role in _ROLES:
            mine = [each for each in sources if each.role == role]
            charts += _compared(f"{title}: the {role}", note, unit, names, mine, behind)
    for source in sources:
        charts += _own(source, behind)
    return charts


def _compared(
    title: str,
    note: str,
    unit: Unit,
    names: tuple[str, ...],
    sources: Sequence[Source],
    behind: ChartAnnotations,
) -> Iterator[Chart]:
    """One chart of these figures of these sources; none if nothing was measured."""
    there = {
        (source, name): highest
        for name in names
        for source in sources
        if (highest := _highest(source, name)) is not None
    }
    first = sorted(there, key=lambda each: (names.index(each[1]), -there[each]))[:LINES_MAX]
    alone = all(name == names[0] and name not in _WORDS for _, name in there)
    lines = [
        _sampled(source, name, _words(source, name, alone=alone))
        for source, name in there
        if (source, name) in first
    ]
    if lines:
        about = "" if alone and len(names) > 1 else note  # it refers to the label before it
        yield behind.chart(title, unit, lines, note=sentences(about, left_out(len(there))))


def _own(source: Source, behind: ChartAnnotations) -> Iterator[Chart]:
    """The socket states of a source, and the figures that the user chose."""
    for prefix, title in (("tcp:", "Sockets by state"), ("custom:", "Custom metrics")):
        names = [name for name in source.timeline.names() if name.startswith(prefix)]
        chosen = sorted(names, key=lambda name: -source.timeline.total(name))[:LINES_MAX]
        lines = [_sampled(source, name, name.removeprefix(prefix).replace("_", " ")) for name in chosen]
        if lines:
            note = left_out(len(names))
            yield behind.chart(f"{title}: {printable(source.name)}", "count", lines, note=note)


def _words(source: Source, name: str, *, alone: bool) -> str:
    return printable(source.name if alone else f"{source.name}: {_WORDS.get(name, 'all')}")


def _highest(source: Source, name: str) -> float | None:
    most = source.timeline.most(name)
    there = most[~np.isnan(most)]
    return float(there.max()) if len(there) else None


def _sampled(source: Source, name: str, words: str) -> Line:
    line = source.timeline
    return Line(
        name=words, x=line.at_s(), y=line.mean(name), low=line.least(name), high=line.most(name),
        gap=2.5 * line.grain_s, key=f"{source.name}:{name}",
    )  # fmt: skip
