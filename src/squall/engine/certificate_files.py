"""Recognises certificate and key files by their format, to explain why one cannot be used.

Reads the outer structure only (RFC 5280, 5958, 7292), never a key, and quotes nothing.
"""

from __future__ import annotations

import base64
import re
from datetime import UTC, datetime
from typing import Final

_BLOCK: Final = re.compile(rb"-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----", re.DOTALL)
_INTEGER, _OCTETS, _OBJECT_ID, _UTC_TIME, _VERSION = 0x02, 0x04, 0x06, 0x17, 0xA0

_FROM_BINARY: Final = {
    "a certificate in DER form": "openssl x509 -inform der -in {name} -out {stem}.pem",
    "a key in DER form": "openssl pkey -inform der -in {name} -out {stem}.key",
    "an encrypted key in DER form": "openssl pkcs8 -inform der -in {name} -out {stem}.key",
    "PKCS#7 in DER form": "openssl pkcs7 -inform der -print_certs -in {name} -out {stem}.pem",
    "PKCS#12": "openssl pkcs12 -in {name} -out {stem}.pem -nodes",
    "a Java keystore": "keytool -importkeystore -srckeystore {name} -destkeystore {stem}.p12 -deststoretype PKCS12",
}
"""File formats other than PEM, and the command that converts each."""

_FROM_TEXT: Final = {
    "PKCS7": "openssl pkcs7 -print_certs -in {name} -out {stem}.pem",
    "OPENSSH PRIVATE KEY": "ssh-keygen -p -m PEM -f {name}",
}
"""PEM blocks that OpenSSL does not accept for TLS, and the command that converts each."""


def labels(content: bytes) -> list[str]:
    """The labels of the blocks of a PEM file, in order: `CERTIFICATE`, `PRIVATE KEY`."""
    return [label.decode() for label, _ in _BLOCK.findall(content)]


def mismatch(content: bytes, wanted: str, *, name: str) -> tuple[str, str] | None:
    """Why a file has no usable `certificate` or `private key`, and how to fix it; None where it seems to have one.

    `name` is the file's, for the command that converts it.
    """
    present = labels(content)
    command = {"name": name, "stem": name.rpartition(".")[0] or name}
    if any(label.endswith(wanted.upper()) and label not in _FROM_TEXT for label in present):
        return None
    for label in present:
        if label in _FROM_TEXT:
            return f"is of the kind {label}, which cannot be used for TLS", _FROM_TEXT[label].format(
                **command
            )
    if present:
        others = " and ".join(f"a {label.lower()}" for label in dict.fromkeys(present))
        return f"has no {wanted}, but {others}", ""
    if "BEGIN".encode("utf-16-le") in content:
        return "is PEM saved as UTF-16", "save it as ASCII or UTF-8"
    if b"-----BEGIN" in content:
        return "is truncated PEM: a BEGIN line has no END line", ""
    if (kind := _binary_kind(content)) is not None:
        return f"is {kind}, and PEM is needed", _FROM_BINARY[kind].format(**command)
    return f"has no {wanted}; PEM has a line -----BEGIN {wanted.upper()}-----", ""


def validity(content: bytes) -> list[tuple[datetime, datetime]]:
    """The validity period of each certificate in a PEM file that OpenSSL has read, in order."""
    blocks = [block for label, block in _BLOCK.findall(content) if label.endswith(b"CERTIFICATE")]
    return [_validity_period(base64.b64decode(block)) for block in blocks]


def _validity_period(certificate: bytes) -> tuple[datetime, datetime]:
    ((_, signed), *_) = _der_elements(_der_elements(certificate)[0][1])
    fields = [part for part in _der_elements(signed) if part[0] != _VERSION]
    # serial number, algorithm, issuer, validity
    (since, until) = (_time(*part) for part in _der_elements(fields[3][1]))
    return since, until


def _time(tag: int, value: bytes) -> datetime:
    form = "%y%m%d%H%M%SZ" if tag == _UTC_TIME else "%Y%m%d%H%M%SZ"
    return datetime.strptime(value.decode(), form).replace(tzinfo=UTC)


def _binary_kind(content: bytes) -> str | None:
    """The entry of `_FROM_BINARY` that fits a file, or None."""
    if content.startswith(b"\xfe\xed\xfe\xed"):
        return "a Java keystore"
    if not content.startswith(b"\x30"):
        return None
    try:
        (first, value), *others = _der_elements(_der_elements(content)[0][1])
    except (IndexError, ValueError):
        return None
    if first == _INTEGER:
        return "PKCS#12" if value == b"\x03" else "a key in DER form"
    if first == _OBJECT_ID:
        return "PKCS#7 in DER form"
    is_key = bool(others) and others[0][0] == _OCTETS
    return "an encrypted key in DER form" if is_key else "a certificate in DER form"


def _der_elements(content: bytes) -> list[tuple[int, bytes]]:
    """Tag and value of each part of a DER structure, which may be cut off or of indefinite length.

    Raises:
        IndexError: a part has no length.
    """
    parts = []
    at = 0
    while at < len(content):
        tag, size = content[at], content[at + 1]
        at += 2
        if size == 0x80:
            size = len(content) - at
        elif size > 0x80:
            digits = size & 0x7F
            size = int.from_bytes(content[at : at + digits])
            at += digits
        parts.append((tag, content[at : at + size]))
        at += size
    return parts
