"""Tests the configuration of zones that are transferred from primaries."""

from pathlib import Path

import pytest
from support.worlds.configurations import FILTERED

from rrdns.config.files.loader import load
from rrdns.features.primaries.model import Primary, PrimarySettings, PrimarySource
from rrdns.features.secondaries.model import TsigKey
from rrdns.model.errors import ConfigError
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX
from rrdns.model.settings import Config

KEYS = "transfers: {keys: {panel: {secret_file: panel.key}}, max_records: 5, timeout: 2s}\n"


def _load(directory: Path, *items: str) -> Config:
    (directory / "panel.key").write_text("MDEyMzQ1Njc4OWFiY2RlZg==")
    path = directory / "rrdns.yaml"
    path.write_text(FILTERED + KEYS + "domains:\n" + "".join(f"  - {{{item}}}\n" for item in items))
    return load(path).config


def _errors(directory: Path, *items: str) -> str:
    with pytest.raises(ConfigError) as caught:
        _load(directory, *items)
    return str(caught.value)


def test_names_and_catalogs_have_primaries(tmp_path: Path) -> None:
    config = _load(
        tmp_path,
        "names: [shop.test, bücher.test], primaries: {address: 192.0.2.53, key: panel}",
        'names: [other.test], primaries: [{address: 192.0.2.53}, {address: "2001:db8::53"}]',
        "catalog: catalog.panel.test, primaries: {address: 192.0.2.54, port: 5353}",
    )
    key = TsigKey(from_text("panel"), "hmac-sha256", b"0123456789abcdef")
    parts = ("mx", "records")
    shop, books = from_text("shop.test"), from_text("xn--bcher-kva.test")
    assert config.intake == PrimarySettings(
        (
            PrimarySource(
                "192.0.2.53:53", "default", (Primary("192.0.2.53", 53, key),), parts, (shop, books)
            ),
            PrimarySource(
                "192.0.2.53:53#2",
                "default",
                (Primary("192.0.2.53"), Primary("2001:db8::53")),
                parts,
                (from_text("other.test"),),
            ),
            PrimarySource(
                "catalog.panel.test",
                "default",
                (Primary("192.0.2.54", 5353),),
                parts,
                catalog=from_text("catalog.panel.test"),
            ),
        ),
        max_records=5,
        timeout_seconds=2.0,
    )
    assert str(Primary("2001:db8::53")) == "[2001:db8::53]:53"
    # Before the first transfer, the profile's MX records are served, so mail is still delivered.
    zone = config.zones[shop]
    assert zone.contents.is_partial
    assert zone.contents.rrsets[b""][MX].rdatas == (b"\0\x0a" + from_text("mx1.example.com"),)
    assert zone.hosted is not None
    assert (zone.hosted.profile, zone.hosted.file) == ("default", "192.0.2.53:53")
    assert config.domain_count == 3


@pytest.mark.parametrize(
    ("item", "why"),
    [
        ("catalog: panel.test", "catalog: `catalog` needs `primaries`"),
        ("primaries: {address: 192.0.2.1}", "needs either `names` or `catalog`"),
        (
            "names: [a.test], file: a.txt, primaries: {address: 192.0.2.1}",
            "needs either `names` or `catalog`",
        ),
        (
            "names: [a.test], primaries: {address: 192.0.2.1, key: panle}",
            "there is no key panle: did you mean panel?",
        ),
        ("catalog: a..test, primaries: {address: 192.0.2.1}", "catalog: 'a..test'"),
        ("names: [a..test], primaries: {address: 192.0.2.1}", "names[0]: "),
        (
            "names: [a.test, example.com], primaries: {address: 192.0.2.1}",
            "names[1]: example.com is already configured as a zone",
        ),
        (
            "names: [a.test, a.test], primaries: {address: 192.0.2.1}",
            "a.test is also listed elsewhere: remove one of the two entries",
        ),
        (
            "profile: missing, names: [a.test], primaries: {address: 192.0.2.1}",
            "there is no profile missing",
        ),
    ],
)
def test_inconsistent_settings_are_errors(tmp_path: Path, item: str, why: str) -> None:
    (tmp_path / "a.txt").write_text("b.test\n")
    assert why in _errors(tmp_path, item)


def test_a_domain_has_one_origin(tmp_path: Path) -> None:
    fed = "names: [a.test], primaries: {address: 192.0.2.1}"
    assert "a.test is also listed elsewhere" in _errors(tmp_path, "names: [a.test]", fed)
    assert "a.test is also listed elsewhere" in _errors(tmp_path, fed, fed)


def test_a_list_or_zone_file_with_such_a_name_holds_up_nothing(tmp_path: Path) -> None:
    (tmp_path / "a.txt").write_text("a.test\nb.test\n")
    fed = "names: [a.test], primaries: {address: 192.0.2.1}"
    config = _load(tmp_path, fed, "file: a.txt")
    assert config.zones[from_text("a.test.")].hosted is not None
    assert config.domain_count == 2
    zone = tmp_path / "a.test.zone"
    zone.write_text("@ 60 SOA ns.panel.test. root.panel.test. 1 2 3 4 5\n")
    assert f"{zone}:1:1: a.test is transferred from primaries" in _errors(
        tmp_path, fed, "zone_files: '*.zone'"
    )
    loaded = load(tmp_path / "rrdns.yaml", tolerant=True)
    hosted = loaded.config.zones[from_text("a.test.")].hosted
    assert hosted is not None
    assert hosted.file == "192.0.2.1:53"


def test_a_catalog_stands_once(tmp_path: Path) -> None:
    item = "catalog: catalog.test, primaries: {address: 192.0.2.1}"
    assert "domains[1].catalog: this catalog is listed already" in _errors(tmp_path, item, item)
