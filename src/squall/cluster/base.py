"""What a run asks of a cluster: to break and heal single nodes, and whether a node is up."""

from __future__ import annotations

from typing import Final, Literal, Protocol

Action = Literal[
    "stop", "kill", "pause", "resume", "restart", "start", "isolate", "reconnect", "partition", "rejoin"
]
Check = Literal["check", "peer_check"]
"""Whether a node serves, and whether it reaches the other nodes."""

Observer = Literal["health_check", "load_balancer"]
"""The parts of a cluster that detect a failed node."""

UNDONE_BY: Final[dict[Action, Action]] = {
    "stop": "start",
    "kill": "start",
    "pause": "resume",
    "isolate": "reconnect",
    "partition": "rejoin",
}
"""The action that heals a node after another one; a restart heals itself."""


class Cluster(Protocol):
    """Nodes and load balancers, by name, and what can be done to them."""

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of its nodes."""

    @property
    def load_balancers(self) -> tuple[str, ...]:
        """The names of its load balancers; actions take them as they take nodes."""

    @property
    def actions(self) -> frozenset[Action]:
        """What it can do."""

    async def act(self, action: Action, node: str) -> str | None:
        """Carry out an action; when it is done, return the end of its output, if it has any.

        Raises:
            EnvironmentFailure: it failed or took too long; the message has the end of its output.
        """

    async def is_up(self, node: str, check: Check = "check") -> bool | None:
        """Whether a node passes a check; None if the cluster has no way to find out."""

    async def sees_up(self, observer: Observer, node: str) -> bool | None:
        """Whether an observer considers a node to be up; None if it cannot be asked."""

    def command(self, action: Action | Check, node: str) -> str:
        """The shell command that does the same, or finds out whether the node is up; "" if there is none."""
