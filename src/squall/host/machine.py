"""The limits of this machine: the control group on Linux, local ports, open files and memory.

Supports version 2, version 1, and the mixture of both. The limits of parent groups apply as well, so the lowest one
counts; a missing file is a limit that is not set. Every call reads the files again.
"""

from __future__ import annotations

import math
import os
import resource
import socket
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NamedTuple

import psutil

_ROOT: Final = Path("/sys/fs/cgroup")
_PROC: Final = Path("/proc")
_UNLIMITED_BYTES: Final = 1 << 60
"""Version 1 says "no limit" by a number that no machine has."""
_FILE_BYTES_MAX: Final = 1 << 16
"""More than the length of any of these files."""


class Throttling(NamedTuple):
    """Periods of a quota since the group was created, and those of them in which it was used up."""

    periods: int
    throttled: int


class Cgroup:
    """The control groups of a process."""

    def __init__(self, pid: int | str = "self", *, root: Path = _ROOT, proc: Path = _PROC) -> None:
        paths = _paths(f"{proc}/{pid}/cgroup")
        self._memory = _folders(root, paths, "memory")
        self._cpu = _folders(root, paths, "cpu")

    def cores(self) -> float | None:
        """The quota in cores; None for no limit."""
        return min((quota for folder in self._cpu if (quota := _quota(folder)) is not None), default=None)

    def memory_limit(self) -> int | None:
        """The memory limit in bytes; None for no limit."""
        return min((limit for limit, _ in self._memories()), default=None)

    def memory_left(self) -> int | None:
        """How many more bytes it may use; None for no limit.

        Pages of files that are not in use count as free: the kernel drops them before the limit takes effect.
        """
        return min((max(0, limit - used) for limit, used in self._memories()), default=None)

    def throttling(self) -> Throttling | None:
        """How often a quota throttled it; None if it has none."""
        for folder in self._cpu:
            if _quota(folder) is not None:
                return _throttling(folder)
        return None

    def _memories(self) -> Iterator[tuple[int, int]]:
        for folder in self._memory:
            for limit_name, used_name, unused_pages in (
                ("memory.max", "memory.current", "inactive_file"),
                ("memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"),
            ):
                limit = _number(f"{folder}/{limit_name}")
                if limit is not None and limit < _UNLIMITED_BYTES:
                    used = _number(f"{folder}/{used_name}") or 0
                    yield limit, max(0, used - _figures(f"{folder}/memory.stat").get(unused_pages, 0))


def _paths(file: str) -> dict[str, str]:
    """By controller, the group's path; for version 2 under ""."""
    paths: dict[str, str] = {}
    for line in _text(file).splitlines():
        _, _, rest = line.partition(":")
        controllers, _, path = rest.partition(":")
        paths |= dict.fromkeys(controllers.split(","), path)
    return paths


def _folders(root: Path, paths: dict[str, str], controller: str) -> tuple[str, ...]:
    """The group's own folder and its visible parents."""
    if controller in paths:
        base, path = f"{root}/{controller}", paths[controller]
    elif "" in paths:
        base, path = (f"{root}" if (root / "cgroup.controllers").exists() else f"{root}/unified"), paths[""]
    else:
        return ()
    names = [name for name in path.split("/") if name]
    levels = ["/".join((base, *names[:depth])) for depth in range(len(names), -1, -1)]
    return tuple(level for level in levels if os.path.isdir(level))


def _quota(folder: str) -> float | None:
    text = _text(f"{folder}/cpu.max")
    if text:
        quota, _, period = text.partition(" ")
        return int(quota) / int(period) if quota.isdecimal() and period.isdecimal() else None
    quota_us, period_us = _number(f"{folder}/cpu.cfs_quota_us"), _number(f"{folder}/cpu.cfs_period_us")
    return quota_us / period_us if quota_us and quota_us > 0 and period_us else None


def _throttling(folder: str) -> Throttling | None:
    figures = _figures(f"{folder}/cpu.stat")
    if "nr_periods" not in figures or "nr_throttled" not in figures:
        return None
    return Throttling(figures["nr_periods"], figures["nr_throttled"])


def _figures(file: str) -> dict[str, int]:
    """A file with a name and a number on each line."""
    pairs = (line.partition(" ") for line in _text(file).splitlines())
    return {name: int(value) for name, _, value in pairs if value.isdecimal()}


def _number(file: str) -> int | None:
    try:
        return int(_text(file))
    except ValueError:  # missing, or "max"
        return None


def _text(file: str) -> str:
    return read_at_once(file).decode("utf-8", "replace").strip()


def read_at_once(file: str) -> bytes:
    """A small file of the system, by a single read: such files are read at each sample. Empty if there is none."""
    try:
        descriptor = os.open(file, os.O_RDONLY | os.O_CLOEXEC)
    except OSError:
        return b""
    try:
        return os.read(descriptor, _FILE_BYTES_MAX)
    except OSError:
        return b""
    finally:
        os.close(descriptor)


