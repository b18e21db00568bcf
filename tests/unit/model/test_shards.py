from collections.abc import Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rrdns.model.shards import Shards, differing, only_in_one

NAMES = st.binary(min_size=1, max_size=2)


def test_names_are_found_and_others_are_not() -> None:
    values = {b"%d" % number: number for number in range(1000)}
    shards = Shards.of(values)
    assert len(shards.parts) == 4
    assert shards == values
    assert len(shards) == 1000
    assert b"x" not in shards
    assert Shards.of({}) == {}


@given(
    first=st.dictionaries(NAMES, st.integers(), max_size=200),
    changes=st.lists(st.dictionaries(NAMES, st.none() | st.integers(), max_size=20), max_size=5),
)
@pytest.mark.untraced
def test_changes_behave_as_in_a_dict(
    first: dict[bytes, int],
    changes: list[Mapping[bytes, int | None]],
) -> None:
    shards, expected = Shards.of(first), dict(first)
    for change in changes:
        before, shown = shards, dict(expected)
        put = {name: value for name, value in change.items() if value is not None}
        shards = shards.changed(put, change.keys() - put.keys())
        expected = {
            name: value for name, value in {**expected, **change}.items() if value is not None
        }
        assert dict(shards) == expected
        assert len(shards) == len(expected)
        assert dict(before) == shown


def test_a_change_copies_one_part() -> None:
    first = Shards.of({b"%d" % number: number for number in range(1000)})
    second = first.changed({}, [b"7"])
    assert sum(one is not other for one, other in zip(first.parts, second.parts, strict=True)) == 1
    assert first.changed({}) is first


def test_names_are_redistributed_when_there_are_many_more() -> None:
    shards = Shards.of({b"": 0})
    shards = shards.changed({b"%d" % number: number for number in range(2047)})
    assert len(shards.parts) == 1
    shards = shards.changed({b"x": 1})
    assert len(shards.parts) == 16
    assert len(shards) == 2049


def test_differences_are_found_by_shard() -> None:
    first = Shards.of({b"%d" % number: number for number in range(1000)})
    second = first.changed({b"7": -1, b"new": 0}, [b"8", b"x"])
    assert sorted(differing(first, second)) == [b"7", b"8", b"new"]
    assert sorted(differing(first, Shards.of({b"7": 7}))) == sorted(set(first) - {b"7"})


def test_keys_differ_if_their_objects_differ() -> None:
    one, equal, other = [1], [1], [2]
    old = {"a": one, "b": one, "c": one}
    assert differing(old, old) == []
    assert differing(old, dict(old)) == []
    assert differing(old, {"a": one, "b": equal, "c": other}) == ["b", "c"]
    assert differing(old, {"c": one, "b": equal, "d": one}) == ["b", "d", "a"]
    assert differing(old, {"b": one, "a": one, "c": one}) == []


def test_names_in_one_mapping_only() -> None:
    first = Shards.of({b"%d" % number: number for number in range(1000)})
    second = first.changed({b"7": -1, b"new": 0}, [b"8"])
    assert only_in_one(first, first) == []
    assert sorted(only_in_one(first, second)) == [b"8", b"new"]
    assert sorted(only_in_one({1: 1, 2: 2}, {2: 0, 3: 0})) == [1, 3]
