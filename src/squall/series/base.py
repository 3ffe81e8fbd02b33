"""The common base of all packaged tests: their steps, settings, results and reports.

A packaged test is a series of **steps**, each a run with its own scenario: the levels of a scaling test, the sending
patterns of an ordering test. To add one, write a file here with a subclass of `Series` and its Python operation, and
add a line to `catalogue.py`. The command with its flags, the checks of its settings, the result folder, the HTML page,
and its place in `squall runs`, `show` and `report` follow from that (`run.py`, `stored.py`).

The modules of tests import nothing heavy at the top, because `squall --help` loads all of them.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final, Generic, Literal, Self, TypeVar

import msgspec

from squall.errors import ExitCode, PlanError, strongest
from squall.flags import Flag, flags_in
from squall.metrics.summary_document import Summary
from squall.record.verdicts import CheckResult, Judgement, Outcome
from squall.reports.document import Report, RunLink, Section, Sentences, text_of
from squall.scale import Scale
from squall.units import parse_duration_s

if TYPE_CHECKING:
    from squall.scenario.models import Scenario

CONNECTS_HZ: Final = 500
"""Connections per second while ramping up and down."""
RAMP_MIN_S: Final = 0.2

_SETTLE: Final = "--settle DURATION | settle | | pause between two runs; the default depends on the scale"

_OUTCOMES: Final[dict[str | None, Outcome]] = {"passed": "passed", "failed": "failed"}

T = TypeVar("T")


class StepResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of one step. `bounds` has every check of its run, with the measured value and the evidence."""

    folder: str
    """The folder of its run, within the folder of the series."""
    outcome: Outcome
    valid: bool
    exit_code: int
    reasons: tuple[str, ...]
    bounds: tuple[Judgement, ...] = ()
    verdict: str = ""
    """The result in one sentence."""

    @property
    def label(self) -> str:
        """The name of the step in reports."""
        return "the run"

    @property
    def why(self) -> tuple[str, ...]:
        """Why the step did not pass; empty if it did."""
        return () if self.outcome == "passed" else self.reasons


class SeriesResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of the whole test."""

    outcome: Outcome
    exit_code: int
    verdict: str
    """The result in one sentence."""
    left_out: tuple[str | int, ...] = ()
    """The steps that did not run."""
    folder: str = ""
    started_wall_ns: int | None = None
    duration_s: float | None = None
    connections_peak: int | None = None


S = TypeVar("S", bound=StepResult)
R = TypeVar("R", bound=SeriesResult | StepResult)


@dataclass(frozen=True, kw_only=True)
class Step(Generic[T]):
    """One run of a test: what was requested, and the settings that this step adds to those of the test."""

    requested: T
    key: str
    """Identifies the step: the run's name ends with it, and its folder is named after it."""
    settings: Mapping[str, Any]
    thresholds: Sequence[Mapping[str, Any]] = ()
    """Thresholds in addition to those of the scenario."""
    path: str = ""
    """The path of the bundled service that this step needs."""
    name: str | int = ""
    """Its name in the list of steps that were not carried out; by default `key`."""


@dataclass(frozen=True, kw_only=True)
class Command:
    """The command of a test.

    Its flags set arguments of the test, or with a point a field of one: `faults.network_drop_rate`.
    """

    about: str
    example: str
    flags: str = ""
    """A table as `squall.flags` describes it."""
    sizes: Mapping[str, str] = field(default_factory=dict)
    """Flags of `squall run`, by name, that set an argument of the test."""


@dataclass(frozen=True)
class Target:
    """The target of a test: a scenario with the settings that all steps share."""

    scenario: Scenario
    bundled: bool
    """Whether the target is the bundled service."""


