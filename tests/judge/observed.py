"""Reads a server's answers for the customers' domains, and checks its table (property 1)."""

import socket
import time
from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

import dns.name
import dns.rdata
import dns.rrset
from support.stages.executors import BUILT
from support.wire.queries import make_query
from support.wire.validating import Trust, check_reply, question
from support.worlds.tables import UDP4, expected, rcode

from judge.surroundings import ADDRESS
from rrdns.dns.places import find_place, rrsets_at
from rrdns.model.domains import newer_domains
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import DNSKEY, MX, SERVFAIL
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import packed_zones
from rrdns.table.table import Table


class Answer(NamedTuple):
    """A domain's MX preference, whether it is signed, and whether its hosted records resolve.

    `is_hosted` is None for a hosted zone that has not been transferred yet.
    """

    preference: int
    is_signed: bool
    is_hosted: bool | None


def hosted_name(domain: str) -> str:
    """Return the name that has an address if the domain is, or lies in, a hosted zone."""
    return domain if domain.startswith("lists.") else f"www.{domain}"


def answers(table: Table, domains: Iterable[str], *, is_thorough: bool) -> dict[str, Answer]:
    """Return the answers for those of the domains that have MX records.

    The executors are asked for every domain. The responder and the validator are slow, so unless
    `is_thorough` they see only the first domain of each kind.
    """
    snapshot, executors = table.snapshot, [make(table) for make in BUILT]
    found, kinds = {}, set()

    def ask(packet: bytes, *, is_compared: bool, may_miss: bool = True) -> bytes:
        wires = [executor.execute(packet, UDP4) for executor in executors]
        reply = (None if is_compared else wires[-1]) or expected(packet, snapshot)
        assert set(wires) <= {reply, None}, f"property 1: a wrong answer for {domain}"
        # Only the C executor reads packed zones.
        needed = wires[1:] if name in packed_zones(snapshot.zones) else wires
        assert may_miss or not reply[7] or all(needed), f"property 1: {domain} misses the table"
        return reply

    for domain in domains:
        name = from_text(domain)
        kind = _kind(snapshot, name)
        is_compared = is_thorough or kind not in kinds
        kinds.add(kind)
        packet = make_query(name, MX)
        plain = ask(packet, is_compared=is_compared, may_miss=False)
        # The responder signs for a domain whose NSEC chain differs from its profile's.
        has_own_chain = name in snapshot.signed and name not in snapshot.zones
        with_do = ask(question(name, MX), is_compared=is_compared, may_miss=has_own_chain)
        is_signed = with_do[7] > plain[7]
        if is_signed and is_compared:
            keys = rrsets_at(find_place(snapshot, name, MX), b"")[DNSKEY]
            _validate(domain, with_do, keys.rdatas)
        if plain[7]:
            preference = int.from_bytes(plain[len(packet) + 12 :][:2], "big")
            reply = ask(make_query(from_text(hosted_name(domain))), is_compared=False)
            is_hosted = None if rcode(reply) == SERVFAIL else socket.inet_aton(ADDRESS) in reply
            found[domain] = Answer(preference, is_signed, is_hosted)
    return found


def known_to(snapshot: Snapshot, domains: Iterable[str]) -> set[str]:
    """Return those of the domains that a snapshot serves, even before they are presigned."""
    names = {domain: from_text(domain) for domain in domains}
    return {
        each for each, name in names.items() if name in snapshot.domains or name in snapshot.zones
    }


def _kind(snapshot: Snapshot, name: Name) -> tuple:
    """Return what decides how the table stores a domain."""
    profile, zones = snapshot.domains.get(name), snapshot.zones
    return (
        profile and profile.name,
        *(name in each for each in (newer_domains(snapshot.domains), zones, packed_zones(zones))),
        name in snapshot.signed,
        name.startswith(b"\5lists"),
    )


# Validation is slow, and most answers stay the same from one step to the next.
@lru_cache(maxsize=2000)
def _validate(domain: str, reply: bytes, keys: tuple[bytes, ...]) -> None:
    apex = dns.name.from_text(domain)
    rdatas = [dns.rdata.from_wire("IN", "DNSKEY", each, 0, len(each)) for each in keys]
    try:
        check_reply(reply, Trust({apex: dns.rrset.from_rdata_list(apex, 0, rdatas)}, time.time()))
    except Exception as error:
        raise AssertionError(f"property 1: {domain} does not validate: {error}") from None
