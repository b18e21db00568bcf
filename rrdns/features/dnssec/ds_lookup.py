"""Queries a resolver for the DS records that a zone's parent publishes."""

from rrdns.dns.client.replies import records
from rrdns.dns.client.resolver import DnsClient, ResolverUnavailableError
from rrdns.features.dnssec.rollover import UNKNOWN_TTL_SECONDS, Parent
from rrdns.model.names import Name
from rrdns.model.rrtypes import DS, NOERROR, NXDOMAIN, RCODE_MNEMONICS, RRSIG, SOA

# In the RDATA of an RRSIG: the type that it covers, and that RRset's original TTL.
_COVERED, _TTL = slice(0, 2), slice(4, 8)


async def query_parent_ds(dns_client: DnsClient, apex: Name, now: int) -> Parent:
    """Return the parent's DS records; raises ResolverUnavailableError without a reliable answer.

    A cache counts TTLs down, so the original TTL is taken from the RRSIG (RFC 4034, section 3.1.4).
    Without one, the TTL in the reply is only a lower bound.
    """
    reply = await dns_client.query(apex, DS, validated=False, dnssec_ok=True)
    if reply is None:
        raise ResolverUnavailableError(f"the resolver {dns_client.resolver} gives no answer")
    if reply.rcode not in (NOERROR, NXDOMAIN):
        # An error such as SERVFAIL does not prove that there is no DS.
        rcode = RCODE_MNEMONICS.get(reply.rcode, reply.rcode)
        raise ResolverUnavailableError(f"the resolver {dns_client.resolver} answers {rcode}")
    if records(reply, SOA, apex, authority=True):
        # The zone's own SOA: the child answered, and it has no DS (RFC 4035, section 3.1.4.1).
        raise ResolverUnavailableError(
            f"the resolver {dns_client.resolver} sends the DS query to the zone's own name servers"
            " instead of the parent's: set dnssec.parent_resolver to another resolver"
        )
    found = records(reply, DS, apex)
    original = [
        int.from_bytes(rdata[_TTL], "big")
        for rdata, _ in records(reply, RRSIG, apex)
        if rdata[_COVERED] == DS.to_bytes(2, "big")
    ]
    ttls = [ttl for _, ttl in found] + (original or [UNKNOWN_TTL_SECONDS])
    return Parent(frozenset(rdata for rdata, _ in found), max(ttls) if found else 0, now)
