"""Key figures of made-up runs, for the tests of comparisons."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from squall.metrics.key_figures import RunFigures

SPREAD = (0.99, 1.0, 1.01, 0.995, 1.005, 1.002)


def a_run(at: int, p50: float = 20.0, **fields: Any) -> RunFigures:
    """A run that started `at` minutes after the first."""
    usual: dict[str, Any] = {
        "run_id": f"run-{at}",
        "name": "chat",
        "started_wall_ns": (1_769_860_800 + at * 60) * 10**9,
        "target": "ws://127.0.0.1:1/",
        "outcome": "passed",
        "errors": 0,
        "figures": {"response_p50": p50, "response_p95": 40.0, "throughput": 100.0},
        "scenario": {"load.connections": "100"},
        "generator": {"squall version": "0.1.0", "cores": "2"},
    }
    return RunFigures(**usual | fields)


def side(first: int, p50: float = 20.0, spread: Iterable[float] = SPREAD, **fields: Any) -> list[RunFigures]:
    """Runs at every second minute: the sides from 0 and from 1 are in turns, those from 0 and from 100 are not."""
    return [a_run(first + 2 * number, p50 * factor, **fields) for number, factor in enumerate(spread)]