@dataclass(frozen=True, kw_only=True)
class FinishedStep(Generic[T]):
    """A finished step: what was requested, its scenario, and the summary and the folder of its run."""

    requested: T
    scenario: Scenario
    summary: Summary
    folder: Path

    @property
    def checks(self) -> tuple[Judgement, ...]:
        """Every check of the run."""
        return tuple(self.summary.verdict.judgements or ())

    def outcome(
        self, held: str = "every bound held", *, failed: bool = False, more: Sequence[str] = ()
    ) -> dict[str, Any]:
        """The fields that every `StepResult` has.

        `held` is the sentence for a step that passed. `failed`: it failed for one of the reasons in `more`, which the run's
        own verdict does not have.
        """
        verdict = self.summary.verdict
        reasons = (*more, *(verdict.reasons or ()))
        outcome: Outcome = "failed" if failed else _OUTCOMES.get(verdict.outcome, "warning")
        codes = {ExitCode.UNKNOWN if verdict.exit_code is None else ExitCode(verdict.exit_code)}
        return {
            "folder": str(self.folder),
            "outcome": outcome,
            "valid": bool(verdict.valid),
            "exit_code": int(strongest(codes | ({ExitCode.FAILED} if failed else set()))),
            "reasons": reasons,
            "bounds": self.checks,
            "verdict": _sentence(outcome, [each.removeprefix("failed: ") for each in reasons], held),
        }


