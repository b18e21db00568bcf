"""Tries sequences of events, and reports the shortest one for each kind of violation."""

import random

from simulation import fleet_properties, lookalikes, properties
from simulation.name_servers import QUICK_SECONDS, SETTLE_SECONDS, Moment, Simulator
from simulation.setups import SETUPS
from simulation.world import Event, World

_START, _RESTART = Event.of("rebuild"), Event.of("restart@ns1")
_RESTART_SECONDS = 60.0
# Only against hangs: `at_length` computes for minutes on a slow machine that other tests share.
LONG_TIMEOUT_SECONDS = 1500
_ENDINGS = ("end-", "undrain", "restart", "reset", "repair")


def violations(moment):
    """Return what is wrong in a world that has settled."""
    finders = (*properties.PROPERTIES, *fleet_properties.PROPERTIES)
    return {each for server in moment.states for find in finders for each in find(moment, server)}


class Search:
    """The sequences that have been tried in one setup.

    - `failures` has the shortest sequence for each kind of violation that no look-alike explains.
    - `explained` has the shortest sequence for each look-alike that has explained one.
    """

    def __init__(self, name, network):
        self.name, self.failures, self.explained = name, {}, {}
        self._simulator = Simulator(network)
        self._fresh = {
            (): self._simulator.happen(Moment(World.of(SETUPS[name]), 0.0, {}, {}), _START)
        }
        self._settled = {}

    async def _just_after(self, words):
        if words not in self._fresh:
            event = Event.of(words[-1])
            if event.is_quick:
                before = await self._simulator.wait(
                    await self._just_after(words[:-1]), QUICK_SECONDS
                )
            else:
                before = await self.settled(words[:-1])
            self._fresh[words] = self._simulator.happen(before, event)
        return self._fresh[words]

    async def settled(self, words):
        """Return the moment at which the world has settled after these events."""
        if words not in self._settled:
            fresh = await self._just_after(words)
            self._settled[words] = await self._simulator.wait(fresh, SETTLE_SECONDS)
        return self._settled[words]

    async def soon_after(self, words):
        """Return the moment seconds after the last event, before any flap hold can have ended."""
        return await self._simulator.wait(await self._just_after(words), QUICK_SECONDS)

    async def restarted(self, words):
        """Return the moment soon after a restart of a server in the settled world."""
        moment = self._simulator.happen(await self.settled(words), _RESTART)
        return await self._simulator.wait(moment, _RESTART_SECONDS)

    async def judge(self, words):
        """Judge a sequence, the same with a restart, and the same after all has been repaired."""
        moment = await self.settled(words)
        self._note(words, moment, violations(moment))
        restarted = await self.restarted(words)
        self._note(words, moment, properties.a_restart_changes_nothing(moment, restarted))
        repaired = await self.settled((*words, "repair"))
        self._note((*words, "repair"), repaired, violations(repaired))
        for known in (self._fresh, self._settled):
            known.pop((*words, "repair"), None)

    def _note(self, words, moment, violations):
        for violation in violations:
            known, kind = self.explained, lookalikes.explanation(moment.world, violation)
            if kind is None:
                known = self.failures
                kind = violation.property, violation.text, *sorted(violation.node.names)
            known[kind] = min(known.get(kind, words), words, key=len)

    async def every_sequence(self, length, words=()):
        """Judge all sequences of up to `length` events, with time to settle between them.

        An event that ends something, or restarts a server, is also tried within seconds.
        """
        await self.judge(words)
        if len(words) < length:
            for word in (await self.settled(words)).world.events():
                await self.every_sequence(length, (*words, word))
                if words and word.startswith(_ENDINGS):
                    await self.judge((*words, f"+{word}"))

    async def random_sequences(self, count, length):
        """Judge seeded sequences after each of their events."""
        for seed in range(count):
            words = random_sequence(self.name, seed, length)
            for end in range(length):
                await self.judge(words[: end + 1])
        await self.shorten()

    async def at_length(self):
        """Judge every two events and some longer sequences."""
        await self.every_sequence(2)
        await self.random_sequences(40, 6)

    def assert_no_failure(self):
        assert not self.failures, "\n".join(["replay with:", *self.report()])

    async def shorten(self):
        """Leave events out of the failing sequences, for as long as they still fail."""
        tried = set()
        while words := next((each for each in self.failures.values() if each not in tried), None):
            tried.add(words)
            for index in range(len(words)):
                await self.judge(words[:index] + words[index + 1 :])

    def report(self):
        """Return a command for each failure, the shortest first."""
        return [
            f'make simulate ARGS="{" ".join((self.name, *words))}"  # property {kind[0]}: {kind[1]}'
            for kind, words in sorted(self.failures.items(), key=lambda each: len(each[1]))
        ]


def random_sequence(name, seed, length):
    """Return a seeded sequence of events that can happen in a setup."""
    dice, world, words = random.Random(f"{name} {seed}"), World.of(SETUPS[name]), ()
    for _ in range(length):
        choices = list(world.events())
        # Without many endings, every node would soon be broken in several ways.
        endings = [word for word in (*choices, "repair") if word.startswith(_ENDINGS)]
        word = dice.choice(endings if dice.random() < 0.4 else choices)
        world = world.after(Event.of(word))
        words = (*words, f"+{word}" if words and dice.random() < 0.3 else word)
    return words
