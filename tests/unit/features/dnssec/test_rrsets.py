"""RRSIG and NSEC records in answers."""

from support.worlds.signing import signed
from support.worlds.snapshots import contents, host, snapshot

from rrdns.dns.places import find_place
from rrdns.features.dnssec.rrsets import nsec_of, signature_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import NSEC, RRSIG, A

MX = "mx.test."
ZONE = contents("www A 192.0.2.1", "test.", {"mx": host(MX, "192.0.2.1")})
WORLD = signed(snapshot({"test.": ZONE}))
PLACE = find_place(WORLD, from_text("www.test."), A)
assert PLACE is not None
assert PLACE.signed is not None
SIGNED = PLACE.signed


def test_a_signature_has_the_ttl_of_its_records_in_the_answer() -> None:
    assert PLACE is not None
    rrset = ZONE.rrsets[b"\3www"][A]
    found = signature_of(PLACE, SIGNED, b"\3www", rrset)
    assert (found.rrtype, found.ttl_seconds) == (RRSIG, rrset.ttl_seconds)
    assert found.rdatas[0].startswith(A.to_bytes(2, "big"))
    shorter = signature_of(PLACE, SIGNED, b"\3www", rrset, 5)
    # The signature still covers the zone's original TTL, even if the answer has a shorter one.
    assert (shorter.ttl_seconds, shorter.rdatas) == (5, found.rdatas)


def test_the_types_of_a_host_are_the_families_that_it_answers_with() -> None:
    assert PLACE is not None
    link = SIGNED.link_at(b"\2mx")
    found = nsec_of(WORLD, PLACE, link)
    assert (found.rrtype, found.ttl_seconds) == (NSEC, link.ttl_seconds)
    assert found.rdatas == (link.rdata(from_text("test."), 1),)
    assert found.rdatas != (link.rdata(from_text("test."), 0),)
    other = SIGNED.link_at(b"\3www")
    assert nsec_of(WORLD, PLACE, other).rdatas == (other.rdata(from_text("test.")),)
