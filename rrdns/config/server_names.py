"""Sets the host names and TLSA records that each STARTTLS health check needs.

The health check's main connection sends the first host's name as TLS server name (SNI). With
`verify`, the certificate is also checked for the other hosts, including hosts that return the
address only as a `fallback`. It is compared with the TLSA records of all these hosts.

A mismatch stops DANE senders whatever the check. So the default `ehlo` check gets the records of
one signed host. Each further host would need its own connection, and nodes limit their rate.
"""

from collections.abc import Container, Mapping, Sequence
from dataclasses import replace

from rrdns.model.hosts import Host, Node
from rrdns.model.names import Name, to_bare_text
from rrdns.model.targets import Check, Dane, Target, TlsaRecords
from rrdns.model.zones import Contents, Zone


def name_targets(
    nodes: Sequence[Node], zones: Mapping[Name, Zone], signed: Container[Name | str]
) -> tuple[tuple[Node, ...], dict[Name, Zone]]:
    """Return the nodes and zones with host names and TLSA records set on their targets."""
    hosts = {host.name: host for zone in zones.values() for host in zone.contents.hosts.values()}
    with_dane = {
        host.name
        for apex, zone in zones.items()
        for host in zone.contents.hosts.values()
        if host.tlsa and apex in signed
    }
    users: dict[Target, dict[str, tuple[bytes, ...]]] = {}

    def needs_name(target: Target, host: Host) -> bool:
        check, dane = target.settings.check, target.settings.dane
        is_reported = check is Check.EHLO and dane is Dane.WARN and host.name in with_dane
        return check is Check.STARTTLS or (is_reported and target not in users)

    for host in hosts.values():
        for member in host.members:
            if needs_name(member.target, host):
                users.setdefault(member.target, {})[to_bare_text(host.name)] = host.tlsa
    for host in hosts.values():
        if host.fallback in hosts:
            for target in (member.target for member in hosts[host.fallback].members):
                # A host uses its fallback only for the address families (IPv4, IPv6) that the host
                # itself has.
                if needs_name(target, host) and host.considered(target.family):
                    users.setdefault(target, {}).setdefault(to_bare_text(host.name), host.tlsa)
    named = {target: _named_target(target, names) for target, names in users.items()}
    if not named:
        return tuple(nodes), dict(zones)
    return (
        tuple(_named_node(node, named) for node in nodes),
        {
            apex: replace(zone, contents=_named_contents(zone.contents, named))
            for apex, zone in zones.items()
        },
    )


def _named_target(target: Target, tlsa_by_host: Mapping[str, tuple[bytes, ...]]) -> Target:
    first, *others = tlsa_by_host
    tlsa = tuple(TlsaRecords(host, records) for host, records in tlsa_by_host.items() if records)
    return replace(
        target,
        server_name=first,
        other_names=tuple(others) if target.settings.verify else (),
        tlsa=() if target.settings.dane is Dane.OFF else tlsa,
    )


def _named_node(node: Node, named: Mapping[Target, Target]) -> Node:
    roles = {
        role: tuple(named.get(target, target) for target in targets)
        for role, targets in node.roles.items()
    }
    return replace(node, roles=roles)


def _named_contents(contents: Contents, named: Mapping[Target, Target]) -> Contents:
    hosts = {
        prefix: replace(
            host,
            members=tuple(
                replace(member, target=named.get(member.target, member.target))
                for member in host.members
            ),
        )
        for prefix, host in contents.hosts.items()
    }
    return replace(contents, hosts=hosts)
