"""Reads the names and the expiry of a chain of certificates.

Only this module imports cryptography. It verifies nothing: the chain comes from the peer and may
have any content.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from hashlib import sha256
from itertools import islice
from typing import Final, NamedTuple

from cryptography import x509

from rrdns.smtp.dialogue import printable

MAX_NAMES: Final = 20


class Chain(NamedTuple):
    """The names in a chain's first certificate, and which of all its certificates expires first.

    The list of names is limited to MAX_NAMES. The expiry (Unix seconds) and the lifetime are those
    of the certificate that expires first. Both are None if no certificate could be read.
    """

    names: tuple[str, ...]
    earliest_expiry: float | None
    lifetime_seconds: float | None


def read_chain(ders: Sequence[bytes]) -> Chain:
    """Read certificates in DER, the peer's own first; unreadable ones are skipped."""
    validities = [validity for der in ders if (validity := _validity(der)) is not None]
    return Chain(_names(ders[0]) if ders else (), *min(validities, default=(None, None)))


# The first bytes of a DER certificate: an ASN.1 SEQUENCE of more than 127 bytes.
_DER = (b"\x30\x81", b"\x30\x82")
_VERSION_TAG = 0xA0


def key_digest(pem: bytes) -> bytes:
    """Return the SHA-256 digest of the public key in a file's first certificate (RFC 6698).

    Raises ValueError for a file without one.
    """
    try:
        if pem.startswith(_DER):
            certificate = x509.load_der_x509_certificate(pem)
        else:
            certificate = x509.load_pem_x509_certificates(pem)[0]
    except Exception:
        raise ValueError("there is no certificate in this file") from None
    return sha256(public_key_info(certificate)).digest()


def public_key_info(certificate: x509.Certificate) -> bytes:
    """Return the SubjectPublicKeyInfo as it is in the certificate (RFC 5280, section 4.1).

    Senders hash these bytes. cryptography writes RSA-PSS keys and some EC keys back differently.
    """
    der = certificate.tbs_certificate_bytes
    offset, _ = _content_span(der, 0)
    if der[offset] == _VERSION_TAG:
        _, offset = _content_span(der, offset)
    for _field in ("serialNumber", "signature", "issuer", "validity", "subject"):
        _, offset = _content_span(der, offset)
    _, end = _content_span(der, offset)
    return der[offset:end]


def _content_span(der: bytes, offset: int) -> tuple[int, int]:
    """Return where the content of the DER element at `offset` starts and ends."""
    start, length = offset + 2, der[offset + 1]
    if length & 0x80:
        # In the long form, the low bits count the bytes that hold the length.
        start += length & 0x7F
        length = int.from_bytes(der[offset + 2 : start])
    return start, start + length


# The functions below catch Exception: cryptography does not document its exceptions, and the bytes
# come from the peer.


def _validity(der: bytes) -> tuple[float, float] | None:
    """Return a certificate's expiry time and total lifetime in seconds; None if unreadable."""
    with suppress(Exception):
        read = x509.load_der_x509_certificate(der)
        end = read.not_valid_after_utc
        return end.timestamp(), (end - read.not_valid_before_utc).total_seconds()
    return None


def _names(der: bytes) -> tuple[str, ...]:
    for read in (_alternative_names, _common_names):
        with suppress(Exception):
            certificate = x509.load_der_x509_certificate(der)
            names = list(islice(read(certificate), MAX_NAMES))
            return tuple(printable(name.encode("ascii", "replace")) for name in names)
    return ()


def _alternative_names(certificate: x509.Certificate) -> Iterator[str]:
    """Yield the names and addresses that a certificate is for (RFC 9525, section 2)."""
    names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    return (str(name.value) for name in names if isinstance(name, (x509.DNSName, x509.IPAddress)))


def _common_names(certificate: x509.Certificate) -> Iterator[str]:
    attributes = certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    return (str(attribute.value) for attribute in attributes)
