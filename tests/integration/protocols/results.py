"""What the tests read: the examples of the documentation, and the failures of a run."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

from squall.metrics.summary_document import Summary

ROOT = Path(__file__).parents[3]
Run = Callable[..., Summary]


def example(page: str, language: str = "python") -> str:
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs" / page).read_text(), re.DOTALL)[0]


def failures(summary: Summary) -> dict[str, int]:
    """How often each occurred, without its file and line."""
    problems = [each for each in summary.users.problems if each.kind == "failure"]
    return {re.sub(r"^\w+\.py:\d+: ", "", each.text): each.count for each in problems}
