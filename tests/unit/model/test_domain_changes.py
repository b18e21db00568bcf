"""The differences between two domain maps, whether or not the maps share memory."""

from collections.abc import Iterator

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.stages.domain_loops import KINDS, use_loops
from support.worlds.snapshots import contents

from rrdns.model.domain_changes import Changes, differences, rebased
from rrdns.model.domains import DomainMap, have_same_blocks
from rrdns.model.names import Name
from rrdns.model.zones import Profile

PROFILES = tuple(Profile(name, contents("", "test.")) for name in ("default", "parked", "third"))
_names = st.lists(st.sampled_from((b"\1a", b"\2aa", b"\1b")), max_size=3).map(
    lambda labels: b"".join(labels) + b"\0"
)
_domains = st.dictionaries(_names, st.sampled_from(PROFILES))


@pytest.fixture(params=KINDS, autouse=True, scope="module")
def loops(request: pytest.FixtureRequest) -> Iterator[None]:
    """Run every test with both the Python and the Cython version of the domain map code."""
    with pytest.MonkeyPatch.context() as patch:
        use_loops(request.param, patch)
        yield


@settings(max_examples=20)
@given(
    _domains,
    _domains,
)
def test_the_differences_between_two_maps(
    first: dict[Name, Profile], second: dict[Name, Profile]
) -> None:
    # After a reload all profiles are new objects.
    again = {profile.name: Profile(profile.name, profile.contents) for profile in PROFILES}
    second = {name: again[profile.name] for name, profile in second.items()}
    old, new = DomainMap.of(first), DomainMap.of(second)
    assert list(differences(old, new)) == [
        *((name, first.get(name), profile)
          for name, profile in second.items() if first.get(name) != profile),
        *((name, profile, None) for name, profile in first.items() if name not in second),
    ]  # fmt: skip
    assert list(differences(new, new)) == []


@settings(max_examples=15)
@given(_domains, _domains, _domains, st.lists(_names))
def test_the_differences_between_maps_that_share_blocks(
    first: dict[Name, Profile], one: dict[Name, Profile], two: dict[Name, Profile], drop: list[Name]
) -> None:
    blocks = DomainMap.of(first)
    old, new = blocks.changed(one), blocks.changed(two, drop)
    assert have_same_blocks(old, new)
    changes = list(differences(old, new))
    unshared = differences(old, new.settled())
    assert sorted(changes, key=repr) == sorted(unshared, key=repr)
    assert old.changed(*Changes.between(old, new)) == new
    gone = [now is None for _, _, now in changes]
    assert gone == sorted(gone)


@settings(max_examples=20)
@given(_domains, _domains)
def test_a_rebased_map_is_equal_and_shares_the_old_blocks(first, second):
    old, new = DomainMap.of(first), DomainMap.of(second)
    assert dict(rebased(new, old)) == second
    assert have_same_blocks(rebased(new, old), old or new)


def test_a_map_with_many_changes_keeps_its_own_blocks():
    old = DomainMap.of({b"\1a\0": PROFILES[0]})
    new = DomainMap.of({b"\3%03d\0" % number: PROFILES[0] for number in range(300)})
    assert rebased(new, old) is new
