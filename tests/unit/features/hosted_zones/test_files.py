"""Tests reading and reloading zone files, and naming their zones."""

import os
from collections.abc import Callable
from pathlib import Path
from unittest.mock import call, patch

import pytest
from support.machines.files import rewrite
from support.stages.executors import require_native
from support.worlds.configurations import OF_FILES

from rrdns.config.files import reading
from rrdns.config.files.loader import LoadResult, load
from rrdns.config.files.reading import Reader, stamp
from rrdns.features.hosted_zones import files as zonefiles
from rrdns.features.hosted_zones.files import read_changed, read_hosted_file
from rrdns.features.hosted_zones.model import HostedZoneFile, LoadCache
from rrdns.model.names import from_text
from rrdns.model.zone_map import packed_zones

_SOA = "@ 60 IN SOA ns.panel.test. hostmaster.panel.test. 1 7200 900 1209600 300\n"


@pytest.mark.parametrize("name", ["shop.test.zone", "shop.test.db", "shop.test"])
def test_the_file_names_the_zone_where_the_text_does_not(name: str) -> None:
    zone_file = read_hosted_file(f"/zones/{name}", lambda _: _SOA.encode())
    assert zone_file.apex == zone_file.named == from_text("shop.test.")
    assert not zone_file.problems


def test_a_file_that_cannot_be_read_still_has_its_name() -> None:
    def read(_: Path) -> bytes:
        raise ValueError("Permission denied")

    zone_file = read_hosted_file("/zones/shop.test.zone", read)
    assert (zone_file.apex, zone_file.named) == (None, from_text("shop.test."))
    assert [str(each) for each in zone_file.problems] == [
        "/zones/shop.test.zone:1:1: cannot read the zone file: Permission denied"
    ]


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """Return a configuration with two hosted zones, of which one includes a file."""
    (tmp_path / "rrdns.yaml").write_text(OF_FILES)
    (tmp_path / "shop.test.zone").write_text(f"{_SOA}@ 60 NS ns.panel.test.\n$INCLUDE more\n")
    (tmp_path / "more").write_text("www 60 A 192.0.2.1\n")
    (tmp_path / "other.test.zone").write_text(_SOA)
    return tmp_path / "rrdns.yaml"