@dataclass(frozen=True, kw_only=True)
class Series(ABC, Generic[T, S, R]):
    """A packaged test with its settings. Subclasses are frozen dataclasses of those settings."""

    name: ClassVar[str]
    """The name of the command, the folder and the files."""
    title: ClassVar[str]
    """The title of the report."""
    called: ClassVar[str]
    """The test as a phrase: "a scaling test"."""
    step: ClassVar[str]
    """The word for one of its runs: "level"."""
    document: ClassVar[type[Any]]
    """The type of the result."""
    results: ClassVar[str] = ""
    """The field of the result that has the steps' results; empty if the test is a single run."""
    command: ClassVar[Command]
    refused: ClassVar[Mapping[str, str]] = {}
    """Settings that this test rejects, with the reason, in addition to those that every series rejects."""
    is_strict: ClassVar[bool] = False
    """Whether those settings are also rejected in scenarios and environment variables, where they would be ignored."""
    run_folder: ClassVar[str] = "{number}-{key}"
    """The name of a step's run folder, inside the folder of the series."""
    is_one_run: ClassVar[bool] = False
    """Whether the test is a single run; the test's folder is then the run folder."""
    is_search: ClassVar[bool] = False
    """Whether the steps depend on the results (`remaining`), so that their number is not known at the start."""
    populations_max: ClassVar[int | None] = 1
    method: ClassVar[Sequence[str]] = ()
    """How the test measures, for its report."""
    by_scale: ClassVar[Mapping[Scale, Mapping[str, Any]]] = {}
    """The defaults that depend on the scale, by field."""
    groups: ClassVar[Mapping[str, type[msgspec.Struct]]] = {}
    """Fields that may be given as a mapping: their types."""

    scale: Scale
    settle_s: float = 0.0
    """Pause between two steps, in seconds."""

    @classmethod
    def requested(cls, scale: Scale, **arguments: Any) -> Self:
        """The test at a scale. What is None has its default; `duration` and `settle` are seconds, or text like "5m".

        Raises:
            PlanError: an argument is invalid.
        """
        fields = {"scale": scale, **cls.by_scale.get(scale, {})}
        for name, given in arguments.items():
            if given is not None:
                is_duration = f"{name}_s" in cls.__dataclass_fields__
                fields |= {f"{name}_s": seconds(name, given)} if is_duration else {name: given}
        for name in cls.groups.keys() & fields.keys():
            fields[name] = as_settings(fields[name], cls.groups[name])
        series = cls(**fields)
        series.check()
        return series

    def check(self) -> None:
        """Refuse invalid settings. Raises `PlanError`: one is invalid."""

    @abstractmethod
    def peak(self) -> int:
        """The most connections that are open at the same time."""

    @asynccontextmanager
    async def service(self, *, bundled: bool) -> AsyncIterator[dict[str, Any]]:
        """The bundled service, if it is the target of all steps, as settings of a scenario."""
        from squall.runner.bundled_service import service_for

        async with service_for(self.peak() if bundled else None) as found:
            yield found

    @asynccontextmanager
    async def surroundings(self, step: Step[T], target: Target) -> AsyncIterator[dict[str, Any]]:  # noqa: ARG002 - most need nothing
        """What the run of a step needs beside it, as settings of its scenario; by default nothing."""
        yield {}

    def common(self) -> dict[str, Any]:
        """Scenario settings that all steps start from; flags and keyword arguments override them."""
        return {}

    def fitted(self, target: Target) -> Self:  # noqa: ARG002 - most need nothing
        """The test as it runs on this target and this machine; by default unchanged."""
        return self

    @abstractmethod
    def steps(self, target: Target) -> Iterable[Step[T]]:
        """The steps, in order. Raises `SquallError`: the steps cannot run on this target."""

    def remaining(
        self, planned: Sequence[Step[T]], results: Sequence[S], _target: Target, /
    ) -> Sequence[Step[T]]:
        """The steps that are still to run after these results; none ends the test. By default the rest of `steps`."""
        return planned[len(results) :]

    @abstractmethod
    def judge_step(self, step: FinishedStep[T]) -> S:
        """Calculate the result of a step from its run."""

    @classmethod
    @abstractmethod
    def sections(cls, result: R) -> list[Section]:
        """The tables and charts of the report, without the verdict and the list of runs."""

    @classmethod
    def report(cls, result: R) -> Report:
        """The report of a result."""
        steps: Sequence[StepResult] = (
            [result] if isinstance(result, StepResult) else getattr(result, cls.results)
        )
        why = [
            reason if each is result else f"{each.label}: {reason}" for each in steps for reason in each.why
        ]
        notes = [f"{each.label}: squall itself may have been too late" for each in steps if not each.valid]
        if isinstance(result, SeriesResult) and result.left_out:
            names = [f"{each:,}" if isinstance(each, int) else each for each in result.left_out]
            notes.append(f"not carried out: {', '.join(names)}")
        return Report(
            title=cls.title,
            outcome=result.outcome,
            verdict=result.verdict,
            sections=[*cls.sections(result), Section(title="What did not hold", blocks=[Sentences(why)])],
            notes=notes,
            method=cls.method,
            runs=[
                RunLink(name=each.label, folder="." if each is result else each.folder, outcome=each.outcome)
                for each in steps
            ],
        )

    @classmethod
    def lines(cls, result: R) -> list[str]:
        """The report of a result as lines for a terminal, the verdict last."""
        return text_of(cls.report(result))

    def combine(
        self,
        results: Sequence[S],
        left_out: Sequence[str | int] = (),
        folder: str = "",
        *,
        findings: Sequence[tuple[CheckResult, str]] = (),
        more: str = "",
        **figures: Any,
    ) -> R:
        """Combine the results of the steps into that of the test. A test with figures of its own extends this.

        `left_out` names the steps that did not run. `findings` are checks over several steps, each with its explanation.
        `more` is added to the verdict if everything passed. `figures` are the fields that only this test has.
        """
        truths = {truth for truth, _ in findings}
        codes = {ExitCode(each.exit_code) for each in results}
        codes |= {ExitCode.FAILED} if "failed" in truths else set()
        codes |= {ExitCode.UNKNOWN} if "unknown" in truths or left_out else set()
        code = strongest(codes)
        failed = "failed" in truths or any(each.outcome == "failed" for each in results)
        outcome: Outcome = "failed" if failed else "passed" if code is ExitCode.PASSED else "warning"
        reasons = [
            f"{each.label}: {each.reasons[0].removeprefix('failed: ') if each.reasons else each.outcome}"
            for each in results
            if each.outcome == outcome
        ]
        reasons += [words for truth, words in findings if truth == ("failed" if failed else "unknown")]
        if left_out:
            reasons.append(
                f"{len(left_out)} of {len(left_out) + len(results)} {self.step}s were not carried out"
            )
        held = f"the one {self.step}" if len(results) == 1 else f"all {len(results)} {self.step}s"
        document: R = self.document(
            **{self.results: tuple(results)},
            left_out=tuple(left_out),
            folder=folder,
            outcome=outcome,
            exit_code=int(code),
            verdict=_sentence(outcome, reasons, f"every bound held in {held}{more}"),
            **figures,
        )
        return document

    @classmethod
    def flags(cls) -> tuple[Flag, ...]:
        """The flags that only this test has."""
        settles = any("settle_s" in defaults for defaults in cls.by_scale.values())
        return flags_in(cls.command.flags + (_SETTLE if settles else ""))

    @classmethod
    def refusals(cls) -> dict[str, str]:
        """All settings that the test rejects, each with the reason."""
        refusals = {"load.arrivals": "it holds a number of connections"}
        if not cls.is_one_run:
            single = f"it is for a single run, and each {cls.step} is a run of its own"
            refusals |= {"name": f"each run is called by its {cls.step}"}
            refusals |= dict.fromkeys(("load.ramp_up", "load.ramp_down"), f"each {cls.step} has its own")
            refusals |= dict.fromkeys(
                ("outputs.junit", "outputs.web", "outputs.prometheus", "outputs.linger"), single
            )
        return refusals | dict(cls.refused)

    @classmethod
    def why_not(cls, setting: str) -> str | None:
        """The reason why the test rejects a setting or its group; None if it accepts it."""
        return next(
            (why for path, why in cls.refusals().items() if f"{setting}.".startswith(f"{path}.")), None
        )


