"""Tests validating domain names from fetched lists and from API requests."""

import pytest
from support.worlds.snapshots import contents

from rrdns.config.lists.domains import MAX_REPORTED
from rrdns.config.lists.name_validation import (
    RejectedNames,
    note_contested,
    read_change,
    read_texts,
)
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.names import from_text
from rrdns.model.zones import Profile

DEFAULT, PARKED = (Profile(name, contents("", "test.")) for name in ("default", "parked"))
PROFILES = {"default": DEFAULT, "parked": PARKED}
ONE, TWO, ZONE = (from_text(f"{name}.test.") for name in ("one", "two", "zone"))
TAKEN = {ZONE: "is already configured as a zone"}


def test_valid_names_count_and_invalid_ones_are_reported() -> None:
    texts = {None: b"one.test\n*.test\nzone.test\n", "parked": b"two.test\none.test\n"}
    domains, odd = read_texts(texts, PROFILES, "default", TAKEN)
    assert domains == {ONE: DEFAULT, TWO: PARKED, ZONE: DEFAULT}
    assert odd.count == 3
    assert odd.first[0].startswith("line 2: ")
    assert odd.first[1:] == [
        "zone.test is already configured as a zone: remove it"
        "; its MX records belong in that zone's `records` or zone file",
        "one.test is also listed with the profile default, which takes precedence",
    ]


def test_another_sources_domains_with_another_profile_are_reported() -> None:
    lists = {
        "configuration": DomainMap.of({ONE: DEFAULT, TWO: DEFAULT}),
        "domains.txt": DomainMap.of({ONE: DEFAULT, TWO: PARKED}),
        "panel": DomainMap.of({ONE: PARKED}),
        "api": DomainMap.of({ONE: DEFAULT}),
    }
    odd = RejectedNames()
    note_contested(odd, lists, "panel", DomainMap.of({ONE: PARKED, TWO: DEFAULT, ZONE: PARKED}))
    assert odd.first == ["one.test already has the profile default from configuration"]


def test_domains_of_a_profile_that_is_not_there() -> None:
    domains, odd = read_texts({"gone": b"one.test\ntwo.test\n"}, PROFILES, "default", {})
    assert (len(domains), odd.count) == (0, 2)
    assert odd.first == ["there is no profile gone (named in the second column for 2 domains)"]
    _, odd = read_texts({"one.test": b"1\n"}, PROFILES, "default", {})
    assert odd.first == ["one.test is in the second column: put the domains in the first column"]


@pytest.mark.parametrize(
    ("line", "why"),
    [
        ("#N/A", "a spreadsheet formula"),
        ("#BEZUG! ", "a spreadsheet formula"),
        ("NULL", "null instead of a name"),
        ("\\N", "null instead of a name"),
        ("Domain name", "a column heading"),
        ("domains", "a column heading"),
        ('"\x1b[31ma.test"', '"?[31ma.test" is in quotes'),
    ],
)
def test_extra_text_in_exports_is_reported(line, why):
    _, odd = read_texts({None: f"one.test\n{line}\n".encode()}, PROFILES, "default", {})
    assert (odd.count, why in odd.first[0]) == (1, True)


def test_the_first_invalid_names_are_reported_and_all_are_counted() -> None:
    _, odd = read_texts({None: b"odd\n" * (MAX_REPORTED + 5)}, PROFILES, "default", {})
    assert (odd.count, len(odd.first)) == (MAX_REPORTED + 5, MAX_REPORTED)


def test_a_change_adds_new_names() -> None:
    lists = {"api": DomainMap.of({ONE: DEFAULT})}
    written = ["One.test.", "two.test", "TWO.test", "not a name", "zone.test"]
    done = read_change(written, DEFAULT, "api", lists, TAKEN, {})
    assert done.changed == {TWO: DEFAULT}
    assert done.same == 2
    assert [name for name, _ in done.refused] == ["not a name", "zone.test"]
    # Adding a listed domain counts as a change if its profile differs, or if a pending request
    # removes it.
    assert read_change(["one.test"], PARKED, "api", lists, {}, {}).changed == {ONE: PARKED}
    assert read_change(["one.test"], DEFAULT, "api", lists, {}, {ONE: None}).changed == {
        ONE: DEFAULT
    }


def test_the_website_of_a_domain_that_is_not_there_is_reported() -> None:
    lists = {"api": DomainMap.of({ONE: DEFAULT})}
    names = ["www.one.test", "www.two.test", "www.three.test", "three.test"]
    (said,) = read_change(names, DEFAULT, "api", lists, {}, {}).warnings
    assert said == "www.two.test looks like a website; its mail domain two.test is not listed"


def test_a_change_removes_existing_names() -> None:
    lists = {"api": DomainMap.of({ONE: DEFAULT})}
    done = read_change(["one.test", "two.test", "zone.test"], None, "api", lists, TAKEN, {})
    assert (done.changed, done.same, done.refused) == ({ONE: None}, 2, [])
    assert read_change(["one.test"], None, "api", lists, {}, {ONE: None}).same == 1


def test_a_removed_name_that_another_source_lists_is_reported() -> None:
    lists = {"domains.txt": DomainMap.of({ONE: PARKED}), "api": DomainMap.of({ONE: PARKED})}
    done = read_change(["one.test"], None, "api", lists, {}, {})
    assert (done.changed, done.refused) == ({ONE: None}, [])
    assert done.warnings == ["one.test is still served, because domains.txt also lists it"]


def test_entries_of_another_source_stay() -> None:
    lists = {"domains.txt": DomainMap.of({ONE: PARKED}), "api": NO_DOMAINS}
    (refused,) = read_change(["one.test"], DEFAULT, "api", lists, {}, {}).refused
    assert refused == (
        "one.test",
        "it already has the profile parked from domains.txt",
    )
    (refused,) = read_change(["one.test"], None, "api", lists, {}, {}).refused
    assert refused == ("one.test", "it comes from domains.txt: remove it there")
    assert read_change(["one.test"], PARKED, "api", lists, {}, {}).changed == {ONE: PARKED}


def test_a_change_of_profile_is_reported() -> None:
    lists = {"api": DomainMap.of({ONE: DEFAULT, TWO: PARKED})}
    done = read_change(["one.test", "two.test", "new.test"], PARKED, "api", lists, {}, {})
    assert done.warnings == ["one.test: the profile was changed from default to parked"]
    assert (len(done.changed), done.same) == (2, 1)
    assert read_change(["one.test"], None, "api", lists, {}, {}).warnings == []


def test_peers_also_get_what_changes_nothing_here_but_no_refused_name() -> None:
    lists, written = {"api": DomainMap.of({ONE: DEFAULT})}, ["one.test", "two.test", "zone.test"]
    for profile in DEFAULT, None:
        done = read_change(written, profile, "api", lists, TAKEN, {})
        assert done.shared == (set() if profile else TAKEN.keys())
        assert done.for_peers == {ONE: profile, TWO: profile} | dict.fromkeys(done.shared)
