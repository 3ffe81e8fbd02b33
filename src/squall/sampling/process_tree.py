"""Samples some processes and their children as one source: their total usage, and that of the busiest one.

Memory is the sum of their resident memory: shared pages count for each process. CPU time is that of the processes
seen in both samples, and of those that began between them; it lacks the last part of a process that ended, and the
earlier usage of an old process that has just become one of them. The limits are those of the first process: its cores
and quota, its memory limit or the host's memory.
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import psutil

from squall.host.machine import Cgroup, Throttling, read_at_once

_TICKS_HZ: Final = os.sysconf("SC_CLK_TCK")
_TICK_NS: Final = 1_000_000_000 // _TICKS_HZ
_PAGE_BYTES: Final = os.sysconf("SC_PAGE_SIZE")

THREADS_MAX: Final = 2_000
"""With more threads than this the busiest one is not determined, because it would cost too much."""

_START_GRAIN_S: Final = 0.02
"""The system rounds the start time of a process to a hundredth of a second."""


class Process(NamedTuple):
    """One process at a moment. `started` and `pid` together identify it: process IDs are used again.

    `started` is in seconds of CLOCK_BOOTTIME.
    """

    pid: int
    parent: int
    started: float
    cpu_ns: int
    memory_bytes: int
    threads: int


def read_process(pid: int) -> Process | None:
    """The present state of a process; None if it does not exist or is not visible."""
    fields = _fields(read_at_once(f"/proc/{pid}/stat"))
    if len(fields) < 22 or fields[0] in (b"Z", b"X"):
        return None
    ticks = int(fields[11]) + int(fields[12])
    return Process(
        pid=pid,
        parent=int(fields[1]),
        started=int(fields[19]) / _TICKS_HZ,
        cpu_ns=_cpu_clock_ns(pid, ticks * _TICK_NS),
        memory_bytes=int(fields[21]) * _PAGE_BYTES,
        threads=int(fields[17]),
    )


def parent_of(pid: int) -> int | None:
    """The parent of a process; None if it does not exist or is not visible."""
    fields = _fields(read_at_once(f"/proc/{pid}/stat"), at_most=2)
    return int(fields[1]) if len(fields) > 2 else None


def thread_times(pid: int) -> dict[int, int]:
    """CPU time of each living thread in ns, by its ID; empty if it is not visible."""
    times_ns = {}
    try:
        for thread in os.listdir(f"/proc/{pid}/task"):
            spent_ns = _thread_ns(f"/proc/{pid}/task/{thread}")
            if spent_ns is not None:
                times_ns[int(thread)] = spent_ns
    except OSError:
        pass  # the process has ended
    return times_ns


def descriptors_of(pid: int) -> int | None:
    """How many files and sockets a process has open; None if that is not visible."""
    folder = f"/proc/{pid}/fd"
    try:
        # Linux 6.2 and later report it as the folder's size; before, the entries must be counted.
        return os.stat(folder).st_size or len(os.listdir(folder))
    except OSError:
        return None


def _cpu_clock_ns(pid: int, otherwise_ns: int) -> int:
    """From the process's own clock, whose ID follows from the pid (clock_getcpuclockid)."""
    try:
        return time.clock_gettime_ns((~pid << 3) | 2)
    except OSError:
        return otherwise_ns


def _thread_ns(folder: str) -> int | None:
    spent = read_at_once(f"{folder}/schedstat").split()
    if spent:
        return int(spent[0])
    fields = _fields(read_at_once(f"{folder}/stat"))
    return (int(fields[11]) + int(fields[12])) * _TICK_NS if len(fields) > 12 else None


def _fields(stat: bytes, at_most: int = -1) -> list[bytes]:
    """The fields after the name, which is in parentheses and may contain anything, including parentheses."""
    return stat[stat.rfind(b")") + 2 :].split(maxsplit=at_most)


@dataclass(slots=True)
class _Before:
    """The last sample."""

    clock_ns: int
    started_now: float
    cpu_ns: dict[tuple[int, float], int] = field(default_factory=dict)
    threads_ns: dict[int, int] = field(default_factory=dict)
    throttling: Throttling | None = None


class ProcessTree:
    """Keeps the last sample, for the figures that are rates."""

    def __init__(self) -> None:
        self._before: _Before | None = None

    def sample(self, members: Sequence[Process], clock_ns: int) -> dict[str, Any]:
        """The figures of these processes by name; the limits are those of the first process."""
        if not members:
            self._before = None
            return {}
        first = members[0].pid
        cgroup = Cgroup(first)
        now = _Before(
            clock_ns,
            time.clock_gettime(time.CLOCK_BOOTTIME),
            {(each.pid, each.started): each.cpu_ns for each in members},
            _threads(members),
            cgroup.throttling(),
        )
        before, self._before = self._before, now
        memory_bytes = sum(each.memory_bytes for each in members)
        return {
            "processes": len(members),
            "memory_bytes": memory_bytes,
            "memory_share": memory_bytes / _memory_of(cgroup),
            "descriptors": _sum(descriptors_of(each.pid) for each in members),
            "threads": sum(each.threads for each in members),
            **({} if before is None else _rates(before, now, _cores_of(first, cgroup))),
        }


