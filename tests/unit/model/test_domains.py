"""The domain map behaves like a dict from name to profile, with only a few bytes per entry."""

import sys
from collections import Counter
from collections.abc import Iterator
from unittest import mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.stages.domain_loops import KINDS, use_loops
from support.worlds.snapshots import contents

from rrdns.model import domains as domainmap
from rrdns.model.domains import DomainMap, DomainMapBuilder, have_same_blocks, newer_domains
from rrdns.model.names import Name, from_text
from rrdns.model.zones import Profile

PROFILES = tuple(Profile(name, contents("", "test.")) for name in ("default", "parked", "third"))
ONE, TWO, THREE = (from_text(f"{name}.test.") for name in ("one", "two", "three"))

# Awkward labels: some are prefixes of others, and some contain bytes that look like label lengths.
_labels = st.lists(
    st.sampled_from((b"\1a", b"\2aa", b"\3\1a\1", b"\1\1", b"\2\n\xff", b"\x0a" + b"\n" * 10)),
    max_size=4,
)
_names: st.SearchStrategy[Name] = _labels.map(lambda parts: b"".join(parts) + b"\0")


@pytest.fixture(params=KINDS, autouse=True, scope="module")
def loops(request: pytest.FixtureRequest) -> Iterator[None]:
    """Run every test with both the Python and the Cython version of the domain map code."""
    with pytest.MonkeyPatch.context() as patch:
        use_loops(request.param, patch)
        yield


@settings(max_examples=20)
@given(
    st.lists(
        st.tuples(st.lists(_names, max_size=12), st.sampled_from(PROFILES)),
        max_size=6,
    ),
    st.integers(0, 64),
    st.lists(_names),
)
def test_it_is_the_dict_that_keeps_the_first_profile_of_each_name(
    lists: list[tuple[list[Name], Profile]], expected: int, others: list[Name]
) -> None:
    builder = DomainMapBuilder(expected)
    model: dict[Name, Profile] = {}
    for names, profile in lists:
        known = []
        for index, name in enumerate(names):
            if name in model:
                known.append(index)
            model.setdefault(name, profile)
        assert builder.add(names, profile) == known
        assert dict(builder.so_far) == model
    made = builder.build()
    assert made == model
    assert list(made) == list(model)
    assert list(made.values()) == list(model.values())
    assert len(made) == len(model)
    for name in (*others, *model):
        assert made.get(name) is model.get(name)
        assert (name in made) == (name in model)
    assert made.parents() == Counter(name[1 + name[0] :] for name in model if len(name) > 1)
    assert DomainMap.of(model) == model


def test_a_missing_domain_gives_none_the_default_or_an_error() -> None:
    domains = DomainMap.of({ONE: PROFILES[0]})
    assert domains.get(TWO) is None
    assert domains.get(TWO, PROFILES[1]) is PROFILES[1]
    assert domains.get(ONE, None) is PROFILES[0]
    assert domains[ONE] is PROFILES[0]
    others: list[object] = ["one.test.", None]
    assert all(other not in domains for other in others)
    with pytest.raises(KeyError):
        domains[TWO]


def test_a_map_of_a_map_is_itself() -> None:
    domains = DomainMap.of({ONE: PROFILES[0]})
    assert DomainMap.of(domains) is domains
    assert domains.profiles == (PROFILES[0],)


def test_the_buffers_are_laid_out_as_the_module_says() -> None:
    builder = DomainMapBuilder()
    assert builder.add([ONE, TWO], PROFILES[1]) == []
    assert builder.add([TWO, THREE], PROFILES[0]) == [0]
    made = builder.build()
    records = b"\0\0" + ONE, b"\0\0" + TWO, b"\0\1" + THREE
    assert made.profiles == (PROFILES[1], PROFILES[0])
    assert bytes(made.blob) == b"".join(records)
    size = len(made.slots)
    assert made.slots.typecode == "Q"
    assert size & (size - 1) == 0
    starts = [0, len(records[0]), len(records[0] + records[1])]
    words = {
        (hash(name) % 2**64 >> 32 << 32) + start + 1: hash(name) % size
        for name, start in zip((ONE, TWO, THREE), starts, strict=True)
    }
    assert {word for word in made.slots if word} == set(words)
    for word, first in words.items():
        place = made.slots.index(word)
        assert all(made.slots[(first + step) % size] for step in range((place - first) % size))


@pytest.mark.parametrize("count", [0, 1, 5, 6, 1000, 1365, 1366, 20_000])
@pytest.mark.parametrize("hint", [0, 1, 100])
@pytest.mark.untraced
def test_it_is_small_and_never_full_whatever_was_expected(count: int, hint: int) -> None:
    names = [b"\x09%09d\x04test\0" % number for number in range(count)]
    builder = DomainMapBuilder(hint * count)
    for start in range(0, count, 777):
        assert builder.add(names[start : start + 777], PROFILES[0]) == []
    made = builder.build()
    assert 2 * len(made.slots) > 3 * count
    beyond = sum(map(sys.getsizeof, (made, made.blob, made.slots))) - sum(map(len, names))
    assert beyond <= 64 * count + 1000
    assert list(made) == names
    assert all(made.get(name) is PROFILES[0] for name in names)


def test_names_with_the_same_hash_suffix_are_distinguished() -> None:
    builder = DomainMapBuilder()
    builder.add([ONE], PROFILES[0])
    slots = builder.so_far.slots
    # Fake a hash collision: make the slot for the name TWO match its hash but point to the record
    # of ONE.
    slots[hash(TWO) % len(slots)] = (hash(TWO) % 2**64 >> 32 << 32) + 1
    assert builder.so_far.get(TWO) is None
    assert builder.add([TWO], PROFILES[1]) == []
    assert builder.build().get(TWO) is PROFILES[1]


