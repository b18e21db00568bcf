"""A DNSSEC validator for tests: dnspython checks signatures, and this module the NSEC proofs.

It knows all zones of the test, so it also detects a proof that comes from the wrong zone.
"""

import struct
import warnings
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdata
import dns.rdatatype
import dns.rrset
from dns.rdatatype import ANY, CNAME, DNAME, DS, NS, NSEC, RRSIG, SOA

with warnings.catch_warnings():
    # Silence import warnings about deprecated algorithms, which these tests do not use.
    warnings.simplefilter("ignore")
    import dns.dnssec

Names = dns.name.Name


@dataclass(frozen=True)
class Trust:
    """The apexes of all test zones, each with its DNSKEY RRset, or None if it is unsigned."""

    keys: Mapping[Names, dns.rrset.RRset | None]
    now: float

    def zone_of(self, name: Names, rrtype: int) -> Names | None:
        """Return the apex of the zone that answers for a name; for DS, the parent if known."""
        above = [apex for apex in self.keys if name.is_subdomain(apex)]
        above.sort(key=len)
        if rrtype == DS and len(above) > 1 and above[-1] == name:
            above.pop()
        return above[-1] if above else None


class Reading:
    """Validates all parts of one reply; raises AssertionError or ValidationFailure."""

    def __init__(self, reply: dns.message.Message, trust: Trust) -> None:
        self.reply = reply
        self.trust = trust
        self.question = reply.question[0]

    def check(self) -> None:
        """Follow the answer's CNAME chain, and validate each step."""
        name, rrtype = self.question.name, self.question.rdtype
        seen: set[Names] = set()
        while name not in seen:
            seen.add(name)
            zone = self.trust.zone_of(name, rrtype)
            if zone is None:
                return
            following = self._step(zone, name, rrtype)
            if following is None:
                return
            name = following

    def _step(self, zone: Names, name: Names, rrtype: int) -> Names | None:
        is_signed = self.trust.keys[zone] is not None
        found = self._find(name, rrtype)
        redirection = next(
            (rrset for rrset in self.reply.answer
             if rrset.rdtype == DNAME and rrset.name != name and name.is_subdomain(rrset.name)),
            None,
        )  # fmt: skip
        if redirection is not None:
            if is_signed:
                self._verify(zone, redirection)
            alias = self._get(name, CNAME)
            return None if alias is None or rrtype == CNAME else alias[0].target
        if found is None:
            if is_signed:
                self._check_missing(zone, name, rrtype)
            return None
        if is_signed and found.rdtype != RRSIG:
            labels = self._verify(zone, found)
            if labels < len(name) - 1 - name.is_wild():
                assert any(self._covers(link, name) for link in self._links(zone)), "wildcard"
        is_followed = found.rdtype == CNAME and rrtype not in (CNAME, ANY)
        return found[0].target if is_followed else None

    def _find(self, name: Names, rrtype: int) -> dns.rrset.RRset | None:
        if rrtype == ANY:
            return next((rrset for rrset in self.reply.answer if rrset.name == name), None)
        found = {int(each.rdtype): each for each in self.reply.answer if each.name == name}
        return found.get(rrtype) or found.get(CNAME)

    def _get(self, name: Names, rrtype: int) -> dns.rrset.RRset | None:
        sections = (*self.reply.answer, *self.reply.authority)
        return next((each for each in sections if (each.name, each.rdtype) == (name, rrtype)), None)

    def _verify(self, zone: Names, rrset: dns.rrset.RRset) -> int:
        """Verify an RRset's signature; return the RRSIG's Labels field."""
        keys = self.trust.keys[zone]
        assert keys is not None
        sections = (*self.reply.answer, *self.reply.authority, *self.reply.additional)
        signature = next(
            (each for each in sections
             if (each.name, each.rdtype, each.covers) == (rrset.name, RRSIG, rrset.rdtype)),
            None,
        )  # fmt: skip
        assert signature is not None, f"{rrset} has no signature"
        assert signature[0].signer == zone
        assert signature.ttl == rrset.ttl
        labels = int(signature[0].labels)
        if rrset.name.is_wild() and labels < len(rrset.name) - 2:
            # Work around dnspython, which rejects a literal `*` QNAME that is answered by a higher
            # wildcard.
            rrset = dns.rrset.from_rdata_list(_plain(rrset.name), rrset.ttl, list(rrset))
            signature = dns.rrset.from_rdata_list(rrset.name, signature.ttl, list(signature))
        dns.dnssec.validate(rrset, signature, {zone: keys}, now=self.trust.now)
        return labels

    # --- proofs of nonexistence -------------------------------------------------------------------

    def _links(self, zone: Names) -> Iterator[dns.rrset.RRset]:
        for rrset in self.reply.authority:
            if rrset.rdtype == NSEC and rrset.name.is_subdomain(zone):
                signed_by = self._get_signer(rrset)
                if signed_by == zone:
                    self._verify(zone, rrset)
                    yield rrset

    def _get_signer(self, rrset: dns.rrset.RRset) -> Names | None:
        for each in self.reply.authority:
            if (each.name, each.rdtype, each.covers) == (rrset.name, RRSIG, rrset.rdtype):
                signer: Names = each[0].signer
                return signer
        return None

    def _check_missing(self, zone: Names, name: Names, rrtype: int) -> None:
        links = list(self._links(zone))
        soa = self._get(zone, SOA)
        if soa is None:
            # An answer without an SOA may be a CNAME chain that leads into another zone, where the
            # resolver continues.
            if name == self.question.name or any(
                each.rdtype == NS for each in self.reply.authority
            ):
                self._check_referral(zone, name, links)
            return
        self._verify(zone, soa)
        covering = [link for link in links if self._covers(link, name)]
        if self.reply.rcode() == dns.rcode.NXDOMAIN:
            wildcard = self._wildcard(name, covering)
            assert any(self._covers(link, wildcard) for link in links), f"{wildcard} may be there"
            return
        assert self.reply.rcode() == dns.rcode.NOERROR
        if self._lacks(links, name, rrtype, is_apex=name == zone):
            return
        wildcard = self._wildcard(name, covering)
        assert self._lacks(links, wildcard, rrtype), f"no proof that {name} has no {rrtype}"

    def _check_referral(self, zone: Names, name: Names, links: list[dns.rrset.RRset]) -> None:
        cuts = [each for each in self.reply.authority if each.rdtype == NS]
        assert len(cuts) == 1
        cut = cuts[0].name
        assert name.is_subdomain(cut)
        assert cut != zone
        delegated = self._get(cut, DS)
        if delegated is not None:
            self._verify(zone, delegated)
            return
        types = [_types(link) for link in links if link.name == cut]
        assert types
        assert NS in types[0]
        assert not types[0] & {DS, SOA}

    def _covers(self, link: dns.rrset.RRset, name: Names) -> bool:
        following = link[0].next
        is_last = following <= link.name
        if following.is_subdomain(name) and not is_last:
            return False  # The name exists, at least as an empty non-terminal.
        types = _types(link)
        if name.is_subdomain(link.name) and name != link.name:
            # RFC 6840, section 4.1: a delegation proves nothing about names below it.
            assert DNAME not in types
            if NS in types and SOA not in types:
                return False
        return bool(link.name < name and (name < following or is_last))

    def _wildcard(self, name: Names, covering: list[dns.rrset.RRset]) -> Names:
        assert covering, f"no proof that {name} is not there"
        enclosers = [
            name.split(depth)[1]
            for link in covering
            for other in (link.name, link[0].next)
            for depth in (name.fullcompare(other)[2],)
        ]
        return Names((b"*", *max(enclosers, key=len).labels))

    def _lacks(
        self, links: list[dns.rrset.RRset], name: Names, rrtype: int, *, is_apex: bool = False
    ) -> bool:
        for link in links:
            types = _types(link)
            if link.name == name:
                # A DS denial must use the parent's NSEC, which has no SOA bit, unless we do not
                # serve the parent.
                assert rrtype != DS or is_apex or SOA not in types
                return rrtype not in types and CNAME not in types
            if link.name < name and link[0].next.is_subdomain(name):
                return True
        return False


def _plain(name: Names) -> Names:
    return Names((b"x", *name.labels[1:]))


def _types(link: dns.rrset.RRset) -> set[int]:
    return {
        window << 8 | index << 3 | bit
        for window, octets in link[0].windows
        for index, octet in enumerate(octets)
        for bit in range(8)
        if octet & 0x80 >> bit
    }


def check_reply(wire: bytes, trust: Trust) -> None:
    """Assert that a reply to a query with the DO bit passes DNSSEC validation."""
    reply = dns.message.from_wire(wire)
    assert reply.flags & dns.flags.QR
    Reading(reply, trust).check()


def question(name: bytes, rrtype: int) -> bytes:
    """Return a query with DO for a name in wire format."""
    header = struct.pack("!6H", 1, 0, 1, 0, 0, 1)
    opt = struct.pack("!BHHIH", 0, 41, 1232, 0x8000, 0)
    return header + name + struct.pack("!2H", rrtype, 1) + opt
