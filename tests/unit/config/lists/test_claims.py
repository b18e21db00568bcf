"""Tests merging several domain lists into one, in order of precedence."""

from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.worlds.snapshots import contents

from rrdns.config.lists.claims import claim, claims, contested, fitted, followed, merged, updated
from rrdns.model.domain_changes import differences
from rrdns.model.domains import NO_DOMAINS, DomainMap, have_same_blocks
from rrdns.model.names import Name, from_text
from rrdns.model.zones import Profile

DEFAULT, PARKED = (Profile(name, contents("", "test.")) for name in ("default", "parked"))
NAMES = tuple(from_text(f"{name}.test.") for name in ("one", "two", "three", "four"))
ONE, TWO, THREE, FOUR = NAMES

_domains = st.dictionaries(st.sampled_from(NAMES), st.sampled_from((DEFAULT, PARKED)))


def _first(lists: list[dict[Name, Profile]]) -> dict[Name, str]:
    found: dict[Name, str] = {}
    for domains in lists:
        for name, profile in domains.items():
            found.setdefault(name, profile.name)
    return found


def _names(domains: DomainMap) -> dict[Name, str]:
    return {name: profile.name for name, profile in domains.items()}


@settings(max_examples=30)
@given(st.lists(_domains, max_size=4), st.integers(0, 3), _domains)
def test_the_first_list_that_has_a_domain_decides(
    written: list[dict[Name, Profile]], place: int, other: dict[Name, Profile]
) -> None:
    lists = {str(number): DomainMap.of(domains) for number, domains in enumerate(written)}
    domains = merged(lists)
    assert _names(domains) == _first(written)
    if place < len(written):
        names = {*written[place], *other}
        written[place] = other
        lists[str(place)] = DomainMap.of(other)
        assert _names(updated(lists, domains, names)) == _first(written)


@settings(max_examples=30)
@given(
    st.dictionaries(st.sampled_from("abcd"), _domains),
    st.dictionaries(st.sampled_from("abcd"), _domains),
)
def test_other_lists_are_applied_as_a_difference(
    old: dict[str, dict[Name, Profile]], new: dict[str, dict[Name, Profile]]
) -> None:
    before, after = (
        {source: DomainMap.of(domains) for source, domains in each.items()} for each in (old, new)
    )
    assert _names(followed(merged(before), before, after)) == _first(list(new.values()))


def test_very_different_lists_are_merged_from_scratch() -> None:
    names = [from_text(f"{number}.test.") for number in range(300)]
    few, many = DomainMap.of({ONE: DEFAULT}), DomainMap.of(dict.fromkeys(names, DEFAULT))
    assert followed(few, {"file": few}, {"file": many}) is many


def _numbered(start, stop, profile=DEFAULT):
    return DomainMap.of({from_text(f"{number}.test."): profile for number in range(start, stop)})


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("profile", [DEFAULT, PARKED], ids=["same-profile", "other-profile"])
@pytest.mark.parametrize(("start", "stop"), [(900, 1100), (900, 1500), (500, 1010)])
def test_precedence_does_not_depend_on_the_size_of_the_lists(start, stop, profile, order):
    long = _numbered(0, 1000).changed({ONE: PARKED}, _numbered(950, 955))
    short = _numbered(start, stop, profile).changed({ONE: DEFAULT}, _numbered(953, 958))
    lists = [long, NO_DOMAINS, short][::order]
    domains = merged(dict(zip("abc", lists, strict=True)))
    assert _names(domains) == _first(lists)
    assert len(domains) == len(_first(lists))


def test_long_lists_are_merged_without_a_lookup_of_each_name():
    lists = {"file": _numbered(0, 4000), "sql": _numbered(4000, 8000)}
    with patch.object(DomainMap, "get", autospec=True, side_effect=DomainMap.get) as get:
        assert len(merged(lists)) == 8000
    assert get.call_count < len(lists["sql"]) / 2


def test_a_list_that_contains_the_others_is_not_copied():
    lists = {"file": _numbered(0, 500), "sql": _numbered(0, 1000)}
    with patch.object(DomainMap, "union") as union:
        assert merged(lists) is lists["sql"]
    union.assert_not_called()


