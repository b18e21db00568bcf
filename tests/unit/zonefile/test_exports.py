"""Tests that nonstandard syntax in zone exports is read as the exporting server meant it."""

import pytest

from rrdns.model.names import from_text, to_text
from rrdns.model.rrtypes import type_text
from rrdns.zonefile.reader import read_zone


@pytest.mark.parametrize(
    ("line", "record"),
    [
        # GoDaddy exports the SRV records of Microsoft 365 with "@" as the last label.
        ("_sip._tls.@ 60 IN SRV 100 1 443 sip.test.", "_sip._tls.shop.test. SRV"),
        # Route 53 and converters of tinydns data write "*" as an octal escape.
        (r"\052.shop.test. 60 IN A 192.0.2.1", "*.shop.test. A"),
        (r"\052 60 IN A 192.0.2.1", "*.shop.test. A"),
        (r"a\052.x 60 IN A 192.0.2.1", "a4.x.shop.test. A"),
        ('"www" 60 A 192.0.2.1', "www.shop.test. A"),
        ("www 60 AWS A 192.0.2.1", "www.shop.test. A"),
        # Windows DNS adds a record's age, both in zone files and in the output of dnscmd.
        ("pc [AGE:3561234] 60 A 192.0.2.1", "pc.shop.test. A"),
        ("pc [Aging:3712345] 60 A 192.0.2.1", "pc.shop.test. A"),
        # Knot's `knotc zone-read` puts the zone name before each record.
        ("[shop.test.] www.shop.test. 60 A 192.0.2.1", "www.shop.test. A"),
        ("[x] 60 A 192.0.2.1", r"\[x\].shop.test. A"),
    ],
)
def test_a_record_has_the_name_that_is_meant(line: str, record: str) -> None:
    found = read_zone(line, "f.zone", from_text("shop.test"))
    assert (found.problems, found.remarks) == ([], [])
    assert [f"{to_text(each.owner)} {type_text(each.rrset.rrtype)}" for each in found.rrsets] == [
        record
    ]


@pytest.mark.parametrize("page", ["Parked", "WebsiteBuilder Site", "GoCentral Published Site"])
def test_a_page_of_the_provider_is_left_out_alone(page: str) -> None:
    found = read_zone(f"@ 60 IN A {page}\nb 60 A 192.0.2.1", "f.zone", from_text("shop.test"))
    ((owner, problem),) = found.specials
    assert to_text(owner) == "shop.test."
    assert "is a GoDaddy placeholder, not an address" in problem.message
    assert len(found.rrsets) == 1


def test_a_name_instead_of_an_address_is_an_error() -> None:
    found = read_zone("@ 60 IN A www", "f.zone", from_text("shop.test"))
    assert (len(found.problems), found.specials) == (1, [])


def test_a_record_that_is_a_comment_is_reported_if_its_name_has_no_address() -> None:
    text = """\
@ 60 IN SOA ns1 root 1 2 3 4 5
; shop.test. 3600 IN ALIAS lb.other.test.
;old              IN URL301 https://www.shop.test/
;www              IN ALIAS lb.other.test.
; the shop is IN ALIAS mode
www 60 IN A 192.0.2.1
"""
    apex = from_text("shop.test")
    found = read_zone(text, "f.zone", apex, include=lambda *_: ("", b""))
    assert [to_text(owner) for owner, _ in found.specials] == ["shop.test.", "old.shop.test."]
    assert [each.line for each in found.problems] == [2, 3]
    # In a configured zone's `file`, commented-out ALIAS and URL records are ordinary comments.
    assert read_zone(text, "f.zone", apex).problems == []
