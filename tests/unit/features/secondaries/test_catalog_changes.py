"""Tests catalog updates when zones and domains are added, removed or change profile."""

from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.secondaries.catalog_changes import first_listing, next_listing
from rrdns.features.secondaries.differences import serial_of
from rrdns.features.secondaries.model import Catalog
from rrdns.model.names import from_text
from rrdns.model.settings import Config
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.serials.membership import Membership, membership

CONFIG = configure()
SERVED = make_snapshot(CONFIG, {})
CATALOG = Catalog(from_text("catalog.example"))
NOTHING = Membership()
WILD, SUB = from_text("wild.test"), from_text("sub.example.com")


def with_domains(default: str, wild: str) -> Config:
    text = CONFIGURATION.replace("[customer.test, sub.example.com]", f"[{default}]")
    return configure(text.replace("names: [wild.test]", f"names: [{wild}]"))


def test_the_catalog_keeps_its_serial_over_a_restart() -> None:
    first = first_listing(CONFIG, CATALOG, None, 1000, in_doubt=False)
    assert first.serial == 1000
    known = first.serial, first.fingerprint
    assert first_listing(CONFIG, CATALOG, known, 2000, in_doubt=False) == first
    assert first_listing(CONFIG, CATALOG, known, 2000, in_doubt=True).serial == 2000
    other = with_domains("customer.test", "wild.test")
    assert first_listing(other, CATALOG, known, 2000, in_doubt=False).serial == 2000
    assert first_listing(other, CATALOG, known, 1, in_doubt=False).serial == 1001


def test_the_catalog_records_changes() -> None:
    first = first_listing(CONFIG, CATALOG, None, 1000, in_doubt=False)
    assert next_listing(first, NOTHING, 2000) is first
    config = with_domains("customer.test, new.test", "wild.test")
    second = next_listing(first, membership(SERVED, config, {}), 900)
    assert second.serial == 1001
    assert second.fingerprint == first_listing(config, CATALOG, None, 1, in_doubt=False).fingerprint
    (change,) = second.journal.changes
    assert (serial_of(change.before), serial_of(change.after)) == (1000, 1001)
    assert [rrset.rdatas for _, rrset in change.added] == [(from_text("new.test"),)]
    assert [rrset.rdatas for _, rrset in change.removed] == [(from_text("sub.example.com"),)]
    third = next_listing(second, membership(make_snapshot(config, {}), CONFIG, {}), 3000)
    assert (third.serial, third.fingerprint) == (3000, first.fingerprint)
    assert next_listing(third, NOTHING, 3000, 4000).serial == 4001
    assert next_listing(third, NOTHING, 3000, 2000).serial == 3001
    assert len(third.journal.changes) == 2
