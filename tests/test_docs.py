"""The pages lead somewhere, and say what the code says."""

from __future__ import annotations

import json
import pydoc
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np
import pytest
import typer.main

import squall.api
import squall.testing
from squall.cli.app import app
from squall.errors import EXIT_PRECEDENCE, ExitCode
from squall.metrics import catalogue
from squall.metrics.metric import Share
from squall.metrics.summary_document import Connections, Delivery
from squall.metrics.totals import EVERYTHING, Totals
from squall.protocols.base import Answered, Frame, RunContext, SessionInfo, Unexpected, Wrong
from squall.scenario.loader import Override, load_scenario
from squall.scenario.models import Scenario
from squall.series.base import Target
from squall.series.run import scenario_of
from squall.series.stored import read_result, write_result
from squall.store.codec import COLUMNS, Kind

ROOT = Path(__file__).parents[1]
DOCS = ROOT / "docs"
PAGES = sorted([*ROOT.glob("*.md"), *DOCS.rglob("*.md")])
LINK = re.compile(r"\]\(([^)\s]+)\)")
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```", re.MULTILINE | re.DOTALL)
ANYWHERE = {"target.url": Override("ws://127.0.0.1:1/", "the test")}


def named(page: Path) -> str:
    return page.relative_to(ROOT).as_posix()


def blocks(page: Path, language: str) -> list[str]:
    return [text for kind, text in BLOCK.findall(page.read_text()) if kind == language]


def all_blocks(language: str) -> list[Any]:
    """Every block of a language, each under its page and number."""
    return [
        pytest.param(text, id=f"{named(page)}-{number}")
        for page in PAGES
        for number, text in enumerate(blocks(page, language))
    ]


def commands() -> list[Any]:
    """Every command line of squall in the pages, as words."""
    found = []
    for page in PAGES:
        for text in blocks(page, "sh"):
            for line in text.replace("\\\n", " ").splitlines():
                words = shlex.split(line, comments=True)
                words = words[next((at for at, word in enumerate(words) if "=" not in word), 0) :]
                if words and Path(words[0]).name == "squall":
                    found.append(pytest.param(words[1:], id=f"{named(page)}: {' '.join(words[1:4])}"))
    return found


def slugs(page: Path) -> set[str]:
    """What the headings of a page are called in a link."""
    heads = re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", head.lower()).strip().replace(" ", "-") for head in heads}


@pytest.mark.parametrize("page", PAGES, ids=named)
def test_links_lead_somewhere(page: Path) -> None:
    astray = []
    for target in LINK.findall(page.read_text()):
        path, _, anchor = target.partition("#")
        aim = page.parent / path if path else page
        if "://" not in target and (not aim.exists() or (anchor and anchor not in slugs(aim))):
            astray.append(target)
    assert astray == []


def test_every_page_is_reached_from_the_index() -> None:
    seen: set[Path] = set()
    ahead = [DOCS / "index.md"]
    while ahead:
        page = ahead.pop()
        if page not in seen:
            seen.add(page)
            links = [
                target.partition("#")[0] for target in LINK.findall(page.read_text()) if "://" not in target
            ]
            ahead += [aim for link in links if (aim := (page.parent / link).resolve()).suffix == ".md"]
    assert sorted(named(page) for page in PAGES if page.is_relative_to(DOCS) and page not in seen) == []


def test_no_page_and_no_help_refers_to_a_document_that_users_do_not_have() -> None:
    texts = {named(path): path.read_text() for path in (*PAGES, ROOT / "Makefile")}
    for module in (squall, squall.api, squall.testing):
        for name in module.__all__:
            texts[f"help({name})"] = pydoc.plain(pydoc.render_doc(getattr(module, name)))
    assert [name for name, text in texts.items() if "the specification" in text.lower()] == []


@pytest.mark.parametrize("text", all_blocks("python"))
def test_python_examples_compile(text: str) -> None:
    compile(text, "example", "exec")


@pytest.mark.parametrize("text", all_blocks("yaml"))
def test_yaml_examples_are_scenarios(text: str, tmp_path: Path) -> None:
    file = tmp_path / "example.yaml"
    file.write_text(text)
    for name in re.findall(r"[\w-]+\.(?:pem|key|csv|py)", text):
        there = ROOT / "examples" / name
        (tmp_path / name).write_text(there.read_text() if there.exists() else "")
    load_scenario(file, overrides={} if "target:" in text else ANYWHERE)


@pytest.mark.parametrize("words", commands())
def test_command_lines_are_understood(words: list[str]) -> None:
    command: Any = typer.main.get_command(app)
    while hasattr(command, "commands"):
        command, words = command.get_command(None, words[0]), words[1:]
    known = {name for parameter in command.params for name in (*parameter.opts, *parameter.secondary_opts)}
    assert {word for word in words if re.fullmatch(r"--?[a-z][a-z-]*", word)} - known == set()


def test_the_profile_of_the_how_to_is_one(monkeypatch: pytest.MonkeyPatch) -> None:
    made = ModuleType("quadratic")
    monkeypatch.setitem(sys.modules, "quadratic", made)
    exec(blocks(DOCS / "how-to" / "add-a-profile.md", "python")[0], made.__dict__)
    up, down = made.Quadratic(0, 100, 10.0), made.Quadratic(100, 0, 10.0)
    assert [up.level_at(t_s) for t_s in (0, 5, 9.99, 10)] == [0, 25, 99, 100]
    assert (down.level_at(5), down.end, len(down.moves(100))) == (75, 0, 100)
    assert np.all(np.diff(up.moves(0).offset_s) > 0)
    assert up.describe() == "quadratic from 0 to 100 connections in 10 s"


def test_the_packaged_test_of_the_how_to_is_one(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    made = ModuleType("sizes")
    monkeypatch.setitem(sys.modules, "sizes", made)
    exec(blocks(DOCS / "how-to" / "add-a-packaged-test.md", "python")[0], made.__dict__)
    test = made.SERIES.requested("smoke", sizes=["100"])
    base = load_scenario({"target": "ws://127.0.0.1:9/"}).scenario
    (step,) = test.steps(Target(base, bundled=False))
    scenario = scenario_of(test, base, step)
    assert (scenario.name, scenario.populations[0].traffic.payload[0].size) == ("sizes-100", 100)
    result = test.combine([], ["100"], str(tmp_path))
    write_result(test, result, whole=True, html=True)
    assert read_result(made.SERIES, tmp_path) == result
    assert "1 of 1 sizes were not carried out" in (tmp_path / "sizes-report.html").read_text()


def test_the_exchange_of_the_how_to_is_one(monkeypatch: pytest.MonkeyPatch) -> None:
    made = []
    for name, text in zip(
        ("scenario", "protocols"), blocks(DOCS / "how-to" / "add-an-exchange.md", "python"), strict=True
    ):
        module = ModuleType(f"squall.{name}.shout")
        monkeypatch.setitem(sys.modules, module.__name__, module)
        exec(text, module.__dict__)
        made.append(module)
    exchange = made[0].ShoutExchange(word="hi")
    assert (exchange.sends, exchange.enveloped, exchange.words(None)) == (
        True,
        False,
        "says 'hi', expects it louder",
    )
    talk = made[1].ShoutHandler(exchange, SessionInfo(7, 3, {}), RunContext())
    assert [talk.message(number, 0, 0) for number in (0, 1)] == ["0 hi", "1 hi"]
    frames = [Frame(text, True, 0) for text in (b"1 HI", b"0 hi", b"2 HI", b"\xff", b"9" * 5000)]
    assert [talk.read(frame) for frame in frames] == [
        Answered(1),
        Wrong(0, "not_louder"),
        Unexpected("no_number"),
        Unexpected("no_number"),
        Unexpected("no_number"),
    ]


def test_the_metric_of_the_how_to_can_be_read() -> None:
    example = blocks(DOCS / "how-to" / "add-a-metric.md", "python")[2]
    made = eval(example, dict(vars(catalogue)))
    assert made.name not in catalogue.CATALOGUE
    assert made.read(Totals([], []), EVERYTHING) == Share(0, 0, 0)


COUNT_ANEW = """
import json
from pathlib import Path

import squall
from made_runs import a_run
from squall.engine.tally import NEVER_NS, MessageTally
from squall.metrics.catalogue import CATALOGUE
from squall.metrics.summary import summarise
from squall.metrics.totals import EVERYTHING
from squall.record.run import RunHeader

tally = MessageTally(NEVER_NS)
for _ in range(3):
    COUNT
totals = a_run(tally.take(0, 1, 0, 0))
header = RunHeader(format_version=1, run_id="r", name="r", squall_version="0", started_wall_ns=1, seed=1, run_number=1,
    scenario={}, populations=["main"], types=[["message", "critical"]], plan=[], environment={})
summary = summarise(header, list(totals.phases.values()), totals, None)
print(json.dumps({
    "squall": str(Path(squall.__file__).parent),
    "metric": CATALOGUE["ws_msgs_oversized"].read(totals, EVERYTHING),
    "summary": summary.counters["ws_msgs_oversized"],
}))
"""


def test_a_new_counter_is_a_row_and_the_line_that_counts_it(tmp_path: Path) -> None:
    row, line = (each.strip() for each in blocks(DOCS / "how-to" / "add-a-metric.md", "python")[:2])
    sources = tmp_path / "squall"
    shutil.copytree(ROOT / "src" / "squall", sources, ignore=shutil.ignore_patterns("*.so", "__pycache__"))
    table = sources / "record" / "counters.py"
    text, end = table.read_text(), "\n    @property\n    def not_sent("
    assert text.count(end) == 1
    table.write_text(text.replace(end, f"    {row}\n{end}"))
    found = subprocess.run(
        [sys.executable, "-c", COUNT_ANEW.replace("COUNT", line)],
        env={"PYTHONPATH": f"{tmp_path}:{ROOT / 'tests'}", "SQUALL_PURE": "1"},
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )
    assert found.stderr == ""
    assert json.loads(found.stdout) == {"squall": str(sources), "metric": 3, "summary": 3}


def test_every_exit_code_is_explained() -> None:
    page = (DOCS / "reference" / "exit-codes.md").read_text()
    assert [code for code in ExitCode if f"| {code.value} | `{code.name}` |" not in page] == []
    assert ", ".join(str(code.value) for code in EXIT_PRECEDENCE if code) in page


def test_every_setting_is_explained() -> None:
    page = (DOCS / "reference" / "scenario.md").read_text()
    assert [name for name in Scenario.model_fields if f"`{name}" not in page] == []


