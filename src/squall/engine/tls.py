"""TLS towards the target: one context for all connections, or the reason why a file cannot be used.

OpenSSL checks the files. Its messages name neither the file nor a remedy, so a refused file is examined here.
"""

from __future__ import annotations

import os
import ssl
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Literal

from squall.clock import RealClock
from squall.engine.certificate_files import mismatch, validity
from squall.errors import ScenarioError
from squall.scenario.text_files import decoded

if TYPE_CHECKING:
    from squall.scenario.models import Target, Tls


def client_context(target: Target) -> ssl.SSLContext | None:
    """The context of all connections to a target; None where no entry point is wss://.

    Raises:
        ScenarioError: a file cannot be used; which, why, and what to do.
    """
    if not any(url.lower().startswith("wss:") for url in target.url):
        return None
    tls = target.tls
    try:
        context = ssl.create_default_context(cafile=tls.ca_file)
    except (OSError, ValueError) as error:
        raise _refusal(tls.ca_file or "the system's certificates", "certificate", error) from None
    if not tls.verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif tls.ca_file is not None:
        _check_dates(tls.ca_file, validity(Path(tls.ca_file).read_bytes()))
    if tls.cert_file is not None:
        _load_own(context, tls, tls.cert_file)
        _check_dates(tls.cert_file, validity(Path(tls.cert_file).read_bytes())[:1])
    return context


def _load_own(context: ssl.SSLContext, tls: Tls, cert_file: str) -> None:
    """The client certificate and its key."""
    key_file = tls.key_file or cert_file
    passphrase = _passphrase(tls)
    is_encrypted = False

    def answer() -> str:
        nonlocal is_encrypted
        is_encrypted = True
        return passphrase or ""  # without an answer OpenSSL would ask on the terminal

    try:
        context.load_cert_chain(cert_file, key_file, password=answer)
    except (OSError, ValueError) as error:
        if "MISMATCH" in (getattr(error, "reason", None) or ""):
            raise ScenarioError(
                f"{key_file}: is not the key of the certificate in {cert_file}",
                hint="where that file has several, the client certificate must come first",
            ) from None
        if is_encrypted and passphrase is None:
            raise ScenarioError(
                f"{key_file}: the key has a passphrase",
                hint="--key-passphrase-file names a file that has it, --key-passphrase-env an environment variable",
            ) from None
        if is_encrypted:
            raise ScenarioError(f"{key_file}: the passphrase does not fit the key") from None
        if _mismatch(cert_file, "certificate") is not None:
            raise _refusal(cert_file, "certificate", error) from None
        raise _refusal(key_file, "private key", error) from None


def _passphrase(tls: Tls) -> str | None:
    """The passphrase of the key; None if the scenario does not say where it is."""
    if (name := tls.key_passphrase_env) is not None:
        if name not in os.environ:
            raise ScenarioError(f"target.tls.key_passphrase_env: the environment has no variable {name}")
        return os.environ[name]
    if (file := tls.key_passphrase_file) is None:
        return None
    try:
        return decoded(Path(file).read_bytes()).rstrip("\r\n")
    except (OSError, ValueError) as error:  # not its words: they could quote the passphrase
        raise ScenarioError(f"{file}: {getattr(error, 'strerror', None) or 'is not UTF-8'}") from None


def _refusal(file: str, wanted: Literal["certificate", "private key"], error: Exception) -> ScenarioError:
    """Why a file is refused: because of its format, or else in OpenSSL's words."""
    if (mismatch := _mismatch(file, wanted)) is not None:
        return ScenarioError(f"{file}: {mismatch[0]}", hint=mismatch[1])
    reason = getattr(error, "reason", None) or getattr(error, "strerror", None) or "unknown reason"
    return ScenarioError(f"{file}: OpenSSL refuses the {wanted}: {reason.replace('_', ' ').lower()}")


def _mismatch(file: str, wanted: str) -> tuple[str, str] | None:
    try:
        return mismatch(Path(file).read_bytes(), wanted, name=Path(file).name)
    except OSError as error:
        return error.strerror or type(error).__name__, ""


def _check_dates(file: str, spans: Sequence[tuple[datetime, datetime]]) -> None:
    """Empty if one of these certificates is valid today."""
    now = datetime.fromtimestamp(RealClock().wall_ns() / 1e9, tz=UTC)
    if not spans or any(since <= now <= until for since, until in spans):
        return
    since, until = max(spans, key=lambda span: span[1])
    when = f"expired on {until:%Y-%m-%d}" if until < now else f"is not valid before {since:%Y-%m-%d}"
    raise ScenarioError(f"{file}: its certificate {when}")
