"""Limits of bounds: in the metric's unit, whatever unit they were written in."""

from __future__ import annotations

import pytest

from squall.errors import ScenarioError
from squall.verdict.expressions import read_limit, read_operator


@pytest.mark.parametrize(
    ("text", "unit", "limit"),
    [
        ("200", "ms", 200),
        ("0.2 s", "ms", 200),
        (".5", "ms", 0.5),
        ("1,000", "ms", 1000),
        ("1 000", "ms", 1000),
        ("1,000 ms", "ms", 1000),
        ("1%", "share", 0.01),
        ("0.01", "share", 0.01),
        ("512MiB", "bytes", 512 << 20),
        ("10k", "messages", 10_000),
        ("-1", "cores", -1),
        ("2.5", "cores", 2.5),
    ],
)
def test_a_limit_is_in_the_unit_of_its_metric(text: str, unit: str, limit: float) -> None:
    assert read_limit(text, unit) == limit


@pytest.mark.parametrize(
    ("text", "unit", "words"),
    [
        ("1.000", "ms", "write 1 or 1000"),
        ("1,5", "ms", "write 1.5"),
        ("10.000", "messages", "write 10 or 10000"),
        ("5ms", "messages", '"5ms" is not a number of messages'),
        ("1,5%", "share", "write 1.5%"),
        ("5", "share", "write 5% or 0.05"),
    ],
)
def test_what_is_no_clear_limit_is_refused(text: str, unit: str, words: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        read_limit(text, unit, part=unit == "share")
    assert words in caught.value.message


def test_a_share_of_what_may_be_above_all_may_be_so_too() -> None:
    assert read_limit("1.2", "share") == 1.2


def test_an_operator_has_one_form() -> None:
    assert [read_operator(sign) for sign in ("<", "===", "≤", "≥")] == ["<", "==", "<=", ">="]
