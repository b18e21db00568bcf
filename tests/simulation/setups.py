"""The configurations that a sequence starts from, with the conditions that are there at first."""

import json
from functools import cache
from typing import NamedTuple

from support.worlds.tables import configure

from rrdns.model.index import index_of

MAX_ANSWERS = 8
SAMPLES = {
    "sender": "rrdns@monitor.example.com",
    "recipient": "probe@check.example.com",
    "samples": ["gtube", "eicar"],
}


class Setup(NamedTuple):
    """One row of the table.

    - `has` names its features: "default" or "samples" for the transaction check, "scanner",
      "agent", "ipv6" and "two-addresses". The search tries the conditions that need these.
    - `at_first` are conditions from before rrdns starts: of all nodes, or as in `spf:2-12`.
    - `tiers` has the tier of each node. An added node has tier 1.
    - `pools` says whether the last node serves mx2 alone. Otherwise all nodes serve mx1 and mx2.
      With the feature "fallback", it is a balancer, and mx2 falls back to mx1.
    - `tries` makes it a fleet: the search tries only these conditions, and on groups of nodes.
    """

    has: str
    at_first: str = ""
    tiers: tuple = (1, 1, 1)
    pools: bool = False
    min_healthy: int = 1
    servers: tuple = ("ns1",)
    tries: str = ""


def _fleet(has, at_first, tries, **more):
    return Setup(has, at_first, tiers=(1,) * 12, tries=f"off {tries}", **more)


CLUSTER = ("ns1", "ns2", "ns3")
FLEETS = {
    "fleet": _fleet("samples scanner", "", "hung bounces-data dead-scanner"),
    "fleet-default": _fleet("default", "", "defers bounces-rcpt defers-450"),
    "fleet-spf": _fleet("samples scanner", "spf", "spf dead-filter"),
    "fleet-one-lenient": _fleet("samples scanner", "spf:2-12", "spf"),
    "fleet-after-queue": _fleet("samples", "after-queue", "after-queue", min_healthy=6),
}
SEARCHED = {
    "default": Setup("default"),
    "default-ipv6": Setup("default ipv6"),
    "default-exim": Setup("default", at_first="no-postmaster"),
    "default-cluster": Setup("default", servers=CLUSTER, tiers=(1, 1)),
    "agent": Setup("default agent", tiers=(1, 1)),
    "samples": Setup("samples scanner"),
    "two-nodes": Setup("samples scanner", tiers=(1, 1)),
    "no-scanner": Setup("samples", at_first="no-scanner"),
    "after-queue": Setup("samples", at_first="after-queue", tiers=(1, 1)),
    "spf": Setup("samples scanner", at_first="spf"),
    "listed-ipv6": Setup("samples scanner ipv6", at_first="listed"),
    "tiers": Setup("samples scanner", tiers=(1, 2)),
    "pools": Setup("samples scanner", pools=True),
    "min-healthy": Setup("samples scanner", min_healthy=2),
    "cluster": Setup("samples", at_first="no-scanner", servers=CLUSTER, tiers=(1, 1)),
    **FLEETS,
}
SETUPS = SEARCHED | {
    "two-addresses": Setup("default two-addresses"),
    "two-addresses-samples": Setup("samples scanner two-addresses"),
    "two-addresses-agent": Setup("default agent two-addresses", tiers=(1, 1)),
    "all-slow": Setup("samples scanner", at_first="slow-filter"),
    "one-quick": Setup("samples scanner", at_first="slow-filter:2-3"),
    "fleet-five-quick": _fleet("samples scanner", "slow-filter:6-12", ""),
    "one-dual-stack": Setup("default one-dual-stack"),
    "ipv6-on-the-first-mx": Setup("default one-dual-stack", pools=True),
    "balancer": Setup("samples scanner fallback", pools=True),
}


@cache
def configuration(setup, count, server="ns1"):
    """Return a server's configuration for `count` nodes, its index, and each node's targets."""
    has = setup.has.split()
    prefixes = ["192.0.2."]
    prefixes += ["2001:db8::"] * ("ipv6" in has) + ["203.0.113."] * ("two-addresses" in has)
    nodes = {
        f"n{number}": {
            "primary": [f"{prefix}{number}" for prefix in prefixes],
            "tier": tier_of(setup, number),
            "pool": pool_of(setup, number),
        }
        for number in range(1, count + 1)
    }
    if "one-dual-stack" in has:
        nodes["n1"]["primary"].append("2001:db8::1")
    # The HELO name tells the simulated network which server a probe comes from.
    health = {"helo": f"{server}.example.com"}
    health |= {"transaction": SAMPLES} if "samples" in has else {}
    health |= {"agent": {"port": 2599}} if "agent" in has else {}
    limits = {"min_healthy": setup.min_healthy, "max_answers": MAX_ANSWERS}
    hosts = {
        host: {"role": "primary", "pool": pool, **limits}
        for host, pool in (("mx1", "a"), ("mx2", "b" if setup.pools else "a"))
    }
    hosts["mx2"] |= {"fallback": "mx1"} if "fallback" in has else {}
    zone = {"nameservers": {"ns1": "198.51.100.53"}, "hosts": hosts}
    config = configure(
        json.dumps({"health": health, "nodes": nodes, "zones": {"example.com": zone}})
    )
    index = index_of(config)
    by_address = {target.address: target for target in index.targets}
    targets = {
        int(name[1:]): [by_address[address] for address in node["primary"]]
        for name, node in nodes.items()
    }
    return config, index, targets


def tier_of(setup, number):
    return setup.tiers[number - 1] if number <= len(setup.tiers) else 1


def pool_of(setup, number):
    return "b" if setup.pools and number == len(setup.tiers) else "a"


# These take longest to search, so another test file runs them beside the rest.
LARGE = [*FLEETS, "default-cluster", "cluster", "agent"]
