"""The partition test: nodes are cut off from each other while clients on every side write and read shared keys.

Each run has a baseline, the partition, a time for healing, and final reads without writes. `squall.consistency` checks its
history, and `squall.verdict.partition` has the bounds.
"""

from __future__ import annotations

import contextlib
import math
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal

import msgspec

from squall.consistency.check import check_history
from squall.consistency.drawing import draw
from squall.consistency.history import FILE, Operation, Partition, encode
from squall.consistency.partitions import partitions_of
from squall.errors import PlanError
from squall.reports.document import Block, Column, Drawing, Picture, Section, Sentences, table_of
from squall.scale import Scale
from squall.series.base import (
    Command,
    FinishedStep,
    SeriesResult,
    Step,
    StepResult,
    Target,
    figure_of,
    holds,
    silence_for,
)
from squall.series.state import (
    BUG_FLAG,
    IN_EFFECT,
    StateSeries,
    hints_of,
    history_of,
    judge_setup,
    outcome_with,
    verdict_table,
)
from squall.statistics.formatting import count, milliseconds
from squall.verdict import partition as verdicts
from squall.verdict.partition import PartitionRun, Side
from squall.verdict.sessions import p99

if TYPE_CHECKING:
    from squall.fleet.base import Fleet
    from squall.scenario.models import Scenario

# --- settings ---

Behavior = Literal["minority_becomes_readonly", "no_writes_accepted"]

_BATCHED_HZ: Final = 3000
"""Above so many operations per second, clients and bundled nodes work in larger batches, so that two cores carry both."""
_KEYS_MAX: Final = 1000
_READS_OF_KEY_HZ: Final = 5 / 3
"""On each node, at least: the final reads then reach every key there."""


