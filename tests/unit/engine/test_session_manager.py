"""The roster with scripted connects: who connects when, who is kept, who is let go, and what is booked of it."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from types import SimpleNamespace
from typing import Any

import pytest

from squall.engine import session_manager as module
from squall.engine.check_windows import CheckWindows
from squall.engine.connection import CLOSING, DOWN, DRAINING, GONE, IDLE, OPEN
from squall.engine.connector import ConnectFailed
from squall.engine.messages import PhaseOrder, ProfileSpec
from squall.engine.session_factory import make_counters
from squall.engine.session_manager import SessionManager
from squall.engine.ticks import now_ns
from squall.record.failures import Failure
from squall.record.run import Phase, PhaseKind
from squall.scenario.load import Reconnect
from squall.scenario.loader import load_scenario

NEVER = 1 << 62
ENTRY = SimpleNamespace(public="ws://a")


class Transport:
    """A connection that ends when it is told to."""

    def __init__(self) -> None:
        self.error = None
        self.close_handshake: Any = None
        self.cut = False

    def disconnect(self, _graceful: bool) -> None:
        self.cut = True


class Client:
    """What the roster needs of a session: its states, and nothing of messages."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.context = SimpleNamespace(population=0)
        self.state, self.epoch, self.endpoint, self.attempts = IDLE, -1, 0, 0
        self.leave_ns, self.upgraded_ns, self.active_ns = NEVER, 0, 0
        self.has_received = False
        self.has_received = False
        self.started = self.scheduled = self.is_down_by_squall = self.cut_by_fault = False
        self.silent_from = -1
        self.transport: Transport | None = None
        self.refusal: tuple[int, str] | None = None
        self.attempt: Any = None
        self.callbacks: Any = None
        self.settled: list[bool] = []

    def connected(self, transport: Transport, _tallies: object) -> None:
        self.transport, self.state = transport, OPEN
        self.epoch += 1
        if not self.scheduled:
            self.scheduled = True
            self.callbacks.on_ready(self)

    def drain(self) -> None:
        self.state = DRAINING
        self.callbacks.on_drained(self)

    def close(self, _code: int) -> None:
        self.state = CLOSING

    def drop_queued(self) -> None:
        """Nothing is held back here."""

    def on_dropped(self) -> None:
        self.state, self.transport = DOWN, None

    def settle(self, lived: bool) -> None:
        self.settled.append(lived)

    def end(self, lived: bool) -> None:
        self.settle(lived)
        self.state = GONE

    def begin_next_visit(self) -> None:
        self.state, self.scheduled, self.leave_ns, self.transport = IDLE, False, NEVER, None


