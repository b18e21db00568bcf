"""Tests that changed profile records are served before the many zone files are checked."""

from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import pytest
from support.machines.programs import require_extension
from support.stages.service import Stage
from support.worlds.configurations import OF_FILES
from support.zones.shapes import MAKERS

from rrdns.config.files.loader import LoadResult, load
from rrdns.features.whole_zones import packed_overlay as recover
from rrdns.features.whole_zones.profile_reload import load_without_files
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX
from rrdns.model.zone_map import packed_zones
from rrdns.service import reloads

HEAD = "@ 60 SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n@ 60 NS ns.panel.test.\n"


def test_it_matches_a_full_reload(tmp_path: Path) -> None:
    require_extension("rrdns.features.whole_zones._fast_reader")
    path = tmp_path / "rrdns.yaml"
    path.write_text(OF_FILES)
    for name, more in (("own", "@ 60 MX 5 mail\n"), ("same", "@ 9 MX 20 mx1.example.com.\n")):
        (tmp_path / f"{name}.test.zone").write_text(HEAD + more)
    before = load(path)
    assert load_without_files(before.config, lambda *_: None, before.known) is None
    path.write_text(OF_FILES.replace("mx: 10", "mx: 20"))
    found, whole = load_without_files(before.config, lambda *_: None, before.known), load(path)
    assert found is not None
    assert dict(packed_zones(found.config.zones)) == dict(packed_zones(whole.config.zones))
    assert found.config.sha256 == whole.config.sha256
    assert found.known.files == whole.known.files


# Different overlay settings of a profile, which the test applies in sequence.
OTHERS = (
    "overlay: [mx-below, mx]",
    "overlay: nameservers",
    "records: {www: [{type: A, value: 192.0.2.80}], a.new: [{type: TXT, value: here}]}",
    "records: {mail: [{type: TXT, value: here}], new: [{type: AAAA, value: '::1'}]}",
    "overlay: [nameservers, records]\n    records: {'*': [{type: TXT, value: here}]}",
    "overlay: []",
    "ttl: 60",
)


def test_zones_of_all_kinds_match_a_restart(tmp_path: Path) -> None:
    require_extension("rrdns.features.whole_zones._fast_reader")
    for make, seed in product(MAKERS, range(2)):
        name = f"{make.replace('_', '-')}{seed}.test"
        (tmp_path / f"{name}.zone").write_text(MAKERS[make](name, Random(seed)))
    path = tmp_path / "rrdns.yaml"
    path.write_text(OF_FILES)
    before = load(path)
    for other in OTHERS:
        path.write_text(OF_FILES.replace("    mx:", f"    {other}\n    mx:"))
        found = load_without_files(before.config, lambda *_: None, before.known)
        assert found is not None
        now, wanted = (packed_zones(each.config.zones) for each in (found, load(path)))
        # Compare only the patched zones. The rest have conflicting records or warnings, and need a
        # rebuild.
        done = found.known.earlier.apexes.values()
        assert {apex: now[apex] for apex in done} == {apex: wanted[apex] for apex in done}
        assert len(done) > len(wanted) // 2
        before = load(path, known=found.known)
        assert dict(packed_zones(before.config.zones)) == dict(wanted)


async def test_answers_do_not_wait_for_the_files(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    require_extension("rrdns.features.whole_zones._fast_reader")
    (stage.path.parent / "shop.test.zone").write_text(HEAD)
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(stage.path.read_text() + '  - {zone_files: "*.zone"}\n')
    monkeypatch.setattr(reloads, "MANY_FILES", 1)
    async with stage.running() as service:
        first = packed_zones(service.publisher.config.zones)
        seen = []

        def look(*arguments: Any, **options: Any) -> LoadResult:
            seen.append(packed_zones(service.publisher.config.zones))
            return load(*arguments, **options)

        monkeypatch.setattr(reloads, "load", look)
        text = stage.path.read_text()
        assert "10 mx1" in text
        stage.path.write_text(text.replace("10 mx1", "11 mx1"))
        assert not (await service.reload()).refused
        (then,) = seen
        assert dict(then) != dict(first)
        assert dict(then) == dict(packed_zones(service.publisher.config.zones))


async def test_without_the_extension_the_full_reload_applies_the_new_records(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(recover, "recovered", recover.recovered_by_python)
    monkeypatch.setattr(reloads, "MANY_FILES", 1)
    (stage.path.parent / "shop.test.zone").write_text(HEAD)
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(stage.path.read_text() + '  - {zone_files: "*.zone"}\n')
    async with stage.running() as service:
        stage.path.write_text(stage.path.read_text().replace("10 mx1", "11 mx1"))
        assert not (await service.reload()).refused
        zone = service.publisher.config.zones[from_text("shop.test")]
    assert int.from_bytes(zone.contents.rrsets[b""][MX].rdatas[0][:2], "big") == 11
