"""Files with user classes: which class runs, and what a faulty file is told."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import pytest

from squall.errors import SquallError
from squall.runner.plan import check_functions
from squall.scenario.loader import Override, load_scenario

HEAD = "from squall import User\n"
CHAT = HEAD + "class Chat(User):\n    async def run(self): ...\n"
TWO = CHAT + "class Admin(User):\n    async def run(self): ...\n"


@pytest.fixture(autouse=True)
def _own_path(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "path", list(sys.path))


def scripts(folder: Path, code: str, suffix: str = "") -> list[str]:
    (folder / "chat.py").write_bytes(code.encode())
    target = {"target.url": Override("ws://127.0.0.1:1/", "the test")}
    scenario = load_scenario(f"{folder}/chat.py{suffix}", overrides=target).scenario
    check_functions(scenario)
    return [getattr(each.exchange, "script", "").removeprefix(f"{folder}/") for each in scenario.populations]


@pytest.mark.parametrize(
    ("code", "suffix", "found"),
    [
        (CHAT, "", ["chat.py:Chat"]),
        ("\ufeff" + CHAT.replace("\n", "\r\n"), "", ["chat.py:Chat"]),
        (CHAT + "class Quick(Chat): ...", "", ["chat.py:Quick"]),
        (TWO, ":Admin", ["chat.py:Admin"]),
        (TWO + "scenario = {'exchange': {'script': 'chat.py:Admin'}}", "", ["chat.py:Admin"]),
        (
            CHAT + "scenario = {'populations': [{}, {'name': 'b', 'exchange': 'idle'}]}",
            "",
            ["chat.py:Chat", ""],
        ),
        (HEAD + "scenario = {}", "", [""]),
    ],
)
def test_the_class_is_found(tmp_path: Path, code: str, suffix: str, found: list[str]) -> None:
    assert scripts(tmp_path, code, suffix) == found


def test_a_file_runs_once_for_a_plan(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    scripts(tmp_path, CHAT + "print('ran')")
    assert capsys.readouterr().out == "ran\n"


@pytest.mark.parametrize(
    ("code", "exit_code", "words"),
    [
        (HEAD + "class Chat(User)\n", 107, "chat.py:2: expected ':'"),
        (
            HEAD + "import not_installed",
            107,
            "chat.py:2: ModuleNotFoundError: No module named 'not_installed'",
        ),
        (HEAD, 104, "no subclass of squall.User"),
        (TWO, 104, "2 user classes: Chat, Admin"),
        (HEAD + "class Chat(User): ...", 107, "Chat has no `async def run(self)`"),
        (CHAT.replace("async ", ""), 107, "chat.py:3: Chat.run must be defined by `async def`"),
        (CHAT + "    async def on_message(self, m): ...", 107, "chat.py:4: Chat.on_message must be"),
        (CHAT + "    codec = 'json'", 107, "must be a codec object"),
        (CHAT + "scenario = {'exchange': {'script': 'chat.py:Caht'}}", 104, "called Caht"),
        (CHAT + "scenario = {'exchange': {'script': 'gone.py'}}", 104, "No such file"),
        (CHAT + "scenario = {'exchange': {'script': 'gone.away:Chat'}}", 104, "no module gone.away"),
        (CHAT + "scenario = {'traffic': {'payload': 200}}", 104, "the users decide"),
    ],
)
def test_a_faulty_file_is_refused(tmp_path: Path, code: str, exit_code: int, words: str) -> None:
    with pytest.raises(SquallError, match=re.escape(words)) as caught:
        scripts(tmp_path, code)
    assert caught.value.exit_code == exit_code
