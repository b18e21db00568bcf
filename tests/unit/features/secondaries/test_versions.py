"""Tests that a secondary with another server's version of a zone is made to transfer ours."""

import asyncio

import pytest
from support.waiting import until

from rrdns.features.secondaries import versions as module
from rrdns.features.secondaries.versions import SecondaryVersions
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "_LONGEST_SECONDS", 0.0)
    monkeypatch.setattr(module, "_SHORTEST_SECONDS", 0.0)


async def test_a_version_from_elsewhere_with_our_serial_is_outdone() -> None:
    renewed = []
    versions = SecondaryVersions(lambda *pair: renewed.append(pair))
    versions.note_transfer("192.0.2.2", ZONE, 6)
    versions.note_transfer("192.0.2.1", ZONE, 7)
    versions.note_held("192.0.2.1", ZONE, 7)
    for _ in range(2):
        versions.note_held("192.0.2.2", ZONE, 7)
    await until(lambda: renewed)
    assert renewed == [(ZONE, 7)]
    # No conflict if the secondary transfers the zone from here during the delay.
    versions.note_held("192.0.2.2", ZONE, 7)
    versions.note_transfer("192.0.2.2", ZONE, 7)
    await until(lambda: not versions._suspects)
    assert renewed == [(ZONE, 7)]
    # With two suspect secondaries, the serial is raised unless both transfer the zone from here.
    for address in ("192.0.2.2", "192.0.2.1"):
        versions.note_held(address, ZONE, 8)
    versions.note_transfer("192.0.2.2", ZONE, 8)
    await until(lambda: not versions._suspects)
    assert renewed == [(ZONE, 7), (ZONE, 8)]
    # If the serial changes twice in quick succession, only the last one counts.
    for serial in (9, 10):
        versions.note_held("192.0.2.1", ZONE, serial)
    await until(lambda: not versions._suspects)
    assert renewed[2:] == [(ZONE, 10)]


async def test_one_that_fetches_from_another_address_is_known_after_some_tries() -> None:
    renewed = []
    versions = SecondaryVersions(lambda *pair: renewed.append(pair))
    for serial in range(6):
        versions.note_transfer("192.0.2.9", ZONE, serial)
        versions.note_held("192.0.2.3", ZONE, serial)
        await until(lambda: not versions._suspects)
    assert renewed == [(ZONE, 0), (ZONE, 1), (ZONE, 2)]


async def test_two_servers_do_not_outdo_each_other_for_ever() -> None:
    renewed = []
    versions = SecondaryVersions(lambda *pair: renewed.append(pair))

    async def hear(count: int) -> None:
        for serial in range(count):
            versions.note_held("192.0.2.1", ZONE, serial)
            await asyncio.sleep(0)
            await asyncio.sleep(0)

    await hear(9)
    assert len(renewed) == 5
    # Simulate the end of the one-minute pause after too many conflicts.
    versions._forget(ZONE)
    await hear(1)
    assert len(renewed) == 6
