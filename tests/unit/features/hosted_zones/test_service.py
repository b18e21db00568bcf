"""Tests that zone files that are slow to parse are cached for the next start."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import dns.message
import pytest
from support.machines.ports import free_port
from support.stages.service import Stage
from support.waiting import until
from support.worlds.tables import CONFIGURATION, configure

from rrdns.config.files.loader import LoadResult, load
from rrdns.features.hosted_zones import files as zonefiles
from rrdns.features.hosted_zones import service as zonecache
from rrdns.features.hosted_zones.model import HostedZoneFile
from rrdns.features.hosted_zones.service import kept_zones
from rrdns.features.hosted_zones.store import ZoneCacheFile
from rrdns.features.table import FEATURES
from rrdns.model.names import Name, from_text
from rrdns.model.shards import differing
from rrdns.model.zone_map import packed_zones
from rrdns.service.cold_start import load_or_recall

# The unquoted TXT record forces the slow Python reader, so the zone is cached.
ZONE = (
    "@ 60 IN SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\nodd 60 IN TXT unquoted\n"
)
NAMES = ("shop", "bank", "plain")


@pytest.fixture
def zones(stage: Stage) -> Path:
    """Return a directory of zone files, for a configuration with a state directory."""
    directory = stage.path.parent / "zones"
    directory.mkdir()
    (stage.path.parent / "state").mkdir()
    stage.write("127.0.4.1", check="none")
    text = stage.path.read_text().partition("\ndomains:")[0]
    text = text.replace("state_directory: null", "state_directory: state")
    stage.path.write_text(f'{text}\ndomains:\n  - {{zone_files: "zones/*.zone"}}\n')
    # Three zones: one with a warning, one with an included file, and one with neither.
    _write(directory / "shop.test.zone", f"{ZONE}www 60 A 192.0.2.1\n")
    _write(directory / "bank.test.zone", f"{ZONE}$INCLUDE more\n")
    _write(directory / "more", "@ 60 NS ns.panel.test.\n")
    _write(directory / "plain.test.zone", f"{ZONE}@ 60 NS ns.panel.test.\n")
    return directory


def _write(path: Path, text: str) -> None:
    """Write a file with a fixed date, as from a reproducible build."""
    path.write_text(text)
    os.utime(path, (1e9, 1e9))


@pytest.fixture
def read(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a list that records which zone files are parsed."""
    names: list[str] = []
    real = zonefiles.read_hosted_file

    def note(shown: str, read: Callable[[Path], bytes]) -> HostedZoneFile:
        names.append(Path(shown).name.partition(".")[0])
        return real(shown, read)

    monkeypatch.setattr(zonefiles, "read_hosted_file", note)
    return names


def _octets(loaded: LoadResult) -> dict[Name, bytes]:
    return dict(packed_zones(loaded.config.zones))


def _is_kept(stage: Stage, text: bytes, count: int = 3) -> bool:
    """Return whether exactly `count` zones are cached, and one of them contains `text`."""
    _, found = ZoneCacheFile(stage.path.parent / "state").load()
    return len(found) == count and any(text in each.octets for each in found)


async def test_a_restart_reads_only_the_files_that_changed(
    stage: Stage, zones: Path, read: list[str]
) -> None:
    async with stage.running():
        await until(lambda: _is_kept(stage, b"panel"), "the zones to be kept")
    read.clear()
    again = load_or_recall(str(stage.path))
    assert read == []
    first = load(stage.path)
    assert _octets(again) == _octets(first)
    assert (again.problems, again.files) == (first.problems, first.files)
    assert again.config.sha256 == first.config.sha256
    read.clear()
    _write(zones / "more", "@ 60 NS ns3.panel.test.\n")
    changed = load_or_recall(str(stage.path))
    assert read == ["bank"]
    assert b"ns3" in _octets(changed)[from_text("bank.test.")]


async def test_a_restart_compares_the_content_of_cached_files(
    stage: Stage, zones: Path, read: list[str]
) -> None:
    async with stage.running():
        await until(lambda: _is_kept(stage, b"panel"), "the zones to be kept")
    read.clear()
    _write(zones / "shop.test.zone", f"{ZONE}www 60 A 192.0.2.2\n")
    load_or_recall(str(stage.path))
    assert read == ["shop"]
    # A restore gives every file another inode and ctime.
    shutil.copytree(zones.rename(zones.with_name("backup")), zones)
    cache = load_or_recall(str(stage.path)).cache
    assert read == ["shop", "shop"]
    assert [Path(file).name for file in differing(cache.kept, cache.files)] == ["shop.test.zone"]


