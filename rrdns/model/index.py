"""Lookup tables for a configuration, so that a changed verdict need not visit all hosts."""

from collections.abc import Mapping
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

    `targets` has every target that some host uses, once. `hosts_by_name` has the hosts by their
    absolute names. `hosts_by_target` has the hosts that the health of a target decides on: its
    members' hosts, and those with such a host as fallback. `used_by` has the users of a target as
    text: ``NODE/ROLE``, separated by commas. `ancestors` has the names that exist only
    because an apex is below them.
    """

    targets: tuple[Target, ...]
    hosts_by_name: Mapping[Name, Host]
    hosts_by_target: Mapping[TargetKey, tuple[Host, ...]]
    used_by: Mapping[TargetKey, str]
    ancestors: Ancestors


def index_of(config: Config, before: Index | None = None) -> Index:
    """Return the index of a configuration.

    With a million domains it takes a part of a second. `before` is the index of a configuration
    like this one: where domains or zones changed and no host did, only those are looked at.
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
    found: dict[TargetKey, dict[Name, Host]] = {}
    for host in hosts.values():
        fallback = () if host.fallback is None else hosts[host.fallback].members
        for member in (*host.members, *fallback):
            found.setdefault(member.target.key, {})[host.name] = host
    return {key: tuple(users.values()) for key, users in found.items()}


def _used_by(config: Config) -> dict[TargetKey, str]:
    found: dict[TargetKey, dict[str, None]] = {}
    for host in config.hosts():
        for member in host.members:
            users = found.setdefault(member.target.key, {})
            users[f"{member.node}/{member.role}"] = None
    return {key: ",".join(users) for key, users in found.items()}
