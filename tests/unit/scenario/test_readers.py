"""Which file is read how."""

from __future__ import annotations

from pathlib import Path

import pytest

from squall.errors import ScenarioError
from squall.scenario.models import Scenario, Target
from squall.scenario.readers import read_source


def _file(folder: Path, name: str, content: str | bytes) -> Path:
    file = folder / name
    file.write_bytes(content if isinstance(content, bytes) else content.encode())
    return file


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("s.yaml", "target: ws://h/"),
        ("s.YML", "\ufefftarget: ws://h/"),
        ("s.toml", 'target = "ws://h/"'),
        ("s.toml", "# made on Windows\r\ntarget = 'ws://h/'\r\n"),
        ("s.toml", "# made on an old Mac\rtarget = 'ws://h/'\r"),
        ("s.py", "scenario = {'target': 'ws://h/'}"),
    ],
)
def test_a_file_is_read_by_its_suffix(tmp_path: Path, name: str, content: str) -> None:
    source = read_source(_file(tmp_path, name, content))
    assert source.tree == {"target": "ws://h/"}
    assert (source.name, source.folder) == (name, tmp_path)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize(
    ("name", "text"), [("s.yaml", "# é\nname: ada\n"), ("s.toml", "# é\nname = 'ada'\n")]
)
def test_a_file_is_the_same_in_every_encoding_and_with_all_line_ends(
    tmp_path: Path, name: str, text: str, end: str, encoding: str
) -> None:
    assert read_source(_file(tmp_path, name, text.replace("\n", end).encode(encoding))).tree == {
        "name": "ada"
    }


def test_yaml_knows_its_lines_and_the_others_do_not(tmp_path: Path) -> None:
    assert read_source(_file(tmp_path, "s.yaml", "\ntarget: ws://h/")).places == {("target",): "s.yaml:2"}
    assert read_source(_file(tmp_path, "s.toml", 'target = "ws://h/"')).places == {}


def test_a_scenario_in_code_gives_what_was_set_in_it(tmp_path: Path) -> None:
    scenario = Scenario(target=Target(url=("ws://u:p@h/",)))
    assert read_source(scenario).tree == {"target": {"url": ["ws://u:p@h/"]}}
    code = "from squall.scenario.models import *\nscenario = Scenario(target=Target(url=('ws://u:p@h/',)))\n"
    assert read_source(_file(tmp_path, "s.py", code)).tree == {"target": {"url": ["ws://u:p@h/"]}}
    assert read_source({"a": 1}).name == "code"


@pytest.mark.parametrize(
    ("name", "content", "words"),
    [
        ("s.txt", "{}", "ends in .yaml, .yml, .json, .toml, .py"),
        ("s", "target: ws://h/", "ends in .yaml, .yml, .json, .toml, .py; rename it, as in s.yaml"),
        ("s.yaml.txt", "target: ws://h/", "rename it, as in s.yaml"),
        (
            "s.yaml",
            "# a\n\ntarget:ws://h/",
            "not a mapping of settings; add a space after the colon (line 3)",
        ),
        ("s.toml", "target: ws://h/", "in TOML a setting is written NAME = VALUE"),
        ("s.yaml", "", "it is empty"),
        ("s.yaml", "- hunter2", "not a mapping"),
        ("s.yaml", "hunter2", "not a mapping"),
        ("s.yaml", b"target: \xff", "line 1, character 9: byte 0xFF"),
        ("s.yaml", b"#" * (1 << 20) + b"\n", "larger than 1 MiB"),
        ("s.toml", "a = hunter2", "not valid TOML"),
        ("s.toml", "a = 1\na = 2", "it is given twice"),
        ("s.toml", "a = " + "[" * 5000, "nested too deep"),
    ],
)
def test_a_file_that_is_no_scenario_is_refused(
    tmp_path: Path, name: str, content: str | bytes, words: str
) -> None:
    with pytest.raises(ScenarioError) as caught:
        read_source(_file(tmp_path, name, content))
    assert words in str(caught.value)
    assert "hunter2" not in str(caught.value)


def test_a_file_that_is_not_there_or_is_a_folder_is_named(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match=r"nowhere\.yaml: No such file"):
        read_source(tmp_path / "nowhere.yaml")
    (tmp_path / "folder.yaml").mkdir()
    with pytest.raises(ScenarioError, match=r"folder\.yaml: Is a directory"):
        read_source(str(tmp_path / "folder.yaml"))
