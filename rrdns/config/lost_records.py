"""Detects that the `file` of a zone was probably cut short."""

from collections.abc import Mapping
from typing import NamedTuple

from rrdns.config.lists.shrinking import is_much
from rrdns.model.names import ACME_CHALLENGE, Name, Prefix
from rrdns.model.rrtypes import MX
from rrdns.model.settings import Config

# Most own zones are too small for `is_much`, so more than a third of the names is much too.
_FEW = 4


class FileRRsets(NamedTuple):
    """The `file` of a zone, with the owner and type of each RRset in it."""

    file: str
    keys: frozenset[tuple[Prefix, int]]


def lost_records(
    before: Mapping[Name, FileRRsets], after: Mapping[Name, FileRRsets], config: Config
) -> dict[Name, str]:
    """Return a warning for each zone whose file has lost the apex MX records or many names.

    Records that have moved into the configuration are not lost, and ACME challenges come and go.
    """
    warnings = {}
    for apex in sorted(before.keys() & after.keys()):
        contents, lost = config.zones[apex].contents, []
        if (b"", MX) in before[apex].keys and MX not in contents.rrsets.get(b"", ()):
            lost.append("the MX records of the apex")
        names = {owner for owner, _ in before[apex].keys if not owner.startswith(ACME_CHALLENGE)}
        gone, total = len(names.difference(contents.rrsets, contents.hosts)), len(names)
        if is_much(gone, total, config.sources.max_shrink) or gone > max(_FEW, total / 3):
            lost.append(f"{gone} of its {total} names")
        if lost:
            warnings[apex] = f"the zone file {after[apex].file} has lost {' and '.join(lost)}"
    return warnings
