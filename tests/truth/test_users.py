"""Users written in Python, in whole runs: what squall reports is what the service did."""

from __future__ import annotations

import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from oracle.obedient import Obedient, obedient
from squall.live.prometheus import RunState, exposition
from squall.runner.reporting import totals_of
from squall.store.reader import open_run
from squall_run import Ran, Running

pytestmark = pytest.mark.slow

Run = Callable[..., Ran]
HEAD = "import asyncio, time; from squall import *; from squall.users.codecs import *\nclass Chat(User):"
"""The first line of a test's code is line 3."""


@pytest.fixture
def service() -> Iterator[Obedient]:
    with obedient() as running:
        yield running


@pytest.fixture
def run(service: Obedient, tmp_path: Path) -> Run:
    def run(code: str, *flags: str, users: int = 2, hold: float = 2, **scenario: Any) -> Ran:
        script, out = tmp_path / "chat.py", tmp_path / "run"
        settings = f"\nscenario = {scenario!r}" if scenario else ""
        script.write_text(HEAD + textwrap.indent(textwrap.dedent(code), "    ") + settings)
        load = f"-c {users} --ramp constant --ramp-up 0s --hold {hold}s --ramp-down 0s --progress none"
        command = [sys.executable, "-m", "squall", "run", str(script), "-t", service.url, "--out", str(out)]
        process = subprocess.Popen(
            [*command, *load.split(), *flags], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        with Running(process, out) as running:
            ran = running.wait()
        print(ran.stdout)
        assert ran.summary is not None
        assert "Traceback" not in ran.stdout
        ran.assert_adds_up()
        return ran

    return run


def outcomes(ran: Ran, kind: str, name: str) -> dict[str, int]:
    return {key: each for key, each in ran.summary["users"][kind][name].items() if each and type(each) is int}


def problems(ran: Ran, kind: str) -> dict[str, int]:
    return {each["text"]: each["count"] for each in ran.summary["users"]["problems"] if each["kind"] == kind}


def truths(ran: Ran) -> dict[str, str]:
    return {each.name: each.truth for each in open_run(ran.folder).verdict.judgements}


def said(ran: Ran) -> str:
    return " ".join(ran.stdout.split())


@pytest.mark.parametrize("pure", ["0", "1"])
def test_users_and_compiled_sessions_run_together_on_two_workers(
    run: Run, service: Obedient, pure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SQUALL_PURE", pure)
    code = """
        async def run(self):
            await self.ask({"op": f"login{self.number % 2}", "do": "notice"}, status="notice")
            await self.expect(event="notice")
            async for _ in self.every("100ms"):
                async with self.timed("talk"):
                    await self.ask({"op": "say", "id": self.new_id(), "after": 0.02}, re=self.last_id)
                    await self.ask({"op": "read", "id": self.new_id(), "after": 0.02}, re=self.last_id)
        async def on_stop(self):
            await self.ask({"op": "logout"})
    """
    ran = run(
        code,
        "--workers=2",
        users=6,
        populations=[{"name": "people", "weight": 2}, {"name": "echo", "exchange": "echo"}],
        thresholds={
            "ws_action_time{action:talk}": "min>=35",
            "ws_response_time{type:login0}": "max<60000",
            "ws_actions_failed{action:talk}": "count==0",
        },
    )
    assert ran.code == 0
    did = service.did
    assert did["say"] == did["read"] > 20
    assert did["logout"] == ran.summary["push"]["received"] == 4
    for name in ("login0", "login1", "say", "read", "logout"):
        assert outcomes(ran, "asks", name) == {"count": did[name], "succeeded": did[name]}
    assert outcomes(ran, "actions", "talk") == {"count": did["say"], "succeeded": did["say"]}
    assert ran.summary["populations"]["echo"]["delivery"]["delivered"] == len(service.echoed) > 0
    assert ran.summary["populations"]["people"]["delivery"]["duplicated"] is None
    assert ran.summary["users"]["problems"] == []
    assert "talk" in (ran.folder / "report.html").read_text()
    record = open_run(ran.folder)
    assert totals_of(record).unseen == {"people"}
    lines = exposition(totals_of(record), RunState(header=record.header)).splitlines()
    counts = [
        each for each in lines if each.startswith("squall_ws_actions_total{") and 'action="talk"' in each
    ]
    assert sum(int(each.split()[-1]) for each in counts) == did["say"]


def test_unanswered_wrong_and_late_replies_are_told_apart(run: Run) -> None:
    code = """
        async def run(self):
            for do in ("ok", "bad", "bad", "bad", "never", "garbage", "late"):
                late = {"do": "ok", "after": 0.3} if do == "late" else {}
                try:
                    async with self.timed("talk"):
                        await self.ask(
                            {"op": "say", "id": self.new_id(), "do": do, **late},
                            re=self.last_id, check={"status": "ok"}, timeout=5 if do in ("ok", "bad") else 0.1,
                        )
                except ActionFailed:
                    pass
    """
    misspelt = {"ws_msgs_lost{type:sya}": "count==0", "ws_actions_failed{action:tlak}": "count==0"}
    ran = run(code, delivery={"drain_timeout": 2}, thresholds=misspelt)
    assert ran.code == 99
    assert outcomes(ran, "asks", "say") == {"count": 14, "succeeded": 2, "wrong": 6, "failed": 4, "late": 2}
    assert outcomes(ran, "actions", "talk") == {"count": 14, "succeeded": 2, "failed": 12}
    assert ran.summary["misfits"] == {"undecodable": 2}
    failed = dict.fromkeys(("no action failed", "no late reply", "no wrong reply", "none lost"), "failed")
    others = {name: truth for name, truth in truths(ran).items() if truth != "passed"}
    assert others == failed | dict.fromkeys(misspelt, "unknown")
    assert 'nothing was called "sya"; there are say' in said(ran)


def test_a_slow_service_cannot_hide(run: Run) -> None:
    code = """
        async def run(self):
            async for _ in self.every("50ms"):
                await self.ask({"op": "say", "after": 0.2}, timeout=10)
    """
    ran = run(code, exchange={"timeout": 1}, delivery={"drain_timeout": 1})
    say = ran.summary["users"]["asks"]["say"]
    assert ran.code == 99
    assert say["response"]["max"] > 1500 > 3 * say["service"]["p50"]
    assert ran.summary["not_sent"]["target"] > 30
    assert ran.summary["latency"]["pacer_lag"]["p50"] < 100


def test_after_a_drop_in_an_ask_the_user_starts_again_with_its_data(
    run: Run, service: Obedient, tmp_path: Path
) -> None:
    (tmp_path / "users.csv").write_text("name\nann\nbob\n")
    code = """
        async def run(self):
            is_first = "resume" not in self.query
            self.query["resume"] = self.data["name"]
            async with self.timed("talk"):
                await self.ask({"op": self.data["name"], "do": "drop" if is_first else "ok"})
    """
    ran = run(code, data="users.csv")
    assert sorted(each.path for each in service.requests) == ["/", "/", "/?resume=ann", "/?resume=bob"]
    assert outcomes(ran, "asks", "ann") == {"count": 2, "succeeded": 1, "interrupted": 1}
    assert outcomes(ran, "actions", "talk") == {"count": 4, "succeeded": 2, "interrupted": 2}
    assert (ran.code, ran.connections["reconnected"], truths(ran)["no drop"]) == (99, 2, "failed")


def test_without_reconnects_the_remaining_iterations_are_not_sent(run: Run) -> None:
    code = """
        async def run(self):
            async for _ in self.every("100ms", times=6):
                await self.ask({"op": "say", "do": "drop"})
    """
    ran = run(code, "--no-reconnect")
    assert (ran.connections["established"], ran.delivery["unknown"], ran.delivery["not_sent"]) == (2, 2, 10)


def test_each_user_has_its_own_request_after_a_login_by_http(run: Run, service: Obedient) -> None:
    code = f"""
        codec = MessagePack()
        subprotocols = ["v1", "v2"]
        async def prepare(self):
            from http.client import HTTPConnection
            http = HTTPConnection("{service.url[5:-1]}")
            await asyncio.to_thread(http.request, "GET", "/login")
            self.headers["Authorization"] = (await asyncio.to_thread(http.getresponse)).read().decode()
            self.path, self.query["q"], self.cookies["sid"] = f"/u/{{self.number}}", "a b", self.number
        async def handshake(self):
            await self.ask(self.connection.subprotocol, "v2")
        async def run(self):
            assert await self.ask({{"n": b"1"}}, n=b"1") == {{"n": b"1"}}
            self.connection.raw.send(2, b"\\xc1")
            await self.expect(b"\\xc1")
    """
    ran = run(code, opening=[{"send": "hello", "expect": [{"equals": "hello"}]}])
    assert ran.code == 0
    got = {(each.path, each.headers["Authorization"], each.headers["Cookie"]) for each in service.requests}
    assert got == {(f"/u/{n}?q=a%20b", "from-http", f"sid={n}") for n in (0, 1)}
    assert set(service.echoed) == {"hello", "v2", msgspec.msgpack.encode({"n": b"1"}), b"\xc1"}
    assert ran.summary["connect"]["total"]["max"] < 500
    assert ran.summary["connect"]["opening"]["count"] == 2


@pytest.mark.parametrize(("does", "lost", "copies"), [("ok ok ok", 0, 0), ("skip twice twice", 6, 12)])
def test_each_member_of_a_room_must_get_each_broadcast(run: Run, does: str, lost: int, copies: int) -> None:
    code = f"""
        everybody = asyncio.Barrier(3)
        async def run(self):
            room = self.room_name(3)
            await self.ask({{"op": "join", "room": room}})
            self.joined(room, by="data.id")
            await self.everybody.wait()
            for do in {does.split()}:
                await self.broadcast({{"op": "shout", "room": room, "id": self.new_id(), "do": do}})
    """
    ran = run(code, "--workers=2", users=6, exchange={"timeout": 2}, delivery={"drain_timeout": 1})
    shout = ran.summary["users"]["asks"]["shout"]
    assert (shout["count"], shout["succeeded"], shout["failed"]) == (36, 36 - lost, lost)
    assert sum(problems(ran, "duplicate").values()) == copies
    assert ran.code == (99 if lost else 0)


def test_faults_hit_users_and_explain_their_losses(run: Run) -> None:
    code = """
        async def run(self):
            while True:
                await self.ask({"op": "say", "id": self.new_id(), "after": 0.05}, re=self.last_id)
    """
    ran = run(code, faults=[{"kind": "cut", "probability": 1}, {"kind": "latency", "delay": "100ms"}], hold=3)
    assert ran.connections["dropped"] == 2
    assert ran.summary["users"]["asks"]["say"]["service"]["max"] >= 150
    assert truths(ran)["no drop"] == "passed"


def test_users_come_and_go_and_reconnect_by_themselves(run: Run, service: Obedient) -> None:
    code = """
        async def prepare(self):
            async with self.timed("think"):
                await self.pause("1ms")
        async def run(self):
            await self.ask({"op": "login"})
            if not self.data:
                self.data["again"] = True
                await self.reconnect()
            await self.pause("1h")
    """
    ran = run(code, sessions={"length": "600ms", "think_time": "100ms"})
    assert ran.code == 0
    assert ran.connections["closed"] == len(service.requests) >= service.did["login"] > 4


RAISES = """
    async def run(self):
        await self.ask({"op": "login"})
        int(self.data["token"])
"""


def test_an_error_stops_the_run_and_names_its_line_but_no_secret(run: Run, tmp_path: Path) -> None:
    (tmp_path / "users.csv").write_text("token\nopensesame\nopensesame\n")
    ran = run(RAISES, f"--data={tmp_path}/users.csv", hold=600)
    assert ran.code == 107
    assert "chat.py:5: ValueError: invalid literal for int() with base 10: '***'" in said(ran)
    assert ran.delivery["delivered"] >= 1
    assert "opensesame" not in f"{ran.stdout}{ran.summary}{list(open_run(ran.folder).intervals)}"


@pytest.mark.parametrize(
    ("step", "words"),
    [
        ("self.send('x')", "chat.py:6: coroutine 'User.send' was never awaited"),
        ("await self.send('x')", "chat.py:4: SystemExit: 3"),
        ("asyncio.get_running_loop().call_soon(lambda: 1 / 0)", "chat.py:6: ZeroDivisionError"),
    ],
)
def test_errors_that_python_would_not_raise_in_run_are_found(run: Run, step: str, words: str) -> None:
    code = f"""
        def on_message(self, message):
            raise SystemExit(3)
        async def run(self):
            {step}
    """
    ran = run(code, hold=30)
    assert ran.code == 107
    assert words in said(ran)


def test_errors_can_be_counted_instead(run: Run, service: Obedient) -> None:
    ran = run(RAISES, "--on-error=count", hold=2.5)
    assert (ran.code, truths(ran)["no error in user code"]) == (99, "failed")
    assert problems(ran, "error") == {"chat.py:5: KeyError: 'token'": service.did["login"]}
    assert service.did["login"] > 2


def test_a_failure_in_any_hook_is_a_result_and_no_error(run: Run) -> None:
    code = """
        async def prepare(self):
            await asyncio.sleep(600 * (self.number == 0))
        async def handshake(self):
            await self.ask({"op": "login"}, check=lambda _: self.number != 1)
        async def run(self):
            await self.expect(op="never", timeout="100ms")
    """
    ran = run(
        code, users=3, exchange={"setup_timeout": 1}, target={"connect_timeout": 1, "handshake_timeout": 1}
    )
    assert ran.code == 99
    assert set(problems(ran, "failure")) == {
        "chat.py:4: prepare() took more than 1 s",
        "chat.py:6: wrong reply to login",
        "chat.py:8: no expected message within 100 ms",
    }


def test_users_that_still_wait_at_the_end_are_reported(run: Run) -> None:
    code = """
        async def run(self):
            if self.number:
                await self.expect(op="never", timeout=60)
            async with self.timed("hang"):
                await asyncio.sleep(60)
    """
    ran = run(code, hold=1, exchange={"timeout": 1}, delivery={"drain_timeout": 1})
    assert "chat.py:5: a user left while it still waited for its first expected message (1 time)" in said(ran)
    assert (ran.code, outcomes(ran, "actions", "hang")) == (99, {"count": 1, "failed": 1})


def test_frequent_alarms_of_the_watchdog_do_no_harm(run: Run) -> None:
    """As on a busy machine, the next alarm is due before the handler of the last has ended."""
    code = """
        import signal, squall.users.watchdog as watchdog
        signal.setitimer = lambda which, *times, real=signal.setitimer: real(which, *(t and 0.0005 for t in times))
        watchdog.call_place = lambda frame, real=watchdog.call_place: time.sleep(0.002) or real(frame)
        async def run(self):
            async for _ in self.every("100ms"):
                time.sleep(0.002)
                await self.ask({"op": "say"})
    """
    assert run(code, hold=1).code == 0


def test_a_blocking_call_and_a_run_that_returns_at_once_are_named(run: Run) -> None:
    code = """
        async def run(self):
            time.sleep(0.3)
    """
    ran = run(code, users=1, hold=1)
    [blocked] = [each for each in ran.summary["users"]["problems"] if each["kind"] == "blocked"]
    assert 250 < blocked["longest_ms"] < 3000
    assert "chat.py:4: time.sleep() blocked the event loop 1 time" in said(ran)
    assert "Chat.run() returned at once" in said(ran)


@pytest.mark.parametrize(
    ("step", "words"),
    [
        ("time.sleep(100)", "chat.py:6: time.sleep() blocked the event loop for 5 s"),
        ("self.number += 1", "run() blocked the event loop for 5 s"),
        ("await self.pause(1)", "chat.py:6: still running 2 s after it was cancelled"),
    ],
)
def test_code_that_never_awaits_or_swallows_everything_ends_the_run(run: Run, step: str, words: str) -> None:
    code = f"""
        async def run(self):
            while True:
                try:
                    {step}
                except BaseException:
                    pass
    """
    ran = run(code, users=5, hold=1)
    assert ran.code == 107
    assert words in said(ran)
