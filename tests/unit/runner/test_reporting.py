"""The files that a run leaves, and where."""

from __future__ import annotations

import json
import re
from pathlib import Path

import msgspec
import pytest

from squall.errors import StoreError
from squall.reports.data_files import summary_json
from squall.reports.html_report import html_report
from squall.reports.junit_report import junit_xml
from squall.reports.terminal_report import terminal_report
from squall.runner.reporting import HTML_FILE, SUMMARY_FILE, summary_of, totals_of, write_all
from unit.reports import reported


def test_junit_is_written_where_it_is_asked_for(tmp_path: Path) -> None:
    record, summary = reported.passed()
    file = tmp_path / "artifacts" / "deep" / "junit.xml"
    write_all(record, summary, tmp_path, csv=False, markdown=False, html=False, junit=str(file))
    assert file.read_bytes() == junit_xml(record, summary)
    assert json.loads((tmp_path / SUMMARY_FILE).read_bytes())["run_id"] == summary.run_id


@pytest.mark.parametrize("place", ["taken", "file/junit.xml"])
def test_a_place_that_cannot_be_written_is_named_and_the_summary_is_there(tmp_path: Path, place: str) -> None:
    (tmp_path / "taken").mkdir()
    (tmp_path / "file").touch()
    with pytest.raises(StoreError, match=place.partition("/")[0]):
        write_all(
            *reported.passed(), tmp_path, csv=False, markdown=False, html=False, junit=str(tmp_path / place)
        )
    assert (tmp_path / SUMMARY_FILE).exists()


def test_the_label_of_the_environment_reaches_every_report(tmp_path: Path) -> None:
    record, summary = reported.passed()
    labelled = msgspec.structs.replace(summary, test_environment="production-like")
    write_all(record, labelled, tmp_path, junit=str(tmp_path / "junit.xml"))
    for name in ("summary.json", "summary.md", "junit.xml"):
        assert "production-like" in (tmp_path / name).read_text(), name
    assert "production-like" in terminal_report(record, labelled).plain


def test_the_summary_for_people_has_its_pictures_beside_it(tmp_path: Path) -> None:
    write_all(*reported.passed(), tmp_path, csv=False, html=False)
    pictures = re.findall(r"!\[[^\]]+\]\(([^)]+)\)", (tmp_path / "summary.md").read_text())
    assert len(pictures) == 4
    assert {path.relative_to(tmp_path).as_posix() for path in tmp_path.rglob("*.svg")} == set(pictures)
    assert not (tmp_path / HTML_FILE).exists()


def test_the_html_report_is_written_unless_it_is_not_wanted(tmp_path: Path) -> None:
    write_all(*reported.passed(), tmp_path, csv=False, markdown=False)
    assert (tmp_path / HTML_FILE).read_text() == html_report(*reported.passed())
    assert not (tmp_path / "charts").exists()


def test_the_summary_is_the_one_that_the_run_wrote(tmp_path: Path) -> None:
    record, summary = reported.passed()
    own = msgspec.structs.replace(summary, peak_latency_ms=123.0)
    (tmp_path / SUMMARY_FILE).write_bytes(summary_json(own))
    assert summary_of(record, tmp_path) == own


@pytest.mark.parametrize("content", [None, b"", b'{"format_version": 1}'])
def test_it_is_computed_again_where_that_cannot_be(tmp_path: Path, content: bytes | None) -> None:
    record, summary = reported.troubled()
    if content is not None:
        (tmp_path / SUMMARY_FILE).write_bytes(content)
    assert summary_of(record, tmp_path) == summary


def test_a_long_run_that_was_stored_without_growth_is_computed_again(tmp_path: Path) -> None:
    record, summary = reported.passed()
    older = msgspec.structs.replace(summary, growth=None, duration_s=3600)
    (tmp_path / "summary.json").write_bytes(msgspec.json.encode(older))
    assert summary_of(record, tmp_path) == summary


def test_what_an_incomplete_run_says_of_itself_is_not_believed(tmp_path: Path) -> None:
    record, summary = reported.killed()
    (tmp_path / SUMMARY_FILE).write_bytes(summary_json(reported.passed()[1]))
    assert summary_of(record, tmp_path) == summary


def test_totals_know_the_types_that_became_known_late() -> None:
    record, _ = reported.passed()
    late = msgspec.structs.replace(record.phases[1], types=[["chat", "typing"]])
    changed = msgspec.structs.replace(record, phases=(record.phases[0], late))
    assert totals_of(changed).types == (("chat", "typing"),)


def test_totals_know_whose_messages_are_acknowledged() -> None:
    record, _ = reported.passed()
    exchanges = {
        "echo": {"kind": "echo"},
        "ack": {"kind": "ack", "evidence": "receiver"},
        "push": {"kind": "acked_push", "acknowledges": True},
        "mute": {"kind": "acked_push", "acknowledges": False},
    }
    populations = [{"name": name, "exchange": exchange} for name, exchange in exchanges.items()]
    header = msgspec.structs.replace(record.header, scenario={"populations": populations})
    totals = totals_of(msgspec.structs.replace(record, header=header))
    assert totals.acknowledged == {"ack": "service", "push": "client"}
