"""Decides which hosts return a load balancer, which no count of nodes includes.

This affects only the status, the metrics and the alerts, and never an answer.
"""

from collections import Counter
from collections.abc import Sequence

from rrdns.model.hosts import OWN_ADDRESS, Host
from rrdns.model.names import to_bare_text
from rrdns.model.targets import Family


def balancers(hosts: Sequence[Host]) -> frozenset[tuple[str, str]]:
    """Return `Member.node` and `Member.role` of the hosts whose own addresses are a load balancer.

    Such a host has a fallback, or shares its only address with another, unless the nodes fail over
    to that address. Any other host with its own addresses, such as a backup MX, counts as a node.
    So do all of them if no host uses a node.
    """
    listing = [host for host in hosts if _has_own_addresses(host)]
    if len(listing) == len(hosts):
        return frozenset()
    uses = Counter(member.target.address for host in listing for member in host.members)
    # The nodes fail over to a standby filter, not to a balancer, even if several hosts list it.
    fallbacks = {host.fallback for host in hosts if not _has_own_addresses(host)}
    standbys = (member for host in listing if host.name in fallbacks for member in host.members)
    shared = {address for address, count in uses.items() if count > 1}
    shared -= {member.target.address for member in standbys}
    return frozenset(
        (member.node, member.role)
        for host in listing
        for member in host.members
        if host.fallback is not None or (member.target.address in shared and not _rotates(host))
    )


def _rotates(host: Host) -> bool:
    return any(len(host.considered(family)) > 1 for family in Family)


def _has_own_addresses(host: Host) -> bool:
    # The role alone does not tell, because a node may have a role named `address` too.
    name = to_bare_text(host.name)
    return all((member.node, member.role) == (name, OWN_ADDRESS) for member in host.members)