class Bench:
    """A roster whose connects do what the script says: True is accepted, False is refused, None hangs until `gate`."""

    def __init__(
        self,
        policy: Reconnect,
        *script: bool | None,
        kind: PhaseKind = "sustained",
        sessions_never_return: bool = True,
    ) -> None:
        scenario = load_scenario({"target": "ws://a/"}).scenario
        self.script = list(script)
        self.tried: list[int] = []
        self.enrolled: list[int] = []
        self.forgotten: list[int] = []
        self.errors: list[BaseException] = []
        self.gate = asyncio.Event()
        self.made: list[Client] = []
        self.counters = make_counters(scenario)
        phase = Phase(
            id=0, name=kind, kind=kind, start_ns=0, end_ns=None, level_start=0, level_end=9, words=""
        )
        spec = ProfileSpec(kind="constant", start=9, target=9, duration_s=9.0)
        self.counters.begin(
            PhaseOrder(
                phase=phase,
                profile=spec,
                previous=0,
                connect_rate_max_hz=None,
                sends=True,
                retries=kind == "ramp_up",
            )
        )
        setup: Any = SimpleNamespace(
            connects_in_flight_max=8,
            worker=0,
            workers=1,
            seed=1,
            start_ns=now_ns(),
            reconnect=policy,
            drain_timeout_s=5.0,
            close_timeout_s=5.0,
            checks=CheckWindows(10**9),
            connector=SimpleNamespace(connect=self._connect),
            session=self._session,
            population_of=lambda _number: 0,
            sessions_never_return=sessions_never_return,
            breaks_nodes=False,
            forget=lambda session: self.forgotten.append(session.number),
            attempt=lambda session: SimpleNamespace(
                session=session,
                entry=ENTRY,
                node="",
                begun_ns=0,
                tcp_ns=0,
                secured_ns=0,
                lost=None,
                secure=False,
                subprotocol="",
                subprotocols=(),
            ),
        )
        pacer: Any = SimpleNamespace(add_session=lambda session: self.enrolled.append(session.number))
        setup.reconnects = lambda _: setup.reconnect.after_drop
        self.session_manager: Any = SessionManager(setup, self.counters, pacer, self.errors.append)

    def _session(self, number: int) -> Client:
        client = Client(number)
        client.callbacks = self.session_manager
        self.made.append(client)
        return client

    async def _connect(self, attempt: Any) -> None:
        self.tried.append(attempt.session.number)
        outcome = self.script.pop(0)
        await asyncio.sleep(0)
        if outcome is None:
            await self.gate.wait()
        if outcome is not False:
            self.session_manager.on_upgraded(attempt.session, Transport())
        else:
            raise ConnectFailed(Failure("connect", "refused", "target"))

    def ended(self, number: int) -> None:
        """The connection of a session is over, without a close frame."""
        client = self.session_manager.sessions[number]
        self.session_manager.on_disconnected(client, client.transport)

    async def until(self, condition: Callable[[], bool]) -> None:
        """Let the loop run until something holds."""
        async with asyncio.timeout(5):
            while not condition():  # noqa: ASYNC110 - what it waits for is not told of
                await asyncio.sleep(0.001)

    def counts(self) -> dict[str, int]:
        """What was booked of connections."""
        cells = self.counters.take(0)[1]
        names = ("attempted", "established", "failed", "closed", "dropped", "reconnected", "abandoned")
        return {name: total for name in names if (total := sum(getattr(cell, name) for cell in cells))}

    def clients(self) -> tuple[int, int, dict[str, int]]:
        """How many visits got in, how many of them lost a connection, and what kept the others out."""
        cells = self.counters.take(0)[1]
        kept_out = Counter[str]()
        for cell in cells:
            kept_out.update(cell.kept_out)
        return sum(cell.admitted for cell in cells), sum(cell.clients_dropped for cell in cells), kept_out


def on_the_bench(bench: Callable[[], Bench], act: Callable[[Bench], Awaitable[None]]) -> Bench:
    """Let a roster run while a test acts."""

    async def acted() -> Bench:
        made = bench()
        running = asyncio.ensure_future(made.session_manager.run())
        try:
            await act(made)
        finally:
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)
        assert made.errors == []
        return made

    return asyncio.run(acted())


NO = Reconnect()
AGAIN = Reconnect(after_drop=True, backoff=0.001, backoff_max=0.002)


def test_a_session_comes_when_it_is_wanted_and_goes_by_drain_and_close() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0, 77)
        await bench.until(lambda: bench.session_manager.held == 1)
        client = bench.session_manager.sessions[3]
        assert (client.state, client.leave_ns, bench.enrolled) == (OPEN, 77, [3])
        bench.session_manager.leave(3)
        assert client.state == CLOSING
        bench.ended(3)
        await bench.session_manager.emptied()
        assert (client.state, client.settled, bench.forgotten) == (GONE, [True], [3])

    bench = on_the_bench(lambda: Bench(NO, True), act)
    assert bench.counts() == {"attempted": 1, "established": 1, "closed": 1}


def test_where_the_level_may_rise_again_who_has_left_goes_on_with_its_stream() -> None:
    async def act(bench: Bench) -> None:
        for visit in range(2):
            bench.session_manager.want(3, 0)
            await bench.until(lambda: bench.session_manager.held == 1)
            assert bench.session_manager.sessions[3].epoch == visit
            bench.session_manager.leave(3)
            bench.ended(3)
            await bench.session_manager.emptied()
        assert bench.forgotten == []
        bench.session_manager.discard_closed()
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)

    bench = on_the_bench(lambda: Bench(NO, True, True, True, sessions_never_return=False), act)
    assert (len(bench.made), bench.forgotten) == (2, [3])


