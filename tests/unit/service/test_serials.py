"""Tests SOA serials across many publishes, restarts, clock changes and restored backups."""

import asyncio
import os
import shutil
from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest
from support.waiting import until
from support.worlds.assessments import Assessed
from support.worlds.signing import signed
from support.worlds.tables import CONFIGURATION

from rrdns.config.files.loader import load
from rrdns.features.dnssec.key_directory import KeyFileError
from rrdns.features.secondaries.catalog_changes import is_provisional
from rrdns.model.assessment import Assessment
from rrdns.model.index import targets_of
from rrdns.model.names import ROOT, from_text
from rrdns.model.packed_zones import contents_of
from rrdns.model.serials import is_newer
from rrdns.model.targets import TargetKey
from rrdns.model.zone_map import packed_zones
from rrdns.service import serials as module
from rrdns.service.publisher import Inputs, Publisher
from rrdns.service.serials import ZoneSerials, resumed
from rrdns.store.serials import SerialFile

APEX, OTHER = from_text("example.com"), from_text("wild.example")
TRANSFERS = """\
transfers:
  keys: {k: {secret_file: k.key}}
  secondaries: [{address: 192.0.2.1, key: k}]
  catalog: {name: catalog.example}
"""


class Clock:
    """A fake clock, from which the SOA serials are derived."""

    def __init__(self) -> None:
        self.now = 2_000_000_000.0

    def time(self) -> float:
        return self.now


class Running:
    """A publisher connected to the component that assigns serials, as in a server."""

    def __init__(self, path: Path) -> None:
        self.path = path
        config, saved_zones = resumed(load(path).config)
        inputs = Inputs(
            assessments=lambda: self.healths,
            settle=lambda config, served: self.zone_serials.settled(config, served),
            number=lambda snapshot, served: self.zone_serials.numbered(snapshot, served),
        )
        self.publisher = Publisher(config, inputs, lambda config: self.zone_serials.adopt(config))
        self.zone_serials = ZoneSerials(self.publisher, saved_zones)
        self.healths: Mapping[TargetKey, Assessment] = self.all_up()

    def all_up(self, *, but: str = "") -> Mapping[TargetKey, Assessment]:
        return {
            target.key: Assessed.DOWN if target.address == but else Assessed.UP
            for target in targets_of(self.publisher.config)
        }

    def serials(self) -> tuple[int, int, int, int]:
        """Return the serials of example.com, wild.example, the default profile and the catalog."""
        snapshot = self.publisher.table.snapshot
        zones = [snapshot.zones[apex].contents.soa.serial for apex in (APEX, OTHER)]
        listing = snapshot.listing
        profile = snapshot.profiles["default"].contents.soa.serial
        return zones[0], zones[1], profile, 0 if listing is None else listing.serial

    async def reload(self) -> None:
        await self.publisher.revise(lambda _: load(self.path).config)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(module, "time", clock)
    return clock


@pytest.fixture
def path(tmp_path: Path) -> Path:
    (tmp_path / "state").mkdir()
    (tmp_path / "k.key").write_text("MDEyMzQ1Njc4OWFiY2RlZg==")
    path = tmp_path / "rrdns.yaml"
    write(path)
    return path


def write(path: Path, old: str = "", new: str = "", *, transfers: bool = True) -> None:
    text = CONFIGURATION.replace("state_directory: null", "state_directory: state")
    path.write_text(text.replace(old, new, 1) + (TRANSFERS if transfers else ""))


@asynccontextmanager
async def running(path: Path) -> AsyncIterator[Running]:
    """Run a publisher with serials until the block ends, then shut down cleanly."""
    async with AsyncExitStack() as stack:
        server = Running(path)
        await server.zone_serials.start(stack)
        server.publisher.begin()
        yield server


async def test_a_serial_moves_with_its_own_zone_alone(clock: Clock, path: Path) -> None:
    async with running(path) as server:
        first = server.serials()
        clock.now += 10
        server.healths = server.all_up(but="192.0.2.11")
        server.publisher.note_change()
        second = server.serials()
        assert second == (clock.now, *first[1:])
        write(path, "customer.test", "customer.test, new.test")
        clock.now += 10
        await server.reload()
        third = server.serials()
        assert third == (*second[:3], clock.now)
        write(path, "value: below", "value: other")
        await server.reload()
        assert server.serials()[:2] == third[:2]
        assert is_newer(server.serials()[2], third[2])


