"""Time and memory of `squall check` for a minute of the partition test: 360,000 operations over 1,000 keys."""

from __future__ import annotations

import random
import subprocess
import sys
import time
import timeit
from collections.abc import Iterator
from pathlib import Path
from statistics import median

from benchmarks.lab import Lab
from benchmarks.rows import CouldNotRun, Part, Row, judged, span
from squall.consistency.check import check_history
from squall.consistency.history import Operation, encode, parse
from squall.errors import ExitCode

OPERATIONS, KEYS, CLIENTS = 360_000, 1_000, 6_000
BOUND_S, BOUND_MB = 2.0, 150.0
# The peak in rusage would include the memory of this process, from before the exec.
_PROGRAM = """
import atexit, sys
from squall.cli.main import entry
atexit.register(lambda: sys.stderr.write(open("/proc/self/status").read()))
entry()
"""


def of_a_minute(lab: Lab) -> Part:
    """The checks alone and the whole command, for a correct history and for one with lost writes."""
    rows, file = [], lab.folder / "history.jsonl"
    for name, lost, code in (
        ("linearizable", 0.0, ExitCode.PASSED),
        ("1 % of writes lost", 0.01, ExitCode.FAILED),
    ):
        with file.open("wb") as stream:
            stream.writelines(map(encode, _operations(lost)))
        seconds, megabytes = zip(*(_check(file, code) for _ in range(1 if lab.quick else 5)), strict=True)
        rows += [
            Row(
                what=f"squall check, {OPERATIONS:,} operations, {name}: {what}",
                measured=f"{median(values):.3g} {unit}",
                spread=span(values),
                bound=f"≤ {bound:g} {unit}",
                verdict=judged(median(values), bound),
            )
            for what, values, bound, unit in (
                ("the checks alone", _checks_alone(file), BOUND_S, "s"),
                ("the whole command", seconds, BOUND_S, "s"),
                ("memory", megabytes, BOUND_MB, "MB"),
            )
        ]
    note = (
        f"{KEYS:,} keys, generated. The whole command includes start-up and reading; memory is its peak RSS."
    )
    return Part(rows=rows, notes=[note], commands=["squall check history.jsonl"])


def _operations(lost: float) -> Iterator[Operation]:
    """6,000 a second, each up to 60 ms long; one in six is a write."""
    draw, values = random.Random(1), dict[str, str]()
    for number in range(OPERATIONS):
        key, at_ns, is_write = f"key-{draw.randrange(KEYS)}", 10**9 + number * 166_667, draw.random() < 1 / 6
        value = f"value-{number}"
        if is_write and draw.random() >= lost:
            values[key] = value
        yield Operation(
            client=number % CLIENTS,
            op="write" if is_write else "read",
            key=key,
            value=value if is_write else values.get(key),
            due_ns=at_ns - 30_000_000,
            start_ns=at_ns - draw.randrange(30_000_000),
            end_ns=at_ns + draw.randrange(30_000_000),
            node=f"ws-node-{number % 3 + 1}",
        )


def _checks_alone(file: Path) -> list[float]:
    with file.open("rb") as lines:
        history = parse(lines)
    return timeit.repeat(lambda: check_history(history), "gc.enable()", repeat=3, number=1)


def _check(file: Path, expected: ExitCode) -> tuple[float, float]:
    begun = time.perf_counter()
    done = subprocess.run(
        [sys.executable, "-c", _PROGRAM, "check", str(file)], capture_output=True, text=True, check=False
    )
    if done.returncode != expected:
        raise CouldNotRun(f"squall check ended with {done.returncode}, not {expected}")
    return time.perf_counter() - begun, int(done.stderr.partition("VmHWM:")[2].split()[0]) * 1024 / 1e6
