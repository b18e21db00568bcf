"""Tests the descriptions of changes to signed zones and their keys."""

from dataclasses import replace

from support.worlds.signing import NOW, USED, WINDOWS, make_key, world_of
from support.worlds.snapshots import contents, snapshot

from rrdns.features.dnssec.changes import has_lost_its_key, key_changes
from rrdns.features.dnssec.keys import Timing
from rrdns.features.dnssec.zones import Keys, sign_all
from rrdns.model.names import from_text

ZONE, GONE = from_text("a.test."), from_text("b.test.")


def test_signed_zones_and_new_keys_are_reported() -> None:
    made = snapshot(
        {"a.test.": contents("", "a.test."), "b.test.": contents("", "b.test.")},
        {"mail": contents("", "any.")},
        {"c.test.": "mail", "d.c.test.": "mail"},
    )
    old_key, new_key, of_profile = make_key(ZONE), make_key(ZONE, Timing(2, 2, 2)), make_key("mail")
    before: Keys = {ZONE: (old_key,), GONE: (make_key(GONE, USED),)}
    after: Keys = {ZONE: (new_key,), "mail": (of_profile,)}
    old, new = (sign_all(world_of(made), keys, WINDOWS, NOW) for keys in (before, after))
    assert list(key_changes(old, old)) == []
    assert list(key_changes(old, dict(old))) == []
    assert list(key_changes(old, new)) == [
        f"dnssec: signed: profile:mail (key {of_profile.tag})",
        f"dnssec: with other keys: a.test (key {new_key.tag}, previously {old_key.tag})",
        "dnssec: no longer signed: b.test",
    ]


def test_a_name_loses_its_key_only_if_no_old_one_signs_it() -> None:
    before = snapshot({"a.test.": contents("", "a.test.")}, {"mail": contents("", "any.")})
    after = snapshot({}, {"mail": contents("", "any.")}, {"a.test.": "mail"})
    own, other = make_key(ZONE), make_key("mail")
    old = replace(before, signed=sign_all(world_of(before), {ZONE: (own,)}, WINDOWS, NOW))
    for keys, is_lost in (((other,), True), ((other, own), False)):
        signed = sign_all(world_of(after), {"mail": keys}, WINDOWS, NOW)
        new = replace(after, signed=signed)
        assert has_lost_its_key(ZONE, old, new) is is_lost
    assert has_lost_its_key(ZONE, old, after)
    assert not has_lost_its_key(ZONE, after, old)
