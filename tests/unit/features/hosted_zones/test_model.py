"""Tests reusing the results of an earlier load of zone files."""

from pathlib import Path

from support.worlds.configurations import OF_FILES

from rrdns.config.files.loader import load
from rrdns.config.files.reading import Stamp
from rrdns.features.hosted_zones.model import KnownFile
from rrdns.model.names import from_text
from rrdns.model.zone_map import packed_zones


def test_a_zone_holds_as_long_as_its_profile_does(tmp_path: Path) -> None:
    (tmp_path / "rrdns.yaml").write_text(OF_FILES)
    zone = tmp_path / "shop.test.zone"
    zone.write_text("@ 60 SOA ns. root. 1 2 3 4 5\n@ 60 NS ns.\n")
    earlier = load(tmp_path / "rrdns.yaml").cache.earlier
    apex, file = from_text("shop.test"), str(zone)
    octets = packed_zones(earlier.zones)[apex]
    ((profile, terms),) = earlier.terms.items()
    assert earlier.zone_of(file, profile, terms) == (apex, octets, False)
    assert earlier.zone_of(file, profile, "others") is None
    assert earlier.zone_of("another", profile, terms) is None
    assert earlier.remade("another", zone.read_bytes()) is None


def test_a_file_that_did_not_change_keeps_its_zone(tmp_path):
    (tmp_path / "rrdns.yaml").write_text(OF_FILES)
    (tmp_path / "shop.test.zone").write_text(
        "@ 60 SOA ns.a.test. b.test. 7 2 3 4 5\n@ 60 NS ns.a.test.\n"
    )
    first = load(tmp_path / "rrdns.yaml")
    again = load(tmp_path / "rrdns.yaml", cache=first.cache)
    one, other = (packed_zones(each.config.zones) for each in (first, again))
    assert list(one) == [from_text("shop.test")]
    assert all(other[apex] is data for apex, data in one.items())
    assert again.cache.earlier.apexes == first.cache.earlier.apexes


def test_a_file_was_written_when_it_or_an_included_file_last_changed() -> None:
    stamps = (
        ("/zone", Stamp(0, 0, 0, 1_000_000_000)),
        ("/included", Stamp(0, 0, 0, 2_500_000_000)),
        ("/missing", None),
    )
    assert KnownFile(b"", stamps).written_at == 2.5