class ClusterConfiguration(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The bundled cluster: each node has a member of etcd with a copy of all data."""

    nodes: tuple[str, ...] = ("ws-primary-1", "ws-primary-2", "ws-primary-3")
    consensus: Literal["raft"] = "raft"
    replication_factor: int | None = None
    """The number of nodes; any other is refused."""


class Groups(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The sides of a partition; each node of `isolated` is one. At most one side has several nodes."""

    group1: tuple[str, ...] = ()
    group2: tuple[str, ...] = ()
    isolated: tuple[str, ...] = ()

    @property
    def sides(self) -> list[tuple[str, ...]]:
        """The nodes of each side."""
        return [side for side in (self.group1, self.group2, *zip(self.isolated)) if side]

    @property
    def behavior(self) -> Behavior:
        """What a cluster must do that needs a majority to write."""
        sizes = list(map(len, self.sides))
        return "minority_becomes_readonly" if 2 * max(sizes) > sum(sizes) else "no_writes_accepted"


class PartitionScenario(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A partition with its name. By default the expected behaviour follows from its sides."""

    scenario: str
    partition: Groups
    expected_behavior: Behavior | None = None


class PartitionLoad(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The load over all sides; None is that of the scale."""

    connections: int | None = None
    write_operations_per_second: float | None = None
    read_operations_per_second: float | None = None


def default_scenarios(nodes: tuple[str, ...]) -> list[PartitionScenario]:
    """The first node against the others, if they are a majority; and each node alone."""
    minority = Groups(group1=nodes[:1], group2=nodes[1:])
    alone = Groups(group1=nodes[:1], group2=nodes[1:2], isolated=nodes[2:])
    return [
        *([PartitionScenario(scenario="Minority Partition", partition=minority)] if len(nodes) > 2 else []),
        PartitionScenario(scenario="Equal Split", partition=alone),
    ]


# --- results ---


class PartitionResult(StepResult, frozen=True, kw_only=True):
    """The result of one partition. Times in milliseconds; None is unknown."""

    scenario: str
    expected_behavior: Behavior
    split_brain_prevented: bool | None
    data_consistency_maintained: bool | None
    no_data_loss: bool | None
    read_availability_maintained: float | None
    """The share of the reads that the worst side answered."""
    partition_healing_time: float | None
    post_healing_consistency: bool | None
    linearizable: bool | None
    sides: tuple[Side, ...]
    write_p99: float | None
    fresh_read_p99: float | None
    """Both in the baseline, from when the operation was due."""
    counter_examples: tuple[tuple[str, ...], ...]
    """The lines of each drawing."""
    partition_s: tuple[float, float] | None
    """Start and end, in seconds of the run."""
    writes_by_second: dict[str, list[int]]
    """The acknowledged writes of each node."""

    @property
    def label(self) -> str:
        """The name of the scenario."""
        return self.scenario


class PartitionSeriesResult(SeriesResult, frozen=True, kw_only=True):
    """The result of a partition test."""

    scenario_results: tuple[PartitionResult, ...]


@dataclass(frozen=True, kw_only=True)
class PartitionSeries(StateSeries[PartitionScenario, PartitionResult, PartitionSeriesResult]):
    """The test at a scale."""

    size: tuple[int, float, float]
    """Connections, writes per second and reads per second of this scale."""
    healing_s: float
    """How long the load goes on after the partition."""
    test_load: PartitionLoad = field(default_factory=PartitionLoad)
    cluster_configuration: ClusterConfiguration | None = None
    scenarios: Sequence[PartitionScenario] | None = None

    name = "partition"
    title = "Network Partition Test Results"
    called = "a partition test"
    step = "scenario"
    document = PartitionSeriesResult
    results = "scenario_results"
    has_sessions = False
    groups: ClassVar = {
        "test_load": PartitionLoad,
        "cluster_configuration": ClusterConfiguration,
        "scenarios": PartitionScenario,
    }
    by_scale: ClassVar = {
        "full": {"size": (6000, 1000.0, 5000.0), "baseline_s": 15.0, "duration_s": 20.0, "healing_s": 62.0},
        "standard": {"size": (1200, 200.0, 1000.0), "baseline_s": 5.0, "duration_s": 10.0, "healing_s": 20.0},
        "smoke": {"size": (120, 60.0, 300.0), "baseline_s": 2.0, "duration_s": 6.0, "healing_s": 10.0},
    }
    method = (
        "Clients on every node write unique values to shared keys, or read them. history.jsonl has every operation.",
        "Fresh reads must be linearizable. Reads that the service marks as stale count only for availability.",
        "A write without an answer may take effect at any later time, and is never counted as lost.",
        "Healed: every node has returned, as fresh, a new acknowledged write of every node.",
    )
    command = Command(
        about="""
    6,000 clients make 1,000 writes/s and 5,000 reads/s while one node is cut off from the others, and then each node. The
    history is checked for split brain, stale reads and lost writes. `--duration` is how long a partition lasts. The bundled
    cluster needs etcd and nginx. To test your own, give a scenario file with a `cluster:` and an exchange of the kind
    `state`, or a script.
    """,
        example="squall partition --scale smoke",
        sizes={"connections": "test_load.connections", "hold": "duration"},
        flags=f"""
        --write-rate COUNT | test_load.write_operations_per_second | | writes per second, over all connections
        --read-rate COUNT | test_load.read_operations_per_second | | reads per second, over all connections
        --healing DURATION | healing | | how long the load goes on after a partition; the default depends on the scale
        {BUG_FLAG}
        """,
    )

    def check(self) -> None:
        """Refuse an empty load, and a cluster that cannot be built."""
        if not all(0 < each < math.inf for each in (*self.rates_hz, self.duration_s, self.healing_s)):
            raise PlanError("a partition test needs writes, reads, a duration and a time for healing above 0")
        if self.scenarios is not None and not self.scenarios:
            raise PlanError("a partition test needs a scenario")
        given = self.cluster_configuration
        if given is not None and given.replication_factor not in (None, len(given.nodes)):
            raise PlanError(
                f"replication_factor must be {len(given.nodes)}: each node has a copy, and a vote"
            )

    def peak(self) -> int:
        """All of its connections."""
        return self.size[0] if self.test_load.connections is None else self.test_load.connections

    @property
    def rates_hz(self) -> tuple[float, float]:
        """Writes and reads per second."""
        writes, reads = self.test_load.write_operations_per_second, self.test_load.read_operations_per_second
        return self.size[1] if writes is None else writes, self.size[2] if reads is None else reads

    def bundled_nodes(self) -> tuple[str, ...]:
        """See `StateSeries`."""
        return (self.cluster_configuration or ClusterConfiguration()).nodes

    def cluster_options(self) -> dict[str, Any]:
        """See `StateSeries`."""
        return {"batch_window": 0.035} if sum(self.rates_hz) > _BATCHED_HZ else {}

    def steps(self, target: Target) -> list[Step[PartitionScenario]]:
        """One for each partition. Raises `PlanError`: the cluster cannot have one."""
        from squall.scenario.state import FINAL_READS_S

        nodes = self.cluster_of(target).nodes
        if self.cluster_configuration is not None and set(self.cluster_configuration.nodes) != set(nodes):
            raise PlanError("cluster_configuration.nodes differs from cluster.nodes of the scenario")
        connections = self.connections_of(target, self.test_load.connections)
        hold_s = self.baseline_s + self.duration_s + self.healing_s + FINAL_READS_S
        self.check_size(connections, hold_s, sum(self.rates_hz))
        steps = []
        for asked in self.scenarios or default_scenarios(nodes):
            fault = {
                "kind": "partition",
                "nodes": _cut_off(asked, nodes),
                "at": self.baseline_s,
                "for": self.duration_s,
            }
            settings = self.clients(target, connections, **self._workload(connections, len(nodes)))
            settings |= {"load.hold": hold_s, "faults": [fault]}
            settings |= silence_for(sum(self.rates_hz) / connections)
            if target.bundled and sum(self.rates_hz) > _BATCHED_HZ:
                engine = target.scenario.engine
                settings |= (
                    {} if "pacing_window" in engine.model_fields_set else {"engine.pacing_window": 0.01}
                )
            key = "-".join(re.findall("[a-z0-9]+", asked.scenario.lower()))[:40] or "partition"
            steps.append(Step(requested=asked, key=key, settings=settings, name=asked.scenario))
        return steps

    def _workload(self, connections: int, nodes: int) -> dict[str, Any]:
        if connections < 2 * nodes:
            raise PlanError(f"{nodes} nodes need {2 * nodes} connections or more: a writer and a reader each")
        writes_hz, reads_hz = self.rates_hz
        writers = min(
            max(nodes, round(connections * writes_hz / (writes_hz + reads_hz))), connections - nodes
        )
        return {
            "keys": min(_KEYS_MAX, max(1, round(reads_hz / nodes / _READS_OF_KEY_HZ))),
            "writers": writers,
            "write_every": writers / writes_hz,
            "read_every": (connections - writers) / reads_hz,
        }

    def judge_step(self, step: FinishedStep[PartitionScenario]) -> PartitionResult:
        """The result of a partition, from the history of its run."""
        from squall.store.reader import open_run

        record, groups = open_run(step.folder), step.requested.partition
        nodes = [node for side in groups.sides for node in side]
        history = replace(history_of(step), partitions=partitions_of(record.events, nodes))
        operations, checked = history.operations, check_history(history)
        judged, run = judge_setup(step, operations, record.events), None
        for partition in history.partitions:
            run = PartitionRun(
                operations=operations,
                partition=partition,
                checked=checked,
                is_verified=bool(holds(judged, IN_EFFECT)),
                reads_hz=0 if step.summary.verdict.stopped_by else self.rates_hz[1],
            )
            judged += run.judgements(with_health=any(each.op == "health" for each in operations))
            if not history.is_truncated:
                _append(step.folder / FILE, partition)
        hold_ns = next((each.start_ns for each in record.phases if each.kind == "sustained"), math.inf)
        before = [each for each in operations if hold_ns <= each.latest_ns < hold_ns + self.baseline_s * 1e9]
        is_available = holds(judged, verdicts.AVAILABILITY)
        return PartitionResult(
            scenario=step.requested.scenario,
            expected_behavior=groups.behavior,
            split_brain_prevented=holds(judged, verdicts.SPLIT_BRAIN),
            data_consistency_maintained=holds(judged, verdicts.CONSISTENCY),
            no_data_loss=holds(judged, verdicts.NO_LOSS),
            read_availability_maintained=None
            if is_available is None
            else figure_of(judged, verdicts.AVAILABILITY),
            partition_healing_time=None if run is None else run.healing_ms,
            post_healing_consistency=holds(judged, verdicts.AFTERWARDS),
            linearizable=checked.linearizable,
            sides=() if run is None else run.sides,
            write_p99=_p99_ms(before, "write"),
            fresh_read_p99=_p99_ms(before, "read"),
            counter_examples=tuple(tuple(draw(each)) for each in checked.examples if holds(judged) is False),
            partition_s=None if run is None else (run.partition.start_ns / 1e9, run.end_ns / 1e9),
            writes_by_second=_writes_by_second(operations, nodes),
            **outcome_with(step, judged, hints_of(operations, nodes)),
        )

    @classmethod
    def sections(cls, result: PartitionSeriesResult) -> list[Section]:
        """For each partition its verdicts, its sides, and the counter-examples."""
        sections = []
        for each in result.scenario_results:
            latency = (
                f"writes {milliseconds(each.write_p99)}, fresh reads {milliseconds(each.fresh_read_p99)}"
            )
            blocks: list[Block] = [
                verdict_table(each.scenario, each.bounds),
                Sentences([f"p99 before the partition: {latency}"]),
                *([_picture(each, *each.partition_s)] if each.partition_s else []),
            ]
            sides = table_of("During the partition", _SIDE_COLUMNS, each.sides, whole=True)
            sections += [
                Section(title=each.scenario, blocks=blocks),
                Section(title=f"{each.scenario}: sides", blocks=[sides]),
                Section(
                    title=f"{each.scenario}: counter-examples",
                    blocks=list(map(Drawing, each.counter_examples)),
                ),
            ]
        return sections


def _cut_off(asked: PartitionScenario, nodes: Sequence[str]) -> list[str]:
    """The nodes that the fault cuts off from all others. Raises `PlanError`: that does not give these sides."""
    groups = asked.partition
    if len(groups.sides) < 2 or sorted(node for side in groups.sides for node in side) != sorted(nodes):
        raise PlanError(f"{asked.scenario}: two sides or more must have each node once: {', '.join(nodes)}")
    if sum(len(side) > 1 for side in groups.sides) > 1:
        raise PlanError(
            f"{asked.scenario}: only one side can have several nodes", hint="list the others under `isolated`"
        )
    if asked.expected_behavior not in (None, groups.behavior):
        raise PlanError(f"{asked.scenario}: with these sides the expected behaviour is {groups.behavior}")
    return [side[0] for side in groups.sides if len(side) == 1]


def _append(file: Path, partition: Partition) -> None:
    """So that the file can be checked without its run folder; on a full disk, the run's record still has it."""
    with contextlib.suppress(OSError), file.open("ab") as history:
        history.write(encode(partition))


def _p99_ms(operations: Sequence[Operation], op: str) -> float | None:
    answered = [each for each in operations if each.op == op and each.outcome == "ok" and each.fresh]
    return p99([(each.latest_ns - (each.due_ns or each.start_ns)) / 1e6 for each in answered])


def _writes_by_second(operations: Sequence[Operation], nodes: Sequence[str]) -> dict[str, list[int]]:
    writes = [each for each in operations if each.op == "write"]
    counts = Counter((each.node, each.latest_ns // 10**9) for each in writes if each.outcome == "ok")
    seconds = range(writes[-1].start_ns // 10**9 if writes else 0)
    return {node: [counts[node, second] for second in seconds] for node in nodes}


def _picture(result: PartitionResult, start_s: float, end_s: float) -> Picture:
    from squall.charts.chart import Chart, Line, Span

    lines = [
        Line(name=node, x=[second + 0.5 for second in range(len(counts))], y=counts)
        for node, counts in result.writes_by_second.items()
    ]
    chart = Chart(
        title="Acknowledged writes", lines=lines, unit="/s", faults=[Span(start_s, end_s, "partition")]
    )
    return Picture(f"writes-{result.folder}", chart)


_SIDE_COLUMNS: Final[tuple[Column[Side], ...]] = (
    Column("side", lambda each: ", ".join(each.nodes)),
    Column("quorum", lambda each: "yes" if each.has_quorum else "no"),
    Column("clients", lambda each: count(each.clients), brief=False),
    Column("writes", lambda each: count(each.writes_attempted)),
    Column("acked", lambda each: count(each.writes_acknowledged)),
    Column("refused", lambda each: count(each.writes_refused), brief=False),
    Column("reads", lambda each: count(each.reads)),
    Column("fresh", lambda each: count(each.reads_fresh)),
    Column("stale", lambda each: count(each.reads_stale)),
)


async def execute_network_partition_test(
    url: str | Sequence[str] | None = None,
    *,
    cluster_configuration: ClusterConfiguration | Mapping[str, Any] | None = None,
    partition_scenarios: Sequence[PartitionScenario | Mapping[str, Any]] | None = None,
    test_load: PartitionLoad | Mapping[str, Any] | None = None,
    baseline: float | str | None = None,
    duration: float | str | None = None,
    healing: float | str | None = None,
    bugs: Sequence[str] = (),
    scale: Scale = "full",
    scenario: Scenario | str | Path | Mapping[str, Any] | None = None,
    out: str | Path | None = None,
    fleet: Callable[[], Fleet] | None = None,
    **settings: Any,
) -> PartitionSeriesResult:
    """Partition a cluster under load, and check the history of all writes and reads.

    Args:
        url, scenario, out, fleet, settings: see `squall.series.run.run_test`. Without a target each partition has a bundled
            cluster; one of your own needs the settings `cluster` and `exchange`.
        cluster_configuration: the nodes of the bundled cluster; by default three.
        partition_scenarios: by default one node against the others, and each node alone.
        test_load: connections, and writes and reads per second; by default those of `scale`.
        baseline, duration, healing: the time before, in and after a partition; seconds, or text like "20s".
        bugs: switched on in the bundled cluster.
        scale: `full`: 6,000 connections, 1,000 writes/s, 5,000 reads/s; `standard`: a fifth; `smoke`: 120 connections.
    """
    from squall.series.run import run_test

    test = PartitionSeries.requested(
        scale,
        cluster_configuration=cluster_configuration,
        scenarios=partition_scenarios,
        test_load=test_load,
        baseline=baseline,
        duration=duration,
        healing=healing,
        bugs=bugs,
    )
    return await run_test(test, url, scenario=scenario, out=out, fleet=fleet, settings=settings)


SERIES: Final = PartitionSeries