# --- for the steps ---


def ramps(connections: int) -> dict[str, Any]:
    """Ramp up and ramp down, as settings of a scenario."""
    ramp = {"kind": "linear", "duration": max(RAMP_MIN_S, connections / CONNECTS_HZ)}
    return {"load.connections": connections, "load.ramp_up": ramp, "load.ramp_down": ramp, "load.warm_up": 0}


def silence_for(rate_hz: float) -> dict[str, Any]:
    """A silence deadline of 2 to 10 s that suits this message rate per connection, as a setting.

    A connection is pinged after half of the deadline. If that were between any two messages, pings would double the load.
    """
    return {"load.reconnect.silence": min(10.0, max(2.0, 4 / rate_hz))}


def threshold(metric: str, bound: str, *, required: bool = True) -> dict[str, Any]:
    """A threshold of a step's run."""
    return {"metric": metric, "threshold": bound, "required": required}


def seconds(name: str, given: float | str) -> float:
    """A duration, given as a number of seconds or as text. Raises `PlanError`: it is neither."""
    try:
        return parse_duration_s(given)
    except ValueError as error:
        raise PlanError(f"{name}: {error}") from None


def as_settings(given: Any, kind: type[Any]) -> Any:
    """A group of settings, or several, each given as an object or as a mapping of its fields.

    Raises:
        PlanError: one is neither.
    """
    if isinstance(given, list | tuple):
        return tuple(as_settings(each, kind) for each in given)
    try:
        return given if isinstance(given, kind) else msgspec.convert(given, kind)
    except msgspec.ValidationError as error:
        raise PlanError(f"{kind.__name__}: {error}") from None


# --- for the results ---


def _sentence(outcome: Outcome, reasons: Sequence[str], held: str) -> str:
    if outcome == "passed" or not reasons:
        return f"{outcome.upper()}: {held}."
    more = f", and {len(reasons) - 1} more" if len(reasons) > 1 else ""
    return f"{outcome.upper()}: {reasons[0]}{more}."


def figure_of(bounds: Iterable[Judgement], name: str) -> float | None:
    """The measured value of the check with this name."""
    return next((each.figure for each in bounds if each.name == name), None)


def holds(bounds: Iterable[Judgement], *names: str) -> bool | None:
    """Whether all checks hold, or those with these names; None if that is unknown or there are none."""
    truths = {each.truth for each in bounds if not names or each.name in names}
    if "failed" in truths:
        return False
    return None if not truths or "unknown" in truths else True


# --- for the reports ---


def or_dash(value: float | None, shown: Callable[[float], str]) -> str:
    """A requested value as text; a dash if there is none."""
    return "-" if value is None else shown(value)


def word_of(held: bool | None) -> Outcome | Literal["unknown"]:
    """Whether bounds hold, in a word."""
    return "unknown" if held is None else "passed" if held else "failed"
