from collections.abc import Sequence

from hypothesis import given, settings
from hypothesis import strategies as st
from support.worlds.snapshots import contents

from rrdns.model.ancestors import Ancestors
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.names import Name, from_text
from rrdns.model.zones import Profile, Zone

CONTENTS = contents("", "test.")
PROFILE = Profile("default", CONTENTS)
_names = st.lists(st.sampled_from((b"\1a", b"\1b")), max_size=5).map(
    lambda labels: b"".join(labels) + b"\0"
)
_sets = st.lists(_names, max_size=6, unique=True)
_changes = st.lists(st.tuples(_sets, _sets, _sets), max_size=4)


def zones_of(apexes: Sequence[Name]) -> dict[Name, Zone]:
    return {apex: Zone(apex, CONTENTS) for apex in apexes}


def test_a_name_is_between_two_apexes_or_above_one() -> None:
    domains = DomainMap.of({from_text("a.b.c.example.com."): PROFILE})
    found = Ancestors.of(zones_of([from_text("example.com.")]), domains)
    assert found.between == {from_text("b.c.example.com."), from_text("c.example.com.")}
    assert found.below == {
        from_text("com."): 2,
        **dict.fromkeys((*found.between, from_text("example.com.")), 1),
    }


@settings(max_examples=20)
@given(_sets, _sets, _changes)
def test_an_incremental_change_equals_a_rebuild(
    apexes: list[Name],
    domains: list[Name],
    changes: list[tuple[list[Name], list[Name], list[Name]]],
) -> None:
    zones, found = zones_of(apexes), DomainMap.of(dict.fromkeys(domains, PROFILE))
    ancestors = Ancestors.of(zones, found)
    for other, put, drop in changes:
        zones = {apex: zones.get(apex, Zone(apex, CONTENTS)) for apex in other}
        found = found.changed(dict.fromkeys(put, PROFILE), drop)
        before, ancestors = ancestors, ancestors.followed_by(zones, found)
        assert ancestors == Ancestors.of(zones, found)
        assert ancestors.between is before.between or ancestors.between != before.between


def test_domains_of_other_blocks_are_checked_again() -> None:
    first = Ancestors.of({}, NO_DOMAINS)
    domains = DomainMap.of({from_text("a.test."): PROFILE})
    assert first.followed_by({}, domains) == Ancestors.of({}, domains)
