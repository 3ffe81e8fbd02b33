"""Whether a decoded message is the one that a user waits for. Pure."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

from squall.protocols.reading import MISSING, as_text

__all__ = ["MISSING", "Match", "field", "matches"]

Match = Mapping[str, Any] | Callable[[Any], object] | str | bytes | re.Pattern[str] | None
"""Values by the paths of their fields; a function of the message; its whole payload; a pattern in it; any message."""

_WITHOUT_FIELDS = (str, bytes, int, float, list, type(None))


def field(message: Any, path: str) -> Any:
    """The value at a path such as `data.items.0.id`, through mappings, lists and attributes; else `MISSING`."""
    if type(message) is dict and path in message:
        return message[path]
    for part in path.split("."):
        if isinstance(message, (dict, Mapping)):
            message = message.get(part, MISSING)
        elif part.isdecimal() and hasattr(message, "__getitem__") and not isinstance(message, str):
            message = message[int(part)] if int(part) < len(message) else MISSING
        elif isinstance(message, _WITHOUT_FIELDS):
            return MISSING
        else:
            message = getattr(message, part, MISSING)
    return message


def matches(match: Match, message: Any, payload: bytes) -> bool:
    """Whether a message, which was decoded from `payload`, matches."""
    if match is None:
        return True
    if isinstance(match, (dict, Mapping)):
        for path, wanted in match.items():
            if type(wanted) is str and type(message) is dict and message.get(path) == wanted:
                continue  # the usual case, without further calls
            if not _is_wanted(field(message, path), wanted):
                return False
        return True
    if isinstance(match, str):
        return payload == match.encode() or message == match
    if isinstance(match, bytes):
        return payload == match
    if isinstance(match, re.Pattern):
        return match.search(payload.decode(errors="replace")) is not None
    return bool(match(message))


def part_matches(match: Match, part: Any) -> bool:
    """Whether the data within a protocol's packet matches; its payload is its text or JSON."""
    if not isinstance(match, (str, bytes, re.Pattern)):
        return matches(match, part, b"")
    return matches(match, part, part if isinstance(part, bytes) else as_text(part).encode())


def _is_wanted(value: Any, wanted: Any) -> bool:
    if value == wanted:
        return isinstance(value, bool) == isinstance(wanted, bool)  # as in JSON, true is not 1
    if isinstance(wanted, re.Pattern):
        return isinstance(value, str) and wanted.search(value) is not None
    return value is not MISSING and callable(wanted) and bool(wanted(value))