def _rates(before: _Before, now: _Before, cores: float) -> dict[str, Any]:
    elapsed_ns = now.clock_ns - before.clock_ns
    if elapsed_ns <= 0:
        return {}
    spent = [
        (now_ns - before.cpu_ns.get(key, 0)) / elapsed_ns
        for key, now_ns in now.cpu_ns.items()
        if key in before.cpu_ns or key[1] >= before.started_now - _START_GRAIN_S
    ]
    if not spent:
        return {}
    figures: dict[str, Any] = {
        "cpu_cores": sum(spent),
        "cpu_share": sum(spent) / cores,
        "cpu_process_max_cores": max(spent),
    }
    threads = [
        (spent_ns - before.threads_ns.get(thread, 0)) / elapsed_ns
        for thread, spent_ns in now.threads_ns.items()
        if thread in before.threads_ns
        or spent_ns <= elapsed_ns  # else an older process that was not one of them before
    ]
    if threads:
        figures["cpu_thread_max_cores"] = max(threads)
    if before.throttling is not None and now.throttling is not None:
        periods = now.throttling.periods - before.throttling.periods
        throttled = now.throttling.throttled - before.throttling.throttled
        figures["cpu_throttled_share"] = throttled / periods if periods else 0.0
    return figures


def _threads(members: Sequence[Process]) -> dict[int, int]:
    if sum(each.threads for each in members) > THREADS_MAX:
        return {}
    return {thread: spent_ns for each in members for thread, spent_ns in thread_times(each.pid).items()}


def _cores_of(pid: int, cgroup: Cgroup) -> float:
    """The cores that a process may use: its CPU affinity, or less because of a quota."""
    try:
        allowed: float = len(os.sched_getaffinity(pid))
    except OSError:  # it has ended
        allowed = os.cpu_count() or 1
    quota = cgroup.cores()
    return allowed if quota is None else min(allowed, quota)


def _memory_of(cgroup: Cgroup) -> int:
    host = int(psutil.virtual_memory().total)
    limit = cgroup.memory_limit()
    return host if limit is None else min(host, limit)


def _sum(values: Any) -> int | None:
    """None if one of the values is unknown."""
    total = 0
    for value in values:
        if value is None:
            return None
        total += value
    return total


class _Known(NamedTuple):
    """`folder` and `parent_folder` identify the process and its parent; None if the parent is not visible."""

    folder: int
    parent: int
    parent_folder: int | None

    def holds(self, folder: int, folders: Mapping[int, int]) -> bool:
        """Whether it is still valid."""
        parent_folder = folders.get(self.parent)
        seen = parent_folder is not None or not self.parent  # a process without a parent never gets one
        return seen and (folder, parent_folder) == (self.folder, self.parent_folder)


class Parents:
    """Remembers the parent of each process, which takes a third of the time of psutil's `children`."""

    def __init__(self) -> None:
        self._known: dict[int, _Known] = {}

    def descendants(self, roots: Iterable[int]) -> list[Process]:
        """The processes with these IDs, followed by all of their living descendants."""
        children: dict[int, list[int]] = {}
        for pid, parent in self._now():
            children.setdefault(parent, []).append(pid)
        processes: dict[int, Process] = {}
        waiting = list(roots)
        for pid in waiting:  # grows during the iteration
            if pid in processes:
                continue
            process = read_process(pid)
            if process is not None:
                processes[pid] = process
                waiting += children.get(pid, ())
                continue
            # It has ended and is a zombie until its parent collects it: its children have a new parent.
            for child in children.pop(pid, ()):
                its_parent = self._ask(child)
                if its_parent is None:
                    continue
                children.setdefault(its_parent, []).append(child)
                if its_parent in processes:
                    waiting.append(child)
        return list(processes.values())

    def _ask(self, pid: int) -> int | None:
        """Its present parent, not remembered."""
        self._known.pop(pid, None)
        return parent_of(pid)

    def _now(self) -> list[tuple[int, int]]:
        """Every process with its parent."""
        folders = _folders()
        known: dict[int, _Known] = {}
        for pid, folder in folders.items():
            before = self._known.get(pid)
            if before is not None and before.holds(folder, folders):
                known[pid] = before
            elif (parent := parent_of(pid)) is not None:
                known[pid] = _Known(folder, parent, folders.get(parent))
        self._known = known
        return [(pid, each.parent) for pid, each in known.items()]


def _folders() -> dict[int, int]:
    """Every process with the inode of its folder."""
    with os.scandir("/proc") as entries:
        return {int(entry.name): entry.inode() for entry in entries if entry.name.isdecimal()}
