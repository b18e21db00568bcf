"""A version of a zone from a primary, to the zone that is answered under a profile's records."""

from rrdns.features.primaries.model import PrimarySource
from rrdns.features.primaries.versions import Version
from rrdns.features.whole_zones.overlay import overlaid, remaining
from rrdns.features.whole_zones.owner_records import OF_SIGNING, UNSIGNED, soa_of
from rrdns.features.whole_zones.unsupported_records import answerable
from rrdns.model.names import Name, Prefix, to_text
from rrdns.model.rrtypes import NS, type_text
from rrdns.model.zones import Profile, RRset, Whole, Zone

# Names that are told for one zone.
_MAX_TOLD = 10


def fed_zone(
    apex: Name, feed: PrimarySource, profile: Profile, version: Version, *, is_signed: bool
) -> tuple[Zone, tuple[str, ...]]:
    """Return the zone that is answered, and a sentence for each thing that is left out of it.

    `is_signed`: the profile signs.
    """
    sets, left = answerable(apex, _by_owner(version))
    made = overlaid(sets, soa_of(version.soa), profile.contents, feed.overlay)
    told = [str(each) for each in left[:_MAX_TOLD]]
    if len(left) > _MAX_TOLD:
        told.append(f"{len(left)} sets of records are left out in all")
    # There may be a hundred thousand zones, and most have neither signatures nor aliases.
    if not is_signed and any(rrtype in OF_SIGNING for _, rrtype in version.rrsets):
        told.append(UNSIGNED)
    if NS not in sets.get(b"", {}):
        told.append("the apex has no NS: those of the profile are answered")
    for owner, rrtype in made.left_out:
        told.append(
            f"{to_text(owner + apex)} {type_text(rrtype)} of the profile {profile.name} is left"
            " out: the owner has other records there, beside or above which it cannot stand"
        )
    whole = Whole(profile.name, feed.name, made.covered)
    return Zone(apex, made.contents, whole), tuple(told)


def expired_zone(
    apex: Name, feed: PrimarySource, profile: Profile, version: Version | None
) -> Zone:
    """Return what is answered of a zone after its EXPIRE: mail still arrives.

    `version` is the last one, None if there was none.
    """
    sets = {} if version is None else _by_owner(version)
    contents = remaining(sets, profile.contents, feed.overlay)
    return Zone(apex, contents, Whole(profile.name, feed.name, {}))


def _by_owner(version: Version) -> dict[Prefix, dict[int, RRset]]:
    found: dict[Prefix, dict[int, RRset]] = {}
    for (owner, rrtype), rrset in version.rrsets.items():
        if rrtype not in OF_SIGNING:
            found.setdefault(owner, {})[rrtype] = rrset
    return found