async def test_a_hosted_zone_is_the_same_object_until_its_file_changes(
    clock: Clock, path: Path
) -> None:
    text = path.read_text()
    path.write_text(text.replace("\ndomains:\n", "\ndomains:\n  - {zone_files: '*.zone'}\n"))
    soa = "@ 60 IN SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n"
    file, apex = path.parent / "shop.test.zone", from_text("shop.test.")
    file.write_text(f"{soa}@ 60 NS ns.panel.test.\n")
    async with running(path) as server:

        async def reloaded() -> bytes:
            await server.reload()
            return packed_zones(server.publisher.table.snapshot.zones)[apex]

        first = await reloaded()
        assert contents_of(first).soa.serial == 7
        clock.now += 100
        file.touch()
        assert await reloaded() is first
        # The new MX record is replaced by the profile's, so the zone is reloaded but its answers
        # stay the same.
        file.write_text(f"{file.read_text()}@ 60 MX 10 mail\n")
        second = await reloaded()
        assert second is not first
        assert contents_of(second) == contents_of(first)
        file.write_text(f"{file.read_text()}www 60 A 192.0.2.1\n")
        # The zone file has changed without a higher serial, so the serial is taken from the clock.
        assert contents_of(await reloaded()).soa.serial == clock.now


async def test_serials_are_always_newer_whatever_the_clock_says(clock: Clock, path: Path) -> None:
    served = []
    for _ in range(3):
        clock.now -= 5000
        async with running(path) as server:
            for turn in range(100):
                down = "192.0.2.11" if turn % 2 else ""
                server.healths = server.all_up(but=down)
                server.publisher._publish(server.publisher.table)
                served.append(server.serials()[0])
    assert all(is_newer(now, before) for before, now in pairwise(served))


async def test_without_saved_serials_all_but_the_catalog_is_new(clock: Clock, path: Path) -> None:
    async with running(path):
        pass
    (path.parent / "state/serials.json").unlink()
    clock.now += 100
    async with running(path) as server:
        *others, catalog = server.serials()
        assert others == [clock.now] * 3
        assert is_provisional(catalog, int(clock.now))


async def test_a_restart_keeps_the_serials_of_unchanged_zones(clock: Clock, path: Path) -> None:
    async with running(path) as server:
        before = server.serials()
    clock.now += 1000
    write(path)
    async with running(path) as server:
        assert server.serials() == before


async def test_after_a_crash_the_addresses_are_in_doubt(clock: Clock, path: Path) -> None:
    async with AsyncExitStack() as stack:
        server = Running(path)
        await server.zone_serials.start(stack)
        server.publisher.begin()
        before = server.serials()
        file = path.parent / "state/serials.json"
        await until(file.exists, "the file")
        stack.pop_all()
    clock.now += 1000
    async with running(path) as server:
        # After a crash the serial skips ahead, because several changes per second may have pushed
        # it past the clock.
        assert server.serials() == (clock.now + 32, *before[1:])


async def test_a_crash_skips_unsaved_serials_that_were_far_ahead_of_the_clock(clock, path):
    async with AsyncExitStack() as stack:
        server = Running(path)
        await server.zone_serials.start(stack)
        server.publisher.begin()
        saved = server.serials()[0]
        await until((path.parent / "state/serials.json").exists, "the file")
        stack.pop_all()
    clock.now -= 240
    async with running(path) as server:
        assert server.serials()[0] == saved + 33


