"""Tests TLSA records for a CA; the expected results are those of `openssl s_client`."""

from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import NamedTuple

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509.oid import ExtendedKeyUsageOID

from rrdns.features.dane.matching import fitting

HOST = "mx1.example.com"
NOW = datetime(2026, 12, 24, tzinfo=UTC)
Pair = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey


class Made(NamedTuple):
    certificate: x509.Certificate
    pair: Pair

    @property
    def der(self) -> bytes:
        return self.certificate.public_bytes(Encoding.DER)

    @property
    def key(self) -> bytes:
        public = self.certificate.public_key()
        return public.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)


def make(
    name: str,
    by: Made | None = None,
    san: str | None = None,
    days: tuple[int, int] = (-5, 5),
    pair: Pair | None = None,
    more: x509.ExtensionType | None = None,
    below: int | None = None,
) -> Made:
    """Create a certificate; it is a CA certificate unless it has a `san` or is named HOST."""
    pair = pair or ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    builder = x509.CertificateBuilder(
        subject if by is None else by.certificate.subject,
        subject,
        pair.public_key(),
        x509.random_serial_number(),
        *(NOW + timedelta(day) for day in days),
    )
    is_authority = san is None and name != HOST
    builder = builder.add_extension(x509.BasicConstraints(is_authority, below), critical=True)
    if more is not None:
        builder = builder.add_extension(more, critical=False)
    if san is not None:
        names = x509.SubjectAlternativeName([x509.DNSName(san)])
        builder = builder.add_extension(names, critical=False)
    signer = pair if by is None else by.pair
    digest = None if isinstance(signer, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    return Made(builder.sign(signer, digest), pair)


ROOT = make("root")
MIDDLE = make("middle", ROOT)
LEAF = make("leaf", MIDDLE, HOST)
OLD_MIDDLE = make("middle", ROOT, days=(-5, -1), pair=MIDDLE.pair)
RSA = make("rsa", pair=rsa.generate_private_key(65537, 2048))
EDWARDS = make("edwards", pair=ed25519.Ed25519PrivateKey.generate())
NO_AUTHORITY = make("x", ROOT, "x.example.com")
FOR_CLIENTS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])
FOR_SERVERS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
SIGNS_NOTHING = x509.KeyUsage(*[True, *[False] * 8])
DEEP = make("root", pair=ROOT.pair, below=0)
WEAK_MIDDLE = make("middle", ROOT, pair=MIDDLE.pair, more=SIGNS_NOTHING)
OLD_ROOT = make("root", days=(-5, -1), pair=ROOT.pair)
OF_ROOT = b"\2\0\1" + sha256(ROOT.der).digest()


@pytest.mark.parametrize(
    ("chain", "record", "fits"),
    [
        pytest.param([LEAF, MIDDLE, ROOT], OF_ROOT, True, id="in order"),
        pytest.param([LEAF, RSA, ROOT, LEAF, MIDDLE], OF_ROOT, True, id="in any order"),
        pytest.param([LEAF, MIDDLE], OF_ROOT, False, id="only its digest is known"),
        pytest.param([LEAF, MIDDLE], b"\2\0\0" + ROOT.der, True, id="it is in the record"),
        pytest.param([LEAF, MIDDLE], b"\2\1\0" + ROOT.key, True, id="its key is in the record"),
        pytest.param([LEAF, MIDDLE], b"\2\1\0" + RSA.key, False, id="another key"),
        pytest.param([make("a", RSA, HOST)], b"\2\1\0" + RSA.key, True, id="an RSA key"),
        pytest.param([make("a", EDWARDS, HOST)], b"\2\1\0" + EDWARDS.key, True, id="Ed25519"),
        pytest.param([LEAF, OLD_MIDDLE, ROOT], OF_ROOT, False, id="an authority has ended"),
        pytest.param([LEAF, OLD_MIDDLE, MIDDLE, ROOT], OF_ROOT, True, id="and was renewed"),
        pytest.param([make("a", ROOT, HOST, (-5, -1)), ROOT], OF_ROOT, False, id="has ended"),
        pytest.param([make("a", ROOT, HOST, (1, 5)), ROOT], OF_ROOT, False, id="has not begun"),
        pytest.param([make("a", NO_AUTHORITY, HOST), NO_AUTHORITY, ROOT], OF_ROOT, False, id="ca"),
        pytest.param([make(HOST, ROOT), ROOT], OF_ROOT, True, id="the name as CN alone"),
        pytest.param([make(HOST, ROOT, "a.test"), ROOT], OF_ROOT, False, id="CN beside a SAN"),
        pytest.param([make("a", ROOT, "*.example.com"), ROOT], OF_ROOT, True, id="a wildcard"),
        pytest.param(
            [LEAF, OLD_MIDDLE], b"\2\0\0" + OLD_MIDDLE.der, True, id="trusted after its end"
        ),
        pytest.param([LEAF, MIDDLE, OLD_ROOT], b"\2\1\0" + ROOT.key, False, id="an old root"),
        pytest.param(
            [make("a", ROOT, HOST, more=FOR_CLIENTS), ROOT], OF_ROOT, False, id="for clients"
        ),
        pytest.param(
            [make("a", ROOT, HOST, more=FOR_SERVERS), ROOT], OF_ROOT, True, id="for servers"
        ),
        pytest.param([LEAF, WEAK_MIDDLE, ROOT], OF_ROOT, False, id="may not sign certificates"),
        pytest.param([LEAF, MIDDLE, DEEP], b"\2\0\0" + DEEP.der, False, id="too long a way"),
    ],
)
def test_an_authority_is_found_as_openssl_does(
    chain: list[Made], record: bytes, *, fits: bool
) -> None:
    found = fitting([record], [each.der for each in chain], HOST, NOW.timestamp())
    assert found == ((record,) if fits else ())
