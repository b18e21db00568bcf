"""Tests that a server that may be out of date leaves later data on the secondaries alone."""

import time
from contextlib import AsyncExitStack
from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.secondaries import watch as module
from rrdns.features.secondaries.catalog_watch import GRACE_SECONDS
from rrdns.features.secondaries.model import Version
from rrdns.features.secondaries.peer_versions import version_of
from rrdns.features.secondaries.requests import TransferOutcome
from rrdns.features.secondaries.service import Secondaries, _TrackedSecondary
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name, from_text
from rrdns.model.serials import is_newer
from rrdns.service.publisher import Publisher
from rrdns.service.serials import ZoneSerials
from rrdns.store.serials import Serials

CATALOG, SHOP = from_text("catalog.example"), from_text("shop.test")
FIRST, SECOND, PEER = (Endpoint(f"192.0.2.{number}", 53) for number in (1, 2, 7))
LISTS = f"""{CONFIGURATION}\
transfers:
  keys: {{k: {{secret_file: k}}}}
  catalog: {{name: catalog.example}}
  secondaries: [{{address: 192.0.2.1, key: k}}, {{address: 192.0.2.2, key: k}}]
"""
API = LISTS.replace("\ndomains:\n", "\ndomains:\n  - {profile: default, api: true}\n")
HOSTED = LISTS.replace("\ndomains:\n", "\ndomains:\n  - {zone_files: '*.zone'}\n")
PEERS = "peers: {servers: [192.0.2.7]}\n"
FILES = {
    "k": "A" * 43 + "=",
    "shop.test.zone": "@ 60 SOA ns.panel.test. root 7 7200 900 1209600 300\n@ 60 NS ns\n",
}
NEW, RESTARTED = Serials(), Serials(is_followed=True)
RESTORED = Serials(is_followed=True, is_copy=True)
YESTERDAY, TOMORROW = int(time.time()) - 86400, int(time.time()) + 86400


class Server:
    """A server whose two secondaries use the catalog; `peer` is None while the peer is silent."""

    def __init__(self, text: str, known: Serials) -> None:
        self.text, self.peer, self.now = text, None, 0.0
        self.publisher = Publisher(self._config(), adopt=lambda config: serials.adopt(config))
        serials = self.serials = ZoneSerials(self.publisher, known)
        self.secondaries = Secondaries(self.publisher, serials)
        self.watch, self.tracked = self.secondaries.watch, self.secondaries._tracked
        entries = self.publisher.config.transfers.secondaries
        for place, entry in zip((FIRST, SECOND), entries, strict=True):
            notifier = SimpleNamespace(uses_catalog=True, missing=set(), gained=0, behind=0)
            notifier.notify = notifier.notify_paced = notifier.note_transfer = lambda *_: None
            self.tracked[place] = _TrackedSecondary(entry, notifier)
        self.publisher.set_inputs(settle=serials.settled, number=serials.numbered)

    def _config(self):
        return replace(configure(self.text, FILES), unloaded=frozenset())

    async def ask_peers(self, *_):
        return {PEER: self.peer} if PEERS in self.text else {}

    def version(self, zone: Name = CATALOG) -> Version:
        return version_of(self.publisher.table.snapshot, zone)

    def replaces(self, serial: int, zone: Name = CATALOG) -> bool:
        """Return whether a secondary that has `serial` would take this server's version."""
        return is_newer(self.version(zone).serial, serial)

    async def check(self) -> None:
        await self.watch._check_catalog()

    async def add(self, name: str) -> None:
        self.text = self.text.replace("[customer.test,", f"[customer.test, {name},")
        await self.publisher.revise(lambda _: self._config())

    async def hear(self, secondary: Endpoint, zone: Name, serial: int) -> None:
        """Handle a secondary's reply to a query for its serial."""
        self.secondaries._on_other(secondary, zone, serial, was_notified=False)
        await self.publisher.revise(replace)

    def send_catalog(self, *secondaries: Endpoint) -> None:
        report = TransferOutcome("axfr", "ok", CATALOG, self.version().serial)
        for place in secondaries:
            report = replace(report, key=self.tracked[place].secondary.key)
            client = self.tracked[place].secondary.network.network_address.packed
            self.secondaries._take(report, client, time.time())


