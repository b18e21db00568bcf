"""The version of a catalog, hosted zone or profile, as one rrdns server reports it to another.

Serials cannot tell whether two servers have the same data. So a server asks its peers for a record
of a private type at the zone's apex, and signs the query with a secondary's TSIG key.
"""

import struct
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from rrdns.features.secondaries.model import Version
from rrdns.model.names import Name, from_text
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import own_zones
from rrdns.model.zones import Contents
from rrdns.table.serials.numbering import digest, lower_bound_of

# From the range for private use (RFC 6895, section 3.1).
VERSION_TYPE: Final = 65300
_NUMBERS = struct.Struct("!3I")
_DIGEST_BYTES = 16


def signed_profiles(snapshot: Snapshot) -> dict[Name, str]:
    """Return the signed profiles, by the names under which peers ask for their versions."""
    return {
        from_text(f"{name}.profile."): name for name in snapshot.profiles if name in snapshot.signed
    }


def version_of(snapshot: Snapshot, name: Name) -> Version | None:
    """Return our version of the catalog, a complete hosted zone or a signed profile, or None."""
    listing = snapshot.listing
    if listing is not None and listing.catalog.name == name:
        fingerprint = listing.fingerprint.to_bytes(_DIGEST_BYTES, "big")
        return Version(listing.serial, listing.members, fingerprint)
    zone = snapshot.zones.get(name)
    if zone is None and (profile := signed_profiles(snapshot).get(name)) is not None:
        contents = snapshot.profiles[profile].contents
        return Version(contents.soa.serial, 0, bytes.fromhex(digest(contents)), contents.soa.serial)
    if zone is None or zone.whole is None or zone.contents.is_partial:
        return None
    contents = zone.contents
    is_signed = name in own_zones(snapshot.zones)
    text = _cached_digest(_ByIdentity(id(contents), contents)) if is_signed else digest(contents)
    return Version(contents.soa.serial, 0, bytes.fromhex(text), lower_bound_of(contents))


@dataclass(frozen=True, slots=True)
class _ByIdentity:
    identity: int
    contents: Contents = field(compare=False)


@lru_cache(maxsize=64)
def _cached_digest(key: _ByIdentity) -> str:
    # Signed zones are not packed, so their digest is too slow to repeat every few seconds.
    return digest(key.contents)


def rdata_of(version: Version) -> bytes:
    """Return the RDATA: serial, number of members, edition, digest."""
    return _NUMBERS.pack(version.serial, version.members, version.edition) + version.digest


def read_version(rdata: bytes) -> Version | None:
    """Parse the result of `rdata_of`; None if it is malformed."""
    if len(rdata) != _NUMBERS.size + _DIGEST_BYTES:
        return None
    serial, members, edition = _NUMBERS.unpack_from(rdata)
    return Version(serial, members, rdata[_NUMBERS.size :], edition)
