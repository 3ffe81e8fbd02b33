"""`squall capacity` as its users call it: a service with a cap, one that dies, and Ctrl-C."""

from __future__ import annotations

import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import msgspec

from end_to_end.cli.calling import Squall, started
from oracle.launch import lying_server
from squall.series.capacity import CapacityResult

QUICK = ("--hold", "2s", "--rate", "0.1/s", "--progress", "none", "--no-csv", "--out", "series")


def result(folder: Path) -> CapacityResult:
    return msgspec.json.decode((folder / "series" / "capacity.json").read_bytes(), type=CapacityResult)


@contextmanager
def after_the_first_level(url: str, folder: Path, *flags: str) -> Iterator[subprocess.Popen[str]]:
    """A search, once its first level has held; it runs to its end after the block."""
    with started("capacity", url, *QUICK, *flags, cwd=folder) as process:
        try:
            assert any(line.endswith(": passed\n") for line in process.stderr or ())
            yield process
            process.wait(100)
        finally:
            process.kill()


def test_a_cap_of_48_is_a_capacity_of_48(squall: Squall, tmp_path: Path) -> None:
    with lying_server(tmp_path / "log", "--connections-max", "48") as server:
        flags = (
            "--from",
            "25",
            "--settle",
            "0s",
            "--watch-pid",
            str(server.pid),
            "--watch-interval",
            "500ms",
        )
        with after_the_first_level(server.url, tmp_path, *flags) as process:
            pass
    found = result(tmp_path)
    assert found.verdict == "PASSED: holds 48 connections, breaks at 50: only 48 of 50 connections were held."
    assert (process.returncode, found.confirmed, found.recommended_max) == (0, True, 38)
    shown = squall("show", "series", cwd=tmp_path).stdout
    assert "held at 48  broke at 50" in shown
    assert "descriptors, peak" in shown


def test_a_service_that_dies_ends_the_search_with_what_is_known(tmp_path: Path) -> None:
    with (
        lying_server(tmp_path / "log") as server,
        after_the_first_level(server.url, tmp_path, "--from", "10", "--settle", "1s") as process,
    ):
        server.stop()
    found = result(tmp_path)
    assert (process.returncode, found.ending, found.capacity, found.recommended_max) == (99, "down", 10, None)


def test_ctrl_c_says_what_is_known_so_far(service_url: str, tmp_path: Path) -> None:
    with after_the_first_level(service_url, tmp_path, "--from", "10", "--settle", "1m") as process:
        process.send_signal(signal.SIGINT)
        printed, _ = process.communicate(timeout=60)
    assert process.returncode == 105
    assert "the search did not finish. So far: holds at least 10 connections." in printed