_RANGE: Final = Path("/proc/sys/net/ipv4/ip_local_port_range")
_RESERVED: Final = Path("/proc/sys/net/ipv4/ip_local_reserved_ports")
_IP_LOCAL_PORT_RANGE: Final = 51
_WIDTH: Final = 256
"""Ports of a part: few to search, and enough that a part is hardly ever full before the others."""
_SPARSE_SHARE: Final = 1 / 3
"""The share of the range up to which the system chooses the ports."""


def port_range() -> tuple[int, int] | None:
    """The first and the last port that the system uses for connections; None if it does not tell."""
    try:
        first, last = _RANGE.read_text(encoding="ascii").split()
        return int(first), int(last)
    except (OSError, ValueError):
        return None


def reserved_ports(within: tuple[int, int]) -> int:
    """How many ports of a range the system gives to no connection, because they are reserved for services."""
    first, last = within
    try:
        listed = _RESERVED.read_text(encoding="ascii").strip()
        ranges = [each.partition("-") for each in listed.split(",") if each]
        ends = [(int(begin), int(end or begin)) for begin, _, end in ranges]
    except (OSError, ValueError):
        return 0
    return sum(max(0, min(end, last) - max(begin, first) + 1) for begin, end in ends)


class LocalPorts:
    """The parts of the range, one after another; without a range the system chooses all ports.

    `sharing` is how many workers connect from each source address.
    """

    def __init__(self, ports: tuple[int, int] | None, *, sharing: float = 1, width: int = _WIDTH) -> None:
        first, last = ports or (1, 0)
        self._sparse_until = (last - first + 1) * _SPARSE_SHARE / sharing
        self._parts = [
            _option(begin, min(begin + width - 1, last)) for begin in range(first, last + 1, width)
        ]
        self._next = os.getpid()  # so that the workers of a run do not all begin with the same part

    def narrow(self, sock: socket.socket, there: int) -> bool:
        """Restrict an unconnected socket to the next part, if the worker has enough connections already.

        Returns whether it is restricted.
        """
        if there < self._sparse_until or not self._parts:
            return False
        self._next += 1
        try:
            sock.setsockopt(
                socket.IPPROTO_IP, _IP_LOCAL_PORT_RANGE, self._parts[self._next % len(self._parts)]
            )
        except OSError:  # an older kernel
            self._parts.clear()
        return bool(self._parts)

    @staticmethod
    def widen(sock: socket.socket) -> None:
        """Let a restricted socket use the whole range again."""
        sock.setsockopt(socket.IPPROTO_IP, _IP_LOCAL_PORT_RANGE, _option(0, 0))


def _option(first: int, last: int) -> bytes:
    return struct.pack("=I", first | last << 16)


@dataclass(frozen=True, kw_only=True)
class Machine:
    """The resources of this machine for a run."""

    cores: int
    """Cores that this process may use, rounded up for a fractional quota."""
    files_max: int | None
    """How many descriptors a process may open: the hard limit, to which workers raise their own."""
    ports: int | None
    """Ephemeral ports for each pair of a source address and a destination, without the reserved ones."""
    memory_bytes: int | None
    """Available memory: what the system reports, or less if a cgroup limits it."""
    addresses: frozenset[str]
    """The addresses of this machine's interfaces."""
    unbindable: frozenset[str] = frozenset()
    """The requested source addresses that no socket can be bound to."""
    ports_reserved: int = 0
    """Ports of the ephemeral range that no connection gets, because they are reserved."""


def this_machine(source_addresses: Iterable[str] = ()) -> Machine:
    """The present state of the machine; tries to bind a socket to each of `source_addresses`."""
    ports = port_range()
    reserved = 0 if ports is None else reserved_ports(ports)
    return Machine(
        cores=_cores(),
        files_max=_files_max(),
        ports=None if ports is None else ports[1] - ports[0] + 1 - reserved,
        ports_reserved=reserved,
        memory_bytes=_memory_bytes(),
        addresses=frozenset(
            each.address.partition("%")[0]
            for interface in psutil.net_if_addrs().values()
            for each in interface
            if each.family in (socket.AF_INET, socket.AF_INET6)
        ),
        unbindable=frozenset(address for address in source_addresses if not _can_bind(address)),
    )


def _cores() -> int:
    allowed = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    quota = Cgroup().cores()
    return allowed if quota is None else max(1, min(allowed, math.ceil(quota)))


def _files_max() -> int | None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    return None if hard == resource.RLIM_INFINITY else hard


def _memory_bytes() -> int | None:
    available = int(psutil.virtual_memory().available)
    left = Cgroup().memory_left()
    return available if left is None else min(available, left)


def _can_bind(address: str) -> bool:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family, socket.SOCK_STREAM) as sock:
        try:
            sock.bind((address, 0))
        except OSError:
            return False
    return True
