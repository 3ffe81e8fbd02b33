"""Benchmarks: `python -m benchmarks [names…] [--quick]`; `make bench` runs all.

They end with one table, which is printed; a complete run also writes it to `docs/results/bench.md`. What could not be
measured has the reason. A bench starts only if it can end within the time allowed. Ctrl-C stops everything, and prints
the results until then.
"""

from __future__ import annotations

import argparse
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from benchmarks import (
    acks,
    capacity,
    capacity_search,
    checking,
    comparison,
    cost,
    delivery_rate,
    failover,
    lag,
    latency,
    machine,
    memory,
    micro,
    profiling,
    proxied,
    report,
    start_up,
    state_latency,
    tools,
    tracking,
    users,
    watched_hour,
    watching,
)
from benchmarks.lab import Lab
from benchmarks.rows import CouldNotRun, Part, Row, table_markdown, table_text
from squall.errors import SquallError
from squall.host.cpu_idle import CpuIdleInhibitor

RESULTS: Final = Path(__file__).parents[1] / "docs" / "results" / "bench.md"
ALLOWED_S: Final = 90 * 60
INTERRUPTED: Final = 105


@dataclass(frozen=True)
class Bench:
    """One bench, and the longest time that it should take."""

    run: Callable[[Lab], Part]
    takes_s: float


BENCHES: Final = {
    "cpu-many": Bench(cost.at_ten_thousand_connections, 200),
    "cpu-fast": Bench(cost.at_a_hundred_connections, 190),
    "rate": Bench(cost.highest_rate, 180),
    "profile": Bench(profiling.distance, 80),
    "latency": Bench(latency.against_a_bare_client, 130),
    "lag": Bench(lag.by_window, 100),
    "memory": Bench(memory.per_connection, 130),
    "ten-million": Bench(memory.over_ten_million, 90),
    "connect": Bench(capacity.connections_per_second, 50),
    "100k": Bench(capacity.hundred_thousand, 150),
    "tools": Bench(tools.others, 300),
    "users": Bench(users.beside_echo_and_locust, 300),
    "start-up": Bench(start_up.of_the_command, 10),
    "steps": Bench(micro.hot_steps, 5),
    "proxy": Bench(proxied.at_five_thousand_connections, 300),
    "recording": Bench(micro.recording, 45),
    "acks": Bench(acks.over_plain_echo, 320),
    "tracking": Bench(tracking.cost_of_all, 420),
    "delivery-rate": Bench(delivery_rate.highest_valid, 400),
    "failover": Bench(failover.reconnects, 200),
    "silence": Bench(failover.silent_peers, 60),
    "watching": Bench(watching.at_ten_thousand_connections, 60),
    "watched-hour": Bench(watched_hour.an_hour_later, 120),
    "checking": Bench(checking.of_a_minute, 40),
    "capacity": Bench(capacity_search.of_known_services, 220),
    "report": Bench(report.of_an_hour, 60),
    "state": Bench(state_latency.before_a_partition, 200),
    "compare-stored": Bench(comparison.of_twelve_stored_runs, 30),
    "compare": Bench(comparison.hits_and_false_alarms, 1500),
}


