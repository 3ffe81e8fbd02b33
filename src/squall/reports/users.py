"""The users of a run in its report: their asks and actions by name, and their problems."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from squall.metrics.summary_document import ActionSummary, Summary
from squall.record.users import UserProblem
from squall.reports.document import Block, Column, Sentences, table_of
from squall.statistics.formatting import count, milliseconds
from squall.units import counted

_Row = tuple[str, ActionSummary]
_PROBLEMS_MAX: Final = 10
_NAMED: Final = {"error": "Error", "failure": "Failure", "duplicate": "Duplicate"}
"""The other kinds of problems are warnings at the top of the report."""


def users(summary: Summary) -> Iterator[Block]:
    """Nothing for a run without users."""
    figures = summary.users
    if figures.asks:
        outcomes = [_count("unanswered", "failed"), _count("wrong", "wrong"), _count("late", "late")]
        yield table_of("Asks and broadcasts", _columns("ask", outcomes), figures.asks.items())
    if figures.actions:
        yield table_of("Actions", _columns("action", [_count("failed", "failed")]), figures.actions.items())
    if problems := [each for each in figures.problems if each.kind in _NAMED]:
        more = len(problems) - _PROBLEMS_MAX
        rest = [f"{counted(more, 'more is', 'more are')} in summary.json."] if more > 0 else []
        yield Sentences([*map(_problem, problems[:_PROBLEMS_MAX]), *rest])


def _problem(problem: UserProblem) -> str:
    return f"{_NAMED[problem.kind]}, {counted(problem.count, 'time')}: {problem.text}"


def _count(title: str, field: str, *, brief: bool = True) -> Column[_Row]:
    return Column(title, lambda row: count(getattr(row[1], field)), brief=brief)


def _columns(title: str, outcomes: list[Column[_Row]]) -> list[Column[_Row]]:
    return [
        Column(title, lambda row: row[0]),
        _count("count", "count"),
        *outcomes,
        _count("interrupted", "interrupted", brief=False),
        Column("p50", lambda row: milliseconds(row[1].response.p50)),
        Column("p95", lambda row: milliseconds(row[1].response.p95), brief=False),
        Column("p99", lambda row: milliseconds(row[1].response.p99)),
        Column("max", lambda row: milliseconds(row[1].response.max), brief=False),
        Column("p99 of service time", lambda row: milliseconds(row[1].service.p99), brief=False),
    ]
