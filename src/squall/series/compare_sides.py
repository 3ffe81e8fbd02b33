"""The two sides of a comparison: from what a user names to URLs or stored runs, and back to a command line."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Final

from squall.errors import PlanError, StoreError
from squall.metrics.key_figures import RunFigures
from squall.units import counted
from squall.verdict.comparison import RUNS_MAX, TOLERANCE, usable

Given = str | Path | Sequence[str | Path]

_SCENARIO: Final = re.compile(r"\.(ya?ml|toml|py(:\w+)?)$")
_NOT_REPEATED: Final = frozenset(
    ("--target", "-t", "--name", "--out", "--junit", "--save-baseline", "--web", "--prometheus", "--linger")
) | {"--against", "--baseline", "--root", "--runs", "--tolerance", "--watch-pid"}
"""Flags of an earlier command that do not belong in a new comparison."""


@dataclass(frozen=True, kw_only=True)
class Side:
    """The entry points of a service, or stored runs."""

    urls: tuple[str, ...] = ()
    runs: tuple[RunFigures, ...] = ()
    is_baseline: bool = False

    def matching(self, own: list[RunFigures], new: list[RunFigures]) -> tuple[list[RunFigures], list[str]]:
        """The runs to compare with, and a note. A baseline outlives changes of the setup: its matching runs count."""
        setups = [(run.scenario, run.generator) for run in usable(new)]
        alike = [run for run in own if (run.scenario, run.generator) in setups]
        if not self.is_baseline or len(alike) in (0, len(own)):
            return own, []
        others = counted(len(own) - len(alike), "run")
        return alike, [f"left out {others} of the baseline with another scenario, squall version or machine"]


def sides_of(new: Given, old: Given, cwd: Path, root: Path) -> dict[str, Side]:
    """Both sides, by name. Names of runs are looked up under `root`.

    Raises:
        PlanError: the sides make no sense. StoreError: stored runs cannot be read.
    """
    after, before = _side(new, cwd, root), _side(old, cwd, root)
    shared = {run.run_id for run in after.runs} & {run.run_id for run in before.runs}
    # `run --save-baseline` followed by `compare --baseline` means: against the earlier runs.
    earlier = tuple(run for run in before.runs if run.run_id not in shared)
    if shared and not (before.is_baseline and earlier):
        raise PlanError(f"run {min(shared)} is on both sides", hint="a run cannot be compared with itself")
    return {"new": after, "old": Side(runs=earlier, is_baseline=True) if shared else before}


def _side(given: Given, cwd: Path, root: Path) -> Side:
    texts = [str(given)] if isinstance(given, str | Path) else list(map(str, given))
    if not texts or not all(texts):
        raise PlanError(
            "a side of the comparison is empty", hint="give a URL, run folders or a baseline file"
        )
    urls = tuple(text for text in texts if "://" in text)
    if len(urls) == len(texts):
        return Side(urls=urls)
    if urls:
        raise PlanError("one side has both a URL and files", hint="give a scenario file with --scenario")
    runs = {run.run_id: run for text in texts for run in _stored(text, cwd, root)}
    if not 0 < len(runs) <= RUNS_MAX:
        raise PlanError(f"the side of {texts[0]} has {len(runs):,} runs; 1 to {RUNS_MAX} can be compared")
    ordered = sorted(runs.values(), key=lambda run: run.started_wall_ns)
    return Side(runs=tuple(ordered), is_baseline=all(os.path.isfile(cwd / text) for text in texts))


def _stored(text: str, cwd: Path, root: Path) -> list[RunFigures]:
    from squall.runner.stored_runs import runs_at
    from squall.store.index import find_run, list_runs

    path = cwd / text
    if _SCENARIO.search(text) and not os.path.isdir(path):
        raise PlanError(f"{text} is a scenario, not a URL or a run", hint=f"give it with --scenario {text}")
    if text == "last" or not (os.path.exists(path) or "/" in text or path.suffix == ".json"):
        path = find_run(list_runs(cwd / root), root, text)
    runs = runs_at(path)
    if {run.name for run in runs} >= {"compare-old", "compare-new"}:
        raise StoreError(f"{text} has both sides of a comparison", hint=f"give {text}/*-new or {text}/*-old")
    return runs


def deciding_command(new: RunFigures, old: RunFigures, tolerance: float) -> str:
    """The command that compares the targets of two runs in turns, with the load of the new one."""
    against = old.target if old.target not in ("", new.target) else "OLD_URL"
    words = ["squall", "compare", *(new.target or "NEW_URL").split(" "), "--against", *against.split(" ")]
    words += ["--tolerance", f"{tolerance * 100:g}%"] if tolerance != TOLERANCE else []
    return shlex.join([*words, *load_flags(new.command)])


def load_flags(command: str) -> Iterator[str]:
    """The scenario file and the flags of a recorded command line."""
    try:
        program, name, *words = shlex.split(command)
    except ValueError:
        program, name, words = "", "", []
    if program != "squall" or name not in ("run", "echo", "connect", "compare"):
        yield from ("--scenario", "FILE")
        return
    yield from ("--exchange", "idle") if name == "connect" else ()
    for before, word in pairwise(["", *words]):
        if before in _NOT_REPEATED and not word.startswith("-"):
            continue
        if word.startswith("-"):
            yield from () if word.partition("=")[0] in _NOT_REPEATED else (word,)
        elif name == "run" and (_SCENARIO.search(word) or word.endswith(".json")):
            yield from ("--scenario", word)
        elif before.startswith("-") and "=" not in before and not word.startswith(("ws://", "wss://")):
            yield word
