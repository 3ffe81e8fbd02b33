"""Comparisons, baselines and the history, with real runs against the bundled service."""

from __future__ import annotations

import asyncio
import json
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from squall.fleet.inline import InlineFleet
from squall.series.compare import ComparisonResult, execute_comparison
from squall.testing import serve

pytestmark = pytest.mark.slow

RAMP = {"kind": "linear", "duration": 0.1}
LOAD: dict[str, Any] = {
    "load": {"connections": 3, "ramp_up": RAMP, "hold": 1, "ramp_down": RAMP},
    "traffic": {"rate": 20},
}
FLAGS = ("-c", "3", "--rate", "20", "-d", "1s", "--ramp-up", "0.1s", "--ramp-down", "0.1s")
SQUALL = (sys.executable, "-m", "squall")


def squall(cwd: Path, *arguments: str | Path) -> tuple[int, str]:
    done = subprocess.run(
        [*SQUALL, *arguments], cwd=cwd, capture_output=True, text=True, timeout=100, check=False
    )
    return done.returncode, " ".join((done.stderr + done.stdout).split())


def compared(new: str, old: str, out: Path, **more: Any) -> ComparisonResult:
    return asyncio.run(execute_comparison(new, old, settle=0, out=out, fleet=InlineFleet, **LOAD, **more))


def test_a_slower_service_is_found_in_turns_and_again_from_the_folders(tmp_path: Path) -> None:
    out = tmp_path / "out"
    with serve() as old, serve(bugs=["delay:1:0.3"]) as new:
        result = compared(new.url, f"{old.url}?token=hunter2", out)
    assert [turn.side for turn in result.turns] == ["old", "new", "new", "old"] * 3
    assert (result.exit_code, result.comparison.changes[0].result) == (99, "worse")
    page = (out / "compare-report.html").read_text()
    assert all(f'data-series="{side}-p95"' in page for side in ("old", "new"))
    assert [file for file in out.rglob("*.*") if b"hunter2" in file.read_bytes()] == []

    # One run is as after kill -9, another has lost its summary.
    for name in ("01-old", "02-new"):
        (out / name / "summary.json").unlink()
    log = out / "01-old/record.log"
    log.write_bytes(log.read_bytes()[:-20])
    code, said = squall(tmp_path, "compare", *out.glob("*-new"), "--against", *out.glob("*-old"))
    assert code == 99
    assert (said.count("left out"), said.count("it was killed")) == (1, 1)
    assert "has both sides" in squall(tmp_path, "compare", out, "--against", out / "04-old")[1]


def test_a_baseline_is_saved_compared_and_listed(tmp_path: Path) -> None:
    with serve() as service:
        (tmp_path / "chat.yaml").write_text(f"target: {service.url}?token=hunter2\n")
        for count in ("1 run", "2 runs"):
            code, said = squall(tmp_path, "run", "chat.yaml", *FLAGS, "--save-baseline", "ci/main.json")
            assert (code, f"main.json has {count}" in said) == (0, True)
        assert "hunter2" not in (tmp_path / "ci/main.json").read_text()
        code, said = squall(tmp_path, "compare", "--baseline", "ci/main.json")
        assert code == 112
        assert "too few runs (1 old, 1 new)" in said
        assert "--against OLD_URL --scenario chat.yaml -c 3" in said
        runs = json.loads(squall(tmp_path, "history", "chat.yaml", "--json")[1])
        assert [run["figures"]["throughput"] for run in runs] == pytest.approx([60, 60], rel=0.3)
        assert runs[0]["generator"]["CPU"]
        shutil.rmtree(tmp_path / "runs")
        other = ("--scenario", "chat.yaml", "--runs", "1", "--payload", "200", *FLAGS)
        code, said = squall(tmp_path, "compare", service.url, "--baseline", "ci/main.json", *other)
    assert code == 112
    assert "will be unknown: populations[0].traffic.payload[0].size was 128, is 200" in said
    assert "UNKNOWN: the runs are not comparable" in said


def test_a_service_that_is_down_ends_the_comparison_and_is_no_baseline(tmp_path: Path) -> None:
    with serve() as old, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"ws://127.0.0.1:{closed.getsockname()[1]}/"
        result = compared(url, old.url, tmp_path / "out")
        code, said = squall(tmp_path, "echo", url, *FLAGS, "--save-baseline", "main.json")
    assert (result.exit_code, result.verdict) == (112, "UNKNOWN: the new service was not reachable in run 2.")
    assert (code, "not added to the baseline" in said) == (99, True)
    assert not (tmp_path / "main.json").exists()


def test_a_service_that_never_answers_has_no_figures(tmp_path: Path) -> None:
    with serve() as old, serve(bugs=["lose:1"]) as new:
        result = compared(new.url, old.url, tmp_path, runs=1, delivery={"drain_timeout": 1})
    assert result.verdict == "UNKNOWN: no new run can be used: no message was delivered."


USER = """
from squall import User

class Chat(User):
    async def run(self):
        async for _ in self.every("400ms"):
            async with self.timed("say"):
                await self.ask({"op": "say"}, op="say")
"""


def test_the_actions_of_users_are_compared(tmp_path: Path) -> None:
    (tmp_path / "chat.py").write_text(USER)
    with serve() as old, serve(bugs=["delay:1:0.3"]) as new:
        found = compared(new.url, old.url, tmp_path / "out", runs=1, scenario=tmp_path / "chat.py").comparison
    (action,) = (each for each in found.changes if each.metric == "action_p50")
    assert "push_rate" not in found.new[0].figures
    assert action.old < 290 < action.new
    assert found.new[0].scenario["populations[0].exchange.script"].startswith("chat.py")


def test_ctrl_c_shows_what_is_known(tmp_path: Path) -> None:
    with serve() as service:
        command = [*SQUALL, "compare", service.url, "--against", service.url, *FLAGS, "--junit", "junit.xml"]
        with subprocess.Popen(
            command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as process:
            try:
                next(line for line in process.stderr if line.startswith("compare-new: passed"))
                process.send_signal(signal.SIGINT)
                said = process.communicate(timeout=60)[0]
            finally:
                process.kill()
    assert process.returncode == 105
    assert "response p50" in said
    assert "UNKNOWN: the comparison was stopped at run" in said
    assert '<error message="the comparison was stopped' in (tmp_path / "junit.xml").read_text()
