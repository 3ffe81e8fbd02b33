"""The latency of writes and fresh reads in `squall partition` at full size, with the bundled cluster on the same cores."""

from __future__ import annotations

import asyncio
from typing import Final

from benchmarks.lab import Lab
from benchmarks.rows import CouldNotRun, Part, Row, judged, span
from squall.series.partition import execute_network_partition_test

P99_MAX_MS: Final = 100


def before_a_partition(lab: Lab) -> Part:
    """The higher p99 of the test's two runs."""
    scale = "smoke" if lab.quick else "full"
    result = asyncio.run(execute_network_partition_test(scale=scale, healing=15, out=lab.fresh("partition")))
    rows = []
    for what, field in (("writes", "write_p99"), ("fresh reads", "fresh_read_p99")):
        times_ms = [getattr(each, field) for each in result.scenario_results]
        if None in times_ms:
            raise CouldNotRun(result.verdict)
        rows.append(
            Row(
                what=f"p99 of {what}, {result.connections_peak:,} connections",
                measured=f"{max(times_ms):.0f} ms",
                spread=span(times_ms, 0),
                bound=f"≤ {P99_MAX_MS} ms",
                verdict=judged(max(times_ms), P99_MAX_MS),
            )
        )
    note = f"From when an operation was due, in the hold before the partition. The test's verdict: {result.verdict}"
    return Part(rows=rows, notes=[note], commands=[f"squall partition --scale {scale} --healing 15s"])
