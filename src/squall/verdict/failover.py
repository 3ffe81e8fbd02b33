"""Judges a run that breaks nodes: whether each fault took, how many clients it cut off, and how soon service was back.

These bounds replace the parts of integrity that no such run can keep (`REPLACED`): connections do drop with their node. Of
the messages sent, less than `LOST_SHARE_MAX` may be lost; those without a known outcome may be, and leave that open.
Where all nodes are broken, every connection may be missing for a moment, and all must come back.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Final

from squall.faults.node import NodeFault, is_node_fault, nodes_of
from squall.metrics.totals import Totals
from squall.record.findings import STEADY_S, Failover
from squall.record.verdicts import Judgement
from squall.scenario.models import Scenario
from squall.statistics.estimates import number
from squall.statistics.formatting import duration, percent
from squall.verdict.judgement import Estimate, judge_figure, unless_exceeded

REPLACED: Final = frozenset(
    ("no drop", "none lost", "none unknown", "not sent by the target's doing", "no session kept out")
) | {"no user failed", "no action failed", "no late reply"}
"""The conditions of integrity that these bounds replace, by name."""

LOST_SHARE_MAX: Final = 0.001
_TOLERANCE: Final = 1.1


def judge_failovers(scenario: Scenario, totals: Totals) -> list[Judgement]:
    """The judgements on all faults of nodes; none where the scenario replaces integrity by its own bounds."""
    if not scenario.delivery.integrity:
        return []
    faults = [fault for fault in scenario.faults if is_node_fault(fault)]
    seen: dict[str, Failover] = {each.name: each for each in totals.sections().get("failovers", ())}
    judged = [each for fault in faults for each in _judged(fault, seen.get(fault.label), scenario)]
    return [*judged, _lost(totals)] if faults else []


def _judged(fault: NodeFault, seen: Failover | None, scenario: Scenario) -> Iterator[Judgement]:
    name = fault.label
    took = None
    if seen is not None and seen.took_s is not None and seen.verified:
        since_s = seen.took_s if seen.zero_s is None else seen.zero_s
        took = Estimate.exact(1, f"down {duration(max(0.0, since_s - seen.ordered_s))} after the order")
    missing = (
        "not verified: the cluster has no check" if seen and seen.took_s is not None else "it did not begin"
    )
    yield judge_figure(
        f"{name}: in effect", took, ">", bound="the nodes are down", source="failover", missing=missing
    )
    limit = _missing_max(fault, scenario)
    share = None if seen is None else seen.missing_most
    if limit < 1:
        words = "" if share is None else f"{percent(share)} of the connections at one moment"
        figure = None if share is None else Estimate.exact(share, words)
        bound = f"<= {percent(limit)} missing"
        yield judge_figure(f"{name}: connections", figure, "<=", limit, bound=bound, source="failover")
    else:
        yield judge_figure(
            f"{name}: connections",
            _still_missing(seen),
            "<=",
            bound="all come back",
            source="failover",
        )
    yield judge_figure(
        f"{name}: recovery",
        None if seen is None else _recovery(seen, needs_healing=_broken_share(fault, scenario) == 1),
        "<=",
        fault.recovery_max,
        bound=f"<= {duration(fault.recovery_max)}",
        source="failover",
        missing="not measured: there was no quiet hold before the fault",
    )


def _missing_max(fault: NodeFault, scenario: Scenario) -> float:
    """The share of the connections that may be missing; 1 if that is all of them."""
    if fault.missing_max is not None:
        return fault.missing_max
    return min(1.0, _TOLERANCE * _broken_share(fault, scenario))


def _broken_share(fault: NodeFault, scenario: Scenario) -> float:
    """The share of the nodes that clients cannot reach."""
    cluster = scenario.cluster
    if cluster is None:
        return 1.0
    nodes = nodes_of(fault, cluster, scenario.seed)
    if not set(nodes) <= set(cluster.nodes):
        return 1.0  # a load balancer has them all
    return len(nodes) / len(cluster.nodes)


def _still_missing(seen: Failover | None) -> Estimate | None:
    if seen is None or seen.before is None or seen.after is None or not seen.before.connections:
        return None
    before = round(seen.before.connections)
    return Estimate.exact(seen.still_missing, f"{number(before - seen.still_missing)} of {number(before)}")


def _recovery(seen: Failover, *, needs_healing: bool) -> Estimate | None:
    """The time; of a service that was not back at the end of the run, the least that it can be.

    If other nodes are left, they must take over: service that returns only with the healed nodes has not recovered.
    """
    if seen.before is None or seen.zero_s is None:
        return None
    if seen.recovery_s is not None:
        broken_s = math.inf if seen.healing_s is None else seen.healing_s - seen.zero_s
        if seen.recovery_s > broken_s and not needs_healing:
            return Estimate(
                broken_s, math.inf, f"not until the nodes were healed, after {duration(broken_s)}"
            )
        return Estimate.exact(seen.recovery_s, f"as before after {duration(seen.recovery_s)}")
    least_s = max(0.0, seen.watched_s - STEADY_S)
    return Estimate(
        least_s,
        math.inf,
        f"not as before for {STEADY_S} s by the end, {duration(seen.watched_s)} after the fault",
    )


def _lost(totals: Totals) -> Judgement:
    messages = totals.messages()
    unknown = messages.unknown + messages.unsettled
    figure = None
    if messages.sent:
        words = f"{number(messages.lost)} lost and {number(unknown)} without a known outcome of {number(messages.sent)}"
        figure = Estimate(messages.lost / messages.sent, (messages.lost + unknown) / messages.sent, words)
    bound = f"< {percent(LOST_SHARE_MAX)} of those sent"
    return unless_exceeded(
        judge_figure("messages lost", figure, "<", LOST_SHARE_MAX, bound=bound, source="failover"), totals
    )
