"""The truth about the nodes, and the events that change it.

An event is one word:

| word | meaning |
|---|---|
| `off:1`, `spf:2-12`, `listed:all` | a condition begins on node 1, on a group, or on all nodes |
| `banned:1@ns2` | the same, but only for one server of a cluster |
| `end-off:1` | that condition ends |
| `drain:1`, `undrain:1`, `reset:1` | the operator's commands |
| `add`, `add-dead-filter` | a reload adds a node, which may have a condition |
| `restart@ns1`, `rebuild@ns1` | a name server restarts, with or without its saved state |
| `upgrade@ns1` | it restarts with each node's past, but without the verdicts |
| `repair` | all that began during the sequence ends, drains too |

The world settles before each event, unless its word begins with `+`: it then follows in seconds.
"""

import re
from functools import cache
from typing import NamedTuple

from simulation.conditions import CONDITIONS, Effect, effect_of, seen
from simulation.setups import Setup, pool_of, tier_of

_WORD = re.compile(r"(\+?)([a-z0-9-]+)(?::([\d-]+|all))?(?:@(ns\d))?")
_GROUPS = ("1", "7-12", "2-12")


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
        if self.node in (None, "all"):
            return self.node == "all"
        first, _, last = self.node.partition("-")
        return int(first) <= node.number <= int(last or first)


class Node(NamedTuple):
    """A mail filter.

    - `conditions` has a pair (name, server) for each server that meets a condition.
    - `known_to` are the servers that have seen it work, undisturbed, since they last forgot it.
    - `was_first_seen_rejecting`: it has rejected every message before a server saw it work.
    - `passed` and `failed` have a pair (server, step) for all that a server may have seen since it
      last forgot the node. `proved` are the passes that it has had the time to see.
    - `passed_ever` are the steps that it has passed at any time.
    - `is_new`: a reload has added it, and no server has counted it as healthy.
    """

    number: int
    conditions: frozenset
    is_drained: bool = False
    known_to: frozenset = frozenset()
    was_first_seen_rejecting: bool = False
    passed: frozenset = frozenset()
    failed: frozenset = frozenset()
    proved: frozenset = frozenset()
    passed_ever: frozenset = frozenset()
    is_new: bool = False

    @property
    def names(self):
        return _names(self.conditions)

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

    def seen_by(self, server, setup, family="ipv4"):
        return seen(self.met_by(server, family), "samples" in setup.has)

    def always_fails(self, server, step):
        """Return whether a server has seen it fail a step, and never give another reply to it."""
        # A node that rejects the control rejects the samples too.
        has_rejected = step != "control" and (server, "control") in self.failed
        return (server, step) in self.failed - self.passed and not has_rejected

    def disturbs(self, server, family="ipv4"):
        """Return whether a server's checks meet something that real mail does not."""
        met = self.met_by(server, family)
        return any(CONDITIONS[name].effect is Effect.CHECKS_ONLY for name in met)


