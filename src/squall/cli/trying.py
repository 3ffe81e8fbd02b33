"""`squall try`: one user in this process, with each message shown, and then its figures.

It is an ordinary run on the real engine, but without the scenario's load, faults and thresholds. It leaves no files.
"""

from __future__ import annotations

import asyncio
import shutil
import tempfile
import textwrap
from collections.abc import Mapping
from typing import Any

import uvloop

from squall.cli.loading import load_arguments
from squall.cli.state import State
from squall.cli.transcript import Transcript
from squall.errors import EnvironmentFailure, ExitCode, ScenarioError
from squall.fleet.inline import InlineFleet
from squall.reports.content import SECTIONS, RunContext
from squall.reports.document import printable, text_lines
from squall.runner.active import RunResult
from squall.runner.masking import masker
from squall.runner.run import run_scenario
from squall.runner.stopping import StopSwitch, stopped_by_signals
from squall.scenario.codec import tree_of
from squall.scenario.loader import load_scenario
from squall.scenario.models import Population, Scenario
from squall.scenario.urls import public_url
from squall.store.reader import open_run
from squall.units import format_duration, parse_duration_s
from squall.users.driver import TRACE


def try_user(
    state: State, file: str, flags: Mapping[str, Any], *, duration: str, population: str | None, is_raw: bool
) -> int:
    """Run one user, and return the exit code.

    Raises:
        SquallError: it could not start.
    """
    try:
        duration_s = parse_duration_s(duration)
    except ValueError as error:
        raise ScenarioError(f"--duration: {error}") from None
    whole = load_arguments(state, file, flags, fixed={}, instead={}).scenario
    chosen = _population(whole, population)
    with tempfile.TemporaryDirectory(prefix="squall-try-") as folder:
        scenario = _one_user(whole, chosen, duration_s, folder)
        state.masks.append(masker(scenario, with_rows=True))
        of = f" of {chosen.name}" if len(whole.populations) > 1 else ""
        state.say(f"One user{of} on {public_url(scenario.target.url[0])} for {format_duration(duration_s)}")
        state.say("seconds > sent, < received, ! failed")
        result = uvloop.run(_run(state, scenario, Transcript(state.hide, is_raw=is_raw)))
        return _show(state, result)


def _population(scenario: Scenario, name: str | None) -> Population:
    users = {each.name: each for each in scenario.populations if each.exchange.runs_users}
    if not users:
        raise ScenarioError(
            "squall try needs a User class or the exchange steps",
            hint="for others: squall run FILE -c 1 -d 5s",
        )
    if name is not None and name not in users:
        raise ScenarioError(f"no population of users is called {name}", hint=f"there are: {', '.join(users)}")
    return users[name or next(iter(users))]


def _one_user(scenario: Scenario, population: Population, duration_s: float, folder: str) -> Scenario:
    # One phase, so that the times cover every message.
    ramp = {"kind": "constant", "duration": duration_s}
    load = {"connections": 1, "ramp_up": ramp, "hold": 0, "ramp_down": "constant"}
    traffic = {**tree_of(population.traffic), "during_ramp": True}
    tree = {
        "seed": scenario.seed,
        "target": tree_of(scenario.target),
        "load": {**load, "reconnect": tree_of(scenario.load.reconnect)},
        "populations": [{**tree_of(population), "sessions": {}, "traffic": traffic}],
        "delivery": {**tree_of(scenario.delivery), "integrity": True},
        "engine": {**tree_of(scenario.engine), "workers": 1, "keep_awake": False},
        "outputs": {"out": folder, "csv": False, "markdown": False, "html": False},
    }
    return load_scenario(tree).scenario


async def _run(state: State, scenario: Scenario, transcript: Transcript) -> RunResult:
    switch, loop = StopSwitch(), asyncio.get_running_loop()
    begun_s = loop.time()

    def show(at_s: float, what: str, payload: bytes, is_text: bool) -> None:
        try:
            state.say(transcript.line(at_s, what, payload, is_text))
            state.stdout.flush()
        except (OSError, EnvironmentFailure):  # as after `| head`
            if not switch.times:
                switch.throw()

    def trace(_user: int, what: str, payload: bytes, is_text: bool) -> None:
        # Not within the script's call, where the time to print would count as its blocking the event loop.
        loop.call_soon(show, loop.time() - begun_s, what, payload, is_text)

    TRACE.set(trace)
    with stopped_by_signals(switch):
        return await run_scenario(scenario, switch=switch, fleet=InlineFleet())


def _show(state: State, result: RunResult) -> int:
    """Print the figures and what failed. Lag does not make a try invalid: no time is judged."""
    width = max(60, shutil.get_terminal_size().columns)
    context = RunContext(record=open_run(result.folder), summary=result.summary)
    for section in ("users", "errors") if result.summary.errors else ("users",):
        if lines := [line for block in SECTIONS[section][2](context) for line in text_lines(block, width)]:
            state.say("\n" + "\n".join(map(str.rstrip, lines)))
    state.say()
    if result.error is not None:
        state.stdout.flush()
        state.complain(result.error.message, result.error.hint)
        return result.exit_code
    about_users = tuple(each.text for each in result.summary.users.problems)
    for warning in result.verdict.validity.warnings:
        if warning.startswith(about_users):
            state.say(textwrap.fill(printable(f"WARNING: {warning}"), width, subsequent_indent="  "))
    not_passed = [each for each in result.verdict.judgements if each.required and each.truth != "passed"]
    failed = [each for each in not_passed if each.truth == "failed"]
    for each in failed or not_passed:
        text = "; ".join(filter(None, (f"{each.truth.upper()}: {each.evidence}", each.advice)))
        state.say(textwrap.fill(printable(text), width, subsequent_indent="  "))
    if not not_passed:
        users = result.summary.users
        if not (users.asks or users.actions):
            state.say("WARNING: nothing was measured: no request or action ended. -d gives more time.")
        state.say("OK: nothing failed. Thresholds and faults apply only to squall run.")
    if result.exit_code != ExitCode.INVALID:
        return result.exit_code
    return ExitCode.FAILED if failed else ExitCode.UNKNOWN if not_passed else ExitCode.PASSED
