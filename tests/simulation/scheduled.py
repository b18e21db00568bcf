"""Runs a sequence through the real scheduler in virtual time, and skips or looks up nothing."""

import asyncio
from unittest.mock import patch

from rrdns.prober.scheduler import Scheduler
from simulation.name_servers import QUICK_SECONDS, SETTLE_SECONDS, Moment, state_after
from simulation.network import Network
from simulation.setups import SETUPS, configuration
from simulation.world import Event, World


class _Servers:
    def __init__(self, network):
        self._network = network
        self._loop = asyncio.get_running_loop()
        self.schedulers, self._outages = {}, {}

    def moment(self):
        states = {server: each.states for server, each in self.schedulers.items()}
        return Moment(self._network.world, self._loop.time(), states, self._outages)

    async def happen(self, event):
        before, now = self.moment(), self._loop.time()
        self._network.world = world = before.world.after(event)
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

    def _start(self, server):
        self.schedulers[server] = scheduler = Scheduler(
            concurrency=50, on_change=self._on_change, prober=self._network.probe,
            clock=self._loop.time,
        )  # fmt: skip
        scheduler._random.seed(server)
        return scheduler

    def _on_change(self, _key, _state):
        moment = self.moment()
        outvoted, self._outages = list(moment.outvoted()), moment.outages
        for server, key in outvoted:
            self._loop.call_soon(self.schedulers[server].note_outvoted, key)


async def through_the_scheduler(name, words):
    """Return the moment at which a setup has settled after these events."""
    # The heartbeat detects stalls of the loop, which has none here, 20 times a second.
    with (
        Network(takes_time=True).plugged_in() as network,
        patch("rrdns.prober.scheduler.BEAT_SECONDS", 0.5),
        patch("rrdns.health.lateness.BEAT_SECONDS", 0.5),
    ):
        network.world, servers = World.of(SETUPS[name]), _Servers(network)
        events = [Event.of(word) for word in ("rebuild", *words)]
        for event, following in zip(events, [*events[1:], None], strict=True):
            await servers.happen(event)
            if following and following.is_quick:
                await asyncio.sleep(QUICK_SECONDS)
            else:
                await asyncio.sleep(SETTLE_SECONDS)
                network.world = network.world.settled()
        moment = servers.moment()
        for scheduler in servers.schedulers.values():
            await scheduler.close()
        return moment
