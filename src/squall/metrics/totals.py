"""The totals of a run, updated while it lasts: the basis of every verdict and summary.

Totals are merged from intervals and never stored, and their memory is bounded. There is one cell for each (population,
phase, type, endpoint) that occurred, however long the run is; of the seconds what `squall.metrics.peaks` keeps. From the
intervals of a record they are computed exactly as during the run.

The whole run lasts from its start to its last interval. A phase lasts from its start to its end, or to the last
interval if it has not ended.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any, Final, Self

from squall.metrics.alerts_and_checks import AlertTotals, CheckTotals
from squall.metrics.cell_totals import ConnectionTotals, MessageTotals
from squall.metrics.peaks import Level, WindowLatency
from squall.metrics.resources import Resources
from squall.metrics.worst_streams import FailuresBySecond, WorstStreams
from squall.record import counters
from squall.record.failures import EndedConnection
from squall.record.reconciliation import Reconciliation
from squall.record.resources import ResourceSample
from squall.record.run import Phase
from squall.record.snapshots import (
    FORCED,
    WORKER_KILLED,
    WORKER_LOST,
    ConnectionCell,
    Endpoint,
    Event,
    Interval,
    MessageCell,
    UserReport,
    WorkerSample,
)
from squall.record.users import FIRST_NAMED_TYPE, UserProblem, add_problem
from squall.scenario.models import Tracking
from squall.statistics.distribution import Distribution
from squall.statistics.phases import phase_at

FORCED_KEPT: Final = 500
"""How many events of forced closes are kept; the cells have the total."""

_NS: Final = 1_000_000_000
_ANY: Final = range(1 << 62)
"""Every number of a population, phase or endpoint."""
_OUTSIDE_MAX: Final = 0.1
"""The share of a second that may lie outside of a phase for the second to count as one of it: reports are slightly late."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """Selects cells: those that match everything that is given. `phases` are IDs, `phase` is a name."""

    population: str | None = None
    type: str | None = None
    phase: str | None = None
    phases: frozenset[int] | None = None
    entry_point: str | None = None
    node: str | None = None
    code: int | None = None
    step: str | None = None
    kind: str | None = None
    blame: str | None = None
    source: str | None = None
    figure: str | None = None
    action: str | None = None


EVERYTHING: Final = Selection()


class Follower:
    """Follows a run with its totals: something that is found or judged second by second.

    Followers are handed in when the run begins, since metrics know neither findings nor verdicts.
    """

    def add(self, interval: Interval, totals: Totals) -> Iterable[Event]:  # noqa: ARG002 - for those that need it
        """Add one second of the run, which the totals include; returns the events that it completes."""
        return ()

    def happened(self, event: Event) -> None:
        """Add an event that no worker reported; before the second that contains it."""

    def sampled(self, sample: ResourceSample, totals: Totals) -> None:
        """Add one sample of a watched machine."""

    def sections(self) -> dict[str, Any]:
        """What it adds to the summary, by key."""
        return {}

    @classmethod
    def of(cls, totals: Totals) -> Self:
        """The one of this class that follows a run; a new one if none does."""
        return next((each for each in totals.followers if isinstance(each, cls)), None) or cls()


class Totals:
    """The totals of a run so far.

    Args:
        populations: their names, in the order of their numbers.
        types: each population's message types, in the order of their numbers.
        tracking: what is tracked; the rest is not measured.
        unseen: the populations whose deliveries cannot be observed, because the service only acknowledges.
        acknowledged: the populations with acknowledgements, each with the side that acknowledges: service or client.
        unconfirmed: the populations whose senders get no confirmation.
        followers: what else is to be fed with the run.
    """

    def __init__(
        self,
        populations: Sequence[str],
        types: Sequence[Sequence[str]],
        tracking: Tracking = Tracking(),
        unseen: Collection[str] = (),
        acknowledged: Mapping[str, str] = MappingProxyType({}),
        unconfirmed: Collection[str] = (),
        followers: Iterable[Follower] = (),
    ) -> None:
        self.tracking = tracking
        self.unseen = frozenset(unseen)
        self.acknowledged = dict(acknowledged)
        self.unconfirmed = frozenset(unconfirmed)
        self.followers = tuple(followers)
        self.populations = tuple(populations)
        self.types = tuple(tuple(names) for names in types)
        self.phases: dict[int, Phase] = {}
        self.places: list[Endpoint] = []
        self.events: Counter[str] = Counter()
        self.forced: list[Event] = []
        self.workers: dict[int, WorkerSample] = {}
        self.workers_lost: set[int] = set()
        self.seconds = 0
        self.incomplete_seconds = 0
        self.since_ns = 0
        self.last_at_ns = 0
        self.planned = 0
        """The connections planned at the end of the last second."""
        self.sending_from_ns: int | None = None
        self.sending_to_ns: int | None = None
        self.rss_max_bytes = 0
        self.loop_lag_max_ns = 0
        self.silence_max_ns = 0
        self.silence_start_ns = 0
        self.checks = CheckTotals()
        self.alerts = AlertTotals()
        self.resources = Resources()
        """The watched machines."""
        self.sending_failures = FailuresBySecond()
        self.late_messages: list[tuple[int, int]] = []
        """The late messages that the workers reported by stream and number."""
        self.ended: list[EndedConnection] = []
        """The connections that were dropped, or closed without an answer to all; only if the run breaks nodes."""
        self.streams = WorstStreams()
        self.reconciliation: Reconciliation | None = None
        """What the faults of the run explain; known at its end."""
        self.ask_names: list[str] = []
        """The types of the messages of users, in the order of their numbers."""
        self.user_problems: dict[tuple[str, str], UserProblem] = {}
        self._actions: dict[tuple[str, int, int], MessageTotals] = defaultdict(MessageTotals)
        self._level = Level()
        self._levels: dict[int, Level] = {}
        self._paces: dict[int, WindowLatency] = {}
        self._arrived: dict[int, tuple[int, int]] = {}
        self._messages: dict[tuple[int, int, int, int], MessageTotals] = {}
        self._connections: dict[tuple[int, int, int], ConnectionTotals] = {}

    def is_seen(self, selection: Selection) -> bool:
        """Whether the delivery of these messages can be observed."""
        if selection.population is not None:
            return selection.population not in self.unseen
        return not self.unseen

    def is_measured(self, row: counters.Counter, selection: Selection) -> bool:
        """Whether a counter is measured for these messages, by what is tracked and what can be observed."""
        tracked = not row.tracked or bool(getattr(self.tracking, row.tracked))
        return tracked and (not row.by_receiver or self.is_seen(selection))

    def from_here(self, phase: Phase) -> Totals:
        """Empty totals for everything from now on, in a phase that has begun."""
        later = Totals(
            self.populations, self.types, self.tracking, self.unseen, self.acknowledged, self.unconfirmed
        )
        later.places = list(self.places)
        later.ask_names = list(self.ask_names)
        later.since_ns = later.last_at_ns = self.last_at_ns
        later.note(phase)
        return later

    def note(self, phase: Phase) -> None:
        """Add a phase when it begins, and update it when it ends."""
        self.phases[phase.id] = phase

    def add(self, interval: Interval) -> list[Event]:
        """Add one second of the run; returns the events that followers found in it."""
        since_ns = self.last_at_ns
        length_ns = max(0, interval.at_ns - since_ns)
        self.seconds += 1
        self.incomplete_seconds += not interval.complete
        self.last_at_ns = max(since_ns, interval.at_ns)
        self.places += interval.places
        self.planned = interval.planned
        if interval.users is not None:
            self._add_users(interval.users)
        self._add_messages(interval.messages)
        self._add_connections(interval.connections)
        self._add_level(interval, length_ns)
        self._add_arrived(sum(cell.delivered for cell in interval.messages), since_ns)
        self._add_workers(interval)
        for failure in interval.streams:
            self.streams.add(failure)
        for sent in interval.seconds:
            self.sending_failures.add(sent)
        self.late_messages += interval.late
        self.ended += interval.ended
        if sum(cell.sent for cell in interval.messages) > 0:
            self.sending_from_ns = since_ns if self.sending_from_ns is None else self.sending_from_ns
            self.sending_to_ns = self.last_at_ns
        return [event for follower in self.followers for event in follower.add(interval, self)]

    def happened(self, event: Event) -> None:
        """Add an event that no worker reported; before the second that contains it."""
        self.alerts.add(event)
        for follower in self.followers:
            follower.happened(event)

    def sampled(self, sample: ResourceSample) -> None:
        """Receive one sample of a watched machine."""
        self.resources.add(sample, self.phases.values())
        for follower in self.followers:
            follower.sampled(sample, self)

    def sections(self) -> dict[str, Any]:
        """What its followers add to the summary, by key."""
        return {key: value for each in self.followers for key, value in each.sections().items()}

    def messages(self, selection: Selection = EVERYTHING) -> MessageTotals:
        """The messages of all selected cells, added up."""
        total, (populations, phases, endpoints) = MessageTotals(), self._selected(selection)
        for (population, phase, kind, endpoint), cell in self._messages.items():
            if (
                endpoint in endpoints
                and population in populations
                and phase in phases
                and selection.type in (None, self.type_name(population, kind))
            ):
                total.merge(cell)
        return total

    def type_name(self, population: int, kind: int) -> str:
        """The name of a message type, by the numbers in a cell."""
        return (
            self.types[population][kind]
            if kind < FIRST_NAMED_TYPE
            else self.ask_names[kind - FIRST_NAMED_TYPE]
        )

    def actions(self, selection: Selection = EVERYTHING) -> MessageTotals:
        """The selected actions of users, added up; `squall.record.users` says what the counters mean."""
        total, (populations, phases, _) = MessageTotals(), self._selected(selection)
        for (name, population, phase), cell in self._actions.items():
            if selection.action in (None, name) and population in populations and phase in phases:
                total.merge(cell)
        return total

    @property
    def action_cells(self) -> Mapping[tuple[str, int, int], MessageTotals]:
        """The actions by their name and the numbers of population and phase, in the order in which they occurred."""
        return self._actions

    @property
    def action_names(self) -> list[str]:
        """The names of the actions so far, sorted."""
        return sorted({name for name, _, _ in self._actions})

    def connections(self, selection: Selection = EVERYTHING) -> ConnectionTotals:
        """The connections of all selected cells, added up."""
        total, (populations, phases, endpoints) = ConnectionTotals(), self._selected(selection)
        for (population, phase, endpoint), cell in self._connections.items():
            if endpoint in endpoints and population in populations and phase in phases:
                total.merge(cell)
        return total

    @property
    def message_cells(self) -> Mapping[tuple[int, int, int, int], MessageTotals]:
        """The cells by the numbers of population, phase, type and endpoint, in the order in which they occurred."""
        return self._messages

    @property
    def connection_cells(self) -> Mapping[tuple[int, int, int], ConnectionTotals]:
        """The cells by the numbers of population, phase and endpoint, in the order in which they occurred."""
        return self._connections

    def level(self, selection: Selection = EVERYTHING) -> Level:
        """The level held in the selected phases, or in the whole run."""
        phases = self.phase_ids(selection)
        if phases is None:
            return self._level
        level = Level()
        for phase in sorted(phases & self._levels.keys()):
            level.append(self._levels[phase])
        return level

    def arrived(self, selection: Selection = EVERYTHING) -> tuple[int, int]:
        """Messages delivered during the selected phases, whenever they were sent, and the time in nanoseconds.

        Only seconds within a phase count.
        """
        phases = self.phase_ids(selection)
        arrivals = [each for phase, each in self._arrived.items() if phases is None or phase in phases]
        return sum(delivered for delivered, _ in arrivals), sum(length_ns for _, length_ns in arrivals)

    def peak_ns(self, selection: Selection = EVERYTHING, *, unlagged: bool = False) -> int | None:
        """peak_latency of the selected phases in nanoseconds, by response_time or without pacer_lag."""
        peaks = [
            (pace.unlagged_peak if unlagged else pace.response_peak).peak_ns
            for pace in self._picked_paces(selection)
        ]
        return max((peak for peak in peaks if peak is not None), default=None)

    def second_lags(self, selection: Selection = EVERYTHING) -> Distribution:
        """The p99 of pacer_lag for each second of the selected phases with a sent message."""
        lags = Distribution()
        for pace in self._picked_paces(selection):
            lags.merge(pace.lags)
        return lags

    def length_s(self, selection: Selection = EVERYTHING) -> float:
        """How long the selected phases lasted, or the whole run, in seconds."""
        phases = self.phase_ids(selection)
        if phases is None:
            return (self.last_at_ns - self.since_ns) / _NS
        ends = {
            phase.id: self.last_at_ns if phase.end_ns is None else phase.end_ns
            for phase in self.phases.values()
            if phase.id in phases
        }
        starts = {phase: max(self.since_ns, self.phases[phase].start_ns) for phase in ends}
        return sum(max(0, end - starts[phase]) for phase, end in ends.items()) / _NS

    def phase_ids(self, selection: Selection) -> frozenset[int] | None:
        """The IDs of the selected phases; None for all."""
        if selection.phase is None:
            return selection.phases
        named = frozenset(phase.id for phase in self.phases.values() if phase.name == selection.phase)
        return named if selection.phases is None else named & selection.phases

    @property
    def events_complete(self) -> bool:
        """False if a worker died or was killed: its last events are missing."""
        return not self.workers_lost and not self.events[WORKER_KILLED]

    def _add_users(self, users: UserReport) -> None:
        self.ask_names += users.names
        for name, cell in users.actions:
            self._actions[name, cell.population, cell.phase].add(cell)
        for problem in users.problems:
            add_problem(self.user_problems, problem)

    def _add_messages(self, cells: Iterable[MessageCell]) -> None:
        by_phase: dict[int, MessageTotals] = {}
        for cell in cells:
            key = (cell.population, cell.phase, cell.type, cell.place)
            if key not in self._messages:
                self._messages[key] = MessageTotals()
            self._messages[key].add(cell)
            if cell.phase not in by_phase:
                by_phase[cell.phase] = MessageTotals()
            by_phase[cell.phase].add(cell)
        for phase, messages in by_phase.items():
            if phase not in self._paces:
                self._paces[phase] = WindowLatency()
            self._paces[phase].add(messages)

    def _add_connections(self, cells: Iterable[ConnectionCell]) -> None:
        for cell in cells:
            key = (cell.population, cell.phase, cell.place)
            if key not in self._connections:
                self._connections[key] = ConnectionTotals()
            self._connections[key].add(cell)

    def _add_level(self, interval: Interval, length_ns: int) -> None:
        absent = sum(sample.absent for sample in interval.workers)
        absent_ns = sum(sample.absent_ns for sample in interval.workers)
        figures = {
            "held": interval.held,
            "planned": interval.planned,
            "length_ns": length_ns,
            "absent": absent,
        }
        self._level.add(**figures, absent_ns=absent_ns)
        phase = phase_at(self.phases.values(), interval.at_ns)
        if phase is not None:
            # In the first second of a phase, connections missing at its end count for the whole second: before, it was
            # ramping.
            is_whole = interval.at_ns - length_ns >= phase.start_ns
            level = self._levels.setdefault(phase.id, Level())
            level.add(**figures, absent_ns=absent_ns if is_whole else absent * length_ns)

    def _add_arrived(self, delivered: int, since_ns: int) -> None:
        """Add what was delivered since then to the phase that contains that time."""
        length_ns = self.last_at_ns - since_ns
        phase = phase_at(self.phases.values(), since_ns + length_ns // 2)
        if phase is None or length_ns <= 0:
            return
        end_ns = self.last_at_ns if phase.end_ns is None else min(phase.end_ns, self.last_at_ns)
        if length_ns - (end_ns - max(since_ns, phase.start_ns)) <= _OUTSIDE_MAX * length_ns:
            before, before_ns = self._arrived.get(phase.id, (0, 0))
            self._arrived[phase.id] = before + delivered, before_ns + length_ns

    def _add_workers(self, interval: Interval) -> None:
        for event in interval.events:
            self.events[event.kind] += 1
            if event.kind == FORCED and len(self.forced) < FORCED_KEPT:
                self.forced.append(event)
            if event.kind == WORKER_LOST:
                self.workers_lost.add(event.worker)
        for sample in interval.workers:
            self.workers[sample.worker] = sample
            self.loop_lag_max_ns = max(self.loop_lag_max_ns, sample.loop_lag_max_ns)
            if sample.silence_ns > self.silence_max_ns:
                self.silence_max_ns, self.silence_start_ns = sample.silence_ns, sample.silence_start_ns
        self.rss_max_bytes = max(self.rss_max_bytes, sum(each.rss_bytes for each in interval.workers))

    def _picked_paces(self, selection: Selection) -> list[WindowLatency]:
        phases = self.phase_ids(selection)
        return [pace for phase, pace in self._paces.items() if phases is None or phase in phases]

    def _selected(self, selection: Selection) -> tuple[Container[int], Container[int], Container[int]]:
        """The numbers of the selected populations, phases and endpoints."""
        populations: Container[int] = _ANY
        endpoints: Container[int] = _ANY
        if selection.population is not None:
            populations = {at for at, name in enumerate(self.populations) if name == selection.population}
        if selection.entry_point is not None or selection.node is not None:
            endpoints = {
                at
                for at, index in enumerate(self.places)
                if selection.entry_point in (None, index.entry_point) and selection.node in (None, index.node)
            }
        phases = self.phase_ids(selection)
        return populations, _ANY if phases is None else phases, endpoints
