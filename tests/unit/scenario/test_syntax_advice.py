"""What is said to those whose line a parser did not understand."""

from __future__ import annotations

import pytest

from squall.scenario.text_files import odd_lines, toml_advice, yaml_advice


@pytest.mark.parametrize(
    ("text", "line", "words"),
    [
        ("load:\n\thold: 5s", 2, "a tab indents the line"),
        ("target = ws://h/", 1, "NAME: VALUE"),
        ("a: 1\nb: @x", 2, "needs quotes"),
        ("a: {b: >9}", 1, "needs quotes"),
        ('a: "C:\\x"', 1, "single quotes"),
        ("a:1\nb: 2", 2, "add a space after the colon (line 1)"),
        ("a: b: c", 1, "text with a colon"),
        ("load:\n  a: 1\n   b: 2", 3, "need the same indentation"),
        ("a:\u00a01\nb: 2", 2, "line 1 has a no-break space"),
        ("a: [x", 1, ""),
    ],
)
def test_yaml_is_explained_by_the_line(text: str, line: int, words: str) -> None:
    assert words in yaml_advice(text, line)
    assert bool(words) == bool(yaml_advice(text, line))


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("target: ws://h/", "NAME = VALUE"),
        ('a = {b = "c",}', "remove the comma"),
        ("a = True", "true and false"),
        ("hold = 30s", "text needs quotes"),
        ("a = “b”", "a typographic quote"),
    ],
)
def test_toml_is_explained_by_the_line(text: str, words: str) -> None:
    assert words in toml_advice(f"x = 1\r\n{text}\r\n", 2)


def test_lines_with_characters_that_only_look_plain_are_named() -> None:
    assert odd_lines("a: é\r\nb:\u00a01\n– c") == {2: "a no-break space", 3: "a typographic dash (–)"}
