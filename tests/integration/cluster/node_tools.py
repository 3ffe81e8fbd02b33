#!/usr/bin/env python3
"""Stands in for docker (with compose), kubectl, systemctl and `squall cluster`, under whose names it is called: one node.

The node's state is a JSON file. Options, answers and exit codes are those of the real programs, as far as the presets use
them; anything else is refused, as they do. The templates of `docker inspect` were tried with the real client.
"""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import Any, NoReturn

NODE, ID = "chat-1", "f00d"
STATE = Path(os.environ["NODE_STATE"])
UP = {"running": True, "frozen": False, "network": True}
IS_UP = "{{and .State.Running (not .State.Paused) (gt (len .NetworkSettings.Networks) 0)}}"


def refuse(text: str, code: int = 1) -> NoReturn:
    sys.stderr.write(f"{text}\n")
    raise SystemExit(code)


def change(state: dict[str, Any], **changes: bool) -> None:
    STATE.write_text(json.dumps(state | changes))


def docker(state: dict[str, Any], given: list[str]) -> str:
    if given[0] == "compose":
        if given[1:-1] == ["ps", "--all", "--quiet"]:
            return ID if given[-1] == NODE else refuse(f"no such service: {given[-1]}")
        given = given[1:]
    if given[:2] == ["inspect", "--format"] and given[3] in (NODE, ID):
        if given[2] == "{{.HostConfig.NetworkMode}}":
            return "chat_default"
        assert given[2] == IS_UP, "another template: try it with the real client first"
        return str(state["running"] and not state["frozen"] and state["network"]).lower()
    if given[0] == "network":
        return docker_network(state, given[1:])
    if given[1:] != [NODE]:
        refuse(f"Error response from daemon: No such container: {given[-1]}")
    if given[0] == "kill" and not state["running"]:
        refuse(f"Error response from daemon: cannot kill container: {NODE}: container is not running")
    if (given[0], state["frozen"]) in (("pause", True), ("unpause", False)):
        refuse(
            f"Error response from daemon: Container {NODE} is {'already' if state['frozen'] else 'not'} paused"
        )
    changes = {
        "stop": {"running": False},
        "kill": {"running": False},
        "start": {"running": True},
        "restart": {"running": True, "frozen": False},
        "pause": {"frozen": True},
        "unpause": {"frozen": False},
    }
    change(state, **changes.get(given[0]) or refuse(f"docker: unknown command: docker {given[0]}"))
    return NODE


def docker_network(state: dict[str, Any], given: list[str]) -> str:
    action, *_, network, node = given
    if network != "chat_default" or node not in (NODE, ID):
        refuse(f"Error response from daemon: network {network} not found")
    if (action == "connect") == state["network"]:
        refuse(
            f"Error response from daemon: container {node} is {'already' if state['network'] else 'not'} connected"
        )
    change(state, network=action == "connect")
    return ""


def kubectl(state: dict[str, Any], given: list[str]) -> str:
    """A deleted pod is terminating until `wait` finds its successor ready."""
    if given[:3] == ["delete", "pod", NODE]:
        if set(given[3:]) - {"--wait=false", "--grace-period=0", "--force"}:
            refuse("error: unknown flag")
        change(state, running=False)
        return f'pod "{NODE}" deleted'
    if given[:3] == ["get", "pod", NODE]:
        assert given[3:] == [
            "--output",
            'jsonpath={.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}',
        ]
        return "True" if state["running"] else "True2026-01-31T14:25:30Z"
    if given[0] == "wait" and given[1] == f"pod/{NODE}":
        change(state, running=True)
        return f"pod/{NODE} condition met"
    refuse(f'Error from server (NotFound): pods "{given[2]}" not found')


def systemctl(state: dict[str, Any], given: list[str]) -> str:
    if given[0] == "show":
        frozen, network = (
            "frozen" if state["frozen"] else "running",
            "" if state["network"] else "::/0 0.0.0.0/0",
        )
        found = {
            "ActiveState": "active" if state["running"] and given[-1] == NODE else "inactive",
            "FreezerState": frozen,
            "IPAddressDeny": network,
        }
        asked = given[1].removeprefix("--property=").split(",")
        return "\n".join(f"{name}={value}" for name, value in found.items() if name in asked)
    changes: dict[tuple[str, ...], dict[str, bool]] = {
        ("stop", NODE): {"running": False},
        ("start", NODE): {"running": True},
        ("restart", NODE): {"running": True},
        ("kill", "--signal=KILL", NODE): {"running": False},
        ("freeze", NODE): {"frozen": True},
        ("thaw", NODE): {"frozen": False},
        ("set-property", "--runtime", NODE, "IPAddressDeny=any"): {"network": False},
        ("set-property", "--runtime", NODE, "IPAddressDeny="): {"network": True},
    }
    if tuple(given) not in changes:
        refuse(f"Failed to {given[0]} {given[-1]}.service: Unit {given[-1]}.service not loaded.", 5)
    change(state, **changes[tuple(given)])
    return ""


def squall(state: dict[str, Any], given: list[str]) -> str:
    if given[1:3] == ["status", "--peers"]:
        return "connected" if state["network"] else refuse("partitioned")
    if given[0] != "cluster" or given[2:] != [NODE]:
        refuse(f"squall: the cluster has no node {given[-1]}")
    changes = {
        "kill": {"running": False},
        "stop": {"running": False},
        "restart": {"running": True},
        "pause": {"frozen": True},
        "isolate": {"network": False},
        "partition": {"network": False},
        "heal": UP,
    }
    if given[1] == "status":
        return "up" if state == UP else refuse("down")
    change(state, **changes[given[1]])
    return ""


if __name__ == "__main__":
    tool = {"docker": docker, "kubectl": kubectl, "systemctl": systemctl, "squall": squall}[
        Path(sys.argv[0]).name
    ]
    if answer := tool(json.loads(STATE.read_text()), sys.argv[1:]):
        sys.stdout.write(f"{answer}\n")
