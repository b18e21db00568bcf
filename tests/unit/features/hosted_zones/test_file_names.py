"""Tests deriving zone names from the file names that servers, control panels and people use."""

import pytest

from rrdns.features.hosted_zones.file_names import (
    doubt,
    is_copy,
    is_of_server,
    is_part,
    named_after,
    plainly_named_after,
)
from rrdns.model.names import from_text, to_text

SHOP = from_text("shop.test")


@pytest.mark.parametrize(
    "name",
    [
        "shop.test",
        "shop.test.zone",
        "shop.test.db",
        "shop.test.DB",
        "Shop.Test.hosts",
        "shop.test.dns",
        "shop.test.txt",
        "shop.test.db.signed",
        "db.shop.test",
        "pri.shop.test",
        "forward.shop.test",
        "db_shop.test",
        "export_shop.test.txt",
        "shop.test_zone.txt",
        "shop.test.fwd",
        "pri.shop.test.txt",
        "master/shop.test",
        "zones/db.d/shop.test.zone",
        "shop.test.db.bak",
        "shop.test.bak",
        "shop.test~",
        "shop.test.zone~",
        "#shop.test.zone#",
        "db.shop.test.dpkg-old",
        "shop.test (1).txt",
        "shop.test - Copy.txt",
        "copy-of-shop.test.db",
        "Kopie von shop.test.db",
        "shop.test.db.20261223",
        "shop.test.zone-2026-12-23T10:00",
        "shop.test.zone.1",
        "pri.shop.test.err",
        "shop.test.db.disabled",
        "shop.test.zone.anything",
        "db.shop.test.external",
        "db.shop.test.internal",
    ],
)
def test_a_file_is_called_after_its_zone(name: str) -> None:
    assert named_after(name) == SHOP
    # A backup copy needs a warning, so the fast path rejects its name.
    assert plainly_named_after(name, b"") == (None if is_copy(name) else SHOP)


@pytest.mark.parametrize(
    ("name", "zone"),
    [
        # Real domain names that look as if they had a file name prefix or suffix.
        ("old-shop.test.zone", "old-shop.test."),
        ("db.de", "db.de."),
        ("db.de.zone", "db.de."),
        ("my.save", "my.save."),
        ("_msdcs.corp.test.dns", "_msdcs.corp.test."),
        ("a_b.zone", "a_b."),
        ("b\u00fccher.test.zone", "xn--bcher-kva.test."),
        ("shop.zone", "shop."),
        ("shop.db.de", "shop.db.de."),
        # Reverse zone files as Debian and Webmin name them.
        ("db.192.0.2", "2.0.192.in-addr.arpa."),
        ("192.0.2.rev", "2.0.192.in-addr.arpa."),
    ],
)
def test_a_domain_may_look_like_something_else(name: str, zone: str) -> None:
    found = named_after(f"zones/{name}")
    assert found is not None
    assert to_text(found) == zone


def test_a_text_that_has_the_longer_name_decides() -> None:
    text = b"@ SOA ns root 1 2 3 4 5\nDB.shop.test. NS ns\n"
    assert named_after("db.shop.test", text) == from_text("db.shop.test")
    # With the suffix .zone, the prefix "db." is always kept.
    for data in (text, b""):
        assert named_after("db.shop.test.zone", data) == from_text("db.shop.test")


@pytest.mark.parametrize("name", ["", "a..b.zone", f"{'a' * 64}.zone", "zones/"])
def test_some_names_are_no_domain(name: str) -> None:
    assert named_after(name) is None or to_text(named_after(name) or b"\0") == "."
    assert plainly_named_after(name, b"") is None


@pytest.mark.parametrize(
    "name",
    [
        "db.shop.test.zone",
        "shop.json",
        "a.shop.test_1",
        "shop.test.v2",
        "shop.test.lan",
    ],
)
def test_a_name_that_looks_wrong_is_reported(name: str) -> None:
    found = named_after(name)
    assert found is not None
    shown = to_text(found).removesuffix(".")
    assert doubt("shop.co.uk", from_text("shop.co.uk"), b"@ MX 10 mail.Shop.co.uk.") is None
    told = f"the file does not name its zone, so {shown} is guessed from the file name: add $ORIGIN"
    assert doubt(name, found, b"") == told
    assert plainly_named_after(name, b"") is None


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("db.127", True),
        ("/etc/bind/db.local", True),
        ("named.conf.local", True),
        ("shop.test.db.jnl", True),
        ("dsset-shop.test.", True),
        ("zones/README.md", True),
        ("dns/cache.dns", True),
        ("dns/CACHE.DNS", True),
        ("readme.test.dns", False),
        ("named.com", False),
        ("db.shop.test", False),
        ("local.db", False),
    ],
)
def test_name_servers_have_files_of_their_own(name: str, expected: bool) -> None:
    assert is_of_server(name) is expected


def test_old_versions_are_called_so() -> None:
    files = ["copy-of-a.test.db", "a.test (1).db", "a.test.bak", "a.test.db", "old-a.test", "z"]
    assert [is_copy(file) for file in files] == [True, True, True, False, True, False]
    assert is_copy("pri.a.test.signed")


def test_an_included_file_is_a_zone_only_if_named_after_one() -> None:
    assert is_part("/zones/common.inc", None)
    assert is_part("/zones/common.zone", from_text("common."))
    assert not is_part("/zones/db.shop.test", None)
