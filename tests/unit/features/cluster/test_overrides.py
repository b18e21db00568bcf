"""Tests how this server's overrides are synchronized with those in etcd."""

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.override_records import Record, encode, place_of
from rrdns.features.cluster.overrides import SharedOverrides
from rrdns.model.targets import Verdict

ONE = place_of("server1")
assert ONE is not None
DOWN, UP = Record(Verdict.DOWN, 100.0, "ns1"), Record(Verdict.UP, 200.0, "ns2")


def item(record: Record, revision: int = 1) -> Item:
    return Item(encode(record), revision)


def test_an_override_is_written_until_etcd_has_it() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    orders.applied[ONE] = DOWN
    assert not orders.are_shared({ONE: DOWN})
    writes = orders.unshared()
    assert next(writes) == (ONE, DOWN, 0)
    # Another server wrote an earlier override first, so the write is retried with its revision.
    orders.follow("server1", item(Record(Verdict.UP, 50.0, "ns2"), 7))
    assert next(writes) == (ONE, DOWN, 7)
    orders.follow("server1", item(DOWN, 8))
    assert list(writes) == []
    assert orders.are_shared({ONE: DOWN})


def test_a_new_override_of_another_server_is_followed_once() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    assert orders.follow("server1", item(DOWN)) == (ONE, DOWN)
    assert orders.follow("server1", item(DOWN, 2)) is None
    assert orders.follow("server1", None) is None
    assert (orders.applied, orders.synced) == ({ONE: DOWN}, {})


def test_a_late_event_does_not_restore_a_lifted_override() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    orders.applied[ONE] = DOWN
    writes = orders.unshared()
    assert next(writes) == (ONE, DOWN, 0)
    # The override is lifted while it is being written, and the watch event for that write arrives
    # afterwards.
    orders.applied[ONE] = UP
    assert orders.follow("server1", item(DOWN, 7)) is None
    orders.follow("server1", item(DOWN, 7))
    assert next(writes) == (ONE, UP, 7)
    orders.follow("server1", item(UP, 8))
    assert orders.follow("server1", item(DOWN, 7)) is None
    # The same override at a newer revision is applied, because another server may have set it
    # again.
    assert orders.follow("server1", item(DOWN, 9)) == (ONE, DOWN)


def test_an_override_that_comes_meanwhile_is_not_overwritten() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    orders.applied[ONE] = DOWN
    writes = orders.unshared()
    assert next(writes) == (ONE, DOWN, 0)
    assert orders.follow("server1", item(UP, 7)) == (ONE, UP)
    orders.follow("server1", item(UP, 7))
    assert list(writes) == []


def test_an_override_is_rewritten_with_current_times() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    orders.follow("server1", item(DOWN, 3))
    later = Record(Verdict.DOWN, 100.0, "ns1", age_seconds=60.0)
    orders.refresh({ONE: later})
    assert next(orders.unshared()) == (ONE, later, 3)
    orders.refresh({ONE: UP})
    assert orders.applied == {ONE: later}


def test_after_a_gap_the_later_override_counts() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    orders.applied[ONE] = DOWN
    assert orders.catch_up({"server1": item(UP, 9)}) == {ONE: UP}
    assert orders.applied == {ONE: UP}


def test_an_etcd_from_a_backup_brings_no_override_back() -> None:
    assert ONE is not None
    orders = SharedOverrides()
    orders.applied[ONE] = orders.synced[ONE] = UP
    # The saved revision is higher than etcd's, as it is after etcd was restored from a backup.
    orders.revisions[ONE] = 9
    assert orders.catch_up({"server1": item(DOWN, 2)}) == {}
    assert next(orders.unshared()) == (ONE, UP, 2)
    # An override that was set after the backup was restored is applied, despite its low revision.
    later = Record(None, 300.0, "ns2")
    orders.revisions[ONE] = 9
    assert orders.catch_up({"server1": item(later, 3)}) == {ONE: later}


def test_an_expiry_does_not_replace_a_later_override_after_a_write_conflict() -> None:
    orders = SharedOverrides()
    orders.follow("server1", item(DOWN, 3))
    orders.applied[ONE] = DOWN.expired()
    writes = orders.unshared()
    assert next(writes) == (ONE, DOWN.expired(), 3)
    assert orders.follow("server1", item(UP, 4)) == (ONE, UP)
    assert list(writes) == []


def test_a_late_expiry_does_not_lift_an_override_that_is_not_yet_written() -> None:
    orders = SharedOverrides()
    orders.follow("server1", item(DOWN, 3))
    orders.applied[ONE] = UP
    assert orders.follow("server1", item(DOWN.expired(), 4)) is None
    assert next(orders.unshared()) == (ONE, UP, 4)


def test_a_stale_member_that_writes_a_lost_key_again_brings_no_override_back() -> None:
    orders = SharedOverrides()
    orders.follow("server1", item(UP, 9))
    assert orders.catch_up({"server1": Item(encode(DOWN), 40, created=30)}) == {}
    assert next(orders.unshared()) == (ONE, UP, 40)
