"""Tests that the catalog zone conforms to RFC 9432."""

import pytest

from rrdns.features.secondaries.catalog import digest, encoded, fingerprint, member, soa, weight
from rrdns.features.secondaries.model import Catalog
from rrdns.features.secondaries.streams import encode
from rrdns.model.names import from_text, to_text

NAMES = [from_text(f"customer{number}.test") for number in range(20)]
APEX = from_text("catalog.example")


def test_a_member_is_a_pointer_below_zones() -> None:
    ((owner, rrset),) = member(NAMES[0], None)
    assert rrset.rrtype == 12
    assert rrset.rdatas == (NAMES[0],)
    assert to_text(owner + b"\0") == f"{digest(NAMES[0]).hex()}.zones."


def test_a_group_is_a_property_of_each_member() -> None:
    (owner, _), (below, group) = member(NAMES[0], "fast")
    assert below == b"\5group" + owner
    assert group.rdatas == (b"\4fast",)


@pytest.mark.parametrize("group", [None, "fast"])
@pytest.mark.parametrize("apex", [APEX, b"\xc0\x0c"])
def test_the_quick_form_has_the_same_bytes(group: str | None, apex: bytes) -> None:
    found = list(encoded(NAMES, group, apex))
    assert found[0].startswith(apex + b"\0\2\0\1\0\0\0\0\0\x09\7invalid")
    assert found[1].startswith(b"\7version" + apex + b"\0\x10")
    assert found[1].endswith(b"\0\2\0012")
    assert found[2:] == [
        record
        for name in NAMES
        for owner, rrset in member(name, group)
        for record in encode(owner, rrset, apex)
    ]


def test_the_fingerprint_is_that_of_a_set() -> None:
    catalog = Catalog(APEX)
    whole = fingerprint(catalog, NAMES)
    assert whole == fingerprint(catalog, reversed(NAMES))
    assert whole == fingerprint(catalog, NAMES[1:]) + weight(NAMES[:1])
    assert whole != fingerprint(catalog, NAMES[1:])
    assert whole != fingerprint(Catalog(APEX, "fast"), NAMES)
    assert weight([]) == 0


def test_the_soa_has_the_serial() -> None:
    (rdata,) = soa(77).rdatas
    assert rdata.startswith(b"\7invalid\0\7invalid\0" + (77).to_bytes(4, "big"))
