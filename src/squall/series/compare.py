"""`squall compare`: is the new version of a service worse than the old one?

A side is a service to run against, or stored runs. Two services get their runs in turns (old, new, new, old, …), so
that a drift of the machine affects both alike. `squall.verdict.comparison` judges.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import msgspec

from squall.errors import ExitCode, PlanError, strongest
from squall.metrics.key_figures import RunFigures
from squall.record.verdicts import Outcome
from squall.reports.document import Report, RunLink, Section, Sentences, markdown_of, text_lines
from squall.series.base import Command, FinishedStep, Series, SeriesResult, Step, StepResult, Target
from squall.series.compare_sides import Given, Side, deciding_command, sides_of
from squall.verdict.comparison import RUNS_APART_MIN, RUNS_MAX, TOLERANCE, Comparison, compare, usable

if TYPE_CHECKING:
    from squall.fleet.base import Fleet
    from squall.scenario.models import Scenario

RUNS: Final = 6
COMMENT_FILE: Final = "comment.md"
_WIDTH: Final = 80
_JUDGED: Final = frozenset((ExitCode.PASSED, ExitCode.FAILED, ExitCode.INVALID, ExitCode.UNKNOWN))
"""Any other exit code of a run, such as that of Ctrl-C, becomes the exit code of the comparison."""
_ENDINGS: Final[dict[str, tuple[Outcome, ExitCode]]] = {
    "passed": ("passed", ExitCode.PASSED),
    "failed": ("failed", ExitCode.FAILED),
    "unknown": ("warning", ExitCode.UNKNOWN),
}


class Turn(StepResult, frozen=True, kw_only=True):
    """One run that the comparison carried out."""

    side: str
    connected: bool


class ComparisonResult(SeriesResult, frozen=True, kw_only=True):
    """The result of a comparison; `comparison.changes` has each metric."""

    comparison: Comparison
    turns: tuple[Turn, ...] = ()
    deciding_command: str = ""
    """The command that would give a verdict, if these runs do not."""


@dataclass(frozen=True, kw_only=True)
class CompareSeries(Series[str, Turn, ComparisonResult]):
    """A comparison with its settings."""

    name = "compare"
    title = "Comparison"
    called = "a comparison"
    step = "run"
    document = ComparisonResult
    results = "turns"
    run_folder = "{number:02}-{key}"
    populations_max = None
    command = Command(
        about="""Two URLs get the same load in turns (old, new, new, old, ...). The exit code is 99 if a metric is
    significantly worse, and by more than the tolerance. The load is that of --scenario and the flags, or else that of
    `squall echo`.

    Stored runs that were not taken in turns need 10 on each side for a verdict. With fewer, the changes are shown and
    the exit code is 112. If both sides are stored, reports are written only with --out.""",
        example="squall compare ws://new:8080/ --against ws://old:8080/ -c 200 -d 20s",
        flags=f"""
        --runs COUNT | runs | {RUNS} | runs for each URL; {RUNS_APART_MIN} if the other side has as many stored runs
        --tolerance SHARE | tolerance | {TOLERANCE:.0%} | largest change that is not a regression
        --settle DURATION | settle | 1s | pause between two runs
        """,
    )
    method = (
        "Each run counts as one measurement. Old and new are the medians over the runs.",
        "The change is the Hodges–Lehmann estimate of new / old, with the exact 95 % interval of the rank-sum test.",
        "A metric is worse if the change is significant after Holm's correction, and larger than the tolerance.",
    )

    new: Side
    old: Side
    runs: int | None = None
    tolerance: float = TOLERANCE
    settle_s: float = 1.0

    @property
    def urls(self) -> dict[str, tuple[str, ...]]:
        """The entry points of each side that needs runs."""
        return {name: side.urls for name, side in (("old", self.old), ("new", self.new)) if side.urls}

    def check(self) -> None:
        """Refuse invalid settings. Raises `PlanError`: one is invalid."""
        if self.runs is not None and not 1 <= self.runs <= RUNS_MAX:
            raise PlanError(f"runs: {self.runs:,} is not between 1 and {RUNS_MAX}")
        if not 0 <= self.tolerance < 1:
            raise PlanError(
                f"tolerance: {self.tolerance:.0%} is not between 0% and 100%", hint="write 5% or 0.05"
            )

    @classmethod
    def refusals(cls) -> dict[str, str]:
        """A comparison runs the scenario as it is, so it refuses fewer settings than other tests."""
        kept = ("name", "outputs.web", "outputs.prometheus", "outputs.linger")
        return {"target.url": "the URLs are NEW and --against"} | dict.fromkeys(
            kept, "it is for a single run"
        )

    def peak(self) -> int:
        """0, because a comparison never starts the bundled service."""
        return 0

    def steps(self, target: Target) -> Iterator[Step[str]]:  # noqa: ARG002 - the same for every scenario
        """The runs in turns."""
        stored = len(usable((*self.old.runs, *self.new.runs)))
        for pair in range(self.runs or (RUNS_APART_MIN if stored >= RUNS_APART_MIN else RUNS)):
            for side in reversed(self.urls) if pair % 2 else self.urls:
                settings = {"target.url": list(self.urls[side]), "outputs.junit": None}
                yield Step(requested=side, key=side, name=f"{side} {pair + 1}", settings=settings)

    def remaining(
        self, planned: Sequence[Step[str]], results: Sequence[Turn], _target: Target, /
    ) -> Sequence[Step[str]]:
        """The runs that are left; none if a service could not be reached."""
        return () if _is_down(results) else planned[len(results) :]

    def judge_step(self, step: FinishedStep[str]) -> Turn:
        """The outcome of one run; its checks stay in its own folder."""
        connected = bool(step.summary.connections.established)
        return Turn(**step.outcome() | {"bounds": ()}, side=step.requested, connected=connected)

    def combine(
        self, results: Sequence[Turn], left_out: Sequence[str | int] = (), folder: str = "", **_: Any
    ) -> ComparisonResult:
        """Compare the runs so far."""
        from squall.reports.comparison import verdict_of

        new, old = self._runs("new", results, folder), self._runs("old", results, folder)
        old, notes = self.old.matching(old, new)
        if folder:
            new, old = _with_chart_data(new), _with_chart_data(old)
        comparison = compare(new, old, self.tolerance, unfinished=_unfinished(results, left_out), notes=notes)
        outcome, code = _ENDINGS[comparison.truth]
        errors = {ExitCode(turn.exit_code) for turn in results} - _JUDGED
        needs_turns = comparison.truth == "unknown" and len(self.urls) < 2
        return ComparisonResult(
            outcome=outcome,
            exit_code=int(strongest({code, *errors})),
            verdict=verdict_of(comparison),
            left_out=tuple(left_out),
            folder=folder,
            comparison=comparison,
            turns=tuple(results),
            deciding_command=deciding_command(new[-1], old[-1], self.tolerance)
            if needs_turns and new and old
            else "",
        )

    def _runs(self, side: str, turns: Sequence[Turn], folder: str) -> list[RunFigures]:
        from squall.runner.stored_runs import read_run

        runs = [read_run(Path(folder, turn.folder)) for turn in turns if turn.side == side]
        for run in runs if len(self.urls) == 2 else ():
            # Both sides watch the same processes, so these figures belong to neither.
            for key in ("target_cpu", "target_memory"):
                run.figures.pop(key, None)
        return [*getattr(self, side).runs, *runs]

    def of_stored(self, out: str | None, *, html: bool = True) -> ComparisonResult:
        """Compare two stored sides; with `out`, write the reports there. Raises `StoreError`: that failed."""
        from squall.clock import RealClock
        from squall.store.folder import create_run_folder

        now_ns = RealClock().wall_ns()
        folder = "" if out is None else str(create_run_folder(out, self.name, now_ns))
        result = msgspec.structs.replace(self.combine((), folder=folder), started_wall_ns=now_ns)
        if folder:
            from squall.series.stored import write_result

            write_result(self, result, whole=True, html=html)
        return result

    @classmethod
    def sections(cls, result: ComparisonResult) -> list[Section]:
        """The tables and charts of the report."""
        from squall.reports.comparison import sections_of

        return sections_of(result.comparison, result.deciding_command)

    @classmethod
    def report(cls, result: ComparisonResult) -> Report:
        """The report of a result."""
        from squall.reports.comparison import notes_of

        return Report(
            title=cls.title,
            outcome=result.outcome,
            verdict=result.verdict,
            sections=cls.sections(result),
            notes=notes_of(result.comparison),
            method=cls.method,
            runs=[
                RunLink(name=each.folder, folder=each.folder, outcome=each.outcome) for each in result.turns
            ],
        )

    @classmethod
    def lines(cls, result: ComparisonResult) -> list[str]:
        """The report for a terminal. Sentences are wrapped; the command is not, so that it can be copied."""
        return [
            part
            for line in super().lines(result)
            for part in (
                [line]
                if not line or "  " in line or line.startswith("squall compare ")
                else text_lines(Sentences([line]), _WIDTH)
            )
        ]


SERIES: Final = CompareSeries


def _is_down(turns: Sequence[Turn]) -> bool:
    return any(not turn.connected and turn.exit_code in _JUDGED for turn in turns)


def _unfinished(turns: Sequence[Turn], left_out: Sequence[str | int]) -> str:
    if _is_down(turns):
        return f"the {turns[-1].side} service was not reachable in run {len(turns)}"
    if left_out or any(turn.exit_code not in _JUDGED for turn in turns):
        return f"the comparison was stopped at run {len(turns)} of {len(turns) + len(left_out)}"
    return ""


def _with_chart_data(runs: Sequence[RunFigures]) -> list[RunFigures]:
    from squall.reports.comparison import typical_run
    from squall.runner.stored_runs import with_timeline

    drawn = typical_run(runs)
    return [with_timeline(run) if run is drawn else msgspec.structs.replace(run, timeline=()) for run in runs]


def write_for_ci(result: ComparisonResult, junit: str | Path | None) -> None:
    """Write the JUnit file, and into the result's folder the Markdown for a pull request, which has no links.

    Raises:
        StoreError: a file cannot be written.
    """
    from squall.reports.comparison import cases_of
    from squall.reports.junit import suite_xml
    from squall.store.folder import with_its_folder, write_whole

    report = CompareSeries.report(result)
    if result.folder:
        brief = replace(
            report, sections=[each for each in report.sections if each.on_terminal], runs=(), method=()
        )
        write_whole(Path(result.folder, COMMENT_FILE), markdown_of(brief, {}).encode())
    if junit is not None:
        xml = suite_xml(
            CompareSeries.name,
            cases_of(result.comparison),
            started_wall_ns=result.started_wall_ns or 0,
            duration_s=result.duration_s,
            facts={"outcome": result.outcome, "exit_code": str(result.exit_code)},
            output=[result.verdict, *report.notes],
        )
        write_whole(with_its_folder(Path(junit)), xml)


async def execute_comparison(
    new: Given,
    against: Given,
    *,
    runs: int | None = None,
    tolerance: float = TOLERANCE,
    settle: float | str | None = None,
    junit: str | Path | None = None,
    scenario: Scenario | str | Path | Mapping[str, Any] | None = None,
    out: str | Path | None = None,
    fleet: Callable[[], Fleet] | None = None,
    **settings: Any,
) -> ComparisonResult:
    """Compare a new version of a service with an old one.

    Args:
        new, against: each a URL, a run folder, a folder of runs or a baseline file; or a list of them.
        runs: how many runs each URL gets; by default 6.
        tolerance: the largest change that is not a regression, as a share.
        settle: the pause between two runs; by default a second.
        junit: a file for the verdict as JUnit XML.
        scenario, out, fleet, settings: see `squall.series.run.run_test`. Two stored sides write files only with `out`.

    Raises:
        SquallError: a side cannot be read, or the runs could not start.
    """
    from squall.series.run import run_test

    sides = sides_of(new, against, Path(), Path("runs"))
    series = CompareSeries.requested("full", **sides, runs=runs, tolerance=tolerance, settle=settle)
    if series.urls:
        url = series.new.urls or series.old.urls
        result = await run_test(series, url, scenario=scenario, out=out, fleet=fleet, settings=settings)
    else:
        result = series.of_stored(None if out is None else str(out))
    write_for_ci(result, junit)
    return result
