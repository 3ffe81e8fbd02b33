"""The upgrade request of a user: its own path, query, headers, cookies and sub-protocols, over those of the target."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING
from urllib.parse import quote, unquote_plus, urlencode

from squall.scenario.checks import is_token

if TYPE_CHECKING:
    from squall.users.user import User


def resource_of(user: User, resource: str) -> str:
    """The path and the query; `resource` has those of the target."""
    path, _, query = resource.partition("?")
    if user.path is not None:
        path, _, own = quote("/" + user.path.removeprefix("/"), safe="/%?&=:@!$'()*+,;").partition("?")
        query = own or query
    parts = [each for each in query.split("&") if unquote_plus(each.partition("=")[0]) not in user.query]
    query = "&".join(filter(None, (*parts, urlencode(user.query, doseq=True, quote_via=quote))))
    return f"{path}?{query}" if query else path


def headers_of(user: User, headers: Iterable[tuple[str, str]]) -> tuple[tuple[str, str], ...]:
    """All headers; `headers` are those of the scenario. Raises `ValueError` for one that cannot be sent."""
    merged = {name.lower(): (name, str(value)) for name, value in (*headers, *user.headers.items())}
    if offered := user.subprotocols:
        names = offered if isinstance(offered, str) else ", ".join(offered)
        merged["sec-websocket-protocol"] = ("Sec-WebSocket-Protocol", names)
    if user.cookies:
        cookies = [f"{name}={value}" for name, value in user.cookies.items()]
        merged["cookie"] = ("Cookie", "; ".join((*merged.get("cookie", ())[1:], *cookies)))
    for name, value in merged.values():
        if not is_token(name):
            raise ValueError("the name of a header has letters, digits and - only")
        if not (value.isascii() and value.isprintable()):
            raise ValueError(f"the header {name} takes printable ASCII only")
    return tuple(merged.values())
