"""A renewal of signatures never puts outdated records level with a peer's later ones."""

import time
from dataclasses import replace
from functools import partial
from typing import NamedTuple
from unittest.mock import AsyncMock

import pytest
from support.worlds.signing import DAY, signed
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.secondaries import record_watch
from rrdns.features.secondaries import watch as module
from rrdns.features.secondaries.contents import soa_of, zone_at
from rrdns.features.secondaries.differences import serial_of
from rrdns.features.secondaries.model import Version
from rrdns.features.secondaries.peer_versions import rdata_of, read_version, version_of
from rrdns.features.secondaries.watch import Evidence, Watch
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name, from_text
from rrdns.model.settings import Config
from rrdns.selection.snapshot import make_snapshot
from rrdns.service.publisher import Publisher
from rrdns.service.serials import ZoneSerials
from rrdns.store.serials import Serials
from rrdns.table.serials.numbering import resigned

OWN, SHOP, CUSTOMER = map(from_text, ("example.com", "shop.test", "customer.test"))
TEXT = CONFIGURATION.replace("\ndomains:\n", "\ndomains:\n  - {zone_files: '*.zone'}\n")
TEXT = TEXT.replace("\n  default:\n", "\n  default:\n    dnssec: true\n")
TEXT += """\
dnssec: {keys: keys}
peers: {servers: [192.0.2.1]}
transfers: {secondaries: [{address: 192.0.2.2}]}
"""
FILES = {"shop.test.zone": "@ 60 SOA ns.panel.test. root 7 7200 900 604800 300\n@ 60 NS ns\n"}


@pytest.mark.parametrize(
    ("holder", "deferring"), [("default", {CUSTOMER, SHOP}), (SHOP, {SHOP}), ("wild", set())]
)
def test_outdated_records_are_renewed_just_below_the_others(
    holder: Name | str, deferring: set[Name]
) -> None:
    unsigned = make_snapshot(configure(TEXT, FILES), {})
    # The configuration's own serials are the real time of its files.
    start = unsigned.profiles["default"].contents.soa.serial + 30 * DAY

    def serials(now: int, outdated: dict[Name | str, int]) -> dict[Name, int]:
        snapshot = replace(signed(unsigned, now=now), outdated=outdated)
        snapshot = replace(snapshot, zones=resigned(snapshot, None, now))
        return {
            apex: serial_of(soa_of(snapshot, zone_at(snapshot, apex)).rdatas[0])
            for apex in (OWN, SHOP, CUSTOMER)
        }

    first = serials(start, {})
    assert serials(start, {holder: start}) == first
    good, stale = (serials(start + 7 * DAY, each) for each in ({}, {holder: start}))
    assert {apex for apex in good if stale[apex] < good[apex]} == deferring
    assert all(first[apex] < stale[apex] <= good[apex] for apex in good)


class Edition(NamedTuple):
    """A peer's version, relative to the one that this server starts with."""

    lead: int
    has_our_records: bool = False


SILENT, LATER = None, Edition(1)


class Peers:
    """Answers a watch's queries for the versions of the peers, which a test chooses."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, holder: Name | str) -> None:
        # The peer's address is an example, so a real query would leave this machine and time out.
        monkeypatch.setattr(record_watch, "query_server", AsyncMock(return_value=None))
        self._monkeypatch, self._holder = monkeypatch, holder
        self.publisher = Publisher(configure(TEXT, FILES))
        serials, self._evidence = ZoneSerials(self.publisher, Serials()), Evidence()
        # Signatures from the future would put the serial ahead of the clock, and raise the edition.
        sign = partial(signed, now=int(time.time()))
        self.publisher.set_inputs(number=serials.numbered, signed=sign)
        self.publisher.begin()
        watched = {Endpoint("192.0.2.2", 53): (None, self._evidence)}
        self._watch = Watch(self.publisher, serials, lambda: watched)

    def version(self, name: Name, edition: Edition | None) -> Version | None:
        if edition is None:
            return None
        ours = version_of(self.publisher.table.snapshot, name)
        digest = ours.digest if edition.has_our_records else bytes(16)
        theirs = replace(ours, digest=digest, edition=ours.edition + edition.lead)
        return read_version(rdata_of(theirs))

    def catch_up(self, edition: Edition) -> None:
        """Make this server's own version that of a peer."""
        self._monkeypatch.setattr(module, "version_of", lambda _, name: self.version(name, edition))

    async def is_outdated_by(self, *editions: Edition | None) -> bool:
        """Run a round with one peer for each edition; return whether our records are outdated."""

        async def ask_peers(_: Config, name: Name) -> object:
            return {
                Endpoint("192.0.2.1", 53 + number): self.version(name, edition)
                for number, edition in enumerate(editions)
            }

        self._monkeypatch.setattr(module, "ask_peers", ask_peers)
        self._evidence.higher[SHOP] = version_of(self.publisher.table.snapshot, SHOP).serial
        await self._watch._compare_profiles()
        await self._watch._compare_hosted_zones()
        await self.publisher.revise(replace)
        return self._holder in self.publisher.table.snapshot.outdated


@pytest.mark.parametrize("holder", ["default", SHOP])
async def test_records_are_outdated_while_a_peer_has_other_ones_of_a_later_edition(
    monkeypatch: pytest.MonkeyPatch, holder: Name | str
) -> None:
    peers = Peers(monkeypatch, holder)
    assert version_of(peers.publisher.table.snapshot, SHOP).edition == 7
    assert not await peers.is_outdated_by(SILENT)
    assert not await peers.is_outdated_by(Edition(-1))
    assert not await peers.is_outdated_by(Edition(0))
    assert await peers.is_outdated_by(LATER)
    assert await peers.is_outdated_by(SILENT)
    assert await peers.is_outdated_by(SILENT)
    assert not await peers.is_outdated_by(Edition(1, has_our_records=True))


@pytest.mark.parametrize("holder", ["default", SHOP])
async def test_a_silent_peer_does_not_keep_records_outdated_after_a_rolling_change(
    monkeypatch: pytest.MonkeyPatch, holder: Name | str
) -> None:
    peers = Peers(monkeypatch, holder)
    assert await peers.is_outdated_by(SILENT, LATER)
    peers.catch_up(LATER)
    assert not await peers.is_outdated_by(SILENT, LATER)


@pytest.mark.parametrize("holder", ["default", SHOP])
async def test_records_are_outdated_until_they_are_those_that_a_silent_peer_had(
    monkeypatch: pytest.MonkeyPatch, holder: Name | str
) -> None:
    peers = Peers(monkeypatch, holder)
    same = Edition(0, has_our_records=True)
    assert await peers.is_outdated_by(LATER, same)
    assert await peers.is_outdated_by(SILENT, same)
    peers.catch_up(LATER)
    assert not await peers.is_outdated_by(SILENT, LATER)
