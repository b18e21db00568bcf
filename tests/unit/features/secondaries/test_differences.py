"""Tests the differences between zone versions, and the length of the IXFR journal."""

import struct
from functools import reduce

import pytest

from rrdns.features.secondaries import differences
from rrdns.features.secondaries.differences import apply, difference, followed, serial_of, since
from rrdns.features.secondaries.model import NO_CHANGES, Change, Journal
from rrdns.model.zones import RRset

A1, A2, A3 = (b"\xc0\0\2" + bytes([number]) for number in (1, 2, 3))


def zone(**sets: tuple[int, tuple[bytes, ...]]) -> dict[tuple[bytes, int], RRset]:
    """Return RRsets of type A by owner."""
    return {
        (name.encode(), 1): RRset(1, ttl_seconds, rdatas)
        for name, (ttl_seconds, rdatas) in sets.items()
    }


CASES = [
    (zone(), zone(), (), ()),
    (zone(a=(60, (A1,))), zone(a=(60, (A1,))), (), ()),
    (zone(), zone(a=(60, (A1,))), (), ((b"a", (A1,)),)),
    (zone(a=(60, (A1,))), zone(), ((b"a", (A1,)),), ()),
    (zone(a=(60, (A1, A2))), zone(a=(60, (A2, A3))), ((b"a", (A1,)),), ((b"a", (A3,)),)),
    (zone(a=(60, (A1, A2))), zone(a=(30, (A1, A2))), ((b"a", (A1, A2)),), ((b"a", (A1, A2)),)),
]


@pytest.mark.parametrize(("old", "new", "removed", "added"), CASES)
def test_a_change_leads_from_one_version_to_the_other(
    old: dict[tuple[bytes, int], RRset],
    new: dict[tuple[bytes, int], RRset],
    removed: tuple[tuple[bytes, tuple[bytes, ...]], ...],
    added: tuple[tuple[bytes, tuple[bytes, ...]], ...],
) -> None:
    lost, gained = difference(old, new)
    assert tuple((owner, rrset.rdatas) for owner, rrset in lost) == removed
    assert tuple((owner, rrset.rdatas) for owner, rrset in gained) == added
    assert apply(old, lost, gained) == new


def test_the_same_object_is_no_change() -> None:
    rrset = RRset(1, 60, (A1,))
    assert difference({(b"a", 1): rrset}, {(b"a", 1): rrset}) == ((), ())


def test_a_change_that_does_not_fit_is_refused() -> None:
    old = zone(a=(60, (A1,)))
    assert apply(old, [(b"b", RRset(1, 60, (A1,)))], ()) is None
    assert apply(old, [(b"a", RRset(1, 60, (A2,)))], ()) is None
    assert apply(old, (), [(b"a", RRset(1, 60, (A1,)))]) is None


def soa(serial: int) -> bytes:
    return bytes(2) + struct.pack("!5I", serial, 0, 0, 0, 0)


def change(before: int, records: int = 1) -> Change:
    rrset = RRset(1, 60, (A1,) * records)
    return Change(soa(before), soa(before + 1), ((b"a", rrset),), ())


def journal(*changes: Change) -> Journal:
    return reduce(followed, changes, NO_CHANGES)


def test_the_journal_gives_the_changes_since_a_serial() -> None:
    found = journal(change(5), change(6), change(7))
    assert [serial_of(each.before) for each in since(found, 6, soa(8)) or ()] == [6, 7]
    assert since(found, 4, soa(8)) is None
    assert since(found, 8, soa(8)) is None


def test_the_journal_is_of_no_use_where_it_misses_a_change() -> None:
    found = journal(change(5), change(6))
    assert since(found, 6, soa(8)) is None
    assert since(NO_CHANGES, 6, soa(8)) is None
    assert followed(found, change(8)) == journal(change(8))


def test_the_journal_is_bounded_in_changes_and_in_records(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(differences, "MAX_CHANGES", 2)
    monkeypatch.setattr(differences, "MAX_RECORDS", 5)
    found = journal(change(1), change(2), change(3))
    assert [serial_of(each.before) for each in found.changes] == [2, 3]
    found = followed(found, change(4, records=4))
    assert [serial_of(each.before) for each in found.changes] == [3, 4]
    assert found.records == 5
    assert followed(found, change(5, records=6)) == NO_CHANGES
