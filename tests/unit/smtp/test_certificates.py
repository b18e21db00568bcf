"""Reading certificates from any source."""

import datetime
import ipaddress
import ssl

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ed25519
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID
from hypothesis import given
from hypothesis import strategies as st

from rrdns.smtp.certificates import MAX_NAMES, Chain, key_digest, read_chain

# A fixed key with deterministic signatures, so that the property test damages the same bytes.
KEY = ed25519.Ed25519PrivateKey.from_private_bytes(bytes(32))
BEGINNING = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
EXPIRY = datetime.datetime(2030, 1, 2, 3, 4, 5, tzinfo=datetime.UTC)


def certificate(
    *names: x509.GeneralName, common: str | None = None, expiry: datetime.datetime = EXPIRY
) -> bytes:
    subject = [] if common is None else [x509.NameAttribute(NameOID.COMMON_NAME, common)]
    builder = (
        x509.CertificateBuilder()
        .subject_name(x509.Name(subject))
        .issuer_name(x509.Name.from_rfc4514_string("CN=Test Certificate Authority,O=Example"))
        .public_key(KEY.public_key())
        .serial_number(1)
        .not_valid_before(BEGINNING)
        .not_valid_after(expiry)
    )
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    return builder.sign(KEY, None).public_bytes(Encoding.DER)


DNS = x509.DNSName
LATER = datetime.datetime(2031, 1, 1, tzinfo=datetime.UTC)
GOOD = certificate(DNS("mx1.example.com"), DNS("*.example.net"), common="other")


@pytest.mark.parametrize(
    ("chain", "names"),
    [
        ([GOOD], ("mx1.example.com", "*.example.net")),
        ([certificate(common="mx.example.com")], ("mx.example.com",)),
        ([certificate()], ()),
        ([certificate(x509.RFC822Name("a@b.test"), DNS("b.test"))], ("b.test",)),
        ([certificate(DNS("a\x1b[2J\nb.test"))], ("a?[2J",)),
        ([GOOD, certificate(DNS("b.test"), expiry=LATER)], ("mx1.example.com", "*.example.net")),
        ([certificate(common="broken").replace(b"broken", b"\xff" * 6)], ()),
        ([GOOD, b"junk"], ("mx1.example.com", "*.example.net")),
    ],
)  # fmt: skip
def test_names(chain: list[bytes], names: tuple[str, ...]) -> None:
    assert read_chain(chain)[:2] == (names, EXPIRY.timestamp())


def test_the_first_expiry_of_the_whole_chain_counts() -> None:
    later = certificate(DNS("mx.test"), expiry=LATER)
    assert read_chain([later]).earliest_expiry == LATER.timestamp()
    chain = read_chain([later, GOOD, later])
    assert chain.earliest_expiry == EXPIRY.timestamp()
    assert chain.lifetime_seconds == (EXPIRY - BEGINNING).total_seconds()


def test_names_are_bounded() -> None:
    many = certificate(*(DNS(f"mx{number}.test") for number in range(100)))
    assert read_chain([many]).names == tuple(f"mx{number}.test" for number in range(MAX_NAMES))
    long = certificate(DNS("x" * 5000))
    assert [len(name) for name in read_chain([long]).names] == [200]


def test_addresses_are_names_too() -> None:
    names = [x509.IPAddress(ipaddress.ip_address(text)) for text in ("192.0.2.1", "2001:db8::1")]
    assert read_chain([certificate(*names)]).names == ("192.0.2.1", "2001:db8::1")


@pytest.mark.parametrize("chain", [[], [b""], [b"junk", b"\x30\x00"]])
def test_nothing_to_read(chain: list[bytes]) -> None:
    assert read_chain(chain) == Chain((), None, None)


@given(st.lists(st.tuples(st.integers(0, len(GOOD) - 1), st.integers(0, 255)), max_size=6))
def test_broken_certificates_never_raise(changes: list[tuple[int, int]]) -> None:
    broken = bytearray(GOOD)
    for place, octet in changes:
        broken[place] = octet
    chain = read_chain([bytes(broken)])
    assert all(name.isprintable() for name in chain.names)


def test_a_digest_is_that_of_a_certificate_in_any_form() -> None:
    pem = ssl.DER_cert_to_PEM_cert(GOOD).encode()
    assert key_digest(pem) == key_digest(GOOD)


def test_a_der_certificate_may_be_shorter_than_256_bytes() -> None:
    nobody = x509.Name([])
    builder = x509.CertificateBuilder(nobody, nobody, KEY.public_key(), 1, BEGINNING, EXPIRY)
    short = builder.sign(KEY, None).public_bytes(Encoding.DER)
    assert len(short) < 256
    assert key_digest(short) == key_digest(GOOD)


def test_a_digest_needs_a_certificate() -> None:
    with pytest.raises(ValueError, match="there is no certificate in this file"):
        key_digest(b"junk")


def test_the_key_is_found_in_a_certificate_without_a_version_field():
    der = certificate(common="mx1.example.com")
    version = bytes.fromhex("a003020102")
    # A longer serial number takes the field's place, so that all lengths stay right.
    old = der.replace(version + bytes.fromhex("020101"), bytes.fromhex("0206010000000000"))
    assert x509.load_der_x509_certificate(old).version is x509.Version.v1
    assert key_digest(old) == key_digest(der)
