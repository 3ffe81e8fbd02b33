"""The CPU of other load generators for the same work: k6 and tcpkali if they are installed, and Locust.

They do not check the replies, so the result is CPU per echoed message, not per verified round trip. All are measured in
the same way, from outside: the bundled service counts the echoes, and the CPU is that of the tool's process in the same
seconds, once all its connections are open. Then the tool is stopped.

`BENCH_LOCUST` is the path of Locust's command, with websocket-client installed beside it. Without it, Locust is
installed once from PyPI, into its own environment in the system's temporary folder.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

import psutil

from benchmarks.cost import MANY
from benchmarks.lab import Lab
from benchmarks.parties import Service, bundled_service, runs_on
from benchmarks.rows import CouldNotRun, Part, Row

LOCUST_USERS: Final = 1000
CONNECT_MAX_S: Final = 60.0
SETTLE_S: Final = 2.0
RUN_S: Final = 120
"""The configured duration of the tools; they are stopped earlier."""
STOP_MAX_S: Final = 10.0
K6_SCRIPT: Final = """
import ws from 'k6/ws';
import {{ Counter, Trend }} from 'k6/metrics';

export const options = {{ vus: {connections}, duration: '{seconds}s', noConnectionReuse: false }};
const back = new Counter('back');
const took = new Trend('took', true);
const message = new Uint8Array({payload}).buffer;

export default function () {{
  ws.connect('{url}', {{}}, function (socket) {{
    let sentAt = 0;
    socket.on('open', () => socket.setInterval(() => {{
      sentAt = Date.now();
      socket.sendBinary(message);
    }}, 1000));
    socket.on('binaryMessage', () => {{
      back.add(1);
      took.add(Date.now() - sentAt);
    }});
  }});
}}
"""

LOCUST_FILE: Final = """
import time

from locust import User, constant_pacing, task
from websocket import create_connection


class Client(User):
    wait_time = constant_pacing(1)

    def on_start(self):
        self.connection = create_connection({url!r})

    @task
    def echo(self):
        sent_at = time.perf_counter()
        self.connection.send_binary(bytes({payload}))
        back = self.connection.recv()
        self.environment.events.request.fire(
            request_type="WebSocket", name="echo", response_time=(time.perf_counter() - sent_at) * 1000,
            response_length=len(back), exception=None, context={{}},
        )
