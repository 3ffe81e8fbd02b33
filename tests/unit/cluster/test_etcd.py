"""A missing etcd, another version, and settings that no cluster can have."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import pytest

from squall.cluster.bundled.etcd import find_etcd
from squall.cluster.bundled.settings import STATE_BUGS, ClusterSettings
from squall.errors import EnvironmentFailure, PlanError
from squall.testserver import state_bugs


@pytest.mark.parametrize(
    ("version", "problem"),
    [
        (None, "needs etcd"),
        ("3.3.25", "is version 3.3.25"),
        ("3.5.1", "is version 3.5.1"),
        ("x", "does not print"),
        ("3.4.23", ""),
        ("3.6.4", ""),
    ],
)
def test_only_a_supported_etcd_is_used(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, version: str | None, problem: str
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python"))
    if version is not None:
        (tmp_path / "etcd").write_text(f"#!/bin/sh\necho etcd Version: {version}\n")
        (tmp_path / "etcd").chmod(0o700)
    if problem:
        with pytest.raises(EnvironmentFailure, match=f"{problem}.*apt install etcd-server"):
            find_etcd()
    else:
        assert find_etcd() == str(tmp_path / "etcd")


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"state": True, "bugs": ("early",)}, "there are ack-early"),
        ({"bugs": ("ack-early",)}, "add --state"),
        ({"state": True, "nodes": 8}, "at most 7"),
        ({"node_names": ("a", "a")}, "cannot be named"),
        ({"node_names": ("../a",)}, "cannot be named"),
    ],
)
def test_wrong_settings_are_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(PlanError, match=problem):
        ClusterSettings(**settings)


def test_the_cluster_offers_the_bugs_that_its_nodes_have() -> None:
    assert STATE_BUGS == state_bugs.NAMES
