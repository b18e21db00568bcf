"""Recognizes the IP addresses that are reserved for documentation."""

import ipaddress

# RFC 5737 and RFC 3849.
_NETWORKS = tuple(
    map(
        ipaddress.ip_network, ("192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32")
    )
)


def is_example(address: str) -> bool:
    """Return whether an address is for documentation."""
    parsed = ipaddress.ip_address(address)
    return any(parsed in network for network in _NETWORKS)
