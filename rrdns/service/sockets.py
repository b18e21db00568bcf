"""The sockets for DNS: bound at the start, if necessary as root, and held until the end."""

from contextlib import AsyncExitStack

from rrdns.server.activation import open_sockets
from rrdns.server.sockets import BoundSockets
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher


class Sockets(Component):
    """Binds the DNS sockets: `bound` has one TCP and `udp_sockets` UDP sockets per endpoint."""

    def __init__(self, publisher: Publisher, udp_sockets: int) -> None:
        self.bound: list[BoundSockets] = []
        self._publisher = publisher
        self.udp_sockets = udp_sockets

    async def start(self, stack: AsyncExitStack) -> None:
        """Bind the sockets, or take those from systemd. Raises StartError."""
        self.bound = open_sockets(self._publisher.config.server.listen, self.udp_sockets)
        for pair in self.bound:
            stack.callback(pair.close)
