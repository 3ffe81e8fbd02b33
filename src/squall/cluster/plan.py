"""Whether a cluster can do what the faults of a scenario ask for, and that in words, for the plan. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from squall.cluster.base import UNDONE_BY, Action
from squall.cluster.presets import templates_of
from squall.faults.client import window_s
from squall.faults.node import NodeFault, is_node_fault, nodes_of
from squall.scenario.cluster import GROUPS, NODE, Cluster, public_command
from squall.scenario.mistakes import Finding, did_you_mean
from squall.scenario.models import Scenario
from squall.units import format_duration


def node_findings(scenario: Scenario, hold_s: float) -> Iterator[Finding]:
    """Problems of a scenario's node faults in a hold of this length."""
    faults = [(index, fault) for index, fault in enumerate(scenario.faults) if is_node_fault(fault)]
    cluster = scenario.cluster
    if cluster is None:
        yield from (
            ((index,), f"{fault.label} breaks nodes, and there is no cluster") for index, fault in faults
        )
        return
    sound = []
    for index, fault in faults:
        findings = [*_nodes(fault, cluster), *_commands(fault, cluster)]
        yield from (((index, *path), text) for path, text in findings)
        if not findings:
            sound.append((index, fault))
    last: dict[str, tuple[float, str]] = {}
    for index, fault in sorted(sound, key=lambda each: each[1].at):
        from_s, until_s = window_s(fault, hold_s)
        for node in nodes_of(fault, cluster, scenario.seed):
            busy_s, other = last.get(node, (0.0, ""))
            if from_s < busy_s:
                when = format_duration(busy_s)
                yield (index, "at"), f"{fault.label} would break {node} while {other} does, until {when}"
            last[node] = max((from_s if fault.kind == "restart" else until_s, fault.label), (busy_s, other))


def _nodes(fault: NodeFault, cluster: Cluster) -> Iterator[Finding]:
    """Words for some of the nodes stand alone, and all names are known."""
    if fault.nodes[0] in GROUPS and len(fault.nodes) == 1:
        if not nodes_of(fault, cluster, 0):
            yield ("nodes",), f"{len(cluster.nodes)} nodes have no minority"
        return
    for index, name in enumerate(fault.nodes):
        if name in GROUPS:
            yield ("nodes", index), f"{name} stands alone, without other nodes"
        elif name not in cluster.members:
            yield ("nodes", index), f"the cluster has no node {name}{did_you_mean(name, cluster.members)}"
        elif name in fault.nodes[:index]:
            yield ("nodes", index), f"{name} is listed twice"


def _commands(fault: NodeFault, cluster: Cluster) -> Iterator[Finding]:
    """There is a command for the fault, and one that heals it."""
    templates = templates_of(cluster)
    for action in _actions(fault):
        if action not in templates:
            yield (), f"{fault.label} needs a command to {action} a node: set cluster.commands.{action}"


def _actions(fault: NodeFault) -> tuple[Action, ...]:
    """What a fault does to a node, and what heals it."""
    return (fault.kind, *((UNDONE_BY[fault.kind],) if fault.kind in UNDONE_BY else ()))


def nodes_in_words(fault: NodeFault, scenario: Scenario) -> str:
    """Which nodes a fault breaks, and with which commands."""
    assert scenario.cluster is not None  # noqa: S101 - the plan refuses a node fault without one
    nodes = nodes_of(fault, scenario.cluster, scenario.seed)
    templates = templates_of(scenario.cluster)
    shown = nodes[0] if len(nodes) == 1 else NODE
    ways = [public_command(templates[action]).replace(NODE, shown) for action in _actions(fault)]
    return f" of {', '.join(nodes)} ({', healed by '.join(ways)})"
