"""Which domains each profile has, as one number for each, so that a restart sees what changed.

A domain that moved from one profile to another while the server was down needs a newer serial, and
a file with a million names would cost too much.
"""

import re
from collections import Counter
from collections.abc import Mapping
from zlib import crc32

from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap
from rrdns.model.serials import newest

# As `model.domains` keeps them: the number of the profile, and a name that ends in its zero octet.
_RECORD = re.compile(rb"(..)([^\0]*\0)", re.DOTALL)


def members(domains: DomainMap) -> Mapping[str, int]:
    """Return the sum of its domains' checksums for each profile."""
    settled = domains.settled()
    found = Counter[bytes]()
    for record in _RECORD.finditer(settled.blob):
        found[record[1]] += crc32(record[2])
    names = Counter[str]()
    for number, total in found.items():
        names[settled.profiles[int.from_bytes(number, "big")].name] += total
    return dict(names)


def members_after(before: Mapping[str, int], old: DomainMap, new: DomainMap) -> Mapping[str, int]:
    """Return the same for a map that was made from another one; it costs what differs."""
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
    """Return the profiles that may have lost domains, with their serials of before the start."""
    return {
        name: serials[name]
        for name, total in known.items()
        if name in serials and now.get(name) != total
    }


def maybe_moved(
    known: Mapping[str, int], now: Mapping[str, int], lost: Mapping[str, int]
) -> Mapping[str, int]:
    """Return the profiles that may have got domains from `losers`, with the newest serial of these.

    Its own domains give a profile no newer one.
    """
    found = {}
    for name, total in now.items():
        last = newest(serial for other, serial in lost.items() if other != name)
        if total != known.get(name) and last is not None:
            found[name] = last
    return found
