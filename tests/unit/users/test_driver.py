"""A user on a link in memory, on virtual time: pacing, matching, codecs, the request, and limits."""

from __future__ import annotations

import asyncio
import random
import re
import selectors
from collections import Counter
from collections.abc import Awaitable, Callable
from types import SimpleNamespace
from typing import Any

import pytest

from squall import ActionFailed, NoReply, User, WrongReply
from squall.users.codecs import Json, MessagePack, Protobuf, Raw
from squall.users.driver import INBOX_MAX, Driver
from squall.users.failures import Disconnected
from squall.users.link import Link, Pending
from squall.users.matching import matches


class Echo(Link):
    """Returns each message after `delay_s`, or never."""

    def __init__(self, number: int = 0) -> None:
        self.delay_s: float | None = 0.01
        self.sent: list[Pending] = []
        self.outcomes: list[tuple[str, int]] = []
        self.driver = Driver(User, self, number=number)

    def now_ns(self) -> int:
        return round(asyncio.get_running_loop().time() * 1e9)

    def send(self, payload: bytes, is_text: bool) -> None:
        if self.delay_s is not None:
            asyncio.get_running_loop().call_later(self.delay_s, self.driver.received, payload, is_text)

    def count_sent(self, message: Pending) -> None:
        self.sent.append(message)

    def count_outcome(self, message: Pending, outcome: str, now_ns: int) -> None:
        word = "late" if outcome == "ok" and message.is_late else outcome
        self.outcomes.append((word, round((now_ns - message.due_ns) / 1e6)))


class Skipping(selectors.SelectSelector):
    """Moves a clock instead of waiting."""

    now_s = 0.0

    def select(self, timeout: float | None = None) -> list[Any]:
        assert timeout is not None, "it would wait for ever"
        self.now_s += timeout
        return []


def played(script: Callable[[User, Echo], Awaitable[None]], number: int = 0) -> Echo:
    link, clock = Echo(number), Skipping()
    loop = asyncio.SelectorEventLoop(clock)
    loop.time = lambda: clock.now_s

    async def main() -> None:
        link.driver.connected()
        await script(link.driver.user, link)

    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        runner.run(main())
    return link


@pytest.mark.parametrize("think_ms", [0, 100])
def test_iterations_behind_a_slow_reply_are_measured_from_their_due_times(think_ms: int) -> None:
    async def script(user: User, link: Echo) -> None:
        async for count in user.every("1s", times=4):
            link.delay_s = 0.01 if count else 2.5
            if think_ms:
                await user.pause(f"{think_ms}ms")
            await user.ask("x")

    assert [ms for _, ms in played(script).outcomes] == [2500, 1510 + think_ms, 520 + 2 * think_ms, 10]


def test_a_pause_skips_iterations_and_is_no_latency() -> None:
    async def script(user: User, _: Echo) -> None:
        async for count in user.every("1s", times=3):
            await user.ask("x")
            if count == 0:
                await user.pause("5s")

    link = played(script)
    assert [round((each.due_ns - link.sent[0].due_ns) / 1e9, 3) for each in link.sent] == [0, 6, 7]
    assert link.outcomes == [("ok", 10)] * 3


