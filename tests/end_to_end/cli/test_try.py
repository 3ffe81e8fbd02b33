"""`squall new` and `squall try`, and with them the tutorial and the examples for its service."""

from __future__ import annotations

import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from end_to_end.cli.calling import TIMEOUT_S, Squall, started
from integration.protocols.results import ROOT, example

pytestmark = pytest.mark.slow

TUTORIAL = "tutorial/test-your-service.md"


@pytest.fixture(scope="module")
def chat() -> Iterator[str]:
    command = [sys.executable, ROOT / "examples" / "chat-service" / "server.py", "0"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process.stderr.readline().strip()
        finally:
            process.terminate()


@pytest.mark.parametrize("file", ["chat.py", "chat.yaml"])
def test_a_new_file_works_as_it_is(squall: Squall, service_url: str, tmp_path: Path, file: str) -> None:
    assert squall("new", file, cwd=tmp_path).returncode == 0
    done = squall(
        "try", file, "-t", service_url, "-d", "3s", cwd=tmp_path, variables={"TMPDIR": str(tmp_path)}
    )
    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    says = int(re.findall(r"^say +(\d+) +0 +0 +0", done.stdout, re.MULTILINE)[0])
    assert says == done.stdout.count('> {"op":"say"') == done.stdout.count('< {"op":"say"')
    assert [each.name for each in tmp_path.iterdir()] == [file]


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("tutorial.py", example(TUTORIAL)),
        ("migrate.py", example("how-to/migrate.md")),
        ("migrate.yaml", example("how-to/migrate.md", "yaml")),
        ("steps.yaml", example("how-to/write-steps.md", "yaml") + "faults: [{kind: drop, probability: 1}]"),
    ],
    ids=lambda each: each[:12],
)
def test_the_examples_work_and_no_fault_is_injected(
    squall: Squall, chat: str, tmp_path: Path, file: str, text: str
) -> None:
    (tmp_path / file).write_text(text)
    shutil.copy(ROOT / "examples" / "chat-users.csv", tmp_path)
    done = squall("try", file, "-t", chat, "-d", "2s", cwd=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    assert '"token":"***"' in done.stdout
    assert '"status": "ok"' in done.stdout


@pytest.mark.parametrize(
    ("room", "code", "line"),
    [
        ('"lobby"', 99, "! chat.py:10: wrong reply to say"),
        ('welcome["x"]', 107, "! chat.py:9: KeyError: 'x'"),
    ],
)
def test_what_fails_is_shown_with_its_line(
    squall: Squall, chat: str, tmp_path: Path, room: str, code: int, line: str
) -> None:
    (tmp_path / "chat.py").write_text(example(TUTORIAL).replace('welcome["room"]', room))
    done = squall("try", "chat.py", "-t", chat, "-d", "2s", cwd=tmp_path)
    assert (done.returncode, line in done.stdout, "OK" in done.stdout) == (code, True, False), done.stdout


def test_messages_are_shown_at_once_and_ctrl_c_shows_the_figures(chat: str, tmp_path: Path) -> None:
    (tmp_path / "chat.py").write_text(example(TUTORIAL))
    with started("try", "chat.py", "-t", chat, "-d", "50s", cwd=tmp_path) as process:
        next(line for line in process.stdout if "welcome" in line)
        process.send_signal(signal.SIGINT)
        out, _ = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 105
    assert re.search(r"^login +1 ", out, re.MULTILINE)


def test_a_blocking_call_and_a_try_without_figures_get_warnings(
    squall: Squall, chat: str, tmp_path: Path
) -> None:
    script = "import squall, time\nclass Chat(squall.User):\n    async def run(self): time.sleep(0.5)\n"
    (tmp_path / "chat.py").write_text(script)
    out = squall("try", "chat.py", "-t", chat, "-d", "1s", cwd=tmp_path).stdout
    assert "WARNING: chat.py:3: time.sleep() blocked the event loop" in out
    assert "WARNING: nothing was measured" in out
