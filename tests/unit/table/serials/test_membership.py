"""Serials and the catalog zone when zones and domains are added, removed or change profile."""

from dataclasses import replace

import pytest
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.primaries.model import PrimarySettings, PrimarySource
from rrdns.features.secondaries import catalog
from rrdns.model.domains import DomainMap
from rrdns.model.names import ROOT, from_text
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import HostedZoneInfo, Zone
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.serials import membership as module
from rrdns.table.serials.membership import Membership, membership, overtaken, since_start, with_held
from rrdns.table.serials.numbering import with_serial

CONFIG = configure()
SERVED = make_snapshot(CONFIG, {})
NOTHING = Membership()
WILD, SUB = from_text("wild.test"), from_text("sub.example.com")


def with_domains(default: str, wild: str) -> Config:
    text = CONFIGURATION.replace("[customer.test, sub.example.com]", f"[{default}]")
    return configure(text.replace("names: [wild.test]", f"names: [{wild}]"))


def test_nothing_changed() -> None:
    assert membership(SERVED, CONFIG, {}) == NOTHING
    assert membership(SERVED, configure(), {}) == NOTHING


def test_domains_come_go_and_move() -> None:
    config = with_domains("customer.test, wild.test", "new.test")
    found = membership(served_at(default=5, wild=9), config, {})
    assert (found.added, found.removed) == ((from_text("new.test"),), (SUB,))
    # The removed domain's last serial (5) is remembered. The profile that gained a domain must
    # exceed that domain's old serial (9).
    assert (found.profiles, found.zones, found.gone) == ({"default": 9}, {}, {SUB: 5})
    served = served_at(default=3, wild=3, config=config)
    assert membership(served, CONFIG, found.gone).profiles == {"default": 5, "wild": 3}


def test_zones_come_and_go_and_may_have_been_domains() -> None:
    zone = """\
  {}:
    nameservers: {{ns1.example.com.: []}}
    hosts: {{"": {{role: primary}}}}
profiles:
"""
    config = configure(CONFIGURATION.replace("profiles:\n", zone.format("zone.test"), 1))
    assert membership(SERVED, config, {}).added == (from_text("zone.test"),)
    assert membership(make_snapshot(config, {}), CONFIG, {}).removed == (from_text("zone.test"),)
    text = CONFIGURATION.replace("profiles:\n", zone.format("wild.test"), 1)
    config = configure(text.replace("names: [wild.test]", "names: [new.test]"))
    served = served_at(default=5, wild=9)
    found = membership(served, config, {})
    assert (found.added, found.removed) == ((from_text("new.test"),), ())
    assert found.zones == {from_text("wild.test"): 9}
    back = membership(make_snapshot(config, {}), CONFIG, {})
    assert back.profiles == {"wild": make_snapshot(config, {}).zones[WILD].contents.soa.serial}


def test_a_domain_may_also_have_a_zone_from_a_catalog() -> None:
    feed = PrimarySource("panel", "wild", (), (), (), from_text("catalog.test"))
    intake = PrimarySettings((feed,))
    other = next(iter(CONFIG.zones.values()))
    hosted = Zone(WILD, with_serial(other.contents, 77), HostedZoneInfo("wild", "panel", {}))
    listed = replace(CONFIG, intake=intake)
    both = replace(listed, zones={**CONFIG.zones, WILD: hosted})
    alone = replace(
        both, domains=with_domains("customer.test, sub.example.com", "new.test").domains
    )
    served = {"listed": served_at(default=5, wild=9), "both": make_snapshot(both, {})}
    served["alone"] = make_snapshot(alone, {})
    new = from_text("new.test")
    for before, config, added, removed, zones, profiles in (
        ("listed", both, (), (), {WILD: 9}, {}),
        ("both", listed, (), (), {}, {"wild": 77}),
        # A domain that also has a zone stays in the catalog when it is removed from the domain
        # list.
        ("both", alone, (new,), (), {}, {}),
        ("alone", both, (), (new,), {}, {}),
    ):
        found = membership(served[before], config, {})
        assert (found.added, found.removed) == (added, removed)
        assert (found.zones, found.profiles) == (zones, profiles)
    # A domain that is added again gets a newer serial than it had before its removal.
    one, two = from_text("one.test"), from_text("two.test")
    found = membership(SERVED, with_domains("one.test, two.test", "wild.test"), {one: 9, two: 9})
    assert found.profiles == {"default": 9}
    assert membership(SERVED, both, {WILD: 3}).zones[WILD] != 3
    fresh = replace(CONFIG, zones={**CONFIG.zones, one: replace(hosted, apex=one)})
    assert membership(SERVED, fresh, {one: 4}).zones == {one: 4}
    # A name that is both a zone and a listed domain appears in the catalog only once.
    names = list(catalog.listed(both.zones, both.domains))
    assert sorted(names) == sorted({*both.zones, *both.domains})


