"""Checks before a run that the faults of a scenario can take place: their windows, and what they hit. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from squall.cluster.plan import node_findings, nodes_in_words
from squall.errors import PlanError
from squall.faults.client import RunFault, faults_of, is_whole_run, window_findings
from squall.faults.node import is_node_fault
from squall.faults.proxies import proxies_for
from squall.profiles.base import duration_in_words
from squall.scenario.mistakes import path_text
from squall.scenario.models import Scenario


def check_faults(scenario: Scenario, hold_s: float) -> None:
    """Return nothing if all faults fit a run with a hold of this length.

    Raises:
        PlanError: with all problems.
    """
    found = [*window_findings(scenario.faults, hold_s), *node_findings(scenario, hold_s)]
    for index, fault in enumerate(scenario.faults):
        if fault.needs_acks and not _acknowledges(scenario):
            found.append(((index,), f"{fault.label}: no exchange of the scenario acknowledges anything"))
    if faults_of("proxy", scenario.faults):
        found += [
            ((), f"{setting} cannot be combined with a fault proxy") for setting in _in_the_way(scenario)
        ]
    if found:
        lines = (f"  - {path_text(('faults', *path))}: {message}" for path, message in found)
        raise PlanError(
            "\n".join(["the faults do not fit the run:", *lines]),
            hint="at counts from the start of the hold (load.hold)",
        )


def faults_in_words(scenario: Scenario) -> list[str]:
    """One line for each fault, for the plan."""
    found = [f"fault: {fault.label}{_targets(fault, scenario)}, {_when(fault)}" for fault in scenario.faults]
    if faults_of("proxy", scenario.faults):
        many = proxies_for(scenario.level) * len(scenario.target.url)
        found.append(f"in front of the target: {many} fault prox{'y' if many == 1 else 'ies'}")
    return found


def _targets(fault: RunFault, scenario: Scenario) -> str:
    """What it applies to, and how much of it."""
    if is_node_fault(fault):
        return nodes_in_words(fault, scenario)
    kind = "" if fault.label == fault.kind else f" ({fault.kind})"
    if fault.acts_on == "session":
        return f"{kind} of {fault.probability:.4g} of the sessions, once each"
    share = "" if fault.probability == 1 else f" of {fault.probability:.4g} of the {fault.acts_on}s"
    way = {"up": " towards the service", "down": " towards the clients"}.get(fault.direction, "")
    return f"{kind}{share}{way}"


def _when(fault: RunFault) -> str:
    if is_whole_run(fault):
        return "the whole run"
    since = f"from {duration_in_words(fault.at)} after the start of the hold"
    if fault.lasts is not None:
        return f"{since} for {duration_in_words(fault.lasts)}"
    return f"{since} to its end" if fault.ends_with_hold else f"{since} to the end"


def _in_the_way(scenario: Scenario) -> Iterator[str]:
    """Connection settings that a proxy does not support."""
    target = scenario.target
    if target.source_addresses:
        yield "target.source_addresses"
    for name in ("cert_file", "server_name"):
        if getattr(target.tls, name) is not None:
            yield f"target.tls.{name}"


def _acknowledges(scenario: Scenario) -> bool:
    return any(population.exchange.acknowledged_by == "client" for population in scenario.populations)
