"""The plan of a run, known before it starts: its phases and what they need of the machine.

Pure, except that it looks up what a scenario refers to: rows of data files, user functions and TLS files. What is missing
is reported in the plan, and not in the middle of a run.

A run is ramp_up → warm_up (optional) → hold → ramp_down. A ramp up lasts until its level is held: at least as long as
its profile, at most `settle_s` longer, so that the next phase starts at the right level. Durations here assume that
this takes no extra time.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final
from urllib.parse import urlsplit

from squall.delivery.fanout import window_of
from squall.engine.load_profiles import profile_of
from squall.engine.messages import PhaseOrder, ProfileSpec
from squall.errors import PlanError
from squall.faults.precheck import check_faults
from squall.host.machine import Machine
from squall.host.preflight import Demand, Destination, choose_workers
from squall.profiles.base import Profile
from squall.profiles.share import PopulationSplit
from squall.record.run import Phase, PhaseKind
from squall.runner.ramps import (
    AdaptiveRampRules,
    adaptive_profile,
    adaptive_ramp_rules,
    constant_profile,
    limit_ramp,
    spec_of,
)
from squall.scenario.data import read_rows
from squall.scenario.models import AdaptiveRamp, Population, Scenario, Stability, Target
from squall.scenario.user_exchange import UserKind
from squall.statistics.phases import WARM_UP, is_settled
from squall.verdict.expressions import Bound, parse, problems

_SCHEME_PORTS: Final = {"ws": 80, "wss": 443}


@dataclass(frozen=True, kw_only=True)
class PlannedPhase:
    """A phase before it has begun. `before` is the previous level, `spec` leads to its own."""

    name: str
    kind: PhaseKind
    spec: ProfileSpec
    before: int
    connect_rate_max_hz: float | None
    sends: bool = True
    retries: bool = False
    """Whether a failed first connect is retried in this phase."""
    stability: Stability | None = None
    """Its stability checks; None for none."""
    rules: AdaptiveRampRules | None = None
    """The rules of an adaptive ramp; else None."""
    hold_s: float = 0.0
    """How long the hold that begins with it lasts; 0 if none begins."""

    @cached_property
    def profile(self) -> Profile:
        """The profile, under the limit of connects per second.

        Raises:
            PlanError: its parameters contradict each other.
        """
        try:
            return profile_of(self.order(0, 0, words=""))
        except ValueError as error:
            raise PlanError(f"{self.name}: {error}") from None

    @property
    def duration_s(self) -> float:
        """How long it takes, in seconds, as planned."""
        return self.profile.duration_s

    def order(self, phase_id: int, start_ns: int, *, words: str | None = None) -> PhaseOrder:
        """The order to the workers when it begins."""
        phase = Phase(
            id=phase_id,
            name=self.name,
            kind=self.kind,
            start_ns=start_ns,
            end_ns=None,
            level_start=self.before,
            level_end=self.spec.target,
            words=self.profile.describe() if words is None else words,
            adaptive=self.spec.kind == "adaptive",
        )
        return PhaseOrder(
            phase=phase,
            profile=self.spec,
            previous=self.before,
            connect_rate_max_hz=self.connect_rate_max_hz,
            sends=self.sends,
            retries=self.retries,
            check_interval_ns=0 if self.stability is None else round(self.stability.check_interval * 1e9),
            spike_ns=0 if self.stability is None else round(self.stability.spike * 1e9),
            hold_ns=round(self.hold_s * 1e9),
        )


@dataclass(frozen=True, kw_only=True)
class Plan:
    """A run before it has begun. May have no phases, if the caller adds them later."""

    scenario: Scenario
    phases: tuple[PlannedPhase, ...]
    demand: Demand
    workers: int

    @property
    def duration_s(self) -> float:
        """How long all phases take, in seconds, if everything goes well; without drains and closes."""
        return sum(phase.duration_s for phase in self.phases)

    @property
    def connections_peak(self) -> int:
        """The highest level; for fixed arrivals, their average level."""
        return self.demand.connections if self.scenario.stay_s is None else self.scenario.level

    @property
    def messages_peak_hz(self) -> float:
        """Messages per second at the highest level."""
        return offered_hz(self.scenario, self.connections_peak)

    @cached_property
    def messages_total(self) -> int:
        """About how many messages become due, if every connection is established as planned."""
        total = sum(
            _messages(self, phase, index)
            for phase in self.phases
            for index in range(len(self.scenario.populations))
        )
        return round(min(total, self._messages_at_most))

    @property
    def _messages_at_most(self) -> float:
        """The limits of messages per session; infinite if a population has none."""
        counts = split_of(self.scenario).counts(self.connections_peak)
        return sum(
            count
            * (math.inf if each.traffic.messages_per_session is None else each.traffic.messages_per_session)
            for count, each in zip(counts, self.scenario.populations, strict=True)
            if each.rate_hz and count
        )


def make_plan(scenario: Scenario, machine: Machine) -> Plan:
    """The plan of a scenario on a machine. Raises `PlanError`: the settings contradict each other."""
    refuse_thresholds(_threshold_problems(scenario))
    check_faults(scenario, scenario.load.hold)
    phases = _phases(scenario)
    peak = max(phase.profile.needs(phase.before).connections_peak for phase in phases)
    check_functions(scenario)
    check_tls(scenario)
    check_rows(scenario, _sessions_max(scenario, peak, sum(phase.duration_s for phase in phases)))
    demand = demand_of(scenario, connections_max(scenario, peak))
    return Plan(scenario=scenario, phases=phases, demand=demand, workers=choose_workers(demand, machine))


def plan_without_phases(scenario: Scenario, machine: Machine) -> Plan:
    """The plan of a run whose caller adds the phases; `load.connections` is its highest level."""
    check_functions(scenario)
    check_tls(scenario)
    check_rows(scenario, scenario.load.connections)
    demand = demand_of(scenario, scenario.load.connections)
    return Plan(scenario=scenario, phases=(), demand=demand, workers=choose_workers(demand, machine))


def refuse_thresholds(mistakes: list[str]) -> None:
    """Raise `PlanError` with all mistakes, if there are any."""
    if mistakes:
        raise PlanError("\n".join(["the thresholds have mistakes:", *(f"  - {each}" for each in mistakes)]))


def plan_phase(
    scenario: Scenario, name: str, kind: PhaseKind, spec: ProfileSpec, *, before: int
) -> PlannedPhase:
    """A phase that continues from the level `before`, with the limit of connects per second if it connects any.

    Raises:
        PlanError: the profile's parameters contradict each other.
    """
    bare = PlannedPhase(
        name=name,
        kind=kind,
        spec=spec,
        before=before,
        connect_rate_max_hz=None,
        retries=kind == "ramp_up" or scenario.load.keep_trying,
        stability=scenario.stability if is_settled(kind, name) else None,
    )
    cap_hz = scenario.load.connect_rate_max
    if cap_hz is None or not bare.profile.moves(before).opens.any():
        return bare
    return replace(bare, connect_rate_max_hz=cap_hz)


def demand_of(scenario: Scenario, connections: int) -> Demand:
    """What a level of connections needs of the machine."""
    rooms = [
        (count * (each.exchange.members - 1), window_of(each.exchange.members))
        for count, each in zip(split_of(scenario).counts(connections), scenario.populations, strict=True)
    ]
    return Demand(
        connections=connections,
        accounts=sum(accounts for accounts, _ in rooms),
        missing_max=sum(accounts * window for accounts, window in rooms),
        destinations=_destinations(scenario.target),
        spread=scenario.target.policy in ("round_robin", "random"),
        source_addresses=scenario.target.source_addresses,
        send_buffer_total_max=scenario.engine.send_buffer_total_max,
        workers=scenario.engine.workers,
    )


def offered_hz(scenario: Scenario, connections: int) -> float:
    """Messages per second that become due while this many connections are held."""
    counts = split_of(scenario).counts(connections)
    return sum(
        count * active_share(population) * population.rate_hz
        for count, population in zip(counts, scenario.populations, strict=True)
    )


def settle_s(target: Target) -> float:
    """How long a ramp up may last beyond its profile: until an attempt that begins at its end has timed out."""
    return target.connect_timeout + target.handshake_timeout


def _sessions_max(scenario: Scenario, peak: int, duration_s: float) -> int:
    """The most sessions that are possible; for fixed arrivals each is a new one, and their number varies."""
    arrivals_hz = scenario.load.arrivals
    if arrivals_hz is None:
        return peak
    arrived = arrivals_hz * duration_s
    return math.ceil(arrived + _poisson_margin(arrived))


def _poisson_margin(mean: float) -> float:
    """How far a Poisson-distributed count can be above its mean: four standard deviations."""
    return 4 * math.sqrt(mean)


def sends_in(population: Population, phase: PlannedPhase) -> bool:
    """Whether the sessions of a population send in a phase."""
    ramping = phase.kind == "ramp_up" and not population.traffic.during_ramp
    return phase.sends and not ramping and population.rate_hz > 0


def split_of(scenario: Scenario) -> PopulationSplit:
    """Which session belongs to which population."""
    return PopulationSplit([population.weight for population in scenario.populations])


def _phases(scenario: Scenario) -> tuple[PlannedPhase, ...]:
    load = scenario.load
    level = scenario.level
    up = plan_phase(scenario, "ramp_up", "ramp_up", spec_of(load.ramp_up, before=0, to=level), before=0)
    if isinstance(load.ramp_up, AdaptiveRamp):
        up = make_adaptive(up, adaptive_ramp_rules(load.ramp_up, scenario), scenario)
    return (up, *phases_after(scenario, level))


def phases_after(scenario: Scenario, level: int) -> tuple[PlannedPhase, ...]:
    """The phases after a ramp up to this level, which an adaptive ramp determines."""
    load = scenario.load
    phases: list[PlannedPhase] = []
    for name, duration_s in ((WARM_UP, load.warm_up), ("hold", load.hold - load.warm_up)):
        if duration_s > 0:
            planned = plan_phase(
                scenario, name, "sustained", constant_profile(level, duration_s), before=level
            )
            phases.append(planned if phases else replace(planned, hold_s=load.hold))
    ramp_down = load.ramp_down if level == load.connections else limit_ramp(load.ramp_down, level)
    down = spec_of(ramp_down, before=level, to=0)
    return (*phases, plan_phase(scenario, "ramp_down", "ramp_down", down, before=level))


def _threshold_problems(scenario: Scenario) -> list[str]:
    """The problems of thresholds, including those on response times of a ramp without messages."""
    mistakes = problems(scenario.thresholds, scenario)
    if mistakes:
        return mistakes
    for threshold in scenario.thresholds:
        bound = parse(threshold.metric, threshold.threshold)
        in_ramp = bound.selection.phase == "ramp_up"
        if bound.metric.latency and in_ramp and not _answers_in_ramp(scenario, bound):
            mistakes.append(
                f"{threshold.metric}: nothing is sent in the ramp (traffic.during_ramp: false);"
                " connect_time is ws_connecting{phase:ramp_up}"
            )
    return mistakes


def make_adaptive(ramp: PlannedPhase, rules: AdaptiveRampRules, scenario: Scenario) -> PlannedPhase:
    """The ramp as an adaptive one, which grows as fast as the target allows.

    Raises:
        PlanError: a condition refers to the response time of a ramp without messages, or the ramp falls.
    """
    if not ramp.profile.moves(ramp.before).opens.all():
        raise PlanError(f"{ramp.name}: a ramp that falls on its way is not adaptive")
    for each in (*rules.slow_when, *rules.stop_when):
        if (
            each.bound is not None
            and each.bound.metric.latency
            and not _answers_in_ramp(scenario, each.bound)
        ):
            raise PlanError(
                f"{each.text}: nothing is sent in the ramp (traffic.during_ramp: false), so it has no"
                " response time",
                hint="connect_time is ws_connecting; average_latency is that of connecting where nothing is sent",
            )
    spec = ramp.spec if ramp.spec.kind == "adaptive" else adaptive_profile(ramp.spec)
    return replace(ramp, spec=spec, rules=rules)


def _answers_in_ramp(scenario: Scenario, bound: Bound) -> bool:
    """Whether the population of a bound sends before the hold."""
    return any(
        each.may_send and each.traffic.during_ramp
        for each in scenario.populations
        if bound.selection.population in (None, each.name)
    )


def _destinations(target: Target) -> tuple[Destination, ...]:
    destinations = []
    for url in target.url:
        parts = urlsplit(url)
        scheme = parts.scheme.lower()
        destinations.append(
            Destination(parts.hostname or "", parts.port or _SCHEME_PORTS[scheme], secure=scheme == "wss")
        )
    return tuple(destinations)


def _messages(plan: Plan, phase: PlannedPhase, index: int) -> float:
    """Level of a population times its rate, integrated over the phase."""
    population = plan.scenario.populations[index]
    if not sends_in(population, phase):
        return 0.0
    levels = phase.profile.levels
    offsets = [*levels.offset_s.tolist(), levels.duration_s]
    weight = population.weight / sum(each.weight for each in plan.scenario.populations)
    seconds = sum(
        level * (until - since)
        for level, since, until in zip(levels.level.tolist(), offsets, offsets[1:], strict=False)
    )
    return float(seconds * weight * active_share(population) * population.rate_hz)


def active_share(population: Population) -> float:
    """The average share of a population's sessions that are active; the others are between two visits."""
    length, think_s = population.sessions.length, population.sessions.think_time.mean
    return 1.0 if length is None else length.mean / (length.mean + think_s)


