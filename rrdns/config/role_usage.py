"""Warns about mismatches between the roles that nodes have and the roles that hosts use."""

from collections.abc import Iterable, Mapping, Sequence

from rrdns.config.report import Report
from rrdns.config.schema import HostModel, ProbeModel, ZoneModel
from rrdns.model.abridged import abridged
from rrdns.model.hosts import Host, Node
from rrdns.model.names import to_text
from rrdns.model.similar_names import near_names

_SHOWN = 3


def check_usage(
    report: Report, nodes: Sequence[Node], zones: Mapping[str, ZoneModel], hosts: Sequence[Host]
) -> None:
    """Warn about roles that no host uses, and about nodes without an address for a host's role."""
    asking = [host for zone in zones.values() for host in zone.hosts.values() if host.role]
    if asking:
        _check_roles(report, nodes, asking, hosts)
    by_name = {node.name: node for node in nodes}
    left_out: dict[tuple[str, str], list[str]] = {}
    for host in hosts:
        members = [by_name[member.node] for member in host.members if member.node in by_name]
        pools, names = {node.pool for node in members}, {node.name for node in members}
        tier = max((node.tier for node in members), default=0)
        # A node with entirely different roles, such as a backup MX, is kept apart on purpose.
        of_members = {*node.roles for node in members}
        similar = [node for node in nodes if not node.roles or of_members.intersection(node.roles)]
        missing = [
            node.name
            for node in similar
            if node.pool in pools and node.tier <= tier and node.name not in names
        ]
        if missing:
            roles = " or ".join(dict.fromkeys(member.role for member in host.members))
            left_out.setdefault((abridged(missing, _SHOWN), roles), []).append(to_text(host.name))
    for (missing_text, roles), names_of_hosts in left_out.items():
        unable = abridged(names_of_hosts, _SHOWN)
        message = f"these nodes have no address for the role {roles}, so {unable} cannot use them"
        report.warning(report.at("nodes"), f"{missing_text}: {message}")


def _check_roles(
    report: Report, nodes: Sequence[Node], asking: Sequence[HostModel], hosts: Sequence[Host]
) -> None:
    used = {(member.node, member.role) for host in hosts for member in host.members}
    unused: dict[str, list[tuple[str, str]]] = {}
    for node in nodes:
        for role in node.roles:
            if (node.name, role) not in used:
                unused.setdefault(_why(node, role, asking), []).append((node.name, role))
    for why, places in unused.items():
        first, role = places[0]
        more = len(places) - 1
        shared = f" (and {more} more node{'s' if more > 1 else ''} like this)" if more else ""
        report.warning(report.at_key("nodes", first, role), f"{why}{shared}")


def _why(node: Node, role: str, asking: Sequence[HostModel]) -> str:
    """Return why no host uses a node's role; `asking` lists the hosts that set `role`."""
    of_role = [host for host in asking if role in (host.role or ())]
    if not of_role:
        if role in ProbeModel.model_fields:
            return f"{role} is read as a role here: move this health check setting under `health`"
        requested_roles = [word for host in asking for word in host.role or ()]
        return f"no host uses the role {role}{_hint(role, requested_roles)}"
    of_pool = [host for host in of_role if (host.pool or "default") == node.pool]
    if not of_pool:
        pools = [host.pool or "default" for host in of_role]
        return f"no host uses the pool {node.pool}{_hint(node.pool, pools)}"
    if all(host.tiers is not None and host.tiers < node.tier for host in of_pool):
        return (
            f"no host uses nodes of tier {node.tier}: set `tiers: {node.tier}` on a host, or give"
            " this node a smaller `tier` number"
        )
    return f"no host uses the role {role}: the hosts prefer another role of this node"


def _hint(word: str, roles: Iterable[str]) -> str:
    names = {name.lower(): name for name in roles}
    near = near_names(word.lower(), names)
    if near:
        return f": did you mean {names[near[0]]}?"
    return f": the hosts use {', '.join(dict.fromkeys(names.values()))}"
