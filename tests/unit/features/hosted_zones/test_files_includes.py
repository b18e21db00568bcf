"""Tests which files a zone file may read with `$INCLUDE`."""

from pathlib import Path

import pytest
from support.worlds.configurations import OF_FILES

from rrdns.config.files.loader import load
from rrdns.features.hosted_zones.files import read_zone_file
from rrdns.model.errors import UnreadableError
from rrdns.model.names import from_text, to_text

APEX = from_text("test.")
START = "@ 60 IN SOA ns hostmaster 1 2 3 4 5\n@ 60 IN NS ns\n"


def test_a_file_is_read_with_its_includes(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    (tmp_path / "more" / "hosts").write_text("www 60 IN A 192.0.2.1\n$INCLUDE others\n")
    (tmp_path / "more" / "others").write_text("mx 60 IN A 192.0.2.2\n")
    (tmp_path / "zone").write_text(f"{START}$INCLUDE more/hosts\n")
    zone_file = read_zone_file(tmp_path / "zone", APEX)
    assert zone_file.problems == []
    rdatas = {entry.owner: entry.rrset.rdatas for entry in zone_file.rrsets}
    assert rdatas[from_text("www.test.")] == (b"\xc0\0\2\1",)
    assert rdatas[from_text("mx.test.")] == (b"\xc0\0\2\2",)


def test_only_files_below_its_directory_are_included(tmp_path: Path) -> None:
    (tmp_path / "secret").write_text("www 60 IN A 192.0.2.1\n")
    (tmp_path / "zones").mkdir()
    (tmp_path / "zones" / "link").symlink_to(tmp_path / "secret")
    for name in ("../secret", str(tmp_path / "secret"), "link"):
        (tmp_path / "zones" / "zone").write_text(f"{START}$INCLUDE {name}\n")
        zone_file = read_zone_file(tmp_path / "zones" / "zone", APEX)
        (problem,) = zone_file.problems
        assert "only files there are included" in problem.message
        assert from_text("www.test.") not in {entry.owner for entry in zone_file.rrsets}


def test_unreadable_includes_are_named(tmp_path: Path) -> None:
    with pytest.raises(UnreadableError, match=r"cannot read the zone file .*: No such file"):
        read_zone_file(tmp_path / "none", APEX)
    with pytest.raises(UnreadableError, match="it is not a regular file"):
        read_zone_file(tmp_path, APEX)


def test_a_copied_file_includes_by_the_paths_of_its_server(tmp_path: Path) -> None:
    (tmp_path / "common").mkdir()
    (tmp_path / "common" / "hosts").write_text("www 60 IN A 192.0.2.1\n")
    for name in ("/var/named/common/hosts", "common/hosts", "zones/common/hosts"):
        (tmp_path / "zone").write_text(f"{START}$INCLUDE {name}\n")
        zone_file = read_zone_file(tmp_path / "zone", APEX)
        assert zone_file.problems == []
        assert from_text("www.test.") in {entry.owner for entry in zone_file.rrsets}


def test_a_file_that_others_include_is_no_zone(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(OF_FILES.replace("*.zone", "zones/*"))
    (tmp_path / "zones").mkdir()
    # Two include fragments: read alone, one would be an error and the other a separate zone.
    (tmp_path / "zones" / "hosts.inc").write_text("www 60 IN A 192.0.2.1\n")
    (tmp_path / "zones" / "head.inc").write_text(START)
    (tmp_path / "zones" / "shop.test").write_text("$INCLUDE head.inc\n$INCLUDE hosts.inc\n")
    before = load(path)
    for loaded in (before, load(path, cache=before.cache)):
        assert [to_text(apex) for apex, _ in loaded.config.hosted_zones()] == ["shop.test."]
        assert "head.inc" in "".join(map(str, loaded.problems))
        assert loaded.broken_zones == {}
