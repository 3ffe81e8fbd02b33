"""Clusters of a test's own: their folder is removed, and what they started can be found."""

from __future__ import annotations

import tempfile
import uuid
from collections.abc import Callable, Iterator
from contextlib import suppress

import psutil
import pytest

from squall.cluster.bundled.nginx import find_nginx
from squall.errors import EnvironmentFailure

_MARK = "TEST_CLUSTER_MARK"
END_MAX_S = 10.0


def marked(mark: str) -> list[psutil.Process]:
    """The processes that inherited a mark in their environment."""
    found = []
    for process in psutil.process_iter():
        with suppress(psutil.Error, OSError):
            if process.environ().get(_MARK) == mark and process.status() != psutil.STATUS_ZOMBIE:
                found.append(process)
    return found


@pytest.fixture
def left_over(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[], list[psutil.Process]]]:
    """What clusters of this test have left, after a time to end. Nothing may be left after the test."""
    try:
        find_nginx()
    except EnvironmentFailure as missing:
        pytest.skip(missing.message)
    mark = uuid.uuid4().hex

    def wait() -> list[psutil.Process]:
        psutil.wait_procs(marked(mark), timeout=END_MAX_S)
        return marked(mark)

    # Short: the path of a Unix socket has at most 107 characters.
    with tempfile.TemporaryDirectory(prefix="squall-") as folder:
        monkeypatch.setenv("XDG_RUNTIME_DIR", folder)
        monkeypatch.setenv(_MARK, mark)
        yield wait
        left = wait()
        for process in left:
            with suppress(psutil.NoSuchProcess):
                process.kill()
        assert left == []
