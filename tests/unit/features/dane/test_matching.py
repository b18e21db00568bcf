"""Tests which TLSA records match a certificate chain."""

from hashlib import sha256, sha512

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from rrdns.features.dane import matching as dane

CA = trustme.CA()
OTHER = trustme.CA()
ISSUED = CA.issue_cert("mx1.example.com", "*.wild.example")
LEAF, ISSUER, STRANGER = (
    x509.load_pem_x509_certificate(pem.bytes())
    for pem in (ISSUED.cert_chain_pems[0], CA.cert_pem, OTHER.cert_pem)
)
CHAIN = [LEAF.public_bytes(Encoding.DER), ISSUER.public_bytes(Encoding.DER)]


NOW = LEAF.not_valid_before_utc.timestamp() + 1


def fitting(records: list[bytes], chain: list[bytes], host: str) -> tuple[bytes, ...]:
    return dane.fitting(records, chain, host, NOW)


def key(certificate: x509.Certificate) -> bytes:
    return certificate.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)


@pytest.mark.parametrize(
    ("record", "fits"),
    [
        (b"\3\1\1" + sha256(key(LEAF)).digest(), True),
        (b"\3\0\2" + sha512(CHAIN[0]).digest(), True),
        (b"\3\0\0" + CHAIN[0], True),
        (b"\3\1\1" + sha256(key(ISSUER)).digest(), False),
        (b"\2\1\1" + sha256(key(ISSUER)).digest(), True),
        (b"\2\1\1" + sha256(key(LEAF)).digest(), False),
        (b"\2\1\1" + sha256(key(STRANGER)).digest(), False),
    ],
    # Use fixed test IDs: the certificates differ on every run, and parallel test processes must
    # agree on the IDs.
    ids=["key", "certificate", "whole", "issuer-3", "issuer", "key-2", "stranger"],
)
def test_a_record_matches_a_key_or_a_ca(record: bytes, fits: bool) -> None:
    assert fitting([record], CHAIN, "mx1.example.com") == ((record,) if fits else ())


def test_a_ca_matches_only_certificates_that_it_issued_for_the_host() -> None:
    record = b"\2\0\0" + CHAIN[1]
    assert fitting([record], CHAIN, "a.wild.example") == (record,)
    assert fitting([record], CHAIN, "mx2.example.com") == ()
    stranger = STRANGER.public_bytes(Encoding.DER)
    assert fitting([b"\2\0\0" + stranger], [CHAIN[0], stranger], "mx1.example.com") == ()


def test_an_unknown_kind_of_key_matches_nothing() -> None:
    elliptic, unknown = bytes.fromhex("06072a8648ce3d0201"), bytes.fromhex("06072a8648ce3d0277")
    chain = [CHAIN[0].replace(elliptic, unknown)]
    assert chain != CHAIN[:1]
    assert fitting([b"\3\1\1" + bytes(32)], chain, "mx1.example.com") == ()


@pytest.mark.parametrize("chain", [[], [b"junk"]])
def test_a_missing_certificate_matches_nothing(chain: list[bytes]) -> None:
    assert fitting([b"\2\1\1x", b"\3\1\1x"], chain, "mx1.example.com") == ()
