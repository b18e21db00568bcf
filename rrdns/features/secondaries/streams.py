"""Encodes records into the messages of an AXFR (RFC 5936) or IXFR (RFC 1995) response.

Every message repeats the question, so the apex is always at the same offset. Owner names point to
it, which makes a record's encoding independent of the message that carries it.
"""

import struct
from collections.abc import Iterable, Iterator

from rrdns.dns.query import HEADER_BYTES, Query, pointer_to
from rrdns.features.secondaries.model import Change
from rrdns.model.names import Name, Prefix
from rrdns.model.rrtypes import CLASS_IN
from rrdns.model.zones import RRset

# Keep messages small, because building one blocks the event loop.
MESSAGE_BYTES = 16 * 1024
MESSAGE_RECORDS = 256
_QR_AA = 0x8400
# A compression pointer to the name in the question section.
TO_QUESTION = pointer_to(HEADER_BYTES)


def apex_reference(question: bytes, apex: Name) -> bytes:
    """Return the suffix for owner names: a pointer to the question, or the apex in full.

    A pointer to a mixed-case question would change the case of all names (RFC 5936, section 3.4).
    """
    return TO_QUESTION if question[:-4] == apex else apex


def encode(owner: Prefix, rrset: RRset, apex: bytes) -> Iterator[bytes]:
    """Yield an RRset's records in wire format; `apex` comes from `apex_reference`."""
    head = owner + apex + struct.pack("!HHI", rrset.rrtype, CLASS_IN, rrset.ttl_seconds)
    for rdata in rrset.rdatas:
        yield head + len(rdata).to_bytes(2, "big") + rdata


def whole(soa: RRset, records: Iterable[bytes], apex: bytes) -> Iterator[bytes]:
    """Yield the records of an AXFR: the SOA, `records`, the SOA again (RFC 5936, 2.2)."""
    (bound,) = encode(b"", soa, apex)
    yield bound
    yield from records
    yield bound


def incremental(soa: RRset, changes: Iterable[Change], apex: bytes) -> Iterator[bytes]:
    """Yield the records of an IXFR, oldest change first (RFC 1995, section 4)."""
    (bound,) = encode(b"", soa, apex)
    yield bound
    for change in changes:
        for rdata, records in ((change.before, change.removed), (change.after, change.added)):
            yield from encode(b"", RRset(soa.rrtype, soa.ttl_seconds, (rdata,)), apex)
            for owner, rrset in records:
                yield from encode(owner, rrset, apex)
    yield bound


def messages(query: Query, records: Iterable[bytes], opt: bytes) -> Iterator[bytes]:
    """Lazily pack encoded records into response messages.

    `opt` is the OPT record to add to every message (RFC 6891, section 7), or empty for none.
    """
    start = HEADER_BYTES + len(query.question) + len(opt)
    batch: list[bytes] = []
    size_bytes = start
    for record in records:
        if batch and (size_bytes + len(record) > MESSAGE_BYTES or len(batch) == MESSAGE_RECORDS):
            yield _message(query, batch, opt)
            batch, size_bytes = [], start
        batch.append(record)
        size_bytes += len(record)
    yield _message(query, batch, opt)


def _message(query: Query, batch: list[bytes], opt: bytes) -> bytes:
    counts = struct.pack("!6H", query.ident, _QR_AA, 1, len(batch), 0, 1 if opt else 0)
    return b"".join((counts, query.question, *batch, opt))