@pytest.fixture
def read(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a list of the zone files that were read."""
    names: list[str] = []

    def note(shown: str, read: Callable[[Path], bytes]) -> HostedZoneFile:
        names.append(Path(shown).name)
        return read_hosted_file(shown, read)

    monkeypatch.setattr(zonefiles, "read_hosted_file", note)
    return names


def _octets(loaded: LoadResult, name: str) -> bytes:
    return packed_zones(loaded.config.zones)[from_text(name)]


def test_a_reload_reads_only_the_files_that_changed(path: Path, read: list[str]) -> None:
    first = load(path)
    assert read == ["other.test.zone", "shop.test.zone"]
    again = load(path, cache=first.cache)
    assert len(read) == 2
    assert _octets(again, "shop.test.") is _octets(first, "shop.test.")
    assert (again.config.sha256, again.files) == (first.config.sha256, first.files)
    # The warning about missing NS records at the apex is repeated, although the file is not reread.
    assert again.problems == first.problems != ()
    (path.parent / "more").write_text("www 60 A 192.0.2.200\n")
    changed = load(path, cache=again.cache)
    assert read[2:] == ["shop.test.zone"]
    assert changed.config.sha256 != first.config.sha256
    assert _octets(changed, "shop.test.") != _octets(first, "shop.test.")
    assert _octets(changed, "other.test.") is _octets(first, "other.test.")


@pytest.mark.parametrize(
    ("file", "old", "new"), [("more", ".1", ".2"), ("shop.test.zone", "ns", "nz")]
)
def test_a_reload_goes_by_content_not_by_size_and_date(
    path: Path, read: list[str], file: str, old: str, new: str
) -> None:
    first, changed = load(path), path.with_name(file)
    rewrite(changed, changed.read_text())
    again = load(path, cache=first.cache)
    assert len(read) == 2
    assert again.files[str(changed)] == stamp(changed)
    rewrite(changed, changed.read_text().replace(old, new))
    assert _octets(load(path, cache=again.cache), "shop.test.") != _octets(first, "shop.test.")


def test_a_touched_file_that_many_zones_include_is_read_once(path: Path) -> None:
    more = path.with_name("more")
    path.with_name("other.test.zone").write_text(f"{_SOA}$INCLUDE more\n")
    first = load(path)
    rewrite(more, more.read_text())
    with patch.object(reading, "_read_small", wraps=reading._read_small) as read_small:
        load(path, cache=first.cache)
    assert read_small.call_args_list.count(call(str(more))) == 1


def test_a_line_that_moves_between_included_files_is_a_change(path: Path) -> None:
    one, two, line = path.with_name("one"), path.with_name("two"), "www 60 A 192.0.2.1\n"
    path.with_name("shop.test.zone").write_text(f"{_SOA}$INCLUDE one a\n$INCLUDE two b\n")
    one.write_text(f"\n{line}")
    two.write_text("\n")
    first = load(path)
    one.write_text("\n")
    two.write_text(f"{line}\n")
    assert _octets(load(path, cache=first.cache), "shop.test.") != _octets(first, "shop.test.")


def test_another_profile_rebuilds_all_zones(path: Path, read: list[str]) -> None:
    first = load(path)
    path.write_text(OF_FILES.replace("10 mx1", "20 mx1"))
    assert _octets(load(path, cache=first.cache), "shop.test.") != _octets(first, "shop.test.")
    assert len(read) == 4


def test_a_profile_that_is_signed_now_signs_its_hosted_zones(path: Path, read: list[str]) -> None:
    first = load(path)
    path.write_text(
        OF_FILES.replace("    mx:", "    dnssec: true\n    mx:")
        + "server: {state_directory: state}\n"
    )
    signed = load(path, cache=first.cache).config
    assert {from_text("shop.test."), from_text("other.test.")} <= signed.signed
    assert not packed_zones(signed.zones)
    assert len(read) == 4


@pytest.mark.parametrize(
    ("failure", "why"),
    [
        (TimeoutError(), "read error"),
        (PermissionError(13, "Permission denied"), "Permission denied"),
    ],
)
def test_zones_stay_while_their_directory_is_unreadable(
    path: Path, monkeypatch: pytest.MonkeyPatch, failure: OSError, why: str
) -> None:
    def fail(_: str) -> list[str]:
        raise failure

    first = load(path)
    monkeypatch.setattr(reading, "find", fail)
    again = load(path, tolerant=True, cache=first.cache)
    assert packed_zones(again.config.zones).keys() == packed_zones(first.config.zones).keys()
    # The recorded state matches what the file watcher sees, so it notices when the files return.
    pattern = str(path.parent / "*.zone")
    assert again.files[pattern] == stamp(pattern) != first.files[pattern]
    new = load(path, tolerant=True)
    assert not packed_zones(new.config.zones)
    messages = [str(each) for each in new.problems if "zone_files" in str(each)]
    assert len(messages) == 1
    assert messages[0].endswith(f"zone_files: {path.parent} cannot be read: {why}")


@pytest.mark.parametrize("pattern", ["shop/*.zone", "*/shop.test.zone", "shop/shop.test.zone"])
def test_a_zone_in_an_unreachable_directory_is_broken_and_not_gone(tmp_path, pattern) -> None:
    path, directory = tmp_path / "rrdns.yaml", tmp_path / "shop"
    path.write_text(OF_FILES.replace("*.zone", pattern))
    directory.mkdir()
    (directory / "shop.test.zone").write_text(_SOA)
    loaded = load(path)
    directory.rename(tmp_path / ".away")
    # Unlike a closed directory, a loop stops root too.
    directory.symlink_to("shop")
    for _reload in range(2):
        loaded = load(path, tolerant=True, cache=loaded.cache)
        assert str(directory / "shop.test.zone") in loaded.broken_zones
    directory.unlink()
    loaded = load(path, tolerant=True, cache=loaded.cache)
    assert not loaded.broken_zones
    assert from_text("shop.test.") not in loaded.config.zones


def test_an_unreachable_directory_without_a_zone_is_no_error(tmp_path: Path) -> None:
    (tmp_path / "rrdns.yaml").write_text(OF_FILES.replace("*.zone", "*/*.zone"))
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/shop.test.zone").write_text(_SOA)
    (tmp_path / "lost+found").symlink_to("lost+found")
    assert from_text("shop.test.") in load(tmp_path / "rrdns.yaml").config.zones


@pytest.fixture
def nested(tmp_path: Path) -> Path:
    """Return a zone's file in a subdirectory, which the pattern of rrdns.yaml matches."""
    (tmp_path / "rrdns.yaml").write_text(OF_FILES.replace("*.zone", "*/*.zone"))
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/shop.test.zone").write_text(_SOA)
    return tmp_path / "shop/shop.test.zone"


def test_a_subdirectory_that_can_be_entered_but_not_listed_is_an_error(tmp_path, nested) -> None:
    def scandir(directory, real=os.scandir):
        if directory == str(nested.parent):
            raise PermissionError
        return real(directory)

    first = load(tmp_path / "rrdns.yaml")
    with patch("os.scandir", scandir):
        again = load(tmp_path / "rrdns.yaml", tolerant=True, cache=first.cache)
    assert from_text("shop.test.") in again.config.zones
    assert f"a directory above {nested} cannot be listed" in [p.message for p in again.problems]


@pytest.mark.usefixtures("nested")
def test_the_served_zones_are_listed_once_for_all_patterns(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(f'{path.read_text()}  - zone_files: "*/*.db"\n')
    with patch("rrdns.features.hosted_zones.files.origins", return_value=()) as origins:
        assert len(load(path).zone_files) == 2
    origins.assert_called_once()


def test_a_file_that_a_directory_has_replaced_is_gone(tmp_path: Path, nested: Path) -> None:
    first = load(tmp_path / "rrdns.yaml")
    nested.unlink()
    nested.mkdir()
    assert (
        from_text("shop.test.") not in load(tmp_path / "rrdns.yaml", cache=first.cache).config.zones
    )


def test_a_start_takes_no_hidden_include_for_a_match(tmp_path: Path) -> None:
    (tmp_path / "rrdns.yaml").write_text(OF_FILES.replace("*.zone", "*/*"))
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/shop.test.zone").write_text(f"{_SOA}$INCLUDE .common\n")
    (tmp_path / "shop/.common").write_text("www 60 A 192.0.2.1\n")
    first = load(tmp_path / "rrdns.yaml")
    cache = LoadCache(accepted_paths=lambda: [str(tmp_path / "shop/.common")])
    assert load(tmp_path / "rrdns.yaml", cache=cache).problems == first.problems


def test_a_directory_is_no_pattern(path: Path) -> None:
    path.write_text(OF_FILES.replace('"*.zone"', '"."'))
    messages = [str(each) for each in load(path, tolerant=True).problems]
    (problem,) = (each for each in messages if "zone_files" in each)
    assert problem.endswith(f"{path.parent} is a directory: name its files, as in {path.parent}/*")


def test_a_broken_file_is_read_each_time(path: Path, read: list[str]) -> None:
    (path.parent / "more").write_text("www 60 A x\n")
    first = load(path, tolerant=True)
    again = load(path, tolerant=True, cache=first.cache)
    assert read[2:] == ["shop.test.zone"]
    assert again.broken_zones == first.broken_zones != {}


def test_changed_files_are_read_alone(path: Path) -> None:
    require_native()
    plain, more = path.parent / "plain.test.zone", "@ 60 NS ns.panel.test.\n"
    plain.write_text(_SOA + more)
    first = load(path)
    plain.write_text(f"{_SOA}{more}www 60 A 192.0.2.7\n")
    changes = read_changed([str(plain)], first.cache, Reader())
    again = load(path)
    assert changes is not None
    assert changes.zones == {from_text("plain.test."): _octets(again, "plain.test.")}
    assert changes.stamps.items() <= again.files.items()
    assert changes.sha256 == again.config.sha256 != first.config.sha256
    # A changed zone name, a syntax error and a deleted file each require a full reload.
    for text in (_SOA.replace("@", "other.test."), "www 60 A x\n", None):
        plain.unlink() if text is None else plain.write_text(text + more)
        assert read_changed([str(plain)], first.cache, Reader()) is None
    # A full reload is also needed for a file with includes, a file with a warning, and non-zone
    # files.
    for name in ("shop.test.zone", "other.test.zone", "more", "rrdns.yaml"):
        assert read_changed([str(path.parent / name)], first.cache, Reader()) is None


def test_the_stamps_of_a_load_hold_from_any_directory(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(path.parent)
    files = load(path.name).files
    monkeypatch.chdir("/")
    assert {name: stamp(name) for name in files} == files


def test_of_two_files_for_a_zone_the_active_one_stays(path: Path) -> None:
    path.write_text(OF_FILES.replace("*.zone", "zones/*"))
    zones = path.parent / "zones"
    zones.mkdir()
    text = f"$ORIGIN shop.test.\n{_SOA}@ 60 NS ns.panel.test.\n"
    for name in ("copy-of-shop.test.db", "shop.test.db", "named.conf.local"):
        (zones / name).write_text(text)
    first = load(path, tolerant=True)
    assert first.cache.earlier.apexes == {str(zones / "shop.test.db"): from_text("shop.test")}
    messages = [each.message.partition(" in /")[0] for each in (*first.problems, *first.advice)]
    assert "the zone shop.test is already defined" in messages
    assert any(
        each.startswith("these files are not customer zones, so they are left out:")
        for each in messages
    )
    # A new duplicate does not displace the active file, even if its name sorts first.
    (zones / "a").write_text(text)
    again = load(path, tolerant=True, cache=first.cache)
    assert again.cache.earlier.apexes == first.cache.earlier.apexes


def test_data_missing_from_a_file_is_reported() -> None:
    text = f"{_SOA}@ 60 ALIAS www.panel.test.\n".encode()
    zone_file = read_hosted_file("zones/shop.test.v2", lambda _: text)
    assert zone_file.bare == (from_text("shop.test.v2"),)
    assert [str(each)[:58] for each in zone_file.problems] == [
        "zones/shop.test.v2:1:1: warning: the file does not name it",
        "zones/shop.test.v2:2:1: warning: ALIAS at shop.test.v2. is",
    ]
