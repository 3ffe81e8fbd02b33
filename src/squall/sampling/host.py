"""Samples this machine as a whole (CPU time, memory, sockets, network), and squall's own processes.

Uses only counters of the system, which are cheap under any load. Network covers all interfaces but loopback.
**tcp_states** are the kernel's counts: `in_use` (all but TIME_WAIT), `open` (ESTABLISHED or CLOSE_WAIT), `time_wait`,
`orphaned`. CPU time that a hypervisor gave to others counts as used.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import psutil

from squall.record.resources import Role
from squall.sampling.base import Measured, Sampler, rate_hz
from squall.sampling.process_tree import ProcessTree, read_process
from squall.sampling.sockets import Outgoing

_PROC: Final = Path("/proc")
_LOOPBACK: Final = ("lo", "lo0")


class _Counters(NamedTuple):
    """Counters that only grow."""

    clock_ns: int
    busy_s: float
    total_s: float
    received: int
    sent: int
    overflows: int | None


class HostSampler(Sampler):
    """This machine. `proc` is the folder of the system's counters."""

    role: Role = "host"

    def __init__(self, *, proc: Path = _PROC) -> None:
        super().__init__("host")
        self._proc = proc
        self._before: _Counters | None = None

    def measure(self, clock_ns: int) -> Measured:
        """The present usage of the whole machine."""
        memory = psutil.virtual_memory()
        in_use = int(memory.total - memory.available)
        now, before = self._counters(clock_ns), self._before
        self._before = now
        figures = {
            "memory_bytes": in_use,
            "memory_share": in_use / memory.total,
            "descriptors": self._descriptors(),
            "threads": self._threads(),
            "tcp_states": self._tcp_states(),
        }
        return figures | ({} if before is None else _since(before, now)), ""

    def _counters(self, clock_ns: int) -> _Counters:
        times = psutil.cpu_times()
        # `user` and `nice` already include the time of guests.
        total_s = sum(times) - getattr(times, "guest", 0.0) - getattr(times, "guest_nice", 0.0)
        received = sent = 0
        for name, interface in psutil.net_io_counters(pernic=True).items():
            if name not in _LOOPBACK:
                received += interface.bytes_recv
                sent += interface.bytes_sent
        return _Counters(
            clock_ns=clock_ns,
            busy_s=total_s - times.idle - getattr(times, "iowait", 0.0),
            total_s=total_s,
            received=received,
            sent=sent,
            overflows=self._pairs("netstat", "TcpExt:").get("ListenOverflows"),
        )

    def _tcp_states(self) -> dict[str, int] | None:
        counts = self._sockets("sockstat", "TCP:")
        by_state = {
            "in_use": counts.get("inuse"),
            "orphaned": counts.get("orphan"),
            "time_wait": counts.get("tw"),
        }
        states = {name: count for name, count in by_state.items() if count is not None}
        if "in_use" in states:  # the other figures cover IPv6 as well
            states["in_use"] += self._sockets("sockstat6", "TCP6:").get("inuse", 0)
        if (opened := self._pairs("snmp", "Tcp:").get("CurrEstab")) is not None:
            states["open"] = opened
        return states or None

    def _descriptors(self) -> int | None:
        words = self._text("sys/fs/file-nr").split()
        return int(words[0]) if words else None

    def _threads(self) -> int | None:
        words = self._text("loadavg").split()
        return int(words[3].partition("/")[2]) if len(words) > 3 else None

    def _pairs(self, file: str, head: str) -> dict[str, int]:
        """A table of /proc/net with a line of names followed by a line of values."""
        lines = [line.split()[1:] for line in self._text(f"net/{file}").splitlines() if line.startswith(head)]
        return dict(zip(lines[0], map(int, lines[1]), strict=False)) if len(lines) == 2 else {}

    def _sockets(self, file: str, head: str) -> dict[str, int]:
        """A line of /proc/net with alternating names and values."""
        lines = self._text(f"net/{file}").splitlines()
        words = next((line for line in lines if line.startswith(head)), "").split()[1:]
        return dict(zip(words[::2], map(int, words[1::2]), strict=True))

    def _text(self, file: str) -> str:
        try:
            return (self._proc / file).read_text(encoding="ascii")
        except OSError:
            return ""


def _since(before: _Counters, now: _Counters) -> dict[str, Any]:
    elapsed_ns = now.clock_ns - before.clock_ns
    figures: dict[str, Any] = {
        "received_bytes_hz": rate_hz(now.received, before.received, elapsed_ns),
        "sent_bytes_hz": rate_hz(now.sent, before.sent, elapsed_ns),
    }
    if now.total_s > before.total_s:
        share = max(0.0, now.busy_s - before.busy_s) / (now.total_s - before.total_s)
        figures |= {"cpu_share": share, "cpu_cores": share * (os.cpu_count() or 1)}
    if before.overflows is not None and now.overflows is not None and now.overflows >= before.overflows:
        figures["accept_overflows"] = now.overflows - before.overflows
    return figures


class GeneratorSampler(Sampler):
    """This process and the workers.

    Args:
        workers: called for each sample; returns the process IDs of the workers on this machine.
        ports: those of the target, which identify squall's connections.
        here: whether the target is on this machine.
    """

    role: Role = "generator"

    def __init__(
        self, workers: Callable[[], Sequence[int]], ports: Sequence[int], *, here: bool = False
    ) -> None:
        super().__init__("generator")
        self._workers = workers
        self._outgoing = Outgoing(ports, here=here)
        self._processes = ProcessTree()

    def measure(self, clock_ns: int) -> Measured:
        """The present usage of squall."""
        pids = dict.fromkeys((os.getpid(), *self._workers()))
        members = [process for pid in pids if (process := read_process(pid)) is not None]
        figures = self._processes.sample(members, clock_ns)
        try:
            return figures | {"tcp_states": self._outgoing.states()}, ""
        except OSError as error:
            return figures, f"cannot read its sockets: {error.strerror or error}"
