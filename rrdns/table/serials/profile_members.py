"""A checksum of each profile's domains, so that a restart can detect moved domains.

A domain that moved to another profile while the server was down needs a newer serial, and saving a
million names for that would cost too much.
"""

import re
from collections import Counter
from collections.abc import Mapping
from zlib import crc32

from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap
from rrdns.model.serials import newest

# A record in the blob of `model.domains`: the profile's number, then a name up to its zero byte.
_RECORD = re.compile(rb"(..)([^\0]*\0)", re.DOTALL)


def members(domains: DomainMap) -> Mapping[str, int]:
    """Return a checksum for each profile: the sum of the checksums of its domain names."""
    settled = domains.settled()
    found = Counter[bytes]()
    for record in _RECORD.finditer(settled.blob):
        found[record[1]] += crc32(record[2])
    names = Counter[str]()
    for number, total in found.items():
        names[settled.profiles[int.from_bytes(number, "big")].name] += total
    return dict(names)


def members_after(before: Mapping[str, int], old: DomainMap, new: DomainMap) -> Mapping[str, int]:
    """Return `members(new)`, given `before = members(old)`; only the differences are visited."""
    found = Counter(before)
    for name, had, has in differences(old, new):
        if had is not None:
            found[had.name] -= crc32(name)
        if has is not None:
            found[has.name] += crc32(name)
    return {name: total for name, total in found.items() if total}


def losers(
    known: Mapping[str, int], now: Mapping[str, int], serials: Mapping[str, int]
) -> Mapping[str, int]:
    """Return the profiles that may have lost domains, with their serials from before the start."""
    return {
        name: serials[name]
        for name, total in known.items()
        if name in serials and now.get(name) != total
    }


def maybe_moved(
    known: Mapping[str, int], now: Mapping[str, int], lost: Mapping[str, int]
) -> Mapping[str, int]:
    """Return the profiles that may have gained domains, each with a serial to exceed.

    That is the newest serial of the other profiles in `lost`, the result of `losers`.
    """
    found = {}
    for name, total in now.items():
        last = newest(serial for other, serial in lost.items() if other != name)
        if total != known.get(name) and last is not None:
            found[name] = last
    return found
