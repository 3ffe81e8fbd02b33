"""Which settings and machines count as alike."""

from __future__ import annotations

from typing import Any

from squall.metrics.key_figures import figures_of, load_settings
from squall.record.run import RunHeader
from squall.scenario.codec import redacted
from squall.scenario.loader import load_scenario


def settings(**given: Any) -> dict[str, str]:
    return load_settings(redacted(load_scenario({"target": "ws://127.0.0.1:1/"} | given).scenario))


def test_only_settings_of_the_load_count() -> None:
    assert settings() == settings(
        name="other", seed=9, outputs={"out": "x"}, thresholds={"ws_response_time": "p(95)<9"}
    )
    assert settings(traffic={"rate": 7}).items() - settings().items() == {
        ("populations[0].traffic.rate", "7")
    }


def test_a_data_file_counts_by_its_name() -> None:
    assert load_settings({"data": {"file": "/builds/17/users.csv"}}) == {"data.file": "users.csv"}


def test_a_machine_counts_without_patch_levels_and_free_memory() -> None:
    environment = {
        "system": "Linux 6.8.0-41-azure x86_64",
        "python": "3.11.7",
        "cpu": "EPYC",
        "cores": 4,
        "memory_available_bytes": 1,
    }
    header = RunHeader(
        format_version=1,
        run_id="a",
        name="a",
        squall_version="0.1.0",
        started_wall_ns=1,
        seed=1,
        run_number=1,
        scenario={},
        populations=[],
        types=[],
        plan=[],
        environment=environment,
    )
    assert list(figures_of(header, None).generator.values()) == [
        "0.1.0",
        "EPYC",
        "4",
        "Linux 6.8 x86_64",
        "3.11",
    ]
