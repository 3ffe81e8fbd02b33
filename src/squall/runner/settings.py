"""Groups of settings of the Python API, and what each sets in a scenario. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal

import msgspec

Duration = float | str
"""Seconds, or text like "5m"."""


class MessagePattern(msgspec.Struct, frozen=True, kw_only=True):
    """What every connection sends.

    `frequency` is a rate: messages per second and connection, or text ("30/min"). `payload_variation` lists sizes of
    whole messages (bytes, or text like "1KiB") with equal weights, as does `message_types`, unless it maps each type to
    its weight.
    """

    frequency: float | str = 1.0
    payload_variation: tuple[int | str, ...] = (128,)
    message_types: tuple[str, ...] | Mapping[str, float] = (
        "heartbeat",
        "data_update",
        "user_action",
        "system_notification",
    )
    format: Literal["binary", "text"] = "binary"
    arrival: Literal["uniform", "poisson"] = "uniform"

    def traffic(self) -> dict[str, Any]:
        """The same as the setting `traffic` of a scenario."""
        types = self.message_types
        return {
            "rate": self.frequency,
            "payload": list(self.payload_variation),
            "types": dict(types) if isinstance(types, Mapping) else list(types),
            "format": self.format,
            "arrival": self.arrival,
        }


class Tolerances(msgspec.Struct, frozen=True, kw_only=True):
    """The tolerances of a stability check, each as a share; above it the check fails."""

    connection_drops: float = 0.005
    latency_spikes: float = 0.02
    message_delivery_failures: float = 0.001


class StabilityMonitoring(msgspec.Struct, frozen=True, kw_only=True):
    """How the stability of a held level is checked. A response above `spike` makes its connection count as spiked."""

    check_interval: Duration = 30.0
    spike: Duration = 0.5
    tolerances: Tolerances = Tolerances()

    def settings(self) -> dict[str, Any]:
        """The same as settings of a scenario, by path."""
        return {
            "stability.check_interval": self.check_interval,
            "stability.spike": self.spike,
            "stability.tolerances": msgspec.structs.asdict(self.tolerances),
        }


class AlertThresholds(msgspec.Struct, frozen=True, kw_only=True):
    """The value above which each alert is raised; None switches it off. `squall.findings.alerts` defines them.

    `connection_latency` is a duration, the others are shares: of memory, of CPU, of connections.
    """

    connection_latency: Duration | None = 0.1
    memory_usage: float | None = 0.85
    cpu_usage: float | None = 0.80
    connection_drop_rate: float | None = 0.01


class LoadTestConfig(msgspec.Struct, frozen=True, kw_only=True):
    """The size of a load test; the defaults are those of a readiness test.

    Frequency and sizes are those of the messages where no `message_pattern` is given.
    """

    max_concurrent_connections: int = 10_000
    ramp_up_duration: Duration = 300.0
    sustained_load_duration: Duration = 3600.0
    ramp_down_duration: Duration = 180.0
    message_frequency: float | str = 1.0
    payload_sizes: tuple[int | str, ...] = (100, 1024, 4096, 8192)
    test_environment: str = "production-like"

    def settings(self) -> dict[str, Any]:
        """The same as settings of a scenario, by path."""
        return {
            "load.connections": self.max_concurrent_connections,
            "load.ramp_up.duration": self.ramp_up_duration,
            "load.hold": self.sustained_load_duration,
            "load.ramp_down.duration": self.ramp_down_duration,
            "test_environment": self.test_environment,
        }
