"""Recognizes the IP addresses that cannot be reached from the Internet."""

import ipaddress
from collections.abc import Iterable

# Private (RFC 1918, RFC 4193), shared (RFC 6598), loopback and link-local. `ipaddress.is_global`
# would also reject the ranges for documentation and for benchmarks, which examples and labs use.
_IPV4 = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8")
_NETWORKS = tuple(
    map(ipaddress.ip_network, (*_IPV4, "169.254.0.0/16", "fc00::/7", "fe80::/9", "::1/128"))
)


def private(addresses: Iterable[str]) -> list[str]:
    """Return those of the addresses that no outside sender can reach, sorted."""
    return sorted(
        address
        for address in addresses
        if any(ipaddress.ip_address(address) in network for network in _NETWORKS)
    )
