"""The lines of `squall try`."""

from __future__ import annotations

import pytest

from squall.cli.transcript import Transcript


def shown(*texts: str, is_raw: bool = False, is_text: bool = True) -> str:
    transcript = Transcript(lambda text: text.replace("known", "***"), is_raw=is_raw)
    return [transcript.line(1, "sent", text.encode(), is_text) for text in texts][-1].removeprefix(
        "  1.000 > "
    )


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ('{"accessToken": "a\\"b", "author": "ann"}', '{"accessToken": "***", "author": "ann"}'),
        ('40{"Authorization":"Bearer x","passcode":1234}', '40{"Authorization":"***","passcode":***}'),
        ("CONNECT\npasscode:a b\n\n\0", r"CONNECT\npasscode:***\n\n\x00"),
        ('login(password: "x") /?api_key=y&n=known', 'login(password: "***") /?api_key=***&n=***'),
        ("é\x1b[2J\r", r"é\x1b[2J\r"),
    ],
)
def test_secrets_are_masked_and_control_characters_escaped(text: str, line: str) -> None:
    assert shown(text) == line


def test_a_secret_stays_masked_under_another_key() -> None:
    assert shown('{"token":"hush"}', '{"resume":"hush"}') == '{"resume":"***"}'


def test_a_long_message_is_masked_before_it_is_cut() -> None:
    assert shown("x" * 497 + "known" + "x" * 498) == "x" * 497 + "***… (1,000 bytes)"


def test_only_raw_shows_everything() -> None:
    assert shown("token=known" * 99, is_raw=True) == "token=known" * 99
    assert shown("hush", is_text=False) == "binary, 4 bytes"
    assert shown("hush", is_text=False, is_raw=True) == "binary, 4 bytes: b'hush'"
