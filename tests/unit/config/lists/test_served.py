"""Tests the decision on which domains are served."""

from support.worlds.served import OWN_ZONE, PROFILE, content, loaded, names, write_zones

from rrdns.config.lists.claims import overruled
from rrdns.config.lists.served import (
    at_risk,
    decide,
    needs_fetch,
    usable,
    with_list,
    without_profile,
)
from rrdns.model.domains import have_same_blocks
from rrdns.model.names import from_text, to_text

API, COMMAND = {"api": True}, {"command": {"run": ["list"]}}
TWO_PROFILES = {"default": PROFILE, "gold": PROFILE}


def _profiles(served):
    return {to_text(name)[:-1]: profile.name for name, profile in served.config.domains.items()}


def test_files_take_precedence_and_then_the_order_decides(tmp_path):
    files = loaded(tmp_path, API, COMMAND, {"names": ["a.test"]}, profiles=TWO_PROFILES).from_files
    command = files.config.sources.others[1].name
    contents = {
        "api": content(["a.test", "b.test"], "gold"),
        command: content(["b.test", "c.test"]),
    }
    served = decide(files, contents)
    assert _profiles(served) == {"a.test": "default", "b.test": "gold", "c.test": "default"}
    assert served.config.unloaded == frozenset()
    assert overruled(served.lists, "api", served.lists["api"]) == [command]
    assert overruled(served.lists, command, served.lists[command]) == []


def test_a_source_without_content_is_not_loaded_until_it_has_some(tmp_path):
    served = decide(loaded(tmp_path, API, COMMAND).from_files, {"api": content([])})
    (command,) = served.config.unloaded
    assert command != "api"
    config = with_list(
        served.config, served.lists, command, usable(content(["a.test"]), served.config)
    )
    assert (list(config.domains), config.unloaded) == ([from_text("a.test")], frozenset())


def test_only_own_zones_and_missing_profiles_keep_a_listed_domain_out(tmp_path):
    write_zones(tmp_path / "zones", ["shop.test"])
    zones = {"example.com": OWN_ZONE, "own.test": {"nameservers": {"ns1": "192.0.2.53"}}}
    files = loaded(tmp_path, API, {"zone_files": "zones/*"}, zones=zones).from_files
    listed = content(["shop.test", "own.test"]).changed(content(["old.test"], "gold"))
    served = decide(files, {"api": listed})
    assert _profiles(served) == {"shop.test": "default"}
    assert without_profile(listed, served.config) == {"gold": 1}
    assert without_profile(served.lists["api"], served.config) == {}
    later = decide(loaded(tmp_path, API, profiles=TWO_PROFILES).from_files, {"api": listed}, served)
    assert _profiles(later) == {"shop.test": "default", "own.test": "default", "old.test": "gold"}


def test_the_previous_result_only_saves_work(tmp_path):
    before = decide(loaded(tmp_path, {"names": names(50)}).from_files, {})
    files = loaded(tmp_path, {"names": names(52, start=1)}).from_files
    after = decide(files, {}, before)
    assert _profiles(after) == _profiles(decide(files, {}))
    assert have_same_blocks(before.config.domains, after.config.domains)


def test_a_list_is_fetched_if_it_is_new_or_its_profile_has_just_gone(tmp_path):
    two, one = loaded(tmp_path, profiles=TWO_PROFILES).config, loaded(tmp_path).config
    gold = content(["a.test"], "gold")
    assert needs_fetch(None, one, one)
    assert needs_fetch(gold, two, one)
    assert not needs_fetch(gold, one, one)
    assert not needs_fetch(content(["a.test"]), two, one)


def test_a_new_source_may_take_over_only_domains_that_no_other_source_keeps(tmp_path):
    files = loaded(tmp_path, API, COMMAND, {"names": ["kept.test", "moved.test"]}).from_files
    before = decide(files, {"api": content(["added.test"]), "list": content(["fetched.test"])})
    after = loaded(tmp_path, API, {"command": {"run": ["new"]}}, {"names": ["kept.test"]}).config
    found = at_risk(after.sources.others[1], before, after)
    assert set(found) == set(content(["moved.test", "fetched.test"]))
