"""Divides file descriptors between TCP clients and health checks, with a reserve for operators."""

from collections.abc import Callable
from contextlib import AsyncExitStack

from rrdns.model.settings import Config
from rrdns.process.descriptors import Capacity, share
from rrdns.process.spare_descriptors import SpareDescriptors
from rrdns.server.implementations import cores
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher


def capacity_for(config: Config) -> Capacity:
    """Raise the open-file limit for a configuration; return how many connections and checks fit."""
    server = config.server
    loops = len(server.listen) * (server.udp_workers or cores())
    return share(config.limits.tcp_connections, config.probe_concurrency, loops)


class Descriptors(Component):
    """Budgets file descriptors for each configuration, and passes the result to `on_capacity`.

    `shed(n)` closes n idle TCP connections. It is called when the main event loop has no descriptor
    left for an operator's request.
    """

    def __init__(
        self,
        publisher: Publisher,
        on_capacity: Callable[[Capacity], None],
        shed: Callable[[int], None],
    ) -> None:
        self._publisher = publisher
        self._on_capacity = on_capacity
        self._spare = SpareDescriptors(shed)
        self._wishes: object = None

    async def start(self, stack: AsyncExitStack) -> None:
        """Compute the first descriptor budget, and reserve spare descriptors."""
        self.adopt(self._publisher.config)
        self._spare.start()
        stack.callback(self._spare.stop)

    def adopt(self, config: Config) -> None:
        """Recompute the descriptor budget if the relevant settings have changed."""
        # Skip the recomputation if the settings are unchanged. Zones and lists may change every
        # second, and each run would repeat the warning about a low limit.
        wishes = config.server, config.limits, config.probe_concurrency
        if wishes != self._wishes:
            self._wishes = wishes
            self._on_capacity(capacity_for(config))
