"""Puts a profile's new records into packed whole zones that have its old ones.

A hundred thousand zones are done so in about a second. What is not plain is left to the long way.
"""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

from rrdns.features.mta_sts.model import ANNOUNCEMENT
from rrdns.features.whole_zones.fast_reader import Cover
from rrdns.model.names import Name
from rrdns.model.packed_serials import say_the_same, serial_of
from rrdns.model.packed_zones import HEAD, origin_of, packed_origin, with_serial
from rrdns.model.serials import is_newer
from rrdns.model.zone_map import Packed

Following: TypeAlias = Callable[[int, int, bool], int]
# Packed zones, and the names of those that need the long way: their octets are what they were.
Made: TypeAlias = tuple[dict[Name, bytes], list[Name]]


@dataclass(frozen=True, slots=True)
class Change:
    """How the records that a profile puts over whole zones changed.

    `has_doubts`: of a zone about which there was anything to tell, it is not known what its owner
    has at the places of these records.
    """

    old: Cover
    new: Cover
    has_doubts: bool


# By the profile's name, as `packed_origin` writes it.
Changes: TypeAlias = Mapping[bytes, Change]


def change_of(old: Cover | None, new: Cover | None) -> Change | None:
    """Return how the records of a profile changed; None if zones have to be made anew for that."""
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
    """Return packed zones under other records of their profiles.

    The compiled function takes the old ones off, and the owner's that they cover come back. There
    was anything to tell about the zones in `told`.
    """
    return zones, [
        apex for apex, data in zones.items() if packed_origin(origin_of(data)[0]) in changes
    ]


def renewed_by_python(
    new: dict[Name, bytes], old: dict[Name, bytes], following: Following, /
) -> Made:
    """Return packed zones under the serials that they have after `old` was served.

    `following` returns that of another one by its own serial, the last one, and whether the owner
    gave it. Partial zones need the long way, and those that `old` does not have.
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
        if not say_the_same(data, before) or (is_given and is_newer(serial, last)):
            last = following(serial, last, is_given)
        found = with_serial(data, last)
        made[apex] = before if found == before else found
    return made, left


recovered, renewed = recovered_by_python, renewed_by_python
with suppress(ImportError):
    from rrdns.features.whole_zones import _fast_reader as _plainzones

    recovered, renewed = _plainzones.recovered, _plainzones.renewed


def _covers_own_policy(data: bytes) -> bool:
    """Return whether a packed zone may have replaced records at `_mta-sts` or `mta-sts`."""
    return data.find(b"mta-sts", HEAD.unpack_from(data)[3]) >= 0


def under_changes(
    zones: Packed, changes: Changes, told: Collection[Name]
) -> tuple[Packed, Collection[Name]]:
    """Do what `recovered_by_python` says for any number of zones."""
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
            # `recovered` restores only sets of the profile's types, so it would lose the TXT and
            # address records of an owner's MTA-STS policy.
            if _covers_own_policy(data) and packed_origin(origin_of(data)[0]) in with_policy:
                made[apex] = data
                left.add(apex)
        return made

    return zones.each(recover), left
