"""Matches a server's certificates against TLSA records, as a DANE sender does (RFC 7672)."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from hashlib import sha256, sha512
from typing import Any

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.padding import AsymmetricPadding
from cryptography.hazmat.primitives.serialization import Encoding, load_der_public_key
from cryptography.x509.oid import ExtendedKeyUsageOID

from rrdns.smtp.certificates import public_key_info

_END_ENTITY = 3
_WHOLE_CERTIFICATE, _WHOLE_KEY = b"\2\0\0", b"\2\1\0"
_DIGESTS = {1: sha256, 2: sha512}
# Limit the chain length: path building is quadratic, and the remote server chooses the length.
_MAX_CERTIFICATES = 16


def fitting(
    records: Sequence[bytes], chain: Sequence[bytes], host: str, now: float
) -> tuple[bytes, ...]:
    """Return the TLSA records (RDATA) that match a certificate chain.

    `chain` holds untrusted DER certificates, the server's own first. Usage 3 compares only the
    server's key or certificate. Usage 2 requires a certificate for `host` that chains up to the CA
    in the record; every certificate on the path must be valid at `now` (Unix seconds) and permitted
    for its purpose. These rules follow OpenSSL.
    """
    certificates: list[x509.Certificate] = []
    # The library does not document its exceptions, and the bytes come from the peer.
    with suppress(Exception):
        certificates.extend(map(x509.load_der_x509_certificate, chain[:_MAX_CERTIFICATES]))
    at = datetime.fromtimestamp(now, UTC)
    return tuple(record for record in records if _fits(record, certificates, host, at))


def _fits(
    record: bytes, certificates: Sequence[x509.Certificate], host: str, now: datetime
) -> bool:
    kind, selector, matching, data = record[:3], record[1], record[2], record[3:]
    # Treat any error as a mismatch, such as a key type that the library does not support.
    with suppress(Exception):
        if kind[0] == _END_ENTITY:
            return _data(certificates[0], selector, matching) == data
        if not _is_for(certificates[0], host):
            return False
        # If the record contains the full CA certificate, the server need not include it in its
        # chain.
        more = [x509.load_der_x509_certificate(data)] if kind == _WHOLE_CERTIFICATE else []
        paths = _paths([*certificates, *more], now)
        named = [each for each in paths[1:] if _data(each[-1], selector, matching) == data]
        if not named and kind == _WHOLE_KEY:
            return any(_is_signed_by(data, each[-1]) and _is_sound(each, now) for each in paths)
        # An intermediate CA named by the record is a trust anchor even if it has expired.
        return any(
            _is_sound(each, now, is_trusted=each[-1].issuer != each[-1].subject) for each in named
        )
    return False


def _data(certificate: x509.Certificate, selector: int, matching: int) -> bytes:
    """Return the TLSA association data of a certificate (RFC 6698, section 2.1)."""
    data = certificate.public_bytes(Encoding.DER) if selector == 0 else public_key_info(certificate)
    return data if matching == 0 else _DIGESTS[matching](data).digest()


def _paths(certificates: Sequence[x509.Certificate], now: datetime) -> list[list[x509.Certificate]]:
    """Return the issuer paths that start at the server's certificate, shortest first.

    The first path holds only that certificate. Each of the others ends at one CA above it.
    """
    # Prefer valid certificates: a chain may hold an expired CA next to its replacement.
    others = sorted(certificates[1:], key=lambda each: not _is_valid(each, now))
    paths = [list(certificates[:1])]
    for path in paths:
        above = [each for each in others if _has_issued(each, path[-1])]
        others = [each for each in others if each not in above]
        paths += [[*path, each] for each in above]
    return paths


def _is_sound(path: Sequence[x509.Certificate], now: datetime, *, is_trusted: bool = False) -> bool:
    """Return whether a certificate path is valid; `is_trusted` ignores the top CA's dates."""
    return (
        all(_is_valid(each, now) for each in path[: len(path) - is_trusted])
        and all(map(_is_for_servers, path))
        and all(_may_issue(each, below) for below, each in enumerate(path[1:]))
    )


def _is_valid(certificate: x509.Certificate, now: datetime) -> bool:
    return certificate.not_valid_before_utc <= now <= certificate.not_valid_after_utc


def _extension[Extension: x509.ExtensionType](
    certificate: x509.Certificate, kind: type[Extension]
) -> Extension | None:
    with suppress(x509.ExtensionNotFound):
        return certificate.extensions.get_extension_for_class(kind).value
    return None


def _is_for_servers(certificate: x509.Certificate) -> bool:
    purposes = _extension(certificate, x509.ExtendedKeyUsage)
    return purposes is None or ExtendedKeyUsageOID.SERVER_AUTH in purposes


def _may_issue(certificate: x509.Certificate, below: int) -> bool:
    """Return whether this is a CA whose path length allows `below` intermediates under it."""
    limits = _extension(certificate, x509.BasicConstraints)
    return (
        limits is not None
        and limits.ca
        and (limits.path_length is None or below <= limits.path_length)
    )


def _has_issued(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    with suppress(Exception):
        certificate.verify_directly_issued_by(issuer)
        usage = _extension(issuer, x509.KeyUsage)
        return usage is None or usage.key_cert_sign
    return False


def _is_signed_by(key: bytes, certificate: x509.Certificate) -> bool:
    """Return whether a certificate's signature verifies with a bare DER public key."""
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
        extension = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
        names = extension.value.get_values_for_type(x509.DNSName)
    if not names:
        # Fall back to the common name if there are no DNS alternative names (RFC 7672, section
        # 3.2.3).
        with suppress(Exception):
            common_names = certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
            names = [str(attribute.value) for attribute in common_names]
    wanted = (host.lower(), f"*.{host.lower().partition('.')[2]}")
    return any(name.lower() in wanted for name in names)