async def test_a_reload_caches_the_files_that_it_read(
    stage: Stage, zones: Path, read: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async with stage.running():
        await until(lambda: _is_kept(stage, b"panel"), "the zones to be kept")
    # The next start loads the zones from the cache.
    monkeypatch.setattr(stage, "loaded", lambda: load_or_recall(str(stage.path)))
    stage.path.write_text(stage.path.read_text().replace("5399", str(free_port())))
    async with stage.running() as service:
        _write(zones / "plain.test.zone", f"{ZONE}@ 60 NS other.panel.test.\n")
        (zones / "shop.test.zone").unlink()
        _write(zones / "new.test.zone", ZONE)
        read.clear()
        assert not (await service.reload()).errors
        assert sorted(read) == ["new", "plain"]
        await until(lambda: _is_kept(stage, b"other"), "the changed zones to be kept")


async def test_another_profile_or_version_rebuilds_all_zones(
    stage: Stage, zones: Path, read: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async with stage.running():
        await until(lambda: _is_kept(stage, b"panel"), "the zones to be kept")
    text = stage.path.read_text()
    read.clear()
    stage.path.write_text(text.replace("10 mx1", "20 mx1"))
    load_or_recall(str(stage.path))
    assert sorted(read) == sorted(NAMES)
    read.clear()
    stage.path.write_text(text)
    monkeypatch.setattr(zonecache, "__version__", "99")
    load_or_recall(str(stage.path))
    assert sorted(read) == sorted(NAMES)
    assert zones.exists()


@pytest.mark.parametrize("about", ["", "[]", "{}", '{"terms": {}}'])
def test_a_cache_that_says_nothing_of_itself_is_not_used(tmp_path: Path, about: str) -> None:
    ZoneCacheFile(tmp_path).save(about, [], None)
    assert not kept_zones(tmp_path).files


async def test_a_full_disk_is_reported_and_all_is_kept_later(
    stage: Stage, zones: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("rrdns.store.saver._RETRY_LARGE_SECONDS", 0.1)
    real = ZoneCacheFile.save

    def save(*_: object) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(ZoneCacheFile, "save", save)
    async with stage.running() as service:
        await until(lambda: "event=save_failed" in caplog.text, "the failure to be told")
        monkeypatch.setattr(ZoneCacheFile, "save", real)
        await until(lambda: _is_kept(stage, b"panel"), "the zones to be kept after all")
        _write(zones / "plain.test.zone", f"{ZONE}@ 60 NS other.panel.test.\n")
        assert not (await service.reload()).errors
        await until(lambda: _is_kept(stage, b"other"), "all zones to be kept")


async def test_a_listed_domain_that_hides_a_delegation_is_reported_and_served(
    stage: Stage, zones: Path, caplog: pytest.LogCaptureFixture
) -> None:
    _write(zones / "shop.test.zone", f"{ZONE}branch 60 NS ns.elsewhere.test.\n")
    stage.path.write_text(f"{stage.path.read_text()}  - {{names: [branch.shop.test]}}\n")
    async with stage.running() as service:

        def is_reported() -> bool:
            statuses = (each.status() for each in service.features.components)
            texts = [concern.text for status in statuses for concern in status.concerns]
            return any("branch.shop.test (in shop.test)" in text for text in texts)

        assert is_reported()
        assert dns.message.from_wire(await stage.ask("branch.shop.test.", "MX")).answer
        await service.reload()
        assert caplog.text.count("hides its hosted zone's delegation") == 1
        _write(zones / "shop.test.zone", ZONE)
        await service.reload()
        assert not is_reported()


def test_the_feature_runs_before_a_primary_has_sent_a_zone() -> None:
    (feature,) = (each for each in FEATURES if each.package == "hosted_zones")
    item = "  - {primaries: [{address: 192.0.2.53}], names: [shop.test]}\n"
    assert not feature.is_used(configure())
    assert feature.is_used(configure(CONFIGURATION + item))
