"""The lines of a history, right and wrong."""

from __future__ import annotations

import pytest

from histories import read, write
from squall.consistency.history import Partition, encode, parse
from squall.errors import ScenarioError

LINE = encode(write("grüß", 10, 20))
SIDES = (("a",), ("b", "c"))


@pytest.mark.parametrize("step", [1, -1])
def test_an_answer_replaces_its_request_in_any_order(step: int) -> None:
    entries = [write(1, 0, None), Partition(SIDES, 2), write(1, 0, 5), Partition(SIDES, 2, 9)]
    history = parse(map(encode, entries[::step]))
    assert (history.operations, history.partitions, history.notes) == ([entries[2]], [entries[3]], [])


def test_the_last_line_may_end_anywhere() -> None:
    line = encode(read(["grüß\n", None, -1.5e-30], 30, 40, fresh=False))
    for length in range(1, len(line) - 1):
        history = parse([LINE, line[:length]])
        assert (len(history.operations), history.is_truncated) == (1, True)
    assert len(parse([LINE, line[:-1]]).operations) == 2


def test_duplicates_overlaps_and_unknown_fields_are_noted() -> None:
    history = parse([LINE, b"\n", LINE.replace(b"{", b'{"outcom":1,'), encode(read(None, 15, 16, client=10))])
    assert len(history.operations) == 2
    assert history.notes == [
        "unknown fields were ignored: 'outcom'",
        "duplicate lines, left out: 1",
        "operations that overlap an earlier one of their client, taken as concurrent: 1",
    ]


def test_values_are_compared_as_json() -> None:
    values = [{"a": 1, "b": 2}, {"b": 2, "a": 1}, '{"a":1,"b":2}', True, 1, "1"]
    history = parse(encode(write(value, at, at)) for at, value in enumerate(values))
    assert len({each.value for each in history.operations}) == 5


def test_half_of_the_nodes_are_no_quorum() -> None:
    assert Partition((("a", "b"), ("c", "d")), 0).without_quorum == set("abcd")
    assert Partition(SIDES, 0).without_quorum == {"a"}


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (LINE[:12] + b"\n", "truncated"),
        (b"hello", "malformed"),
        (b"[1]", "Expected `object`"),
        (LINE.replace(b"value", b"val"), "missing required field `value`"),
        (LINE.replace(b"write", b"put"), "put"),
        (LINE.decode().encode("latin-1"), "utf-8"),
        (encode(write(1, 5, 4)), "the clock has stepped"),
        (encode(write(1, 5, None, outcome="ok")), "`end_ns` is missing"),
        (encode(write(1, 5, 6, outcome="mismatch")), "only a cas"),
        (encode(write("no", 5, 6, op="health")), "true or false"),
        (encode(Partition((("a",), ("a",)), 0)), "listed twice"),
    ],
)
def test_a_wrong_line_is_named(line: bytes, message: str) -> None:
    with pytest.raises(ScenarioError, match=f"line 2: .*{message}"):
        parse([LINE, line])
