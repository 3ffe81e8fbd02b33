"""When a node went down, from its checks and the command that broke it; times in milliseconds."""

from __future__ import annotations

import pytest

from squall.runner.node_faults import CheckResult, down_since


@pytest.mark.parametrize(
    ("failed", "done", "expected"),
    [
        pytest.param(
            CheckResult(13, 1080), 1060, 1060, id="a slow check began with the order, the command ended first"
        ),
        pytest.param(
            CheckResult(13, 400), 9000, 400, id="a node that drains is down before its command ends"
        ),
        pytest.param(CheckResult(300, 5300, 200), 250, 250, id="a frozen node does not answer its check"),
        pytest.param(CheckResult(700, 5700, 600), 100, 700, id="the command returns before it takes effect"),
    ],
)
def test_the_nearest_bound_counts(failed: CheckResult, done: int, expected: int) -> None:
    assert down_since(failed, done) == expected
