"""After any sequence of events, a secondary that follows the SOA serial has the current zone."""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from support.worlds.assessments import Assessed
from support.worlds.signing import USED, signed
from support.worlds.tables import configure

from rrdns.features.secondaries.contents import records, soa_of, zone_at
from rrdns.features.secondaries.differences import serial_of
from rrdns.model.index import targets_of
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import RRSIG, SOA
from rrdns.model.serials import is_newer
from rrdns.model.settings import Config
from rrdns.selection.snapshot import make_snapshot
from rrdns.service import serials as module
from rrdns.service.serials import ZoneSerials
from rrdns.store.serials import Serials

pytestmark = pytest.mark.slow

OWN, SHOP, BLOG = map(from_text, ("example.com", "shop.test", "blog.test"))
CONFIGURATION = """\
server: {{listen: ["127.0.0.1:5399"], http: null, control: c.sock, state_directory: here}}
transfers: {{secondaries: [{{network: 192.0.2.0/24}}]}}
nodes: {{a: {{primary: 192.0.2.11}}, b: {{primary: 192.0.2.12}}}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53}}
    soa: {{serial: {serial}}}
    hosts: {{mx1: {{role: primary}}}}
{zone}
profiles:
  one: {{nameservers: [ns1.example.com.], mx: ["{preference} mx1.example.com."]}}
  two: {{nameservers: [ns1.example.com.], mx: ["20 mx1.example.com."]}}
domains:
  - {{profile: one, names: [{one}]}}
  - {{profile: two, names: [{two}]}}
  - {{profile: one, zone_files: "*.zone"}}
"""
ZONE = """\
  shop.test:
    nameservers: {ns1.example.com.: []}
    records: {www: {type: TXT, value: own}}
"""
FILE = """\
@ 300 IN SOA ns.panel.test. root.panel.test. {serial} 7200 900 1209600 300
@ 300 NS ns.panel.test.
www 300 TXT "{version}"
"""
DATED = 2026122301
SIGNED = {OWN, "one"}
# The ways in which shop.test can be configured: by a profile, as a zone, from a file, or not at
# all.
PLACES = ("one", "two", "zone", "file", "dated file", "nowhere")
EVENTS = (
    *PLACES,
    *("a node", "another record", "another version", "a given serial", "quick changes"),
    *(f"while down: {place}" for place in PLACES),
    *(
        "a clock that is ahead",
        "a week",
        "a key with old times",
        "restart",
        "kill",
        "restore",
        "empty",
        "the other one",
        "both in a second",
    ),
)


class File:
    """An in-memory stand-in for the file in which a server saves its SOA serials."""

    path = "here"

    def __init__(self) -> None:
        self.now = Serials()

    def load(self) -> Serials:
        return self.now

    def save(self, serials: Serials) -> None:
        self.now = serials


class Server:
    """A simulated rrdns server; after a crash it restarts from the serials that it last saved."""

    # As the stand-in for the `Publisher`, it has published before the members are compared.
    has_begun = True

    def __init__(self, world: World) -> None:
        self.world = world
        self.file = File()
        self.start()
        self.backup = self.file.now

    def start(self) -> None:
        module.SerialFile = lambda _: self.file
        self.config, saved_zones = module.resumed(self.world.configuration())
        self.snapshot = make_snapshot(self.config, {})
        self.table = self
        self.numbering = ZoneSerials(self, saved_zones)
        self.publish()
        asyncio.run(self.numbering._compare_members())

    def listen(self, _: object) -> None:
        """Do nothing; this object stands in for the `Publisher`, which has this method."""

    def note_change(self) -> None:
        self.publish()

    async def revise(self, _: object) -> None:
        self.reload()
        self.publish()

    def reload(self) -> None:
        self.config = self.numbering.settled(self.world.configuration(), self.snapshot)
        self.numbering.adopt(self.config)

    def publish(self, *, is_saved: bool = True) -> None:
        down = self.world.down
        healths = {
            target.key: Assessed.DOWN if target.address == down else Assessed.UP
            for target in targets_of(self.config)
        }
        snapshot = make_snapshot(self.config, healths, previous=self.snapshot)
        others = {*snapshot.zones, *snapshot.profiles} - SIGNED
        key = replace(USED, created=self.world.key)
        snapshot = signed(snapshot, others, self.world.now, self.snapshot, key)
        self.snapshot = self.numbering.numbered(snapshot, self.snapshot)
        self.config = replace(self.config, zones=self.snapshot.zones)
        if self.numbering._stale:
            self.reload()
            self.publish()
        elif is_saved:
            self.save(is_complete=False)

    def save(self, *, is_complete: bool) -> None:
        saves = self.numbering._saves
        saves._saved = None
        saves.save((self.snapshot, self.numbering._gone, is_complete, False))

    def restart(self, event: str) -> None:
        if event == "restart":
            self.save(is_complete=True)
        elif event == "restore":
            self.file.now = replace(self.backup, is_copy=True)
        elif event == "empty":
            self.file.now = Serials()
        self.start()

    def version(self, apex: Name) -> tuple[int, object] | None:
        """Return the serial and the records of a zone as secondaries get them."""
        place = zone_at(self.snapshot, apex)
        if place is None:
            return None
        rrsets = sorted(
            (owner, repr(rrset))
            for owner, rrset in records(self.snapshot, place)
            # Leave out the SOA's RRSIG, which changes with the serial.
            if (rrset.rrtype, rrset.rdatas[0][:2]) != (RRSIG, SOA.to_bytes(2, "big"))
        )
        return serial_of(soa_of(self.snapshot, place).rdatas[0]), rrsets


