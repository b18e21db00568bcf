"""One mapping holds both zones stored as objects and zones packed into bytes."""

import pytest
from support.worlds.hosted_zones import HOSTED, ODD, PLAIN

from rrdns.model.names import from_text
from rrdns.model.zone_map import (
    ZoneMap,
    changed_zones,
    count_hosted,
    origins,
    own_zones,
    packed_zones,
    with_own,
)
from rrdns.model.zones import Zone

OWN, SHOP, SIGNED = (from_text(f"{name}.test.") for name in ("own", "shop", "signed"))
ZONES = {
    OWN: Zone(OWN, PLAIN),
    SHOP: Zone(SHOP, PLAIN, HOSTED),
    SIGNED: Zone(SIGNED, ODD, HOSTED),
}
MAP = ZoneMap({}).changed(ZONES, keep_unpacked={SIGNED})


def test_only_unsigned_hosted_zones_are_packed() -> None:
    assert MAP.own.keys() == {OWN, SIGNED}
    assert packed_zones(MAP).keys() == {SHOP}
    assert own_zones(ZONES) is ZONES
    assert not packed_zones(ZONES)


def test_a_map_reads_like_the_zones_it_was_made_of() -> None:
    assert ZONES == MAP
    assert len(MAP) == 3
    assert SHOP in MAP
    assert b"\0" not in MAP
    assert MAP.get(b"\0") is None
    with pytest.raises(KeyError):
        MAP[b"\0"]
    assert count_hosted(MAP) == count_hosted(ZONES) == 2
    assert dict(origins(MAP)) == dict.fromkeys((SIGNED, SHOP), ("default", HOSTED.file))


def test_a_change_shares_the_unchanged_parts() -> None:
    assert MAP.changed({}).own is MAP.own
    other = MAP.changed({SHOP: Zone(SHOP, ODD, HOSTED)})
    assert other.own is MAP.own
    assert changed_zones(MAP, other) == [SHOP]
    assert changed_zones(MAP, MAP) == []
    assert other[SHOP].contents == ODD


def test_a_zone_stands_in_one_place_only() -> None:
    moved = MAP.changed(ZONES, keep_unpacked={SHOP})
    assert moved.own.keys() == {OWN, SHOP}
    assert packed_zones(moved).keys() == {SIGNED}
    assert set(changed_zones(MAP, moved)) == {SHOP, SIGNED}
    gone = moved.changed({}, [SHOP, SIGNED, b"\0"])
    assert gone == {OWN: ZONES[OWN]}


def test_other_versions_of_objects() -> None:
    own = {OWN: Zone(OWN, ODD)}
    assert with_own(MAP, {}) is MAP
    assert with_own(MAP, own) == {**ZONES, **own}
    assert with_own(ZONES, own) == {**ZONES, **own}
