"""Wraps the `cryptography` library, which is slow to import and so loaded only for signing."""

import re
from base64 import b64decode
from collections.abc import Callable
from hashlib import sha256

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa
from cryptography.hazmat.primitives.asymmetric.utils import Prehashed, decode_dss_signature

from rrdns.features.dnssec.algorithms import (
    ECDSAP256SHA256,
    ED25519,
    PRIVATE_BYTES,
    check_algorithm,
    refusal,
)

Pair = ec.EllipticCurvePrivateKey | ed25519.Ed25519PrivateKey

# The version of an ECPrivateKey, then the length of its private key (RFC 5915, section 3).
_EC_KEY = re.compile(rb"\x02\x01\x01\x04([\x01-\x21])(.*)", re.DOTALL)
# Hashing with hashlib first makes signing about 10 % faster.
_ECDSA = ec.ECDSA(Prehashed(hashes.SHA256()), deterministic_signing=True)


def open_pair(algorithm: int, private: bytes) -> Pair:
    """Return the library's key object for a private key; raises ValueError if it is invalid."""
    check_algorithm(algorithm)
    if algorithm == ED25519:
        return ed25519.Ed25519PrivateKey.from_private_bytes(private)
    return ec.derive_private_key(int.from_bytes(private, "big"), ec.SECP256R1())


def public_key_bytes(pair: Pair) -> bytes:
    """Return the public key in DNSKEY format (RFC 6605, section 4; RFC 8080)."""
    public = pair.public_key()
    if isinstance(public, ed25519.Ed25519PublicKey):
        return public.public_bytes_raw()
    form = serialization.PublicFormat.UncompressedPoint
    return public.public_bytes(serialization.Encoding.X962, form)[1:]


def signing(pair: Pair) -> Callable[[bytes], bytes]:
    """Return a function that signs data deterministically and returns the RRSIG signature."""
    if not isinstance(pair, ec.EllipticCurvePrivateKey):
        return pair.sign
    make = pair.sign

    def sign(data: bytes) -> bytes:
        one, other = decode_dss_signature(make(sha256(data).digest(), _ECDSA))
        return one.to_bytes(32, "big") + other.to_bytes(32, "big")

    return sign


def read_pem(data: bytes) -> tuple[int, bytes]:
    """Return the algorithm and the private key of a PEM file; raises ValueError."""
    try:
        pair = serialization.load_pem_private_key(data, None)
    except (ValueError, TypeError, UnsupportedAlgorithm) as error:
        raw = _written_by_gnutls(data)
        if raw is not None:
            return ECDSAP256SHA256, raw
        raise ValueError("this is not a PEM file with an unencrypted private key") from error
    if isinstance(pair, ed25519.Ed25519PrivateKey):
        return ED25519, pair.private_bytes_raw()
    if isinstance(pair, ec.EllipticCurvePrivateKey) and isinstance(pair.curve, ec.SECP256R1):
        private = pair.private_numbers().private_value
        return ECDSAP256SHA256, private.to_bytes(PRIVATE_BYTES, "big")
    raise ValueError(refusal(_algorithm(pair)))


def _algorithm(pair: object) -> int:
    """Return the DNSSEC algorithm number of an unsupported key type, or 0 if it has none."""
    if isinstance(pair, rsa.RSAPrivateKey):
        return 8  # RSASHA256 is a guess: a PEM file does not name the hash
    if isinstance(pair, ed448.Ed448PrivateKey):
        return 16
    if isinstance(pair, ec.EllipticCurvePrivateKey) and isinstance(pair.curve, ec.SECP384R1):
        return 14
    return 0


def _written_by_gnutls(data: bytes) -> bytes | None:
    """Return the P-256 private key of a PEM file written by GnuTLS (Knot), or None.

    RFC 5915 requires 32 bytes, but GnuTLS writes a signed ASN.1 integer. Half of all keys thus have
    33 bytes, which `cryptography` rejects.
    """
    body = data.partition(b"KEY-----")[2].partition(b"-----")[0]
    try:
        size, rest = _EC_KEY.findall(b64decode(body))[0]
        number = int.from_bytes(rest[: size[0]], "big")
        public = public_key_bytes(ec.derive_private_key(number, ec.SECP256R1()))
    except IndexError, ValueError:
        return None
    # Verify the extracted private key against the public key, which the file also contains.
    return number.to_bytes(PRIVATE_BYTES, "big") if public in rest else None
