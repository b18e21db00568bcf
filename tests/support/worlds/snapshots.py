"""Small snapshots written down in a few lines of zone-file text."""

from collections.abc import Mapping

from rrdns.model.hosts import Choice, Host, Member, Selection
from rrdns.model.names import Name, from_text
from rrdns.model.snapshot import HostAnswer, Snapshot
from rrdns.model.targets import Family, ProbeSettings, Target
from rrdns.model.zones import Contents, Profile, RRset, Soa, Zone
from rrdns.zonefile.records_file import parse_zone_file
from support.worlds.assessments import Assessed


def soa(ttl_seconds: int = 3600, minimum_seconds: int = 60, *, in_zone: bool = True) -> Soa:
    """Return a SOA; its RNAME is in the zone, or is root.other.test."""
    rname = b"\4root" if in_zone else from_text("root.other.test.")
    return Soa(
        from_text("ns.other.test."), rname, in_zone, 1, 2, 3, 4, minimum_seconds, ttl_seconds
    )


def member(node: str, address: str) -> Member:
    """Return one address of a node's primary role."""
    return Member(node, "primary", Target(address, ProbeSettings()))


def contents(
    text: str, apex: str, hosts: Mapping[str, Host] | None = None, start: Soa | None = None
) -> Contents:
    """Return contents from zone-file text relative to `apex`, with the NS ns.other.test."""
    origin = from_text(apex)
    records, problems = parse_zone_file(f"@ NS ns.other.test.\n{text}", "zone", origin, 300)
    # Random names may repeat the zone's name.
    assert [each for each in problems if "the zone is appended" not in each.message] == []
    rrsets: dict[bytes, dict[int, RRset]] = {}
    for entry in records:
        rrsets.setdefault(entry.owner[: -len(origin)], {})[entry.rrset.rrtype] = entry.rrset
    named = {from_text(key, b"") if key else b"": host for key, host in (hosts or {}).items()}
    return Contents(start or soa(), rrsets, named)


def host(name: str, *addresses: str, ttl_seconds: int = 60) -> Host:
    """Return a host over one node for each address."""
    members = tuple(member(f"node{index}", text) for index, text in enumerate(addresses))
    return Host(from_text(name), members, ttl_seconds)


def host_answers(mx_host: Host) -> dict[tuple[Name, int], HostAnswer]:
    """Return a host's answers with all addresses, one variant per round-robin position."""
    answers = {}
    for family in Family:
        members = mx_host.considered(family)
        packed = [each.target.packed for each in members]
        choices = tuple(Choice(each, Assessed.UP, True, "healthy") for each in members)
        answers[mx_host.name, family.rrtype] = HostAnswer(
            Selection(mx_host, family, choices, failopen=False, degraded=False),
            tuple(tuple(packed[lead:] + packed[:lead]) for lead in range(len(packed))),
        )
    return answers


def snapshot(
    zones: Mapping[str, Contents],
    profiles: Mapping[str, Contents] | None = None,
    domains: Mapping[str, str] | None = None,
    udp_payload: int = 1232,
) -> Snapshot:
    """Return a snapshot in which every node is healthy; `domains` maps apexes to profiles."""
    by_name = {name: Profile(name, own) for name, own in (profiles or {}).items()}
    answers: dict[tuple[Name, int], HostAnswer] = {}
    for own in zones.values():
        for each in own.hosts.values():
            answers.update(host_answers(each))
    return Snapshot(
        {from_text(apex): Zone(from_text(apex), own) for apex, own in zones.items()},
        by_name,
        {from_text(apex): by_name[name] for apex, name in (domains or {}).items()},
        answers,
        udp_payload,
    )
