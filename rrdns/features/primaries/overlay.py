"""Builds the served zone by overlaying a profile's records on a transferred zone."""

from rrdns.features.hosted_zones.overlay import overlaid, remaining
from rrdns.features.hosted_zones.owner_records import OF_SIGNING, UNSIGNED, soa_of
from rrdns.features.hosted_zones.unsupported_records import answerable
from rrdns.features.primaries.model import PrimarySource
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.model.names import Name, Prefix, to_text
from rrdns.model.rrtypes import NS, type_text
from rrdns.model.zones import HostedZoneInfo, Profile, RRset, Zone

# Maximum number of omitted RRsets that are reported individually for one zone.
_MAX_REMARKS = 10


def fed_zone(
    apex: Name, feed: PrimarySource, profile: Profile, version: ZoneVersion, *, is_signed: bool
) -> tuple[Zone, tuple[str, ...]]:
    """Return the zone to serve, and remarks for the operator about omitted records.

    `is_signed` says whether the profile uses DNSSEC.
    """
    sets, left = answerable(apex, _by_owner(version))
    merged = overlaid(sets, soa_of(version.soa), profile.contents, feed.overlay)
    remarks = [str(each) for each in left[:_MAX_REMARKS]]
    if len(left) > _MAX_REMARKS:
        remarks.append(f"{len(left)} RRsets are left out in total")
    # Keep this check cheap: there may be 100,000 zones, most of them without signatures.
    if not is_signed and any(rrtype in OF_SIGNING for _, rrtype in version.rrsets):
        remarks.append(UNSIGNED)
    if NS not in sets.get(b"", {}):
        remarks.append("the apex has no NS: the profile's NS records are served")
    for owner, rrtype in merged.left_out:
        remarks.append(
            f"{to_text(owner + apex)} {type_text(rrtype)} of the profile {profile.name} is left"
            " out: the zone has records that conflict with it"
        )
    hosted = HostedZoneInfo(profile.name, feed.name, merged.covered)
    return Zone(apex, merged.contents, hosted), tuple(remarks)


def expired_zone(
    apex: Name, feed: PrimarySource, profile: Profile, version: ZoneVersion | None
) -> Zone:
    """Return the reduced zone to serve after EXPIRE, so that mail is still delivered.

    `version` is the last transferred version, or None if no transfer has succeeded yet.
    """
    sets = {} if version is None else _by_owner(version)
    contents = remaining(sets, profile.contents, feed.overlay)
    return Zone(apex, contents, HostedZoneInfo(profile.name, feed.name, {}))


def _by_owner(version: ZoneVersion) -> dict[Prefix, dict[int, RRset]]:
    by_owner: dict[Prefix, dict[int, RRset]] = {}
    for (owner, rrtype), rrset in version.rrsets.items():
        if rrtype not in OF_SIGNING:
            by_owner.setdefault(owner, {})[rrtype] = rrset
    return by_owner
