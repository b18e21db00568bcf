"""Which TLSA records a server's certificates fit, as senders that use DANE see it (RFC 7672)."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from hashlib import sha256, sha512
from typing import Any, TypeVar

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.padding import AsymmetricPadding
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    PublicFormat,
    load_der_public_key,
)
from cryptography.x509.oid import ExtendedKeyUsageOID

Extension = TypeVar("Extension", bound=x509.ExtensionType)

_END_ENTITY = 3
_WHOLE_CERTIFICATE, _WHOLE_KEY = b"\2\0\0", b"\2\1\0"
_DIGESTS = {1: sha256, 2: sha512}
# Each may have been issued by each other one, and a peer chooses how many it shows.
_MOST_CERTIFICATES = 16


def fitting(
    records: Sequence[bytes], chain: Sequence[bytes], host: str, now: float
) -> tuple[bytes, ...]:
    """Return those of a host's TLSA records (RDATA) that a chain of certificates fits.

    `chain` has the certificates in DER, the server's own first; it may have any content. Only the
    key or certificate itself counts for usage 3. With usage 2, the server's certificate must be for
    `host` and issued, step by step, by the one that the record names; all of them must be valid at
    `now`, in unix seconds, and made for that. OpenSSL judges the same.
    """
    certificates: list[x509.Certificate] = []
    # The library does not document its exceptions, and the bytes come from the peer.
    with suppress(Exception):
        certificates.extend(map(x509.load_der_x509_certificate, chain[:_MOST_CERTIFICATES]))
    at = datetime.fromtimestamp(now, UTC)
    return tuple(record for record in records if _fits(record, certificates, host, at))


def _fits(
    record: bytes, certificates: Sequence[x509.Certificate], host: str, now: datetime
) -> bool:
    kind, selector, matching, data = record[:3], record[1], record[2], record[3:]
    # A certificate can have a key of a kind that the library does not know.
    with suppress(Exception):
        if kind[0] == _END_ENTITY:
            return _data(certificates[0], selector, matching) == data
        if not _is_for(certificates[0], host):
            return False
        # Senders take the authority from a record that has all of it: the server need not show it.
        more = [x509.load_der_x509_certificate(data)] if kind == _WHOLE_CERTIFICATE else []
        paths = _paths([*certificates, *more], now)
        named = [each for each in paths[1:] if _data(each[-1], selector, matching) == data]
        if not named and kind == _WHOLE_KEY:
            return any(_is_signed_by(data, each[-1]) and _is_sound(each, now) for each in paths)
        # An authority that others have issued is trusted as it is, also after its end.
        return any(
            _is_sound(each, now, is_trusted=each[-1].issuer != each[-1].subject) for each in named
        )
    return False


def _data(certificate: x509.Certificate, selector: int, matching: int) -> bytes:
    """Return what a record has for a certificate (RFC 6698, section 2.1)."""
    if selector == 0:
        octets = certificate.public_bytes(Encoding.DER)
    else:
        key = certificate.public_key()
        octets = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return octets if matching == 0 else _DIGESTS[matching](octets).digest()


def _paths(certificates: Sequence[x509.Certificate], now: datetime) -> list[list[x509.Certificate]]:
    """Return the way from the first certificate to each one above it, whatever their order is."""
    # An old one may lie beside that which replaced it.
    others = sorted(certificates[1:], key=lambda each: not _is_valid(each, now))
    found = [list(certificates[:1])]
    for path in found:
        above = [each for each in others if _has_issued(each, path[-1])]
        others = [each for each in others if each not in above]
        found += [[*path, each] for each in above]
    return found


def _is_sound(path: Sequence[x509.Certificate], now: datetime, *, is_trusted: bool = False) -> bool:
    """Return whether all of a path may be used; the times of an `is_trusted` end do not count."""
    return (
        all(_is_valid(each, now) for each in path[: len(path) - is_trusted])
        and all(map(_is_for_servers, path))
        and all(_may_issue(each, below) for below, each in enumerate(path[1:]))
    )


def _is_valid(certificate: x509.Certificate, now: datetime) -> bool:
    return certificate.not_valid_before_utc <= now <= certificate.not_valid_after_utc


def _extension(certificate: x509.Certificate, kind: type[Extension]) -> Extension | None:
    with suppress(x509.ExtensionNotFound):
        return certificate.extensions.get_extension_for_class(kind).value
    return None


def _is_for_servers(certificate: x509.Certificate) -> bool:
    purposes = _extension(certificate, x509.ExtendedKeyUsage)
    return purposes is None or ExtendedKeyUsageOID.SERVER_AUTH in purposes


def _may_issue(certificate: x509.Certificate, below: int) -> bool:
    """Return whether this is an authority, also with so many others below it."""
    found = _extension(certificate, x509.BasicConstraints)
    return (
        found is not None and found.ca and (found.path_length is None or below <= found.path_length)
    )


def _has_issued(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    with suppress(Exception):
        certificate.verify_directly_issued_by(issuer)
        usage = _extension(issuer, x509.KeyUsage)
        return usage is None or usage.key_cert_sign
    return False


def _is_signed_by(key: bytes, certificate: x509.Certificate) -> bool:
    """Return whether a public key alone has signed a certificate."""
    public: Any = load_der_public_key(key)
    parameters = certificate.signature_algorithm_parameters
    how: list[Any] = [] if parameters is None else [parameters]
    if isinstance(parameters, AsymmetricPadding):
        how.append(certificate.signature_hash_algorithm)
    with suppress(InvalidSignature):
        public.verify(certificate.signature, certificate.tbs_certificate_bytes, *how)
        return True
    return False


def _is_for(certificate: x509.Certificate, host: str) -> bool:
    names: list[str] = []
    with suppress(Exception):
        found = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
        names = found.value.get_values_for_type(x509.DNSName)
    if not names:
        # RFC 7672, section 3.2.3: the subject's name counts for certificates without others.
        with suppress(Exception):
            found_in = certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
            names = [str(attribute.value) for attribute in found_in]
    wanted = (host.lower(), f"*.{host.lower().partition('.')[2]}")
    return any(name.lower() in wanted for name in names)
