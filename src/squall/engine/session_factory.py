"""Creates what a worker needs from a scenario: population contexts, connector, sessions and their connection attempts."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Final

from squall.delivery.acks import Retries
from squall.delivery.envelope import TEXT_SIZE_MIN, Codec
from squall.engine.ack_session import AckSession, AckSettings
from squall.engine.check_windows import CheckWindows
from squall.engine.connector import Attempt, Connector, EntryPoint
from squall.engine.population import Backlog, PopulationContext
from squall.engine.protocol_session import ProtocolSession
from squall.engine.push_ack_session import PushAckSession
from squall.engine.room_session import RoomSession
from squall.engine.rooms import Room, Rooms, RoomSettings
from squall.engine.session import Session
from squall.engine.tally import NEVER_NS
from squall.engine.user_function import user_function
from squall.engine.user_session import UserSession
from squall.engine.worker_users import WorkerUsers
from squall.faults.client import faults_of
from squall.metrics.worst_streams import FailuresBySecond, LateMessages, WorstStreams
from squall.profiles.mix import MessageMix
from squall.profiles.room_assignment import RoomAssignment
from squall.profiles.schedule import Bursts, arrivals, arrivals_of
from squall.profiles.share import PopulationSplit
from squall.profiles.visits import Span, Visits
from squall.protocols.base import RunContext, SessionInfo
from squall.protocols.kinds import handler_for
from squall.protocols.opening import OpeningScript
from squall.scenario.data import DataRows, basic_authorization, fill, fill_url, read_rows
from squall.scenario.exchanges import AckedPushExchange, AckExchange
from squall.scenario.urls import public_url
from squall.seeds import derive, word_draw

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from pydantic import SecretStr

    from squall.engine.messages import Route
    from squall.engine.session_callbacks import SessionCallbacks
    from squall.engine.worker_counters import CounterRegistry
    from squall.scenario.exchanges import Exchange
    from squall.scenario.models import Population, Scenario, Traffic

SILENCE_S: Final = 2.0
"""How long a peer may be silent in a run that breaks nodes, unless the scenario says otherwise."""
_PRIORITIES: Final = {None: 0, "low": 1, "normal": 2, "medium": 3, "high": 4}
"""The message classes of the envelope; see docs/reference/envelope.md."""


def population_seed(seed: int, population: int) -> int:
    """The seed of a population's due times and message mix."""
    return derive(seed, f"population {population}")


def visits_of(scenario: Scenario, population: int) -> Visits | None:
    """How long a population's sessions stay; None if only the load decides when they leave."""
    settings = scenario.populations[population].sessions
    if settings.length is None:
        return None
    return Visits(
        Span(settings.length.mean, settings.length.distribution == "exponential"),
        Span(settings.think_time.mean, settings.think_time.distribution == "exponential"),
        population_seed(scenario.seed, population),
    )


def make_counters(scenario: Scenario) -> CounterRegistry:
    """Empty counters for a scenario's populations and types."""
    from squall.engine.worker_counters import CounterRegistry

    return CounterRegistry(
        max_latencies_ns(scenario), [each.traffic.during_ramp for each in scenario.populations]
    )


def max_latencies_ns(scenario: Scenario) -> list[list[int]]:
    """For each population, the maximum latency of each type; `NEVER_NS` for none."""
    return [
        [NEVER_NS if kind.max_latency is None else int(kind.max_latency * 1e9) for kind in each.traffic.types]
        for each in scenario.populations
    ]


