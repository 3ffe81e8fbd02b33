"""Receives everything that happens in a run, for the totals, the record on disk, and the live views.

Each interval is one call: it is added to the totals, written, shown, and checked by the thresholds that may end the
run. If the record can no longer be written, the run ends gracefully; a view never ends it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

import msgspec

from squall.errors import StoreError
from squall.findings.alerts import AlertWatch
from squall.findings.failover import Failovers
from squall.findings.growth import Growths
from squall.findings.outages import Outages, Recoveries
from squall.findings.stability import StabilityWatch, stability_event
from squall.live.base import LiveView
from squall.metrics.totals import Totals
from squall.record.reconciliation import Reconciliation
from squall.record.resources import ResourceSample
from squall.record.run import Freeze, Phase
from squall.record.snapshots import Event, Interval
from squall.record.verdicts import Judgement, StabilityCheck
from squall.scenario.models import Scenario, Stability
from squall.store.writer import RunWriter
from squall.verdict.admission import ALL_CONNECTS_FAIL, all_connects_fail
from squall.verdict.growth_limits import growth_limits
from squall.verdict.ramp_checks import RampChecks
from squall.verdict.readiness import ramp_events
from squall.verdict.thresholds import Monitor


class Recording:
    """The sink of one run. `stop` ends the run, with a reason; the owner of both sets it."""

    def __init__(self, scenario: Scenario, views: Sequence[LiveView]) -> None:
        populations = [population.name for population in scenario.populations]
        types = [[each.name for each in population.traffic.types] for population in scenario.populations]
        unseen = [
            each.name
            for each in scenario.populations
            if each.exchange.evidence == "acknowledgement" or each.exchange.runs_users
        ]
        acknowledged = {
            each.name: each.exchange.acknowledged_by
            for each in scenario.populations
            if each.exchange.acknowledged_by and getattr(each.exchange, "acknowledges", True)
        }
        unconfirmed = [each.name for each in scenario.populations if not each.exchange.confirms]
        ramp_checks = RampChecks(ramp_events) if "readiness" in scenario.threshold_sets else RampChecks()
        limits = growth_limits((each.metric, each.threshold) for each in scenario.thresholds)
        self.totals = Totals(
            populations,
            types,
            scenario.delivery.tracking,
            unseen,
            acknowledged,
            unconfirmed,
            followers=(Outages(), Recoveries(), Failovers(), ramp_checks, Growths(limits)),
        )
        self.phases: list[Phase] = []
        self.aborted: Judgement | None = None
        """The check that ended the run."""
        self.failure: StoreError | None = None
        """Why the record is incomplete."""
        self.reached_ns: dict[int, int] = {}
        """By phase, when its last level was first reported held."""
        self.stop: Callable[[str], None] = _ignored
        self.stops_if_unreachable = False
        """Whether to end the run if its first connects show that none will succeed."""
        self._scenario = scenario
        self._writer: RunWriter | None = None
        self.views = list(views)
        """Called with everything, after the totals."""
        self._arrivals = scenario.load.arrivals is not None
        self._has_visits = any(each.sessions.length is not None for each in scenario.populations)
        self._monitor = Monitor(scenario)
        self._alerts = AlertWatch(scenario.monitoring)
        self._stability = StabilityWatch(round(scenario.drain_s * 1e9))
        self._arrived = asyncio.Event()

    def open(self, writer: RunWriter) -> None:
        """From now on everything is written, too."""
        self._writer = writer

    def begin_phase(self, phase: Phase, duration_s: float | None, stability: Stability | None = None) -> None:
        """A phase begins, and the last one ends.

        `duration_s` None: until the next phase. `stability` None: no checks.
        """
        self.end_phase(phase.start_ns)
        if phase.types is not None:
            self.totals.types = tuple(tuple(names) for names in phase.types)
        self.phases.append(phase)
        self.totals.note(phase)
        if stability is not None:
            self._stability.begin(phase, stability)
        self._write(lambda writer: writer.begin_phase(phase))
        for view in self.views:
            view.begin_phase(phase, duration_s)

    def end_phase(self, end_ns: int) -> None:
        """End the last phase, if it has not ended."""
        if not self.phases or self.phases[-1].end_ns is not None:
            return
        phase = self.phases[-1] = msgspec.structs.replace(
            self.phases[-1], end_ns=max(end_ns, self.phases[-1].start_ns)
        )
        self.totals.note(phase)
        self._stability.end(phase)
        self._write(lambda writer: writer.end_phase(phase.id, phase.end_ns or 0, phase.freeze))

    def freeze(self, freeze: Freeze) -> None:
        """Freeze the current phase, a ramp."""
        phase = self.phases[-1] = msgspec.structs.replace(self.phases[-1], freeze=freeze)
        self.totals.note(phase)

    def accept(self, interval: Interval) -> None:
        """Receive one interval."""
        events = self.totals.add(interval)
        phase = self.phases[-1] if self.phases else None
        begun = phase is not None and interval.at_ns >= phase.start_ns
        if phase is not None and begun and not self._arrivals and self.is_reached(phase.level_end):
            self.reached_ns.setdefault(phase.id, interval.at_ns)
        self._write(lambda writer: writer.accept(interval))
        for event in events:
            self.happened(event)
        for view in self.views:
            view.accept(interval)
        for check in self._stability.add(interval):
            self.checked(check)
        for event in self._alerts.add(interval):
            self.happened(event)
        if self.aborted is None:
            self.aborted = self._monitor.check(self.totals)
            if self.aborted is not None:
                self.stop(f"{self.aborted.name} {self.aborted.bound} failed")
        if self.stops_if_unreachable and all_connects_fail(self._scenario, self.totals):
            self.stop(ALL_CONNECTS_FAIL)
        self._arrived.set()

    def happened(self, event: Event) -> None:
        """Receive one event."""
        self.totals.happened(event)
        self._write(lambda writer: writer.happened(event))
        for view in self.views:
            view.happened(event)

    def sampled(self, sample: ResourceSample) -> None:
        """Receive one sample of a watched machine."""
        self.totals.sampled(sample)
        self._alerts.sampled(sample)
        self._write(lambda writer: writer.sampled(sample))
        for view in self.views:
            view.sampled(sample)

    def checked(self, check: StabilityCheck) -> None:
        """Receive one stability check; a failed one is an event, too."""
        self.totals.checks.add(check)
        self._write(lambda writer: writer.checked(check))
        for view in self.views:
            view.checked(check)
        event = stability_event(check)
        if event is not None:
            self.happened(event)

    def reconciled(self, reconciliation: Reconciliation) -> None:
        """Receive the losses that the faults of the run explain."""
        self.totals.reconciliation = reconciliation
        self._write(lambda writer: writer.reconciled(reconciliation))

    def finish(self) -> None:
        """Flush the pending stability checks and alerts at the end of the run."""
        for check in self._stability.finish():
            self.checked(check)
        for event in self._alerts.finish():
            self.happened(event)

    def has_checked(self, phase: Phase) -> bool:
        """Whether every stability check of a finished phase is complete."""
        return not self._stability.waits_for(phase)

    @property
    def is_recovered(self) -> bool:
        """Whether every fault of nodes has taken place, and service was back after it."""
        faults = [each for each in self._scenario.faults if each.carried_out_by == "cluster"]
        return Failovers.of(self.totals).are_recovered(len(faults))

    def is_reached(self, level: int) -> bool:
        """Whether a level is held.

        Where sessions come and go by themselves, it is held once each of them has connected.
        """
        if self._has_visits:
            return sum(sample.started for sample in self.totals.workers.values()) >= level
        held = self.totals.level().last
        return held is not None and held >= level

    async def next_interval(self, timeout_s: float) -> bool:
        """Wait for another interval; False if none arrives in time."""
        self._arrived.clear()
        try:
            async with asyncio.timeout(timeout_s):
                await self._arrived.wait()
        except TimeoutError:
            return False
        return True

    def _write(self, write: Callable[[RunWriter], None]) -> None:
        if self._writer is None:
            return
        try:
            write(self._writer)
        except StoreError as error:
            self.failure = error
            self.stop(f"the record cannot be written: {error.message}")


def _ignored(_reason: str) -> None:
    """The default for `stop`, until the run sets it."""