async def test_a_restored_backup_serves_newer_serials(clock: Clock, path: Path) -> None:
    state = path.parent / "state"
    async with running(path):
        pass
    shutil.copytree(state, path.parent / "backup")
    # Keep the old inode in use, or the file system could give its number to the restored copy.
    (path.parent / "kept").hardlink_to(state / "serials.json")
    clock.now += 100
    async with running(path) as server:
        server.healths = server.all_up(but="192.0.2.11")
        server.publisher.note_change()
        last = server.serials()
    state.rename(path.parent / "broken")
    shutil.copytree(path.parent / "backup", state)
    clock.now += 100
    async with running(path) as server:
        *others, catalog = zip(server.serials(), last, strict=True)
        assert all(is_newer(*pair) for pair in others)
        # The secondaries may have a later catalog, with domains that the backup lacks.
        assert catalog[0] == catalog[1]


@pytest.mark.parametrize(("more", "step"), [("", 1), ("peers: {servers: [192.0.2.7]}\n", 0)])
async def test_a_restored_api_list_without_peers_offers_the_next_serial(
    clock, path, monkeypatch, more, step
):
    monkeypatch.setattr(module, "may_miss_changes", lambda _: True)
    path.write_text(path.read_text() + more)
    before = await restore(path)
    clock.now += 100
    for _ in ("restored", "restarted"):
        async with running(path) as server:
            assert server.serials()[3] == before + step


async def restore(path: Path) -> int:
    """Run a server, and replace its saved serials by a copy; return the catalog's serial."""
    async with running(path) as server:
        serial = server.serials()[3]
    saved = path.parent / "state/serials.json"
    shutil.copy(saved.rename(path.parent / "backup.json"), saved)
    return serial


async def test_a_restart_keeps_the_doubt_about_a_restored_catalog(clock, path, monkeypatch):
    monkeypatch.setattr(module, "may_miss_changes", lambda _: True)
    before = await restore(path)
    async with running(path):
        pass
    # Not even a crash may lift the serial above that of a later catalog.
    (path.parent / "state/serials.log").touch()
    write(path, "[customer.test,", "[new.test, customer.test,")
    async with running(path) as server:
        assert server.zone_serials.is_restored
        assert not server.zone_serials.has_own_history
        assert server.serials()[3] == before + 2
        file = SerialFile(path.parent / "state")
        await until(lambda: not file.load().is_complete and file.load().catalog[0] == before + 2)
        assert file.load().is_unconfirmed
        server.zone_serials.end_restore()
        await until(lambda: not file.load().is_unconfirmed)
    async with running(path) as server:
        assert not server.zone_serials.is_restored
        assert server.zone_serials.has_own_history


async def test_a_restore_without_a_catalog_leaves_no_doubt(clock, path):
    path.write_text(path.read_text().replace("  catalog: {name: catalog.example}\n", ""))
    await restore(path)
    for is_restored in (True, False):
        async with running(path) as server:
            assert server.zone_serials.is_restored is is_restored


@pytest.mark.parametrize(
    ("more", "skips"), [("", True), ("peers: {servers: [192.0.2.7]}\n", False)]
)
async def test_a_crash_without_peers_skips_unsaved_catalog_serials(clock, path, more, skips):
    path.write_text(path.read_text() + more)
    for name in ("provisional", "established"):
        async with running(path):
            write(path, "[customer.test,", f"[{name}.test, customer.test,")
            path.write_text(path.read_text() + more)
    async with running(path) as server:
        saved = server.serials()[3]
    # A log beside the file shows that the file was not written at a shutdown.
    (path.parent / "state/serials.log").touch()
    path.write_text(path.read_text().replace("established.test", "unsaved.test"))
    async with running(path) as server:
        assert server.serials()[3] == saved + 1 + 4096 * skips


async def test_beside_a_peer_old_files_get_no_new_serials(clock: Clock, path: Path) -> None:
    path.write_text(path.read_text() + "peers: {servers: [192.0.2.7]}\n")
    written_at = clock.now - 86400
    os.utime(path, (written_at, written_at))
    for _ in ("new", "restored"):
        clock.now += 100
        async with running(path) as server:
            # The first zone has MX hosts, whose addresses are never held back.
            assert server.serials()[:3] == (clock.now, written_at, written_at)
        saved = path.parent / "state/serials.json"
        shutil.copy(saved.rename(path.parent / "backup.json"), saved)


