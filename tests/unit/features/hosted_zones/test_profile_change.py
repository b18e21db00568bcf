"""Tests that a reload applies changed profile records to hosted zones."""

from itertools import product
from pathlib import Path
from random import Random

from support.stages.service import Stage
from support.worlds.configurations import OF_FILES
from support.zones.shapes import MAKERS

from rrdns.config.files.loader import load
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX
from rrdns.model.zone_map import packed_zones

HEAD = "@ 60 SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n@ 60 NS ns.panel.test.\n"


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
    for make, seed in product(MAKERS, range(2)):
        name = f"{make.replace('_', '-')}{seed}.test"
        (tmp_path / f"{name}.zone").write_text(MAKERS[make](name, Random(seed)))
    path = tmp_path / "rrdns.yaml"
    path.write_text(OF_FILES)
    before = load(path)
    for other in OTHERS:
        path.write_text(OF_FILES.replace("    mx:", f"    {other}\n    mx:"))
        wanted = packed_zones(load(path).config.zones)
        before = load(path, cache=before.cache)
        assert dict(packed_zones(before.config.zones)) == dict(wanted)


async def test_a_running_server_applies_the_new_records(stage: Stage) -> None:
    (stage.path.parent / "shop.test.zone").write_text(HEAD)
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(stage.path.read_text() + '  - {zone_files: "*.zone"}\n')
    async with stage.running() as service:
        stage.path.write_text(stage.path.read_text().replace("10 mx1", "11 mx1"))
        assert not (await service.reload()).refused
        zone = service.publisher.config.zones[from_text("shop.test")]
    assert int.from_bytes(zone.contents.rrsets[b""][MX].rdatas[0][:2], "big") == 11
