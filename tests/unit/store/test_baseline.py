"""The baseline file."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from compared_runs import a_run
from squall.errors import StoreError
from squall.store.baseline import add_to_baseline, read_baseline


def test_the_latest_twenty_runs_are_kept(tmp_path: Path) -> None:
    for at in range(22):
        add_to_baseline(tmp_path / "main.json", a_run(at, folder="/builds/1"))
    assert read_baseline(tmp_path / "main.json") == [a_run(at) for at in range(2, 22)]


def test_parallel_jobs_lose_no_run(tmp_path: Path) -> None:
    with ThreadPoolExecutor(8) as pool:
        counts = pool.map(lambda at: add_to_baseline(tmp_path / "main.json", a_run(at)), range(16))
    assert sorted(counts) == list(range(1, 17))


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_it_survives_an_editor(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "main.json"
    add_to_baseline(file, a_run(0))
    file.write_text(file.read_text(), encoding=encoding, newline="\r\n")
    assert read_baseline(file) == [a_run(0)]


@pytest.mark.parametrize(
    "content",
    [
        b'{"target": "ws://127.0.0.1:1/"}',
        b"<html>404</html>",
        b"PK\x03\x04\xff",
        b'{"squall_baseline": 1, "runs": [{"run',
        b'{"squall_baseline": 2, "runs": []}',
        b'{"squall_baseline": 1, "runs": [{"run_id": "a", "figures": {"throughput": -1}}]}',
    ],
)
def test_another_file_is_refused_and_not_overwritten(tmp_path: Path, content: bytes) -> None:
    file = tmp_path / "main.json"
    file.write_bytes(content)
    with pytest.raises(StoreError, match=r"main\.json"):
        add_to_baseline(file, a_run(0))
    assert file.read_bytes() == content
