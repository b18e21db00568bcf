"""The truth about the nodes, and the events that change it.

An event is one word:

| word | meaning |
|---|---|
| `off:1`, `listed:all` | a condition begins on node 1, or on all nodes |
| `banned:1@ns2` | the same, but only for one server of a cluster |
| `end-off:1` | that condition ends |
| `drain:1`, `undrain:1`, `reset:1` | the operator's commands |
| `add`, `add-dead-filter` | a reload adds a node, which may have a condition |
| `restart@ns1`, `rebuild@ns1` | a name server restarts, with or without its saved state |
| `repair` | all that began during the sequence ends, drains too |

The world settles before each event, unless its word begins with `+`: it then follows in seconds.
"""

import re
from functools import cache
from typing import NamedTuple

from simulation.conditions import CONDITIONS, Effect, effect_of
from simulation.setups import Setup, pool_of, tier_of

_WORD = re.compile(r"(\+?)([a-z0-9-]+)(?::(\d|all))?(?:@(ns\d))?")


class Event(NamedTuple):
    is_quick: bool
    name: str
    node: str | None
    server: str | None

    @classmethod
    def of(cls, word):
        if not (match := _WORD.fullmatch(word)):
            raise ValueError(f"{word} is no event")
        return cls(bool(match[1]), *match.groups()[1:])

    def concerns(self, node):
        return self.node in ("all", str(node.number))


class Node(NamedTuple):
    """A mail filter.

    - `conditions` has a pair (name, server) for each server that meets a condition.
    - `known_to` are the servers that have seen it work, undisturbed, since they last forgot it.
    - `was_first_seen_rejecting`: it has rejected every message before a server saw it work.
    """

    number: int
    conditions: frozenset
    is_drained: bool = False
    known_to: frozenset = frozenset()
    was_first_seen_rejecting: bool = False

    @property
    def names(self):
        return {name for name, _ in self.conditions}

    @property
    def effect(self):
        return effect_of(self.names)

    @property
    def is_in_service(self):
        return not self.is_drained and "agent-drain" not in self.names

    @property
    def works(self):
        return self.is_in_service and self.effect is Effect.NONE

    def met_by(self, server, family="ipv4"):
        """Return the conditions that a server's checks meet."""
        return _met(self.conditions, server, family)

    def disturbs(self, server, family="ipv4"):
        """Return whether a server's checks meet something that real mail does not."""
        met = self.met_by(server, family)
        return any(CONDITIONS[name].effect is Effect.CHECKS_ONLY for name in met)


class World(NamedTuple):
    setup: Setup
    nodes: tuple

    @classmethod
    def of(cls, setup):
        conditions = _pairs(setup.at_first.split(), setup.servers)
        return cls(setup, tuple(Node(n + 1, conditions) for n in range(len(setup.tiers))))

    def after(self, event):
        """Return the world after an event; what it does to the servers is in `name_servers.py`."""
        if event.name.startswith("add"):
            # A new node is a copy of the others, and meets what they all meet.
            shared = frozenset.intersection(*(node.conditions for node in self.nodes))
            own = _pairs(event.name.split("-", 1)[1:], self.setup.servers)
            nodes = (*self.nodes, Node(len(self.nodes) + 1, shared | own))
        else:
            nodes = (self._changed(node, event) for node in self.nodes)
        return self._replace(nodes=tuple(map(_with_first_impression, nodes)))

    def _changed(self, node, event):
        servers = [event.server] if event.server else self.setup.servers
        if event.name == "repair":
            lasting = _pairs(self.setup.at_first.split(), servers)
            return node._replace(conditions=node.conditions & lasting, is_drained=False)
        if event.name == "rebuild" or (event.name == "reset" and event.concerns(node)):
            return node._replace(known_to=node.known_to.difference(servers))
        if not event.concerns(node):
            return node
        if event.name in ("drain", "undrain"):
            return node._replace(is_drained=event.name == "drain")
        pairs = _pairs([event.name.removeprefix("end-")], servers)
        ends = event.name.startswith("end-")
        return node._replace(
            conditions=node.conditions - pairs if ends else node.conditions | pairs
        )

    def settled(self):
        """Return the world after the servers have had time to look at it."""
        habits = set(self.setup.at_first.split()) & {"no-scanner", "after-queue"}
        nodes = (
            node._replace(
                known_to=node.known_to.union(
                    server for server in self.setup.servers if node.met_by(server) <= habits
                )
            )
            for node in self.nodes
        )
        return self._replace(nodes=tuple(nodes))

    def events(self):
        """Yield the word of each event that can happen now; of nodes that are alike, take one."""
        setup, has = self.setup, ("", *self.setup.has.split())
        names = [name for name, condition in CONDITIONS.items() if condition.needs in has]
        distinct = {
            (node[1:], tier_of(setup, node.number), pool_of(setup, node.number)): node.number
            for node in reversed(self.nodes)
        }
        words = []
        for place in (*sorted(distinct.values()), "all"):
            for name in names:
                words += [f"{name}:{place}", f"end-{name}:{place}"]
                if len(setup.servers) > 1 and CONDITIONS[name].effect is Effect.CHECKS_ONLY:
                    words += [f"{name}:{place}@{server}" for server in setup.servers[:2]]
            words += [f"drain:{place}", f"undrain:{place}"] * (place != "all")
        worlds = {self.after(Event.of(word)): word for word in reversed(words)}
        yield from (word for world, word in reversed(worlds.items()) if world != self)
        yield from (f"reset:{number}" for number in sorted(distinct.values()))
        yield from ("restart@ns1", "rebuild@ns1")
        if len(self.nodes) == len(setup.tiers):
            faults = [
                name for name in names if effect_of([name]) not in (Effect.NONE, Effect.DELAYS)
            ]
            yield from ("add", "add-off", *(f"add-{name}" for name in faults))


def _with_first_impression(node):
    if "after-queue" in node.names and not node.known_to and node.names & {"bounces-data", "spf"}:
        return node._replace(was_first_seen_rejecting=True)
    return node


@cache
def _met(conditions, server, family):
    return frozenset(
        name
        for name, meeting in conditions
        if meeting == server and CONDITIONS[name].family in ("", family)
    )


def _pairs(names, servers):
    if unknown := set(names) - CONDITIONS.keys():
        raise ValueError(f"{unknown.pop()} is no condition")
    return frozenset((name, server) for name in names for server in servers)
