"""Reads text files as people save them, in any encoding that can be recognised, and gives advice for syntax errors.

A byte-order mark determines the encoding; without one, UTF-16 is recognised by its zero bytes, and everything else must be
UTF-8. Parsers name positions and tokens; the author of a line needs to know about the tab, the quote or the colon. No
message quotes more than one character, because a line may contain a secret.
"""

from __future__ import annotations

import codecs
import os
import re
from pathlib import Path
from typing import Final

from squall.errors import ScenarioError

_BOMS: Final = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # before UTF-16, whose mark is the beginning of this one
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_NOT_TEXT: Final = (
    (b"PK\x03\x04", "a spreadsheet (.xlsx, .ods) or another ZIP archive"),
    (b"\xd0\xcf\x11\xe0", "an Excel file (.xls)"),
    (b"\x1f\x8b", "compressed (gzip)"),
    (b"%PDF-", "a PDF"),
    (b"{\\rtf", "rich text (RTF)"),
    (b"<!doctype html", "a web page (HTML)"),
    (b"<html", "a web page (HTML)"),
    (b"<table", "a web page (HTML)"),
    (b"<?xml", "XML"),
)
_DOS_END: Final = "\x1a"
"""The end-of-file character of old DOS and Windows programs."""
_LEGACY: Final = "cp1252"
"""Windows' "ANSI" encoding in Western Europe and America: the most likely one if the text is not UTF-8."""


def read_text(file: Path, *, shown_as: str, bytes_max: int) -> str:
    """The text of a file, its line ends unchanged.

    Raises:
        ScenarioError: it cannot be read, is larger than `bytes_max`, or is not text; `shown_as` is the file's name in
            the message.
    """
    try:
        with file.open("rb") as stream:
            is_too_large = os.fstat(stream.fileno()).st_size > bytes_max
            content = b"" if is_too_large else stream.read(bytes_max + 1)
    except OSError as error:
        raise ScenarioError(f"{shown_as}: {error.strerror}") from None
    if is_too_large or len(content) > bytes_max:
        raise ScenarioError(f"{shown_as}: larger than {bytes_max >> 20} MiB, which is the limit")
    try:
        return decoded(content)
    except ValueError as error:
        raise ScenarioError(f"{shown_as}: {error}") from None


def decoded(content: bytes) -> str:
    """Decode these bytes, without a byte-order mark.

    Raises:
        ValueError: they are not text, or in an unknown encoding; says where, and what to do.
    """
    start = content[:16].lstrip().lower()
    for beginning, what in _NOT_TEXT:
        if start.startswith(beginning.lower()):
            raise ValueError(f"is {what}, not plain text: save it as text in UTF-8")
    mark, encoding = next(
        ((mark, name) for mark, name in _BOMS if content.startswith(mark)), (b"", _guess_encoding(content))
    )
    try:
        text = content.removeprefix(mark).decode(encoding).removesuffix(_DOS_END)
    except UnicodeDecodeError as error:
        if encoding != "utf-8":
            raise ValueError(f"is marked as {encoding.upper()}, and is not: save it as UTF-8") from None
        raise ValueError(_not_utf8(content.removeprefix(mark), error.start)) from None
    if "\0" in text:
        line = _normalise_newlines(text[: text.index("\0")]).count("\n") + 1
        raise ValueError(f"line {line}: a zero byte, which text never has; save the file as text in UTF-8")
    if text.lstrip().startswith("```"):
        raise ValueError("begins with ```, as a block in Markdown does: remove the lines with ```")
    return text


def _guess_encoding(content: bytes) -> str:
    """UTF-16 has a zero byte in each ASCII character: the second one, or in big-endian order the first."""
    sample = content[:1024]
    first, second = sample[::2].count(0), sample[1::2].count(0)
    if first == second or len(content) % 2:
        return "utf-8"
    if min(first, second) == 0 and max(first, second) * 4 > len(sample):
        return "utf-16-be" if first else "utf-16-le"
    return "utf-8"


def _not_utf8(content: bytes, at: int) -> str:
    before = _normalise_newlines(content[:at].decode("utf-8"))
    line, column = before.count("\n") + 1, len(before) - before.rfind("\n")
    character = content[at : at + 1].decode(_LEGACY, errors="ignore")
    likely = f' ("{character}" in Windows-1252)' if character.isprintable() and character else ""
    return f"line {line}, character {column}: byte 0x{content[at]:02X}{likely} is not UTF-8; save the file as UTF-8"


