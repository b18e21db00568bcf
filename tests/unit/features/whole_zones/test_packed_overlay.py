"""Tests that patching a profile's records in a packed zone gives the same bytes as a rebuild."""

from collections.abc import Callable
from dataclasses import replace
from itertools import product

import pytest
from support.machines.programs import require_extension
from support.worlds.snapshots import contents

from rrdns.features.primaries.model import PrimarySource
from rrdns.features.primaries.overlay import fed_zone
from rrdns.features.primaries.versions import Version
from rrdns.features.whole_zones.fast_reader import cover_of
from rrdns.features.whole_zones.packed_overlay import (
    Change,
    Following,
    Made,
    change_of,
    recovered,
    recovered_by_python,
    renewed,
    renewed_by_python,
    under_changes,
)
from rrdns.model.names import Name, from_text
from rrdns.model.packed_serials import serial_in
from rrdns.model.packed_zones import IS_PARTIAL, pack, with_serial
from rrdns.model.rrtypes import SOA
from rrdns.model.shards import Shards
from rrdns.model.zones import Profile, RRset

Renew = Callable[[dict[Name, bytes], dict[Name, bytes], Following], Made]
APEX = from_text("shop.test")
MAIL_AND_MORE = "mx", "records"
# Test profiles, each with the parts of it that are overlaid on hosted zones.
PROFILES = [
    (Profile("default", contents(f"@ MX 10 mx1.filter.test.\n{text}", "any.")), parts)
    for text, parts in (
        ("autodiscover CNAME mail.filter.test.", MAIL_AND_MORE),
        ("@ MX 20 mx2.filter.test.\nautodiscover CNAME m.filter.test.", MAIL_AND_MORE),
        ("autodiscover A 192.0.2.9\n@ CAA 0 issue ca.test", MAIL_AND_MORE),
        ("a.new TXT x\nwww AAAA ::1\nwww A 192.0.2.1\n@ NS ns.filter.test.", MAIL_AND_MORE),
        ("*.new TXT x", ("mx-below", "nameservers", "records")),
        ("@ NS ns.filter.test.", ("mx", "mx-below")),
        ("", ()),
    )
]
START = RRset(SOA, 60, (APEX + APEX + (7).to_bytes(4, "big") + bytes(16),))
ZONES = [
    Version(
        START,
        {(owner, rrtype): rrset for owner, sets in made.items() for rrtype, rrset in sets.items()},
    )
    for made in (
        contents(text, "shop.test").rrsets
        for text in (
            "@ MX 10 mail\nwww A 192.0.2.1\n*.a TXT x",
            "www A 192.0.2.1\nmail MX 10 mail\nb.a MX 10 mx1.filter.test.\ntext.new TXT x",
            "@ 5 MX 10 mx1.filter.test.\nsub NS ns.sub\nwww.sub A 192.0.2.1\na.new 5 TXT x",
            "@ NS ns.filter.test.\nautodiscover 9 CNAME m.filter.test.",
            "sub NS ns\nmail.sub MX 10 mx1.filter.test.",
            # Zones with records that conflict with some of the profiles' records.
            "autodiscover A 192.0.2.9\nwww CNAME @",
            "new NS ns\na.new TXT x\nb.new MX 10 mail",
            "new DNAME other.test.\nwww MX 10 mail",
            "@ DNAME other.test.",
        )
    )
]
ZONES.append(Version(START, {(b"\3www", SOA): START, (b"\3new", SOA): START}))


def _made(version: Version, profile: Profile, parts: tuple[str, ...]) -> tuple[bytes, bool]:
    """Return a zone in packed form, and whether building it produced any remarks."""
    feed = PrimarySource("panel", "default", (), parts, (APEX,))
    zone, told = fed_zone(APEX, feed, profile, version, is_signed=False)
    assert zone.whole is not None
    return pack(zone.contents, zone.whole), bool(told)


def _changed(change: Change, before: bytes, gets_notify: bool = False) -> bytes | None:
    """Return a packed zone patched for a profile change; None if it needs a full rebuild."""
    told = {APEX} if gets_notify else ()
    made, left = recovered({APEX: before}, {change.new.profile: change}, told)
    assert list(made) == [APEX]
    if left:
        assert (made[APEX], left) == (before, [APEX])
    return None if left else made[APEX]


def test_new_records_of_a_profile_take_the_place_of_its_old_ones() -> None:
    require_extension("rrdns.features.whole_zones._fast_reader")
    for version, old, new in product(ZONES, PROFILES, PROFILES):
        change = change_of(cover_of(*old), cover_of(*new))
        assert change is not None
        (before, was_told), (after, gets_notify) = _made(version, *old), _made(version, *new)
        made = _changed(change, before, was_told)
        assert made == after or (made is None and (was_told or gets_notify))


def test_unsupported_changes_need_a_full_rebuild() -> None:
    covers = [cover_of(*each) for each in PROFILES]
    assert covers[0] is not None
    assert change_of(None, covers[0]) is None
    assert change_of(covers[0], None) is None
    assert change_of(covers[0], replace(covers[0], profile=b"")) is None
    change = change_of(covers[0], covers[1])
    assert change is not None
    before, _ = _made(ZONES[0], *PROFILES[0])
    partial = bytes([before[0] | IS_PARTIAL]) + before[1:]
    assert _changed(change, partial) is None
    # The zone was not built with the change's old overlay, so it cannot be patched.
    other, _ = _made(ZONES[0], *PROFILES[1])
    assert _changed(change, other) is None


def test_only_zones_of_changed_profiles_are_touched():
    (profile, parts), (other, _) = PROFILES[:2]
    change = change_of(cover_of(profile, parts), cover_of(other, parts))
    elsewhere = Profile("another", profile.contents)
    names = [from_text(f"{name}.test") for name in ("a", "b", "c", "d")]
    made = [_made(ZONES[0], each, parts)[0] for each in (profile, elsewhere)]
    zones = dict(zip(names, made * 2, strict=True))
    changes = {change.new.profile: change}
    assert recovered_by_python(zones, changes, ()) == (zones, [names[0], names[2]])
    made, left = under_changes(Shards.of(zones), changes, ())
    assert not left or recovered is recovered_by_python
    assert {made[name] for name in (names[1], names[3])} == {zones[names[1]]}


@pytest.mark.parametrize("renew", [renewed, renewed_by_python])
def test_a_zone_gets_another_serial_exactly_if_it_says_something_else(renew: Renew) -> None:
    def following(serial: int, last: int, is_given: bool) -> int:
        return last + 1 if is_given else 0

    def after(old: bytes, new: bytes) -> bytes | None:
        made, left = renew({APEX: new}, {APEX: old}, following)
        assert left == [APEX] or not left
        return None if left else made[APEX]

    (one, _), (other, _) = (_made(ZONES[0], *each) for each in PROFILES[:2])
    assert serial_in(one) == 7
    nine = with_serial(one, 9)
    # An unchanged zone is returned as the same object, which is how callers detect it.
    assert after(nine, one) is nine
    assert after(nine, other) == with_serial(other, 10)
    # A serial that the customer raised is kept.
    assert after(one, with_serial(one, 8)) == with_serial(one, 8)
    assert after(one, one) is one
    partial = bytes([one[0] | IS_PARTIAL]) + one[1:]
    assert after(partial, one) is None
    assert after(one, partial) is None
    assert renew({APEX: one}, {}, following) == ({APEX: one}, [APEX])
