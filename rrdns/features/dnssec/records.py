"""The records about a zone's keys: DNSKEY, DS, and CDS and CDNSKEY for the parent."""

from collections.abc import Mapping, Sequence
from hashlib import sha256, sha384
from typing import Final

from rrdns.features.dnssec.keys import Key
from rrdns.model.names import Name
from rrdns.model.rrtypes import CDNSKEY, CDS, DNSKEY, DS
from rrdns.model.zones import RRset

SHA256, SHA384 = 2, 4
DIGESTS: Final = {"sha256": SHA256, "sha384": SHA384}
_DIGESTERS = {SHA256: sha256, SHA384: sha384}
# The CDS and CDNSKEY RDATA that ask the parent to remove the DS (RFC 8078, section 4).
_DELETE = {CDS: b"\0\0\0\0\0", CDNSKEY: b"\0\0\3\0\0"}


def ds_rdata(apex: Name, key: Key, digest: int = SHA256) -> bytes:
    """Return the RDATA of the DS record that makes a key trusted (RFC 4034, section 5.1)."""
    start = key.tag.to_bytes(2, "big") + bytes([key.algorithm, digest])
    return start + _DIGESTERS[digest](apex + key.dnskey).digest()


def wanted_at_parent(keys: Sequence[Key], now: int) -> tuple[Key, ...]:
    """Return the keys whose DS the parent should have now."""
    return tuple(key for key in keys if key.is_entry_point and _is_wanted(key, now))


def _is_wanted(key: Key, now: int) -> bool:
    start, end = key.timing.sync_publish, key.timing.sync_delete
    if end is not None and end <= now:
        return False
    # Key files from other software may lack SyncPublish: then use the activation time.
    return key.is_published(now) and (key.is_active(now) if start is None else start <= now)


def _is_withdrawn(keys: Sequence[Key], now: int) -> bool:
    """Return whether all KSKs are past SyncDelete, so the parent should remove the DS."""
    entries = [key for key in keys if key.is_entry_point]
    return any(key.timing.sync_delete is not None for key in entries) and all(
        key.timing.sync_delete is not None and key.timing.sync_delete <= now for key in entries
    )


def key_rrsets(
    apex: Name, keys: Sequence[Key], ttl_seconds: int, now: int, *, cds: bool
) -> Mapping[int, RRset]:
    """Return DNSKEY and, with `cds`, the CDS and CDNSKEY of a zone (RFC 7344, section 3).

    For a withdrawn zone, CDS and CDNSKEY ask the parent to remove the DS (RFC 8078).
    """
    published = [key for key in keys if key.is_published(now)]
    found = {DNSKEY: RRset(DNSKEY, ttl_seconds, tuple(key.dnskey for key in published))}
    if not cds:
        return found
    wanted = wanted_at_parent(published, now)
    if wanted:
        digests = tuple(ds_rdata(apex, key) for key in wanted)
        found[CDS] = RRset(CDS, ttl_seconds, digests)
        found[CDNSKEY] = RRset(CDNSKEY, ttl_seconds, tuple(key.dnskey for key in wanted))
    elif _is_withdrawn(published, now):
        found |= {kind: RRset(kind, ttl_seconds, (rdata,)) for kind, rdata in _DELETE.items()}
    return found


def ds_rrset(apex: Name, keys: Sequence[Key], ttl_seconds: int, now: int) -> RRset | None:
    """Return a zone's DS RRset for a parent zone on this server, or None if it needs no DS.

    Parent and child change at the same moment, so the DS of a first key needs no delay.
    """
    wanted = wanted_at_parent(keys, now)
    if not wanted and not _is_withdrawn(keys, now):
        wanted = tuple(key for key in keys if key.is_entry_point and key.is_active(now))
    digests = tuple(ds_rdata(apex, key) for key in wanted)
    return RRset(DS, ttl_seconds, digests) if digests else None
