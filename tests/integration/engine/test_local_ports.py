"""Parts of the local ports, on real sockets: a connection comes from its part, and from elsewhere where that is full."""

from __future__ import annotations

import errno
import socket
import struct
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import pairwise
from pathlib import Path

import pytest

from integration.engine.kernel import holds_to_parts
from squall.host import machine as module
from squall.host.machine import LocalPorts, port_range

SOURCE = "127.0.0.77"
"""Nobody else connects from here."""
WIDTH = 4


def can_connect_from(ports: range) -> bool:
    """A connect skips every port that a server is bound to, on any address, even in TIME_WAIT."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as listener:
        for port in ports:
            with socket.socket() as sock:
                sock.setsockopt(
                    socket.IPPROTO_IP, 51, struct.pack("I", port << 16 | port)
                )  # IP_LOCAL_PORT_RANGE
                if sock.connect_ex(listener.getsockname()):
                    return False
    return True


@pytest.fixture
def ports() -> tuple[int, int]:
    """Two parts of the range of this machine."""
    found = port_range()
    if found is None:
        pytest.skip("this system does not tell its range of ports")
    if not holds_to_parts():
        pytest.skip("this kernel holds no socket to a part of its range (Linux 6.3)")
    candidates = range(found[0] + 128, found[1] - 2 * WIDTH, 2 * WIDTH)
    first = next(each for each in candidates if can_connect_from(range(each, each + 2 * WIDTH)))
    return first, first + 2 * WIDTH - 1


@pytest.fixture
def opened() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def connected(opened: ExitStack, ports: LocalPorts, address: tuple[str, int], there: int = 100) -> int:
    """The local port of one more connection, narrowed first, and widened where that does not do."""
    sock = opened.enter_context(socket.socket())
    sock.setsockopt(socket.IPPROTO_IP, 24, 1)  # IP_BIND_ADDRESS_NO_PORT
    sock.bind((SOURCE, 0))
    ports.narrow(sock, there)
    if sock.connect_ex(address) == errno.EADDRNOTAVAIL:
        ports.widen(sock)
        sock.connect(address)
    return int(sock.getsockname()[1])


def test_connections_take_the_parts_in_turn_and_other_ports_once_these_are_full(
    ports: tuple[int, int], opened: ExitStack
) -> None:
    listener = opened.enter_context(socket.create_server(("127.0.0.1", 0), backlog=64))
    parts = LocalPorts(ports, width=WIDTH)
    first, last = ports
    taken = [connected(opened, parts, listener.getsockname()) for _ in range(2 * WIDTH)]
    assert sorted(taken) == list(range(first, last + 1))
    in_first = [port < first + WIDTH for port in taken]
    assert all(one != other for one, other in pairwise(in_first))
    further = [connected(opened, parts, listener.getsockname()) for _ in range(3)]
    assert not any(first <= port <= last for port in further)


def test_as_long_as_there_is_room_the_system_chooses(ports: tuple[int, int], opened: ExitStack) -> None:
    listener = opened.enter_context(socket.create_server(("127.0.0.1", 0), backlog=64))
    parts = LocalPorts((ports[0], ports[0]), width=1, sharing=1 / 300)
    taken = [connected(opened, parts, listener.getsockname(), there) for there in (0, 99, 100)]
    assert ports[0] not in taken[:2]
    assert taken[2] == ports[0]


def test_a_kernel_that_cannot_is_asked_once_and_the_system_chooses(ports: tuple[int, int]) -> None:
    """What is no socket of the internet cannot be held to a part, as on an older kernel none can."""
    parts = LocalPorts(ports, width=WIDTH)
    with socket.socket(socket.AF_UNIX) as cannot, socket.socket() as could:
        assert not parts.narrow(cannot, 100)
        assert not parts.narrow(could, 100)
        assert LocalPorts(ports, width=WIDTH).narrow(could, 100)


def test_without_a_known_range_ports_are_the_systems(opened: ExitStack) -> None:
    listener = opened.enter_context(socket.create_server(("127.0.0.1", 0)))
    assert connected(opened, LocalPorts(None), listener.getsockname()) > 0


def test_the_range_is_that_of_the_system() -> None:
    found = port_range()
    assert found is None or 0 < found[0] <= found[1] < 1 << 16


@pytest.mark.parametrize(
    ("listed", "count"),
    [
        ("", 0),
        ("8080", 0),
        ("40000", 1),
        ("8080,40000-40099,60990-61010", 110),
        ("1-65535", 28_232),
        ("?", 0),
    ],
)
def test_ports_that_are_reserved_are_counted_within_the_range(
    listed: str, count: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "ip_local_reserved_ports"
    file.write_text(f"{listed}\n")
    monkeypatch.setattr(module, "_RESERVED", file)
    assert module.reserved_ports((32_768, 60_999)) == count


def test_a_system_that_tells_of_no_reserved_ports_has_none(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "_RESERVED", tmp_path / "missing")
    assert module.reserved_ports((32_768, 60_999)) == 0
