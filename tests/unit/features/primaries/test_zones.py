"""Tests merging transferred zones into the configuration."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from rrdns.config.files.loader import load
from rrdns.features.hosted_zones.replacing import with_zones
from rrdns.features.primaries import zones as primaryzones
from rrdns.features.primaries.model import Primary, PrimarySource
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.features.primaries.zones import PrimaryZones, source_changed
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX, NS, PTR, SOA, TXT, A
from rrdns.model.settings import Config
from rrdns.model.zone_map import packed_zones
from rrdns.model.zones import Profile, RRset, Zone

SHOP, CATALOG = from_text("shop.test"), from_text("catalog.test")
SERVER = RRset(NS, 60, (from_text("ns.panel.test"),))
START = RRset(SOA, 60, (SHOP + SHOP + (7).to_bytes(4, "big") + b"\0\0\1\0" * 4,))
WWW = RRset(A, 60, (bytes(4),))
VERSION = ZoneVersion(START, {(b"", NS): SERVER, (b"\3www", A): WWW})


def _listing(*names: str, heir: str | None = None, mark: bytes = b"") -> ZoneVersion:
    """Return a catalog that lists `names`, each labelled with its first letter.

    `heir` is the catalog that may take over the first member.
    """
    labels = [names[0][:1].encode() + mark, *(name[:1].encode() for name in names[1:])]
    members = {
        (bytes([len(label)]) + label + b"\x05zones", PTR): RRset(PTR, 0, (from_text(name),))
        for label, name in zip(labels, names, strict=True)
    }
    if heir is not None:
        members[b"\3coo" + next(iter(members))[0], PTR] = RRset(PTR, 0, (from_text(heir),))
    return ZoneVersion(START, {(b"\x07version", TXT): RRset(TXT, 0, (b"\x012",)), **members})


@pytest.fixture
def config(tmp_path: Path) -> Config:
    """A configuration with one domain from a primary, and a catalog."""
    path = tmp_path / "rrdns.yaml"
    path.write_text("""\
nodes: {server1: {primary: 192.0.2.11}}
zones: {example.com: {nameservers: {ns1: 192.0.2.1, ns2: 192.0.2.2}, hosts: {mx1: {role: primary}}}}
profiles: {default: {nameservers: [ns1.example.com., ns2.example.com.], mx: 10 mx1.example.com.}}
domains:
  - {names: [shop.test], primaries: {address: 192.0.2.53}}
  - {catalog: catalog.test, primaries: {address: 192.0.2.53}}
