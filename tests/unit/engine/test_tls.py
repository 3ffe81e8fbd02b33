"""The files of TLS: those that can be used, and what is said of every other, before anything is connected."""

from __future__ import annotations

import datetime
import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import serialization as forms
from cryptography.hazmat.primitives.serialization import pkcs7, pkcs12

from oracle.certificates import Certificates, make_certificates, write
from squall.engine.tls import client_context
from squall.errors import ScenarioError
from squall.scenario.models import Target

DER, PEM = forms.Encoding.DER, forms.Encoding.PEM
PKCS8 = forms.PrivateFormat.PKCS8
CLEAR, SEALED = forms.NoEncryption(), forms.BestAvailableEncryption(b"open sesame")


@pytest.fixture(scope="module")
def made(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return make_certificates(tmp_path_factory.mktemp("tls"))


def context(**tls: Any) -> ssl.SSLContext | None:
    tls = {name: str(value) if isinstance(value, Path) else value for name, value in tls.items()}
    return client_context(Target.model_validate({"url": ["WSS://localhost/"], "tls": tls}))


def refusal(**tls: Any) -> str:
    with pytest.raises(ScenarioError) as caught:
        context(**tls)
    return str(caught.value)


def key_of(made: Certificates) -> Any:
    return forms.load_pem_private_key(made.client.key.read_bytes(), None)


def certificate_of(made: Certificates) -> x509.Certificate:
    return x509.load_pem_x509_certificate(made.client.cert.read_bytes())


def test_files_that_fit_make_a_context(made: Certificates) -> None:
    assert context(ca_file=made.ca, cert_file=made.client.cert, key_file=made.client.key) is not None
    assert client_context(Target.model_validate({"url": ["ws://localhost/"]})) is None


@pytest.mark.parametrize(
    ("write_as", "words"),
    [
        (
            lambda made: certificate_of(made).public_bytes(DER),
            "openssl x509 -inform der -in it.crt -out it.pem",
        ),
        (lambda made: key_of(made).private_bytes(DER, PKCS8, CLEAR), "is a key in DER form"),
        (lambda made: key_of(made).private_bytes(DER, PKCS8, SEALED), "is an encrypted key in DER form"),
        (
            lambda made: pkcs12.serialize_key_and_certificates(
                b"me", key_of(made), certificate_of(made), None, SEALED
            ),
            "is PKCS#12, and PEM is needed\n  hint: openssl pkcs12 -in it.crt -out it.pem -nodes",
        ),
        (lambda made: pkcs7.serialize_certificates([certificate_of(made)], DER), "openssl pkcs7 -inform der"),
        (
            lambda made: pkcs7.serialize_certificates([certificate_of(made)], PEM),
            "openssl pkcs7 -print_certs",
        ),
        (lambda _: b"\xfe\xed\xfe\xed\0\0\0\2", "keytool -importkeystore"),
        (lambda made: made.client.key.read_bytes(), "has no certificate, but a "),
        (lambda made: made.ca.read_text().encode("utf-16"), "saved as UTF-16"),
        (lambda made: made.ca.read_bytes()[:200], "truncated PEM"),
        (lambda _: b"", "has no certificate; PEM has a line -----BEGIN CERTIFICATE-----"),
        (lambda _: b"\x30", "has no certificate; PEM"),
    ],
)
def test_a_file_in_another_form_is_named_with_the_command_that_converts_it(
    made: Certificates, tmp_path: Path, write_as: Callable[[Certificates], bytes], words: str
) -> None:
    file = tmp_path / "it.crt"
    file.write_bytes(write_as(made))
    for setting in ("ca_file", "cert_file"):
        said = refusal(**{setting: file})
        assert said.startswith(f"{file}: ")
        assert words in said


def test_certificate_and_key_that_do_not_belong_together(made: Certificates) -> None:
    said = refusal(cert_file=made.client.cert, key_file=made.right.key)
    assert f"{made.right.key}: is not the key of the certificate in {made.client.cert}" in said


def test_a_certificate_without_its_key(made: Certificates, tmp_path: Path) -> None:
    assert "has no private key, but a certificate" in refusal(cert_file=made.client.cert)
    both = tmp_path / "both.pem"
    both.write_bytes(made.client.cert.read_bytes() + made.client.key.read_bytes())
    assert context(cert_file=both) is not None


def test_a_passphrase_comes_from_a_file_or_a_variable(
    made: Certificates, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    sealed, word = tmp_path / "sealed.key", tmp_path / "word"
    sealed.write_bytes(key_of(made).private_bytes(PEM, PKCS8, SEALED))
    own = {"cert_file": made.client.cert, "key_file": sealed}
    assert f"{sealed}: the key has a passphrase\n  hint: --key-passphrase-file" in refusal(**own)
    word.write_text("open sesame\n")
    assert context(**own, key_passphrase_file=word) is not None
    for encoding in ("utf-8-sig", "utf-16"):
        word.write_text("open sesame\r\n", encoding=encoding)
        assert context(**own, key_passphrase_file=word) is not None
    monkeypatch.setenv("KEY_WORD", "open sesame")
    assert context(**own, key_passphrase_env="KEY_WORD") is not None
    monkeypatch.setenv("KEY_WORD", "open barley")
    assert "the passphrase does not fit" in (said := refusal(**own, key_passphrase_env="KEY_WORD"))
    assert "barley" not in said
    monkeypatch.delenv("KEY_WORD")
    assert "no variable KEY_WORD" in refusal(**own, key_passphrase_env="KEY_WORD")


def test_certificates_that_are_not_valid_today(made: Certificates, tmp_path: Path) -> None:
    assert "its certificate expired on 20" in refusal(cert_file=made.expired.cert, key_file=made.expired.key)
    assert "its certificate expired on 20" in refusal(ca_file=made.expired.cert)
    assert context(ca_file=made.expired.cert, verify=False) is not None
    bundle = tmp_path / "bundle.pem"
    bundle.write_bytes(made.expired.cert.read_bytes() + made.ca.read_bytes())
    assert context(ca_file=bundle) is not None
    tomorrow = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    early = trustme.CA().issue_cert("localhost", not_before=tomorrow, not_after=tomorrow.replace(year=2060))
    pair = write(early, tmp_path, "early")
    assert "its certificate is not valid before 20" in refusal(cert_file=pair.cert, key_file=pair.key)
