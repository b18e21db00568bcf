"""Finds the addresses whose certificates senders compare with a host's TLSA records."""

from collections.abc import Iterator

from rrdns.model.hosts import Host, Member
from rrdns.model.settings import Config


def hosts_with_tlsa(config: Config) -> Iterator[tuple[Host, list[Member]]]:
    """Yield each host that has TLSA records, with all members that it may return.

    These include the members of its fallback, in the address families that the host itself has.
    """
    hosts = {host.name: host for host in config.hosts()}
    for host in hosts.values():
        if not host.tlsa:
            continue
        own = {member.target.key for member in host.members}
        stand_ins = [
            member
            for member in (hosts[host.fallback].members if host.fallback in hosts else ())
            if host.considered(member.target.family) and member.target.key not in own
        ]
        yield host, [*host.members, *stand_ins]
