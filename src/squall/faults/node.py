"""The faults of a cluster's nodes: one frozen model for each kind, and which nodes a fault breaks. Pure.

A fault breaks nodes at `at` and heals them after `for`, or at the end of the hold. Its nodes are given by name, or as one,
a minority, a majority or all of the cluster's; those are drawn from the seed. `squall.runner.node_faults` carries it out.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import ClassVar, Final, Literal, TypeGuard

from pydantic import Field, field_validator

from squall.faults.network import FaultKind
from squall.scenario.cluster import GROUPS, Cluster, listed
from squall.scenario.quantities import Duration, Share
from squall.seeds import derive, word_draw


class FaultOfNodes(FaultKind):
    """What node faults have in common."""

    carried_out_by = "cluster"
    acts_on = "node"
    ends_with_hold = True
    probability: ClassVar[float] = 1.0  # type: ignore[misc] # no setting here: nodes are named or counted
    direction: ClassVar[Literal["both"]] = "both"  # type: ignore[misc] # no setting here: a node has none

    lasts: Duration | None = Field(
        None,
        alias="for",
        gt=0,
        description="how long until they are healed; by default until the end of the hold; seconds",
    )
    seed: int | None = Field(
        None, ge=0, lt=1 << 63, description="seed for choosing nodes that are not named; by default the run's"
    )
    nodes: tuple[str, ...] = Field(
        ("one",), min_length=1, description="by name, or `one`, `minority`, `majority`, `all`"
    )

    recovery_max: Duration = Field(
        30.0, gt=0, description="bound on the time until service is as before; seconds"
    )
    missing_max: Share | None = Field(
        None,
        gt=0,
        le=1,
        description="bound on the share of connections that is missing at one moment; by default a tenth above the"
        " share of the nodes that are broken",
    )

    _listed = field_validator("nodes", mode="before")(listed)


class Stop(FaultOfNodes):
    """Nodes shut down gracefully, and are started again."""

    kind: Literal["stop"] = Field("stop", description="the fault's name")


class Kill(FaultOfNodes):
    """Nodes end at once, without a word to their clients, and are started again."""

    kind: Literal["kill"] = Field("kill", description="the fault's name")


class Pause(FaultOfNodes):
    """Nodes freeze: their connections stay open, and nothing answers."""

    kind: Literal["pause"] = Field("pause", description="the fault's name")


class Restart(FaultOfNodes):
    """Nodes shut down gracefully and start again at once."""

    kind: Literal["restart"] = Field("restart", description="the fault's name")

    @field_validator("lasts")
    @classmethod
    def _has_no_length(cls, lasts: float | None) -> float | None:
        if lasts is not None:
            raise ValueError("a restart takes as long as the node does; leave it out, or take stop")
        return lasts


class Isolate(FaultOfNodes):
    """Nodes run on, cut off from the network."""

    kind: Literal["isolate"] = Field("isolate", description="the fault's name")


class Partition(FaultOfNodes):
    """Each of the nodes is cut off from all other nodes; clients still reach it."""

    kind: Literal["partition"] = Field("partition", description="the fault's name")


NodeFault = Stop | Kill | Pause | Restart | Isolate | Partition
"""A fault of nodes, by its kind."""

_SIZES: Final[dict[str, Callable[[int], int]]] = {
    "one": lambda _: 1,
    "minority": lambda many: (many - 1) // 2,
    "majority": lambda many: many // 2 + 1,
    "all": lambda many: many,
}
"""How many of a number of nodes each word means."""


def is_node_fault(fault: FaultKind) -> TypeGuard[NodeFault]:
    """Whether the cluster carries it out."""
    return fault.carried_out_by == "cluster"


def nodes_of(fault: NodeFault, cluster: Cluster, seed: int) -> tuple[str, ...]:
    """The names of the nodes that a fault breaks, in the order of the cluster."""
    if fault.nodes[0] not in GROUPS:
        return fault.nodes
    count = _SIZES[fault.nodes[0]](len(cluster.nodes))
    draws = derive(seed if fault.seed is None else fault.seed, f"nodes of {fault.label}")
    drawn = sorted(range(len(cluster.nodes)), key=lambda index: word_draw(draws, 0, index))[:count]
    return tuple(cluster.nodes[index] for index in sorted(drawn))
