"""Controls the faults of one run: its proxies, the windows, and at the end the losses that they explain.

When the run ends, for whatever reason, every fault is off and all proxies have ended. A run without faults has no cost.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from types import TracebackType
from typing import Self

from squall.clock import Clock
from squall.engine.coordinator import Coordinator
from squall.engine.messages import Route
from squall.engine.session_factory import SILENCE_S
from squall.errors import EnvironmentFailure, SquallError
from squall.faults.attribution import CountedLosses, MissingRange, reconcile
from squall.faults.broken_nodes import NOTICED_NS, downtimes, lost_with_node
from squall.faults.client import faults_of
from squall.faults.client_actions import fault_targets
from squall.faults.effects import FaultEffects, SendPolicy
from squall.faults.network import FaultKind
from squall.faults.node import NodeFault
from squall.faults.proxies import Proxies, proxies_for, read_log
from squall.faults.schedule import FaultSchedule
from squall.metrics.totals import Totals
from squall.record.reconciliation import Reconciliation
from squall.record.snapshots import Event
from squall.runner.node_faults import NodeFaults
from squall.runner.plan import split_of
from squall.scenario.exchanges import Exchange
from squall.scenario.models import Scenario


class FaultController:
    """See the module. An async context manager, entered once the run has its folder.

    Args:
        scenario: what is run.
        folder: the run folder, for the logs of the proxies.
        coordinator: of the workers of the run.
        happened: called when a fault begins, and when it ends.
        clock: the coordinator's, which the proxies use too.
    """

    def __init__(
        self,
        scenario: Scenario,
        folder: Path,
        coordinator: Coordinator,
        happened: Callable[[Event], None],
        clock: Clock,
    ) -> None:
        self._scenario = scenario
        self._coordinator = coordinator
        self._clock = clock
        self._stack = AsyncExitStack()
        self._proxies: Proxies | None = None
        if faults_of("proxy", scenario.faults):
            self._proxies = Proxies(
                scenario.target,
                folder,
                each=proxies_for(scenario.level),
                seed=scenario.seed,
                lost=self._lost,
            )
        self._schedule: FaultSchedule | None = None
        self._not_of_nodes = [fault for fault in scenario.faults if fault.carried_out_by != "cluster"]
        self._happened = happened
        self._node_events: list[Event] = []
        self._nodes = NodeFaults(
            scenario,
            now_ns=coordinator.now_ns,
            wait_until=coordinator.wait_until,
            is_killed=lambda: coordinator.killed,
            happened=self._happened_to_node,
            failed=self._failed,
        )
        self._hold: tuple[int, int] | None = None
        self._logs: list[Path] = []
        self._problems: list[str] = []
        self.failure: SquallError | None = None
        """The first error of a fault or a proxy."""

    async def __aenter__(self) -> Self:
        if self._proxies is not None:
            await self._stack.enter_async_context(self._proxies)
            self._logs = self._proxies.logs
        self._schedule = FaultSchedule(
            self._not_of_nodes,
            {} if self._proxies is None else {"proxy": self._proxies},
            now_ns=self._coordinator.now_ns,
            wait_until=self._coordinator.wait_until,
            happened=self._happened,
            failed=self._failed,
        )
        await self._stack.enter_async_context(self._schedule)
        await self._stack.enter_async_context(self._nodes)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._stack.aclose()
        if self._nodes.not_healed not in (None, self.failure):
            raise self._nodes.not_healed

    @property
    def routes(self) -> tuple[Route, ...]:
        """By entry point, the address to connect to instead; empty without proxies."""
        return () if self._proxies is None else self._proxies.routes

    @property
    def is_hold_begun(self) -> bool:
        """Whether the windows have been set."""
        return self._hold is not None

    async def begin(self) -> None:
        """Switch on the faults for the whole run; before the first phase.

        Raises:
            EnvironmentFailure: it cannot be switched on.
        """
        if self._schedule is not None:
            await self._schedule.begin()
        await self._nodes.begin()

    def hold(self, from_ns: int, hold_ns: int) -> None:
        """The hold begins and lasts this long; only the first one counts."""
        if self._hold is None and self._schedule is not None:
            self._hold = from_ns, hold_ns
            self._schedule.hold(from_ns, hold_ns)
            self._nodes.hold(from_ns, hold_ns)

    async def add(self, fault: NodeFault, scenario: Scenario) -> None:
        """Begin a fault of nodes now; `scenario` has it. Raises `EnvironmentFailure`: a node is not up."""
        self._scenario = scenario
        await self._nodes.add(fault, scenario)

    async def heal(self) -> None:
        """All workers have ended: switch off every fault, and stop the proxies."""
        if self._schedule is not None:
            await self._schedule.heal()
        await self._stack.aclose()
        self.failure = self._nodes.not_healed or self.failure

    async def reconciled(self, totals: Totals) -> Reconciliation | None:
        """Which losses the faults explain; None without faults. Call it once all faults are off."""
        if not self._scenario.faults:
            return None
        return await asyncio.to_thread(self._reconcile, totals)

    def _reconcile(self, totals: Totals) -> Reconciliation:
        start_ns = self._clock.monotonic_ns() - self._coordinator.now_ns()
        effects = FaultEffects(_receivers(self._scenario), start_ns)
        problems = [*self._problems, *(self._proxies.problems if self._proxies is not None else ())]
        for number, log in enumerate(self._logs):
            try:
                for entry in read_log(log):
                    effects.add(entry, number)
            except EnvironmentFailure as error:
                problems.append(error.message)
        if totals.workers_lost:
            problems.append("a worker died: where its connections and its messages went is not known")
        connections = totals.connections()
        for fault in self._scenario.faults:
            hit = connections.strikes[fault.label]
            if fault.carried_out_by == "client" and fault.ends_connections:
                effects.cut(fault.label, self._sessions_hit_by(fault), hit)
            elif hit:
                effects.hit_sessions(fault.label, hit)
            if fault.is_slowing and effects.by_fault[fault.label]:
                effects.slows(fault.label)
        self._add_nodes(effects, totals)
        kinds = {fault.label: fault.kind for fault in self._scenario.faults}
        return reconcile(_ledger(self._scenario, totals), effects, kinds, problems)

    def _add_nodes(self, effects: FaultEffects, totals: Totals) -> None:
        """What was lost with the broken nodes, and which faults made a node slow without ending its connections."""
        cluster = self._scenario.cluster
        if cluster is None:
            return
        silence_s = self._scenario.load.reconnect.silence or SILENCE_S
        down, split = downtimes(self._node_events), split_of(self._scenario)
        notice_ns = round(silence_s * 1e9) + NOTICED_NS
        effects.breaks_nodes = bool(down)
        for taken in lost_with_node(totals.ended, down, cluster.nodes, notice_ns):
            exchange = self._scenario.populations[split.population_of(taken.connection.stream)].exchange
            is_listed = exchange.members == 1 and exchange.acknowledged_by != "client"
            effects.end_with_node(taken, is_listed=is_listed)
        for fault in self._scenario.faults:
            if fault.kind in ("pause", "isolate") and any(each.fault == fault.label for each in down):
                effects.slows(fault.label)

    def _happened_to_node(self, event: Event) -> None:
        self._node_events.append(event)
        self._happened(event)

    def _sessions_hit_by(self, fault: FaultKind) -> dict[int, int]:
        """The sessions that a fault hits, and when, from the seed."""
        if self._hold is None:
            return {}
        targets = fault_targets(fault, self._scenario, *self._hold)
        times = ((number, targets.at_ns(number)) for number in range(self._scenario.level))
        return {number: at_ns for number, at_ns in times if at_ns is not None}

    def _lost(self, words: str) -> None:
        """A proxy ended by itself: sessions can no longer reach the service."""
        self._problems.append(f"{words}: what it did after its last entry is not known")
        self._failed(EnvironmentFailure(words, hint="the run ends with what it has"))

    def _failed(self, error: SquallError) -> None:
        self.failure = self.failure or error
        self._coordinator.stop(error.message)


def _ledger(scenario: Scenario, totals: Totals) -> CountedLosses:
    """What was counted, in the form that the attribution needs."""
    messages, connections = totals.messages(), totals.connections()
    ways, split = [_sending(each.exchange) for each in scenario.populations], split_of(scenario)
    receivers = _receivers_by_population(scenario)
    missing, cut_short = _missing(totals, receivers)
    return CountedLosses(
        lost=messages.lost,
        unknown=messages.unknown + messages.unsettled,
        late=messages.late,
        duplicated=messages.duplicated,
        corrupted=messages.corrupted_body + messages.wrong_replies + connections.corrupted_header,
        dropped=connections.dropped,
        failures=connections.troubles,
        missing=missing,
        cut_short=cut_short,
        # The proxies cannot tell which of several receivers got it late.
        late_messages=totals.late_messages if max(receivers) == 1 else (),
        send_policy_of=lambda stream: ways[split.population_of(stream)],
    )


def _receivers_by_population(scenario: Scenario) -> list[int]:
    """By population, how many receivers each of its messages has."""
    return [max(1, getattr(each.exchange, "members", 2) - 1) for each in scenario.populations]


def _receivers(scenario: Scenario) -> Callable[[int], int]:
    """How many receivers the messages of a stream have."""
    receivers, split = _receivers_by_population(scenario), split_of(scenario)
    if max(receivers) == 1:
        return lambda _stream: 1
    return lambda stream: receivers[split.population_of(stream)]


def _missing(totals: Totals, receivers: Sequence[int]) -> tuple[list[MissingRange], frozenset[int]]:
    """The missing numbers that the ledger lists, and the streams whose list is incomplete."""
    missing_ranges: list[MissingRange] = []
    cut_short = set()
    for failure in totals.streams.all:
        if failure.member >= 0 and receivers[failure.population] > 1:
            continue  # it is not known to which member a proxy's connection belongs
        times = failure.first_sent_ns, failure.last_sent_ns
        sent = None if times[0] is None or times[1] is None else (times[0], times[1])
        for ranges, unknown in ((failure.lost_ranges, False), (failure.unknown_ranges, True)):
            missing_ranges += [
                MissingRange(failure.stream, first, last + 1, unknown, failure.member, sent)
                for first, last in ranges
            ]
        listed = sum(last + 1 - first for first, last in failure.lost_ranges + failure.unknown_ranges)
        if listed < failure.lost + failure.unknown or not failure.is_whole:
            cut_short.add(failure.stream)
    return missing_ranges, frozenset(cut_short)


def _sending(exchange: Exchange) -> SendPolicy:
    """How often a message of an exchange is sent at most, and by which side."""
    by_whom = exchange.acknowledged_by
    return SendPolicy(
        attempts=1 + getattr(exchange, "retries", 0) if by_whom else 1,
        by_service=by_whom == "client",
        delivered_once=by_whom == "service" and exchange.evidence == "receiver",
        is_named=exchange.enveloped,
    )