def connections_max(scenario: Scenario, level: int) -> int:
    """The most connections at a level: their number varies if the durations of sessions are random."""
    drawn = any(
        each.sessions.length is not None and each.sessions.length.distribution == "exponential"
        for each in scenario.populations
    )
    return level + math.ceil(_poisson_margin(level)) if scenario.stay_s is not None and drawn else level


def connects_hz(scenario: Scenario, level: int) -> float:
    """How many sessions connect per second while a level is held, because a visit begins."""
    if scenario.load.arrivals is not None:
        return scenario.load.arrivals
    return sum(
        count / (each.sessions.length.mean + each.sessions.think_time.mean)
        for count, each in zip(split_of(scenario).counts(level), scenario.populations, strict=True)
        if each.sessions.length is not None
    )


# --- what a scenario refers to ---


def check_rows(scenario: Scenario, sessions: int) -> None:
    """Check that the data files have enough rows for this many sessions.

    Raises:
        PlanError: with every population whose data file is too short.
        ScenarioError: a data file cannot be read.
    """
    counts = split_of(scenario).counts(sessions)
    short = []
    for population, count in zip(scenario.populations, counts, strict=True):
        if population.data is not None:
            rows = read_rows(population.data.file, cycle=population.data.cycle)
            if not rows.enough_for(count):
                short.append(
                    f"population {population.name}: {count:,} sessions, and {len(rows):,} rows in its data file"
                )
    if short:
        raise PlanError("\n".join(short), hint="add rows, or use them again: data.cycle: true")


def check_functions(scenario: Scenario) -> None:
    """Check that every function and user class in the scenario exists, which imports their modules.

    Raises:
        ScenarioError: one does not exist.
        UserCodeError: its module raised.
    """
    for population in scenario.populations:
        if (name := getattr(population.exchange, "check", None)) is not None:
            from squall.engine.user_function import user_function  # loaded only where it is needed

            user_function(name)
        if isinstance(population.exchange, UserKind):
            from squall.users.loading import runnable_class

            runnable_class(population.exchange)


def check_tls(scenario: Scenario) -> None:
    """Check that the certificates and keys of the scenario can be used.

    Raises:
        ScenarioError: one cannot be used; says why, and what to do.
    """
    from squall.engine.tls import client_context  # loaded only where it is needed

    client_context(scenario.target)
