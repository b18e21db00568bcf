"""Tests replacing some hosted zones in a configuration."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.worlds.configurations import OF_FILES

from rrdns.config.files.loader import load
from rrdns.features.hosted_zones.replacing import with_last_good, with_packed, with_zones
from rrdns.model.names import from_text, to_text
from rrdns.model.settings import Config
from rrdns.model.zone_map import packed_zones
from rrdns.model.zones import Zone

HEAD = """\
$TTL 3600
@ IN SOA ns1.panel.test. hostmaster.panel.test. 2026010101 7200 900 1209600 300
@ NS ns1.panel.test.
"""


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """Return the path of a configuration that loads `*.zone` from its own directory."""
    found = tmp_path / "rrdns.yaml"
    found.write_text(OF_FILES)
    return found


def _write(path: Path, name: str, text: str = HEAD) -> None:
    (path.parent / f"{name}.zone").write_text(text)


def _zone(config: Config, name: str) -> Zone:
    return config.zones[from_text(f"{name}.")]


def test_a_broken_file_leaves_its_zone_as_it_was(path: Path) -> None:
    for name in ("shop.test", "other.test"):
        _write(path, name, f"{HEAD}www A 192.0.2.1\n")
    before = load(path).config
    assert with_last_good(before, before, ()) is before
    for name in ("shop.test", "other.test"):
        _write(path, name, f"{HEAD}www A 192.0.2.2\n")
    _write(path, "shop.test", f"{HEAD}www A 192.0.2.2\nbad A x\n")
    loaded = load(path, tolerant=True)
    config = with_last_good(loaded.config, before, loaded.broken_zones)
    assert _zone(config, "shop.test") == _zone(before, "shop.test")
    assert _zone(config, "other.test") == _zone(loaded.config, "other.test")
    assert _zone(config, "example.com") is _zone(loaded.config, "example.com")
    # The last good version is also kept if a domain list contains the same domain.
    listed = replace(loaded.config, domains={from_text("shop.test."): config.profiles["default"]})
    config = with_last_good(listed, before, loaded.broken_zones)
    assert _zone(config, "shop.test") == _zone(before, "shop.test")


def test_an_old_zone_does_not_return_where_something_else_has_its_place(path: Path) -> None:
    _write(path, "shop.test")
    before = load(path).config
    broken = {str(path.parent / "shop.test.zone")}
    apex, profile = from_text("shop.test."), before.profiles["default"]
    gone = replace(before, zones={})
    assert with_last_good(gone, before, broken).zones.keys() == {apex}
    assert with_last_good(gone, before, broken, [apex]).zones == {}
    assert with_last_good(replace(gone, profiles={}), before, broken).zones == {}
    own = replace(gone, zones={apex: Zone(apex, profile.contents)})
    assert with_last_good(own, before, broken) is own
    zone = before.zones[apex]
    assert zone.hosted is not None
    moved = replace(gone, zones={apex: replace(zone, hosted=replace(zone.hosted, file="new"))})
    assert with_last_good(moved, before, broken) is moved
    signed = with_last_good(gone, replace(before, signed=frozenset({apex, "x"})), broken)
    assert signed.signed == {apex}


def test_some_zones_are_replaced_and_others_go(path: Path) -> None:
    _write(path, "shop.test")
    _write(path, "old.test")
    config = replace(load(path).config, signed=frozenset(["default", from_text("old.test.")]))
    new = replace(_zone(config, "shop.test"), apex=from_text("new.test."))
    assert with_zones(config, {}) is config
    found = with_zones(config, {new.apex: new}, [from_text("old.test.")])
    assert {to_text(apex) for apex in found.zones} == {"example.com.", "new.test.", "shop.test."}
    assert found.signed == {"default", new.apex}
    unsigned = with_zones(replace(config, signed=frozenset()), {new.apex: new})
    assert unsigned.signed == frozenset()


def test_another_version_of_a_zone_is_taken_as_bytes(path: Path) -> None:
    _write(path, "shop.test")
    before = load(path).config
    _write(path, "shop.test", f"{HEAD}www A 192.0.2.1\n")
    after = load(path).config
    octets = packed_zones(after.zones)
    found = with_packed(before, {from_text("shop.test."): octets[from_text("shop.test.")]})
    assert _zone(found, "shop.test") == _zone(after, "shop.test")
