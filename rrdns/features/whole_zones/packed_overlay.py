"""Updates a profile's records in packed hosted zones, without parsing their files again.

This handles 100,000 zones in about a second. Unusual zones are returned for a full rebuild.
"""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

from rrdns.features.mta_sts.model import ANNOUNCEMENT
from rrdns.features.whole_zones.fast_reader import Cover
from rrdns.model.names import Name
from rrdns.model.packed_serials import have_same_records, serial_of
from rrdns.model.packed_zones import origin_of, packed_origin, trailer_contains, with_serial
from rrdns.model.serials import is_newer
from rrdns.model.zone_map import Packed

Following: TypeAlias = Callable[[int, int, bool], int]
# The packed zones, and the apexes of those that were left unchanged and need a full rebuild.
Made: TypeAlias = tuple[dict[Name, bytes], list[Name]]


@dataclass(frozen=True, slots=True)
class Change:
    """The old and the new overlay of a profile.

    `has_doubts` means that the overlay's owners, types or NS changed. Zones that had warnings must
    then be rebuilt, because their original records at those names may have been dropped.
    """

    old: Cover
    new: Cover
    has_doubts: bool


# The overlay changes, keyed by profile name as `packed_origin` encodes it.
Changes: TypeAlias = Mapping[bytes, Change]


def change_of(old: Cover | None, new: Cover | None) -> Change | None:
    """Return the change between two overlays; None if the zones must be rebuilt from files."""
    if old is None or new is None or old.profile != new.profile:
        return None
    places = [[each[:2] for each in cover.sets] for cover in (old, new)]
    return Change(old, new, places[0] != places[1] or old.nameservers != new.nameservers)


def recovered_by_python(
    zones: dict[Name, bytes],
    changes: Changes,
    told: Collection[Name],  # noqa: ARG001
    /,
) -> Made:
    """Return the zones unchanged, plus the apexes to rebuild: all whose profile changed.

    This is the fallback for the compiled `recovered`, which restores the original records and
    applies the new overlay. `told` holds the apexes of the zones that had warnings.
    """
    return zones, [
        apex for apex, data in zones.items() if packed_origin(origin_of(data)[0]) in changes
    ]


def renewed_by_python(
    new: dict[Name, bytes], old: dict[Name, bytes], following: Following, /
) -> Made:
    """Return the zones of `new` with the serials that must follow the served versions in `old`.

    `following` returns the serial of a changed zone. Its arguments are the zone's serial, the last
    served serial, and whether the file gave the serial. The second result lists the partial and the
    new zones, which the caller must handle.
    """
    made, left = new.copy(), []
    for apex, data in new.items():
        before = old.get(apex)
        if before is data:
            continue
        had, has = None if before is None else serial_of(before), serial_of(data)
        if before is None or had is None or has is None:
            left.append(apex)
            continue
        (last, _), (serial, is_given) = had, has
        if not have_same_records(data, before) or (is_given and is_newer(serial, last)):
            last = following(serial, last, is_given)
        found = with_serial(data, last)
        made[apex] = before if found == before else found
    return made, left


recovered, renewed = recovered_by_python, renewed_by_python
with suppress(ImportError):
    from rrdns.features.whole_zones import _fast_reader

    recovered, renewed = _fast_reader.recovered, _fast_reader.renewed


def _covers_own_policy(data: bytes) -> bool:
    """Return whether a packed zone may have replaced records at `_mta-sts` or `mta-sts`."""
    return trailer_contains(data, b"mta-sts")


def under_changes(
    zones: Packed, changes: Changes, told: Collection[Name]
) -> tuple[Packed, Collection[Name]]:
    """Apply changed overlays to packed zones; also return the apexes that need a full rebuild."""
    left: set[Name] = set()
    with_policy = {
        profile
        for profile, change in changes.items()
        if any(owner == ANNOUNCEMENT for owner, _, _ in change.old.sets)
    }

    def recover(part: dict[Name, bytes]) -> dict[Name, bytes]:
        made, others = recovered(part, changes, told)
        left.update(others)
        for apex, data in part.items() if with_policy else ():
            # Rebuild these zones in full. The shortcut restores only RRsets of the profile's types,
            # so it would lose the TXT and address records of the customer's own MTA-STS policy.
            if _covers_own_policy(data) and packed_origin(origin_of(data)[0]) in with_policy:
                made[apex] = data
                left.add(apex)
        return made

    return zones.each(recover), left