@dataclass
class Found:
    """The result of a bench."""

    name: str
    part: Part
    others_share: float
    """Of all cores, in use by others meanwhile."""
    took_s: float


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the selected benches; return 0, or 105 after Ctrl-C."""
    parser = _parser()
    given = parser.parse_args(arguments)
    names = given.names or list(BENCHES)
    if unknown := [name for name in names if name not in BENCHES]:
        parser.error(f"there is no bench {', '.join(unknown)}; there are {', '.join(BENCHES)}")
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, _interrupt)
    found: list[Found] = []
    interrupted = False
    # squall avoids CPU idle states in its own runs, so they must be avoided for the floor, too.
    with CpuIdleInhibitor() as awake, tempfile.TemporaryDirectory(prefix="squall-bench-") as folder:
        processors = awake.words
        _say(f"processors: {processors}")
        lab = Lab(folder=Path(folder), quick=given.quick, say=_say, ends_s=time.monotonic() + ALLOWED_S)
        try:
            _run_all(lab, names, found)
        except KeyboardInterrupt:
            interrupted = True
            _say("interrupted: everything that was started is stopped")
    rows = [row for each in found for row in each.part.rows]
    if rows:
        print(f"\n{table_text(rows)}\n")
    if interrupted:
        return INTERRUPTED
    if given.quick or given.names:
        _say(f"{RESULTS.name} is left as it is: it takes a whole and full bench")
    else:
        RESULTS.parent.mkdir(parents=True, exist_ok=True)
        RESULTS.write_text(_document(found, datetime.now(UTC), processors), encoding="utf-8")
        _say(f"written to {RESULTS.relative_to(RESULTS.parents[2])}")
    return 0


def _run_all(lab: Lab, names: Sequence[str], found: list[Found]) -> None:
    for name in names:
        bench = BENCHES[name]
        left_s = lab.ends_s - time.monotonic()
        _say(f"== {name}")
        others, bench_begun_s = machine.OthersMeter(), time.monotonic()
        if bench.takes_s > left_s:
            part = _not_run(
                name, f"{left_s:.0f} s of {ALLOWED_S} s are left, and it takes {bench.takes_s:.0f} s"
            )
        else:
            part = _part_of(lab, name, bench)
        found.append(Found(name, part, others.share(), time.monotonic() - bench_begun_s))
        _say(f"   {found[-1].took_s:.0f} s; other programs used {found[-1].others_share:.0%} of the cores")


def _part_of(lab: Lab, name: str, bench: Bench) -> Part:
    try:
        return bench.run(lab)
    except (CouldNotRun, SquallError, OSError) as reason:
        return _not_run(name, str(reason))


def _not_run(name: str, reason: str) -> Part:
    _say(f"{name}: not run: {reason}")
    return Part(rows=[Row(what=name, verdict=f"not run: {reason}")])


def _document(found: Sequence[Found], now: datetime, processors: str) -> str:
    """`docs/results/bench.md`."""
    rows = [row for each in found for row in each.part.rows]
    took_s = sum(each.took_s for each in found)
    busiest = max(each.others_share for each in found)
    lines = [
        "# Benchmarks",
        "",
        f"Written by `make bench` on {now:%Y-%m-%d %H:%M} UTC, in {took_s / 60:.0f} minutes. Other programs used "
        f"at most {busiest:.0%} of the cores during any bench. Results differ between machines, and on a busy one; the "
        "ratios to the floor differ the least.",
        "",
        *(f"- {fact}" for fact in machine.facts()),
        f"- CPUs: {processors}",
        "",
        "The *floor* is a bare C epoll client that sends on the same schedule and checks nothing "
        "(`benchmarks/floor/client.c`); both use the same C echo server. Values with a spread are medians; their "
        "ratio is the median of interleaved pairs. Unless stated otherwise: 128 bytes, binary, `ws://`, pacing "
        "window 1 ms. KB and MB are powers of ten.",
        "",
        table_markdown(rows),
    ]
    for each in found:
        lines += [
            "",
            f"## {each.name}",
            "",
            f"{each.took_s:.0f} s; other programs used {each.others_share:.0%} before.",
        ]
        for note in each.part.notes:
            lines += ["", note]
        if each.part.commands:
            lines += ["", "```", *dict.fromkeys(each.part.commands), "```"]
    return "\n".join(lines) + "\n"


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks", description="Measure the speed, memory and capacity of squall."
    )
    parser.add_argument("names", nargs="*", metavar="name", help=f"only these: {', '.join(BENCHES)}")
    parser.add_argument("--quick", action="store_true", help="shorter and fewer runs, not to be quoted")
    return parser


def _say(line: str) -> None:
    print(line, flush=True)


def _interrupt(_number: int, _frame: object) -> None:
    raise KeyboardInterrupt


if __name__ == "__main__":
    sys.exit(main())
