"""What was judged, and what to do about it: the tables of both, and the figure of a bound in its unit."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, get_args

from squall.charts.scales import Unit, quantity
from squall.errors import ScenarioError
from squall.findings.advice import Recommendation, advice_context, recommendations
from squall.findings.failover_advice import failover_advice
from squall.metrics.summary_document import Summary
from squall.record.run import RunRecord
from squall.record.verdicts import Judgement
from squall.reports.document import Block, Column, Folded, Sentences, table_of
from squall.reports.wording import sorted_judgements
from squall.statistics.formatting import NOT_MEASURED, duration, megabytes, milliseconds, percent, plain, rate
from squall.units import counted
from squall.verdict.expressions import parse


def judged(summary: Summary, *, running: bool) -> Iterator[Block]:
    """Every bound, the failed ones first; the integrity checks that passed are folded."""
    judgements = sorted_judgements(summary)
    if not judgements:
        missing = "Bounds are judged when the run is over." if running else f"Bounds: {NOT_MEASURED}."
        yield Sentences([missing], brief=False)
    held = [each for each in judgements if each.source == "integrity" and each.truth == "passed"]
    if others := [each for each in judgements if each not in held]:
        yield table_of("Every bound with its figure", _BOUNDS, others, lambda each: each.truth, whole=True)
    if held:
        names = ", ".join(each.name for each in held)
        table = table_of("Integrity checks that passed", _BOUNDS, held, lambda each: each.truth)
        yield Folded(f"passed {counted(len(held), 'integrity check')}: {names}", [table])


def advised(record: RunRecord, summary: Summary) -> Iterator[Block]:
    """The recommendations; nothing for a run without verdict."""
    if record.verdict is None:
        return
    kinds = {each.kind for each in summary.errors if each.step in ("connect", "tls", "upgrade")}
    of_faults = [one for each in summary.faults.failovers for one in failover_advice(each, kinds)]
    if advice := [*of_faults, *recommendations(advice_context(record, summary.alerts))]:
        yield table_of("What to do", _ADVICE, advice, brief=False)
    else:
        yield Sentences(["No recommendations."], brief=False)


def judged_figure(judged: Judgement) -> str:
    """The measured figure, in the unit of its bound."""
    if judged.source != "threshold":
        # Only the name of these bounds is known; those without a unit are counts and scores.
        words = judged.bound.partition(" (")[0]
        if " ms" in words:
            return milliseconds(judged.figure)
        if words.endswith((" s", " min")):
            return duration(judged.figure)
        return percent(judged.figure) if "%" in words or "planned level" in words else plain(judged.figure)
    try:
        bound = parse(judged.name, judged.bound)
    except ScenarioError:
        return plain(judged.figure)  # not in a scenario's syntax
    unit = bound.metric.unit
    if judged.figure is None:
        return NOT_MEASURED
    if bound.metric.kind == "counter" and bound.aggregation == "rate":
        if unit == "bytes":
            return f"{megabytes(judged.figure)}/s"
        return rate(judged.figure, "msg" if unit == "messages" else unit)
    if unit in get_args(Unit):
        return quantity(judged.figure, unit)  # type: ignore[arg-type]  # one of them, as just seen
    return rate(judged.figure, "msg") if unit == "messages a second" else plain(judged.figure)


_BOUNDS: Final[Sequence[Column[Judgement]]] = (
    Column("verdict", lambda each: each.truth),
    Column("bound", lambda each: f"{each.name} {each.bound}"),
    Column("figure", judged_figure, brief=False),
    Column("evidence", lambda each: each.evidence),
    Column("required", lambda each: "" if each.required else "not required"),
)
_ADVICE: Final[Sequence[Column[Recommendation]]] = (
    Column("about", lambda each: {"target": "the target", "squall": "the test"}[each.about]),
    Column("advice", lambda each: each.advice),
    Column("because", lambda each: "; ".join(each.evidence)),
)
