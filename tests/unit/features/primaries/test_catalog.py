"""Tests parsing a primary's catalog zone, and assigning each member to one catalog."""

import pytest

from rrdns.features.primaries.catalog import Listing, divided, listing_of, moved
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.model.names import from_text
from rrdns.model.rrtypes import NS, PTR, SOA, TXT
from rrdns.model.zones import RRset

ZONES = b"\x05zones"
TWO = {(b"\x07version", TXT): RRset(TXT, 0, (b"\x012",))}


def _catalog(*members: tuple[bytes, list[str]]) -> ZoneVersion:
    rrsets = {
        (owner, PTR): RRset(PTR, 0, tuple(from_text(name) for name in names))
        for owner, names in members
    }
    return ZoneVersion(RRset(SOA, 0, (bytes(22),)), {**TWO, **rrsets})


def test_members_stand_right_below_zones() -> None:
    catalog = _catalog(
        (b"\1a" + ZONES, ["shop.test"]),
        (b"\1b" + ZONES, ["Other.test"]),
        (b"\3coo\1b" + ZONES, ["no.test"]),
        (b"\1c", ["no.test"]),
        (b"", ["no.test"]),
    )
    catalog.rrsets[b"", NS] = RRset(NS, 0, (b"\0",))  # type: ignore[index]
    labels = {from_text("shop.test"): b"\1a", from_text("other.test"): b"\1b"}
    assert listing_of(catalog) == Listing(labels, {from_text("other.test"): from_text("no.test")})


def test_the_catalogs_of_old_bind_are_read_too() -> None:
    catalog = _catalog((b"\1a" + ZONES, ["shop.test"]))
    catalog.rrsets[b"\x07version", TXT] = RRset(TXT, 0, (b"\x011",))  # type: ignore[index]
    assert listing_of(catalog).labels == {from_text("shop.test"): b"\1a"}


@pytest.mark.parametrize(
    ("catalog", "why"),
    [
        (ZoneVersion(RRset(SOA, 0, (bytes(22),)), {}), "not a version 2 catalog"),
        (_catalog((b"\1a" + ZONES, ["a.test", "b.test"])), "several PTR records"),
        (_catalog((b"\1a" + ZONES, ["a.test"]), (b"\1b" + ZONES, ["a.test"])), "member zone twice"),
    ],
)
def test_a_broken_catalog_is_refused(catalog: ZoneVersion, why: str) -> None:
    with pytest.raises(ValueError, match=why):
        listing_of(catalog)


SHOP, BANK, ONE, TWO_, THREE = (bytes([1, octet]) + b"\0" for octet in b"sb123")


@pytest.mark.parametrize(
    ("heirs", "before", "keeper"),
    [
        ({}, None, ONE),
        # A member stays with its current catalog until that catalog hands it over.
        ({}, TWO_, TWO_),
        ({ONE: TWO_}, None, TWO_),
        ({ONE: TWO_}, ONE, TWO_),
        ({ONE: TWO_, TWO_: THREE}, ONE, THREE),
        # A handover to a catalog that does not list the member, and a cycle of handovers.
        ({TWO_: BANK}, TWO_, TWO_),
        ({ONE: TWO_, TWO_: ONE}, ONE, TWO_),
    ],
)
def test_a_member_of_several_catalogs_belongs_to_one(
    heirs: dict[bytes, bytes], before: bytes | None, keeper: bytes
) -> None:
    listings = {
        catalog: Listing(
            {SHOP: b"\1a", catalog: b"\1b"}, {SHOP: heirs[catalog]} if catalog in heirs else {}
        )
        for catalog in (ONE, TWO_, THREE)
    }
    members = {} if before is None else {before: {SHOP, BANK}}
    lists = divided(listings, members)
    assert [each for each in lists if SHOP in lists[each]] == [keeper]
    assert all(each in names for each, names in lists.items())
    expected = {} if before in (None, keeper) else {SHOP: (before, keeper)}
    assert moved(lists, members) == expected