@dataclass
class WorkerSetup:
    """What a worker needs from its scenario to create sessions. Times are on this process's clock."""

    scenario: Scenario
    worker: int
    workers: int
    run_number: int
    start_ns: int = 0
    started_wall_ns: int = 0
    contexts: list[PopulationContext] = field(default_factory=list)

    def __post_init__(self) -> None:
        scenario, load = self.scenario, self.scenario.load
        self.seed = scenario.seed
        self.connects_in_flight_max = load.connects_in_flight_max
        self.reconnect = load.reconnect
        self.breaks_nodes = bool(faults_of("cluster", scenario.faults))
        self.silence_s = load.reconnect.silence or (SILENCE_S if self.breaks_nodes else None)
        self.drain_timeout_s = scenario.drain_s
        self.worst_streams = WorstStreams()
        self.sending_failures = FailuresBySecond()
        self.late_messages = LateMessages() if scenario.faults else None
        self.backlog = Backlog(scenario.engine.send_buffer_total_max // self.workers)
        self.checks = CheckWindows(int(self.drain_timeout_s * 1e9))
        self.close_timeout_s = scenario.target.close_timeout
        self.connector = Connector(scenario.target, 0, scenario.engine.receive_message_max, self.workers)
        self._entries = [EntryPoint.parse(url, public_url(url)) for url in scenario.target.url]
        self._split = PopulationSplit([population.weight for population in scenario.populations])
        self._headers = [
            _merged_headers(_plain_headers(scenario.target.headers), _plain_headers(population.headers))
            for population in scenario.populations
        ]
        self._rows = [_rows_of(population) for population in scenario.populations]
        self._room_assignment = RoomAssignment(self._split, self.worker, self.workers)
        self._rooms = [self._rooms_of(index) for index in range(len(scenario.populations))]
        self._visits = [visits_of(scenario, index) for index in range(len(scenario.populations))]
        self._entry_seed = derive(scenario.seed, "entry points")
        self._routes: tuple[Route, ...] = ()
        self.users = WorkerUsers(scenario, self.run_number, self._room_assignment)

    def _rooms_of(self, population: int) -> Rooms | None:
        """The rooms of a population; None where it has no rooms."""
        exchange, tracking = self.scenario.populations[population].exchange, self.scenario.delivery.tracking
        if exchange.members == 1:
            return None
        settings = RoomSettings(
            size=exchange.members,
            answers=exchange.answers_share if tracking.causality else 0.0,
            seed=derive(population_seed(self.scenario.seed, population), "answers"),
            orders=tracking.sequence_numbers,
            drain_ns=round(self.scenario.drain_s * 1e9),
        )
        return Rooms(f"{self.run_number:08x}-{population}", self._room_assignment, settings)

    def begin(
        self, start_ns: int, started_wall_ns: int, callbacks: SessionCallbacks, routes: Sequence[Route] = ()
    ) -> None:
        """Set the start of the run on the monotonic clock and on the wall clock.

        `routes`: by entry point, the addresses to connect to instead.
        """
        self._routes = tuple(routes)
        self.start_ns = start_ns
        self.started_wall_ns = started_wall_ns
        self.connector.start_ns = start_ns
        self._make_population_contexts(callbacks)

    def retune(self, scenario: Scenario, callbacks: SessionCallbacks) -> None:
        """Use the traffic of another scenario from now on; only possible before anything is sent."""
        self.scenario = scenario
        self._make_population_contexts(callbacks)

    def _make_population_contexts(self, callbacks: SessionCallbacks) -> None:
        self.contexts = [
            self._make_population_context(index, population, callbacks)
            for index, population in enumerate(self.scenario.populations)
        ]
        self._run_context = [self._make_run_context(population) for population in self.scenario.populations]
        self._ack_settings = [
            _ack_settings(population.exchange, population_seed(self.seed, index))
            for index, population in enumerate(self.scenario.populations)
        ]

    def _make_run_context(self, population: Population) -> RunContext:
        check = getattr(population.exchange, "check", None)
        return RunContext(
            run_number=self.run_number,
            started_wall_ns=self.started_wall_ns,
            types=tuple(each.name for each in population.traffic.types),
            check=None if check is None else user_function(check),
        )

    def _make_population_context(
        self, index: int, population: Population, callbacks: SessionCallbacks
    ) -> PopulationContext:
        traffic, engine = population.traffic, self.scenario.engine
        enveloped, tracking = population.exchange.enveloped, self.scenario.delivery.tracking
        seed = population_seed(self.seed, index)
        silent = population.rate_hz == 0
        due = arrivals("uniform", 1.0, seed) if silent else arrivals_of(traffic, seed)
        sizes = tuple(each.size for each in traffic.payload) if enveloped else (TEXT_SIZE_MIN,)
        context = PopulationContext(
            population=index,
            codec=Codec(
                self.run_number,
                traffic.format == "text",
                sizes,
                seed,
                _priorities(traffic),
                checksums=tracking.checksums,
            ),
            mix=MessageMix(
                traffic.type_weights,
                tuple(each.weight for each in traffic.payload),
                traffic.messages_per_session or 0,
                seed,
            ),
            arrivals=due.points if isinstance(due, Bursts) else due,
            period_ns=due.step_ns,
            burst_size=due.size if isinstance(due, Bursts) else 1,
            sequential=traffic.pattern == "sequential",
            callbacks=callbacks,
            checks=self.checks,
            backlog=self.backlog,
            enveloped=enveloped,
            silent=not population.may_send,
            ignore_foreign=self.scenario.delivery.foreign == "ignore",
            send_buffer_max=engine.send_buffer_max,
            send_buffer_age_max_ns=int(engine.send_buffer_age_max * 1e9),
            blocked_max=engine.blocked_max,
            receive_message_max=engine.receive_message_max,
            orders=tracking.sequence_numbers and population.exchange.evidence != "acknowledgement",
            timestamps=tracking.timestamps and enveloped,
            worker=self.worker,
            worst_streams=self.worst_streams,
            sending_failures=self.sending_failures,
            late_messages=self.late_messages,
        )
        context.start_ns = self.start_ns
        return context

    def ping_interval_s(self, population: int) -> float | None:
        """How often each connection of a population is pinged; None for never."""
        interval_s = self.scenario.populations[population].traffic.ping_interval
        return (
            self.scenario.populations[population].exchange.ping_interval_s
            if interval_s is None
            else interval_s
        )

    def visits(self, number: int) -> tuple[Visits, int] | None:
        """How long a session stays, and its index in its population; None if only the load decides when it leaves."""
        population, index = self._split.position_of(number)
        visits = self._visits[population]
        return None if visits is None else (visits, index)

    @property
    def has_visits(self) -> bool:
        """Whether any sessions leave after a time of their own."""
        return any(visits is not None for visits in self._visits)

    @property
    def sessions_never_return(self) -> bool:
        """Whether each arrival is a new session."""
        return self.scenario.load.arrivals is not None

    def population_of(self, number: int) -> int:
        """The population that a session belongs to."""
        return self._split.position_of(number)[0]

    def session(self, number: int) -> Session:
        """The session with this number, not connected yet."""
        population, index = self._split.position_of(number)
        context, rooms = self.contexts[population], self._rooms[population]
        opening, exchange = (
            self.scenario.populations[population].opening,
            self.scenario.populations[population].exchange,
        )
        if context.enveloped and not opening and not exchange.acknowledged_by and rooms is None:
            return Session(number, index, context)
        session_info = SessionInfo(number, index, self._row(population, number, index))
        run_context = self._run_context[population]
        steps = (*opening, *exchange.joining)
        script = OpeningScript(steps, session_info, run_context) if steps else None
        if exchange.runs_users:
            return UserSession(number, index, context, script, self.users)
        if rooms is not None:
            return _room_session(rooms.room_of(number), number, index, context, script)
        if isinstance(exchange, AckedPushExchange):
            return PushAckSession(
                number, index, context, script,
                acknowledges=exchange.acknowledges, deduplicates=exchange.deduplicates,
            )  # fmt: skip
        handler = handler_for(exchange, session_info, run_context)
        ack_settings = self._ack_settings[population]
        if ack_settings is not None:
            return AckSession(number, index, context, handler, script, ack_settings)
        return ProtocolSession(number, index, context, handler, script)

    def reconnects(self, session: Session) -> bool:
        """Whether a session connects again after a drop."""
        return self.reconnect.replaces_dropped(is_user=isinstance(session, UserSession))

    def forget(self, session: Session) -> None:
        """Forget a session that has left, until it returns."""
        rooms = self._rooms[session.context.population]
        if rooms is not None:
            rooms.forget(session.number)

    def _row(self, population: int, number: int, index: int) -> dict[str, str]:
        """The data of a session, by its number and its index in its population, and the name of its room."""
        rows, rooms = self._rows[population], self._rooms[population]
        row = rows.row_for(index) if rows is not None else {}
        return row if rooms is None else {**row, "room": rooms.name_of(number)}

    def attempt(self, session: Session) -> Attempt:
        """The next attempt to connect a session, with its own entry point, headers and source address."""
        population = session.context.population
        row = self._row(population, session.number, session.index)
        index = self._entry_index(session)
        entry = self._entries[index]
        target = self.scenario.target
        sources = target.source_addresses

        def request(values: Mapping[str, str]) -> tuple[str, tuple[tuple[str, str], ...]]:
            return fill_url(entry.resource, values), tuple(self._headers_for(population, entry, values))

        prepare = partial(session.prepare, row, request) if isinstance(session, UserSession) else None
        resource, headers = request(row) if prepare is None else ("", ())
        return Attempt(
            session=session,
            entry=entry,
            resource=resource,
            headers=headers,
            prepare=prepare,
            source=sources[session.number // self.workers % len(sources)] if sources else None,
            via=self._route(index, session),
        )

    def _headers_for(
        self, population: int, entry: EntryPoint, row: Mapping[str, str]
    ) -> Iterator[tuple[str, str]]:
        """The headers of an upgrade request. A header of the scenario overrides the user in the URL."""
        headers = self._headers[population]
        for name, value in headers.items():
            yield name, fill(value, row)
        if entry.user and "authorization" not in map(str.lower, headers):
            yield "Authorization", basic_authorization(entry.user, row)
        if offered := self.scenario.target.subprotocols:
            yield "Sec-WebSocket-Protocol", ", ".join(fill(each, row) for each in offered)

    def _route(self, entry: int, session: Session) -> tuple[str, int] | None:
        """The address to connect to instead of an entry point."""
        if not self._routes:
            return None
        route = self._routes[entry]
        return route[session.number // self.workers % len(route)]

    def _entry_index(self, session: Session) -> int:
        """Which entry point this attempt uses."""
        count = len(self._entries)
        policy = self.scenario.target.policy
        if count == 1 or policy == "first":
            return 0
        if policy == "random":
            return int(word_draw(self._entry_seed, session.number, session.attempts) % count)
        if policy == "fail_over":
            return session.attempts % count
        if policy == "fail_over_and_stay":
            last = 0 if session.attempt is None else self._entries.index(session.attempt.entry)
            return (last + (session.attempts > 0)) % count
        return (session.number + session.attempts) % count


def _priorities(traffic: Traffic) -> tuple[int, ...]:
    """The priority that the envelope states for each type."""
    return tuple(_PRIORITIES[each.priority] for each in traffic.types)


def _ack_settings(exchange: Exchange, seed: int) -> AckSettings | None:
    """What the acknowledged sessions of a population share."""
    if not isinstance(exchange, AckExchange):
        return None
    backoff = exchange.backoff
    retries = Retries(
        exchange.timeout, backoff.pauses_s(exchange.retries), jitter=backoff.jitter == "full", seed=seed
    )
    return AckSettings(retries, exchange.window, by_receiver=exchange.evidence == "receiver")


def _room_session(
    room: Room, number: int, index: int, context: PopulationContext, script: OpeningScript | None
) -> RoomSession:
    """A member of a room: one that returns continues its stream."""
    session = room.sessions.get(number)
    if session is None:
        session = room.sessions[number] = RoomSession(number, index, context, script, room)
    else:
        session.begin_next_visit()
        if session.context is not context:
            session.retune(context, 0)
    return session


def _plain_headers(headers: Mapping[str, SecretStr]) -> dict[str, str]:
    return {name: value.get_secret_value() for name, value in headers.items()}


def _merged_headers(weaker: dict[str, str], stronger: dict[str, str]) -> dict[str, str]:
    """Both groups of headers; `stronger` wins if a name is in both. Names are compared without case."""
    taken = {name.lower() for name in stronger}
    return {name: value for name, value in weaker.items() if name.lower() not in taken} | stronger


def _rows_of(population: Population) -> DataRows | None:
    if population.data is None:
        return None
    return read_rows(population.data.file, cycle=getattr(population.data, "cycle", False))
