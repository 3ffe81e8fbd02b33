"""The charts of a run, all over one time axis. Draws nothing and computes nothing.

Each function makes the charts of one section; a chart without data is left out, unless that itself is informative. The
series of a chart have the same names as in the page's data.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final

import numpy as np

from squall.charts.chart import Bound, Chart, Floats, Line, as_array
from squall.charts.scales import Kind, Unit
from squall.errors import ScenarioError
from squall.metrics.summary_document import Summary
from squall.record.verdicts import Judgement
from squall.reports.chart_annotations import ChartAnnotations, chart_annotations
from squall.reports.document import printable
from squall.reports.wording import LINES_MAX, left_out, sentences
from squall.statistics.history import History
from squall.statistics.phases import settled
from squall.statistics.timeline import Timeline
from squall.verdict.expressions import parse

_BETWEEN_MAX: Final = 3_600
_LOGARITHMIC_FROM: Final = 40
"""If the maximum is this many times the usual value, a linear axis would show only the maximum."""


def connections(history: History, behind: ChartAnnotations) -> list[Chart]:
    """Held connections, and new, closed and dropped ones."""
    run = history.run
    levels = [_line(run, "planned", "planned", faint=True, look="step"), _line(run, "held", "held", colour=1)]
    held = "At the end of each second, beside the plan."
    moves = {"established": 3, "failed": 2, "dropped": 4, "reconnected": 1, "closed": 6}
    moved = "New connections, and those that ended: closed by squall as planned, or dropped."
    took = "From the start of the TCP connect to the accepted upgrade."
    return [
        behind.chart("Connections held", "count", levels, note=held),
        *_counts(
            run, behind, "Opened and closed", "/s", {name: (name, moves[name]) for name in moves}, moved
        ),
        *_times(run, behind, "Time to connect", "connect", took),
    ]


def latency(history: History, behind: ChartAnnotations, judged: Iterable[Judgement] = ()) -> list[Chart]:
    """Percentiles of each second, and the silences."""
    run = history.run
    fan = _fan(run, "response", _COLOURS)
    due = "From the moment a message was due to its reply: percentiles of each second."
    kind, bounds = _kind(run, "response"), list(_bounds(judged))
    stamped = "From the sender's time stamp to the arrival, by two clocks: percentiles of each second."
    every = ("p50", "p90", "p99", "max")
    return [
        behind.chart("Response time", "ms", fan, y_kind=kind, bounds=bounds, note=due),
        *_silence(history, behind),
        *_times(run, behind, "Delay of pushes", "push_delay", stamped, every),
        *_times(run, behind, "Ping", "ping", "From a ping to its pong."),
    ]


def _silence(history: History, behind: ChartAnnotations) -> Iterator[Chart]:
    """The silences, if there was anything to receive."""
    run = history.run
    if _is_ever(run.silence_ms) and (run.total("sent") or run.total("pushed")):
        line = Line(
            name="longest silence", x=run.at_s(), y=run.silence_ms, look="bars", colour=4, middle="greatest", key="silence"
        )  # fmt: skip
        note = (
            "The longest time in which nothing arrived on any connection of a worker, at the second in which something"
            " came again: a stall shows here."
        )
        yield behind.chart("Silence", "ms", [line], note=note)


def distribution(history: History) -> list[Chart]:
    """The distribution of the times in the summary's latency, with equal space for each nine."""
    phases = settled(history.phases) or frozenset(phase.id for phase in history.phases)
    lines = []
    for name, words, colour in (
        ("response", "response, from when it was due", 1),
        ("service", "service, from when it was sent", 3),
    ):
        curve = history.answered(name, phases).curve_ns()
        lines.append(
            Line(
                name=words,
                x=[share for share, _ in curve],
                y=[value / 1e6 for _, value in curve],
                middle="greatest",
                colour=colour,
                key=f"curve:{name}",
            )
        )
    names = ", ".join(
        dict.fromkeys(phase.name.replace("_", " ") for phase in history.phases if phase.id in phases)
    )
    return [
        Chart(
            title="Distribution of latency",
            unit="ms",
            x_unit="quantile",
            x_kind="nines",
            lines=lines,
            note=f"Share of answers at least this fast; each further nine takes the same space. Of {names or 'the run'}.",
        )
    ]


def throughput(history: History, behind: ChartAnnotations) -> list[Chart]:
    """Messages and bytes per second."""
    run = history.run
    names = {
        "intended": ("due", 6),
        "sent": ("sent", 3),
        "delivered": ("delivered", 1),
        "pushed": ("pushed", 4),
    }
    if not run.total("delivered"):
        names["messages_received"] = ("received", 1)
    lines = [
        _line(run, name, words, colour=colour, faint=name == "intended")
        for name, (words, colour) in names.items()
        if run.total(name)
    ]
    came = ", and pushed without being asked for" if run.total("pushed") else ""
    note = f"By second: due by the schedule, sent, and seen to arrive{came}."
    moved = {"bytes_sent": ("sent", 3), "bytes_received": ("received", 1)}
    return [
        behind.chart("Messages", "/s", lines, note=note),
        *_counts(run, behind, "Bytes", "bytes/s", moved, "Payload of messages, by second."),
    ]


