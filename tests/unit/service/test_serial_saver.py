"""Tests that appending changed serials gives the same result as rewriting the whole file."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.worlds.hosted_zones import HOSTED, PLAIN

from rrdns.features.secondaries.model import Transfers
from rrdns.model.domains import DomainMap
from rrdns.model.names import Name, from_text
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import Profile, Zone
from rrdns.service.serial_saver import SerialSaves
from rrdns.store.serials import SerialFile
from rrdns.table.serials.numbering import with_serial
from rrdns.table.serials.profile_members import members

APEXES = [from_text(f"shop{number}.test") for number in range(4)]


def _snapshot(serials: dict[Name, int], *, is_followed: bool = True) -> Snapshot:
    zones = {
        apex: Zone(apex, with_serial(PLAIN, serial), HOSTED) for apex, serial in serials.items()
    }
    profiles = {"default": Profile("default", PLAIN)}
    packed = ZoneMap({}).changed(zones)
    return Snapshot(packed, profiles, {}, {}, transfers=Transfers() if is_followed else None)


def test_changes_add_up_to_the_whole(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = SerialFile(tmp_path)
    saves = SerialSaves(file)
    whole = []
    monkeypatch.setattr(
        file, "save", lambda found: whole.append(found) or SerialFile.save(file, found)
    )
    first = _snapshot(dict.fromkeys(APEXES, 5))
    gone = {from_text("gone.test"): 3}
    steps = [
        (first, gone, False, False),
        (_snapshot({APEXES[0]: 6, APEXES[1]: 5, from_text("new.test"): 1}), gone, False, False),
        (_snapshot({APEXES[0]: 6}), {from_text("other.test"): 4}, False, False),
        (_snapshot({APEXES[0]: 7}, is_followed=False), {}, False, False),
        (_snapshot({APEXES[0]: 7}, is_followed=False), {}, True, False),
    ]
    for number, served in enumerate(steps):
        saves.save(served)
        anew = SerialFile(tmp_path / str(number))
        anew.path.parent.mkdir()
        SerialSaves(anew).save(served)
        assert file.load() == anew.load()
    # Only three saves rewrote the whole file: the first, one without secondaries, and the last.
    assert len(whole) == 3


def test_the_members_of_profiles_are_written_with_them(tmp_path: Path) -> None:
    first, profile = _snapshot({}), Profile("default", PLAIN)
    saves = SerialSaves(SerialFile(tmp_path), {"default": 5})
    saves.save((first, {}, False, False))
    assert SerialFile(tmp_path).load().members == {"default": 5}
    one = DomainMap.of({APEXES[0]: profile})
    saves.members = one, members(one)
    two = one.changed({APEXES[1]: profile})
    for domains in (one, two):
        saves.save((replace(first, domains=domains), {}, False, False))
        assert SerialFile(tmp_path).load().members == members(domains)


def test_a_failed_write_is_followed_by_a_full_rewrite(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = SerialFile(tmp_path)
    saves = SerialSaves(file)
    served = _snapshot(dict.fromkeys(APEXES, 5)), {}, False, False
    saves.save(served)

    def fail(_: int) -> None:
        raise OSError(28, "No space left on device")

    later = replace(served[0], zones=_snapshot(dict.fromkeys(APEXES, 6)).zones), {}, False, False
    with monkeypatch.context() as patched:
        patched.setattr("rrdns.store.serials.os.fsync", fail)
        with pytest.raises(OSError, match="No space"):
            saves.save(later)
    saves.save(later)
    assert {entry.serial for entry in file.load().zones.values()} == {6}
