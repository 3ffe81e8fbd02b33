"""Describes the environment for a run's header: versions, machine, limits. Reads, changes nothing."""

from __future__ import annotations

import platform
import re
import resource
import sys
import time
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any

from squall._native import reason_for_sources
from squall.host.machine import Machine
from squall.seeds import mix64

_PACKAGES = ("picows", "uvloop", "aiofastnet", "msgspec", "numpy", "xxhash")


def environment_info(machine: Machine, workers: int, cpu_idle: str) -> dict[str, Any]:
    """The environment of a run, as plain data; `cpu_idle` describes whether the CPUs may go idle."""
    reason = reason_for_sources()
    return {
        "python": platform.python_version(),
        "implementation": sys.implementation.name,
        "squall": squall_version(),
        **{name: _version_of(name) for name in _PACKAGES},
        "hot_path": f"sources: {reason}" if reason else "compiled",
        "system": f"{platform.system()} {platform.release()} {platform.machine()}",
        "cpu": cpu_model(),
        "cores": machine.cores,
        "processors": cpu_idle,
        "workers": workers,
        "memory_available_bytes": machine.memory_bytes,
        "files_max": list(resource.getrlimit(resource.RLIMIT_NOFILE)),
        "processes_max": list(resource.getrlimit(resource.RLIMIT_NPROC)),
        "ports": machine.ports,
        "clock": "CLOCK_MONOTONIC",
        "clock_resolution_ns": round(time.get_clock_info("monotonic").resolution * 1e9),
    }


def cpu_model() -> str:
    """The model of the CPU; ARM has only a part number. "unknown" if the system does not name it."""
    try:
        text = Path("/proc/cpuinfo").read_text(encoding="utf-8", errors="replace")
    except OSError:
        return "unknown"
    found = re.search(r"^(?:model name|CPU part)\s*: *(.+)", text, re.MULTILINE)
    return found[1].strip() if found else "unknown"


def squall_version() -> str:
    """The version of the installed squall; "unknown" if it runs without being installed."""
    return _version_of("squall")


def run_number_of(wall_ns: int, pid: int) -> int:
    """32 random bits that identify the messages of this run. Never 0."""
    return int(mix64(wall_ns ^ (pid << 40)) & 0xFFFFFFFF) or 1


def _version_of(package: str) -> str:
    try:
        return version(package)
    except PackageNotFoundError:
        return "unknown"