def test_lists_with_their_own_objects_of_a_profile_show_no_false_change():
    lists = {"file": _numbered(0, 500), "sql": _numbered(500, 1500, replace(DEFAULT))}
    assert list(differences(merged(lists), _numbered(0, 1500))) == []


def test_a_single_list_is_not_copied() -> None:
    domains = DomainMap.of({ONE: DEFAULT})
    assert merged({"file": domains, "api": NO_DOMAINS}) is domains
    assert merged({}) is NO_DOMAINS
    assert updated({"file": domains}, domains, [ONE, TWO]) is domains


def test_who_decides_about_a_domain() -> None:
    lists = {"file": DomainMap.of({ONE: DEFAULT}), "api": DomainMap.of({ONE: PARKED, TWO: PARKED})}
    assert claim(lists, ONE) == ("file", DEFAULT)
    assert claim(lists, TWO) == ("api", PARKED)
    assert claim(lists, THREE) is None


def test_a_list_with_another_configuration() -> None:
    domains = DomainMap.of({ONE: DEFAULT, TWO: DEFAULT, THREE: PARKED})
    new = Profile("default", contents("", "other.test."))
    both = {"default": new, "parked": PARKED}
    assert fitted(domains, both, [FOUR]) == {ONE: new, TWO: new, THREE: PARKED}
    assert fitted(domains, both, [FOUR])[ONE] is new
    assert fitted(domains, both, [ONE]) == {TWO: new, THREE: PARKED}
    assert fitted(domains, {"default": new}, [ONE]) == {TWO: new}


def test_a_profile_that_is_gone_is_named_by_no_map() -> None:
    domains = DomainMap.of({ONE: DEFAULT, TWO: PARKED})
    assert fitted(domains, {"default": DEFAULT}, ()).profiles == (DEFAULT,)


@pytest.mark.parametrize("reserved", [0, 1, 400])
@pytest.mark.parametrize("added", [{}, {ONE: DEFAULT}, {ONE: PARKED}])
def test_removing_an_overruled_profile_copies_the_map_once(added, reserved):
    lists = {"a": _numbered(0, 400), "b": _numbered(400, 800), "c": _numbered(0, 1, PARKED)}
    domains, taken = merged(lists).changed(added), _numbered(0, reserved)
    assert domains.profiles == (DEFAULT, PARKED)
    with patch.object(DomainMap, "union", wraps=DomainMap.union) as union:
        assert fitted(domains, {"default": DEFAULT}, taken).profiles == (DEFAULT,)
    union.assert_called_once()


def test_an_overruled_profile_that_still_exists_causes_no_copy():
    domains = DomainMap.union([_numbered(0, 2), _numbered(0, 1, PARKED)])
    assert have_same_blocks(fitted(domains, {"default": DEFAULT, "parked": PARKED}, ()), domains)


def test_a_domain_that_was_added_goes_with_its_profile() -> None:
    domains = DomainMap.of({ONE: DEFAULT}).changed({TWO: PARKED})
    assert _names(fitted(domains, {"default": DEFAULT}, ())) == {ONE: "default"}


def test_a_source_conflicts_with_differing_entries_of_earlier_sources() -> None:
    lists = {"one": DomainMap.of({ONE: DEFAULT, TWO: DEFAULT}), "two": DomainMap.of({ONE: PARKED})}
    (found,) = contested(lists, "two", lists["two"])
    assert (found[0], found[1].source) == (ONE, "one")
    assert not list(contested(lists, "one", lists["one"]))
    # A source that is not among the active lists yet has the lowest precedence.
    assert [name for name, _ in contested(lists, "new", DomainMap.of({TWO: PARKED}))] == [TWO]


@given(st.lists(_domains, max_size=4), st.sets(st.sampled_from(NAMES)))
def test_the_claims_on_many_names_are_those_on_each(
    written: list[dict[Name, Profile]], names: set[Name]
) -> None:
    lists = {str(number): DomainMap.of(domains) for number, domains in enumerate(written)}
    assert claims(lists, names) == {name: found for name in names if (found := claim(lists, name))}