def test_how_long_sessions_had_no_connection_is_counted_as_it_passes() -> None:
    async def act(bench: Bench) -> None:
        session_manager = bench.session_manager
        session_manager.want(3, 0)
        assert session_manager.downtime.count == 1
        await bench.until(lambda: session_manager.held == 1)
        assert (
            session_manager.downtime.count,
            session_manager.downtime.take(session_manager.now_ns()) > 0,
        ) == (0, True)
        bench.ended(3)
        assert session_manager.downtime.count == 1
        session_manager.leave(3)
        assert session_manager.downtime.count == 0
        assert session_manager.downtime.take(session_manager.now_ns()) > 0

    on_the_bench(lambda: Bench(NO, True), act)


def test_without_a_policy_a_drop_stays_one() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)
        bench.ended(3)
        assert bench.session_manager.sessions[3].state == DOWN
        bench.session_manager.leave(3)
        await bench.session_manager.emptied()

    bench = on_the_bench(lambda: Bench(NO, True), act)
    assert bench.counts() == {"attempted": 1, "established": 1, "dropped": 1, "abandoned": 1}


def test_with_one_it_connects_again_under_the_next_epoch() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)
        bench.ended(3)
        await bench.until(lambda: bench.session_manager.held == 1)
        assert bench.session_manager.sessions[3].epoch == 1

    bench = on_the_bench(lambda: Bench(AGAIN, True, False, False, True), act)
    [cell] = [cell for cell in bench.counters.take(0)[1] if cell.reconnected]
    assert cell.reconnect is not None
    assert cell.reconnect.count == 1
    assert bench.made == bench.made[:1]
    assert bench.enrolled == [3]


def test_a_connection_that_squall_refuses_counts_under_the_code_that_it_sent() -> None:
    async def act(bench: Bench) -> None:
        for number, refusal in ((3, (1008, "refused")), (4, None)):
            bench.session_manager.want(number, 0)
            await bench.until(lambda: bench.session_manager.held == 1)
            bench.session_manager.sessions[number].refusal = refusal
            bench.ended(number)

    bench = on_the_bench(lambda: Bench(NO, True, True), act)
    assert [cell.close_codes for cell in bench.counters.take(0)[1]] == [{1008: 1, 1006: 1}]


def test_one_that_drops_twice_is_one_client_that_was_dropped() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        for _ in range(2):
            await bench.until(lambda: bench.session_manager.held == 1)
            bench.ended(3)
        await bench.until(lambda: bench.session_manager.held == 1)

    assert on_the_bench(lambda: Bench(AGAIN, True, True, True), act).clients() == (1, 1, {})


def test_one_whose_connect_fails_for_good_was_kept_out() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        bench.session_manager.want(4, 0)
        await bench.until(lambda: bench.session_manager.held == 1 and len(bench.tried) == 2)
        await bench.until(lambda: 3 not in bench.session_manager.remaining())

    assert on_the_bench(lambda: Bench(NO, False, True), act).clients() == (
        1,
        0,
        {"connect refused target": 1},
    )


def test_one_that_would_have_tried_again_when_its_visit_ended_was_kept_out_too() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: len(bench.tried) == 1 and not bench.session_manager.pending)
        bench.session_manager.leave(3)
        await bench.session_manager.emptied()

    slow = Reconnect(after_drop=True, backoff=60, backoff_max=60, jitter="none")
    assert on_the_bench(lambda: Bench(slow, False), act).clients() == (0, 0, {"connect refused target": 1})


def test_where_the_run_is_stopped_who_still_tried_is_not_judged() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: len(bench.tried) == 1 and not bench.session_manager.pending)
        bench.session_manager.stop()
        await bench.session_manager.emptied()

    slow = Reconnect(after_drop=True, backoff=60, backoff_max=60, jitter="none")
    assert on_the_bench(lambda: Bench(slow, False), act).clients() == (0, 0, {})


def test_after_so_many_tries_it_gives_up_what_it_owes() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)
        bench.ended(3)
        await bench.until(lambda: bench.made[0].settled != [])

    policy = Reconnect(after_drop=True, backoff=0.001, backoff_max=0.002, attempts_max=2)
    bench = on_the_bench(lambda: Bench(policy, True, False, False), act)
    assert bench.made[0].settled == [False]
    assert bench.counts() == {"attempted": 3, "established": 1, "failed": 2, "dropped": 1, "abandoned": 1}


