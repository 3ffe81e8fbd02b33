"""The commands of clusters that are run by well-known tools: a row of templates for each.

A command must fail if it did nothing, and its check must fail after each of the faults that the row has.
"""

from __future__ import annotations

from typing import Final

from squall.cluster.base import Action, Check
from squall.scenario.cluster import DEFAULT_NAME, Cluster

Templates = dict[Action | Check, str]

_OF_CONTAINER: Final = "{{and .State.Running (not .State.Paused) (gt (len .NetworkSettings.Networks) 0)}}"
_NETWORK: Final = "\"$(docker inspect --format '{{.HostConfig.NetworkMode}}' %s)\""
_ID: Final = '"$(docker compose ps --all --quiet {node})"'

PRESETS: Final[dict[str, Templates]] = {
    "docker": {
        "stop": "docker stop {node}",
        "kill": "docker kill {node}",
        "start": "docker start {node}",
        "pause": "docker pause {node}",
        "resume": "docker unpause {node}",
        "restart": "docker restart {node}",
        "isolate": f"docker network disconnect {_NETWORK % '{node}'} {{node}}",
        "reconnect": f"docker network connect {_NETWORK % '{node}'} {{node}}",
        "check": f"docker inspect --format '{_OF_CONTAINER}' {{node}} | grep -qx true",
    },
    "compose": {
        "stop": "docker compose stop {node}",
        "kill": "docker compose kill {node}",
        "start": "docker compose start {node}",
        "pause": "docker compose pause {node}",
        "resume": "docker compose unpause {node}",
        "restart": "docker compose restart {node}",
        "isolate": f"docker network disconnect {_NETWORK % _ID} {_ID}",
        "reconnect": f"docker network connect --alias {{node}} {_NETWORK % _ID} {_ID}",
        "check": f"docker inspect --format '{_OF_CONTAINER}' {_ID} | grep -qx true",
    },
    # The pod's controller replaces it at once, by one of the same name in a StatefulSet.
    "kubernetes": {
        "stop": "kubectl delete pod {node} --wait=false",
        "kill": "kubectl delete pod {node} --grace-period=0 --force --wait=false",
        "start": "kubectl wait pod/{node} --for=condition=Ready --timeout=50s",
        "restart": "kubectl delete pod {node}",
        "check": (
            "kubectl get pod {node} --output"
            """ 'jsonpath={.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}'"""
            " | grep -qx True"
        ),
    },
    "systemd": {
        "stop": "systemctl stop {node}",
        "kill": "systemctl kill --signal=KILL {node}",
        "start": "systemctl start {node}",
        "pause": "systemctl freeze {node}",
        "resume": "systemctl thaw {node}",
        "restart": "systemctl restart {node}",
        "isolate": "systemctl set-property --runtime {node} IPAddressDeny=any",
        "reconnect": "systemctl set-property --runtime {node} IPAddressDeny=",
        "check": (
            "systemctl show --property=ActiveState,FreezerState,IPAddressDeny {node}"
            " | grep -cxE 'ActiveState=active|FreezerState=running|IPAddressDeny=' | grep -qx 3"
        ),
    },
    "commands": {},
    "bundled": {
        "stop": "squall cluster stop {node}",
        "kill": "squall cluster kill {node}",
        "start": "squall cluster heal {node}",
        "pause": "squall cluster pause {node}",
        "resume": "squall cluster heal {node}",
        "restart": "squall cluster restart {node}",
        "isolate": "squall cluster isolate {node}",
        "reconnect": "squall cluster heal {node}",
        "partition": "squall cluster partition {node}",
        "rejoin": "squall cluster heal {node}",
        "check": "squall cluster status {node}",
        "peer_check": "squall cluster status --peers {node}",
    },
}


def templates_of(cluster: Cluster) -> Templates:
    """The commands of a cluster: those of `by`, and its own in their place."""
    templates = dict(PRESETS[cluster.by])
    if cluster.by == "bundled" and cluster.name != DEFAULT_NAME:
        templates = {action: f"{command} --name {cluster.name}" for action, command in templates.items()}
    for action, command in (*cluster.commands, ("check", cluster.check), ("peer_check", cluster.peer_check)):
        if command is not None:
            templates[action] = command.get_secret_value()
    return templates
