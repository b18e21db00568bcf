"""Overlays a profile's records, such as MX and NS, on a customer's own zone."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Final

from rrdns.features.hosted_zones.schema import MX_BELOW, MX_OF_APEX, NAMESERVERS, RECORDS
from rrdns.features.mta_sts.model import MTA_STS_OWNERS
from rrdns.model.names import ROOT, Prefix, suffix_offsets
from rrdns.model.rrtypes import CNAME, DNAME, MX, NS, SOA
from rrdns.model.zones import Contents, RRset, Soa

# Increment this when the rules of this module change, so that cached zones are rebuilt.
REVISION: Final = 2

type Sets = Mapping[Prefix, Mapping[int, RRset]]


@dataclass(frozen=True, slots=True)
class OverlayResult:
    """A zone with a profile's records applied, and its differences from the original.

    `covered` has the replaced RRsets, as in `HostedZoneInfo`. `left_out` has the owner and type of
    each profile RRset that conflicts with the zone.
    """

    contents: Contents
    covered: Mapping[tuple[Prefix, int], RRset]
    left_out: tuple[tuple[Prefix, int], ...]


def overlaid(
    source: Sets, soa: Soa | None, profile: Contents, parts: Collection[str]
) -> OverlayResult:
    """Return the zone `source` with the `parts` of a profile over it.

    `source` has no SOA records. A zone without a SOA or without NS at its apex gets the profile's.
    """
    source, covered = _without_own_policy(source, profile, parts)
    sets = {owner: dict(types) for owner, types in source.items()}
    left_out = []
    for owner, rrset in over(source, profile, parts):
        if _conflicts(source, owner, rrset.rrtype):
            left_out.append((owner, rrset.rrtype))
            continue
        before = source.get(owner, {}).get(rrset.rrtype)
        if before is not None:
            is_same = before.rdatas == rrset.rdatas
            covered[owner, rrset.rrtype] = replace(before, rdatas=()) if is_same else before
        sets.setdefault(owner, {})[rrset.rrtype] = rrset
    if soa is None:
        soa = profile.soa
    elif NAMESERVERS in parts:
        is_same = soa.mname == profile.soa.mname
        covered[b"", SOA] = RRset(SOA, soa.ttl_seconds, () if is_same else (soa.mname,))
        soa = replace(soa, mname=profile.soa.mname)
    return OverlayResult(Contents(soa, sets), covered, tuple(left_out))


def remaining(source: Sets, profile: Contents, parts: Collection[str]) -> Contents:
    """Return the partial zone that is still served when a zone's own records are unavailable.

    It has only the profile's records, at the names that they had in `source`. `source` is empty if
    the zone was never loaded.
    """
    source, _ = _without_own_policy(source, profile, parts)
    sets: dict[Prefix, dict[int, RRset]] = {}
    for owner, rrset in over(source, profile, parts):
        is_own = rrset.rrtype == NS and not owner and NAMESERVERS not in parts
        if not is_own and not _conflicts(source, owner, rrset.rrtype):
            sets.setdefault(owner, {})[rrset.rrtype] = rrset
    # The SOA of a partial zone is never sent. Serial 0 means that no version was served.
    return Contents(replace(profile.soa, serial=0), sets, is_partial=True)


def over(source: Sets, profile: Contents, parts: Collection[str]) -> Iterator[tuple[Prefix, RRset]]:
    """Yield the profile RRsets to overlay, with their owners; later ones override earlier ones."""
    apex = profile.rrsets.get(b"", {})
    if NS in apex and (NAMESERVERS in parts or NS not in source.get(b"", {})):
        yield b"", apex[NS]
    if MX in apex and MX_OF_APEX in parts:
        yield b"", apex[MX]
    if MX in apex and MX_BELOW in parts:
        yield from ((owner, apex[MX]) for owner in sorted(source) if owner and MX in source[owner])
    if RECORDS in parts:
        # Senders deliver only to the MX hosts that an MTA-STS policy names (RFC 8461, section 5).
        withheld = MTA_STS_OWNERS if has_policy(profile) and MX_OF_APEX not in parts else ()
        for owner, types in profile.rrsets.items():
            if owner in withheld:
                continue
            for rrtype, rrset in types.items():
                if owner or rrtype not in (MX, NS):
                    yield owner, rrset


def has_policy(profile: Contents) -> bool:
    """Return whether a profile has MTA-STS records, from `mta_sts` or from its `records`."""
    return all(owner in profile.rrsets for owner in MTA_STS_OWNERS)


def _without_own_policy(
    source: Sets, profile: Contents, parts: Collection[str]
) -> tuple[Sets, dict[tuple[Prefix, int], RRset]]:
    """Return `source` without the records that obstruct the profile's MTA-STS, and those records.

    The id and the policy host must be replaced together: senders keep a cached policy, with the old
    MX hosts, while the id stays the same (RFC 8461, section 3.1).
    """
    if not (has_policy(profile) and MX_OF_APEX in parts and RECORDS in parts):
        return source, {}
    removed = {
        (owner, rrtype): rrset
        for owner in MTA_STS_OWNERS
        for rrtype, rrset in source.get(owner, {}).items()
        if rrtype not in profile.rrsets[owner]
    }
    if not removed or DNAME in source.get(b"", {}):
        return source, {}
    rest = {owner: dict(types) for owner, types in source.items()}
    for owner, rrtype in removed:
        del rest[owner][rrtype]
    return rest, removed


def _conflicts(source: Sets, owner: Prefix, rrtype: int) -> bool:
    """Return whether a CNAME conflict, a delegation or a DNAME rules out an RRset at `owner`."""
    here = source.get(owner, {})
    if (CNAME in here) != (rrtype == CNAME) and here:
        return True
    names = [owner[offset:] for offset in suffix_offsets(owner + ROOT)]
    return any(name and NS in source.get(name, {}) for name in names) or any(
        DNAME in source.get(name, {}) for name in names[1:]
    )