""")
    return load(path).config


def test_a_loaded_configuration_gets_the_known_zones(config: Config) -> None:
    zones = PrimaryZones()
    refused: dict[Name, str] = {}
    assert set(zones.feeds(config)) == {SHOP, CATALOG}
    changed = zones.changed(config, {SHOP: VERSION, from_text("gone.test"): VERSION}, refused)
    assert changed.zones[SHOP].contents.rrsets[b"\3www"] == {A: WWW}
    assert zones.completed(config).zones[SHOP] == changed.zones[SHOP]
    expired = zones.changed(changed, {SHOP: None}, refused)
    assert expired.zones[SHOP].contents.is_partial
    assert refused == {}


def test_transferred_zones_become_bytes_some_at_a_time(
    config: Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    zones = PrimaryZones()
    found = zones.changed(config, {CATALOG: _listing("a.test", "b.test", "c.test")}, {})
    sizes = []

    def note(config: Config, put: Mapping[Name, Zone]) -> Config:
        sizes.append(len(put))
        return with_zones(config, put)

    monkeypatch.setattr(primaryzones, "_AT_ONCE", 2)
    monkeypatch.setattr(primaryzones, "with_zones", note)
    assert zones.completed(config).zones == found.zones
    assert sorted(sizes) == [1, 1, 2]


def test_a_refused_version_changes_nothing(config: Config) -> None:
    zones = PrimaryZones()
    refused: dict[Name, str] = {}
    config = zones.completed(config)
    assert zones.changed(config, {CATALOG: VERSION}, refused) is config
    assert config.unloaded == {feed.name for feed in config.intake.feeds}
    assert "not a version 2 catalog" in refused[CATALOG]
    assert zones.held == {}


def test_one_zone_keeps_no_other_from_its_answers(
    config: Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    zones, refused = PrimaryZones(), {}
    found = zones.changed(config, {CATALOG: _listing("a.test")}, refused)
    make = primaryzones.fed_zone

    def fed_zone(apex: Name, *others: object, **more: bool) -> object:
        if apex == SHOP:
            raise OverflowError("too much")
        return make(apex, *others, **more)

    monkeypatch.setattr(primaryzones, "fed_zone", fed_zone)
    found = zones.changed(found, {SHOP: VERSION, from_text("a.test"): VERSION}, refused)
    assert refused == {SHOP: "OverflowError('too much')"}
    assert b"\3www" in found.zones[from_text("a.test")].contents.rrsets


def test_a_reload_rebuilds_only_zones_whose_profile_changed(config: Config) -> None:
    zones = PrimaryZones()
    found = zones.changed(config, {CATALOG: _listing("a.test"), SHOP: VERSION}, {})
    zones.adopt(found)
    before = packed_zones(found.zones)
    again = zones.completed(config)
    names = (SHOP, from_text("a.test"))
    assert all(packed_zones(again.zones)[name] is before[name] for name in names)
    contents = config.profiles["default"].contents
    mail = RRset(MX, 77, (b"\0\1" + from_text("mx1.example.com"),))
    apex = {**contents.rrsets[b""], MX: mail}
    changed = Profile("default", replace(contents, rrsets={**contents.rrsets, b"": apex}))
    other = zones.completed(replace(config, profiles={"default": changed}))
    assert all(other.zones[name].contents.rrsets[b""][MX] == mail for name in names)
    # Rebuilding all zones from scratch gives the same result as patching them.
    zones.active_config = None
    assert zones.completed(replace(config, profiles={"default": changed})).zones == other.zones


def test_members_that_belong_to_others_are_left_out(
    config: Config, caplog: pytest.LogCaptureFixture
) -> None:
    zones = PrimaryZones()
    listing = _listing("bank.test", "shop.test", "example.com", "test")
    found = zones.changed(config, {CATALOG: listing}, {})
    assert zones.members == {CATALOG: {from_text("bank.test")}}
    assert found.zones.keys() - config.zones.keys() == {from_text("bank.test")}
    assert caplog.text.count("event=member_refused") == 3
    assert set(zones.feeds(config)) == {SHOP, CATALOG, from_text("bank.test")}
    assert zones.completed(config).zones.keys() == found.zones.keys()
    found = zones.changed(found, {CATALOG: _listing("new.test")}, {})
    assert found.zones.keys() - config.zones.keys() == {from_text("new.test")}


OTHER, MOVED, STAYS = from_text("other.test"), from_text("a.test"), from_text("b.test")
Step = dict[Name, ZoneVersion]


@pytest.mark.parametrize(
    ("steps", "is_kept"),
    [
        # The zone is listed in both catalogs for a while.
        ([{OTHER: _listing("a.test")}, {CATALOG: _listing("b.test")}], False),
        # Both catalog updates are published in one batch, in either order.
        ([{OTHER: _listing("a.test"), CATALOG: _listing("b.test")}], False),
        ([{CATALOG: _listing("b.test"), OTHER: _listing("a.test")}], False),
        # The zone leaves the old catalog before it appears in the new one.
        ([{CATALOG: _listing("b.test")}, {OTHER: _listing("a.test")}], False),
        # The old catalog hands the zone over, so it is served without interruption.
        (
            [
                {OTHER: _listing("a.test")},
                {CATALOG: _listing("a.test", "b.test", heir="other.test")},
            ],
            True,
        ),
        (
            [
                {CATALOG: _listing("a.test", "b.test", heir="other.test")},
                {OTHER: _listing("a.test")},
                {CATALOG: _listing("b.test")},
            ],
            True,
        ),
        # A handover under a different member label resets the zone.
        (
            [
                {CATALOG: _listing("a.test", "b.test", heir="other.test")},
                {OTHER: _listing("a.test", mark=b"2")},
            ],
            False,
        ),
    ],
)
def test_a_member_moves_to_another_catalog(
    two_catalogs: Config, steps: list[Step], is_kept: bool
) -> None:
    zones, refused = PrimaryZones(), {}
    found = zones.changed(two_catalogs, {CATALOG: _listing("a.test", "b.test")}, refused)
    zones.adopt(found)
    zones.to_refetch.clear()
    found = zones.changed(found, {MOVED: VERSION}, refused)
    for step in steps:
        # During the move, the old primary may still send a new version of the zone.
        found = zones.changed(found, {MOVED: VERSION, **step} if is_kept else step, refused)
        zones.adopt(found)
        zones.to_refetch, to_refetch = set(), zones.to_refetch
        assert STAYS in found.zones
    assert refused == {}
    assert zones.feeds(found)[MOVED].catalog == OTHER
    assert found.zones[MOVED].hosted is not None
    assert found.zones[MOVED].hosted.file == "other.test"
    assert found.zones[MOVED].contents.is_partial != is_kept
    assert (MOVED in zones.held) == is_kept
    assert to_refetch <= {MOVED}
    # After a reload or a restart, the zone still belongs to the new catalog.
    for members in (zones.members, {}):
        zones.members = members
        assert zones.completed(two_catalogs).zones[MOVED] == found.zones[MOVED]


@pytest.fixture
def two_catalogs(config: Config) -> Config:
    """A configuration with two catalogs from different primaries."""
    *_, feed = config.intake.feeds
    other = replace(feed, name="other.test", catalog=OTHER, primaries=(Primary("192.0.2.54"),))
    return replace(config, intake=replace(config.intake, feeds=(feed, other)))


def test_a_zone_that_became_a_catalog_is_transferred_again(config: Config) -> None:
    zones = PrimaryZones()
    zones.held[CATALOG] = PrimaryZone().taken(VERSION, 0.0)
    assert zones.completed(config).zones.keys() == config.zones.keys()
    assert CATALOG not in zones.held


def test_a_hundred_thousand_zones_are_not_compared_for_each_of_them() -> None:
    class Dear(bytes):
        __hash__ = bytes.__hash__

        def __eq__(self, other: object) -> bool:
            raise AssertionError("compared")

    old, same = (PrimarySource("panel", "default", (), (), (Dear(SHOP),)) for _ in range(2))
    assert not source_changed(old, same)
    assert source_changed(old, PrimarySource("panel", "default", (Primary("192.0.2.1"),), ()))
    assert source_changed(None, same)


def test_a_secondary_may_answer_for_as_long_as_we(monkeypatch: pytest.MonkeyPatch) -> None:
    zones = PrimaryZones()
    zones.held[CATALOG] = found = PrimaryZone().taken(VERSION, 1000.0)
    seconds = found.timers.expire_seconds
    for now, left in ((1000.0, seconds), (1010.5, seconds - 11), (1000.0 + 2 * seconds, 0)):
        monkeypatch.setattr("rrdns.features.primaries.zones.time.monotonic", lambda now=now: now)
        assert zones.left_seconds(CATALOG) == left
    assert zones.left_seconds(from_text("other.test")) is None
