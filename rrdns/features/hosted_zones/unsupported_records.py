"""Drops the records of a customer's zone that cannot be served, each with a reason.

The same rules apply to zone files and to zones from primaries. They keep the records that the
customer's own server would serve: BIND, or PowerDNS where BIND rejects the whole zone.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import islice
from typing import Final

from rrdns.model.names import ROOT, Name, Prefix, suffix_offsets, to_text
from rrdns.model.rrtypes import CNAME, DNAME, NS, SOA, type_text
from rrdns.model.zones import RRset

type Sets = Mapping[Prefix, Mapping[int, RRset]]

_WITH_ADDRESSES: Final = "replace it with A and AAAA records"
# Private-use types that appear in transfers, but that the primary expands into other answers.
_PRIVATE: Final = {
    65281: f"a Windows WINS record, which is not standard DNS: {_WITH_ADDRESSES}",
    65282: "a Windows WINS-R record, which is not standard DNS: use PTR records",
    65401: (
        f"a PowerDNS ALIAS record, which is not standard DNS: {_WITH_ADDRESSES}, or have PowerDNS"
        " do so with outgoing-axfr-expand-alias"
    ),
    65402: f"a PowerDNS LUA record, which is not standard DNS: {_WITH_ADDRESSES}",
}
MORE_SOAS: Final = "a zone can have only one SOA, so the first is used"
_TYPES_TO_CHECK: Final = frozenset({CNAME, DNAME, SOA, *_PRIVATE})


@dataclass(frozen=True, slots=True)
class DroppedRRset:
    """A dropped RRset, and the reason for dropping it.

    `is_missed` means that the customer's own server may serve the RRset.
    """

    owner: Name
    rrtype: int
    why: str
    is_missed: bool = True

    def __str__(self) -> str:
        return f"{to_text(self.owner)} {type_text(self.rrtype)} is left out: {self.why}"


def outside(owner: Name, rrtype: int, apex: Name) -> DroppedRRset:
    """Return the reason for dropping a record whose owner is outside the zone."""
    if rrtype == SOA:
        return DroppedRRset(owner, rrtype, "another zone begins here: give it a file of its own")
    why = f"it is outside of the zone {to_text(apex)}, so no name server answers with it"
    return DroppedRRset(owner, rrtype, why, is_missed=False)


def answerable(apex: Name, sets: Sets) -> tuple[Sets, tuple[DroppedRRset, ...]]:
    """Return a zone's servable RRsets, and those that were dropped.

    `sets` excludes the apex SOA. If nothing is dropped, `sets` itself is returned. A name that
    loses all its records still exists, so no wildcard matches it.
    """
    # Most names have none of the types that can conflict, and need no further check.
    odd = [owner for owner, types in sets.items() if not _TYPES_TO_CHECK.isdisjoint(types)]
    left: list[DroppedRRset] = []
    kept = {owner: dict(types) for owner, types in sets.items()} if odd else {}
    for owner in odd:
        for rrtype, why in _unfit(owner, sets[owner]):
            left.append(DroppedRRset(owner + apex, rrtype, why))
            del kept[owner][rrtype]
        for rrtype in kept[owner].keys() & {CNAME, DNAME}:
            rrset = kept[owner][rrtype]
            if len(rrset.rdatas) > 1:
                why = f"a name can have only one {type_text(rrtype)}, so the first is used"
                left.append(DroppedRRset(owner + apex, rrtype, why))
                kept[owner][rrtype] = replace(rrset, rdatas=rrset.rdatas[:1])
    redirections = {owner for owner in odd if DNAME in kept[owner]}
    for owner in list(kept) if redirections else ():
        above = next((name for name in _above(owner) if name in redirections), None)
        if above is not None:
            why = f"it is below the DNAME of {to_text(above + apex)}, which hides it"
            left += (
                DroppedRRset(owner + apex, each, why, is_missed=False) for each in kept.pop(owner)
            )
    return (kept, tuple(left)) if left else (sets, ())


def _unfit(owner: Prefix, types: Mapping[int, RRset]) -> Iterator[tuple[int, str]]:
    """Yield each type at a name whose whole RRset must be dropped, with the reason."""
    for rrtype in types:
        if rrtype in _PRIVATE:
            yield rrtype, f"it is {_PRIVATE[rrtype]}"
        elif rrtype == SOA:
            yield rrtype, "an SOA is allowed only at the apex of the zone"
        elif rrtype == CNAME and not owner:
            yield rrtype, "the apex has SOA and NS, so it cannot have a CNAME: use A and AAAA"
        elif owner and CNAME in types and rrtype != CNAME:
            yield rrtype, "the name has a CNAME, which allows no other records"
        elif owner and rrtype == DNAME and NS in types:
            yield rrtype, "the name is delegated, so it cannot have a DNAME, too"


def _above(owner: Prefix) -> Iterator[Prefix]:
    """Yield the ancestors of a name, up to and including the apex."""
    return (owner[offset:] for offset in islice(suffix_offsets(owner + ROOT), 1, None))
