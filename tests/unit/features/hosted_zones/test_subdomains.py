"""Tests that a listed subdomain hides no record of the hosted zone that it lies in."""

from dataclasses import replace
from functools import partial

import pytest
from support.worlds.served import PROFILE, loaded, write_zones

from rrdns.features.hosted_zones.delegations import warning
from rrdns.features.hosted_zones.replacing import with_zones
from rrdns.features.hosted_zones.subdomains import with_subdomain_zones, without_subdomain_zones
from rrdns.model.names import from_text, to_text
from rrdns.model.rrtypes import MX, NS, TXT, A

RECORDS = """\
lists A 192.0.2.1
lists MX 10 old.test.
key._domainkey.lists TXT k
xlists TXT x
alias CNAME elsewhere.test.
moved NS ns.elsewhere.test.
ns.moved A 192.0.2.2
ours NS NS1.example.com.
lower.ours NS ns.elsewhere.test.
old DNAME elsewhere.test.
a.old A 192.0.2.3
"""
SHOP, LISTS = from_text("shop.test"), from_text("lists.shop.test")


@pytest.fixture(params=[False, True], ids=["unsigned", "signed"])
def config(tmp_path, request):
    write_zones(tmp_path / "zones", ["shop.test", "other.test"], RECORDS)
    profiles = {"default": PROFILE | {"dnssec": request.param}}
    items = {"zone_files": "zones/*"}, {"names": ["plain.test"]}
    return loaded(tmp_path, *items, profiles=profiles, server={"state_directory": "state"}).config


def _listing(config, *put, drop=()):
    added = dict.fromkeys(map(from_text, put), config.profiles["default"])
    return replace(config, domains=config.domains.changed(added, drop))


def _subdomains(config):
    return sorted(to_text(apex)[:-1] for apex in config.subdomain_zones)


def test_the_records_stay_and_the_profile_sets_the_mx(config):
    listed = _listing(config, "lists.shop.test", "alias.shop.test")
    found = with_subdomain_zones(listed)
    sets, profile = found.zones[LISTS].contents.rrsets, config.profiles["default"].contents.rrsets
    assert {owner: set(types) for owner, types in sets.items()} == {
        b"": {A, NS, MX},
        b"\3key\n_domainkey": {TXT},
    }
    assert sets[b""][MX] == profile[b""][MX]
    assert set(found.zones[from_text("alias.shop.test")].contents.rrsets[b""]) == {NS, MX}
    assert (LISTS in found.signed) is ("default" in config.signed)
    assert without_subdomain_zones(found) == listed


def test_names_that_hide_nothing_get_no_zone(config):
    plain = (
        "shop.test",
        "new.shop.test",
        "moved.shop.test",
        "ns.moved.shop.test",
        "a.old.shop.test",
    )
    assert _subdomains(with_subdomain_zones(_listing(config, *plain, "a.example.com"))) == []


def test_a_hosted_zone_of_the_same_name_wins(config):
    own = replace(config.zones[SHOP], apex=LISTS)
    hosted = with_zones(_listing(config, "lists.shop.test"), {LISTS: own})
    assert _subdomains(with_subdomain_zones(hosted)) == []


def test_changes_are_followed(config):
    active = with_subdomain_zones(config)

    def revise(change):
        nonlocal active
        changed = change(without_subdomain_zones(active))
        active = with_subdomain_zones(changed, active)
        assert active == with_subdomain_zones(changed)
        return _subdomains(active)

    both = ["lists.other.test", "lists.shop.test"]
    assert revise(lambda now: _listing(now, *both)) == both
    assert revise(lambda now: _listing(now, "another.test")) == both
    assert revise(lambda now: with_zones(now, {}, [SHOP])) == ["lists.other.test"]
    assert revise(lambda now: with_zones(now, {SHOP: config.zones[SHOP]})) == both
    assert revise(lambda now: _listing(now, drop=[LISTS])) == ["lists.other.test"]


def _hiding(config):
    return sorted(to_text(name)[:-1] for name in config.hiding_domains)


def test_only_a_delegation_to_other_servers_counts_as_hidden(config):
    hiding = ["a.b.moved.shop.test", "moved.shop.test"]
    others = "shop.test", "lists.shop.test", "ours.shop.test", "lower.ours.shop.test"
    listed = _listing(config, *hiding, *others, "a.example.com")
    found = with_subdomain_zones(listed)
    assert _hiding(found) == hiding
    assert set(found.hiding_domains.values()) == {SHOP}
    assert "moved.shop.test (in shop.test)" in warning(found.hiding_domains)
    assert without_subdomain_zones(found) == listed


def test_hidden_delegations_follow_lists_and_zones(config):
    active = with_subdomain_zones(config)

    def revise(change):
        nonlocal active
        changed = change(without_subdomain_zones(active))
        active = with_subdomain_zones(changed, active)
        assert active == with_subdomain_zones(changed)
        return _hiding(active)

    both = ["a.b.moved.shop.test", "moved.other.test"]
    shop, moved = config.zones[SHOP], from_text("moved.shop.test")
    plain = replace(shop.contents, rrsets={b"": shop.contents.rrsets[b""]})
    child = replace(shop, apex=moved, contents=plain)
    assert revise(lambda now: _listing(now, *both)) == both
    assert revise(lambda now: _listing(now, "lists.shop.test")) == both
    for other in ({SHOP: replace(shop, contents=plain)}, {moved: child}):
        assert revise(partial(with_zones, put=other)) == both[1:]
        assert revise(lambda now: with_zones(now, {SHOP: shop}, [moved])) == both
    assert revise(lambda now: with_zones(now, {}, [SHOP])) == both[1:]
    assert revise(lambda now: _listing(now, drop=[from_text(both[1])])) == []
