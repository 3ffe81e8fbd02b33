"""The lines of `squall try`: one for each message, without secrets and without control characters."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from squall.runner.masking import LENGTH_MIN
from squall.scenario.codec import SECRET_NAME
from squall.scenario.urls import MASK

_SIGNS: Final = {"sent": ">", "received": "<", "failed": "!"}
_SHOWN_MAX: Final = 500
_READ_MAX: Final = 20_000
"""Secrets are masked before a message is cut, so that no part of one remains."""
_LEARNED_MAX: Final = 1000
_KEY: Final = rf"(?:(?!author(?!i[sz]))(?:{SECRET_NAME.pattern}|api-key|cookie))[\w-]{{0,40}}"
_SECRET: Final = re.compile(
    rf'{_KEY}(?:\\?"?\s*:\s*\\?"((?:[^"\\]|\\.)+)|"\s*:\s*(\d+)|:([^\r\n]+)(?=\r?\n)|=([^\s&"]+))',
    re.IGNORECASE,
)
"""The value of a key that suggests a secret: a string or number of JSON, a header, a parameter."""


class Transcript:
    """`hide` masks the secrets of the scenario. With `is_raw` nothing is masked or cut."""

    def __init__(self, hide: Callable[[str], str], *, is_raw: bool) -> None:
        self._hide = hide
        self._is_raw = is_raw
        self._learned: set[str] = set()

    def line(self, at_s: float, what: str, payload: bytes, is_text: bool) -> str:
        """The line for a message that was "sent" or "received", or for the text of what "failed"."""
        text = payload.decode(errors="backslashreplace")
        if not is_text:  # secrets cannot be found in an unknown format
            text = f"binary, {len(payload):,} bytes" + (f": {payload!r}" if self._is_raw else "")
        elif not self._is_raw:
            text = self._masked(text[:_READ_MAX])
            if len(text) > _SHOWN_MAX or len(payload) > _READ_MAX:
                text = f"{text[:_SHOWN_MAX]}… ({len(payload):,} bytes)"
        shown = "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)
        return f"{at_s:7.3f} {_SIGNS[what]} {shown}"

    def _masked(self, text: str) -> str:
        text = _SECRET.sub(self._learn, text)
        for secret in sorted(self._learned, key=len, reverse=True):
            text = text.replace(secret, MASK)
        return self._hide(text)

    def _learn(self, found: re.Match[str]) -> str:
        """Mask a value, and remember it: it may come again under another key."""
        secret = next(filter(None, found.groups()))
        if len(secret) >= LENGTH_MIN and len(self._learned) < _LEARNED_MAX:
            self._learned.add(secret)
        return found[0].removesuffix(secret) + MASK
