"""Tests which evidence confirms, delays and cancels the steps of a key change."""

import pytest
from support.worlds.signing import make_key

from rrdns.features.dnssec.evidence import (
    HELD,
    follow_copy,
    follow_domains,
    follow_failed_lookup,
    follow_lookup,
    follow_servers,
    has_step_after,
    held,
    note_key_seen,
    note_unchecked_ds,
)
from rrdns.features.dnssec.keys import Timing
from rrdns.features.dnssec.records import ds_rdata
from rrdns.features.dnssec.rollover import Parent, Phase, UnsafeError, phase, with_times
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
# A rollover began at 1000. It asks for the new DS at 8000, and removes the old key at 20000.
OLD = make_key(ZONE, Timing(1, 1, 1, sync_publish=1, sync_delete=8000))
NEW = make_key(ZONE, Timing(1000, 1000, 1000, sync_publish=8000))
ROLLING = (OLD, NEW)
ENDING = (with_times(OLD, inactive=20000, delete=20000), NEW)
ONLY_OLD, ONLY_NEW = frozenset({OLD.dnskey}), frozenset({NEW.dnskey})
BOTH = ONLY_OLD | ONLY_NEW


def in_effect(keys, confirmed, now):
    return held(keys, confirmed, now, has_peers=True, has_resolver=True)


def parent(*keys):
    return Parent(frozenset(ds_rdata(ZONE, key) for key in keys), 7, 0)


@pytest.mark.parametrize(
    ("keys", "confirmed", "now", "expected"),
    [
        (ROLLING, 1000, 9000, Phase.NEW_KEY),
        (ROLLING, 8000, 9000, Phase.NEW_DS),
        (ENDING, 9000, 30000, Phase.OLD_KEY),
        (ENDING, 20000, 30000, Phase.SIGNED),
        # These files come from a peer that has already confirmed the new DS.
        (ENDING, 1000, 10000, Phase.OLD_KEY),
    ],
)
def test_a_due_step_is_held_until_it_is_confirmed(keys, confirmed, now, expected):
    assert phase(in_effect(keys, confirmed, now), now) is expected


@pytest.mark.parametrize("keys", [ROLLING, ENDING])
def test_nothing_is_held_if_there_is_nobody_to_ask(keys):
    assert held(keys, 1000, 30000, has_peers=False, has_resolver=False) == keys
    assert (has_step_after(keys, 7999), has_step_after(keys, 20000)) == (True, False)


@pytest.mark.parametrize(
    ("keys", "confirmed", "now", "answers", "silence", "ready", "then"),
    [
        (ROLLING, 1000, 5000, [BOTH], 0, None, 1000),
        (ROLLING, 1000, 9000, [BOTH], 0, None, 9000),
        (ROLLING, 1000, 9000, [BOTH, None], 59, None, 1000),
        (ROLLING, 1000, 9000, [BOTH, None], 60, 16002, 1000),
        (ROLLING, 1000, 1100, [ONLY_OLD], 0, None, 1000),
        (ROLLING, 1000, 5000, [frozenset()], 0, 12002, 1000),
        # The operator's word covers a silent server, but not one that lacks the key.
        (ROLLING, 8000, 5000, [None], 999, None, 8000),
        (ROLLING, 8000, 5000, [ONLY_OLD], 0, 12002, 5000),
        # A peer was restored from a backup. The old DS works unless another server lacks its key.
        (ROLLING, 9000, 9000, [ONLY_OLD], 0, 16002, 9000),
        (ENDING, 9000, 10000, [ONLY_OLD], 0, 17002, 9000),
        (ENDING, 9000, 10000, [ONLY_OLD, ONLY_NEW], 0, None, 9000),
        (ENDING, 9000, 10000, [None], 999, None, 9000),
    ],
)
def test_the_new_ds_needs_the_key_on_every_server(
    keys, confirmed, now, answers, silence, ready, then
):
    earlier = make_key(ZONE, Timing(0, 0, 0, 1, 1, sync_delete=1))
    keys = in_effect((*keys, earlier), confirmed, now)
    changed = [with_times(OLD, sync_delete=ready), with_times(NEW, sync_publish=ready)]
    decision = follow_servers(keys, confirmed, answers, silence, 7000, now)
    assert (list(decision.changed), decision.confirmed) == (changed if ready else [], then)


def test_the_cds_of_a_first_key_waits_too():
    keys = in_effect([NEW], 1000, 9000)
    assert keys[0].timing.sync_publish == HELD
    decision = follow_servers(keys, 1000, [frozenset()], 0, 7000, 9000)
    assert decision.changed == [with_times(NEW, sync_publish=16002)]


def test_the_old_key_stays_while_its_ds_is_at_the_parent():
    keys = in_effect(ENDING, 9000, 30000)
    assert follow_lookup(ZONE, keys, 9000, parent(OLD, NEW), 7, 30000) == ([OLD], 9000)
    assert follow_lookup(ZONE, keys, 9000, parent(NEW), 7, 30000) == ((), 30000)
    assert follow_lookup(ZONE, ENDING, 9000, parent(NEW), 7, 10000) == ([], 9000)
    assert follow_lookup(ZONE, ENDING[:1], 20000, parent(NEW), 7, 10000) == ([OLD], 10000)
    assert follow_domains(keys, 9000, 30000, has_old_ds=True) == ([OLD], 9000)
    assert follow_domains(keys, 9000, 30000, has_old_ds=False) == ((), 30000)
    assert follow_domains(ENDING, 9000, 10000, has_old_ds=False) == ((), 9000)


def test_failed_lookups_cancel_the_removal_unless_the_operator_has_checked():
    assert follow_failed_lookup(ENDING, 9000, 59, 10000) == ((), 9000)
    assert follow_failed_lookup(ENDING, 9000, 60, 10000) == ([OLD], 9000)
    confirmed = note_unchecked_ds(ENDING, 10000)
    assert follow_failed_lookup(ENDING, confirmed, 60, 10000) == ((), 20000)
    assert note_unchecked_ds(in_effect(ENDING, 9000, 30000), 30000) == 30000


def test_the_operator_vouches_for_silent_servers():
    assert note_key_seen(ROLLING, 1000, 5000) == note_key_seen(ROLLING, 8000, 5000) == 8000
    assert note_key_seen(in_effect(ROLLING, 1000, 9000), 1000, 9000) == 9000
    assert note_key_seen(ROLLING, 9000, 9000) == 9000
    with pytest.raises(UnsafeError, match="no new key is waiting"):
        note_key_seen(ENDING, 30000, 30000)


@pytest.mark.parametrize(
    ("keys", "now", "ready"),
    [(ROLLING, 1100, []), (ROLLING, 5000, [12002]), (ROLLING, 9000, [16002]), (ENDING, 9000, [])],
)
def test_a_key_that_is_read_late_gets_its_full_wait(keys, now, ready):
    changed = follow_copy(keys, ONLY_OLD, 7000, now)
    assert [key.timing.sync_publish for key in changed if key.dnskey == NEW.dnskey] == ready