@cache
def configuration_of(serial: str, preference: int, place: str, version: int) -> Config:
    """Return a configuration that serves shop.test in the way that `place` names."""
    text = CONFIGURATION.format(
        serial=serial,
        preference=preference,
        zone=ZONE if place == "zone" else "",
        one="shop.test, blog.test" if place == "one" else "blog.test",
        two="other.test, shop.test" if place == "two" else "other.test",
    )
    files = {"always.test.zone": FILE.format(serial=1, version=1)}
    if "file" in place:
        given = version + (DATED if place == "dated file" else 6)
        files["shop.test.zone"] = FILE.format(serial=given, version=version)
    return configure(text, files)


class World:
    """Two servers with the same configuration, and a secondary that transfers from one of them."""

    def __init__(self) -> None:
        self.now = 1_798_000_000
        self.down = ""
        self.key = 1
        self.place, self.preference, self.number, self.serial = "one", 10, 1, "auto"
        self.held: dict[Name, tuple[int, object]] = {}
        self.servers = [Server(self), Server(self)]

    def time(self) -> float:
        return self.now

    def configuration(self) -> Config:
        return configuration_of(self.serial, self.preference, self.place, self.number)

    def run(self, events: Sequence[str]) -> None:
        self.follow("the start")
        for event in events:
            self.now += 10
            self.happen(event)
            for server in self.servers:
                server.publish()
            self.follow(event)

    def happen(self, event: str) -> None:
        server = self.servers[0]
        if event == "the other one":
            self.servers.reverse()
        elif event == "a week":
            self.now += 7 * 86400
        elif event == "a key with old times":
            self.key += 1
        elif event == "a node":
            self.down = "" if self.down else "192.0.2.11"
        elif event == "both in a second":
            self.down = ""
            for each in self.servers:
                each.publish()
                self.follow(event)
            self.now += 10
            # Each of the two servers sees a different node as down.
            for each, address in zip(self.servers, ("192.0.2.11", "192.0.2.12"), strict=True):
                self.down = address
                each.publish()
            self.follow(event)
            self.servers.reverse()
            self.follow(event)
        elif event == "quick changes":
            for _ in range(25):
                self.down = "" if self.down else "192.0.2.11"
                server.publish(is_saved=False)
                self.follow(event)
            self.now += 1
            server.restart(event)
        elif event in ("restart", "kill", "restore", "empty"):
            server.restart(event)
        elif event == "a clock that is ahead":
            self.now += 3600
            server.restart("restart")
            self.follow(event)
            self.now -= 3600
        elif event.startswith("while down: "):
            self.place = event.removeprefix("while down: ")
            for each in self.servers:
                each.restart("restart")
        else:
            if event == "another record":
                self.preference += 1
            elif event == "another version":
                self.number += 1
            elif event == "a given serial":
                self.serial = "auto" if self.serial != "auto" else str(DATED)
            else:
                self.place = event
            for each in self.servers:
                each.reload()

    def follow(self, event: str) -> None:
        """Let the secondary transfer zones with a newer serial; check that it is up to date."""
        server = self.servers[0]
        for apex in (OWN, SHOP, BLOG):
            # The server queries the secondary's serial once, and raises its own above it if
            # necessary.
            if not self.take(apex):
                if server.numbering.note_held(apex, self.held[apex][0]):
                    server.reload()
                    server.publish()
                self.take(apex)
            version = server.version(apex)
            assert version is None or self.held[apex][1] == version[1], (event, apex)

    def take(self, apex: Name) -> bool:
        version = self.servers[0].version(apex)
        if version is not None and (
            apex not in self.held or is_newer(version[0], self.held[apex][0])
        ):
            self.held[apex] = version
        return version is None or self.held[apex] == version


async def at_once(work: Callable[[object], object], argument: object) -> object:
    return work(argument)


@settings(max_examples=25)
@given(st.lists(st.sampled_from(EVENTS), max_size=12))
@example(["quick changes"])
@example(["file", "one", "dated file", "two"])
def test_a_secondary_ends_with_the_newest_contents(events: list[str]) -> None:
    with pytest.MonkeyPatch.context() as patch:
        clock = SimpleNamespace(time=lambda: world.now)
        patch.setattr(module, "time", clock)
        patch.setattr(module, "SerialFile", None)
        patch.setattr(module, "in_background", at_once)
        world = World.__new__(World)
        world.__init__()
        world.run(events)
