"""Tests that a domain list is not applied if it has lost too many domains."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.worlds.snapshots import contents

from rrdns.config.files.loader import load
from rrdns.config.lists.shrinking import Counts, HeldBackList, lost, why_held_back
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.names import from_text
from rrdns.model.zones import HostedZoneInfo, Profile, Zone

PROFILE = Profile("default", contents("", "test."))


def _domains(*numbers: int) -> DomainMap:
    return DomainMap.of({from_text(f"customer{number}.test."): PROFILE for number in numbers})


@pytest.mark.parametrize(
    ("before", "gone", "said"),
    [
        (100, 20, None),
        (100, 21, "21 of 100 domains are gone"),
        (1000, 100, None),
        (1000, 101, "101 of 1000 domains are gone"),
        (3, 2, None),
        (3, 3, "all 3 domains are gone"),
    ],
)
def test_more_than_a_tenth_and_more_than_twenty(before: int, gone: int, said: str | None) -> None:
    old, new = _domains(*range(before)), _domains(*range(gone, before))
    assert why_held_back(old, new, 10) == said
    text = b"".join(b"customer%d.test\n" % number for number in range(before))
    assert why_held_back(text, new, 10) == said


def test_additions_do_not_offset_removals() -> None:
    assert why_held_back(_domains(*range(100)), _domains(*range(50, 200)), 10) is not None
    assert why_held_back(_domains(*range(100)), _domains(*range(50, 200)), 50) is None
    # A very short list may be replaced completely without being held back.
    assert why_held_back(_domains(1, 2), _domains(3), 10) is None


def test_domains_that_have_become_hosted_zones_are_not_gone() -> None:
    old = _domains(*range(100))
    assert why_held_back(old, NO_DOMAINS, 10, old) is None
    assert why_held_back(old, _domains(*range(40)), 10, _domains(*range(40, 90))) is None
    assert why_held_back(old, NO_DOMAINS, 10, _domains(*range(98))) == ("2 of 100 domains are gone")


def test_nothing_can_be_lost_of_nothing() -> None:
    same = _domains(1)
    assert why_held_back(NO_DOMAINS, NO_DOMAINS, 10) is None
    assert why_held_back(same, same, 10) is None


def test_the_last_good_list_stands_in() -> None:
    assert HeldBackList("", _domains(1, 2)).text() == b"customer1.test\ncustomer2.test\n"
    assert HeldBackList("", b"as it was\n").text() == b"as it was\n"
    assert "domains.txt:1:1: held back: why, " in str(
        HeldBackList("why", b"").problem("domains.txt")
    )


def test_zones_and_domains_that_vanish_from_a_configuration(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(
        "nodes: {server1: {primary: 192.0.2.11}}\n"
        "zones: {example.com: {nameservers: {ns1.test: []}, hosts: {mx1: {role: primary}}}}\n"
    )
    empty = load(path).config
    zones = {
        apex: Zone(apex, contents("", "zone.test."))
        for apex in (from_text(f"zone{number}.test.") for number in range(30))
    }
    full = replace(empty, zones=zones, domains=_domains(*range(30)))
    assert lost(empty, full) == []
    assert lost(full, full) == []
    few = replace(full, zones=dict(list(zones.items())[:9]))
    assert [each.message.partition(";")[0] for each in lost(full, few)] == [
        "zones: 21 of 30 zones are gone"
    ]
    assert lost(full, replace(full, zones=dict(list(zones.items())[:10]))) == []
    whole = HostedZoneInfo("default", "zone1.test.zone", {})
    one = Zone(from_text("whole.test."), contents("", "whole.test."), whole)
    with_whole = replace(full, zones={**zones, one.apex: one}, profiles={"default": PROFILE})
    assert lost(with_whole, with_whole) == []
    assert [each.message.partition(";")[0] for each in lost(with_whole, full)] == [
        "zone_files: all hosted zones are gone"
    ]
    assert Counts.of(with_whole) == Counts(zones=31, whole_zones=1, domains=30)
    none = replace(full, zones={}, domains={})
    assert [each.message.partition(";")[0] for each in lost(full, none)] == [
        "zones: 30 of 30 zones are gone",
        "domains: all 30 domains are gone",
    ]


@pytest.mark.parametrize(
    ("now", "may_have"),
    [
        (Counts(100, 1, 100), False),
        (Counts(80, 1, 80), False),
        (Counts(79, 1, 100), True),
        (Counts(100, 1, 79), True),
        (Counts(100, 0, 100), True),
    ],
)
def test_counts_decide_whether_to_compare_in_detail(now: Counts, may_have: bool) -> None:
    assert Counts(100, 1, 100).may_have_lost(now, 10) is may_have
    assert not Counts(0, 0, 0).may_have_lost(now, 10)
