"""The users of Socket.IO, GraphQL and STOMP against servers of other projects. An `assert` in a script fails its run."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest

from integration.protocols.results import ROOT, Run, example, failures
from oracle.services import started

pytestmark = pytest.mark.slow

PATHS = {"socket-io": "", "graphql": "graphql", "stomp": "stomp"}


@pytest.fixture(scope="module")
def servers() -> Iterator[str]:
    with started(
        [sys.executable, "-m", "oracle.protocol_servers"], PYTHONPATH=str(ROOT / "tests")
    ) as service:
        yield service.url


@pytest.fixture
def url(servers: str) -> str:
    did(servers)
    return servers


def did(url: str) -> dict[str, int]:
    with closing(HTTPConnection(urlsplit(url).netloc, timeout=30)) as connection:
        connection.request("GET", "/did")
        return json.load(connection.getresponse())


def script(protocol: str, body: str = " pass") -> str:
    """A subclass of the user in the protocol's how-to."""
    return f"import pytest, squall\n{example(f'how-to/test-{protocol}.md')}\nclass Test(Chat):{body}"


@pytest.mark.parametrize(
    ("protocol", "ours", "theirs"),
    [("socket-io", "say", "say"), ("graphql", "Say", "say"), ("stomp", "say", "SEND")],
)
def test_the_example_counts_what_the_server_counts(
    run: Run, url: str, protocol: str, ours: str, theirs: str
) -> None:
    summary = run(script(protocol), url + PATHS[protocol], users=5)
    assert summary.users.asks[ours].count == summary.users.asks[ours].succeeded == did(url)[theirs] > 0
    assert (summary.connections.closed, summary.connections.dropped, failures(summary)) == (5, 0, {})


@pytest.mark.parametrize(
    ("protocol", "setting", "words"),
    [
        ("socket-io", "auth", "refused the connection: check namespace and auth"),
        ("graphql", "connection_params", "1000"),
        ("stomp", "connect_headers", "the STOMP broker sent ERROR"),
    ],
)
def test_a_refused_login_is_reported(run: Run, url: str, protocol: str, setting: str, words: str) -> None:
    body = f"\n    async def prepare(self): self.{setting} = None\n    async def run(self): assert False"
    summary = run(script(protocol, body), url + PATHS[protocol], hold=1)
    assert summary.connections.dropped > 0
    assert words in f"{failures(summary)} {summary.errors}"


def test_socket_io_attachments_acknowledgements_pings_and_disconnect(run: Run, url: str) -> None:
    body = """
    query = {"EIO": 3, "own": 1}
    pings = 0

    def intercept(self, packet):
        self.pings += packet.kind == "ping"
        return super().intercept(packet)

    async def run(self):
        if "done" in self.data:
            return
        assert await self.call("reverse", {"bytes": b"\\0\\xff"}) == ({"bytes": b"\\xff\\0"}, 2)
        question = await self.ask(self.event("quiz"), event="question")
        self.ack(question, question.data * 2)
        assert (await self.expect(event="result")).data == 42
        with pytest.raises(squall.WrongReply):
            await self.call("say", {"room": "r", "status": "busy"}, check={"status": "ok"})
        while self.pings < 2:  # the second is sent only after a pong
            await self.pause("50ms")
        self.data["done"] = 1
        await self.emit("kick")
"""
    summary = run(script("socket-io", body), url, hold=4)
    assert failures(summary) == {"the Socket.IO server disconnected the user": 1}
    assert (summary.users.asks["say"].wrong, summary.users.asks["connect"].succeeded) == (1, 2)


def test_socket_io_a_broadcast_that_the_server_loses_is_counted_for_each_member(run: Run, url: str) -> None:
    body = """
    members = []

    async def run(self):
        await self.call("join", "r")
        self.joined("r", by="data.id")
        self.members.append(self)
        while len(self.members) < 3:
            await self.pause("10ms")
        for lose in (False, False, True):
            await self.broadcast(self.event("say", {"id": self.new_id(), "room": "r", "lose": lose}), timeout=2)
"""
    said = run(script("socket-io", body), url, users=3).users.asks["say"]
    assert (said.succeeded, said.failed) == (12, 6)


def test_graphql_errors_and_subscriptions(run: Run, url: str) -> None:
    body = """
    async def run(self):
        async with self.timed("all"):
            assert await self.execute("{ me }") == {"me": None}
            for query, text, check in (("{ nothing }", "", None), (SAY, "", None), (SAY, "a", {"say.text": "b"})):
                with pytest.raises(squall.WrongReply):
                    await self.execute(query, {"text": text}, check=check)
            burst = await self.subscribe("subscription { count(to: 200) }")
            assert [data["count"] async for data in burst] == list(range(200))
            with pytest.raises(squall.WrongReply, match="has errors"):
                await (await self.subscribe("subscription { nothing }")).next()
            online = await self.subscribe("subscription { online }", timeout=1)
            await online.next(check={"online": 1})
            await online.stop()
            with pytest.raises(squall.ActionFailed):
                while True:
                    await online.next()
"""
    users = run(script("graphql", body), url + "graphql", hold=1).users
    assert (users.actions["all"].succeeded, users.asks["query"].wrong, users.asks["Say"].wrong) == (1, 1, 2)


def test_stomp_receipts_bodies_acknowledgements_and_errors(run: Run, url: str) -> None:
    body = """
    heartbeat = 0
    connect_headers = {**Chat.connect_headers, "accept-version": "1.1"}  # in 1.2 CoilMQ omits the header ack

    async def run(self):
        if "done" in self.data:
            return
        self.data["done"] = 1
        subscription = await self.subscribe("/queue/jobs", {"ack": "client"}, receipt=True)
        await self.publish("/queue/jobs", bytes(range(256)), {"note": "a:b"}, receipt=True)
        await self.publish("/queue/jobs", "é", receipt=True)
        first = await self.expect(destination="/queue/jobs")
        assert (first.body, first.headers["note"]) == (bytes(range(256)), "a:b")
        self.ack(first)  # the second is sent only after this
        await self.expect(text="é", name="second")
        await self.unsubscribe(subscription, {"destination": "/queue/jobs"}, receipt=True)
        await self.publish("")
"""
    summary = run(script("stomp", body), url + "stomp")
    asks = summary.users.asks
    assert [asks[name].succeeded for name in ("subscribe", "send", "unsubscribe")] == [1, 2, 1]
    assert failures(summary) == {"the STOMP broker sent ERROR; squall try shows it": 1}
    assert "heartbeat" not in did(url)


def test_stomp_sends_heartbeats_and_disconnects(run: Run, url: str) -> None:
    run(script("stomp", "\n    heartbeat = '500ms'\n    async def run(self): pass"), url + "stomp")
    counts = did(url)
    assert counts.pop("heartbeat") >= 2
    assert counts == {"CONNECT": 1, "DISCONNECT": 1}
