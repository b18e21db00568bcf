"""Tests the encoding of key pairs in DNS records, and reading them from PEM files."""

import base64
from typing import Any

import pytest
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature

from rrdns.features.dnssec.algorithms import ECDSAP256SHA256, ED25519
from rrdns.features.dnssec.key_pairs import open_pair, public_key_bytes, read_pem, signing

PRIVATE = bytes(range(32))
DATA = b"data"


def pem(pair: Any, password: bytes = b"") -> bytes:
    secret = serialization.BestAvailableEncryption(password) if password else None
    return pair.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        secret or serialization.NoEncryption(),
    )


def test_signatures_of_ed25519() -> None:
    pair = open_pair(ED25519, PRIVATE)
    public = ed25519.Ed25519PublicKey.from_public_bytes(public_key_bytes(pair))
    public.verify(signing(pair)(DATA), DATA)


def test_signatures_of_ecdsa_are_two_numbers_and_always_the_same() -> None:
    pair = open_pair(ECDSAP256SHA256, PRIVATE)
    octets, signature = public_key_bytes(pair), signing(pair)(DATA)
    assert (len(octets), len(signature)) == (64, 64)
    assert signing(pair)(DATA) == signature
    public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), b"\4" + octets)
    numbers = (int.from_bytes(half, "big") for half in (signature[:32], signature[32:]))
    public.verify(encode_dss_signature(*numbers), DATA, ec.ECDSA(hashes.SHA256()))


def test_another_algorithm_is_refused() -> None:
    with pytest.raises(
        ValueError, match=r"algorithm 8 is not supported \(RSASHA256\): roll the key over"
    ):
        open_pair(8, PRIVATE)


@pytest.mark.parametrize("algorithm", [ECDSAP256SHA256, ED25519])
def test_a_pem_file_has_the_same_key(algorithm: int) -> None:
    assert read_pem(pem(open_pair(algorithm, PRIVATE))) == (algorithm, PRIVATE)


def test_a_pem_file_by_gnutls_has_a_number_for_a_key() -> None:
    # Knot (GnuTLS) stores the key as a signed integer. Its length differs from 32 bytes if the
    # first byte is zero or has its highest bit set.
    for private in (b"\x80" + PRIVATE[1:], PRIVATE):
        octets = public_key_bytes(open_pair(ECDSAP256SHA256, private))
        number = private.lstrip(b"\0")
        number = number if number[0] < 0x80 else b"\0" + number
        text = base64.encodebytes(b"\x02\x01\x01\x04" + bytes([len(number)]) + number + octets)
        lines = b"-----BEGIN PRIVATE KEY-----\n%b-----END PRIVATE KEY-----\n"
        assert read_pem(lines % text) == (ECDSAP256SHA256, private)
        with pytest.raises(ValueError, match="not a PEM file"):
            read_pem(lines % text[:-12])


def test_pem_files_that_cannot_be_used() -> None:
    for data in (b"", pem(open_pair(ED25519, PRIVATE), b"secret")):
        with pytest.raises(ValueError, match="not a PEM file with an unencrypted private key"):
            read_pem(data)


@pytest.mark.parametrize(
    ("pair", "name"),
    [
        (rsa.generate_private_key(65537, 1024), "RSASHA256"),
        (ec.derive_private_key(5, ec.SECP384R1()), "ECDSAP384SHA384"),
        (ec.derive_private_key(5, ec.SECP521R1()), "an unknown one"),
        (ed448.Ed448PrivateKey.generate(), "ED448"),
    ],
    ids=["rsa", "p384", "p521", "ed448"],
)
def test_a_pem_file_of_another_algorithm_is_called_by_it(pair: Any, name: str) -> None:
    with pytest.raises(ValueError, match=rf"is not supported \({name}\)"):
        read_pem(pem(pair))
