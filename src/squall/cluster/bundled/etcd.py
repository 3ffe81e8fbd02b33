"""Finds etcd, and writes the command line of a member."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from squall.errors import EnvironmentFailure

_INSTALL: Final = "`apt install etcd-server`, or without root `conda install -c conda-forge etcd`"
_VERSION_TIMEOUT_S: Final = 20.0
_OPTIONS: Final = (
    "--logger=zap",
    "--log-level=error",
    "--pre-vote=true",  # a member that rejoins does not force an election
    "--unsafe-no-fsync",  # no fault here loses the page cache, and the disk would set the response time
    "--max-txn-ops=1024",
    "--max-request-bytes=8388608",
    "--auto-compaction-retention=1m",
    "--snapshot-count=10000",
)


def find_etcd() -> str:
    """The program etcd: from PATH, or the folder of this Python (conda).

    Raises:
        EnvironmentFailure: there is none, or its version is not supported.
    """
    folders = (os.environ.get("PATH", os.defpath), str(Path(sys.executable).parent))
    program = shutil.which("etcd", path=os.pathsep.join(folders))
    if program is None:
        raise EnvironmentFailure(f"the bundled cluster needs etcd to keep state: {_INSTALL}")
    version = _version(program)
    # 3.5.0 to 3.5.2 can leave members inconsistent, which would be reported as a bug of the nodes.
    if not ((3, 4, 16) <= version < (3, 5) or (3, 5, 3) <= version < (4,)):
        found = f"is version {'.'.join(map(str, version))}" if version else "does not print its version"
        raise EnvironmentFailure(
            f"{program} {found}; the bundled cluster needs etcd 3.4.16 or a later 3.x,"
            f" except 3.5.0 to 3.5.2: {_INSTALL}"
        )
    return program


def _version(program: str) -> tuple[int, ...]:
    try:
        done = subprocess.run(
            [program, "--version"], capture_output=True, timeout=_VERSION_TIMEOUT_S, check=False
        )
    except (OSError, subprocess.TimeoutExpired):
        return ()
    match = re.search(rb"etcd Version: (\d+)\.(\d+)\.(\d+)", done.stdout)
    return tuple(map(int, match.groups())) if match else ()


def member_command(
    program: str, name: str, data: Path, client_port: int, peers: Mapping[str, tuple[int, int]]
) -> list[str]:
    """The command line of a member. `peers` has two ports for each member: that of its relay, and its own."""
    local = "http://127.0.0.1"
    relay_port, peer_port = peers[name]
    # etcd reads options from the environment, too; those are meant for the user's own etcd.
    unset = [
        f"-u{each}" for each in os.environ if each.startswith("ETCD_") and each != "ETCD_UNSUPPORTED_ARCH"
    ]
    return [
        *("/usr/bin/env", *unset, "GOGC=400", program),  # fewer garbage collections: memory for CPU
        f"--name={name}",
        f"--data-dir={data}",
        f"--listen-client-urls={local}:{client_port}",
        f"--advertise-client-urls={local}:{client_port}",
        f"--listen-peer-urls={local}:{peer_port}",
        f"--initial-advertise-peer-urls={local}:{relay_port}",
        "--initial-cluster=" + ",".join(f"{each}={local}:{port}" for each, (port, _) in peers.items()),
        *_OPTIONS,
    ]
