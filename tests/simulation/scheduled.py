"""Runs a sequence through the real scheduler in virtual time, and skips or looks up nothing."""

import asyncio
from typing import NamedTuple
from unittest.mock import patch

from rrdns.prober.scheduler import Scheduler
from simulation import timed_properties
from simulation.name_servers import QUICK_SECONDS, SETTLE_SECONDS, Moment, state_after
from simulation.network import Network
from simulation.setups import SETUPS, configuration
from simulation.world import Event, World

# The time over which the last checks before the first event are spread.
SPACINGS = {"together": 0.0, "staggered": 26.0}
_START_SECONDS = 5.0


class Phase(NamedTuple):
    """The time from one event to the next. `moments` has its start, each change, and its end."""

    event: Event
    world: World
    moments: list
    replies: list

    def from_second(self, seconds):
        """Return the moments that are in force at this time after the event, and later."""
        at = self.moments[0].now + seconds
        passed = sum(moment.now <= at for moment in self.moments)
        return self.moments[passed - 1 :] if passed < len(self.moments) else []


class _Servers:
    def __init__(self, network):
        self._network = network
        self._loop = asyncio.get_running_loop()
        self.schedulers, self.phases, self._outages = {}, [], {}

    def moment(self):
        states = {server: each.states for server, each in self.schedulers.items()}
        return Moment(self._network.world, self._loop.time(), states, self._outages)

    def happen(self, event):
        before, now = self.moment(), self._loop.time()
        self._network.world = world = before.world_after(event)
        for server in world.setup.servers:
            _, index, targets = configuration(world.setup, len(world.nodes), server)
            old = before.states[server]
            new = {
                target.key: state_after(event, server, node, target, old.get(target.key), now)
                for node in world.nodes
                for target in targets[node.number]
            }
            scheduler = self.schedulers.get(server) or self._start(server)
            # A target that is taken away and given back starts its checks from the new state.
            unchanged = [each for each in index.targets if new[each.key] is old.get(each.key)]
            scheduler.set_targets(unchanged, new, index.used_by)
            scheduler.set_targets(index.targets, new, index.used_by)
        self._network.replies = []
        self.phases.append(Phase(event, world, [self.moment()], self._network.replies))

    async def spread_checks(self, seconds):
        """Run all checks within this time. The next event just misses the last, which is worst."""
        keys = list(self.schedulers["ns1"].states)
        for key in reversed(keys):
            await asyncio.sleep(seconds / len(keys))
            self.schedulers["ns1"].check_anew(key)
        await asyncio.sleep(1.0)

    def _start(self, server):
        self.schedulers[server] = scheduler = Scheduler(
            concurrency=50, on_change=self._on_change, prober=self._network.probe,
            clock=self._loop.time,
        )  # fmt: skip
        scheduler._random.seed(server)
        return scheduler

    def _on_change(self, _key, _state):
        moment = self.moment()
        self.phases[-1].moments.append(moment)
        outvoted, self._outages = list(moment.outvoted()), moment.outages
        for server, key in outvoted:
            self._loop.call_soon(self.schedulers[server].note_outvoted, key)


async def through_the_scheduler(name, words, seconds=SETTLE_SECONDS, spacing="together"):
    """Return the phases of a sequence, in which so many seconds pass after each event."""
    # The heartbeat detects stalls of the loop, which has none here, 20 times a second.
    with (
        Network(takes_time=True).plugged_in() as network,
        patch("rrdns.prober.scheduler.BEAT_SECONDS", 0.5),
        patch("rrdns.health.lateness.BEAT_SECONDS", 0.5),
    ):
        network.world, servers = World.of(SETUPS[name]), _Servers(network)
        events = [Event.of(word) for word in ("rebuild", *words)]
        for event, following in zip(events, [*events[1:], None], strict=True):
            servers.happen(event)
            if following and following.is_quick:
                await asyncio.sleep(QUICK_SECONDS)
            elif following and event is events[0]:
                await asyncio.sleep(_START_SECONDS)
                await servers.spread_checks(SPACINGS[spacing])
                network.world = network.world.settled()
            else:
                await asyncio.sleep(seconds)
                if seconds >= SETTLE_SECONDS:
                    network.world = network.world.settled()
            servers.phases[-1].moments.append(servers.moment())
        for scheduler in servers.schedulers.values():
            await scheduler.close()
        return servers.phases


async def assert_timely(sequence, seconds, spacing="staggered"):
    """Run a setup and its events, check the timed properties, and return the phases."""
    setup, *words = sequence.split()
    phases = await through_the_scheduler(setup, words, seconds, spacing)
    found = timed_properties.violations(phases)
    assert not found, f'make simulate ARGS="{sequence}"  # {"; ".join(found)}'
    return phases
