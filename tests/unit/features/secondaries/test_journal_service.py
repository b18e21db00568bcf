"""Tests the IXFR journals of hosted zones and of the catalog, also across a restart."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import pytest
from support.waiting import until
from support.worlds.tables import CONFIGURATION

from rrdns.config.files.loader import load
from rrdns.features.secondaries import journal_service as journals
from rrdns.features.secondaries.differences import serial_of, since
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot
from rrdns.service.publisher import Inputs, Publisher
from rrdns.service.serials import ZoneSerials, resumed
from rrdns.store import saver

SHOP = from_text("shop.test.")
TRANSFERS = """\
transfers:
  keys: {k: {secret_file: k.key}}
  secondaries: [{address: 192.0.2.1, key: k}]
  catalog: {name: catalog.example}
"""
ZONE = (
    "@ 60 IN SOA ns.panel.test. root.panel.test. {} 7200 900 1209600 300\n@ 60 NS ns.panel.test.\n"
)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    (tmp_path / "state").mkdir()
    (tmp_path / "k.key").write_text("MDEyMzQ1Njc4OWFiY2RlZg==")
    (tmp_path / "shop.test.zone").write_text(ZONE.format(7))
    path = tmp_path / "rrdns.yaml"
    text = CONFIGURATION.replace("state_directory: null", "state_directory: state") + TRANSFERS
    path.write_text(text.replace("\ndomains:\n", "\ndomains:\n  - {zone_files: '*.zone'}\n"))
    return path


@asynccontextmanager
async def running(path: Path) -> AsyncIterator[Publisher]:
    """Run a publisher with journals for the duration of the block, then shut down cleanly."""
    config, known = resumed(load(path).config)
    inputs = Inputs(
        settle=lambda config, served: zone_serials.settled(config, served),
        number=lambda snapshot, served: zone_serials.numbered(snapshot, served),
    )
    publisher = Publisher(config, inputs, lambda config: zone_serials.adopt(config))
    zone_serials = ZoneSerials(publisher, known)
    async with AsyncExitStack() as stack:
        await zone_serials.start(stack)
        publisher.begin()
        yield publisher


async def change(path: Path, publisher: Publisher) -> None:
    """Add a domain to the configuration and a record to the zone file, then publish both."""
    path.write_text(path.read_text().replace("customer.test", "customer.test, new.test", 1))
    (path.parent / "shop.test.zone").write_text(ZONE.format(8) + "www 60 A 192.0.2.1\n")
    await publisher.revise(lambda _: load(path).config)


def known(snapshot: Snapshot) -> tuple[int, int]:
    """Return the number of IXFR changes since the previous serial, for catalog and zone."""
    listing, soa = snapshot.listing, snapshot.zones[SHOP].contents.soa.rdata(SHOP)
    assert listing is not None
    changes = listing.journal.changes
    if not changes or SHOP not in snapshot.journals:
        return 0, 0
    catalog = since(listing.journal, serial_of(changes[-1].before), changes[-1].after)
    return len(catalog or ()), len(since(snapshot.journals[SHOP], 7, soa) or ())


async def test_the_journals_survive_a_restart(path: Path) -> None:
    async with running(path) as publisher:
        assert known(publisher.table.snapshot) == (0, 0)
        await change(path, publisher)
        before = publisher.table.snapshot
        assert known(before) == (1, 1)
    async with running(path) as publisher:
        now = publisher.table.snapshot
        assert known(now) == (1, 1)
        assert now.listing == before.listing


async def test_without_secondaries_there_are_no_journals(path: Path) -> None:
    path.write_text(path.read_text().replace(TRANSFERS, ""))
    async with running(path) as publisher:
        await change(path, publisher)
        assert not publisher.table.snapshot.journals
    assert not (path.parent / "state/journals").exists()


async def test_a_disk_that_is_full_is_reported_once(
    path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(journals, "_PAUSE_SECONDS", 0.01)
    monkeypatch.setattr(saver, "_RETRY_SECONDS", 0.01)
    caplog.set_level("INFO")
    file = path.parent / "state/journals.tmp"
    file.mkdir()
    async with running(path) as publisher:
        await change(path, publisher)
        await until(lambda: "event=save_failed" in caplog.text, "the line")
        file.rmdir()
        await until(lambda: "event=save_works_again" in caplog.text, "the other line")
    assert caplog.text.count("event=save_failed") == 1
