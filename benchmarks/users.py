"""The cost of users written in Python, beside the compiled echo and beside Locust on the same work.

The work: log in, then once a second a timed action that sends JSON with a new ID, waits for the reply with that ID, and
reads a field of it. The bundled service echoes, on the same cores.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks.lab import Lab
from benchmarks.parties import bundled_service
from benchmarks.rows import Part, Row, judged, span
from benchmarks.squall_runs import Load, SquallRun, run_squall
from benchmarks.tools import locust_command, tool_row

USERS: Final = 5_000
FEW: Final = 10
RATIO_MAX, LAG_MAX_MS, KB_MAX = 4.0, 5.0, 40.0
SCRIPT: Final = Path(__file__).with_name("chat_user.py")
LOCUST_FILE: Final = """
import itertools
import json
import time

from locust import User, constant_pacing, task
from websocket import create_connection

IDS = itertools.count()


class Chat(User):
    wait_time = constant_pacing(1)

    def on_start(self):
        self.connection = create_connection({url!r}, skip_utf8_validation=True)
        self.connection.send(json.dumps(dict(op="login", room="lobby")))
        self.room = json.loads(self.connection.recv())["room"]

    @task
    def say(self):
        sent_at, id = time.perf_counter(), f"0a1b2c3d-{{next(IDS)}}"
        self.connection.send(json.dumps(dict(op="say", id=id, room=self.room, status="ok", text="x" * 50)))
        while (reply := json.loads(self.connection.recv()))["id"] != id:
            pass
        self.environment.events.request.fire(
            request_type="WebSocket", name="say", response_time=(time.perf_counter() - sent_at) * 1000,
            response_length=0, exception=None, context={{}},
        )
        if reply["status"] == "busy":
            time.sleep(5)
"""


def beside_echo_and_locust(lab: Lab) -> Part:
    """CPU per action, squall's own lag, and memory per user."""
    echo = Load(connections=USERS, rate_hz=1, hold_s=lab.seconds(10, 5), workers=1)
    users = replace(echo, script=SCRIPT)
    pairs = [(_run(lab, users), _run(lab, echo)) for _ in range(lab.pairs)]
    runs, few = [run for run, _ in pairs], _run(lab, replace(users, connections=FEW, hold_s=4))
    ratios = [ours.worker_cpu_us / theirs.worker_cpu_us for ours, theirs in pairs]
    lags_ms = [(run.messages.pacer_lag.quantile_ns(0.99) or 0) / 1e6 for run in runs]
    failures = [run.failure for run in runs if run.failure]
    resident_bytes = max(run.resident_bytes for run in runs)
    each_kb = (resident_bytes - few.resident_bytes) / (USERS - FEW) / 1e3
    work = f"{USERS:,} users × 1 action/s"
    rows = [
        Row(
            what=f"CPU per action over compiled echo, {work}",
            measured=f"{median(run.worker_cpu_us for run in runs):.1f} µs over "
            f"{median(run.worker_cpu_us for _, run in pairs):.1f} µs",
            ratio=f"{median(ratios):.2f}",
            spread=span(ratios),
            bound=f"≤ {RATIO_MAX:g}",
            verdict=judged(median(ratios), RATIO_MAX),
        ),
        Row(
            what=f"p99 of squall's own lag, {work}",
            measured=f"{median(lags_ms):.2f} ms, {len(runs) - len(failures)} of {len(runs)} runs valid",
            spread=span(lags_ms),
            bound=f"≤ {LAG_MAX_MS:g} ms",
            verdict=f"not met: {failures[0]}" if failures else judged(median(lags_ms), LAG_MAX_MS),
        ),
        Row(
            what="resident memory per user",
            measured=f"{each_kb:.1f} KB, {resident_bytes / 1e6:.0f} MB in all",
            bound=f"≤ {KB_MAX:g} KB",
            verdict=judged(each_kb, KB_MAX),
        ),
        tool_row(
            lab,
            f"CPU per action, {work}, Locust",
            lambda _, service: locust_command(lab, service, LOCUST_FILE, USERS),
            USERS,
        ),
    ]
    note = (
        "Each user logs in. Once a second it sends JSON with a new ID in a timed action, waits for the reply with that "
        "ID, and reads a field of it. The bundled service echoes on the same cores. The CPU is that of squall's one "
        "worker, and of Locust's one process (gevent and websocket-client)."
    )
    return Part(rows=rows, notes=[note], commands=[users.command(), echo.command()])


def _run(lab: Lab, load: Load) -> SquallRun:
    with bundled_service() as service:
        run = run_squall(lab, load, service.url)
    lag_ms = (run.messages.pacer_lag.quantile_ns(0.99) or 0) / 1e6
    what = "users" if load.script else "echo connections"
    lab.say(f"{load.connections:,} {what}: {run.worker_cpu_us:.1f} µs, p99 of lag {lag_ms:.2f} ms")
    return run
