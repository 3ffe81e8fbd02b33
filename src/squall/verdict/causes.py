"""Why connections failed, in one sentence, and how to fix it.

Reports begin with the cause: a bound that fails because of connections says what happened ("refused: 27 of 27 tries")
instead of which condition did not hold. Pure: only texts, by the step and kind of a failure.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from squall.record.failures import Failure
from squall.statistics.estimates import number

BEFORE_OPEN: Final = ("resolve", "connect", "tls", "upgrade")
"""The steps of a connect."""

_SHOWN_MAX: Final = 3


class Cause(NamedTuple):
    """What happened, and how to fix it ("" if unknown)."""

    words: str
    advice: str = ""


_WRONG_ADDRESS: Final = "check the host and the port, and that the service runs"
_MORE_PORTS: Final = (
    "connect from more addresses (--source-address), or widen net.ipv4.ip_local_port_range;"
    " `squall doctor` shows the limits"
)
_NO_WEBSOCKET: Final = "check the port and the path: what answers there is not a WebSocket service"
_TIME_LIMIT: Final = (
    "see why the service ends connections: a restart, a limit on their age, or on the time without traffic"
    " (ping_interval keeps them busy)"
)
_OVERLOADED: Final = "the service or a proxy rejects connections: see its log and its limits"

_KNOWN: Final[dict[str, Cause]] = {
    "resolve name_not_found": Cause("unknown host name", "check the host name in the URL"),
    "resolve timeout": Cause("the name server did not answer", "check the network and its name servers"),
    "resolve resolver_failed": Cause("the host name could not be looked up", "check the name servers"),
    "connect refused": Cause("refused", f"nothing listens there: {_WRONG_ADDRESS}"),
    "connect timeout": Cause(
        "no answer from the host", "check the address, and whether a firewall is in between"
    ),
    "connect host_unreachable": Cause("the host cannot be reached", "check the address and the network"),
    "connect network_unreachable": Cause(
        "the network cannot be reached", "check the address and the network"
    ),
    "connect unanswered": Cause(
        "no answer until the run was over", "see what the service waits for, or let the run last longer"
    ),
    "connect prepare_failed": Cause("the user's prepare() failed", "see the section Users of the report"),
    "connect no_local_port": Cause("this machine had no local port left", _MORE_PORTS),
    "connect too_many_files": Cause(
        "this machine allows no more open files", "raise the limit (ulimit -n), or use more --workers"
    ),
    "connect not_permitted": Cause("this machine forbids it", "check its firewall"),
    "connect source_address_unusable": Cause(
        "the source address cannot be used", "give addresses of this machine as --source-address"
    ),
    "tls certificate_untrusted": Cause(
        "the certificate is not trusted",
        "name its authority's certificate by --ca-file, or accept any by --insecure",
    ),
    "tls certificate_expired": Cause(
        "the certificate has expired, or is not valid yet", "renew it, or accept any by --insecure"
    ),
    "tls wrong_name": Cause(
        "the certificate is for another name", "use that name in the URL, or give it by --server-name"
    ),
    "tls handshake_failed": Cause("the TLS handshake failed", "does the port speak TLS? If not, use ws://"),
    "tls timeout": Cause("no answer to the TLS handshake", "does the port speak TLS? If not, use ws://"),
    "tls closed": Cause("closed during the TLS handshake", "does the port speak TLS? If not, use ws://"),
    "upgrade timeout": Cause(
        "no answer to the upgrade",
        "the port accepts connections, and nothing answers on them: see the service's log",
    ),
    "upgrade closed": Cause(
        "closed before the upgrade was answered", "if the service speaks TLS, use wss://; else see its log"
    ),
    "upgrade reset": Cause(
        "reset before the upgrade was answered", "if the service speaks TLS, use wss://; else see its log"
    ),
    "upgrade bad_answer": Cause("the answer to the upgrade is not HTTP", _NO_WEBSOCKET),
    "upgrade no_upgrade_header": Cause("the answer to the upgrade lacks its Upgrade header", _NO_WEBSOCKET),
    "upgrade wrong_accept_key": Cause("the answer to the upgrade has a wrong key", _NO_WEBSOCKET),
    "upgrade status_401": Cause(
        "401 at the upgrade", "the service requires credentials: pass them with --header 'Authorization: …'"
    ),
    "upgrade status_403": Cause(
        "403 at the upgrade", "check the credentials, and the origin: --header 'Origin: …'"
    ),
    "upgrade status_404": Cause("404 at the upgrade", "check the path of the URL"),
    "upgrade status_426": Cause("426 at the upgrade", "the service wants another protocol: see its log"),
    "upgrade status_429": Cause(
        "429 at the upgrade",
        "the service limits how many clients it takes, or how fast: see its log, or lower --connect-rate",
    ),
    "open closed_1000": Cause("closed with 1000, normal closure", _TIME_LIMIT),
    "open closed_1001": Cause("closed with 1001, going away", _TIME_LIMIT),
    "open closed_1008": Cause("closed with 1008, policy violation", "check what the service allows a client"),
    "open closed_1011": Cause("closed with 1011, internal error", "see the service's log"),
    "open closed_1012": Cause("closed with 1012, service restart", "see why the service restarted"),
    "open closed_1013": Cause("closed with 1013, try again later", _OVERLOADED),
    "open closed_without_frame": Cause(
        "ended without a close frame", "see whether the service or a proxy restarted, or has a time limit"
    ),
    "open silent": Cause(
        "silent for longer than load.reconnect.silence",
        "see whether the service or the network in between has died",
    ),
    "open reset": Cause("reset", "see whether the service or a proxy restarted"),
}
"""By step and kind."""


_LASTING: Final = frozenset(
    {
        "resolve name_not_found",
        "connect refused",
        "tls certificate_untrusted",
        "tls certificate_expired",
        "tls wrong_name",
        "tls handshake_failed",
        "upgrade bad_answer",
        "upgrade no_upgrade_header",
        "upgrade wrong_accept_key",
    }
)
"""Failures, by step and kind, that last until a setting is changed or the service is started."""

_PASSING_STATUSES: Final = frozenset({"408", "409", "420", "423", "425", "429"})
"""HTTP client errors that may not occur at the next attempt."""


def is_lasting(failure: Failure) -> bool:
    """Whether the next attempt would fail in the same way."""
    status = failure.kind.removeprefix("status_")
    if failure.step == "upgrade" and status != failure.kind:
        return status[0] in "234" and status not in _PASSING_STATUSES
    return f"{failure.step} {failure.kind}" in _LASTING


def cause_of(failure: Failure) -> Cause:
    """A failure in words, and how to fix it."""
    step, kind = failure.step, failure.kind
    known = _KNOWN.get(f"{step} {kind}")
    if known is not None:
        return known
    if step == "opening":
        return _at_login(kind)
    if step == "upgrade" and kind.startswith("status_"):
        return _by_status(kind.removeprefix("status_"))
    plain = kind.replace("_", " ")
    if kind.startswith("closed_") and kind.removeprefix("closed_").isdecimal():
        plain = plain.replace("closed", "closed with")
    return Cause(plain if step == "open" else f"{plain} at the step {step}")


def _at_login(kind: str) -> Cause:
    """A failure in the opening messages, such as a login."""
    if kind.endswith("_in_handshake"):
        return Cause(kind.replace("_", " "), "see the section Users of the report")
    if kind.startswith("timeout"):
        return Cause("no answer at login", "see whether the scenario's `opening` waits for the right answer")
    step = kind.partition("_at_step_")[2]
    where = f"refused at login, step {step}" if step else "refused at login"
    return Cause(where, "check what the scenario's `opening` sends, and the credentials of its users")


def _by_status(status: str) -> Cause:
    advice = _OVERLOADED if status.startswith("5") else _NO_WEBSOCKET
    if status.startswith("3"):
        advice = "the service redirects: use the URL that it points to"
    elif status.startswith("2"):
        return Cause(f"an ordinary HTTP answer ({status})", _NO_WEBSOCKET)
    return Cause(f"{status} at the upgrade", advice)


def summarize(
    failures: Mapping[Failure, int],
    of: int,
    what: str,
    *,
    result: str = "",
    explanations: Mapping[str, int] = MappingProxyType({}),
) -> Cause:
    """The most frequent failures with their counts, and the advice for the first.

    "401 at the upgrade: 9 of 10 sessions", or with a result "could not connect: refused (9 of 10 tries)".
    `explanations` is `ConnectionCell.explanations`: a text that the service gave for most of a failure is quoted.
    """
    causes: Counter[Cause] = Counter()
    for failure, count in failures.items():
        cause = cause_of(failure)
        causes[cause._replace(words=cause.words + _explained(failure, count, explanations))] += count
    first, *others = causes.most_common()
    counted = f"{number(first[1])} of {number(of)} {what}"
    words = [counted if result else f"{first[0].words}: {counted}"]
    words += [f"{cause.words}: {number(count)}" for cause, count in others[: _SHOWN_MAX - 1]]
    if len(others) >= _SHOWN_MAX:
        words.append(f"others: {number(sum(count for _, count in others[_SHOWN_MAX - 1 :]))}")
    summary = "; ".join(words)
    return Cause(f"{result}: {first[0].words} ({summary})" if result else summary, first[0].advice)


def _explained(failure: Failure, count: int, explanations: Mapping[str, int]) -> str:
    start = f"{failure.in_words}: "
    texts = Counter({text: times for text, times in explanations.items() if text.startswith(start)})
    for text, times in texts.most_common(1):
        if 2 * times > count:
            return f' ("{text.removeprefix(start)}")'
    return ""


def by_failure(kept_out: Mapping[str, int]) -> dict[Failure, int]:
    """`ConnectionCell.kept_out` by failure."""
    counts = {}
    for words, count in kept_out.items():
        step, kind, blame = words.split(" ")
        counts[Failure(step, kind, blame)] = count  # type: ignore[arg-type] # written by Trouble.in_words
    return counts
