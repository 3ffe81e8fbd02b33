"""The help is complete, true and readable in 80 columns."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable
from typing import Any

import pytest
import typer

from squall.cli.app import app
from squall.cli.flags import FLAGS, Flag
from squall.host.machine import this_machine
from squall.runner.plan import make_plan
from squall.runner.plan_lines import plan_lines
from squall.scenario.codec import redacted
from squall.scenario.loader import Override, load_scenario
from squall.series.acks import FaultInjection, MessageConfiguration
from squall.series.catalogue import SERIES, series_named

Squall = Callable[..., Any]

GROUP: Any = typer.main.get_command(app)
CLUSTER = [f"cluster {name}" for name in GROUP.commands["cluster"].commands]
COMMANDS = sorted({*GROUP.commands, *CLUSTER} - {"cluster"})
USERS = {"exchange": {"kind": "user", "script": "chat:Chat"}}
TARGET = {"target.url": Override("ws://127.0.0.1:1/", "the test")}


@pytest.fixture(autouse=True)
def narrow(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


@pytest.mark.parametrize("name", COMMANDS)
def test_each_command_has_its_help_under_both_names(squall: Squall, name: str) -> None:
    short, long = squall(*name.split(), "-h"), squall(*name.split(), "--help")
    assert (short.code, short.err) == (0, "")
    assert short.out == long.out
    assert short.out.startswith(f"Usage: squall {name}")


@pytest.mark.parametrize("name", ["", "cluster", *COMMANDS])
def test_help_fits_80_columns_and_is_plain(squall: Squall, name: str) -> None:
    text = squall(*name.split(), "-h").out
    assert [line for line in text.splitlines() if len(line) > 80] == []
    assert re.findall(r"<\w+>|…|\x1b|specification", text) == []


def test_every_command_is_listed(squall: Squall) -> None:
    def listed(*group: str) -> list[str]:
        return re.findall(r"^  ([a-z]+) +\S", squall(*group, "-h").out, re.MULTILINE)

    assert sorted(listed()) == sorted(GROUP.commands)
    assert [f"cluster {name}" for name in listed("cluster")] == CLUSTER


def test_settings_are_shown_whole_and_switches_without_a_value(squall: Squall) -> None:
    text = squall("run", "-h").out
    for flag in FLAGS:
        assert f"[{flag.setting}]" in text
    assert re.search(r"^  --insecure +accept any certificate", text, re.MULTILINE)
    assert re.search(r"^  --csv, --no-csv +write", text, re.MULTILINE)


@pytest.mark.parametrize("name", COMMANDS)
def test_each_example_is_understood(squall: Squall, name: str) -> None:
    *groups, last = name.split()
    example = squall(*name.split(), "-h").out.partition("Example:\n")[2].splitlines()[0]
    words = shlex.split(example.partition(" > ")[0])
    assert words[: len(groups) + 2] == ["squall", *groups, last]
    group = GROUP.commands[groups[0]] if groups else GROUP
    context = group.get_command(None, last).make_context(last, words[len(groups) + 2 :])
    assert context.args == []


@pytest.mark.parametrize("flag", [each for each in FLAGS if each.default], ids=lambda flag: flag.name)
def test_a_default_that_is_shown_is_the_one_that_holds(flag: Flag) -> None:
    value: Any = {"yes": True, "no": False}.get(flag.default, flag.default)
    base = USERS if flag.setting == "exchange.on_error" else {}
    given = load_scenario(base, overrides=TARGET | {flag.setting: Override(value, "the test")}).scenario
    usual = load_scenario(base, overrides=TARGET).scenario
    if flag.setting == "load.ramp_up.duration":  # the shape fills it in
        machine = this_machine(())
        assert plan_lines(make_plan(given, machine)) == plan_lines(make_plan(usual, machine))
    else:
        assert redacted(given) == redacted(usual)


def test_a_flag_without_a_default_has_none_that_could_be_shown() -> None:
    settings = redacted(load_scenario(USERS, overrides=TARGET).scenario)
    for flag in FLAGS:
        value: Any = settings["populations"][0] | settings
        for part in flag.setting.split("."):
            value = None if value is None else value[part]
        computed = flag.setting in ("target.url", "target.tls.verify", "load.ramp_up.start", "traffic.types")
        assert flag.default or computed or value in (None, "", [], {}), flag.name


@pytest.mark.parametrize("name", SERIES)
def test_the_help_of_a_packaged_test_has_the_flags_that_it_takes(squall: Squall, name: str) -> None:
    text, series = squall(name, "-h").out, series_named(name)
    shown = {
        flag.name for flag in FLAGS if re.search(rf"^  (?:-\w, )?{flag.name}\b(?!-)", text, re.MULTILINE)
    }
    assert shown == {flag.name for flag in FLAGS if series.why_not(flag.setting) is None}


def test_the_defaults_of_an_acknowledgement_test_are_those_that_hold(squall: Squall) -> None:
    text = " ".join(squall("acks", "-h").out.split())
    shown = dict(re.findall(r"(--[a-z-]+) [A-Z]+ (?:(?! --).)*?\(default: ([^)]*)\)", text))
    messages, faults = MessageConfiguration(), FaultInjection()
    assert shown["--ack-timeout"] == f"{messages.acknowledgment_timeout:g}s"
    assert shown["--max-retries"] == str(messages.max_retry_attempts)
    assert shown["--backoff"] == messages.retry_backoff_strategy
    assert shown["--drop-rate"] == str(faults.network_drop_rate)
    assert shown["--delay-rate"] == str(faults.server_delay_simulation)
    assert shown["--unresponsive-rate"] == str(faults.client_unresponsive_rate)
