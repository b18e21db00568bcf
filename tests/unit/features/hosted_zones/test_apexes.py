"""Tests which zone names are allowed, and which of two files for the same zone wins."""

import pytest

from rrdns.features.hosted_zones.apexes import comes_before, why_not
from rrdns.model.names import from_text

SHOP = from_text("shop.test")


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("shop.test", None),
        (None, "the zone has no name"),
        ("shop", "it needs two labels"),
        ("example.com", "a zone of its own here"),
        ("listed.test", "also listed as a domain without a zone"),
    ],
)
def test_a_zone_is_refused_with_the_reason(name: str | None, why: str | None) -> None:
    taken = {from_text("example.com"): "is a zone of its own here"}
    apex = None if name is None else from_text(name)
    found = why_not(apex, taken, [from_text("listed.test")])
    assert found is None if why is None else why in (found or "")


def test_the_file_that_is_called_after_the_zone_counts() -> None:
    files = ["shop.test.bak", "old-shop.test.db", "a.test.db", "shop.test.db"]
    for number, file in enumerate(files):
        assert all(comes_before(file, other, SHOP) for other in files[: max(number - 1, 0)])
        assert not comes_before(file, file, SHOP)
    assert not comes_before("shop.test.zone", "shop.test.db", SHOP)
    assert comes_before("shop.test.db-20261224", "shop.test.db.2026-12-23", SHOP)
    assert comes_before("2026-12-24/shop.test.db", "2026-12-23/shop.test.db", SHOP)


@pytest.mark.parametrize("directory", ["private", "lan", "Backup", "internal"])
def test_the_zone_for_everybody_counts(directory: str) -> None:
    assert comes_before("zones/public/shop.test.db", f"zones/{directory}/shop.test.db", SHOP)
    assert not comes_before(f"zones/{directory}/shop.test.db", "zones/public/shop.test.db", SHOP)
