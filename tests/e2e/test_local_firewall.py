"""Health checks distinguish the local firewall's drops and rejects from a node's failures."""

import json
import sys

import pytest
from support.machines.netns import Namespace, namespace
from support.machines.programs import require_program, without_root_privileges
from support.machines.segment import segment
from support.waiting import wait_until

HELD_BACK, SILENT, REFUSED = "10.25.0.1", "10.25.0.2", "10.25.0.3"
FAR, FAR_IPV6 = "10.26.0.1", "fd26::1"  # Addresses outside this machine.
HASTY = "hasty"  # Prefix for an address that is checked with a very short timeout.
PROBES = """
import asyncio, json, sys
from dataclasses import replace
from rrdns.prober.probe import probe
from rrdns.model.targets import ProbeSettings, Target

settings = ProbeSettings(**{"connect_timeout_seconds": 1.5} | json.load(sys.stdin))
hasty = replace(settings, connect_timeout_seconds=0.2)

async def main():
    asked = (word.rpartition(" ") for word in sys.argv[1:])
    targets = [Target(address, hasty if how else settings) for how, _, address in asked]
    results = await asyncio.gather(*(probe(target) for target in targets))
    print(json.dumps([[result.reason, result.text, result.is_firewalled] for result in results]))

asyncio.run(main())
"""
REFUSED_HERE = ["local", "this machine's own firewall refuses the packets", True]
DROPPED_HERE = ["local", "this machine's own firewall or queue drops the packets", False]
TIMEOUT = ["timeout", None, False]
UNREACHABLE = ["unreachable", None, False]


def probed(inside: Namespace, *addresses: str, prefix=(), **settings) -> object:
    command = *prefix, sys.executable, "-c", PROBES, *addresses
    return json.loads(inside.run(*command, stdin=json.dumps(settings)))


def test_a_local_firewall_drop_is_a_local_error() -> None:
    require_program("nft")
    with namespace(HELD_BACK, SILENT, REFUSED, "fd25::1") as inside:
        inside.drop(SILENT)
        inside.lead_away(FAR, FAR_IPV6)
        inside.run(
            *("nft", "-f", "-"),
            stdin=f"""\
add table inet outgoing
add chain inet outgoing output {{ type filter hook output priority 0; policy accept; }}
add rule inet outgoing output ip daddr {HELD_BACK} tcp dport 25 drop
add rule inet outgoing output ip6 daddr fd25::1 tcp dport 25 drop
add rule inet outgoing output ip daddr {FAR} reject
add rule inet outgoing output ip6 daddr {FAR_IPV6} reject with icmpv6 admin-prohibited
""",
        )
        asked = HELD_BACK, SILENT, REFUSED, "fd25::1", FAR, FAR_IPV6
        results = probed(inside, *asked)
        # A local drop is detected only at the kernel's first retransmission, after one second, so
        # a short check just times out, unless the machine holds it up for that long.
        hasty = f"{HASTY} {HELD_BACK}"
        wait_until(lambda: probed(inside, hasty) == [TIMEOUT], 60, "a plain timeout")
    assert results == [DROPPED_HERE, TIMEOUT, UNREACHABLE, DROPPED_HERE, REFUSED_HERE, REFUSED_HERE]


def test_a_local_rejection_is_distinguished_from_the_nodes_own() -> None:
    require_program("nft")
    node = [f"{network}{number}" for network in ("10.27.0.", "fd27::") for number in (2, 3, 4)]
    wires = {
        "server": ["10.27.0.1/24", "fd27::1/64"],
        "node": [f"{each}/{64 if ':' in each else 24}" for each in node],
    }
    with segment(wires) as machines:
        machines["server"].run(
            *("nft", "-f", "-"),
            stdin="""\
add table inet outgoing
add chain inet outgoing output { type filter hook output priority 0; policy accept; }
add rule inet outgoing output ip daddr 10.27.0.3 tcp dport 25 reject with tcp reset
add rule inet outgoing output ip6 daddr fd27::3 tcp dport 25 reject with tcp reset
add rule inet outgoing output ip daddr 10.27.0.4 reject with icmp host-unreachable
add rule inet outgoing output ip6 daddr fd27::4 reject with icmpv6 addr-unreachable
""",
        )
        machines["server"].run("sysctl", "-q", "net.ipv4.neigh.wire.mcast_solicit=1000")
        results = probed(machines["server"], *node, "10.27.0.9")
    of_a_family = [UNREACHABLE, REFUSED_HERE, REFUSED_HERE]
    # No host has the last address. The kernel is set to ask for it far beyond the check's timeout.
    assert results == [*of_a_family, *of_a_family, TIMEOUT]


@pytest.mark.parametrize("has_capabilities", [True, False])
def test_the_firewall_is_tested_from_the_checks_source_address(has_capabilities):
    require_program("nft")
    wires = {
        "server": ["10.28.0.1/24", "10.28.0.100/24", "fd28::1/64", "fd28::100/64"],
        "node": ["10.28.0.2/24", "10.28.0.3/24", "fd28::2/64", "fd28::3/64"],
    }
    with segment(wires) as machines:
        # Only the source address may reach the first node, and only it may not reach the second.
        machines["server"].run(
            *("nft", "-f", "-"),
            stdin="""\
table inet outgoing {
  chain output {
    type filter hook output priority 0
    tcp dport 25 ip daddr 10.28.0.2 ip saddr != 10.28.0.100 reject
    tcp dport 25 ip6 daddr fd28::2 ip6 saddr != fd28::100 reject
    tcp dport 25 ip daddr 10.28.0.3 ip saddr 10.28.0.100 reject with icmp host-unreachable
    tcp dport 25 ip6 daddr fd28::3 ip6 saddr fd28::100 reject with icmpv6 addr-unreachable
  }
}
""",
        )
        # A deprecated address is not chosen as the default source.
        machines["server"].ip("address change fd28::100/64 dev wire nodad preferred_lft 0")
        results = probed(
            machines["server"],
            *("10.28.0.2", "fd28::2", "10.28.0.3", "fd28::3"),
            prefix=() if has_capabilities else without_root_privileges(),
            source_ipv4="10.28.0.100",
            source_ipv6="fd28::100",
            connect_timeout_seconds=60,
        )
    assert results == [UNREACHABLE, UNREACHABLE, REFUSED_HERE, REFUSED_HERE]


@pytest.mark.parametrize("has_capabilities", [True, False])
def test_a_nearby_node_that_rejects_the_second_connection_is_down(has_capabilities):
    require_program("nft")
    wires = {"server": ["10.29.0.1/24", "fd29::1/64"], "node": ["10.29.0.2/24", "fd29::2/64"]}
    with segment(wires) as machines:
        # The first connection of each family gets a reset from the closed port.
        machines["node"].run(
            *("nft", "-f", "-"),
            stdin="""\
table inet incoming {
  chain input {
    type filter hook input priority 0
    meta nfproto ipv4 tcp dport 25 limit rate 1/hour burst 1 packets accept
    meta nfproto ipv6 tcp dport 25 limit rate 1/hour burst 1 packets accept
    tcp dport 25 reject
  }
}
""",
        )
        results = probed(
            machines["server"],
            *("10.29.0.2", "fd29::2"),
            prefix=() if has_capabilities else without_root_privileges(),
            connect_timeout_seconds=60,
        )
    assert results == [UNREACHABLE, UNREACHABLE]