@pytest.mark.parametrize(
    ("kind", "policy", "tries"),
    [
        ("ramp_up", Reconnect(backoff=0.001, backoff_max=0.001), 2),
        ("sustained", NO, 1),
        ("sustained", AGAIN, 2),
    ],
)
def test_a_failed_connect_is_tried_again_in_the_ramp_or_by_the_policy(
    kind: PhaseKind, policy: Reconnect, tries: int
) -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(
            lambda: bench.session_manager.held == 1 or (tries == 1 and not bench.session_manager.remaining())
        )

    assert on_the_bench(lambda: Bench(policy, False, True, kind=kind), act).tried == [3] * tries


def test_one_that_rests_is_kept_and_comes_again_once_it_is_closed() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0, 50)
        await bench.until(lambda: bench.session_manager.held == 1)
        client = bench.session_manager.sessions[3]
        bench.session_manager.rest(3)
        bench.session_manager.want(3, 0, 90)  # its next visit begins before the one before is closed
        assert client.state == CLOSING
        bench.ended(3)
        await bench.until(lambda: bench.session_manager.held == 1)
        assert (bench.session_manager.sessions[3] is client, client.epoch, client.leave_ns) == (True, 1, 90)
        bench.session_manager.rest(3)
        bench.ended(3)
        assert (client.state, bench.session_manager.remaining()) == (IDLE, [3])
        bench.session_manager.leave(3)
        await bench.session_manager.emptied()

    bench = on_the_bench(lambda: Bench(NO, True, True), act)
    assert bench.enrolled == [3, 3]
    assert bench.counts() == {"attempted": 2, "established": 2, "closed": 2}


def test_a_visit_that_ends_while_it_is_down_is_abandoned_and_the_next_one_comes() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)
        bench.ended(3)
        bench.session_manager.rest(3)
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)

    slow = Reconnect(after_drop=True, backoff=60, backoff_max=60, jitter="none")
    counts = on_the_bench(lambda: Bench(slow, True, True), act).counts()
    assert counts == {"attempted": 2, "established": 2, "dropped": 1, "abandoned": 1}


def test_a_visit_that_never_connected_leaves_the_stream_for_the_next() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)
        bench.session_manager.rest(3)
        bench.ended(3)
        bench.session_manager.want(3, 0)
        await bench.until(lambda: len(bench.tried) == 2 and bench.session_manager.pending == 0)
        bench.session_manager.rest(3)
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.session_manager.held == 1)

    bench = on_the_bench(lambda: Bench(NO, True, False, True), act)
    assert [client.epoch for client in bench.made] == [1]


def test_a_connect_that_hangs_does_not_keep_a_session_that_is_to_leave(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "_GRACE_S", 0.01)

    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.tried == [3])
        bench.session_manager.leave(3)
        assert bench.session_manager.remaining() == [3]
        async with asyncio.timeout(5):
            await bench.session_manager.emptied()

    assert on_the_bench(lambda: Bench(NO, None), act).counts() == {"attempted": 1}


def test_a_connect_that_comes_through_as_its_session_leaves_is_closed_and_counted() -> None:
    async def act(bench: Bench) -> None:
        bench.session_manager.want(3, 0)
        await bench.until(lambda: bench.tried == [3])
        bench.session_manager.leave(3)
        bench.gate.set()
        await bench.until(lambda: bench.session_manager.held == 1)
        bench.ended(3)
        await bench.session_manager.emptied()

    bench = on_the_bench(lambda: Bench(NO, None), act)
    assert bench.counts() == {"attempted": 1, "established": 1, "closed": 1}


def test_stopped_nobody_new_comes_and_everybody_leaves() -> None:
    async def act(bench: Bench) -> None:
        for number in range(3):
            bench.session_manager.want(number, 0)
        bench.session_manager.want(9, NEVER)
        await bench.until(lambda: bench.session_manager.held == 3)
        bench.session_manager.rest(2)
        bench.session_manager.stop()
        assert {client.state for client in bench.made} == {CLOSING}
        for number in range(3):
            bench.ended(number)
        await bench.session_manager.emptied()

    counts = on_the_bench(lambda: Bench(AGAIN, True, True, True), act).counts()
    assert counts == {"attempted": 3, "established": 3, "closed": 3}
