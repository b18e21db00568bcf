"""Finding the zone or domain of a name, and the delegation or wildcard that applies to it."""

from dataclasses import replace

import pytest
from support.worlds.signing import signed
from support.worlds.snapshots import contents, snapshot

from rrdns.dns.places import (
    NameLocation,
    cut_above,
    find_place,
    is_apex,
    redirection_above,
    rrsets_at,
    source_of,
    wildcard_of,
)
from rrdns.features.secondaries.model import Catalog, Transfers
from rrdns.model.names import from_text
from rrdns.model.rrtypes import DNSKEY, DS, NS, A

ZONE = """\
www A 192.0.2.1
*.wild TXT x
there.wild TXT x
child NS ns.child
ns.child A 192.0.2.2
deep.child NS ns.other.test.
moved DNAME other.test.
"""
ZONES = {"test.": contents(ZONE, "test."), "child.test.": contents("", "child.test.")}
PLAIN = {"default": contents("", "customer.example.")}
SNAPSHOT = snapshot(ZONES, PLAIN, {"customer.example.": "default"})
TEST = from_text("test.")
CONTENTS = ZONES["test."]


def place_of(name: str, rrtype: int = A) -> tuple[bytes, bytes] | None:
    place = find_place(SNAPSHOT, from_text(name), rrtype)
    return None if place is None else (place.apex, place.prefix)


def test_the_deepest_apex_has_a_name() -> None:
    child = from_text("child.test.")
    assert place_of("www.test.") == (TEST, b"\3www")
    assert place_of("a.child.test.") == (child, b"\1a")
    assert place_of("a.customer.example.") == (from_text("customer.example."), b"\1a")
    assert place_of("example.") is None
    assert is_apex(SNAPSHOT, child)
    assert is_apex(SNAPSHOT, from_text("customer.example."))
    assert not is_apex(SNAPSHOT, from_text("www.test."))


def test_the_parent_has_the_ds_of_an_apex_if_it_is_here() -> None:
    assert place_of("child.test.", DS) == (TEST, b"\5child")
    assert place_of("test.", DS) == (TEST, b"")


def test_the_catalog_is_no_zone_for_clients() -> None:
    catalog = Catalog(from_text("catalog.test."))
    hidden = replace(SNAPSHOT, transfers=Transfers(catalog=catalog))
    assert find_place(hidden, from_text("a.catalog.test."), A) is None
    assert find_place(hidden, from_text("www.test."), A) is not None


def test_signing_adds_records_at_the_apex_and_at_children() -> None:
    world = signed(SNAPSHOT)
    place = find_place(world, TEST, A)
    assert place is not None
    assert set(rrsets_at(place, b"")) >= {NS, DNSKEY}
    assert DS in rrsets_at(place, b"\5child")
    assert set(rrsets_at(place, b"\3www")) == {A}
    plain = find_place(SNAPSHOT, TEST, A)
    assert plain is not None
    assert set(rrsets_at(plain, b"")) == {NS}
    assert rrsets_at(plain, b"\4none") == {}


def test_a_profile_signs_its_domains_unless_its_key_is_missing() -> None:
    customer = from_text("customer.example.")
    place = find_place(signed(SNAPSHOT), customer, A)
    assert place is not None
    assert place.signed is not None
    place = find_place(replace(SNAPSHOT, withheld=frozenset({"default"})), customer, A)
    assert place is not None
    assert place.withheld


@pytest.mark.parametrize(
    ("prefix", "rrtype", "cut"),
    [
        (b"\5child", A, b"\5child"),
        (b"\5child", DS, None),
        (b"\1a\4deep\5child", A, b"\5child"),
        (b"\4deep\5child", DS, b"\5child"),
        (b"\3www", A, None),
    ],
)
def test_the_delegation_nearest_to_the_apex(prefix: bytes, rrtype: int, cut: bytes | None) -> None:
    assert cut_above(CONTENTS, prefix, rrtype) == cut
    assert cut_above(PLAIN["default"], prefix, rrtype) is None


def test_a_dname_redirects_the_names_below_it() -> None:
    assert redirection_above(CONTENTS, b"\1a\5moved") == b"\5moved"
    assert redirection_above(CONTENTS, b"\5moved") is None
    assert redirection_above(PLAIN["default"], b"\1a\5moved") is None


def test_a_missing_name_has_the_records_of_a_wildcard() -> None:
    place = NameLocation(TEST, b"", CONTENTS)
    assert source_of(SNAPSHOT, place, b"\3www") == b"\3www"
    assert source_of(SNAPSHOT, place, b"\1a\1b\4wild") == b"\1*\4wild"
    # A wildcard does not match if a name exists between it and the QNAME (RFC 4592, section 3.3.1).
    assert wildcard_of(SNAPSHOT, place, b"\1a\5there\4wild") == b"\1*\5there\4wild"
    assert source_of(SNAPSHOT, place, b"\1a\5there\4wild") is None
    assert source_of(SNAPSHOT, NameLocation(TEST, b"", PLAIN["default"]), b"\1a") is None


def test_a_name_above_another_apex_exists() -> None:
    above = replace(SNAPSHOT, apex_ancestors=frozenset({from_text("b.wild.test.")}))
    place = NameLocation(TEST, b"", CONTENTS)
    assert source_of(above, place, b"\1b\4wild") == b"\1b\4wild"