@pytest.fixture
async def start(monkeypatch: pytest.MonkeyPatch):
    stack = AsyncExitStack()

    async def start(text: str, known: Serials) -> Server:
        server = Server(text, known)
        stack.callback(server.secondaries._tasks.cancel)
        monkeypatch.setattr(module, "ask_peers", server.ask_peers)
        clock = SimpleNamespace(time=time.time, monotonic=lambda: server.now)
        monkeypatch.setattr(module, "time", clock)
        await server.serials.start(stack)
        server.publisher.begin()
        return server

    async with stack:
        yield start


async def test_a_new_server_does_not_step_over_a_catalog_that_is_ahead_of_the_clock(start) -> None:
    """Its list may be an old copy, and a burst of sign-ups has raised the other server's serial."""
    server = await start(LISTS, NEW)
    await server.hear(FIRST, CATALOG, TOMORROW)
    assert not server.replaces(TOMORROW)
    # A change of its list shows that somebody maintains it.
    await server.add("new.test")
    await server.hear(FIRST, CATALOG, TOMORROW)
    assert server.replaces(TOMORROW)


async def test_lost_state_excuses_a_hosted_zones_higher_serial_only_at_the_start(start) -> None:
    """A serial that rises later is from another primary, where the customer edits the zone now."""
    server = await start(HOSTED, NEW)
    await server.hear(FIRST, SHOP, 9)
    assert server.replaces(9, SHOP)

    server = await start(HOSTED, NEW)
    server.tracked[FIRST].evidence.is_sampled = True
    await server.hear(FIRST, SHOP, 9)
    await server.watch._compare_hosted_zones()
    assert not server.replaces(9, SHOP)
    (warning,) = server.watch.concerns()
    assert "may have another server's version of shop.test" in warning.text


async def test_a_server_that_missed_sign_ups_still_waits_after_its_peer_dies(start) -> None:
    """The secondaries once followed this server, but have the peer's larger catalog by now."""
    server = await start(API + PEERS, RESTARTED)
    server.send_catalog(FIRST, SECOND)
    await server.check()
    ours = server.version()
    larger = server.peer = Version(ours.serial + 100, ours.members + 100, b"larger")
    await server.check()
    server.peer = None
    await server.check()
    # An hour later, a change that took the time as its serial would delete 100 customers.
    with pytest.MonkeyPatch.context() as patches:
        later = SimpleNamespace(time=lambda: time.time() + 3600)
        patches.setattr("rrdns.service.serials.time", later)
        await server.add("new.test")
    assert not server.replaces(larger.serial)


@pytest.mark.parametrize(("followers", "replaces"), [([FIRST], False), ([FIRST, SECOND], True)])
async def test_one_empty_secondary_does_not_confirm_a_restored_catalog(
    start, followers: list[Endpoint], replaces: bool
) -> None:
    """A reinstalled secondary takes any catalog. The other may have yesterday's new customers."""
    server = await start(API + PEERS, RESTORED)
    server.send_catalog(*followers)
    await server.check()
    await server.add("new.test")
    assert server.replaces(YESTERDAY) is replaces


async def test_a_second_new_server_with_a_longer_list_does_not_replace_the_first(start) -> None:
    """The longer list is an old one: it has former customers, and lacks a new one."""
    first = await start(LISTS.replace("[customer.test,", "[customer.test, new.test,"), NEW)
    first.send_catalog(FIRST, SECOND)
    await first.check()
    old_list = LISTS.replace("[customer.test,", "[customer.test, former1.test, former2.test,")
    second = await start(old_list, NEW)
    assert not second.replaces(first.version().serial)


async def test_a_domain_that_a_silent_peer_may_have_removed_is_not_put_back(start) -> None:
    """While the servers cannot reach each other, the peer drops one customer and adds others."""
    server = await start(LISTS + PEERS, RESTARTED)
    await server.check()
    await server.add("new.test")
    ours = server.version()
    server.tracked[FIRST].notifier.missing.add(from_text("customer.test"))
    for server.now in (0, GRACE_SECONDS):
        await server.check()
    assert server.version() == ours
    (warning,) = server.watch.concerns()
    assert "does not serve customer.test" in warning.text
    # The peer answers again, and has the same domains after all.
    server.peer = ours
    await server.check()
    assert server.replaces(ours.serial)
