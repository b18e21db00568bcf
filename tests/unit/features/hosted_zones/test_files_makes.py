"""Tests hundreds of zone files in many formats: each loads, or fails with a line number."""

from pathlib import Path
from random import Random

import pytest
from support.worlds.configurations import OF_FILES
from support.zones.shapes import MAKERS, address_of, changed

from rrdns.config.files.loader import load
from rrdns.dns.lookup import lookup
from rrdns.model.errors import Severity
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, A
from rrdns.model.settings import Config
from rrdns.selection.snapshot import make_snapshot
from rrdns.zonefile.reader import read_zone

FILES = 300
# The file name suffixes that these control panels use; see docs/whole-zones.md.
ENDINGS = {"cpanel": ".db", "directadmin": ".db", "plesk": ""}


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> Config:
    """Return a configuration with zone files in all formats, including one broken file."""
    directory = tmp_path_factory.mktemp("makes")
    (directory / "rrdns.yaml").write_text(OF_FILES.replace("*.zone", "zones/*"))
    zones = directory / "zones"
    zones.mkdir()
    for number in range(FILES):
        maker = list(MAKERS.values())[number % len(MAKERS)]
        domain = f"{maker.__name__.replace('_', '-')}{number}.test"
        text = maker(domain, Random(number))
        (zones / f"{domain}{ENDINGS.get(maker.__name__, '.zone')}").write_text(text, newline="")
    (zones / "broken.test.zone").write_text("@ 60 SOA a. b. 1 2 3 4 5\nwww A 192.0.2.256\n")
    loaded = load(directory / "rrdns.yaml", tolerant=True)
    errors = [each for each in loaded.problems if each.severity is Severity.ERROR]
    places = [f"{Path(each.file).name}:{each.line}" for each in errors]
    assert places == ["broken.test.zone:2"], errors[:3]
    return loaded.config


def test_each_has_its_website_and_the_mail_of_the_profile(config: Config) -> None:
    snapshot = make_snapshot(config, {})
    zones = [apex for apex, _ in config.hosted_zones() if apex != from_text("broken.test.")]
    assert len(zones) == FILES
    for apex in zones:
        domain = apex[1 : 1 + apex[0]].decode() + ".test"
        website = lookup(snapshot, b"\3www" + apex, A, lambda _host, _rrtype: 0)
        assert website.answer[-1].rdata == bytes(map(int, address_of(domain).split(".")))
        mail = lookup(snapshot, apex, MX, lambda _host, _rrtype: 0)
        assert [record.rdata[2:] for record in mail.answer] == [from_text("mx1.example.com.")]


@pytest.mark.parametrize("make", sorted(MAKERS))
def test_an_accident_raises_nothing_and_has_a_line(make: str) -> None:
    for number in range(FILES // len(MAKERS)):
        random = Random(number)
        text = changed(MAKERS[make]("shop.test", random), random)
        lines = max(1, len(text.splitlines()))
        found = read_zone(text.encode(), "shop.test.zone", from_text("shop.test."))
        assert all(1 <= problem.line <= lines for problem in found.problems)
