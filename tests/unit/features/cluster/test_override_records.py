import json
from dataclasses import replace
from itertools import islice

import pytest

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.override_records import (
    Record,
    decode,
    decode_all,
    encode,
    encode_all,
    implied,
    place_of,
    record,
    refreshed,
    succeeding,
)
from rrdns.features.cluster.overrides import SharedOverrides
from rrdns.model.targets import Override, Verdict

NOW = 1_764_000_000.0
HERE, THERE = ("server1", None), ("server2", "primary")
DOWN = Record(Verdict.DOWN, NOW, "ns1", "new disks", 0.0, 7200.0)
LATER = Record(Verdict.UP, NOW + 5, "ns2")
LIFTED = Record(None, NOW + 9, "ns1")


# --- converting between overrides and their records in etcd -------------------------------------


def test_an_override_becomes_a_record_and_holds_elsewhere() -> None:
    given = Override(Verdict.DOWN, NOW, NOW + 7200, "new disks")
    assert record(given, "ns1", NOW) == DOWN
    # On a machine whose clock is ten minutes slow, the override still lasts just as long.
    slow = NOW - 600
    assert DOWN.override(slow) == Override(Verdict.DOWN, slow, slow + 7200, "new disks")
    forever = Override(Verdict.UP, NOW)
    assert record(forever, "ns1", NOW).override(NOW) == forever


def test_a_record_of_nothing_means_no_override() -> None:
    assert record(None, "ns1", NOW) == Record(None, NOW, "ns1")
    assert LIFTED.override(NOW) is None
    assert replace(DOWN, left_seconds=0.0).override(NOW) is None


def test_times_are_refreshed_for_members_that_join_later() -> None:
    record = refreshed(DOWN, NOW - 60, 40.0, NOW)
    assert (record.age_seconds, record.left_seconds) == (60.0, 40.0)
    assert record.is_same(DOWN)
    assert refreshed(DOWN, NOW + 9, None, NOW).age_seconds == 0.0
    assert refreshed(DOWN, NOW, None, NOW).left_seconds is None


# --- reconciling local overrides with etcd after a reconnect ------------------------------------


def settle(applied, synced, stored):
    """Return the records to apply and the records to write after a reconnect."""
    shared = SharedOverrides()
    shared.applied, shared.synced = dict(applied), dict(synced)
    follow = shared.catch_up({"server1": Item(encode(stored[HERE]), 1)} if stored else {})
    return follow, {place: each for place, each, _ in islice(shared.unshared(), 1)}


@pytest.mark.parametrize(
    ("applied", "synced", "stored", "follow", "write"),
    [
        # The local override and the one in etcd are the same: nothing to do.
        (DOWN, DOWN, DOWN, None, None),
        (DOWN, None, replace(DOWN, age_seconds=30.0), None, None),
        # Only etcd has changed: its override wins, whatever the timestamps are.
        (None, None, DOWN, DOWN, None),
        (LATER, LATER, DOWN, DOWN, None),
        # Only the local override has changed: it is written to etcd.
        (DOWN, None, None, None, DOWN),
        (LIFTED, DOWN, DOWN, None, LIFTED),
        # Both the local override and etcd have changed: the later override wins.
        (DOWN, None, LATER, LATER, None),
        (LATER, None, DOWN, None, LATER),
        # An expiry ends its own override, and no other, whatever the timestamps are.
        (DOWN.expired(), DOWN, DOWN, None, DOWN.expired()),
        (DOWN, None, DOWN.expired(), DOWN.expired(), None),
        (DOWN.expired(), DOWN, LATER, LATER, None),
        (LATER.expired(), LATER, DOWN, DOWN, None),
        # A record that has disappeared from etcd was lost, so it is written again.
        (LIFTED, LIFTED, None, None, LIFTED),
    ],
)
def test_the_last_override_counts(
    applied: Record | None,
    synced: Record | None,
    stored: Record | None,
    follow: Record | None,
    write: Record | None,
) -> None:
    def at(each: Record | None) -> dict[tuple[str, str | None], Record]:
        return {} if each is None else {HERE: each}

    assert settle(at(applied), at(synced), at(stored)) == (at(follow), at(write))


def test_an_order_is_later_than_the_one_it_replaces_even_on_a_slow_clock() -> None:
    assert succeeding(DOWN, LATER).stamp > LATER.stamp
    assert succeeding(LATER, DOWN) == succeeding(LATER, None) == LATER


def test_after_a_restart_changes_without_a_record_get_one() -> None:
    held = Override(Verdict.DOWN, NOW - 100)
    records = implied({HERE: DOWN, ("x", None): LIFTED}, {THERE: held}, "ns1", NOW + 7200)
    # An override that expired while the server was down is lifted with its original timestamp, so
    # that any override set since then wins.
    assert records[HERE] == Record(None, DOWN.stamp, "ns1")
    assert records[THERE] == Record(Verdict.DOWN, NOW - 100, "ns1", "", 7300.0, None)
    assert records["x", None] == LIFTED
    timed = replace(held, until=NOW + 7200)
    assert implied({THERE: DOWN}, {THERE: timed}, "ns1", NOW) == {THERE: DOWN}
    for kept in (LIFTED, LATER, DOWN):
        assert implied({THERE: kept}, {THERE: held}, "ns1", NOW)[THERE].override(NOW) == held


def test_an_override_that_is_missing_before_its_time_is_not_lifted_everywhere() -> None:
    assert implied({HERE: DOWN}, {}, "ns1", NOW + 100) == {}


def test_after_a_restart_the_store_knows_whether_an_endless_override_was_lifted() -> None:
    applied = implied({HERE: LATER}, {}, "ns1", NOW + 100)
    assert applied == {}
    assert settle(applied, {HERE: LATER}, {HERE: LATER})[0] == {HERE: LATER}
    assert settle(applied, {HERE: LATER}, {HERE: LIFTED})[0] == {HERE: LIFTED}


# --- encoding and parsing records ---------------------------------------------------------------


@pytest.mark.parametrize("one", [DOWN, LATER, LIFTED])
def test_a_record_travels_as_json(one: Record) -> None:
    assert decode(encode(one)) == one
    assert decode_all(encode_all({HERE: one, THERE: one})) == {HERE: one, THERE: one}


@pytest.mark.parametrize(
    "change",
    [
        {"state": "unknown"},
        {"state": "dwon"},
        {"stamp": "now"},
        {"stamp": True},
        {"stamp": 1e300},
        {"left": float("nan")},
        {"reason": ["x"]},
        {"age": None},
    ],
)
def test_a_hostile_record_is_none(change: dict[str, object]) -> None:
    assert decode(json.dumps({**json.loads(encode(DOWN)), **change}).encode()) is None


@pytest.mark.parametrize("value", [b"", b"[]", b"\xff", b"{}", b"[" * 5000, b"[" * 4000])
def test_an_invalid_record_is_parsed_as_none(value: bytes) -> None:
    assert decode(value) is None


def test_places_are_read_from_keys() -> None:
    assert place_of("server1") == HERE
    assert place_of("server2/primary") == THERE
    assert [place_of(text) for text in ("", "/a", "a/")] == [None] * 3
    assert decode_all({"": "x", "server1": "x", "/": encode(DOWN).decode()}) == {}
