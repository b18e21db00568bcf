"""Runs the decisions of a key change against a simulated peer, parent and resolver.

The world knows what caches may hold, and judges each step by that. The peer goes silent and is
restored from old backups, the DS comes and goes, lookups fail, and the server is off for days.
Nothing changes twice while the server is off, because no rule could notice that.
"""

from random import Random

import pytest
from support.worlds.signing import DAY, NOW, make_key

from rrdns.features.dnssec import evidence
from rrdns.features.dnssec.keys import Timing
from rrdns.features.dnssec.records import ds_rdata, wanted_at_parent
from rrdns.features.dnssec.rollover import (
    PROPAGATION_SECONDS,
    Parent,
    begin_roll,
    begin_withdrawal,
)
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
OLD = make_key(ZONE, Timing(1, 1, 1, sync_publish=1))
ZONE_TTL = 3600
OLD_SECONDS = ZONE_TTL + PROPAGATION_SECONDS
STEP_SECONDS = 900


class Server:
    """What a server keeps over a restart, and its reactions to what it sees."""

    def __init__(self, files):
        self.files = {key.dnskey: key for key in files}
        self.confirmed = NOW

    def keys(self, now):
        files = list(self.files.values())
        return evidence.held(files, self.confirmed, now, has_peers=True, has_resolver=True)

    def see_peer(self, answer, silent_seconds, now):
        keys = self.keys(now)
        self.apply(
            evidence.follow_servers(
                keys, self.confirmed, [answer], silent_seconds, OLD_SECONDS, now
            )
        )

    def see_parent(self, parent, silent_seconds, now):
        keys = self.keys(now)
        if parent is None:
            self.apply(evidence.follow_failed_lookup(keys, self.confirmed, silent_seconds, now))
        else:
            wait = parent.ttl_seconds + PROPAGATION_SECONDS
            self.apply(evidence.follow_lookup(ZONE, keys, self.confirmed, parent, wait, now))

    def apply(self, decision):
        assert not any(
            evidence.HELD in (k.timing.delete, k.timing.sync_delete) for k in decision[0]
        )
        self.files |= {key.dnskey: key for key in decision.changed}
        self.confirmed = decision.confirmed


class World:
    """A zone whose key is rolled or withdrawn, and the truth about its peer and its parent."""

    def __init__(self, seed, make_server=Server):
        self.random, self.now = Random(seed), NOW
        self.ds_ttl = self.random.choice((300, 3600, 4 * 3600))
        if seed % 4:
            timing, changed = begin_roll([OLD], OLD_SECONDS, NOW)
            self.new = [make_key(ZONE, timing)]
        else:
            self.new, changed = [], begin_withdrawal([OLD], NOW)
        self.server = make_server([*changed, *self.new])
        self.at_parent, self.at_peer = [OLD], [OLD]
        self.is_peer_silent = self.is_resolver_silent = self.asks_for_new_ds = False
        self.is_over = False
        # Until when caches may hold the old DS, and the peer's DNSKEY records without the new key.
        self.old_ds_until = self.old_dnskey_until = NOW

    def disturb(self):
        """Change one thing at random, or nothing."""
        match self.random.randrange(24):
            case 0:
                self.is_peer_silent = True
            case 1 | 2 | 3:
                self.is_peer_silent = False
            case 4:
                self.is_resolver_silent = True
            case 5 | 6 | 7:
                self.is_resolver_silent = False
            case 8:
                self.at_peer = [OLD]
            case 9 | 10 | 11:
                self.at_peer = [OLD, *self.new]
            case 12:
                self.at_parent = self.random.choice(([OLD], [OLD, *self.new]))
            case 13 | 14 | 15:
                self.follow_cds()

    def follow_cds(self):
        self.at_parent = list(wanted_at_parent(self.server.keys(self.now), self.now))

    def live(self, seconds):
        """Let time pass without queries, then let the server query for a minute."""
        for pause, silent_seconds in ((seconds, 0), (60, 60)):
            self.now += pause
            if any(key.dnskey == OLD.dnskey for key in self.at_parent):
                self.old_ds_until = self.now + self.ds_ttl
            if self.at_peer == [OLD]:
                self.old_dnskey_until = self.now + ZONE_TTL
            self.judge()
            answer = frozenset(key.dnskey for key in self.at_peer)
            self.server.see_peer(None if self.is_peer_silent else answer, silent_seconds, self.now)
            self.judge()
            rdatas = frozenset(ds_rdata(ZONE, key) for key in self.at_parent)
            parent = None if self.is_resolver_silent else Parent(rdatas, self.ds_ttl, self.now)
            self.server.see_parent(parent, silent_seconds, self.now)
            self.judge()
            if self.is_over:
                return

    def judge(self):
        keys = self.server.keys(self.now)
        wanted = {key.dnskey for key in wanted_at_parent(keys, self.now)}
        asks = any(key.dnskey in wanted for key in self.new)
        if asks and not self.asks_for_new_ds:
            assert self.now >= self.old_dnskey_until, "the new DS is requested too early"
        self.asks_for_new_ds = asks
        if not any(key.dnskey == OLD.dnskey and key.is_active(self.now) for key in keys):
            assert self.now >= self.old_ds_until, "a cached DS still needs the old key"
            self.is_over = True


def run(world):
    for _ in range(120):
        if world.is_over:
            return
        world.disturb()
        is_off = world.random.random() < 0.03
        world.live(world.random.randrange(7 * DAY) if is_off else STEP_SECONDS)
    # Once the faults have ended, the change must end too.
    world.is_peer_silent = world.is_resolver_silent = False
    world.at_peer = [OLD, *world.new]
    deadline = world.now + OLD_SECONDS + world.ds_ttl + PROPAGATION_SECONDS + 6 * STEP_SECONDS
    while not world.is_over:
        assert world.now < deadline, "the key change does not end"
        world.follow_cds()
        world.live(STEP_SECONDS)


@pytest.mark.parametrize("count", [20, pytest.param(300, marks=pytest.mark.slow)])
def test_no_key_is_retired_while_a_cached_ds_may_need_it(count):
    for seed in range(count):
        try:
            run(World(seed))
        except AssertionError as error:
            error.add_note(f"seed {seed}")
            raise
