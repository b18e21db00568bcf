"""Builds the NSEC chain of a zone: its owner names in order, and the type bitmap of each."""

from collections.abc import Collection, Iterable, Mapping

from rrdns.features.dnssec.model import Link
from rrdns.model.names import ROOT, Prefix, canonical, suffix_offsets
from rrdns.model.rrtypes import AAAA, DS, NS, NSEC, RRSIG, SOA, A
from rrdns.model.zones import Contents, RRset


def make_links(
    contents: Contents, keys: Iterable[int], delegations: Mapping[Prefix, RRset | None]
) -> tuple[Link, ...]:
    """Return the NSEC chain of a zone in canonical order (RFC 4034, sections 4 and 6.1).

    - `keys`: the record types that signing adds to the apex.
    - `delegations`: maps the apex of each child zone on this server to its DS RRset, if any.

    Names below a delegation are left out. TTLs follow RFC 9077. The NSEC of a health-checked host
    is capped at the host's TTL, because its record types can change on failover.
    """
    cuts = {*contents.cuts, *delegations}
    owners = {b"", *contents.rrsets, *contents.hosts, *delegations}
    chain = sorted((owner for owner in owners if not _is_below(owner, cuts)), key=canonical)
    ttl = contents.soa.negative_ttl_seconds
    links = []
    for owner, following in zip(chain, [*chain[1:], chain[0]], strict=True):
        host = contents.hosts.get(owner)
        types = set(contents.rrsets.get(owner, ()))
        if owner in cuts:
            # All other records here belong to the child (RFC 4035, section 2.3).
            types = {NS} | (types & {DS})
            types |= set() if delegations.get(owner) is None else {DS}
        elif not owner:
            types |= {SOA, *keys}
        bitmaps = [_bitmap(types)] * 4
        if host is not None:
            ttl_here = min(ttl, host.ttl_of(A), host.ttl_of(AAAA))
            bitmaps = [_bitmap(types | families) for families in (set(), {A}, {AAAA}, {A, AAAA})]
        else:
            ttl_here = ttl
        none, ipv4, ipv6, both = bitmaps
        links.append(Link(owner, following, ttl_here, (none, ipv4, ipv6, both)))
    return tuple(links)


def _is_below(owner: Prefix, cuts: Collection[Prefix]) -> bool:
    """Return whether a name lies strictly below one of the zone cuts."""
    ancestors = [owner[offset:] for offset in suffix_offsets(owner + ROOT)][1:]
    return any(ancestor in cuts for ancestor in ancestors)


def _bitmap(types: Iterable[int]) -> bytes:
    """Return the NSEC type bitmap, always including NSEC and RRSIG (RFC 4034, section 4.1.2)."""
    windows: dict[int, bytearray] = {}
    for rrtype in {*types, RRSIG, NSEC}:
        window_bits = windows.setdefault(rrtype >> 8, bytearray(32))
        window_bits[(rrtype & 0xFF) >> 3] |= 0x80 >> (rrtype & 7)
    found = b""
    for number in sorted(windows):
        window_bits = windows[number].rstrip(b"\0")
        found += bytes([number, len(window_bits)]) + window_bits
    return found
