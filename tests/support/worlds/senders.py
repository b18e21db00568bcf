"""A seeded simulation of senders, resolvers, faulty and busy nodes, and their health checks.

The state machine and the selection are the real ones. Time is simulated. Senders
act as Postfix does: they shuffle an answer and go on to the next address after a failure.
"""

import heapq
import itertools
import random
from dataclasses import dataclass, field

from rrdns.health.state import new_state, next_seconds, step
from rrdns.model.hosts import Host, Member
from rrdns.model.names import from_text
from rrdns.model.targets import CheckKind, Family, ProbeResult, ProbeSettings, Reason, Target
from rrdns.selection.select import select

TTL = 60
RESOLVERS = 24
SENDERS_TIMEOUT, RETRY_SECONDS, LATE_SECONDS = 30, 30, 5
RESULTS = {
    "ok": ProbeResult(Reason.OK),
    "full": ProbeResult(Reason.BUSY, "banner", 421),
    "closed": ProbeResult(Reason.UNREACHABLE, "connect"),
    "hung": ProbeResult(Reason.TIMEOUT, "banner"),
    "silent": ProbeResult(Reason.TIMEOUT, "connect"),
}


@dataclass
class Node:
    """A simulated node; `illness` maps a time and a random number to a key of RESULTS."""

    illness: object = lambda now, chance: "ok"
    limit: int = 1000
    sessions: int = 0

    def greeting(self, now, dice):
        result = self.illness(now, dice.random())
        return "full" if result == "ok" and self.sessions >= self.limit else result


@dataclass
class Outcome:
    """Simulation results: the nodes in DNS at each second, and each mail's delay in seconds."""

    answers: list = field(default_factory=list)
    delays: list = field(default_factory=list)

    def share(self, test):
        return sum(map(test, self.answers)) / len(self.answers)

    @property
    def changes_per_minute(self):
        return 60 * sum(a != b for a, b in itertools.pairwise(self.answers)) / len(self.answers)

    @property
    def late(self):
        return sum(delay > LATE_SECONDS for delay in self.delays) / len(self.delays)


class Simulation:
    def __init__(self, nodes, seed, *, static=False, damping=True, rate=1.0, work_seconds=0.0):
        self.nodes, self.static, self.rate, self.work_seconds = nodes, static, rate, work_seconds
        self.dice, self.arrivals = random.Random(seed), random.Random(seed)
        self.settings = ProbeSettings(damping=damping)
        self.targets = [Target(f"192.0.2.{number}", self.settings) for number in range(len(nodes))]
        members = (Member(f"n{n}", "primary", target) for n, target in enumerate(self.targets))
        self.host = Host(from_text("mx1.example.com."), tuple(members))
        self.states = {target.key: new_state(self.settings, 0.0) for target in self.targets}
        self.answer = frozenset(range(len(nodes)))
        self.caches = [self.answer] * RESOLVERS
        self.outcome, self.now, self._events, self._order = Outcome(), 0.0, [], itertools.count()

    def run(self, start=60, end=600):
        """Simulate until `end`; results count from `start`, when cached answers have expired."""
        self.start = start
        for number in range(len(self.nodes)):
            self._start(self._check(number))
        for number in range(RESOLVERS):
            self._start(self._resolve(number))
        self._start(self._send())
        self._start(self._watch())
        while self._events[0][0] < end:
            self.now, _, process = heapq.heappop(self._events)
            self._start(process)
        return self.outcome

    def _start(self, process):
        if (seconds := next(process, None)) is not None:
            heapq.heappush(self._events, (self.now + seconds, next(self._order), process))

    def _check(self, number):
        key, settings = self.targets[number].key, self.settings
        timeouts = {
            "hung": settings.banner_timeout_seconds,
            "silent": settings.connect_timeout_seconds,
        }
        yield self.dice.uniform(0, settings.interval_seconds)
        while not self.static:
            greeting = self.nodes[number].greeting(self.now, self.dice)
            yield (took := timeouts.get(greeting, 0.0))
            state = step(self.states[key], CheckKind.FAST, RESULTS[greeting], self.now, settings)
            self.states[key] = state
            assessments = {key: each.assessment for key, each in self.states.items()}
            chosen = select(self.host, assessments)[Family.IPV4]
            self.answer = frozenset(int(member.node[1:]) for member in chosen.selected)
            yield max(0.0, next_seconds(state, CheckKind.FAST, settings) - took)

    def _resolve(self, number):
        yield TTL * number / RESOLVERS
        while True:
            self.caches[number] = self.answer
            yield TTL

    def _watch(self):
        yield self.start
        while True:
            self.outcome.answers.append(self.answer)
            yield 1

    def _send(self):
        while True:
            yield self.arrivals.expovariate(self.rate)
            work = self.work_seconds * self.arrivals.uniform(0.5, 1.5)
            self._start(self._deliver(self.arrivals.randrange(RESOLVERS), work))

    def _deliver(self, resolver, work_seconds):
        sent = self.now
        while True:
            addresses = sorted(self.caches[resolver])
            self.dice.shuffle(addresses)
            for node in map(self.nodes.__getitem__, addresses):
                greeting = node.greeting(self.now, self.dice)
                if greeting == "ok":
                    if sent >= self.start:
                        self.outcome.delays.append(self.now - sent)
                    node.sessions += 1
                    yield work_seconds
                    node.sessions -= 1
                    return
                yield SENDERS_TIMEOUT if greeting in ("hung", "silent") else 0.0
            yield RETRY_SECONDS
