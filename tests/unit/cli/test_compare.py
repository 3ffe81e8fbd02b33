"""`squall compare` and `squall history` on baseline files, and their refusals."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from compared_runs import SPREAD, a_run, side
from squall.metrics.key_figures import RunFigures
from squall.series.compare_sides import deciding_command
from squall.store.baseline import add_to_baseline

Squall = Callable[..., Any]
URL = "ws://127.0.0.1:1/"


def store(folder: Path, **files: list[RunFigures]) -> None:
    for name, runs in files.items():
        for run in runs:
            add_to_baseline(folder / f"{name}.json", run)


@pytest.mark.parametrize(
    ("new", "code", "word"),
    [(side(1), 0, "PASSED"), (side(1, 22), 99, "FAILED"), (side(100, 22), 112, "UNKNOWN")],
)
def test_all_outputs_agree(
    squall: Squall, tmp_path: Path, new: list[RunFigures], code: int, word: str
) -> None:
    store(tmp_path, new=new, old=side(0))
    done = squall("compare", "new.json", "--baseline", "old.json", "--out", "out", "--junit", "ci/junit.xml")
    assert (done.code, done.err) == (code, "")
    assert ("least detectable change: response p50 +5.0 %" in done.out) == (code != 112)
    assert (f"squall compare {URL} --against OLD_URL" in done.out) == (code == 112)
    assert max(map(len, done.out.partition("folder:")[0].splitlines())) <= 80
    suite = ElementTree.parse(tmp_path / "ci/junit.xml").getroot()
    assert (suite.get("failures") != "0", suite.get("errors") != "0") == (code == 99, code == 112)
    for name in ("comment.md", "compare.md", "compare-report.html", "compare.json"):
        assert word in (tmp_path / "out" / name).read_text()
    assert "](" not in (tmp_path / "out/comment.md").read_text()
    assert word in squall("show", "out").out


@pytest.mark.parametrize("against", [("--against", "a.json"), ("--against=a.json",)])
def test_all_values_after_against_are_old(squall: Squall, tmp_path: Path, against: tuple[str, ...]) -> None:
    store(tmp_path, new=side(1), a=side(0)[:3], b=side(0)[2:])
    done = squall("compare", "new.json", *against, "b.json", "--tolerance", "7%")
    assert f"old: 6 runs of {URL}\nnew: 6 runs" in done.out
    assert "no regression of more than 7 %" in done.out


def test_of_a_baseline_the_matching_earlier_runs_count(squall: Squall, tmp_path: Path) -> None:
    new = side(100, 22, SPREAD * 2)
    store(tmp_path, new=new, old=[a_run(-1, generator={"cores": "8"}), *side(0, 20, SPREAD * 2), new[0]])
    done = squall("compare", "new.json", "--baseline", "old.json")
    assert done.code == 99
    assert "old: 12 runs" in done.out
    assert "left out 1 run of the baseline" in done.out


def test_a_pass_says_if_noise_could_hide_a_regression(squall: Squall, tmp_path: Path) -> None:
    store(tmp_path, steady=side(1), noisy=side(1, 20, (0.7, 0.8, 1, 1, 1.2, 1.4)), old=side(0))
    assert "Noise could hide" in squall("compare", "noisy.json", "--baseline", "old.json").out
    assert "Noise" not in squall("compare", "steady.json", "--baseline", "old.json").out


def test_text_of_a_baseline_stays_text(squall: Squall, tmp_path: Path) -> None:
    text = "<img src=x>\x1b[2J"
    store(tmp_path, new=side(1, target=text, scenario={"x": text}), old=side(0))
    done = squall("compare", "new.json", "--baseline", "old.json", "--out", "out")
    assert "\x1b" not in done.out + squall("history", "new.json").out
    assert "<img" not in (tmp_path / "out/compare-report.html").read_text()


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        ("compare new.json", 104, "either --against or --baseline"),
        ("compare --against old.json new.json", 104, "NEW is missing"),
        ("compare new.json --against new.json", 104, "on both sides"),
        ("compare new.json --against old.json --tolerance 5", 104, "write 5% or 0.05"),
        ("compare new.json --against old.json -c 5", 104, "nothing is run"),
        ("compare new.json --against old.json --runs 5", 104, "nothing is run"),
        ("compare chat.yaml --baseline old.json", 104, "--scenario chat.yaml"),
        (f"compare {URL} new.json --against {URL}", 104, "both a URL and files"),
        (f"compare {URL} --against {URL} --runs 1k", 104, "between 1 and 100"),
        (f"compare {URL} --against http://127.0.0.1:1/", 104, "ws://"),
        ("compare new.json --baseline none.json", 111, "--save-baseline"),
        ("compare new.json --against .", 111, "not the folder of a run"),
        ("compare --baseline old.json", 111, "there are none under runs"),
        (f"echo {URL} --save-baseline .", 111, "is not a file"),
        ("history nothing", 111, "no run of 'nothing'"),
    ],
)
def test_mistakes_are_named(squall: Squall, tmp_path: Path, arguments: str, code: int, words: str) -> None:
    store(tmp_path, new=[a_run(1)], old=[a_run(0)])
    done = squall(*arguments.split())
    assert (done.code, done.out) == (code, "")
    assert words in done.err


@pytest.mark.parametrize(
    ("command", "flags"),
    [
        (
            "squall run --insecure 'my chat.yaml' --out=a -c 5 --save-baseline b.json",
            "--insecure --scenario 'my chat.yaml' -c 5",
        ),
        ("squall echo --insecure ws://new/ --web -H 'X: ***'", "--insecure -H 'X: ***'"),
        ("squall connect ws://new/ -d 1m", "--exchange idle -d 1m"),
        ("squall compare ws://new/ --against a b --runs 2 --scenario c.yaml", "--scenario c.yaml"),
        ("squall run chat.py:Chat -t ws://new/", "--scenario chat.py:Chat"),
        ("Python API", "--scenario FILE"),
    ],
)
def test_the_deciding_command_has_the_same_load(command: str, flags: str) -> None:
    new, old = a_run(1, target="ws://new/", command=command), a_run(0, target="ws://old/")
    assert deciding_command(new, old, 0.05) == f"squall compare ws://new/ --against ws://old/ {flags}"


def test_the_history_has_a_line_and_a_bar_for_each_run(squall: Squall, tmp_path: Path) -> None:
    slower = a_run(
        3, figures={"response_p95": 80}, errors=3, generator={"squall version": "0.1.0", "cores": "4"}
    )
    store(tmp_path, main=[a_run(0), a_run(1, name="other"), a_run(2, scenario={}), slower])
    assert squall("history", "main.json").out.splitlines()[2:] == [
        "   started (UTC)  outcome    p50    p95  throughput  errors  response p95",
        "2026-01-31 12:00  passed   20 ms  40 ms       100/s       0  ███████",
        "  -- cores was 2, is 4",
        "2026-01-31 12:03  passed       –  80 ms           –       3  ██████████████",
        "",
        "not shown: 1 run of this name with other settings (see `squall runs`)",
        "",
        "runs with other names: other",
    ]
    listed = json.loads(squall("history", "main.json", "--json", "--limit", "1").out)
    assert [run["run_id"] for run in listed] == ["run-3"]
    assert squall("history").out == "no single runs under runs\n"