def test_every_figure_of_the_account_is_defined() -> None:
    page = (DOCS / "reference" / "definitions.md").read_text()
    figures = {*Connections.__struct_fields__, *Delivery.__struct_fields__}
    assert {name for name in figures if name not in page and name.replace("_", " ") not in page} == set()


def test_the_architecture_names_every_room_and_only_what_is_there() -> None:
    page = (ROOT / "ARCHITECTURE.md").read_text()
    source = ROOT / "src" / "squall"
    rooms = {path.parent.name for path in source.glob("*/__init__.py")} - {"squall"}
    assert {room for room in rooms if f"`{room}/`" not in page and f" {room}/`" not in page} == set()
    files = set(re.findall(r"`((?:[a-z_]+/)*[a-z_]+\.py)`", page))
    missing = {name for name in files if not any(path.match(name) for path in source.rglob("*.py"))}
    assert missing == set()
    assert page.count("\n") < 200


def test_the_page_of_the_run_folder_names_all_that_the_log_has() -> None:
    page = (DOCS / "reference" / "run-folder.md").read_text("utf-8")
    rows = dict(re.findall(r"^\| (\d+) ([a-z ]+) \|", page, re.MULTILINE))
    assert {int(number): words.replace(" ", "_").upper() for number, words in rows.items()} == {
        kind.value: kind.name for kind in Kind
    }
    named_columns = re.search(r"`columns` names its fields.*?the list\s+of them", page, re.DOTALL)
    assert named_columns is not None
    assert set(re.findall(r"`(\w+)`", named_columns[0])) - {"columns"} == set(COLUMNS)
