"""The parts of the protocols that the servers in tests/integration/protocols do not use."""

from __future__ import annotations

import asyncio
import re

import pytest

from squall import GraphQLUser, SocketIOUser, StompUser
from squall.users.driver import Driver
from squall.users.link import Link
from squall.users.matching import part_matches


class Recorder(Link):
    def __init__(self) -> None:
        self.sent: list[bytes] = []

    def send(self, payload: bytes, _is_text: bool) -> None:
        self.sent.append(payload)


def test_graphql_answers_a_ping() -> None:
    async def main() -> None:
        driver = Driver(GraphQLUser, link := Recorder())
        driver.connected()
        for payload in (b"<html>", b"[]", b'{"type":"ping"}', b'{"type":"pong"}'):
            driver.received(payload, True)
        assert link.sent == [b'{"type":"pong"}']

    asyncio.run(main())


def test_stomp_1_2_refers_to_a_message_by_its_header_ack() -> None:
    async def main() -> None:
        driver = Driver(StompUser, link := Recorder())
        driver.connected()
        asyncio.get_running_loop().call_soon(driver.received, b"CONNECTED\n\n\0MESSAGE\nack:7\n\n\0", True)
        await driver.user.handshake()
        driver.user.nack(await driver.user.expect())
        assert link.sent[1:] == [b"NACK\nid:7\n\n\0"]

    asyncio.run(main())


@pytest.mark.parametrize("given", ["/live?a=1", "/live/?EIO=3&a=1&transport=polling"])
def test_socket_io_keeps_the_path_and_query_of_the_target(given: str) -> None:
    assert Driver(SocketIOUser, Recorder()).request(given, ())[0] == "/live/?EIO=4&transport=websocket&a=1"


def test_a_check_of_text_applies_to_the_data_of_a_packet() -> None:
    checks = ("ok", "no", re.compile("^o"), re.compile("^k"))
    assert [part_matches(check, "ok") for check in checks] == [True, False, True, False]
