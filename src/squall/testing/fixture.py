"""The pytest fixture `squall`: testers and services whose files and processes belong to the test.

Run folders are in the test's temporary folder; services are stopped at its end. The scale changes sizes and times, but
no bound: `at_scale` selects the value for a scale.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from types import TracebackType
from typing import Any, Self, TypeVar

from squall.api import LoadTester
from squall.errors import PlanError, SquallError
from squall.runner.active import RunResult
from squall.runner.bundled_service import Service, serve
from squall.runner.run import run_scenario
from squall.scale import Scale
from squall.scenario.draft import Override
from squall.scenario.loader import load_scenario
from squall.scenario.models import Scenario
from squall.testing.reading import Run, read_run
from squall.testing.service import Bug, broken_server

T = TypeVar("T")

_UNSAFE_CHARACTERS = re.compile(r"[^A-Za-z0-9._-]+")
_NAME_MAX = 80


class SquallFixture:
    """See the module; a context manager that stops everything it started.

    `target` is the URL of the service under test; None: the bundled one, started on first use.
    """

    def __init__(self, scale: Scale, target: str | None, out: Path) -> None:
        self.scale = scale
        self.out = out
        self._target = target
        self._is_given = target is not None
        self._pid: int | None = None
        self._folders: list[Path] = []
        self._services = ExitStack()

    @property
    def target(self) -> str:
        """The service under test: that of `--squall-target`, else the bundled one."""
        if self._target is None:
            service = self.serve()
            self._target, self._pid = service.url, service.pid
        return self._target

    @property
    def watch(self) -> dict[str, Any]:
        """The setting `watch.target` for `target`: the processes of the bundled service; those of others are not known."""
        _ = self.target
        return {} if self._pid is None else {"watch.target": [{"pid": self._pid}]}

    def at_scale(self, *, smoke: T, standard: T, full: T) -> T:
        """Select one of three sizes, durations, … by the scale."""
        return {"smoke": smoke, "standard": standard, "full": full}[self.scale]

    def tester(self, url: str | None = None, **settings: Any) -> LoadTester:
        """A `LoadTester`, by default for `target`, with its own run folder. Has the same arguments.

        By default the bundled service is watched: its memory and CPU usage are in the results.
        """
        out = settings.pop("out", None)
        folder = self._new_folder() if out is None else Path(out)
        self._folders.append(folder)
        if url is None and "watch" not in settings:
            settings = self.watch | settings
        return LoadTester(self.target if url is None else url, out=folder, **settings)

    def run(
        self, scenario: Scenario | str | Path | Mapping[str, Any], *, url: str | None = None, **settings: Any
    ) -> RunResult:
        """Carry out a scenario, or a file with one, to its end; for tests that are not coroutines.

        Args:
            scenario: what is run.
            url: the target; by default `--squall-target`, else the scenario's, else the bundled service.
            settings: settings that override those of the scenario: `load={"hold": 5}`, `seed=7`.

        Raises:
            SquallError: it could not be started.
        """
        chosen = dict(settings)
        names_none = isinstance(scenario, Mapping) and "target" not in scenario and "target" not in settings
        if url is not None or self._is_given or names_none:
            chosen["target.url"] = self.target if url is None else url
            if url is None and "watch" not in settings:
                chosen = self.watch | chosen
        folder = self._new_folder()
        self._folders.append(folder)
        chosen["outputs.out"] = str(folder)
        overrides = {path: Override(value, "the test") for path, value in chosen.items()}
        loaded = load_scenario(scenario, overrides=overrides).scenario
        return asyncio.run(run_scenario(loaded, command="pytest"))

    def serve(self, **options: Any) -> Service:
        """The bundled service, stopped at the end of the test. Has the arguments of `squall.testing.serve`."""
        return self._services.enter_context(serve(**options))

    def broken_server(self, bug: Bug, **options: Any) -> Service:
        """The bundled service with a bug, stopped at the end of the test."""
        return self._services.enter_context(broken_server(bug, **options))

    def read_run(self, folder: Path | str | None = None) -> Run:
        """Read a run; by default the last one of this test.

        Raises:
            PlanError: this test has no run.
            StoreError: there is no run in that folder.
        """
        if folder is None:
            if not self._folders:
                raise PlanError("this test has made no run yet")
            folder = self._folders[-1]
        return read_run(folder)

    def sentences(self) -> list[str]:
        """The results of this test's runs in words, as far as they have a record."""
        lines: list[str] = []
        for folder in self._folders:
            try:
                run = read_run(folder)
            except SquallError:
                continue
            lines += [*run.sentences, f"run folder: {folder}"]
        return lines

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._services.close()

    def _new_folder(self) -> Path:
        return self.out / ("run" if not self._folders else f"run-{len(self._folders) + 1}")


def folder_for(root: Path, test: str) -> Path:
    """A new folder under `root`, named after a test; with a number if the name is in use."""
    word = _UNSAFE_CHARACTERS.sub("-", test).strip("-.")[:_NAME_MAX] or "test"
    number = 1
    while True:
        folder = root / (word if number == 1 else f"{word}-{number}")
        try:
            folder.mkdir(parents=True)
        except FileExistsError:
            number += 1
        else:
            return folder
