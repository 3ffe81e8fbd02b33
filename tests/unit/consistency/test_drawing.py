"""The timeline of a counter-example."""

from __future__ import annotations

from histories import read, write
from squall.consistency.check import Example
from squall.consistency.drawing import draw


def test_bars_keep_the_order_of_starts_and_ends() -> None:
    assert draw(Example("Title", [read(None, 9, 9), write("a", 1, 5, node="n"), write(2, 3, None)])) == [
        "Title",
        '  |-------|          write x = "a"',
        "                       client 1 on n, 1 ns to 5 ns",
        "      |----------->  write x = 2 (unknown)",
        "                       client 3, from 3 ns",
        "              |      read x -> null",
        "                       client 9, 9 ns to 9 ns",
    ]


def test_any_example_fits_a_terminal() -> None:
    operations = [write("v" * 999, at, at + 1, key="\x1b[2J\n") for at in range(10**18, 10**18 + 200, 2)]
    lines = draw(Example("Title", operations))
    assert all(len(line) <= 80 and line.isprintable() for line in lines)
    assert "84 earlier operations" in lines[1]
    assert "1000000000.000000199" in "".join(lines)
