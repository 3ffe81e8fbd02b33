"""What `squall new` and `squall try` refuse before they write or connect."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

SCRIPT = "import squall\nclass Chat(squall.User): pass\n"


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        ("new chat.py", 104, "exists already"),
        ("new chat.js", 104, "neither .py"),
        ("new json.py", 104, "would hide the module json"),
        ("new no/chat.py", 111, "cannot write no/chat.py"),
        ("try echo.yaml -t URL", 104, "needs a User class or the exchange steps"),
        ("try chat.py -t URL --population x", 104, "there are: main"),
        ("try chat.py -t URL -d soon", 104, "--duration"),
    ],
)
def test_bad_arguments(
    squall: Callable[..., Any], tmp_path: Path, arguments: str, code: int, words: str
) -> None:
    (tmp_path / "chat.py").write_text(SCRIPT)
    (tmp_path / "echo.yaml").write_text("exchange: echo")
    called = squall(*arguments.replace("URL", "ws://127.0.0.1:1/").split())
    assert (called.code, words in called.err) == (code, True), called.err
    assert (tmp_path / "chat.py").read_text() == SCRIPT
