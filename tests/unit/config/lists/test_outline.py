"""Tests when a start has to load the last accepted configuration to look for losses."""

import pytest
from support.worlds.served import OWN_ZONE, PROFILE, loaded, names, write_zones

from rrdns.config.lists.outline import Outline

ITEMS = ({"names": names(30)}, {"url": {"url": "https://panel.test/v1"}})


def _may_have_lost(before, after):
    outline = Outline.of(before.from_files, before.texts)
    return outline.may_have_lost(after.from_files, after.texts)


@pytest.mark.parametrize(
    ("items", "sections", "expected"),
    [
        (ITEMS, {"limits": {"slip": 1}}, False),
        (ITEMS, {"profiles": {"default": PROFILE, "gold": PROFILE}}, True),
        (({"names": names(30, "other")}, ITEMS[1]), {}, True),
        ((ITEMS[0], {"url": {"url": "https://panel.test/v2"}}), {}, True),
    ],
)
def test_only_changes_of_the_sources_count(tmp_path, items, sections, expected):
    assert (
        _may_have_lost(loaded(tmp_path, *ITEMS), loaded(tmp_path, *items, **sections)) is expected
    )


@pytest.mark.parametrize(("files", "expected"), [("a", False), ("ab", True)])
def test_the_losses_of_several_files_can_add_up(tmp_path, files, expected):
    def load(count):
        for file in files:
            (tmp_path / file).write_text("\n".join(names(count, file)))
        return loaded(tmp_path, *({"file": file} for file in files))

    assert _may_have_lost(load(30), load(15)) is expected


@pytest.mark.parametrize(
    ("had", "has", "expected"),
    [
        (names(30), names(40, start=20), False),
        (names(30), names(60, start=21), True),
        (names(1), [], True),
        ([], [], False),
    ],
)
def test_hosted_zones_are_compared_by_name(tmp_path, had, has, expected):
    def load(zones):
        write_zones(tmp_path / "zones", zones)
        return loaded(tmp_path, {"zone_files": "zones/*"})

    assert _may_have_lost(load(had), load(has)) is expected


def test_the_loss_of_all_hosts_counts_once_even_if_their_names_remain(tmp_path):
    zone = OWN_ZONE | {"records": {"mx1": {"type": "TXT", "value": "v=spf1 -all"}}}
    before = loaded(tmp_path, zones={"example.com": zone}, profiles={})
    after = loaded(tmp_path, zones={"example.com": zone | {"hosts": {}}}, profiles={})
    assert _may_have_lost(before, after)
    assert not _may_have_lost(after, after)
