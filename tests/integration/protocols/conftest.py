"""Short runs of users in this process."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from squall.fleet.inline import InlineFleet
from squall.metrics.summary_document import Summary
from squall.runner.run import run_scenario
from squall.scenario.loader import Override, load_scenario


@pytest.fixture
def run(tmp_path: Path) -> Callable[..., Summary]:
    """Runs the text of a script or a scenario against a URL."""

    def run(text: str, url: str, *, users: int = 1, hold: float = 2) -> Summary:
        file = tmp_path / ("chat.py" if "class " in text else "chat.yaml")
        file.write_text(text)
        at_once = {"kind": "constant", "duration": 0}
        settings: dict[str, Any] = {
            "target.url": url,
            "load": {"connections": users, "ramp_up": at_once, "hold": hold, "ramp_down": at_once},
            "delivery.drain_timeout": 0.5,
            "engine.workers": 1,
            "outputs": {"out": str(tmp_path / "run"), "html": False},
        }
        loaded = load_scenario(
            file, overrides={key: Override(each, "test") for key, each in settings.items()}
        )
        result = asyncio.run(run_scenario(loaded.scenario, fleet=InlineFleet()))
        assert result.error is None
        print(result.summary.users.problems)
        return result.summary

    return run
