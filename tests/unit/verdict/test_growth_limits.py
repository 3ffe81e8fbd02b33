"""Which thresholds state a limit for growth."""

from __future__ import annotations

import pytest

from squall.record.growth import GrowthLimit
from squall.verdict.growth_limits import growth_limits


@pytest.mark.parametrize(
    ("metric", "bound", "limit"),
    [
        ("target_memory_bytes", "max<512MB", GrowthLimit(None, "memory_bytes", 512e6)),
        ("target_descriptors{source:a}", "max<=1024", GrowthLimit("a", "descriptors", 1024)),
        ("ws_response_time{phase:hold}", "p(95)<1s", GrowthLimit(None, "response_p95_ms", 1000)),
        ("ws_response_time", "med<20", GrowthLimit(None, "response_p50_ms", 20)),
        ("ws_throughput", "rate>=90", GrowthLimit(None, "delivered_per_s", 90)),
        ("ws_response_time", "p(99)<20", None),
        ("ws_response_time{type:chat}", "med<20", None),
        ("ws_response_time{phase:ramp_up}", "med<20", None),
        ("target_threads", "max>2", None),
        ("of another version", "max<2", None),
    ],
)
def test_only_a_bound_on_the_followed_figure_is_its_limit(
    metric: str, bound: str, limit: GrowthLimit | None
) -> None:
    assert list(growth_limits([(metric, bound)])) == ([limit] if limit else [])
