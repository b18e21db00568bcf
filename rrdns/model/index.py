"""Lookup tables for a configuration, so that a health change need not visit all hosts."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from rrdns.model.ancestors import Ancestors
from rrdns.model.domains import DomainMap
from rrdns.model.hosts import Host
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.shards import differing
from rrdns.model.targets import Target, TargetKey
from rrdns.model.zone_map import own_zones
from rrdns.model.zones import Zone


@dataclass(frozen=True, slots=True)
class Index:
    """Lookup tables that are derived from one `Config`.

    - `targets` lists each target that any host uses, without duplicates.
    - `hosts_by_name` is keyed by absolute name.
    - `hosts_by_target` gives the hosts that a target's health affects: the hosts with the target as
      a member, and the hosts that use one of those as their fallback.
    - `hosts_by_node` gives the hosts that an override affects, by node and role.
    - `used_by` gives the nodes that use a target, as comma-separated ``NODE/ROLE`` text.
    - `ancestors` has the names that exist only because an apex is below them.
    """

    targets: tuple[Target, ...]
    hosts_by_name: Mapping[Name, Host]
    hosts_by_target: Mapping[TargetKey, tuple[Host, ...]]
    hosts_by_node: Mapping[str, Mapping[str, Sequence[Host]]]
    used_by: Mapping[TargetKey, str]
    ancestors: Ancestors


def index_of(config: Config, before: Index | None = None) -> Index:
    """Return the index of a configuration.

    With a million domains this takes a fraction of a second. Pass the previous configuration's
    index as `before` to update it incrementally; its host tables are reused if no host changed.
    """
    domains = DomainMap.of(config.domains)
    if before is None:
        ancestors = Ancestors.of(config.zones, domains)
    else:
        ancestors = before.ancestors.followed_by(config.zones, domains)
        if _have_same_hosts(before.ancestors.zones, config.zones):
            return replace(before, ancestors=ancestors)
    hosts = {host.name: host for host in config.hosts()}
    return Index(
        targets=targets_of(config),
        hosts_by_name=hosts,
        hosts_by_target=_hosts_by_target(hosts),
        hosts_by_node=_hosts_by_node(hosts),
        used_by=_used_by(config),
        ancestors=ancestors,
    )


def _have_same_hosts(old: Mapping[Name, Zone], new: Mapping[Name, Zone]) -> bool:
    had, has = own_zones(old), own_zones(new)
    return all(
        (had[apex].contents.hosts if apex in had else {})
        == (has[apex].contents.hosts if apex in has else {})
        for apex in differing(had, has)
    )


def targets_of(config: Config) -> tuple[Target, ...]:
    """Return all targets that hosts use, each once."""
    return tuple(dict.fromkeys(member.target for host in config.hosts() for member in host.members))


def _hosts_by_target(hosts: Mapping[Name, Host]) -> dict[TargetKey, tuple[Host, ...]]:
    hosts_by_key: dict[TargetKey, dict[Name, Host]] = {}
    for host in hosts.values():
        fallback = () if host.fallback is None else hosts[host.fallback].members
        for member in (*host.members, *fallback):
            hosts_by_key.setdefault(member.target.key, {})[host.name] = host
    return {key: tuple(users.values()) for key, users in hosts_by_key.items()}


def _hosts_by_node(hosts: Mapping[Name, Host]) -> dict[str, dict[str, list[Host]]]:
    hosts_by_node: dict[str, dict[str, list[Host]]] = {}
    for host in hosts.values():
        fallback = () if host.fallback is None else hosts[host.fallback].members
        for member in (*host.members, *fallback):
            users = hosts_by_node.setdefault(member.node, {}).setdefault(member.role, [])
            if not users or users[-1] is not host:
                users.append(host)
    return hosts_by_node


def _used_by(config: Config) -> dict[TargetKey, str]:
    users_by_key: dict[TargetKey, dict[str, None]] = {}
    for host in config.hosts():
        for member in host.members:
            users = users_by_key.setdefault(member.target.key, {})
            users[f"{member.node}/{member.role}"] = None
    return {key: ",".join(users) for key, users in users_by_key.items()}
