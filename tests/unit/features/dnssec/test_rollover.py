"""Tests key rollover and DNSSEC withdrawal step by step, and the refusal of unsafe steps."""

from collections.abc import Sequence

import pytest
from support.worlds.signing import NOW, make_key
from support.worlds.snapshots import contents, host

from rrdns.features.dnssec.keys import Key, Timing
from rrdns.features.dnssec.records import ds_rdata, wanted_at_parent
from rrdns.features.dnssec.rollover import (
    Parent,
    ParentState,
    Phase,
    UnsafeError,
    begin_roll,
    begin_withdrawal,
    check_gone,
    compare,
    first_timing,
    follow_parent,
    longest_ttl,
    next_step,
    note_ds_gone,
    note_ds_seen,
    outdated_seconds,
    parent_step,
    phase,
)
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


def merged(keys: Sequence[Key], changed: Sequence[Key]) -> list[Key]:
    """Return `keys`, with each key in `changed` replacing its earlier version."""
    found = {key.private: key for key in keys}
    return list((found | {key.private: key for key in changed}).values())


def parent(*keys: Key, at: int = 0, ttl: int = 7) -> Parent:
    return Parent(frozenset(ds_rdata(ZONE, key) for key in keys), ttl, at)


@pytest.mark.parametrize("timing", [Timing(1, 1, 1, sync_publish=1), Timing()])
def test_a_roll(timing: Timing) -> None:
    old = make_key(ZONE, timing)
    times, changed = begin_roll([old], 98, 1000)
    new = make_key(ZONE, times)
    keys = merged([old, new], changed)
    old = keys[0]
    # Both keys sign; the parent keeps the old DS until all caches have the new key.
    assert [key.is_active(1000) for key in keys] == [True, True]
    assert (phase(keys, 1000), wanted_at_parent(keys, 1000)) == (Phase.NEW_KEY, (old,))
    assert next_step(keys, 1000)[1] == 1100
    with pytest.raises(UnsafeError, match="not in all caches yet: wait 50 s"):
        note_ds_seen(keys, 5, 1050)
    with pytest.raises(UnsafeError, match="a key change is in progress"):
        begin_roll(keys, 98, 1050)
    assert (phase(keys, 1100), wanted_at_parent(keys, 1100)) == (Phase.NEW_DS, (new,))
    assert "--ds-seen" in next_step(keys, 1100)[0]
    gone = make_key(ZONE, Timing(1, 1, 1, delete=5))
    assert gone not in note_ds_seen([*keys, gone], 5, 1100)
    # The rollover does not advance while the parent still has the old DS.
    assert follow_parent(ZONE, keys, parent(old), 5, 1200) == []
    assert follow_parent(ZONE, keys, parent(old, new), 5, 1200) == []
    keys = merged(keys, follow_parent(ZONE, keys, parent(new), 5, 1200))
    assert (phase(keys, 1200), next_step(keys, 1200)[1]) == (Phase.OLD_KEY, 1207)
    assert note_ds_seen(keys, 5, 1206) == []
    assert [key.is_active(1206) for key in keys] == [True, True]
    assert [key.is_published(1207) for key in keys] == [False, True]
    assert (phase(keys, 1207), next_step(keys, 1207)) == (Phase.SIGNED, ("nothing to do", None))
    assert wanted_at_parent(keys, 1207) == (keys[1],)


def test_a_withdrawal() -> None:
    keys: Sequence[Key] = [make_key(ZONE)]
    with pytest.raises(UnsafeError, match="begin with `rrdns dnssec withdraw`"):
        note_ds_gone(keys, 5, 1000)
    with pytest.raises(UnsafeError, match="start one with `rrdns dnssec roll`"):
        note_ds_seen(keys, 5, 1000)
    keys = begin_withdrawal(keys, 1000)
    assert (phase(keys, 1000), wanted_at_parent(keys, 1000)) == (Phase.WITHDRAWING, ())
    assert "--ds-gone" in next_step(keys, 1000)[0]
    with pytest.raises(UnsafeError, match="a key change is in progress"):
        begin_withdrawal(keys, 1000)
    assert follow_parent(ZONE, keys, parent(*keys), 5, 1100) == []
    keys = follow_parent(ZONE, keys, parent(), 5, 1100)
    assert (phase(keys, 1106), next_step(keys, 1106)[1]) == (Phase.LEAVING, 1107)
    assert note_ds_gone(keys, 5, 1106) == []
    assert not keys[0].is_published(1107)


def test_the_parents_ds_are_compared_with_the_keys() -> None:
    key, other = make_key(ZONE), make_key(ZONE, Timing(2, 2, 2))
    assert compare(ZONE, [key], None) is ParentState.NOT_ASKED
    assert compare(ZONE, [key], parent(at=5)) is ParentState.MISSING
    assert compare(ZONE, [key], parent(other, at=5)) is ParentState.FOREIGN
    assert compare(ZONE, [key], parent(other, key, at=5)) is ParentState.MATCH
    # Some parents publish a DS with only a SHA-1 digest.
    old = ds_rdata(ZONE, key)[:3] + b"\1" + bytes(20)
    assert compare(ZONE, [key], Parent(frozenset([old]), 7, 5)) is ParentState.MATCH


def test_an_operator_can_be_wrong_about_the_parent() -> None:
    old = make_key(ZONE)
    times, changed = begin_roll([old], 98, 1000)
    new = make_key(ZONE, times)
    keys = merged([old, new], changed)
    check_gone(ZONE, keys, parent(new), 1100)
    check_gone(ZONE, keys, parent(), 1100)
    with pytest.raises(UnsafeError, match=f"still has the DS of the old key {old.tag}"):
        check_gone(ZONE, keys, parent(keys[0], new), 1100)
    leaving = begin_withdrawal([old], 1000)
    with pytest.raises(UnsafeError, match="still has a DS: rrdns continues automatically"):
        check_gone(ZONE, leaving, parent(make_key(ZONE, Timing(2, 2, 2))), 1100)


def test_remaining_steps_at_the_parent() -> None:
    old = [make_key(ZONE)]
    new = [make_key(ZONE, Timing(NOW, NOW, NOW))]
    assert parent_step(ParentState.MATCH, new, NOW) is None
    assert parent_step(ParentState.NOT_ASKED, old, NOW) is None
    assert "no DS yet" in (parent_step(ParentState.NOT_ASKED, new, NOW) or "")
    assert "submit the DS" in (parent_step(ParentState.MISSING, old, NOW) or "")
    assert "another key" in (parent_step(ParentState.FOREIGN, old, NOW) or "")


def test_other_name_servers_have_an_hour_for_a_change() -> None:
    alone = contents("", "example.com.")
    assert outdated_seconds(alone) == 3600
    assert outdated_seconds(contents("@ NS ns1", "example.com.")) == 7200
    assert first_timing(alone, 10) == Timing(10, 10, 10, sync_publish=3612)


def test_caches_have_an_answer_for_its_ttl() -> None:
    assert longest_ttl(contents("@ MX 10 mx", "example.com.")) == 3600
    assert longest_ttl(contents("@ 90000 MX 10 mx", "example.com.")) == 90000
    hosts = {"mx": host("mx.example.com.", "192.0.2.1", ttl_seconds=7200)}
    assert longest_ttl(contents("", "example.com.", hosts)) == 7200
