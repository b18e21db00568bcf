"""Divides the open files among clients and checks, with a reserve for operators."""

from collections.abc import Callable
from contextlib import AsyncExitStack

from rrdns.model.settings import Config
from rrdns.process.descriptors import Capacity, share
from rrdns.process.spare_descriptors import Spare
from rrdns.server.implementations import cores
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher


def capacity_for(config: Config) -> Capacity:
    """Raise the limit of open files for a configuration; return what it allows."""
    server = config.server
    loops = len(server.listen) * (server.udp_workers or cores())
    return share(config.limits.tcp_connections, config.probe_concurrency, loops)


class Descriptors(Component):
    """Tells `on_capacity` what each configuration may use, and looks after the main event loop.

    `shed` closes a number of idle connections where the loop has no descriptor left for operators.
    """

    def __init__(
        self,
        publisher: Publisher,
        on_capacity: Callable[[Capacity], None],
        shed: Callable[[int], None],
    ) -> None:
        self._publisher = publisher
        self._on_capacity = on_capacity
        self._spare = Spare(shed)
        self._wishes: object = None

    async def start(self, stack: AsyncExitStack) -> None:
        """Divide the open files, and reserve some."""
        self.adopt(self._publisher.config)
        self._spare.start()
        stack.callback(self._spare.stop)

    def adopt(self, config: Config) -> None:
        """Divide the open files again if this configuration wants others."""
        # Zones and lists change every second, and too few files are worth one warning.
        wishes = config.server, config.limits, config.probe_concurrency
        if wishes != self._wishes:
            self._wishes = wishes
            self._on_capacity(capacity_for(config))
