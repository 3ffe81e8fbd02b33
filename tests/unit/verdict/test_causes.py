"""Causes in words: each trouble has some, and the most frequent one comes first."""

from __future__ import annotations

import pytest

from squall.record.failures import Failure
from squall.verdict.causes import by_failure, cause_of, is_lasting, summarize


@pytest.mark.parametrize(
    ("failure", "words", "advice"),
    [
        (Failure("resolve", "name_not_found", "network"), "unknown host name", "URL"),
        (Failure("connect", "refused", "target"), "refused", "port"),
        (Failure("connect", "no_local_port", "tester"), "no local port left", "--source-address"),
        (Failure("connect", "too_many_files", "tester"), "no more open files", "ulimit -n"),
        (Failure("tls", "certificate_untrusted", "target"), "not trusted", "--ca-file"),
        (
            Failure("upgrade", "status_200", "target"),
            "an ordinary HTTP answer (200)",
            "not a WebSocket service",
        ),
        (Failure("upgrade", "status_301", "target"), "301 at the upgrade", "redirects"),
        (Failure("upgrade", "status_401", "target"), "401 at the upgrade", "Authorization"),
        (Failure("upgrade", "status_404", "target"), "404 at the upgrade", "path"),
        (Failure("upgrade", "status_503", "target"), "503 at the upgrade", "limits"),
        (Failure("upgrade", "something_new", "target"), "something new at the step upgrade", ""),
        (Failure("opening", "refused", "target"), "refused at login", "opening"),
        (Failure("opening", "refused_at_step_2", "target"), "refused at login, step 2", "opening"),
        (Failure("opening", "closed_1008", "target"), "refused at login", "opening"),
        (Failure("opening", "timeout", "target"), "no answer at login", "opening"),
        (Failure("open", "closed_4000", "target"), "closed with 4000", ""),
        (Failure("open", "closed_1013", "target"), "1013", "limits"),
    ],
)
def test_each_trouble_has_words(failure: Failure, words: str, advice: str) -> None:
    found = cause_of(failure)
    assert words in found.words
    assert advice in found.advice
    assert bool(advice) == bool(found.advice)


def test_the_most_frequent_comes_first_and_gives_the_advice() -> None:
    kinds = {"status_401": 5, "status_404": 2, "status_503": 1, "status_500": 1}
    troubles = {Failure("upgrade", kind, "target"): count for kind, count in kinds.items()}
    words, advice = summarize(troubles, 20, "sessions")
    assert (
        words
        == "401 at the upgrade: 5 of 20 sessions; 404 at the upgrade: 2; 503 at the upgrade: 1; others: 1"
    )
    assert "Authorization" in advice


def test_what_cells_count_by_words_is_read_back() -> None:
    failure = Failure("opening", "closed_1008", "target")
    assert by_failure({failure.in_words: 3}) == {failure: 3}


@pytest.mark.parametrize(
    ("failure", "lasts"),
    [
        (Failure("resolve", "name_not_found", "network"), True),
        (Failure("resolve", "resolver_failed", "network"), False),
        (Failure("connect", "refused", "target"), True),
        (Failure("connect", "timeout", "network"), False),
        (Failure("connect", "no_local_port", "tester"), False),
        (Failure("tls", "certificate_untrusted", "target"), True),
        (Failure("upgrade", "status_200", "target"), True),
        (Failure("upgrade", "status_401", "target"), True),
        (Failure("upgrade", "status_429", "target"), False),
        (Failure("upgrade", "status_503", "target"), False),
        (Failure("upgrade", "closed", "target"), False),
        (Failure("open", "closed_1008", "target"), False),
    ],
)
def test_what_another_try_may_mend_does_not_last(failure: Failure, lasts: bool) -> None:
    assert is_lasting(failure) == lasts


def test_a_result_comes_first_and_what_most_were_told_is_quoted() -> None:
    kicked, reset = Failure("open", "closed_4001", "target"), Failure("open", "reset", "network")
    told = {f"{kicked.in_words}: you were: kicked": 3, f"{reset.in_words}: no": 1}
    found = summarize({kicked: 4, reset: 2}, 9, "connections", result="dropped", explanations=told)
    assert found.words == 'dropped: closed with 4001 ("you were: kicked") (4 of 9 connections; reset: 2)'
