"""Tests the contents and size limits of the IXFR journals of hosted zones."""

from dataclasses import replace

import pytest
from support.worlds.hosted_zones import HOSTED, PLAIN, rrset

from rrdns.features.secondaries import journals
from rrdns.features.secondaries.differences import serial_of
from rrdns.features.secondaries.journals import noted
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import TXT
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import Contents, Zone

SHOP, OTHER = from_text("shop.test."), from_text("other.test.")


def version(serial: int, *texts: str, is_partial: bool = False) -> Contents:
    """Return a zone version that has these TXT records at the name `new`."""
    records = rrset(TXT, *(bytes([len(text)]) + text.encode() for text in texts))
    sets = {**PLAIN.rrsets, **({b"\3new": {TXT: records}} if texts else {})}
    return Contents(replace(PLAIN.soa, serial=serial), sets, is_partial=is_partial)


def zones(**contents: Contents) -> ZoneMap:
    put = {
        from_text(f"{name}.test."): Zone(from_text(f"{name}.test."), found, HOSTED)
        for name, found in contents.items()
    }
    return ZoneMap({}).changed(put)


def changed(old: ZoneMap, apex: Name, contents: Contents) -> ZoneMap:
    """Return a copy of `old` in which the zone at `apex` has these contents."""
    return old.changed({apex: Zone(apex, contents, HOSTED)})


def test_a_journal_has_the_changes() -> None:
    first = noted({}, zones(shop=version(1)), zones(shop=version(2, "a", "b")))
    second = noted(first, zones(shop=version(2, "a", "b")), zones(shop=version(3, "b")))
    one, two = second[SHOP].changes
    assert [serial_of(soa) for soa in (one.before, one.after, two.before, two.after)] == [
        1,
        2,
        2,
        3,
    ]
    assert (one.removed, two.added) == ((), ())
    assert one.added == ((b"\3new", rrset(TXT, b"\1a", b"\1b")),)
    assert two.removed == ((b"\3new", rrset(TXT, b"\1a")),)


def test_a_change_invisible_to_secondaries_is_not_journaled() -> None:
    known = noted({}, zones(shop=version(1)), zones(shop=version(2, "a")))
    other = ZoneMap({}).changed({SHOP: Zone(SHOP, version(2, "a"), replace(HOSTED, file="other"))})
    assert noted(known, zones(shop=version(2, "a")), other) is known
    assert noted(known, zones(shop=version(2)), zones(other=version(2))) is known
    for pair in ((False, True), (True, False)):
        old, new = (zones(shop=version(3, is_partial=partial)) for partial in pair)
        assert noted(known, old, new) is known


def test_a_change_that_was_not_noted_begins_a_new_journal() -> None:
    known = noted({}, zones(shop=version(1)), zones(shop=version(2)))
    later = noted(known, zones(shop=version(7)), zones(shop=version(8)))
    (change,) = later[SHOP].changes
    assert serial_of(change.before) == 7


def test_the_journals_are_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    old = zones(shop=version(1), other=version(1))
    known = noted({}, old, changed(old, SHOP, version(2, "a")))
    next_one = changed(old, OTHER, version(2, "a"))
    assert list(noted(known, old, next_one)) == [SHOP, OTHER]
    monkeypatch.setattr(journals, "MAX_RECORDS", 1)
    assert list(noted(known, old, next_one)) == [OTHER]
    monkeypatch.setattr(journals, "MAX_RECORDS", 9)
    monkeypatch.setattr(journals, "MAX_ZONES", 1)
    assert list(noted(known, old, next_one)) == [OTHER]
    assert noted(known, old, zones(shop=version(2), other=version(2))) is known


def test_a_journal_that_is_too_long_alone_is_not_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journals, "MAX_RECORDS", 1)
    assert noted({}, zones(shop=version(1)), zones(shop=version(2, "a", "b"))) == {}
