"""Reloading a domain list as a diff gives the same map as a rebuild, and reuses the old memory."""

from collections.abc import Iterator

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.stages.domain_loops import KINDS, use_loops
from support.worlds.snapshots import contents

from rrdns.model.domain_revision import DiffTooLargeError, Revision
from rrdns.model.domains import NO_DOMAINS, DomainMap, DomainMapBuilder, have_same_blocks
from rrdns.model.names import Name, from_text
from rrdns.model.zones import Profile

PROFILES = tuple(Profile(name, contents("", "test.")) for name in ("default", "parked", "third"))
NAMES = tuple(from_text(f"{name}.test.") for name in ("a", "b", "aa", "one", "two", "three"))

_domains = st.dictionaries(st.sampled_from(NAMES), st.sampled_from(PROFILES))
_lists = st.lists(st.tuples(st.lists(st.sampled_from(NAMES)), st.sampled_from(PROFILES)))


@pytest.fixture(params=KINDS, autouse=True, scope="module")
def loops(request: pytest.FixtureRequest) -> Iterator[None]:
    """Run every test with both the Python and the Cython version of the domain map code."""
    with pytest.MonkeyPatch.context() as patch:
        use_loops(request.param, patch)
        yield


@settings(max_examples=20)
@given(_domains.filter(bool), _domains, st.sets(st.sampled_from(NAMES)), _lists)
def test_it_matches_the_builder(
    blocks: dict[Name, Profile],
    put: dict[Name, Profile],
    drop: set[Name],
    lists: list[tuple[list[Name], Profile]],
) -> None:
    known = DomainMap.of(blocks).changed(put, drop)
    if not known:
        return
    revision, builder = Revision(known), DomainMapBuilder()
    for names, profile in lists:
        assert revision.add(names, profile) == builder.add(names, profile)
        assert [revision.get(name) for name in NAMES] == [builder.get(name) for name in NAMES]
    found = revision.build()
    assert found == builder.build()
    assert have_same_blocks(found, known)


def test_an_unchanged_list_is_the_known_one() -> None:
    known = DomainMap.of(dict.fromkeys(NAMES, PROFILES[0]))
    revision = Revision(known)
    assert revision.add(NAMES[::-1], PROFILES[0]) == []
    assert revision.build() is known


def test_a_list_that_is_far_from_the_known_one() -> None:
    names = [from_text(f"{number}.test.") for number in range(1000)]
    known = DomainMap.of(dict.fromkeys(names[:500], PROFILES[0]))
    with pytest.raises(DiffTooLargeError):
        Revision(known).add(names[500:], PROFILES[0])
    revision = Revision(known)
    revision.add(names[:100], PROFILES[0])
    with pytest.raises(DiffTooLargeError):
        revision.build()
    with pytest.raises(DiffTooLargeError):
        Revision(NO_DOMAINS).add(names[:1], PROFILES[0])
