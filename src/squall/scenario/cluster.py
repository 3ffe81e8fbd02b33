"""The cluster under test: its nodes, and the commands that break, heal and check one of them. Pure.

`squall.cluster.presets` has the commands of each `by`; those given here replace single ones. A command is for the shell,
and `{node}` in it stands for the node's name. So names may only have characters that no shell treats specially.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, Final, Literal

from pydantic import Field, SecretStr, ValidationInfo, field_serializer, field_validator

from squall.scenario.base import Model
from squall.scenario.mistakes import Finding, report
from squall.scenario.quantities import Duration
from squall.scenario.urls import MASK

GROUPS: Final = ("one", "minority", "majority", "all")
"""Words for some of the nodes, which no node may have as its name."""

DEFAULT_NAME: Final = "default"
"""That of the bundled cluster, if no other is given."""

NODE: Final = "{node}"
"""Stands for the name of a node in a command."""

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.@:-]{0,127}")
_NAMES = "pass|token|secret|auth|credential|cookie|api[_-]?key"
_SECRETS: Final = (
    re.compile(r"(?P<before>://[^\s/:@\"']*:)(?P<value>[^\s/@\"']+)(?=@)"),  # the password in a URL
    re.compile(
        rf"""(?P<before>
            (?: \bsshpass\ +-p\ *
              | --?[\w-]*(?:{_NAMES})[\w-]*(?:=|\ +)    # an option
              | [\w-]*(?:{_NAMES})[\w-]*\ *[=:]\ *)     # a header, a variable
            (?:(?:bearer|basic|digest)\ +)?)
        (?P<value>"[^"]*"|'[^']*'|[^\s"'|;&]+)""",
        re.IGNORECASE | re.VERBOSE,
    ),
)

Command = SecretStr | None


def listed(names: Any) -> Any:
    """A text with commas as a list; anything else unchanged."""
    return [name.strip() for name in names.split(",")] if isinstance(names, str) else names


class _CommandTable(Model):
    @field_serializer("*", when_used="json")
    def _without_secrets(self, command: SecretStr | None) -> str | None:
        return None if command is None else public_command(command.get_secret_value())


class Commands(_CommandTable):
    """Shell commands that do something to one node, `{node}`. They replace those of `by`; what has none cannot be done."""

    stop: Command = Field(None, min_length=1, description="shut it down gracefully")
    kill: Command = Field(None, min_length=1, description="kill it")
    start: Command = Field(None, min_length=1, description="start it again; heals stop and kill")
    pause: Command = Field(None, min_length=1, description="freeze it")
    resume: Command = Field(None, min_length=1, description="unfreeze it; heals pause")
    restart: Command = Field(None, min_length=1, description="shut it down gracefully and start it again")
    isolate: Command = Field(None, min_length=1, description="cut it off from the network")
    reconnect: Command = Field(
        None, min_length=1, description="connect it to the network again; heals isolate"
    )
    partition: Command = Field(
        None, min_length=1, description="cut it off from the other nodes, but not from its clients"
    )
    rejoin: Command = Field(
        None, min_length=1, description="connect it to the other nodes again; heals partition"
    )


class Observers(_CommandTable):
    """Shell commands that ask the cluster about `{node}`, so that the report shows when it detected a fault."""

    health_check: Command = Field(
        None,
        min_length=1,
        description="succeeds while the cluster's health check reports the node as healthy",
    )
    load_balancer: Command = Field(
        None, min_length=1, description="succeeds while the load balancer sends new connections to the node"
    )


class Cluster(Model):
    """The nodes of the service, which faults can break."""

    by: Literal["docker", "compose", "kubernetes", "systemd", "commands", "bundled"] = Field(
        "commands", description="what runs the nodes, and so the commands for them; commands: only your own"
    )
    name: str = Field(
        DEFAULT_NAME,
        pattern=r"^[A-Za-z0-9_-]{1,32}$",
        description="by bundled: which of several, as in `squall cluster up --name`",
    )
    nodes: tuple[str, ...] = Field(
        min_length=1, max_length=1000, description="their names: containers, services, pods, units, hosts"
    )
    load_balancers: tuple[str, ...] = Field(
        (), max_length=100, description="names of load balancers; a fault breaks one only by its name"
    )
    check: Command = Field(
        None,
        min_length=1,
        description="a shell command that succeeds while `{node}` is up; by default that of `by`",
    )
    peer_check: Command = Field(
        None,
        min_length=1,
        description="a shell command that succeeds while `{node}` reaches the other nodes; verifies a partition",
    )
    commands: Commands = Field(
        Commands(), validate_default=True, description="commands of your own, which may contain pipes"
    )
    observers: Observers = Field(
        Observers(), description="commands that ask the health check and the load balancer about a node"
    )
    timeout: Duration = Field(
        60.0,
        gt=0,
        le=3600,
        description="timeout for a command, for a fault to take effect, and for a node to recover; seconds",
    )

    @property
    def members(self) -> tuple[str, ...]:
        """The names of nodes and load balancers."""
        return (*self.nodes, *self.load_balancers)

    _listed = field_validator("nodes", "load_balancers", mode="before")(listed)

    @field_validator("nodes", "load_balancers")
    @classmethod
    def _are_safe(cls, names: tuple[str, ...], info: ValidationInfo) -> tuple[str, ...]:
        report(_name_mistakes(names, info.data.get("nodes", ())))
        return names

    @field_validator("commands", "observers", "check", "peer_check")
    @classmethod
    def _name_the_node(
        cls, given: _CommandTable | SecretStr | None, info: ValidationInfo
    ) -> _CommandTable | SecretStr | None:
        many = len((*info.data.get("nodes", ()), *info.data.get("load_balancers", ()))) > 1
        named = given if isinstance(given, _CommandTable) else [("", given)]
        report(
            ((name,) if name else (), f"has no {NODE}, and there are several nodes")
            for name, command in named
            if many and command is not None and NODE not in command.get_secret_value()
        )
        return given

    @field_serializer("check", "peer_check", when_used="json")
    def _without_secrets(self, command: SecretStr | None) -> str | None:
        return None if command is None else public_command(command.get_secret_value())


def _name_mistakes(names: Iterable[str], others: Iterable[str]) -> Iterator[Finding]:
    seen = set(others)
    for index, name in enumerate(names):
        if _NAME.fullmatch(name) is None:
            yield (
                (index,),
                "is not a valid node name: use letters, digits and . _ @ : -, and start with a letter or digit",
            )
        elif name in GROUPS:
            yield (index,), f"means some of the nodes in a fault ({', '.join(GROUPS)}): give it another name"
        elif name in seen:
            yield (index,), "is listed twice"
        seen.add(name)


def public_command(text: str) -> str:
    """A command or its output with everything masked that looks like a secret; variables of the shell stay."""
    for pattern in _SECRETS:
        text = pattern.sub(lambda match: f"{match['before']}{_shown(match['value'])}", text)
    return text


def command_secrets(cluster: Cluster) -> Iterator[str]:
    """What `public_command` masks in the commands of a cluster."""
    for _, command in (
        *cluster.commands,
        *cluster.observers,
        ("check", cluster.check),
        ("peer_check", cluster.peer_check),
    ):
        for pattern in _SECRETS:
            for match in pattern.finditer("" if command is None else command.get_secret_value()):
                if _shown(match["value"]) == MASK:
                    yield match["value"].strip("\"'")


def _shown(value: str) -> str:
    return value if value.lstrip("\"'").startswith("$") or NODE in value else MASK
