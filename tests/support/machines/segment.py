"""Machines on one Ethernet segment, each a network namespace with addresses of its own."""

import itertools
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager

from support.machines.ipv6 import require_ipv6_sockets
from support.machines.netns import Namespace, namespace
from support.machines.programs import missing

# The minimum MTU of IPv6, so that a reply that would need fragmentation is noticed.
MTU_BYTES = 1280
_NUMBERS = itertools.count(1)


@contextmanager
def segment(machines: Mapping[str, Sequence[str]]) -> Iterator[dict[str, Namespace]]:
    """Connect new namespaces by a bridge; `machines` maps names to addresses in CIDR form."""
    if any(":" in address for addresses in machines.values() for address in addresses):
        require_ipv6_sockets()
    with ExitStack() as stack:
        bridge = stack.enter_context(namespace())
        # Turn off multicast snooping: without an IPv6 router it would block neighbour
        # solicitations.
        try:
            _ip(bridge, "link", "add", "bridge", "type", "bridge", "mcast_snooping", "0")
        except AssertionError as error:
            missing(f"this kernel has no bridges: {error}")
        # Delete the bridge explicitly: a namespace outlives the test while a killed program's
        # socket lingers.
        stack.callback(_ip, bridge, "link", "delete", "bridge")
        _ip(bridge, "link", "set", "bridge", "up")
        joined = {}
        for name, addresses in machines.items():
            machine = joined[name] = stack.enter_context(namespace())
            port, size = f"port{next(_NUMBERS)}", f"mtu {MTU_BYTES}"
            bridge.ip(
                f"link add {port} {size} type veth peer name wire {size} netns {machine.name}",
                f"link set {port} master bridge up",
            )
            machine.ip(
                "link set wire up",
                *(f"address add {each} dev wire{' nodad' * (':' in each)}" for each in addresses),
            )
        yield joined


def _ip(inside: Namespace, *words: str) -> None:
    inside.run("ip", *words)
