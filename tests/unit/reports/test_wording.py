from __future__ import annotations

import msgspec
import pytest

from squall.metrics.summary_document import DeliverySuccess, TroubleCount
from squall.record.snapshots import Event
from squall.record.verdicts import Validity, Verdict
from squall.reports.document import printable
from squall.reports.wording import delivered_share, failure, notes, verdict_sentence
from unit.reports import reported


def test_a_record_that_misses_something_is_said_to() -> None:
    record, summary = reported.passed()
    assert verdict_sentence(record, summary) == "PASSED: all 12 required bounds held."
    cut = msgspec.structs.replace(record, complete=False)
    assert verdict_sentence(cut, summary).endswith("; the record is not complete.")


def test_a_warning_names_its_first_reason_and_counts_the_others() -> None:
    record, summary = reported.passed()
    said = msgspec.structs.replace(
        summary.verdict, outcome="warning", reasons=["it was slow", "two", "three"]
    )
    sentence = verdict_sentence(record, msgspec.structs.replace(summary, verdict=said))
    assert sentence == "WARNING: it was slow, and 2 more reasons."


def test_an_interrupted_run_names_the_bounds_that_it_leaves_open() -> None:
    record, summary = reported.passed()
    judged = [
        msgspec.structs.replace(each, truth="unknown") if place < 2 else each
        for place, each in enumerate(summary.verdict.judgements or ())
    ]
    said = msgspec.structs.replace(
        summary.verdict,
        outcome="warning",
        judgements=judged,
        reasons=["the run was interrupted", "unknown: the first", "unknown: the second"],
    )
    sentence = verdict_sentence(record, msgspec.structs.replace(summary, verdict=said))
    assert (
        sentence == f"WARNING: the run was interrupted; that leaves open: {judged[0].name}, {judged[1].name}."
    )


def test_an_invalid_run_says_what_it_leaves_open() -> None:
    record, summary = reported.passed()
    verdict = msgspec.structs.replace(
        record.verdict,
        outcome="warning",
        validity=Validity(valid=False, reasons=("squall sent late", "more")),
    )
    record = msgspec.structs.replace(record, verdict=verdict)

    def sentence(undecided: int) -> str:
        judged = [
            msgspec.structs.replace(each, truth="unknown") if place < undecided else each
            for place, each in enumerate(summary.verdict.judgements or ())
        ]
        said = msgspec.structs.replace(summary.verdict, outcome="warning", judgements=judged)
        return verdict_sentence(record, msgspec.structs.replace(summary, verdict=said))

    assert sentence(0) == "WARNING: squall sent late; all 12 required bounds held."
    assert sentence(3) == (
        "WARNING: squall sent late, so 3 of 12 required bounds cannot be judged; the other 9 held."
    )
    assert sentence(12) == "WARNING: squall sent late, so 12 of 12 required bounds cannot be judged."


def test_what_changes_how_figures_are_read_is_noted() -> None:
    record, summary = reported.passed()
    assert notes(record, summary) == []
    verdict = Verdict(
        outcome="warning",
        validity=Validity(valid=False, reasons=("sent late",)),
        exit_code=110,
        reasons=(),
        judgements=(),
    )
    record = msgspec.structs.replace(
        record, verdict=verdict, events=(Event(at_ns=0, kind="store", text="no space\x1b[2J left"),)
    )
    summary = msgspec.structs.replace(
        summary,
        verdict=msgspec.structs.replace(summary.verdict, stopped_by="interrupted", warnings=["seconds late"]),
        events_complete=False,
        window_exceeded=2,
        service_unmeasured=3,
        invalid_utf8=4,
    )
    said = notes(record, summary)
    assert said[:3] == ["INVALID: sent late", "warning: seconds late", "stopped by: interrupted"]
    assert said[3] == "store: no space\ufffd[2J left"
    assert len(said) == 8
    assert "invalid UTF-8: 4;" in said[7]
    assert "1007" in said[7]


@pytest.mark.parametrize(
    ("lower", "upper", "text"),
    [
        (None, None, "not measured"),
        (1.0, 1.0, "100 % of sent"),
        (0.99996, 1.0, "between 99.996 % and 100 % of sent"),
        (0.98598, 0.98641, "about 98.6 % of sent"),
    ],
)
def test_delivery_success_is_a_share_or_two_ends(lower: float | None, upper: float | None, text: str) -> None:
    assert delivered_share(DeliverySuccess(lower=lower, upper=upper)) == text


def test_short_forms() -> None:
    found = TroubleCount(step="upgrade", kind="status_403", blame="target", count=2)
    assert failure(found) == "upgrade status 403 (target)"


@pytest.mark.parametrize(
    ("least", "most", "words"),
    [
        (0, 0, "target"),
        (9, 9, "squall's own faults"),
        (4, 4, "target; 4 of them squall's own faults"),
        (0, 4, "target; up to 4 of them squall's own faults, the log does not settle it"),
        (2, 4, "target; 2 to 4 of them squall's own faults, the log does not settle it"),
    ],
)
def test_of_an_error_it_is_said_how_many_squalls_own_faults_are(least: int, most: int, words: str) -> None:
    found = TroubleCount(
        step="open", kind="reset", blame="target", count=9, by_faults=least, by_faults_most=most
    )
    assert failure(found) == f"open reset ({words})"
    assert printable("a\tb\n\x07c") == "a b \ufffdc"