def test_names_that_moved_while_the_server_was_down() -> None:
    known = {WILD: 9, from_text("lost.test"): 8}
    found = since_start(CONFIG, known, {SUB: 7}, None)
    assert (found.zones, found.profiles) == ({}, {"wild": 9, "default": 7})
    assert found.gone == {from_text("lost.test"): 8}
    shop = from_text("shop.test")
    files = {"shop.test.zone": "@ 60 IN SOA a. b. 7 1 1 1 1\n@ 60 NS ns.panel.test.\n"}
    text = CONFIGURATION.replace("\ndomains:\n", "\ndomains:\n  - {zone_files: '*.zone'}\n")
    config = configure(text, files)
    # A zone without a saved serial may have been a profile's domain, so it must exceed the
    # profiles' serial.
    assert since_start(config, {}, {}, 100).zones == {shop: 100}
    assert since_start(config, {shop: 7}, {}, 100).zones == {}
    assert since_start(config, {}, {}, None).zones == {}


def test_only_so_many_names_are_remembered(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "MAX_GONE", 1)
    found = since_start(CONFIG, {}, {from_text(f"n{n}.test"): n for n in (1, 3, 2)}, None)
    assert found.gone == {from_text("n2.test"): 2, ROOT: 3}
    # A newly added domain may be one whose last serial was forgotten, so it must exceed the highest
    # forgotten serial.
    config = with_domains("customer.test, new.test", "wild.test")
    assert membership(served_at(default=2, wild=2), config, found.gone).profiles["default"] == 3


def test_serials_held_by_secondaries_are_skipped() -> None:
    assert with_held(NOTHING, CONFIG, {}, {}) is NOTHING
    held = {from_text("example.com"): 7, WILD: 8, from_text("none.test"): 9}
    found = with_held(NOTHING, CONFIG, held, {"wild": 7, "default": 6, "gone": 5})
    assert (found.zones, found.profiles) == (
        {from_text("example.com"): 7},
        {"wild": 8, "default": 6},
    )


def served_at(*, config: Config = CONFIG, **serials: int) -> Snapshot:
    profiles = {
        name: replace(profile, contents=with_serial(profile.contents, serials[name]))
        for name, profile in config.profiles.items()
    }
    domains = DomainMap.of(config.domains).with_profiles(profiles)
    return make_snapshot(replace(config, profiles=profiles, domains=domains), {})


def test_one_more_domain_costs_nothing_for_removed_domains() -> None:
    new, lost = from_text("new.test"), from_text("lost.test")
    config = with_domains("customer.test, sub.example.com, new.test", "wild.test")
    gone = {lost: 3}
    assert membership(SERVED, config, gone).gone is gone
    assert membership(SERVED, config, {new: 2, lost: 3}).gone == {lost: 3}


def test_a_domain_never_goes_back_to_an_older_serial() -> None:
    served = served_at(default=5, wild=9).profiles
    found = overtaken(served, {"default": 9}, 1000)
    assert found["default"].contents.soa.serial == 1000
    assert found["wild"] is served["wild"]
    assert overtaken(served, {"wild": 5}, 1000) == served
