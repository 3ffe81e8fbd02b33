"""The model of a cluster: names that are safe in a command line, commands, and their secrets."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from squall.errors import ScenarioError
from squall.scenario.cluster import Cluster, command_secrets, public_command
from squall.scenario.codec import from_bytes, redacted, to_bytes
from squall.scenario.loader import load_scenario
from squall.scenario.models import Scenario


def scenario(**cluster: Any) -> Scenario:
    given = {"nodes": ["a", "b"]} | cluster
    return load_scenario({"target": "ws://127.0.0.1:1/", "cluster": given}).scenario


def cluster(**given: Any) -> Cluster:
    found = scenario(**given).cluster
    assert found is not None
    return found


@pytest.mark.parametrize("name", ["chat-1", "chat@1.service", "root@10.0.0.5", "10.0.0.5:22", "a_b.c"])
def test_names_of_containers_pods_units_and_hosts_are_taken(name: str) -> None:
    assert cluster(nodes=[name]).nodes == (name,)


@given(st.text(min_size=1, max_size=20).filter(lambda text: not text.replace(",", "").isalnum()))
def test_a_name_that_is_taken_is_one_word_to_a_shell(name: str) -> None:
    try:
        taken = Cluster(nodes=(name,)).nodes
    except ValueError:
        return
    assert not set(taken[0]) & set(" \t\n\"'\\$`;&|<>()[]{}*?!#~%=/")
    assert not taken[0].startswith("-")


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"nodes": ["a; reboot"]}, "cluster.nodes[0]: is not a valid node name"),
        ({"nodes": ["-rf"]}, "cluster.nodes[0]: is not a valid node name"),
        ({"nodes": ["all"]}, "cluster.nodes[0]: means some of the nodes"),
        ({"nodes": ["a", "a"]}, "cluster.nodes[1]: is listed twice"),
        ({"load_balancers": ["b"]}, "cluster.load_balancers[0]: is listed twice"),
        ({"nodes": []}, "cluster.nodes"),
        ({"by": "dokcer"}, "cluster.by"),
        ({"commands": {"kil": "x {node}"}}, 'did you mean "kill"?'),
        ({"commands": {"kill": "pkill chat"}}, "cluster.commands.kill: has no {node}"),
        ({"check": "pgrep chat"}, "cluster.check: has no {node}"),
    ],
)
def test_mistakes_are_shown_at_their_place(given: dict[str, Any], words: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        scenario(**given)
    assert words in str(caught.value)


def test_the_only_node_need_not_be_named_in_a_command() -> None:
    assert cluster(nodes="chat", commands={"kill": "pkill chat"}).commands.kill is not None


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        ("ssh {node} sudo systemctl stop chat | tee log", "ssh {node} sudo systemctl stop chat | tee log"),
        ("api --token s3cret-word stop {node}", "api --token *** stop {node}"),
        ("api --token=$TOKEN stop {node}", "api --token=$TOKEN stop {node}"),
        ("API_KEY='s3cret word' api {node}", "API_KEY=*** api {node}"),
        ('curl -H "Authorization: Bearer s3cret" x/{node}', 'curl -H "Authorization: Bearer ***" x/{node}'),
        ('curl -H "Authorization: Bearer $T" x/{node}', 'curl -H "Authorization: Bearer $T" x/{node}'),
        ("curl https://me:s3cret@host/{node}", "curl https://me:***@host/{node}"),
        ("sshpass -p s3cret ssh {node} reboot", "sshpass -p *** ssh {node} reboot"),
    ],
)
def test_what_looks_like_a_secret_in_a_command_is_masked(command: str, shown: str) -> None:
    assert public_command(command) == shown
    whole = scenario(commands={"kill": command}, check=command)
    assert whole.cluster is not None
    assert "s3cret" not in repr(whole)
    tree = redacted(whole)["cluster"]
    assert (tree["commands"]["kill"], tree["check"]) == (shown, shown)
    secrets = list(command_secrets(whole.cluster))
    assert bool(secrets) == ("***" in shown)
    assert all(secret in command and "s3cret" in secret for secret in secrets)
    assert from_bytes(to_bytes(whole)) == whole
