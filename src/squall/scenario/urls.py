"""Checks the URLs of entry points, and shows them without secrets.

An address may contain secrets in its user part and its query, so everything that is shown, in a message, a record or a
`repr`, goes through `public_url`, and no message about an invalid address quotes it.
"""

from __future__ import annotations

import re
from urllib.parse import SplitResult, urlsplit

from squall.scenario.data import without_placeholders
from squall.scenario.text_files import lookalike

MASK = "***"
"""Replaces a secret."""

_FOREIGN = re.compile(r"[^!-~]|[<>\"\\^`|]")  # not allowed by RFC 3986; braces are checked separately


class Url(str):
    """A complete URL whose `repr` hides its secrets."""

    __slots__ = ()

    def __repr__(self) -> str:
        return repr(public_url(self))


def public_url(url: str) -> str:
    """The URL without its user part and fragment, each value of its query masked; `***` if it cannot be read.

    Never raises: error messages use it. The path is shown unchanged.
    """
    parts = _split(url)
    if parts is None:
        return MASK
    host = parts.netloc.rpartition("@")[2]
    query = "&".join(map(_public_parameter, parts.query.split("&"))) if parts.query else ""
    return f"{parts.scheme}://{host}{parts.path}{'?' if query else ''}{query}"


def url_mistake(url: str) -> str | None:
    """Why this is not a valid entry point, without quoting it; None if it is."""
    if not url:
        return "an empty URL"
    if (mistake := _foreign_character(without_placeholders(url))) is not None:
        return mistake
    scheme, separator, _ = url.partition("://")
    if not separator:
        return "needs its scheme: ws:// or wss://"
    if scheme.lower() in ("http", "https"):
        return (
            f"the scheme is {scheme.lower()}; did you mean {'wss' if scheme.lower() == 'https' else 'ws'}://?"
        )
    if scheme.lower() not in ("ws", "wss"):
        return "the scheme must be ws or wss"
    if "#" in url:
        return "a WebSocket URL has no fragment (#…); write %23 for a # in the path or query"
    parts = _split(url)
    if parts is None:
        return "host and port cannot be read; a port is 1 to 65535, an IPv6 address goes in [brackets]"
    if not parts.hostname:
        return "names no host"
    return _misplaced_braces(parts)


def http_url_mistake(url: str) -> str | None:
    """Why this is not a valid HTTP address, without quoting it; None if it is."""
    if (mistake := _foreign_character(url)) is not None:
        return mistake
    if url.partition("://")[0].lower() not in ("http", "https"):
        return "must begin with http:// or https://"
    parts = _split(url)
    if parts is None or not parts.hostname:
        return "host and port cannot be read; a port is 1 to 65535, an IPv6 address goes in [brackets]"
    return None


def _foreign_character(url: str) -> str | None:
    """What to write instead of the first character that is invalid in a URL; None for none."""
    bad = _FOREIGN.search(url)
    if bad is None:
        return None
    parts = _split(url)
    host = "" if parts is None else parts.hostname or ""
    if not host.isascii() and lookalike(host) is None:
        return f"the host is not ASCII; write it as {_ascii_host(host)}"
    advice = "is not allowed in a URL" if lookalike(bad[0]) else "must be percent-encoded in a URL"
    return f"character {bad.start() + 1} ({_character_name(bad[0])}) {advice}"


def _ascii_host(host: str) -> str:
    """The ASCII form of an international host name, if it is unambiguous (unlike ß)."""
    try:
        ascii_form = host.encode("idna")
        certain = ascii_form.decode("idna") == host
    except UnicodeError:
        certain = False
    return ascii_form.decode("ascii") if certain else "its ASCII form, xn--…"


def _split(url: str) -> SplitResult | None:
    """The parts of a URL with a valid host and port; None without."""
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError:
        return None
    return parts if parts.scheme and parts.netloc and port != 0 else None


def _misplaced_braces(parts: SplitResult) -> str | None:
    """Braces in a query may be literal; elsewhere a URL has only those of a {column}."""
    if {"{", "}"} & {*parts.netloc.rpartition("@")[2]}:
        return "{column} cannot be used in the host or port"
    if {"{", "}"} & {*without_placeholders(parts.path)}:
        return "braces in the path that are not a {column} must be percent-encoded: %7B and %7D"
    return None


def _public_parameter(parameter: str) -> str:
    name, equals, _ = parameter.partition("=")
    return f"{name}={MASK}" if equals else MASK


def _character_name(character: str) -> str:
    if character == " ":
        return "a space"
    if (name := lookalike(character)) is not None:
        return name
    return "not ASCII" if ord(character) > 126 else f"U+{ord(character):04X}"