"""
LOCUST_HOME: Final = Path(tempfile.gettempdir()) / "squall-bench-locust"
INSTALL_MAX_S: Final = 180


def others(lab: Lab) -> Part:
    """A row for each tool, measured or not."""
    tools = (("k6", _k6, MANY), ("Locust", locust_command, LOCUST_USERS), ("tcpkali", _tcpkali, MANY))
    rows = [
        tool_row(
            lab,
            f"CPU per echoed message, {connections:,} connections × 1 msg/s, {name}",
            command,
            connections,
        )
        for name, command, connections in tools
    ]
    return Part(
        rows=rows,
        notes=[
            "CPU of the whole tool per echoed message, with one message of 128 bytes per second and connection, "
            "against the bundled service, while all connections were open. The other tools do not check the "
            "replies: k6 and Locust count messages and measure round trips, tcpkali only sends. Locust has fewer "
            "connections, because its single process cannot handle 10,000."
        ],
    )


def tool_row(lab: Lab, what: str, command: Callable[[Lab, Service], list[str]], connections: int) -> Row:
    """The CPU and memory of a tool, once it has all its connections."""
    try:
        with bundled_service() as service, _running(lab, command(lab, service)) as tool:
            _wait_for_all(service, tool, connections)
            cpu_us, echoed_hz, resident_bytes = _measure(service, tool, lab.seconds(10, 4))
    except CouldNotRun as reason:
        return Row(what=what, verdict=f"not run: {reason}")
    row = Row(
        what=what,
        measured=f"{cpu_us:.0f} µs at {echoed_hz:,.0f} msg/s, {resident_bytes / 1e6:,.0f} MB",
        verdict="no bound",
    )
    lab.say(f"{row.what}: {row.measured}")
    return row


def _installed(name: str) -> str:
    """The path of a command.

    Raises:
        CouldNotRun: there is none.
    """
    found = shutil.which(name)
    if found is None:
        raise CouldNotRun(f"{name} is not installed")
    return found


def _k6(lab: Lab, service: Service) -> list[str]:
    script = lab.fresh("k6.js")
    script.write_text(K6_SCRIPT.format(connections=MANY, seconds=RUN_S, payload=128, url=service.url))
    return [_installed("k6"), "run", "--quiet", "--no-usage-report", "--address", "", str(script)]


def locust_command(
    lab: Lab, service: Service, script: str = LOCUST_FILE, users: int = LOCUST_USERS
) -> list[str]:
    """The command that runs a locustfile."""
    command = _installed(os.environ["BENCH_LOCUST"]) if "BENCH_LOCUST" in os.environ else _own_locust(lab)
    file = lab.fresh("locustfile.py")
    file.write_text(script.format(url=service.url, payload=128))
    options = ["-f", str(file), "--headless", "--users", str(users), "--spawn-rate", "200"]
    return [command, *options, "--run-time", f"{RUN_S}s", "--only-summary"]


def _own_locust(lab: Lab) -> str:
    """The command of a Locust that is installed for this, now if it is not there yet."""
    command = LOCUST_HOME / "bin" / "locust"
    if not command.exists():
        lab.say(f"Locust is being installed into {LOCUST_HOME}")
        pip = [
            str(LOCUST_HOME / "bin" / "python"),
            "-m",
            "pip",
            "install",
            "-q",
            "locust",
            "websocket-client",
        ]
        try:
            subprocess.run([sys.executable, "-m", "venv", str(LOCUST_HOME)], check=True, capture_output=True)
            subprocess.run(pip, check=True, capture_output=True, timeout=INSTALL_MAX_S)
        except (subprocess.SubprocessError, OSError):
            raise CouldNotRun("Locust is not installed, and could not be") from None
    return str(command)


def _tcpkali(_lab: Lab, service: Service) -> list[str]:
    place = urlsplit(service.url).netloc
    options = ["--ws", "-c", str(MANY), "--connect-rate", "2000", "-r", "1", "-T", f"{RUN_S}s"]
    return [_installed("tcpkali"), *options, "-m", "x" * 128, place]


@contextmanager
def _running(lab: Lab, command: list[str]) -> Iterator[psutil.Popen]:
    printed: Path = lab.fresh("printed")
    with printed.open("wb") as file:
        tool = psutil.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT)
    try:
        yield tool
        if tool.poll() is not None:
            said = printed.read_text(errors="replace").strip()[-200:]
            raise CouldNotRun(f"it ended with {tool.returncode}: {said}")
    finally:
        if tool.poll() is None:
            tool.kill()
        tool.wait(STOP_MAX_S)


def _wait_for_all(service: Service, tool: psutil.Popen, wanted: int) -> None:
    """Until all connections are open, and a little more.

    Raises:
        CouldNotRun: that takes too long, or the tool ended.
    """
    until_s = time.monotonic() + CONNECT_MAX_S
    there = 0.0
    while there < wanted:
        if not runs_on(tool, 0.5):
            raise CouldNotRun(f"it ended with {tool.returncode} before its connections were open")
        if time.monotonic() > until_s:
            raise CouldNotRun(f"it opened {there:,.0f} of {wanted:,} connections in {CONNECT_MAX_S:.0f} s")
        there = service.counters()["connections"]
    runs_on(tool, SETTLE_S)


def _measure(service: Service, tool: psutil.Popen, seconds: float) -> tuple[float, float, int]:
    """CPU per echoed message in µs, echoes a second, resident bytes."""
    begun_s, before, echoed = time.monotonic(), tool.cpu_times(), service.counters()["messages_sent_total"]
    if not runs_on(tool, seconds):
        raise CouldNotRun(f"it ended with {tool.returncode} while it was measured")
    after, echoes = tool.cpu_times(), service.counters()["messages_sent_total"] - echoed
    took_s = time.monotonic() - begun_s
    if not echoes:
        raise CouldNotRun("no message was echoed")
    spent_s = after.user + after.system - before.user - before.system
    return spent_s * 1e6 / echoes, echoes / took_s, tool.memory_info().rss
