"""The RRsets that signing a zone makes: RRSIG and NSEC."""

from rrdns.dns.places import NameLocation
from rrdns.features.dnssec.model import Link, Signed
from rrdns.model.names import Prefix
from rrdns.model.rrtypes import AAAA, NSEC, RRSIG, A
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset


def signature_of(
    place: NameLocation, signed: Signed, owner: Prefix, rrset: RRset, ttl_seconds: int | None = None
) -> RRset:
    """Return the RRSIG records that cover an RRset, which has `ttl_seconds` in this answer."""
    ttl = rrset.ttl_seconds if ttl_seconds is None else ttl_seconds
    return RRset(RRSIG, ttl, signed.signer.sign(place.apex, owner + place.apex, rrset))


def nsec_of(snapshot: Snapshot, place: NameLocation, link: Link) -> RRset:
    """Return an NSEC RRset; for a health-checked host it lists A and AAAA only while served."""
    host = place.contents.hosts.get(link.owner)
    families = 0
    if host is not None:
        families = sum(
            bit
            for bit, family in ((1, A), (2, AAAA))
            if snapshot.answers[host.name, family].variants
        )
    return RRset(NSEC, link.ttl_seconds, (link.rdata(place.apex, families),))
