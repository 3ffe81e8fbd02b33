"""Warnings before a run: thresholds on metrics that the scenario does not measure, and replies that nothing checks.

`_REQUIREMENTS` lists the metrics that are measured only with certain settings. Whether something happens that may or may
not happen (a retry, a drop) is known only after the run.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from squall.metrics.metric import Metric
from squall.metrics.users import USER_METRICS
from squall.scenario.exchanges import RequestExchange
from squall.scenario.models import Population, Scenario
from squall.verdict.expressions import Bound, parse

_Requirement = Callable[[Scenario, Sequence[Population]], bool]
"""Whether a scenario, with the populations that a threshold selects, measures a metric."""


def _acknowledged(_: Scenario, populations: Sequence[Population]) -> bool:
    return any(
        each.exchange.acknowledged_by and getattr(each.exchange, "acknowledges", True) for each in populations
    )


def _pinged(_: Scenario, populations: Sequence[Population]) -> bool:
    return any(each.traffic.ping_interval or each.exchange.ping_interval_s for each in populations)


def _has_setting(setting: str) -> _Requirement:
    return lambda _, populations: any(getattr(each.exchange, setting, None) for each in populations)


_has_users: Final = _has_setting("runs_users")
_IS_SEQUENCED: Final = (
    _has_setting("sequence"),
    "no exchange says which field of a push has its sequence number",
)
_IS_ACKNOWLEDGED: Final = (_acknowledged, "no message is acknowledged in this exchange")
_REQUIREMENTS: Final[dict[str, tuple[_Requirement, str]]] = {
    "ws_connect_tls": (
        lambda scenario, _: any(url.lower().startswith("wss:") for url in scenario.target.url),
        "no URL begins with wss://",
    ),
    "ws_opening": (
        lambda _, populations: any(
            each.opening or each.exchange.joining or each.exchange.runs_users for each in populations
        ),
        "there is no opening",
    ),
    **{each.name: (_has_users, "no population has users") for each in USER_METRICS if "action" in each.tags},
    "ws_ping": (_pinged, "no pings are sent; set traffic.ping_interval"),
    "ws_reconnect_time": (
        lambda scenario, populations: scenario.load.reconnect.replaces_dropped(
            is_user=_has_users(scenario, populations)
        ),
        "dropped connections are not replaced; set load.reconnect: yes",
    ),
    "ws_push_delay": (_has_setting("stamp"), "no exchange says which field of a push has its time stamp"),
    "ws_pushes_missing": _IS_SEQUENCED,
    "ws_push_gaps": _IS_SEQUENCED,
    "ws_pushes_duplicated": _IS_SEQUENCED,
    "ws_pushes_reordered": _IS_SEQUENCED,
    "ws_ack_success": _IS_ACKNOWLEDGED,
    "ws_ack_time": _IS_ACKNOWLEDGED,
    "ws_ack_time_first": _IS_ACKNOWLEDGED,
    "ws_ack_time_retried": _IS_ACKNOWLEDGED,
    "ws_ack_time_total": _IS_ACKNOWLEDGED,
    "ws_retry_recovery": _IS_ACKNOWLEDGED,
    "ws_retry_success": _IS_ACKNOWLEDGED,
    "ws_confirmation_success": (
        lambda _, populations: any(each.exchange.confirms for each in populations),
        "no sender is told that its messages arrived in this exchange",
    ),
    "ws_causal_violations": (
        lambda _, populations: any(each.exchange.answers_share > 0 for each in populations),
        "no message answers another; exchange room has answers",
    ),
    "ws_server_delay_handling": (lambda scenario, _: bool(scenario.faults), "there are no faults"),
    "ws_client_timeout_handling": (lambda scenario, _: bool(scenario.faults), "there are no faults"),
}
"""For each metric, its requirement, and what is missing if that is not met."""
_REQUIREMENTS["ws_msgs_confirmed"] = _REQUIREMENTS["ws_confirmation_success"]


def unmeasured(scenario: Scenario) -> list[str]:
    """All warnings, including those for thresholds that compare a share with more than 1.

    Raises:
        ScenarioError: a threshold is invalid.
    """
    bounds = [parse(each.metric, each.threshold) for each in scenario.thresholds]
    lines = [*unchecked_replies(scenario)]
    lines += [
        f"{bound.metric_text} cannot be measured: {why}"
        for bound in bounds
        if (why := _why_unmeasured(bound, scenario))
    ]
    return lines + [
        _percent_hint(bound) for bound in bounds if bound.metric.unit == "share" and bound.limit > 1
    ]


def unchecked_replies(scenario: Scenario) -> tuple[str, ...]:
    """A warning if every reply to a request counts as correct."""
    exchanges = [each.exchange for each in scenario.populations if each.rate_hz > 0]
    if not any(
        isinstance(each, RequestExchange) and not each.correct and not each.check for each in exchanges
    ):
        return ()
    return ("every reply counts as correct, even an error: define a correct one by exchange.correct",)


def _percent_hint(bound: Bound) -> str:
    """A warning about a limit on a share whose percent sign is probably missing."""
    return (
        f"{bound.metric_text}: {bound.threshold_text} compares a share, from 0 to 1, with {bound.limit:g}; "
        f"for {bound.limit:g} % write {bound.limit:g}%"
    )


def _why_unmeasured(bound: Bound, scenario: Scenario) -> str:
    """What is missing to measure a bound; "" if nothing is."""
    metric, tracking = bound.metric, scenario.delivery.tracking
    populations = [each for each in scenario.populations if bound.selection.population in (None, each.name)]
    if metric.name.startswith("target_") and not scenario.watch.target:
        return "the target is not watched; set watch.target"
    if not metric.is_tracked(tracking):
        return f"delivery.tracking.{metric.tracked} is off"
    if _needs_messages(metric) and not any(each.may_send for each in populations):
        return "nothing is sent"
    if metric.by_receiver and any(each.exchange.evidence == "acknowledgement" for each in populations):
        return "an acknowledgement does not show it"
    if metric.by_receiver and _has_users(scenario, populations):
        return "it is not tracked for users"
    is_measured, why = _REQUIREMENTS.get(metric.name, (None, ""))
    return "" if is_measured is None or is_measured(scenario, populations) else why


def _needs_messages(metric: Metric) -> bool:
    """Whether the metric has no value if no messages are sent; a count is 0 then."""
    return metric.name == "ws_system_throughput" or ("type" in metric.tags and metric.kind != "counter")