def test_users_are_spread_evenly_over_the_period_and_break_ends_the_schedule() -> None:
    async def script(user: User, link: Echo) -> None:
        async for _ in user.every("1s"):
            await user.ask("x")
            break
        assert not link.driver.flow.is_busy

    tenths = Counter(played(script, number).sent[0].due_ns // 10**8 for number in range(100))
    assert all(8 <= tenths[each] <= 12 for each in range(10))


@pytest.mark.parametrize("seed", range(5))
def test_concurrent_asks_each_get_their_own_reply_and_one_outcome(seed: int) -> None:
    draw = random.Random(seed)
    plan = draw.choices(["ok", "wrong", "late", "failed"], k=150)

    async def script(user: User, link: Echo) -> None:
        async def one(number: int, what: str) -> Any:
            await asyncio.sleep(draw.random() * 20)
            link.delay_s = None if what == "failed" else draw.random() + 2 * (what == "late")
            return await user.ask({"id": number}, id=number, timeout=1.5, check=lambda _: what != "wrong")

        got = await asyncio.gather(*(one(*each) for each in enumerate(plan)), return_exceptions=True)
        raised = {"wrong": WrongReply, "late": NoReply, "failed": NoReply}
        assert [each if isinstance(each, dict) else type(each) for each in got] == [
            raised.get(what, {"id": number}) for number, what in enumerate(plan)
        ]
        await asyncio.sleep(11)
        assert link.driver.outstanding() == []

    assert Counter(word for word, _ in played(script).outcomes) == Counter(plan)


def test_expect_takes_recent_messages_once_and_in_order() -> None:
    async def script(user: User, _: Echo) -> None:
        for number in range(100):
            await user.send({"n": number})
            await user.pause(1)
        assert [(await user.expect())["n"] for _ in range(INBOX_MAX)] == list(range(100 - INBOX_MAX, 100))
        with pytest.raises(NoReply, match="within 10 s"):
            await user.expect()

    played(script)


def test_expect_gets_all_of_a_burst() -> None:
    async def script(user: User, link: Echo) -> None:
        for number in range(500):
            link.driver.received(b"%d" % number, True, 1)
        assert [await user.expect() for _ in range(500)] == list(range(500))

    played(script)


def test_a_check_may_give_its_reason_and_a_drop_ends_an_ask() -> None:
    def check(_: Any) -> bool:
        raise ActionFailed("sold out")

    async def script(user: User, link: Echo) -> None:
        with pytest.raises(WrongReply, match="sold out"):
            await user.ask("x", check=check)
        asyncio.get_running_loop().call_soon(link.driver.disconnected)
        with pytest.raises(Disconnected):
            await user.ask("x")

    assert [word for word, _ in played(script).outcomes] == ["wrong", "unknown"]


def test_errors_say_what_to_change() -> None:
    async def script(user: User, _: Echo) -> None:
        with pytest.raises(WrongReply, match=r"to say, in status$"):
            await user.ask({"op": "say", "status": "no"}, check={"op": "say", "status": "ok"})
        with pytest.raises(TypeError, match="async for"):
            iter(user.every(1))
        with pytest.raises(TypeError, match="async with"), user.timed("x"):
            pass

    played(script)


class Generated(SimpleNamespace):
    """The two methods of a class that protoc generates, for a message with one small number."""

    def SerializeToString(self) -> bytes:  # noqa: N802 - Protobuf's name
        return bytes((8, self.id))

    @classmethod
    def FromString(cls, data: bytes) -> Generated:  # noqa: N802 - Protobuf's name
        return cls(id=data[1])


@pytest.mark.parametrize(
    ("codec", "message", "wire"),
    [
        (Json(), {"a": "é"}, ('{"a":"é"}'.encode(), True)),
        (Json(), b"12", (b"12", False)),
        (Json(), "no JSON", (b"no JSON", True)),
        (Json(), "[" * 5000, (b"[" * 5000, True)),
        (Json(binary=True), [1], (b"[1]", False)),
        (Raw(), "12", (b"12", True)),
        (MessagePack(), {"a": 1}, (b"\x81\xa1a\x01", False)),
        (Protobuf(Generated), Generated(id=7), (b"\x08\x07", False)),
        (Protobuf(Generated), b"\x08", (b"\x08", False)),
    ],
    ids=lambda each: type(each).__name__,
)
def test_messages_go_out_and_come_back(codec: Any, message: Any, wire: tuple[bytes, bool]) -> None:
    async def script(user: User, _: Echo) -> None:
        user.codec = codec
        assert await user.ask(message) == message

    assert codec.encode(message) == wire
    played(script)


@pytest.mark.parametrize(
    ("match", "fits", "others"),
    [
        ({"a.0.id": 7}, {"a": [SimpleNamespace(id=7)]}, [{"a": []}, {"a": "x"}, {}, None, 7]),
        ({"ok": True}, {"ok": True}, [{"ok": 1}]),
        ({"error": None}, {"error": None}, [{}]),
        ({"count": lambda n: n > 0}, {"count": 1}, [{"count": 0}, {}, "text", []]),
        ({"a": re.compile("^x")}, {"a": "xy"}, [{"a": "yx"}, {"a": 1}]),
        (re.compile("^OK"), "OK 1", ["NOT OK"]),
        ("3", 3, [33]),
    ],
)
def test_matching(match: Any, fits: Any, others: list[Any]) -> None:
    assert [each for each in (fits, *others) if matches(match, each, str(each).encode())] == [fits]


def test_the_request_is_laid_over_that_of_the_target() -> None:
    driver = Echo().driver
    user = driver.user
    user.path, user.query, user.cookies, user.headers = "a b/é", {"t": "&"}, {"b": "2"}, {"x-a": "mine"}
    assert driver.request("/old?t=1&keep=%20", [("X-A", "theirs"), ("Cookie", "a=1")]) == (
        "/a%20b/%C3%A9?keep=%20&t=%26",
        (("x-a", "mine"), ("Cookie", "a=1; b=2")),
    )
    user.headers["x-a"] = "token\n"
    with pytest.raises(ValueError, match="x-a takes printable ASCII"):
        driver.request("/", ())
