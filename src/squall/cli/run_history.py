"""`squall history`: selects the stored runs of one scenario, and prints them."""

from __future__ import annotations

import os
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

import msgspec

from squall.cli.state import State
from squall.errors import StoreError
from squall.metrics.key_figures import RunFigures
from squall.reports.document import visible
from squall.reports.run_history import history_lines
from squall.runner.stored_runs import runs_at, runs_under
from squall.series.compare_sides import load_flags
from squall.units import counted


def show_history(state: State, root: Path, text: str, limit: int, *, as_json: bool) -> None:
    """Print the latest runs with the same name and load as the one that `text` names.

    Raises:
        StoreError: there is no such run, or it cannot be read.
    """
    every = runs_under(state.cwd / root)
    named = _named(every, text)
    if not named and text != "last":
        every, named = _at_path(state.cwd / text, root)
    for run in every:
        if not run.name:
            state.tell(f"warning: {run.problem}")
    if not named:
        state.say("[]" if as_json else f"no single runs under {root if text == 'last' else text}")
        return
    chosen = named[-1]
    same_name = [run for run in every if run.name == chosen.name]
    runs = [run for run in same_name if run.scenario == chosen.scenario]
    if as_json:
        state.say(msgspec.json.format(msgspec.json.encode(runs[-limit:])).decode())
        return
    shown = f"the last {limit} of " if len(runs) > limit else ""
    state.say(
        visible(
            f"{shown}{counted(len(runs), 'run')} named {chosen.name!r}, the latest against {runs[-1].target}"
        )
    )
    state.say("\n".join(["", *history_lines(runs[-limit:])]))
    if others := len(same_name) - len(runs):
        state.say(
            f"\nnot shown: {counted(others, 'run')} of this name with other settings (see `squall runs`)"
        )
    if names := sorted({run.name for run in every} - {chosen.name, ""}):
        state.say(f"\nruns with other names: {visible(', '.join(names))}")


def _named(runs: Sequence[RunFigures], text: str) -> list[RunFigures]:
    """The runs with this name, or else of this scenario file, or else whose folder begins like this."""
    readable = [run for run in runs if run.name]
    return (
        [run for run in readable if text in ("last", run.name)]
        or [run for run in readable if Path(text).name in _scenario_files(run.command)]
        or [run for run in readable if Path(run.folder).name.startswith(text)]
    )


def _scenario_files(command: str) -> list[str]:
    words = load_flags(command)
    return [Path(word).name for flag, word in pairwise(words) if flag == "--scenario"]


def _at_path(path: Path, root: Path) -> tuple[list[RunFigures], list[RunFigures]]:
    """All runs to choose from, and those at the path; a single run folder brings its neighbours."""
    if not os.path.exists(path) or (path.is_file() and path.suffix != ".json"):
        raise StoreError(f"no run of {path.name!r} under {root}", hint="`squall runs` lists them")
    runs = runs_at(path)
    is_one_run = [run.folder for run in runs] == [str(path)]
    return runs_under(path.resolve().parent) if is_one_run else runs, [run for run in runs if run.name]
