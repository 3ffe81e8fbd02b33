"""What was found in a run besides its counts, as plain data: alerts, outages, recovery after faults, and failovers."""

from __future__ import annotations

from typing import Final

import msgspec


class Alert(msgspec.Struct, frozen=True, kw_only=True):
    """A figure that was above its bound for a while. Both are milliseconds for `connection_latency`."""

    name: str
    bound: float
    figure: float
    """The figure that raised it."""
    raised_s: float
    """Seconds since the start of the run."""
    cleared_s: float | None = None
    """None if it was never cleared."""


class Outage(msgspec.Struct, frozen=True, kw_only=True):
    """One outage. Times are seconds; `start_s` is the start of the second with the first drops."""

    start_s: float
    within_s: float
    """From then to the end of the last second with drops."""
    dropped: int
    reconnected: int = 0
    abandoned: int = 0
    connects_failed: int = 0
    back_s: float | None = None
    """None if no session connected again."""
    end_s: float | None = None
    """The end of the second in which every dropped session had reconnected or given up; None if that never happened."""


class Recovery(msgspec.Struct, frozen=True, kw_only=True):
    """How long the service took to recover after a fault's window; None: never, or (`why`) not measured."""

    name: str
    from_s: float
    until_s: float
    seconds: float | None = None
    why: str = ""
    rate_before: float | None = None
    p95_before_ms: float | None = None


STEADY_S: Final = 10
"""How many seconds service must be as before to count as back."""
SHARE: Final = 0.05
"""By how much its figures may differ from those before."""


class ServiceLevel(msgspec.Struct, frozen=True, kw_only=True):
    """What clients got, on average over some seconds."""

    connections: float
    delivered_hz: float
    response_p95_ms: float | None


class Failover(msgspec.Struct, frozen=True, kw_only=True):
    """What clients saw of a fault of nodes; `squall.findings.failover` explains the figures.

    `ordered_s`, `took_s`, `zero_s`, `healing_s` and `healed_s` are seconds of the run, other times seconds after `zero_s`.
    """

    name: str
    nodes: tuple[str, ...]
    ordered_s: float
    took_s: float | None = None
    """When the fault was seen to have taken; None: it never was."""
    verified: bool = False
    """Whether a check saw that; else it is the end of the command."""
    zero_s: float | None = None
    """Time zero of the failover."""
    healing_s: float | None = None
    """When squall began to heal nodes that were still down."""
    healed_s: float | None = None
    """When all nodes were seen to be up again."""
    lost: int = 0
    """Connections that were lost before service was back."""
    connects_failed: int = 0
    """Until service was back."""
    detection_s: float | None = None
    """The median time until a lost connection was noticed."""
    detection_last_s: float | None = None
    health_check_s: float | None = None
    """Until the cluster's health check failed; of several nodes, the last that it detected."""
    load_balancer_s: float | None = None
    """Until the load balancer removed the node; of several, the last that it removed."""
    reconnected_s: float | None = None
    """Until all lost connections were replaced."""
    connects_peak_hz: int = 0
    """The reconnect storm: the most connections established in one second of the run."""
    still_missing: int = 0
    """Connections that were not back at the end."""
    missing_most: float | None = None
    """The largest share of the connections that was missing at one moment."""
    recovery_s: float | None = None
    """None: service was not back for long enough by the end."""
    interruption_s: float = 0.0
    """The longest time without any delivery, in whole seconds of the run."""
    watched_s: float = 0.0
    """How long service was watched."""
    before: ServiceLevel | None = None
    after: ServiceLevel | None = None
    """Of the last seconds."""
