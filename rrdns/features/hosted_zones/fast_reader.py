"""The fast path from the text of a common zone file to a packed hosted zone.

The compiled `_fast_reader` reads 100,000 files in seconds, and understands the output of most
control panels and servers. Other files, and any that need a warning, go through
`rrdns.zonefile.reader` and `overlay`. That path is the reference: the fast one must give the same
bytes. Without the extension, all files take the reference path.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass

from rrdns.features.hosted_zones.file_names import plainly_named_after
from rrdns.features.hosted_zones.overlay import has_policy, over
from rrdns.features.hosted_zones.schema import MX_BELOW, NAMESERVERS
from rrdns.features.mta_sts.model import MTA_STS_OWNERS
from rrdns.model.names import Name, Prefix
from rrdns.model.packed_zones import packed_origin, packed_set
from rrdns.model.rrtypes import CNAME, DNAME, MX, NS
from rrdns.model.zones import Profile, RRset
from rrdns.zonefile.lines import MAX_ENTRY_CHARACTERS

# The owner, type and packed form of each overlay RRset. Owner None replaces every RRset of that
# type below the apex.
type Covers = tuple[tuple[Prefix | None, int, bytes], ...]


def pack_plain(
    data: bytes,  # noqa: ARG001 - this is what the compiled function is called with
    file: str,  # noqa: ARG001
    named: Callable[[str], Name | None],  # noqa: ARG001
    profile: bytes,  # noqa: ARG001
    sets: Covers,  # noqa: ARG001
    mname: Name | None,  # noqa: ARG001
    skips_others: bool,  # noqa: ARG001
    /,
) -> tuple[Name, bytes, bool] | None:
    """Return a file's apex, its packed zone, and whether the overlay replaced any records.

    None means that the Python reader must parse the file. This fallback for the C extension always
    returns None.

    - `named`: derives the zone's name from the file name.
    - `profile`: the profile's name, as encoded by `packed_origin`.
    - `sets`: the RRsets that replace those of the zone.
    - `mname`: replaces the MNAME of the zone's SOA.
    - `skips_others`: drop out-of-zone records, which have been reported already.
    """
    return None


# Exports hide ALIAS and URL records in comments. `rrdns.zonefile.exports` must report those.
_IN_COMMENTS = (b" IN ALIAS ", b" IN URL")

_pack_plain = pack_plain
with suppress(ImportError):
    from rrdns.features.hosted_zones._fast_reader import pack_plain as _pack_plain


@dataclass(frozen=True, slots=True)
class Cover:
    """The packed records that a profile overlays on each of its hosted zones.

    `profile` is its name as encoded by `packed_origin`.
    """

    profile: bytes
    sets: Covers
    mname: Name | None

    def pack(
        self, data: bytes, file: str, *, skips_others: bool = False
    ) -> tuple[Name, bytes, bool] | None:
        """Call `pack_plain` with this overlay; `file` is the file's name for messages."""
        # Leave large files to the Python reader, which enforces the size limits. A file shorter
        # than the longest allowed record cannot exceed any of them.
        if len(data) > MAX_ENTRY_CHARACTERS or any(mark in data for mark in _IN_COMMENTS):
            return None

        def named(shown: str) -> Name | None:
            return plainly_named_after(shown, data)

        return _pack_plain(data, file, named, self.profile, self.sets, self.mname, skips_others)


def cover_of(profile: Profile, parts: Collection[str]) -> Cover | None:
    """Return the packed overlay of a profile's `parts`, for zones that have NS at their apex.

    Returns None if the fast reader cannot apply it, because it depends on more of a zone's content.
    """
    own, apex = RRset(NS, 0, ()), profile.contents.rrsets.get(b"", {})
    rrsets = list(over({b"": {NS: own}}, profile.contents, parts))
    places = [(owner, rrset.rrtype) for owner, rrset in rrsets]
    if any(rrtype == DNAME or (owner and rrtype == NS) for owner, rrtype in places):
        return None
    if has_policy(profile.contents) and any(
        owner in MTA_STS_OWNERS and rrtype != CNAME for owner, rrtype in places
    ):
        # Conflicting MTA-STS records must be removed, but the compiled reader sees only CNAME
        # conflicts.
        return None
    sets: list[tuple[Prefix | None, int, bytes]]
    sets = [(owner, rrset.rrtype, packed_set(rrset)) for owner, rrset in rrsets]
    if MX_BELOW in parts and MX in apex:
        if any(owner and rrtype == MX for owner, rrtype in places):
            return None
        # Insert the MX RRset where `overlay.over` would, so that the compiled reader and the Python
        # reader produce the same bytes.
        at = sum(place in ((b"", NS), (b"", MX)) for place in places)
        sets.insert(at, (None, MX, packed_set(apex[MX])))
    mname = profile.contents.soa.mname if NAMESERVERS in parts else None
    return Cover(packed_origin(profile.name), tuple(sets), mname)
