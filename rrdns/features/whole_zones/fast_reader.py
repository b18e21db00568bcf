"""Zone files with common records only: from their text to the octets of whole zones in one go.

A hundred thousand files are read so in seconds. The compiled `_plainzones` knows what most panels
and servers write. It leaves every other file to `rrdns.zonefile.reader` and `wholezones`, and each one
with anything to tell. They say what is right: whatever is read here is the same, octet for octet.
Where `_plainzones` is not built, they read all files.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

from rrdns.features.mta_sts import model as mtasts
from rrdns.features.whole_zones.file_names import plainly_named_after
from rrdns.features.whole_zones.overlay import has_policy, over
from rrdns.features.whole_zones.schema import MX_BELOW, NAMESERVERS
from rrdns.model.names import Name, Prefix
from rrdns.model.packed_zones import packed_origin, packed_set
from rrdns.model.rrtypes import CNAME, DNAME, MX, NS
from rrdns.model.zones import Profile, RRset

# Owner, type and octets of each set; without an owner, it comes over all of them below the apex.
Covers: TypeAlias = tuple[tuple[Prefix | None, int, bytes], ...]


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
    """Return the apex of a file's zone, its octets, and whether anything was replaced.

    None if the file is to be read the long way. `named` returns the zone's name by that of the
    file, `profile` has the profile's name as `packed_origin` writes it. `sets` take the place of
    the owner's sets, each with its owner, type and octets, and `mname` that of the SOA's primary
    server. `skips_others`: records outside of the zone have been told.
    """
    return None


# Comments of exports that may be addresses, about which `rrdns.zonefile.exports` has to tell.
_IN_COMMENTS = (b" IN ALIAS ", b" IN URL")

_pack_plain = pack_plain
with suppress(ImportError):
    from rrdns.features.whole_zones._fast_reader import pack_plain as _pack_plain


@dataclass(frozen=True, slots=True)
class Cover:
    """The records of a profile that come over each of its whole zones, as octets.

    `profile` is the profile's name as `packed_origin` has it. Zones without NS get `nameservers`,
    which are octets, too.
    """

    profile: bytes
    sets: Covers
    mname: Name | None
    nameservers: bytes

    def pack(
        self, data: bytes, file: str, *, skips_others: bool = False
    ) -> tuple[Name, bytes, bool] | None:
        """Do what `pack_plain` says; `file` is the file's name for messages."""
        if any(mark in data for mark in _IN_COMMENTS):
            return None

        def named(shown: str) -> Name | None:
            return plainly_named_after(shown, data)

        return _pack_plain(data, file, named, self.profile, self.sets, self.mname, skips_others)


def cover_of(profile: Profile, parts: Collection[str]) -> Cover | None:
    """Return the `parts` of a profile for zones that have NS at their apex.

    None if the places of its records depend on more than that.
    """
    own, apex = RRset(NS, 0, ()), profile.contents.rrsets.get(b"", {})
    found = list(over({b"": {NS: own}}, profile.contents, parts))
    places = [(owner, rrset.rrtype) for owner, rrset in found]
    if any(rrtype == DNAME or (owner and rrtype == NS) for owner, rrtype in places):
        return None
    if has_policy(profile.contents) and any(
        owner in mtasts.OWNERS and rrtype != CNAME for owner, rrtype in places
    ):
        # The compiled reader notices an owner's records of other types only beside a CNAME.
        return None
    sets: list[tuple[Prefix | None, int, bytes]]
    sets = [(owner, rrset.rrtype, packed_set(rrset)) for owner, rrset in found]
    if MX_BELOW in parts and MX in apex:
        if any(owner and rrtype == MX for owner, rrtype in places):
            return None
        # In the order of `over`.
        at = sum(place in ((b"", NS), (b"", MX)) for place in places)
        sets.insert(at, (None, MX, packed_set(apex[MX])))
    mname = profile.contents.soa.mname if NAMESERVERS in parts else None
    return Cover(packed_origin(profile.name), tuple(sets), mname, packed_set(apex.get(NS, own)))