def _normalise_newlines(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")


_LOOKALIKES = (
    ("a typographic quote", "“”„‟‘’‚‛«»‹›″′"),
    ("a typographic dash", "–—‑‒―−"),
    ("a no-break space", "\u00a0\u202f\u2007"),
    ("a full-width character", "".join(map(chr, range(0xFF01, 0xFF5F))) + "\u3000"),
    ("an invisible character", "\u200b\u200c\u200d\u2060\ufeff\u00ad"),
)
_NAMES = {character: name for name, characters in _LOOKALIKES for character in characters}
_ANY = re.compile(f"[{''.join(_NAMES)}]")


def lookalike(text: str) -> str | None:
    """The name of the first character that only resembles ASCII: `a typographic quote (“)`; None if there is none."""
    match = _ANY.search(text)
    if match is None:
        return None
    shown = f" ({match[0]})" if match[0].isprintable() else ""
    return f"{_NAMES[match[0]]}{shown}"


_LINE_END: Final = re.compile("\r\n|[\r\n\x85\u2028\u2029]")

_YAML: Final = (
    (r"\s*\t", "a tab indents the line: indent with spaces"),
    (r"\s*[\w.-]+\s*=", "in YAML a setting is written NAME: VALUE; a file of NAME = VALUE ends in .toml"),
    (r".*(?::|-|,|\{|\[)\s+[@`%*&!>|?]", "text that begins with one of @ ` % * & ! > | ? needs quotes"),
    (r".*[:,{\[-]\s*\$?\{[^{}:,]+\}\s*[^\s,}\]#]", "text that begins with { needs quotes"),
    (r".*[:,]\s*\$\{", "in braces, text with ${ needs quotes"),
    (r".*\"[^\"]*\\", "in double quotes a \\ is written \\\\; in single quotes it stands for itself"),
    (r".*:\s.*:(?:\s|$)", 'text with a colon before a space or at its end needs quotes: "a: b"'),
    (r"\s+[\w.-]+:", "settings of one block need the same indentation"),
)
_TOML: Final = (
    (r".*=\s*\$?\{+[^{}=:,]+\}", 'a placeholder needs quotes: "{column}"'),
    (r"\s*[\w.-]+\s*:", "in TOML a setting is written NAME = VALUE; a file of NAME: VALUE ends in .yaml"),
    (r".*,\s*\}", "remove the comma before the closing }"),
    (r".*=\s*(?:True|False|TRUE|FALSE|yes|no|on|off)\b", "yes and no are written true and false"),
    (r".*\"[^\"]*\\", "in double quotes a \\ is written \\\\; in single quotes it stands for itself"),
    (r".*=\s*[^\s\"'\[{]", 'text needs quotes, and so does a number with a unit or a comma: "30s"'),
)


def yaml_advice(text: str, line: int) -> str:
    """Advice for a line (from 1) of a YAML text, after a semicolon; nothing if the cause is not known."""
    return _advice(text, line, _YAML)


def toml_advice(text: str, line: int) -> str:
    """The same for TOML."""
    return _advice(text, line, _TOML)


def odd_lines(text: str) -> dict[int, str]:
    """The lines (from 1) with a character that only looks like a plain one, and its name."""
    named = ((number, lookalike(line)) for number, line in enumerate(_LINE_END.split(text), start=1))
    return {number: name for number, name in named if name is not None}


def _advice(text: str, number: int, known: tuple[tuple[str, str], ...]) -> str:
    lines = ["", *_LINE_END.split(text), ""]
    # A wrong line is often noticed only at the next one.
    for line_index in (number, number - 1):
        if (odd := lookalike(lines[line_index])) is not None:
            return f"; line {line_index} has {odd}: type a plain one"
        if known is _YAML and re.match(r"\s*[\w.-]+:[^\s/]", lines[line_index]):
            return f"; add a space after the colon (line {line_index})"
        if re.match(r"\s*//", lines[line_index]):
            return f"; a comment begins with # (line {line_index})"
    return next((f"; {advice}" for pattern, advice in known if re.match(pattern, lines[number])), "")
