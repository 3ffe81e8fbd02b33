"""Figures of the TCP sockets of some ports: their states, the accept queue, and refused connects.

**Bytes** are those of the connections that are open at the sample: what a closed one carried after the last sample is
missing. **accept_overflows** counts attempts: a client that is refused and retries counts again.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt
import psutil

from squall.sampling.base import rate_hz
from squall.sampling.sock_diag import Connections, Listener, connections, states_of

SERVED_PORTS_MAX: Final = 64


class ServedPorts:
    """Keeps the last sample, for counts since then."""

    def __init__(self) -> None:
        self._dropped: dict[int, int] | None = None
        self._before: Connections | None = None
        self._clock_ns = 0

    def sample(self, listening: Sequence[Listener], clock_ns: int) -> dict[str, Any]:
        """The figures of these listening sockets and of the connections to their ports.

        Raises:
            OSError: the system does not report its sockets.
        """
        ports = sorted({each.port for each in listening})[:SERVED_PORTS_MAX]
        now = connections(ports, "local")
        figures = {
            "tcp_states": now.states,
            "accept_queue": sum(each.queue for each in listening),
            **self._overflows(listening),
            **self._rates(now, clock_ns),
        }
        self._dropped = {each.inode: each.dropped for each in listening}
        self._before, self._clock_ns = now, clock_ns
        return figures

    def _overflows(self, listening: Iterable[Listener]) -> dict[str, int]:
        before = self._dropped
        if before is None:
            return {}
        return {"accept_overflows": sum(each.dropped - before.get(each.inode, 0) for each in listening)}

    def _rates(self, now: Connections, clock_ns: int) -> dict[str, float | None]:
        before = self._before
        if before is None:
            return {}
        there = _positions(now.cookies, before.cookies)
        sent = int(now.acked.sum()) - int(before.acked[there].sum())
        received = int(now.received.sum()) - int(before.received[there].sum())
        elapsed_ns = clock_ns - self._clock_ns
        return {
            "sent_bytes_hz": rate_hz(sent, 0, elapsed_ns),
            "received_bytes_hz": rate_hz(received, 0, elapsed_ns),
        }


def _positions(now: npt.NDArray[np.uint64], before: npt.NDArray[np.uint64]) -> npt.NDArray[np.intp] | slice:
    """The positions in the last sample of the sockets that still exist. The kernel reports them in the same order."""
    if np.array_equal(now, before):
        return slice(None)
    _, _, there = np.intersect1d(now, before, assume_unique=True, return_indices=True)
    return there


def inodes_open_in(inodes: Iterable[int], pids: Iterable[int]) -> set[int]:
    """Those of these sockets that these processes have open. Reads all of their descriptors: too slow for each sample."""
    wanted = {f"socket:[{inode}]": inode for inode in inodes}
    return {wanted[name] for pid in pids for name in _links(pid) if name in wanted}


def owners_of(inodes: frozenset[int]) -> list[int]:
    """The processes that have one of these sockets open. Reads every process: too slow for each sample."""
    wanted = {f"socket:[{inode}]" for inode in inodes}
    return [pid for pid in sorted(psutil.pids()) if any(name in wanted for name in _links(pid))]


def _links(pid: int) -> Iterator[str]:
    """The targets of a process's descriptors, as far as they exist and are visible."""
    try:
        folder = os.open(f"/proc/{pid}/fd", os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    except OSError:
        return  # ended, or not visible
    try:
        for name in os.listdir(folder):
            try:
                yield os.readlink(name, dir_fd=folder)
            except OSError:
                pass  # closed meanwhile
    except OSError:
        pass  # it has ended
    finally:
        os.close(folder)


PORTS_MAX: Final = 64
"""With more ports than this, only the lowest ones are read."""

_COUNTERS: Final = Path("/proc/net/snmp")
_NAMES: Final = ("ActiveOpens", "PassiveOpens", "AttemptFails", "EstabResets", "CurrEstab")

Counters = tuple[int, ...]


class Outgoing:
    """The sockets that lead to some ports, counted again only after a change. `here`: the listeners are on this machine."""

    def __init__(self, ports: Iterable[int], *, here: bool = False, counters: Path = _COUNTERS) -> None:
        self._ports = sorted(set(ports))[:PORTS_MAX]
        self._here = here
        self._file = counters
        self._counters: Counters = ()
        self._counted: dict[str, int] = {}

    def states(self) -> dict[str, int]:
        """How many are in each state.

        Raises:
            OSError: the system does not report its sockets.
        """
        before = self._read()
        if before and before == self._counters and self._is_as_it_was(before):
            return self._counted
        counted = states_of(self._ports, "remote")
        self._counted, self._counters = counted, before if before == self._read() else ()
        return counted

    def _is_as_it_was(self, counters: Counters) -> bool:
        were = {state: count for state, count in self._counted.items() if state != "established"}
        if self._here and not were:
            return True
        return states_of(self._ports, "remote", established=False) == were and counters == self._read()

    def _read(self) -> Counters:
        """Changes whenever a socket opens or closes; empty if not available."""
        try:
            lines = self._file.read_bytes().decode("ascii").splitlines()
        except OSError:
            return ()
        rows = [line.split() for line in lines if line.startswith("Tcp:")]
        if len(rows) != 2:
            return ()
        counters = dict(zip(*rows, strict=False))
        return tuple(int(counters[name]) for name in _NAMES) if counters.keys() >= set(_NAMES) else ()
