"""`squall capacity` on services whose limit is known: a cap on connections, a lock, and none."""

from __future__ import annotations

import asyncio
from typing import Final

from benchmarks.known_services import CAP
from benchmarks.lab import Lab
from benchmarks.parties import known_service
from benchmarks.rows import Part, Row
from squall.series.capacity import CapacityResult, execute_capacity_test
from squall.statistics.formatting import rate

_TO: Final = 400
_HOLD_S: Final = 5
_BOUND: Final = "p(95)<200"


def of_known_services(lab: Lab) -> Part:
    """One search for each service."""
    cap, lock, plain = (_search(lab, name) for name in ("cap", "lock", "plain"))
    rates = (lock.messages_per_s, lock.saturation_per_s)
    cases = (
        (f"a cap of {CAP} connections", f"{cap.capacity}", f"{CAP}", cap.capacity == CAP),
        (
            "a lock of 10 ms a message",
            f"{rate(rates[0], 'msg')}, saturated at {rate(rates[1], 'msg')}",
            "80 to 100 msg/s",
            all(80 <= (each or 0) <= 100 for each in rates),
        ),
        ("no limit", f"{'at least ' * plain.at_least}{plain.capacity}", "at least", plain.at_least),
    )
    rows = [
        Row(what=f"capacity with {what}", measured=measured, bound=bound, verdict="met" if met else "not met")
        for what, measured, bound, met in cases
    ]
    command = f"squall capacity URL --threshold 'ws_response_time: {_BOUND}' --from 40 --to {_TO}"
    return Part(rows=rows, commands=[f"{command} --hold {_HOLD_S}s --settle 0s"])


def _search(lab: Lab, name: str) -> CapacityResult:
    with known_service(name) as (url, _):
        bounds = {"ws_response_time": _BOUND}
        search = execute_capacity_test(
            url, start=40, to=_TO, duration=_HOLD_S, settle=0, out=lab.fresh(name), thresholds=bounds
        )
        result = asyncio.run(search)
    lab.say(f"{name}, {len(result.levels)} runs: {result.verdict}")
    return result