class World(NamedTuple):
    setup: Setup
    nodes: tuple

    @classmethod
    def of(cls, setup):
        nodes = (Node(n + 1, frozenset()) for n in range(len(setup.tiers)))
        return cls(setup, tuple(one._replace(conditions=_at_first(setup, one)) for one in nodes))

    def node_at(self, address):
        return self.nodes[int(address.replace(":", ".").rpartition(".")[2]) - 1]

    def after(self, event):
        """Return the world after an event; what it does to the servers is in `name_servers.py`."""
        if event.name.startswith("add"):
            # A new node is a copy of the others, and meets what they all meet.
            shared = frozenset.intersection(*(node.conditions for node in self.nodes))
            own = _pairs(event.name.split("-", 1)[1:], self.setup.servers)
            nodes = (*self.nodes, Node(len(self.nodes) + 1, shared | own, is_new=True))
        else:
            nodes = (self._changed(node, event) for node in self.nodes)
        return self._replace(nodes=tuple(_with_impressions(node, self.setup) for node in nodes))

    def _changed(self, node, event):
        servers = [event.server] if event.server else self.setup.servers
        if event.name == "repair":
            lasting = _at_first(self.setup, node)
            return node._replace(conditions=node.conditions & lasting, is_drained=False)
        if event.name == "rebuild" or (event.name == "reset" and event.concerns(node)):
            return _forgotten(node, servers)._replace(is_new=node.is_new and event.name == "reset")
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
        return self._replace(nodes=tuple(_settled(node, self.setup) for node in self.nodes))

    def admitting(self, numbers):
        """Return the world in which these nodes are no longer new."""
        nodes = (one._replace(is_new=False) if one.number in numbers else one for one in self.nodes)
        return self._replace(nodes=tuple(nodes))

    def events(self):
        """Yield the word of each event that can happen now; of nodes that are alike, take one."""
        setup, has = self.setup, ("", *self.setup.has.split())
        names = [name for name, condition in CONDITIONS.items() if condition.needs in has]
        distinct = {
            (node[1:], tier_of(setup, node.number), pool_of(setup, node.number)): node.number
            for node in reversed(self.nodes)
        }
        places, words = sorted(distinct.values()), []
        if setup.tries:
            names, places = setup.tries.split(), _GROUPS
        for place in (*places, "all"):
            for name in names:
                words += [f"{name}:{place}", f"end-{name}:{place}"]
                if len(setup.servers) > 1 and CONDITIONS[name].effect is Effect.CHECKS_ONLY:
                    words += [f"{name}:{place}@{server}" for server in setup.servers[:2]]
            words += [f"drain:{place}", f"undrain:{place}"] * (place != "all")
        same = self.after(Event.of("restart"))
        worlds = {self.after(Event.of(word)): word for word in reversed(words)}
        yield from (word for world, word in reversed(worlds.items()) if world != same)
        yield from (f"reset:{place}" for place in places)
        yield from ("restart@ns1", "rebuild@ns1", *["upgrade@ns1"] * bool(setup.tries))
        if len(self.nodes) == len(setup.tiers):
            faults = [
                name for name in names if effect_of((name,)) not in (Effect.NONE, Effect.DELAYS)
            ]
            yield from ("add", "add-off", *(f"add-{name}" for name in faults))


def _at_first(setup, node):
    events = map(Event.of, setup.at_first.split())
    return _pairs([one.name for one in events if not one.node or one.concerns(node)], setup.servers)


def _steps(node, setup, outcome):
    """Return a pair (server, step) for each step that has "passed", or that has "failed"."""
    return {
        (server, step)
        for server in setup.servers
        for step in getattr(node.seen_by(server, setup), outcome)
    }


@cache
def _with_impressions(node, setup):
    if "after-queue" in node.names and not node.known_to and node.names & {"bounces-data", "spf"}:
        node = node._replace(was_first_seen_rejecting=True)
    passed = _steps(node, setup, "passed")
    over_ipv6 = node.seen_by("ns1", setup, "ipv6").passed if "ipv6" in setup.has else ()
    return node._replace(
        passed=node.passed | passed,
        failed=node.failed | _steps(node, setup, "failed"),
        passed_ever=node.passed_ever.union((step for _, step in passed), over_ipv6),
    )


@cache
def _settled(node, setup):
    habits = set(setup.at_first.split()) & {"no-scanner", "after-queue"}
    known_to = node.known_to.union(each for each in setup.servers if node.met_by(each) <= habits)
    return node._replace(known_to=known_to, proved=node.proved | _steps(node, setup, "passed"))


def _forgotten(node, servers):
    kept = {
        field: frozenset(pair for pair in getattr(node, field) if pair[0] not in servers)
        for field in ("passed", "failed", "proved")
    }
    return node._replace(known_to=node.known_to.difference(servers), **kept)


@cache
def _names(conditions):
    return frozenset(name for name, _ in conditions)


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
