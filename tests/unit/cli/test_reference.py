"""The page of the command line is current."""

from __future__ import annotations

import re
from pathlib import Path

from squall.cli.reference import reference_markdown, write
from squall.scenario.exchanges import EXCHANGES

PAGE = Path(__file__).parents[3] / "docs" / "reference" / "cli.md"


def test_the_page_is_current() -> None:
    assert PAGE.read_text(encoding="utf-8") == reference_markdown(), (
        "write it anew: python -m squall.cli.reference docs/reference"
    )


def test_it_is_written_as_a_file(tmp_path: Path) -> None:
    write(tmp_path)
    text = (tmp_path / "cli.md").read_text(encoding="utf-8")
    assert "## `squall echo URL [OPTIONS]`" in text
    assert (
        "| `--hold, -d, --duration DURATION` | `load.hold` | how long all connections are held | `30s` |"
        in text
    )
    assert "| `--port PORT` | port of the service; 0 takes a free one | `0` |" in text


def test_the_flags_are_those_of_all_commands_that_take_them() -> None:
    text = reference_markdown()
    heading = next(line for line in text.splitlines() if line.startswith("## Flags of "))
    assert re.findall(r"`(\w+)`", heading) == [
        "run", "echo", "connect", "scaling", "capacity", "delivery", "ordering", "acks", "failover", "sessions", "partition",
        "compare", "plan",
    ]  # fmt: skip


def test_flags_that_a_command_refuses_are_named() -> None:
    text = reference_markdown().partition("## `squall delivery")[2].partition("## `squall ordering")[0]
    assert "but not `--arrivals`, `--rate`, `--type`, `--promise`." in text


def test_every_exchange_is_named() -> None:
    row = next(line for line in reference_markdown().splitlines() if line.startswith("| `--exchange "))
    assert {*re.findall(r"\w+", row)} >= {*EXCHANGES}
    assert row.endswith("; request, steps, state and user need a file | `echo` |")
