"""Tests that all servers agree on the last override, however etcd's events are delayed."""

import random
from collections.abc import Iterator

import pytest

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.override_records import Record, decode, encode, place_of
from rrdns.features.cluster.overrides import SharedOverrides
from rrdns.model.targets import Verdict
from rrdns.selection.overrides import NodeRole

PLACE = place_of("server1")
assert PLACE is not None
STEPS = 5000


class Store:
    """Simulates one etcd key, with its revisions and compare-and-swap writes."""

    def __init__(self) -> None:
        self.news: list[Item] = []

    def replace(self, value: bytes, revision: int) -> Item:
        """Write the key if it still has this revision, and return its current value."""
        if revision == len(self.news):
            self.news.append(Item(value, revision + 1))
        return self.news[-1]


class Server:
    """A simulated member that writes, receives events and reconnects, one step at a time."""

    def __init__(self, store: Store, chance: random.Random) -> None:
        self.overrides, self.store, self.chance = SharedOverrides(), store, chance
        self.heard = 0
        self.writes: Iterator[tuple[NodeRole, Record, int]] = iter(())
        self.request: tuple[bytes, int] | None = None
        self.reply: Item | None = None

    def step(self) -> None:
        """Take one random step: reconnect, receive an event, or advance a write."""
        draw = self.chance.random()
        if draw < 0.02:
            if self.request and not self.reply and self.chance.random() < 0.5:
                # The connection broke, but the write request still reached etcd.
                self.store.replace(*self.request)
            self.writes, self.request, self.reply = iter(()), None, None
            self.heard = len(self.store.news)
            self.overrides.catch_up({"server1": self.store.news[-1]} if self.store.news else {})
        elif draw < 0.5 and self.heard < len(self.store.news):
            self.overrides.follow("server1", self.store.news[self.heard])
            self.heard += 1
        elif self.request is None:
            self.writes = self.overrides.unshared()
            self.go_on()
        elif self.reply is None:
            self.reply = self.store.replace(*self.request)
        else:
            self.overrides.follow("server1", self.reply)
            self.go_on()

    def go_on(self) -> None:
        """Start the next write to etcd, if an override is waiting to be written."""
        self.request = self.reply = None
        for _, record, revision in self.writes:
            self.request = encode(record), revision
            return

    @property
    def is_done(self) -> bool:
        """Whether this server has received all events and written all its overrides."""
        return (
            self.heard == len(self.store.news)
            and self.request is None
            and self.overrides.are_shared(self.overrides.applied)
        )


@pytest.mark.parametrize("givers", [1, 3])
@pytest.mark.parametrize("seed", range(40))
def test_all_servers_agree(seed: int, givers: int) -> None:
    assert PLACE is not None
    chance = random.Random(seed)
    store = Store()
    servers = [Server(store, chance) for _ in range(3)]
    for number in range(chance.randint(1, 8)):
        giver = chance.randrange(givers)
        state = chance.choice([None, Verdict.UP, Verdict.DOWN])
        last = Record(state, float(number), f"ns{giver}")
        overrides = servers[giver].overrides
        overrides.applied[PLACE] = last
        for step in range(STEPS):
            # A single operator waits until the override is in etcd before setting the next. Several
            # operators do not wait for each other.
            if step > 9 and (givers > 1 or overrides.are_shared({PLACE: last})):
                break
            chance.choice(servers).step()
        else:
            pytest.fail("the order never came to etcd")
    for _ in range(STEPS):
        if all(server.is_done for server in servers):
            break
        chance.choice(servers).step()
    records = [server.overrides.applied[PLACE] for server in servers]
    assert all(record.is_same(decode(store.news[-1].value)) for record in records)
    if givers == 1:
        assert records[0].is_same(last)
