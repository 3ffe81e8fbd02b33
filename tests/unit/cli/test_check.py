"""`squall check` on files as people bring them."""

from __future__ import annotations

import gzip
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

PAGE = Path(__file__).parents[3] / "docs" / "how-to" / "check-a-history.md"
STALE, SHOWN = re.findall(r"```text\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)
CLEAN = STALE.replace('"start_ns": 50', '"start_ns": 35')
PARTITION = '{"op": "partition", "sides": [["a"], ["b", "c"]], "start_ns": %d}\n'


@pytest.mark.parametrize(
    "content",
    [
        STALE.encode(),
        STALE.replace("\n", "\r\n\r\n").encode("utf-8-sig"),
        STALE.encode("utf-16"),
        gzip.compress(STALE.encode()),
    ],
    ids=["plain", "windows", "utf-16", "gzip"],
)
def test_it_prints_what_the_manual_shows(squall: Callable[..., Any], tmp_path: Path, content: bytes) -> None:
    (tmp_path / "history.jsonl").write_bytes(content)
    called = squall("check", "history.jsonl")
    assert (called.code, called.out) == (99, SHOWN)


@pytest.mark.parametrize(
    ("content", "code", "said"),
    [
        (CLEAN, 0, "passed   linearizable"),
        (CLEAN + '{"client": 1, "o', 0, "the last line (5) is not complete"),
        (CLEAN + PARTITION % 25, 99, "partition: a | b, c"),
        (CLEAN + PARTITION % 45, 112, "no write was attempted without a quorum"),
        (CLEAN.replace("milk", "tea"), 112, "--budget is spent"),
        ("", 112, "no fresh read"),
        ("client,op\n", 104, "h.jsonl, line 1"),
        (None, 111, "cannot read h.jsonl"),
    ],
)
def test_exit_codes(
    squall: Callable[..., Any], tmp_path: Path, content: str | None, code: int, said: str
) -> None:
    if content is not None:
        (tmp_path / "h.jsonl").write_text(content)
    called = squall("check", "h.jsonl", "--budget", "1")
    assert called.code == code
    assert said in " ".join(called.out.split()) + called.out + called.err


def test_each_history_of_a_folder_is_checked(squall: Callable[..., Any], tmp_path: Path) -> None:
    assert "has no history.jsonl" in squall("check", ".").err
    for name, content in (("1", STALE.replace('"tea"', '["tea"]')), ("2", CLEAN)):
        (tmp_path / name).mkdir()
        (tmp_path / name / "history.jsonl").write_text(content)
    called = squall("check", ".", "--json")
    assert called.code == 99
    assert [[read["value"] for read in each["stale_reads"]] for each in json.loads(called.out)] == [
        [["tea"]],
        [],
    ]