_WRONG: Final = (
    *("not_sent", "lost", "unknown", "duplicated", "reordered", "late"),
    *("corrupted_body", "corrupted_header", "unexpected"),
)


def errors(history: History, behind: ChartAnnotations) -> list[Chart]:
    """Failures of connections and messages by kind, and how connections were closed."""
    run = history.run
    groups = {
        "Errors of connections": ("By step, kind, and who caused them.", _named(run, "trouble:")),
        "Close codes": ("1000 and 1001 are normal closures.", _named(run, "close:")),
        "Messages that went wrong": (
            "Counted when a connection ends or drains, which is later than they were sent.",
            [name for name in _WRONG if run.total(name)],
        ),
    }
    charts = []
    for title, (note, names) in groups.items():
        shown = sorted(names, key=lambda name: -run.total(name))[:LINES_MAX]
        if lines := [_bars(run, name, _plain(name)) for name in shown]:
            note_text = sentences(note, left_out(len(names), "kind"))
            charts.append(behind.chart(title, "/s", lines, note=note_text))
    if _is_ever(run.mean("pushes_missing")):
        line = _line(run, "pushes_missing", "missing", colour=2)
        note = "Skipped sequence numbers that are still missing, at the end of each second."
        charts.append(behind.chart("Missing pushes", "count", [line], note=note))
    return charts


def sending_failures(summary: Summary, behind: ChartAnnotations) -> list[Chart]:
    """Messages with a bad outcome or a retry, by the time of their first send."""
    seconds, width_s = summary.sent_badly.seconds, summary.sent_badly.width_s
    by_second = {each.second: each for each in seconds}
    at = _with_those_between(by_second, width_s, behind.x_range[1])
    x = [second + width_s for second in at]
    lines = []
    for name, words, colour in (("lost", "lost", 2), ("unknown", "unknown", 4), ("retried", "sent again", 1)):
        if any(getattr(each, name) for each in seconds):
            y = [getattr(by_second[second], name) / width_s if second in by_second else 0.0 for second in at]
            key = f"sending:{name}"
            lines.append(Line(name=words, x=x, y=y, look="bars", colour=colour, middle="greatest", key=key))
    if not lines:
        return []
    note = "By the second in which they were sent."
    return [behind.chart("Messages that were lost, unknown or sent again", "/s", lines, note=note)]