def test_every_length_of_name_is_found() -> None:
    names = [
        b"".join(b"\1" + bytes([97 + bit]) for bit in range(labels)) + b"\0"
        for labels in range(1, 20)
    ]
    names.append(b"\x3f" + b"y" * 63 + b"\x3f" + b"z" * 63 + b"\x3f" + b"x" * 63 + b"\0")
    domains = DomainMap.of(dict.fromkeys(names, PROFILES[2]))
    assert list(domains) == names
    assert all(domains.get(name) is PROFILES[2] for name in names)


def test_a_builder_reports_entries_that_it_cannot_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(domainmap, "MAX_PROFILES", 2)
    builder = DomainMapBuilder()
    builder.add([ONE], PROFILES[0])
    builder.add([TWO], PROFILES[1])
    builder.add([], PROFILES[2])
    with pytest.raises(ValueError, match="more than 2 profiles have domains"):
        builder.add([THREE], PROFILES[2])
    with pytest.raises(ValueError, match="zero byte"):
        builder.add([b"\2a\0\0"], PROFILES[0])
    monkeypatch.setattr(domainmap, "MAX_BLOB_BYTES", 30)
    with pytest.raises(ValueError, match="more than 30 bytes of domain names"):
        builder.add([THREE], PROFILES[0])


@settings(max_examples=20)
@given(
    st.dictionaries(_names, st.sampled_from(PROFILES)),
    st.lists(
        st.tuples(st.dictionaries(_names, st.sampled_from(PROFILES)), st.lists(_names)), max_size=4
    ),
    st.integers(0, 9),
)
@pytest.mark.untraced
def test_a_changed_map_is_the_changed_dict(
    model: dict[Name, Profile],
    changes: list[tuple[dict[Name, Profile], list[Name]]],
    few: int,
) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(domainmap, "_FEW_NEWER", few)
        made = DomainMap.of(model)
        for put, drop in changes:
            before, was = made, dict(model)
            made = made.changed(put, drop)
            model = {**{name: model[name] for name in model if name not in drop}, **put}
            assert made == model
            assert len(made) == len(model)
            assert all(made.get(name) is model.get(name) for name in (*was, *put, *drop))
            assert made.parents() == Counter(name[1 + name[0] :] for name in model if len(name) > 1)
            assert made.settled() == model
            assert before == was


def test_a_change_shares_the_blocks_until_there_are_many() -> None:
    names = [b"\x09%09d\x04test\0" % number for number in range(10_000)]
    first = DomainMap.of(dict.fromkeys(names, PROFILES[0]))
    assert first.changed({}, [ONE]) is first
    second = first.changed({ONE: PROFILES[1], names[0]: PROFILES[2]}, names[1:3])
    assert second.blob is first.blob
    assert have_same_blocks(first, second)
    assert len(second) == 9_999
    assert dict(newer_domains(second)) == {
        ONE: PROFILES[1], names[0]: PROFILES[2], names[1]: None, names[2]: None,
    }  # fmt: skip
    # A domain that was added and then removed leaves no entry in the map's overlay.
    assert dict(newer_domains(second.changed({}, [ONE]))).keys() == set(names[:3])
    third = second.changed({}, names[:1000])
    assert not have_same_blocks(second, third)
    assert newer_domains(third) == {}
    assert len(third) == 9_001


def test_other_profiles_of_the_same_names() -> None:
    domains = DomainMap.of({ONE: PROFILES[0], TWO: PROFILES[1]}).changed(
        {THREE: PROFILES[0]}, [TWO]
    )
    other = Profile("default", PROFILES[0].contents)
    found = domains.with_profiles({"default": other})
    assert found[ONE] is found[THREE] is other
    assert TWO not in found
    assert DomainMap.of({ONE: PROFILES[0]}).with_profiles({"x": other})[ONE] is PROFILES[0]


def test_the_same_profiles_again_touch_only_the_domains_changed_since() -> None:
    names = [b"\x05%05d\x04test\x00" % number for number in range(20_000)]
    first, second = (Profile("default", PROFILES[0].contents) for _ in range(2))
    domains = DomainMap.of(dict.fromkeys(names, PROFILES[0]))
    domains = domains.changed(dict.fromkeys(names[:500], PROFILES[0]))
    domains = domains.with_profiles({"default": first})
    added = domains.changed({ONE: PROFILES[0]}).with_profiles({"default": first})
    assert added[ONE] is added[names[0]] is first
    parts = zip(newer_domains(domains).parts, newer_domains(added).parts, strict=True)
    assert sum(old is not new for old, new in parts) == 1
    assert added.with_profiles({"default": second})[names[0]] is second


def test_a_growing_map_moves_its_names_in_batches() -> None:
    names = [from_text(f"d{number}.test.") for number in range(5000)]
    builder = DomainMapBuilder()
    builder.add(names[:2500], PROFILES[0])
    with mock.patch.object(domainmap, "insert", wraps=domainmap.insert) as insert:
        builder.add(names[2500:], PROFILES[1])
    assert [len(call.args[3]) for call in insert.call_args_list] == [1000, 1000, 500, 2500]
    assert builder.build() == {name: PROFILES[at // 2500] for at, name in enumerate(names)}


def test_domains_are_counted_by_profile_with_later_changes() -> None:
    default, parked, third = PROFILES
    domains = DomainMap.of({ONE: default, TWO: default})
    assert domains.count_by_profile() == Counter(default=2)
    changed = domains.changed({ONE: parked, THREE: third}, [TWO])
    assert changed.count_by_profile() == Counter(parked=1, third=1)
