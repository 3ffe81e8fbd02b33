"""A run reduced to what comparisons, baselines and the history need: its key figures, and how it was set up.

Everything comes from the header and the summary, where secrets are already masked.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import PurePath
from typing import Annotated, Any, Final, Literal

import msgspec

from squall.metrics.summary_document import Summary
from squall.record.run import RunHeader
from squall.record.verdicts import Outcome
from squall.statistics.estimates import ratio

Value = Annotated[float, msgspec.Meta(ge=0, le=1e18)]
Point = tuple[Value, Value, Value]
"""A time of the run in seconds, and p50 and p95 of the response time there, in milliseconds."""


class RunFigures(msgspec.Struct, frozen=True, kw_only=True):
    """One run. Baseline files store this: fields may be added, with a default, but not changed."""

    run_id: str
    name: str = ""
    started_wall_ns: Annotated[int, msgspec.Meta(ge=0, le=(1 << 63) - 1)] = 0
    folder: str = ""
    target: str = ""
    command: str = ""
    outcome: Outcome | None = None
    reason: str = ""
    """Why the run did not pass."""
    problem: str = ""
    """Why its figures cannot be compared; empty if they can."""
    errors: int | None = None
    """Lost messages, wrong replies, failed connects and dropped connections."""
    figures: dict[str, Value] = {}
    """By the keys of `KEY_FIGURES`; those that were not measured are missing."""
    scenario: dict[str, str] = {}
    """The settings that affect the load, by path."""
    generator: dict[str, str] = {}
    """squall's version and its machine."""
    timeline: tuple[Point, ...] = ()


@dataclass(frozen=True)
class KeyFigure:
    """A figure that is compared. More is better for rates, and worse for everything else."""

    label: str
    unit: Literal["ms", "/s", "cores", "bytes"]
    read: Callable[[Summary], float | None]
    judged: Literal["always", "without messages", "never"] = "never"


def _delivered_hz(summary: Summary) -> float | None:
    """Uses the hold if it has messages: its length is exact, while the time of sending is known to a second."""
    holds = [phase for phase in summary.phases if phase.kind == "sustained"]
    delivered = sum(phase.delivery.delivered or 0 for phase in holds)
    length_s = sum(phase.end_s - phase.start_s for phase in holds if phase.end_s)
    return delivered / length_s if delivered and length_s else summary.throughput.delivered_per_s


def _action_ms(summary: Summary) -> float | None:
    """The p50 of each of the users' actions, averaged by their counts."""
    times = [each.response for each in summary.users.actions.values()]
    return ratio(sum((each.p50 or 0) * each.count for each in times), sum(each.count for each in times))


def _of_target(summary: Summary, name: str) -> float | None:
    """The mean during the hold, summed over the watched parts of the target."""
    found = [each.sustained.get(name) for each in summary.resources.values() if each.role == "target"]
    means = [each.average for each in found if each is not None and each.average is not None]
    return sum(means) if means else None


KEY_FIGURES: Final = {
    "response_p50": KeyFigure("response p50", "ms", lambda run: run.latency.response.p50, "always"),
    "response_p95": KeyFigure("response p95", "ms", lambda run: run.latency.response.p95, "always"),
    "response_p99": KeyFigure("response p99", "ms", lambda run: run.latency.response.p99),
    "throughput": KeyFigure("throughput", "/s", _delivered_hz, "always"),
    "action_p50": KeyFigure("action p50", "ms", _action_ms, "always"),
    "push_delay_p50": KeyFigure("push delay p50", "ms", lambda run: run.push.delay.p50, "always"),
    "push_delay_p95": KeyFigure("push delay p95", "ms", lambda run: run.push.delay.p95, "always"),
    "push_rate": KeyFigure("push rate", "/s", lambda run: run.push.per_s or None, "always"),
    "connect_p50": KeyFigure("connect p50", "ms", lambda run: run.connect.total.p50, "without messages"),
    "ping_p50": KeyFigure("ping p50", "ms", lambda run: run.ping.p50, "without messages"),
    "target_cpu": KeyFigure("target CPU", "cores", lambda run: _of_target(run, "cpu_cores")),
    "target_memory": KeyFigure("target memory", "bytes", lambda run: _of_target(run, "memory_bytes")),
}
"""Few are judged, because each further one makes the correction stricter for all. p99 varies too much."""

_NOT_LOAD: Final = frozenset(
    ("name", "seed", "test_environment", "outputs", "watch", "target.url", "target.tls")
) | {"thresholds", "threshold_sets", "monitoring", "stability"}
"""Settings that may differ between comparable runs."""


def figures_of(header: RunHeader, summary: Summary | None, folder: str = "") -> RunFigures:
    """The key figures of a run; `summary` is None if the run has not ended."""
    run = RunFigures(
        run_id=header.run_id,
        name=header.name,
        started_wall_ns=header.started_wall_ns,
        folder=folder,
        target=" ".join(header.scenario.get("target", {}).get("url", ())),
        command=header.command,
        problem="it was killed, or is still running",
        scenario=load_settings(header.scenario),
        generator=_generator(header),
    )
    if summary is None or summary.verdict.outcome is None:
        return run
    delivery, connections = summary.delivery, summary.connections
    errors = (delivery.lost, delivery.wrong_replies, connections.failed, connections.dropped)
    reason = next(iter(summary.verdict.reasons or ()), "").removeprefix("failed: ")
    return msgspec.structs.replace(
        run,
        outcome=summary.verdict.outcome,
        reason=reason,
        problem=_problem(summary, reason),
        errors=sum(filter(None, errors)),
        figures={
            key: value for key, each in KEY_FIGURES.items() if (value := each.read(summary)) is not None
        },
    )


def load_settings(scenario: Mapping[str, Any]) -> dict[str, str]:
    """The settings of a recorded scenario that affect the load, by path; empty ones are left out."""
    return dict(_settings("", scenario))


def _settings(path: str, value: object) -> Iterator[tuple[str, str]]:
    if path in _NOT_LOAD or value is None:
        return
    if isinstance(value, Mapping):
        for name, each in value.items():
            yield from _settings(f"{path}.{name}" if path else name, each)
    elif isinstance(value, list | tuple):
        for index, each in enumerate(value):
            yield from _settings(f"{path}[{index}]", each)
    elif isinstance(value, str):
        # The same file has another path in each checkout.
        yield path, PurePath(value).name if path.endswith((".file", ".script")) else value
    else:
        yield path, str(value).lower().removesuffix(".0")


def _generator(header: RunHeader) -> dict[str, str]:
    """Patch releases of Python and of the kernel count as alike."""
    facts = {name: str(value) for name, value in header.environment.items()}
    found = {
        "squall version": header.squall_version,
        "squall build": facts.get("hot_path", "").partition(":")[0],
        "CPU": facts.get("cpu", ""),
        "cores": facts.get("cores", ""),
        "system": _without_patch(facts.get("system", "")),
        "Python": _without_patch(facts.get("python", "")),
    }
    return {name: value for name, value in found.items() if value}


def _without_patch(version: str) -> str:
    return re.sub(r"(\d+\.\d+)\S*", r"\1", version)


def _problem(summary: Summary, reason: str) -> str:
    verdict = summary.verdict
    if not summary.connections.established:
        return reason or "no connection was established"
    if verdict.stopped_by:
        return f"it ended early ({verdict.stopped_by})"
    if not verdict.valid:
        return "it is not valid: squall itself may have changed its figures"
    expected = summary.delivery.intended or summary.push.received == 0
    if expected and not summary.delivery.delivered:
        return "no message was delivered"
    return ""
