"""Socket addresses and networks."""

import ipaddress
from typing import NamedTuple

from rrdns.model.targets import endpoint_text

Network = ipaddress.IPv4Network | ipaddress.IPv6Network


class Endpoint(NamedTuple):
    """An address and port to listen on; `default` is true if it was not configured explicitly."""

    address: str
    port: int
    default: bool = False

    def __str__(self) -> str:
        return endpoint_text(self.address, self.port)
