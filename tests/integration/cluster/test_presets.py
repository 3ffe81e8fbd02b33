"""Each command of each preset does what its name says, and the check notices: tried with stand-ins for the real tools."""

from __future__ import annotations

import asyncio
import json
import sys
from pathlib import Path

import pytest

from squall.cluster.base import UNDONE_BY, Action, Check
from squall.cluster.commands import CommandCluster
from squall.cluster.presets import PRESETS
from squall.errors import EnvironmentFailure
from squall.scenario.cluster import Cluster

BROKEN = [(by, action) for by, templates in PRESETS.items() for action in templates if action in UNDONE_BY]


@pytest.fixture(autouse=True)
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The stand-ins come first on PATH, and their node is up."""
    program = Path(__file__).with_name("node_tools.py").read_text()
    for name in ("docker", "kubectl", "systemctl", "squall"):
        tool = tmp_path / name
        tool.write_text(program.replace("/usr/bin/env python3", sys.executable, 1))
        tool.chmod(0o755)
    (tmp_path / "state").write_text(json.dumps({"running": True, "frozen": False, "network": True}))
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setenv("NODE_STATE", str(tmp_path / "state"))


def cluster(by: str, node: str = "chat-1") -> CommandCluster:
    return CommandCluster(Cluster.model_validate({"by": by, "nodes": [node]}))


@pytest.mark.parametrize(("by", "action"), BROKEN)
def test_a_node_is_down_after_the_fault_and_up_after_healing(by: str, action: Action) -> None:
    async def tried() -> list[bool | None]:
        nodes = cluster(by)
        check: Check = "peer_check" if action == "partition" else "check"
        before = await nodes.is_up("chat-1", check)
        await nodes.act(action, "chat-1")
        broken = await nodes.is_up("chat-1", check)
        await nodes.act(UNDONE_BY[action], "chat-1")
        return [before, broken, await nodes.is_up("chat-1", check)]

    assert asyncio.run(tried()) == [True, False, True]


@pytest.mark.parametrize("by", [by for by in PRESETS if "restart" in PRESETS[by]])
def test_every_preset_can_restart(by: str) -> None:
    asyncio.run(cluster(by).act("restart", "chat-1"))


@pytest.mark.parametrize("by", [by for by in PRESETS if PRESETS[by]])
def test_a_node_that_does_not_exist_is_not_up_and_cannot_be_killed(by: str) -> None:
    nodes = cluster(by, "other")
    assert asyncio.run(nodes.is_up("other")) is False
    with pytest.raises(
        EnvironmentFailure, match=r"kill other: the command failed with exit code \d+: .*other"
    ):
        asyncio.run(nodes.act("kill", "other"))


def test_what_heals_a_fault_is_there_with_it() -> None:
    for templates in PRESETS.values():
        assert not templates or "check" in templates
        for action in templates:
            assert action not in UNDONE_BY or UNDONE_BY[action] in templates  # type: ignore[comparison-overlap] # check
