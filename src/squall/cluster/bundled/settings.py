"""How large a bundled cluster is, how it behaves, and where it keeps its files."""

from __future__ import annotations

import os
import re
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from squall.errors import EnvironmentFailure, PlanError

DEFAULT_NAME: Final = "default"
EVENTS_FILE: Final = "events.jsonl"
STATE_BUGS: Final = (
    "ack-early",
    "stale-as-fresh",
    "write-without-quorum",
    "forget-sessions",
    "mix-sessions",
    "drop-field",
    "lie-health",
)
"""The bugs that can be switched on in nodes that keep state."""
_MEMBERS_MAX: Final = 7
_NAME: Final = re.compile(r"[A-Za-z0-9_-]{1,32}")


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterSettings:
    """What a cluster is started with; times in seconds. Port 0 takes a free one."""

    name: str = DEFAULT_NAME
    nodes: int = 3
    backup_nodes: int = 2
    port: int = 0
    backup_port: int = 0
    drain_rate: int = 1_000
    """How many connections per second a node closes when it is stopped."""
    check_interval: float = 5.0
    backup_check_interval: float = 3.0
    misses: int = 2
    """How many health checks in a row a node must miss to be taken out of its load balancer."""
    log: str | None = None
    """The file for the log of events; by default one that `down` removes."""
    node_names: tuple[str, ...] = ()
    """The names of the primary nodes, in place of `nodes` numbered ones."""
    state: bool = False
    """Whether the nodes keep keys and sessions in etcd: one member beside each primary node."""
    batch_window: float = 0.02
    """How long a node collects operations for one transaction."""
    bugs: tuple[str, ...] = ()
    bug_seed: int = 0

    def __post_init__(self) -> None:
        """Raises `PlanError` for settings that no cluster can have."""
        if unknown := [bug for bug in self.bugs if bug not in STATE_BUGS]:
            raise PlanError(f"there is no bug {unknown[0]!r}", hint=f"there are {', '.join(STATE_BUGS)}")
        if self.bugs and not self.state:
            raise PlanError(f"the bug {self.bugs[0]} needs a cluster that keeps state", hint="add --state")
        if self.state and len(self.primary_nodes) > _MEMBERS_MAX:
            raise PlanError(f"a cluster that keeps state has at most {_MEMBERS_MAX} primary nodes")
        for name in self.node_names:
            if not _NAME.fullmatch(name) or self.node_names.count(name) > 1:
                raise PlanError(
                    f"a node cannot be named {name!r}",
                    hint="each needs its own name of 1 to 32 letters, digits, dashes and underscores",
                )

    @property
    def primary_nodes(self) -> tuple[str, ...]:
        """The names of the nodes behind the primary load balancer."""
        return self.node_names or tuple(f"ws-node-{number}" for number in range(1, self.nodes + 1))


def no_member(node: str) -> PlanError:
    """The error for a partition of something that keeps no state."""
    return PlanError(
        f"{node} has no etcd member, so it cannot be partitioned",
        hint="the primary nodes of `squall cluster up --state` have one",
    )


def folder_of(name: str) -> Path:
    """Where the cluster of this name has its control socket, its logs and the files of nginx.

    Raises:
        PlanError: it is no name for a folder.
    """
    if not _NAME.fullmatch(name):
        raise PlanError(
            f"{name!r} is not a valid cluster name", hint="1 to 32 letters, digits, dashes and underscores"
        )
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    root = Path(runtime) / "squall" if runtime else Path(tempfile.gettempdir()) / f"squall-{os.getuid()}"
    return root / name


def log_of(name: str, server: str | None = None) -> Path:
    """Where a cluster's log of events is, or what one of its nodes or load balancers printed."""
    if server is None:
        return folder_of(name) / EVENTS_FILE
    return folder_of(name) / f"{folder_of(server).name}.log"


def make_private(folder: Path) -> None:
    """Make a folder that only this user can enter.

    Raises:
        EnvironmentFailure: it can't be made, or belongs to another user.
    """
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        owner = folder.stat().st_uid
    except OSError as error:
        raise EnvironmentFailure(f"cannot make the folder {folder}: {error.strerror}") from None
    if owner != os.getuid():
        raise EnvironmentFailure(
            f"the folder {folder} belongs to another user", hint="set XDG_RUNTIME_DIR to a folder of yours"
        )