def _with_those_between(seconds: Collection[int], width_s: int, end_s: float) -> list[int]:
    """These seconds and the good ones around them, so that the chart falls to zero between them.

    In a long run only some of the good ones: those next to each bad one, and at most `_BETWEEN_MAX` others.
    """
    last = max(int(end_s - 1), *seconds, 0) if seconds else 0
    each_s = width_s * max(1, -(-last // (width_s * _BETWEEN_MAX)))
    beside = (second + side for second in seconds for side in (-width_s, width_s))
    good = {*range(0, last + 1, each_s), *(second for second in beside if 0 <= second <= last)}
    return sorted({*seconds, *good})


def generator(history: History, behind: ChartAnnotations) -> list[Chart]:
    """The load generator, as measured by its workers."""
    late = "How late messages were sent, because of squall's own lag or the target's backpressure."
    charts = [*_times(history.run, behind, "Send lag", "lag", late)]
    levels: tuple[tuple[str, str, Unit, str], ...] = (
        ("generator_cpu", "CPU of the generator", "cores", "Cores in use by all workers together."),
        ("generator_rss", "Memory of the generator", "bytes", "Resident memory of all workers together."),
        ("loop_lag_ms", "Event loop lag", "ms", "The longest of any worker in each second."),
        ("blocked", "Blocked connections", "count", "Their peer did not read what was sent."),
    )
    for name, title, unit, note in levels:
        if _is_ever(history.run.mean(name)):
            charts.append(behind.chart(title, unit, [_line(history.run, name, title, colour=1)], note=note))
    return charts


def places(history: History, behind: ChartAnnotations) -> list[Chart]:
    """Each entry point and node separately, if there are several."""
    if len(history.places) < 2:
        return []
    named = [(number, printable(history.endpoint_name(number))) for number in _worst_endpoints(history)]
    more = left_out(len(history.endpoint_numbers), "endpoint")
    cut = sentences("Those that dropped the most and those with the highest p99.", more) if more else ""
    held = [_line(history.run, f"{number}:held", name) for number, name in named]
    delivered = [_line(history.run, f"{number}:delivered", name) for number, name in named]
    charts = [
        behind.chart("Held by endpoint", "count", held, note=cut),
        behind.chart("Delivered by endpoint", "/s", delivered, note=cut),
    ]
    for what, title in (
        ("p50", "Median response time by endpoint"),
        ("p99", "p99 of response time by endpoint"),
    ):
        lines = [_percentile(history.run, f"{number}:response", what, name) for number, name in named]
        kind = _kind(history.run, "response")
        charts.append(behind.chart(title, "ms", lines, y_kind=kind, note=cut))
    return charts


def _worst_endpoints(history: History) -> list[int]:
    """The endpoints to draw: those with the most drops and the slowest, so that a failed one is always among them."""
    numbers, run = history.endpoint_numbers, history.run
    if len(numbers) <= LINES_MAX:
        return numbers
    p99_ns = {each: run.whole(f"{each}:response").quantile_ns(0.99) or 0 for each in numbers}
    dropped = {each: run.total(f"{each}:dropped") for each in numbers}
    worst = sorted(numbers, key=lambda each: (-dropped[each], -p99_ns[each]))
    chosen = [each for each in worst if dropped[each]][: LINES_MAX // 2]
    rest = sorted((each for each in numbers if each not in chosen), key=lambda each: -p99_ns[each])
    return sorted([*chosen, *rest[: LINES_MAX - len(chosen)]])


def overview(history: History, summary: Summary) -> dict[str, Chart]:
    """The charts of a short report, each with a file name; only those with data."""
    behind = chart_annotations(history, summary.outages, summary.faults.failovers)
    charts = {
        "connections": connections(history, behind)[0],
        "response-time": latency(history, behind, summary.verdict.judgements or ())[0],
        "distribution": distribution(history)[0],
        "messages": throughput(history, behind)[0],
    }
    return {
        name: chart
        for name, chart in charts.items()
        if any(np.isfinite(as_array(line.y)).any() for line in chart.lines)
    }


def _is_ever(values: Floats) -> bool:
    """Whether it was measured and is not always zero."""
    return bool(np.nan_to_num(values).any())


def _counts(
    run: Timeline,
    behind: ChartAnnotations,
    title: str,
    unit: Unit,
    names: Mapping[str, tuple[str, int]],
    note: str,
) -> Iterator[Chart]:
    """Counts by second, each with its words and colour; no chart if all are 0."""
    lines = [
        _line(run, name, words, colour=colour) for name, (words, colour) in names.items() if run.total(name)
    ]
    if lines:
        yield behind.chart(title, unit, lines, note=note)


def _times(
    run: Timeline,
    behind: ChartAnnotations,
    title: str,
    name: str,
    note: str,
    quantiles: Iterable[str] = ("p50", "p99", "max"),
) -> Iterator[Chart]:
    """Percentiles by second; no chart if nothing was measured."""
    if lines := _fan(run, name, quantiles):
        yield behind.chart(title, "ms", lines, note=note, y_kind=_kind(run, name))


def _line(run: Timeline, name: str, words: str, **style: object) -> Line:
    return Line(
        name=words, x=run.at_s(), y=run.mean(name), low=run.least(name), high=run.most(name),
        gap=2.5 * run.grain_s, key=name, **style,  # type: ignore[arg-type]  # the other fields of a line
    )  # fmt: skip


def _bars(run: Timeline, name: str, words: str) -> Line:
    return Line(name=words, x=run.at_s(), y=run.mean(name), high=run.most(name), look="bars", key=name)


def _percentile(run: Timeline, name: str, what: str, words: str, **style: object) -> Line:
    return Line(
        name=words, x=run.at_s(), y=run.milliseconds(name, what), middle="greatest",
        gap=2.5 * run.grain_s, key=f"{name}.{what}", **style,  # type: ignore[arg-type]  # the other fields of a line
    )  # fmt: skip


_COLOURS: Final = {"p50": 1, "p90": 3, "p99": 2, "p999": 4, "max": 6}


def _fan(run: Timeline, name: str, quantiles: Iterable[str]) -> list[Line]:
    """Percentiles as lines, each filled down to the one below; none if nothing was measured."""
    lines: list[Line] = []
    for what in quantiles if run.has(name).any() else ():
        floor = lines[-1].y if lines else None
        words = "p99.9" if what == "p999" else what
        lines.append(_percentile(run, name, what, words, colour=_COLOURS[what], floor=floor))
    return lines


def _kind(run: Timeline, name: str) -> Kind:
    there = run.has(name)
    if not there.any():
        return "linear"
    medians = np.sort(run.milliseconds(name, "p50")[there])
    greatest = run.milliseconds(name, "max").max(where=there, initial=0.0)
    return "log" if 0 < _LOGARITHMIC_FROM * medians[len(medians) // 2] < greatest else "linear"


def _named(run: Timeline, start: str) -> list[str]:
    return [name for name in run.names() if name.startswith(start)]


def _plain(name: str) -> str:
    kind, _, rest = name.partition(":")
    return printable(f"code {rest}" if kind == "close" else rest or kind.replace("_", " "))


def _bounds(judged: Iterable[Judgement]) -> Iterator[Bound]:
    """The bounds on percentiles of all response times, as lines to compare with the curves."""
    for each in judged:
        if each.source != "threshold" or not each.name.startswith("ws_response_time"):
            continue
        try:
            bound = parse(each.name, each.bound)
        except ScenarioError:
            continue  # not in a scenario's syntax: it is in the table
        if bound.operator in ("<", "<=") and bound.selection.type is None and bound.aggregation != "avg":
            yield Bound(bound.limit, f"bound {each.bound}")
