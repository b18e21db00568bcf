"""A renewal of signatures never puts outdated records level with a peer's later ones."""

from dataclasses import replace
from unittest.mock import AsyncMock

import pytest
from support.worlds.signing import DAY, NOW, signed
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.secondaries import record_watch
from rrdns.features.secondaries import watch as module
from rrdns.features.secondaries.contents import soa_of, zone_at
from rrdns.features.secondaries.differences import serial_of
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


@pytest.mark.parametrize("holder", ["default", SHOP])
async def test_records_are_outdated_while_a_peer_has_other_ones_of_a_later_edition(
    monkeypatch: pytest.MonkeyPatch, holder: Name | str
) -> None:
    # The peer's address is an example, so a real query would leave this machine and time out.
    monkeypatch.setattr(record_watch, "query_server", AsyncMock(return_value=None))
    publisher = Publisher(configure(TEXT, FILES))
    serials, evidence = ZoneSerials(publisher, Serials()), Evidence()
    publisher.set_inputs(number=serials.numbered, signed=lambda each: signed(each, now=NOW))
    publisher.begin()
    watch = Watch(publisher, serials, lambda: {Endpoint("192.0.2.2", 53): (None, evidence)})

    async def is_outdated(lead: int | None, *, has_same_records: bool = False) -> bool:
        async def ask_peers(_: Config, name: Name) -> object:
            ours = version_of(publisher.table.snapshot, name)
            digest = ours.digest if has_same_records else bytes(16)
            theirs = replace(ours, digest=digest, edition=ours.edition + (lead or 0))
            answer = None if lead is None else read_version(rdata_of(theirs))
            return {Endpoint("192.0.2.1", 53): answer}

        monkeypatch.setattr(module, "ask_peers", ask_peers)
        evidence.higher[SHOP] = version_of(publisher.table.snapshot, SHOP).serial
        await watch._compare_profiles()
        await watch._compare_hosted_zones()
        await publisher.revise(replace)
        return holder in publisher.table.snapshot.outdated

    assert version_of(publisher.table.snapshot, SHOP).edition == 7
    assert not await is_outdated(None)
    assert not await is_outdated(-1)
    assert not await is_outdated(0)
    assert await is_outdated(1)
    assert await is_outdated(None)
    assert not await is_outdated(1, has_same_records=True)
