"""The records and addresses that differ between two configurations, for `check-config`.

`config/changes.py` says what has changed; this says how. It shows only DNS data and the settings
that select addresses. A check command's arguments are left out, because they may be secret.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass, replace
from typing import Any, NamedTuple

from rrdns.config.lint import ADDRESS, ALIAS, ServedContents
from rrdns.config.lists.former_lists import former_lists
from rrdns.features.mta_sts.model import POLICIES
from rrdns.model.abridged import abridged
from rrdns.model.hosts import Host, Member
from rrdns.model.names import Name, Prefix, prefix_to_text, to_bare_text, to_text
from rrdns.model.rrtypes import SOA, type_text
from rrdns.model.settings import Config
from rrdns.model.targets import Family
from rrdns.model.zone_map import own_zones
from rrdns.model.zones import Contents
from rrdns.zonefile.rdata import rdata_text

# Stands for the customer's domain in the SOA of a profile.
_ANY_DOMAIN = b"\x06DOMAIN\x00"
# A small cluster may lose this many addresses without a warning.
_FEW = 2

# The owner, type, TTL and RDATA of a record.
type _Record = tuple[Prefix, int, int, bytes]


class Detail(NamedTuple):
    """How a zone, profile or host differs: records in zone-file text, and changed settings."""

    subject: str
    removed: list[str]
    added: list[str]
    changed: list[str]


def details(old: Config, new: Config) -> list[Detail]:
    """Return the differences of the own zones, the hosts and the profiles. Serials are ignored."""
    found = (
        *_of_zones(old, new),
        *_of_checks(old, new),
        *_of_hosts(old, new),
        *_of_profiles(old, new),
        _of_sources(old, new),
    )
    return [each for each in found if each.removed or each.added or each.changed]


def lost_addresses(old: Config, new: Config) -> Iterator[str]:
    """Describe the hosts that lose more than half of their addresses in a family, and over two.

    Only the numbers count, so renumbering is no loss. Nor is it if a host gets static records.
    """
    hosts, served = _hosts(new), ServedContents({}, new.domains, new.zones)
    shrunk: dict[tuple[Family, int, int], list[str]] = {}
    for name, host in _hosts(old).items():
        if name not in hosts and served.classify(name) in (ADDRESS, ALIAS):
            continue
        for family in Family:
            had = len(host.considered(family))
            has = len(hosts[name].considered(family)) if name in hosts else 0
            if has * 2 < had and had - has > _FEW:
                shrunk.setdefault((family, had, has), []).append(to_bare_text(name))
    for (family, had, has), names in shrunk.items():
        yield f"{abridged(names, 4)} would go from {had} {family.text} addresses to {has}"


def _of_zones(old: Config, new: Config) -> Iterator[Detail]:
    had, has = _zones(old), _zones(new)
    for apex in had | has:
        removed, added = _of_records(had.get(apex), has.get(apex), apex)
        yield Detail(f"zone {to_text(apex)}", removed, added, _of_signing(old, new, apex))


def _of_profiles(old: Config, new: Config) -> Iterator[Detail]:
    had, has = ({name: each.contents for name, each in one.profiles.items()} for one in (old, new))
    users: Counter[str] = Counter()
    for name in had | has:
        removed, added = _of_records(had.get(name), has.get(name), None)
        changed = _of_signing(old, new, name)
        policies = (POLICIES.of(each).get(name) for each in (old, new))
        changed += _of_settings(*({"mta_sts": each.mode if each else "off"} for each in policies))
        if removed or added or changed:
            users = users or _domains_by_profile(new)
            count = f"{'at least ' if new.unloaded else ''}{users[name]}"
            noun = "domain" if users[name] == 1 else "domains"
            yield Detail(f"profile {name}, used by {count} {noun}", removed, added, changed)


def _of_sources(old: Config, new: Config) -> Detail:
    """Compare the profiles and the order of the API and the fetched lists: the first one wins."""
    # Lists from one place are numbered, so their names shift.
    digests = {each.name: each.digest for each in old.sources.others}
    names = {was: now for now, was in former_lists(digests, new.sources.others).items()}
    had = {names[each.name]: each.profile for each in old.sources.others if each.name in names}
    has = {each.name: each.profile for each in new.sources.others}
    kept = list(had)
    changed = [f"{n} profile: {had[n]} -> {has[n]}" for n in kept if had[n] != has[n]]
    if kept != (now := [name for name in has if name in had]):
        changed.append(f"order: {', '.join(kept)} -> {', '.join(now)}")
    return Detail("sources of domains", [], [], changed)


def _of_hosts(old: Config, new: Config) -> Iterator[Detail]:
    had, has = _hosts(old), _hosts(new)
    for name in had | has:
        before, after = _members(had.get(name)), _members(has.get(name))
        removed = [_address_text(had[name], before[each]) for each in before if each not in after]
        added = [_address_text(has[name], after[each]) for each in after if each not in before]
        changed: list[str] = []
        if name in had and name in has:
            changed += _of_settings(_host_settings(had[name]), _host_settings(has[name]))
        for address in filter(before.__contains__, after):
            lines = _of_settings(*(_member_settings(each[address]) for each in (before, after)))
            changed += (f"{address} ({after[address].node}) {line}" for line in lines)
        yield Detail(f"host {to_text(name)}", removed, added, changed)


def _of_checks(old: Config, new: Config) -> Iterator[Detail]:
    """Yield the changed health settings, once for all nodes that have the same changes."""
    had, has = (
        {each.node: each.target.settings for host in one.hosts() for each in host.members}
        for one in (old, new)
    )
    nodes: dict[tuple[str, ...], list[str]] = {}
    for node in filter(had.__contains__, has):
        nodes.setdefault(tuple(_of_fields(had[node], has[node])), []).append(node)
    for lines, names in nodes.items():
        yield Detail(f"health of {abridged(names, 5)}", [], [], [*lines])


def _of_fields(old: Any, new: Any, key: str = "") -> Iterator[str]:
    if is_dataclass(old) and is_dataclass(new):
        for each in fields(old):
            name = f"{key}.{each.name.removesuffix('_seconds')}".lstrip(".")
            yield from _of_fields(getattr(old, each.name), getattr(new, each.name), name)
    elif old != new and key == "command.arguments":
        yield "command.run: changed"
    elif old != new:
        yield f"{key}: {_value(old)} -> {_value(new)}"


def _value(value: object) -> str:
    if isinstance(value, tuple):
        return f"[{', '.join(value)}]"
    return "on" if is_dataclass(value) else "off" if value is None else str(value)


def _of_records(
    old: Contents | None, new: Contents | None, apex: Name | None
) -> tuple[list[str], list[str]]:
    """Return the removed and the added records; a profile has no `apex`."""

    def text(owner: Prefix, rrtype: int, ttl_seconds: int, rdata: bytes) -> str:
        name = to_text(owner + apex) if apex else prefix_to_text(owner) or "@"
        return f"{name} {ttl_seconds} IN {type_text(rrtype)} {rdata_text(rrtype, rdata)}"

    had, has = (set(_records(each, apex or _ANY_DOMAIN)) if each else set() for each in (old, new))
    return sorted(text(*each) for each in had - has), sorted(text(*each) for each in has - had)


def _records(contents: Contents, apex: Name) -> Iterator[_Record]:
    yield b"", SOA, contents.soa.ttl_seconds, replace(contents.soa, serial=0).rdata(apex)
    for owner, types in contents.rrsets.items():
        for rrtype, rrset in types.items():
            yield from ((owner, rrtype, rrset.ttl_seconds, rdata) for rdata in rrset.rdatas)


def _of_signing(old: Config, new: Config, name: Name | str) -> list[str]:
    had, has = ({"dnssec": "true" if name in each.signed else "false"} for each in (old, new))
    return _of_settings(had, has)


def _of_settings(old: Mapping[str, object], new: Mapping[str, object]) -> list[str]:
    return [f"{key}: {old[key]} -> {new[key]}" for key in old if old[key] != new[key]]


def _host_settings(host: Host) -> dict[str, object]:
    return {
        "ttl": host.ttl_seconds,
        "ipv6_ttl": "none" if host.ipv6_ttl_seconds is None else host.ipv6_ttl_seconds,
        "policy": host.policy,
        "max_answers": host.max_answers,
        "min_healthy": f"{host.min_healthy.value}{'%' if host.min_healthy.percent else ''}",
        "fallback": "none" if host.fallback is None else to_text(host.fallback),
    }


def _member_settings(member: Member) -> dict[str, object]:
    return {
        "node": member.node,
        "weight": member.weight,
        "tier": member.tier,
        "check_address": member.target.check_address or "none",
    }


def _address_text(host: Host, member: Member) -> str:
    rrtype = member.target.family.rrtype
    record = f"{host.ttl_of(rrtype)} IN {type_text(rrtype)} {member.target.address}"
    weight = "" if member.weight == 1 else f", weight {member.weight}"
    tier = "" if member.tier == 1 else f", tier {member.tier}"
    return f"{to_text(host.name)} {record} ; {member.node}{weight}{tier}"


def _zones(config: Config) -> dict[Name, Contents]:
    zones = own_zones(config.zones).items()
    return {apex: zone.contents for apex, zone in zones if zone.hosted is None}


def _hosts(config: Config) -> dict[Name, Host]:
    return {host.name: host for host in config.hosts()}


def _members(host: Host | None) -> dict[str, Member]:
    return {} if host is None else {member.target.address: member for member in host.members}


def _domains_by_profile(config: Config) -> Counter[str]:
    hosted = {apex: profile.name for apex, profile in config.hosted_zones()}
    listed = (profile.name for name, profile in config.domains.items() if name not in hosted)
    return Counter(hosted.values()) + Counter(listed)
