"""Tests delegations between signed zones, and the reuse of unchanged signing data."""

from dataclasses import replace

from support.worlds.signing import DAY, NOW, WINDOWS, make_key, signed, world_of
from support.worlds.snapshots import contents, snapshot
from support.worlds.views import APEX, make_view

from rrdns.features.dnssec.zones import Keys, ServedZones, contents_of, owner_of, sign_all
from rrdns.model.names import from_text
from rrdns.model.rrtypes import DS

ZONE, CHILD, DOMAIN = map(from_text, ("test.", "child.test.", "customer.test."))


def world(*domains: str, zone: str = "") -> ServedZones:
    made = snapshot(
        {"test.": contents(zone, "test."), "child.test.": contents("", "child.test.")},
        {"mail": contents("", "any."), "other": contents("", "any.")},
        dict.fromkeys(domains, "mail"),
    )
    return world_of(made)


def test_a_zone_or_domain_below_a_signed_one_is_delegated() -> None:
    keys: Keys = {ZONE: (make_key(ZONE),), "mail": (make_key("mail"),)}
    found = sign_all(world("customer.test.", "a.customer.test.", "b.org."), keys, WINDOWS, NOW)
    below = found[ZONE].delegations
    assert below[b"\5child"] is None
    delegated = below[b"\x08customer"]
    assert delegated is not None
    assert delegated.rrtype == DS
    # DOMAIN needs its own NSEC chain, because another domain lies below it.
    assert set(found) == {ZONE, "mail", DOMAIN}
    assert set(found[DOMAIN].delegations) == {b"\1a"}
    assert found[DOMAIN].signer is found["mail"].signer


def test_domains_are_looked_through_only_where_one_may_be_below() -> None:
    keys: Keys = {ZONE: (make_key(ZONE),)}
    assert set(sign_all(world("b.org."), keys, WINDOWS, NOW)[ZONE].delegations) == {b"\5child"}
    found = sign_all(world("a.b.test.", "b.org."), keys, WINDOWS, NOW)
    assert found[ZONE].delegations == {b"\5child": None, b"\1a\1b": None}


def test_the_root_can_be_signed() -> None:
    root = from_text(".")
    made = snapshot({".": contents("", "."), "test.": contents("", "test.")})
    keys: Keys = {root: (make_key(root),)}
    found = sign_all(world_of(made), keys, WINDOWS, NOW)
    assert found[root].delegations == {b"\4test": None}


def test_equal_content_stays_the_same_object() -> None:
    keys: Keys = {ZONE: (make_key(ZONE),), "mail": (make_key("mail"),)}
    first = sign_all(world(), keys, WINDOWS, NOW)
    assert sign_all(world(), keys, WINDOWS, NOW + 60, before=first) == first
    changed = sign_all(world(zone="new A 192.0.2.1"), keys, WINDOWS, NOW, before=first)
    assert changed[ZONE] is not first[ZONE]
    assert changed[ZONE].signer is first[ZONE].signer
    later = sign_all(world(), keys, WINDOWS, NOW + 8 * DAY, before=first)
    assert later[ZONE].signer is not first[ZONE].signer
    rolled: Keys = {**keys, ZONE: (replace(make_key(ZONE), flags=256),)}
    assert sign_all(world(), rolled, WINDOWS, NOW, before=first)[ZONE] is not first[ZONE]


def test_the_signers_of_domains_change_with_each_step_of_the_clock() -> None:
    keys: Keys = {"mail": (make_key("mail"),)}
    first = sign_all(world(), keys, WINDOWS, NOW)
    next_step = WINDOWS.next_step(NOW)
    assert sign_all(world(), keys, WINDOWS, next_step - 1, before=first) == first
    assert sign_all(world(), keys, WINDOWS, next_step, before=first) != first


def test_worlds_of_tests_can_have_unsigned_zones() -> None:
    made = snapshot({"test.": contents("", "test.")})
    assert not signed(made, [ZONE]).signed


def test_keys_of_a_profile_have_a_name_of_their_own() -> None:
    assert owner_of("default") == from_text("default.profile.")
    assert owner_of(ZONE) == ZONE


def test_a_zone_and_a_profile_are_signed_with_their_own_contents() -> None:
    config = make_view().config
    assert contents_of(config, APEX) is config.zones[APEX].contents
    assert contents_of(config, "default") is config.profiles["default"].contents
