"""The sockets for DNS: bound at the start, if necessary as root, and held until the end."""

from contextlib import AsyncExitStack

from rrdns.dns.client.own_addresses import is_absent
from rrdns.server.activation import open_sockets
from rrdns.server.sockets import BoundSockets
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.status.concerns import Concern, Level
from rrdns.status.feature_status import FeatureStatus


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

    def status(self) -> FeatureStatus:
        """Return the key `absent_addresses` and a note, while the machine lacks a listen address.

        It is no warning, because a standby with a floating address looks the same.
        """
        addresses = dict.fromkeys(pair.endpoint.address for pair in self.bound)
        if not (absent := list(filter(is_absent, addresses))):
            return FeatureStatus()
        text = (
            f"no query can arrive at {', '.join(absent)}, which this machine lacks: unless it is a"
            " standby, add the address to an interface, or correct server.listen"
        )
        return FeatureStatus({"absent_addresses": absent}, concerns=[Concern(Level.OK, text)])