async def test_without_transfers_addresses_do_not_count(clock: Clock, path: Path) -> None:
    write(path, transfers=False)
    serial = int(path.stat().st_mtime)
    async with running(path) as server:
        assert server.serials() == (serial, serial, serial, 0)
        server.healths = server.all_up(but="192.0.2.11")
        server.publisher.note_change()
        assert server.serials() == (serial, serial, serial, 0)


async def test_a_change_while_a_reload_is_prepared_is_not_lost(clock: Clock, path: Path) -> None:
    async with running(path) as server:
        config = load(path).config
        settled = server.zone_serials.settled(config, server.publisher.table.snapshot)
        server.healths = server.all_up(but="192.0.2.11")
        server.publisher.note_change()
        newest = server.serials()
        server.publisher.config = settled
        server.publisher._publish(server.publisher.table)
        assert server.serials() == newest


async def test_a_reload_gets_a_newer_serial_than_a_failover_in_its_second(clock, path) -> None:
    async with running(path) as server:
        clock.now += 10
        write(path, "deep", "deeper")
        settled = server.zone_serials.settled(load(path).config, server.publisher.table.snapshot)
        server.healths = server.all_up(but="192.0.2.11")
        server.publisher.note_change()
        failover, *others = server.serials()
        assert failover == settled.zones[APEX].contents.soa.serial
        server.publisher.config = settled
        server.publisher._publish(server.publisher.table)
        assert server.serials() == (failover + 1, *others)
        served = server.publisher.table.snapshot.zones[APEX]
        assert served.contents.rrsets == settled.zones[APEX].contents.rrsets


async def test_a_refused_reload_forgets_no_secondary_that_is_ahead(
    clock: Clock, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running(path) as server:
        ahead = int(clock.now) + 100_000
        assert server.zone_serials.note_held(APEX, ahead)

        def refuse(*_: object) -> None:
            raise KeyFileError("a key cannot be read")

        inputs = replace(server.publisher._inputs, sign=refuse)
        with monkeypatch.context() as patch:
            patch.setattr(server.publisher, "_inputs", inputs)
            with pytest.raises(KeyFileError):
                await server.reload()
        await server.reload()
        serial = server.serials()[0]
        assert is_newer(serial, ahead)
        await server.reload()
        assert server.serials()[0] == serial


async def test_a_list_that_arrives_before_the_keys_raises_no_serial(
    clock: Clock, path: Path
) -> None:
    """Otherwise a returning server would put its old signed records above the later ones."""

    async def serials_after_start(*, is_early: bool) -> tuple[int, int, int, int]:
        async with AsyncExitStack() as stack:
            server = Running(path)
            await server.zone_serials.start(stack)
            if is_early:
                await server.publisher.revise(replace)
            keys = signed(server.publisher.table.snapshot).signed
            server.publisher.set_inputs(signed=lambda snapshot: replace(snapshot, signed=keys))
            server.publisher.begin()
            await server.publisher.revise(replace)
            return server.serials()

    before = await serials_after_start(is_early=False)
    clock.now += 1000
    assert await serials_after_start(is_early=True) == before


async def test_a_crash_during_the_start_keeps_the_saved_catalog_serial(clock, path, monkeypatch):
    """A domain that is gone since the last save must not cause one before the first table."""
    file, compared = SerialFile(path.parent / "state"), asyncio.Event()
    compare = ZoneSerials._compare_members

    async def compare_and_tell(self: ZoneSerials) -> None:
        await compare(self)
        compared.set()

    monkeypatch.setattr(ZoneSerials, "_compare_members", compare_and_tell)
    async with running(path):
        await compared.wait()
    before = file.load()
    assert before.catalog is not None
    assert ROOT not in before.gone

    write(path, "[customer.test,", "[other.test,")
    compared.clear()
    async with AsyncExitStack() as stack:
        server = Running(path)
        await server.zone_serials.start(stack)
        await compared.wait()
        assert not server.zone_serials._saver._is_dirty
        assert file.load().catalog == before.catalog
        # The save is only postponed.
        server.publisher.begin()
        await until(lambda: ROOT in file.load().gone)
        assert file.load().catalog[0] == server.serials()[3]
