"""Tests which members of a catalog zone are served, and how the others are logged."""

from pathlib import Path

import pytest

from rrdns.config.files.loader import load
from rrdns.features.primaries.catalog import Listing
from rrdns.features.primaries.catalog_members import catalogs_of, fitting, log_ignored_zones
from rrdns.model.names import from_text
from rrdns.model.zones import HostedZoneInfo, Zone

SHOP, BANK, ONE, TWO = (from_text(f"{name}.test") for name in ("shop", "bank", "one", "two"))
TEXT = """\
nodes: {server1: {primary: 192.0.2.11}}
zones: {example.com: {nameservers: {ns1: 192.0.2.1, ns2: 192.0.2.2}, hosts: {mx1: {role: primary}}}}
profiles: {default: {nameservers: [ns1.example.com., ns2.example.com.], mx: 10 mx1.example.com.}}
domains:
  - {catalog: one.test, primaries: {address: 192.0.2.53}}
  - {catalog: two.test, primaries: {address: 192.0.2.54}}
"""


def test_a_zone_that_is_dropped_meanwhile_is_free(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(TEXT)
    config = load(path).config
    feeds = catalogs_of(config)
    assert list(feeds) == [ONE, TWO]
    contents = config.profiles["default"].contents
    put = {SHOP: Zone(SHOP, contents, HostedZoneInfo("default", "two.test", {}))}
    assert fitting(config, feeds[ONE], {SHOP, BANK, from_text("test")}, put) == {BANK}
    assert fitting(config, feeds[TWO], {SHOP}, put) == {SHOP}
    assert fitting(config, feeds[ONE], {SHOP}, {}, {SHOP}) == {SHOP}


def test_a_member_that_stays_with_another_catalog_is_reported(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(TEXT)
    feed = catalogs_of(load(path).config)[TWO]
    listing = Listing({SHOP: b"\1a", BANK: b"\1b"}, {BANK: ONE})
    log_ignored_zones(feed, listing, {ONE: {SHOP, BANK}, TWO: ()})
    assert [each.getMessage() for each in caplog.records] == [
        "event=member_refused catalog=two.test: shop.test. comes from one.test. already"
    ]
