"""Tests the configuration of a host's TLSA records, given as text or as a certificate file."""

import pytest
from support.worlds.reports import make_report, said

from rrdns.config.document import Scalar
from rrdns.config.sources import SourceFile
from rrdns.features.dane.config import TlsaReader
from rrdns.features.dane.schema import CertificateFile, tlsa_item

DIGEST = "ab" * 32
RDATA = b"\3\1\1" + bytes.fromhex(DIGEST)


def key_digest(data: bytes) -> bytes:
    if not data:
        raise ValueError("there is no certificate")
    return data


def read(*items: str | CertificateFile) -> tuple[tuple[bytes, ...], list[str]]:
    files = {
        "good": SourceFile("/good", RDATA[3:]),
        "empty": SourceFile("/empty"),
        "missing": SourceFile("/missing", failure="No such file"),
    }
    report = make_report()
    found = TlsaReader(report, files, key_digest).read((), items)
    return found, said(report)


def test_records_keep_their_order() -> None:
    other = "2 0 0 00 ff"
    found = read(other, CertificateFile("good"), f"3 0 2 {DIGEST} {DIGEST}")
    longer = b"\3\0\2" + RDATA[3:] * 2
    assert found == ((b"\2\0\0\0\xff", RDATA, longer), [])


@pytest.mark.parametrize(
    "text",
    [
        "_25._tcp.mx1.example.com. 3600 IN TLSA 3 1 1 ( {} )",
        "TLSA DANE-EE SPKI SHA2-256 {}",
        "3 1 1 " + ":".join(["AB"] * 32),
    ],
)
def test_a_record_is_read_as_tools_write_it(text: str) -> None:
    assert read(text.format(DIGEST)) == ((RDATA,), [])


@pytest.mark.parametrize(
    ("item", "expected"),
    [
        ("3 1", 'must be a record such as "3 1 1 8CE1..." or {certificate: FILE}'),
        (f"3 1 1 {DIGEST[:-1]}", 'must be a record such as "3 1 1 8CE1..." or {certificate: FILE}'),
        (f"_443._tcp.www IN TLSA 3 1 1 {DIGEST}", "SMTP uses port 25"),
        (f"1 1 1 {DIGEST}", "SMTP senders ignore certificate usage 1: use 3, or 2 for a CA"),
        (f"3 2 1 {DIGEST}", "the selector must be 0 or 1, and the matching type 0, 1 or 2"),
        (f"3 1 3 {DIGEST}", "the selector must be 0 or 1, and the matching type 0, 1 or 2"),
        (f"3 1 2 {DIGEST}", "with the matching type 2 there must be 128 hex digits"),
        ("3 1 0", "with the matching type 0 there must be some hex digits"),
        (CertificateFile("missing"), "cannot read /missing: No such file"),
        (CertificateFile("empty"), "/empty: there is no certificate"),
    ],
)
def test_a_bad_item_is_left_out(item: str | CertificateFile, expected: str) -> None:
    found, told = read(item, f"3 1 1 {DIGEST}")
    assert found == (RDATA,)
    assert len(told) == 1
    assert told[0].startswith(f"error: {expected}")


def test_a_certificate_and_its_record_are_one() -> None:
    assert read(CertificateFile("good"), f"3 1 1 {DIGEST}")[1] == [
        "error: duplicate record: remove one"
    ]


def test_certificates_may_have_one_key_while_they_are_replaced() -> None:
    assert read(CertificateFile("good"), CertificateFile("good")) == ((RDATA,), [])


def test_an_item_is_text_or_a_certificate() -> None:
    text = Scalar("3 1 1 ab", "str")
    assert tlsa_item(text) == "3 1 1 ab"
    assert tlsa_item({"certificate": Scalar("a.pem", "str")}) == CertificateFile("a.pem")
    with pytest.raises(ValueError, match="must be a record such as"):
        tlsa_item({"certificate": text, "key": text})
