"""Tests which domains count as added, removed or given another profile, and for which source."""

from dataclasses import replace

import pytest
from support.worlds.served import PROFILE, content, loaded, names, write_zones

from rrdns.config.lists.served import Served, decide, with_list
from rrdns.service.lists import diff as module
from rrdns.service.lists.diff import Names, diff, is_small_change
from rrdns.service.subdomains import with_subdomains

URL = "https://panel.test/v1"
ITEMS = {"url": {"url": URL}}, {"api": True}, {"zone_files": "zones/*"}


@pytest.fixture
def served(tmp_path):
    def serve(fetched=(), api=(), hosted=()):
        write_zones(tmp_path / "zones", list(hosted))
        contents = {URL: content(list(fetched)), "api": content(list(api))}
        return decide(loaded(tmp_path, *ITEMS).from_files, contents)

    return serve


@pytest.fixture
def with_profiles(tmp_path):
    """Serve two hosted zones, and one name from the lists that are given a profile."""
    write_zones(tmp_path / "zones", names(2, "shop"), "www A 192.0.2.80\n")

    def serve(name="a.test", fetched=None, api=None, hosted="default"):
        items = *ITEMS[:2], {"zone_files": "zones/*", "profile": hosted}
        files = loaded(tmp_path, *items, profiles={"default": PROFILE, "parked": PROFILE})
        lists = {URL: fetched, "api": api}
        contents = {source: content([name] if p else [], p) for source, p in lists.items()}
        now = decide(files.from_files, contents)
        return Served(with_subdomains(now.config), now.lists)

    return serve


def _texts(old, new):
    return {source: str(each) for source, each in diff(old, new).items()}


def test_each_change_has_its_source(served):
    old = served(names(9), ["panel.test"], ["shop.test"])
    assert _texts(old, served([*names(4), "new.test"], [], ["mall.test"])) == {
        URL: "1 added (new.test), 5 removed (customer4.test, customer5.test, customer6.test"
        " and 2 more)",
        "api": "1 removed (panel.test)",
        "zone_files": "1 added (mall.test), 1 removed (shop.test)",
    }


@pytest.mark.parametrize("one", ["fetched", "api", "hosted"])
@pytest.mark.parametrize("other", ["fetched", "api", "hosted"])
def test_a_domain_that_stays_served_is_no_change(served, one, other):
    here, there = {one: ["shop.test"]}, {other: ["shop.test"]}
    assert _texts(served(**here), served(**there)) == {}
    assert _texts(served(**here | there), served(**there)) == {}


def test_a_domain_that_leaves_two_sources_counts_once(served):
    old = served(["shop.test"], hosted=["shop.test"])
    assert _texts(old, served()) == {"zone_files": "1 removed (shop.test)"}


def test_a_first_list_adds_only_what_was_not_served(served):
    old = served([], ["panel.test"], ["shop.test"])
    first = content(["new.test", "panel.test", "shop.test"])
    new = Served(with_list(old.config, old.lists, URL, first), {**old.lists, URL: first})
    assert _texts(old, new) == {URL: "1 added (new.test)"}


@pytest.mark.parametrize("name", ["a.test", "www.shop0.test"])
def test_another_profile_is_a_change_of_the_source_that_gives_it(with_profiles, name):
    old = with_profiles(name, fetched="default", api="parked")
    for fetched, source in ("parked", URL), (None, "api"):
        new = with_profiles(name, fetched=fetched, api="parked")
        assert _texts(old, new) == {source: f"1 with another profile ({name})"}
        assert diff(old, new)[source].profiles == ["parked"]
    assert _texts(old, with_profiles(name, fetched="default")) == {}


def test_hosted_zones_get_another_profile(with_profiles, monkeypatch):
    old = with_profiles()
    zones = with_profiles(hosted="parked").config.zones
    new = Served(replace(old.config, zones=zones), old.lists)
    assert _texts(old, new) == {"zone_files": "2 with another profile (shop0.test, shop1.test)"}
    monkeypatch.setattr(module, "_FEW", 1)
    assert not is_small_change(old, new)


def test_a_first_list_can_overrule_a_profile(with_profiles):
    old, first = with_profiles(api="default"), content(["a.test", "new.test"], "parked")
    new = Served(with_list(old.config, old.lists, URL, first), {**old.lists, URL: first})
    assert _texts(old, new) == {URL: "1 added (new.test), 1 with another profile (a.test)"}


def test_a_first_list_is_not_searched_for_profiles_unless_it_overlaps(with_profiles, monkeypatch):
    old, first = with_profiles(api="default"), content(["new.test"], "parked")
    new = Served(with_list(old.config, old.lists, URL, first), {**old.lists, URL: first})
    for search in "differences", "contested":
        monkeypatch.delattr(module, search)
    assert _texts(old, new) == {URL: "1 added (new.test)"}


def test_all_are_counted_but_few_are_kept(monkeypatch):
    monkeypatch.setattr(module, "MAX_NAMES", 3)
    total, more = Names(), Names()
    total.note(b"a")
    for name in (b"b", b"c", b"d", b"e"):
        more.note(name)
    total.extend(more)
    assert (total.count, total.first) == (5, [b"a", b"b", b"c"])
