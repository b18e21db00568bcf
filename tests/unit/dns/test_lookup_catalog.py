"""Ordinary queries cannot read the catalog zone, wherever its apex is; only secondaries can."""

from dataclasses import replace

import pytest
from support.worlds.snapshots import contents, snapshot

from rrdns.dns.lookup import OutcomeKind, lookup
from rrdns.features.secondaries.model import Catalog, Transfers
from rrdns.model.names import from_text

INSIDE = snapshot({"example.com": contents("* TXT anything\nalias CNAME x.catalog", "example.com")})


@pytest.mark.parametrize("rrtype", ["SOA", "A", "DS"])
@pytest.mark.parametrize("name", ["catalog.example.com", "a.zones.catalog.example.com"])
def test_the_catalog_is_refused_below_a_zone_of_ours(name: str, rrtype: str) -> None:
    catalog = Catalog(from_text("catalog.example.com"))
    found = replace(INSIDE, transfers=Transfers(catalog=catalog))
    number = {"SOA": 6, "A": 1, "DS": 43}[rrtype]
    assert lookup(found, from_text(name), number, lambda *_: 0).kind is OutcomeKind.REFUSED
    assert lookup(INSIDE, from_text(name), 16, lambda *_: 0).kind is OutcomeKind.ANSWER


def test_an_alias_into_the_catalog_ends_there() -> None:
    catalog = Catalog(from_text("catalog.example.com"))
    found = replace(INSIDE, transfers=Transfers(catalog=catalog))
    outcome = lookup(found, from_text("alias.example.com"), 16, lambda *_: 0)
    assert [record.rrtype for record in outcome.answer] == [5]
