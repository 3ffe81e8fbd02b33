"""`squall compare`: how often it finds a known regression, how often it claims a false one, and what it costs."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import Any, Final

from benchmarks import report_hour
from benchmarks.lab import Lab
from benchmarks.rows import CouldNotRun, Part, Row, judged, span
from squall.reports.data_files import write_time_series
from squall.runner.bundled_service import serve
from squall.series.compare import execute_comparison
from squall.store.reader import open_run
from squall.verdict.comparison import Comparison

_MEASURED: Final = """
import atexit, sys
atexit.register(lambda: sys.stderr.write(open("/proc/self/status").read()))
from squall.cli.main import entry
entry()
"""
"""squall, reporting its own peak of memory; `ru_maxrss` of a child would include that of this process."""
_RAMP: Final = {"kind": "linear", "duration": 0.2}
_LOAD: Final[dict[str, Any]] = {
    "load": {"connections": 10, "ramp_up": _RAMP, "hold": 2, "ramp_down": _RAMP},
    "traffic": {"rate": 10},
    "outputs": {"html": False, "markdown": False},
}


def hits_and_false_alarms(lab: Lab) -> Part:
    """Ten comparisons each of 110 ms with 100 ms and of 22 ms with 20 ms, and twenty of one service with itself."""
    rounds = 1 if lab.quick else 10
    with ExitStack() as stack:
        urls = {
            ms: stack.enter_context(serve(bugs=[f"delay:1:{ms / 1000}"])).url for ms in (20, 22, 100, 110)
        }
        new, old = ([urls[ms] for ms in side] * rounds for side in ((110, 22, 20, 20), (100, 20, 20, 20)))
        with ProcessPoolExecutor(2) as pool:
            found = list(pool.map(_compared, new, old, [lab.fresh("compare") for _ in new]))
    rows = []
    for ms, changed in ((100, found[::4]), (20, found[1::4])):
        hits = sum(each.truth == "failed" for each in changed)
        verdict = judged(hits / rounds, 0.9, at_most=False)
        rows.append(_row(f"+10 % of {ms} ms found", hits, changed, "≥ 9 of 10", verdict))
    same = found[2::4] + found[3::4]
    claims = sum(any(change.result in ("worse", "better") for change in each.changes) for each in same)
    rows.append(_row("claims about a service of 20 ms against itself", claims, same, "0", judged(claims, 0)))
    note = (
        "The bundled service delays each reply. A comparison has six pairs of runs, each 2 s with 10 connections at "
        "10 messages/s; two comparisons run at once. The spread is that of the estimated ratio of p50. An improvement "
        f"counts as a claim, too. Unknown verdicts: {sum(each.truth == 'unknown' for each in found)}."
    )
    lab.say(note)
    return Part(rows=rows, notes=[note])


def _compared(new: str, old: str, out: Path) -> Comparison:
    return asyncio.run(execute_comparison(new, old, settle=0, out=out, **_LOAD)).comparison


def _row(what: str, count: int, found: list[Comparison], bound: str, verdict: str) -> Row:
    spread = span((each.changes[0].ratio or 0 for each in found), 3)
    return Row(
        what=f"compare: {what}",
        measured=f"{count} of {len(found)}",
        spread=spread,
        bound=bound,
        verdict=verdict,
    )


def of_twelve_stored_runs(lab: Lab) -> Part:
    """The whole command, from the start of Python, on twelve runs of an hour."""
    root = _twelve_hours(lab)
    rows = []
    for what, writes in (("compare: 12 stored runs", False), ("compare: the same with --out", True)):
        costs = [_cost(root, ["--out", str(lab.fresh("out"))] if writes else []) for _ in range(lab.pairs)]
        for values, unit, bound in zip(zip(*costs, strict=True), ("s", "MB"), (1, 100), strict=True):
            middle = median(values)
            rows.append(
                Row(
                    what=what,
                    measured=f"{middle:.2f} {unit}",
                    spread=span(values),
                    bound=f"≤ {bound} {unit}",
                    verdict=judged(middle, bound),
                )
            )
    note = "Twelve copies of the hour of the bench `report`. `--out` adds JSON, Markdown, charts and the HTML page."
    return Part(rows=rows, notes=[note], commands=["squall compare new --against old"])


def _twelve_hours(lab: Lab) -> Path:
    hour, root = lab.fresh("hour"), lab.fresh("stored")
    hour.mkdir()
    report_hour.record(hour)
    with (hour / "timeseries.csv").open("w") as file:
        write_time_series(open_run(hour), file)
    header, summary = (json.loads((hour / name).read_bytes()) for name in ("run.json", "summary.json"))
    summary["connections"]["established"] = report_hour.MESSAGES  # that hour has no ramp up
    for number in range(12):
        folder = root / ("new" if number % 2 else "old") / str(number)
        folder.mkdir(parents=True)
        (folder / "run.json").write_text(
            json.dumps(header | {"run_id": str(number), "started_wall_ns": number})
        )
        (folder / "summary.json").write_text(json.dumps(summary))
        for name in ("record.log", "timeseries.csv"):
            (folder / name).hardlink_to(hour / name)
    return root


def _cost(root: Path, flags: list[str]) -> tuple[float, float]:
    """Seconds and the peak of megabytes."""
    command = [sys.executable, "-c", _MEASURED, "compare", "new", "--against", "old", *flags]
    begun = time.perf_counter()
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    took_s = time.perf_counter() - begun
    if done.returncode:
        raise CouldNotRun(f"the comparison ended with {done.returncode}: {done.stdout[-200:]}")
    return took_s, int(done.stderr.partition("VmHWM:")[2].split()[0]) * 1024 / 1e6
