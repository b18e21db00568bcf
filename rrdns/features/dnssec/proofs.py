"""Adds DNSSEC signatures and proofs to an answer (RFC 4035, section 3.1; RFC 6840).

They are added to the result of `lookup`, for each step of a CNAME chain that lies in a signed zone.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import groupby

from rrdns.dns.lookup import Outcome, OutcomeKind, Rotation, Step, follow, join, records_of
from rrdns.dns.message import Record
from rrdns.dns.places import NameLocation, cut_above, rrsets_at, source_of, wildcard_of
from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.rrsets import nsec_of, signature_of
from rrdns.model.names import ROOT, Name, Prefix, is_below
from rrdns.model.rrtypes import DS, NSEC, RRSIG, A
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset


def signed_lookup(snapshot: Snapshot, name: Name, rrtype: int, rotation: Rotation) -> Outcome:
    """Return the outcome for a QNAME and QTYPE as `lookup` does, with signatures and proofs."""
    outcomes: list[Outcome] = []
    denials: dict[Name, bytes] = {}
    for step in follow(snapshot, name, rrtype, rotation):
        outcome = _proved(snapshot, step)
        found = {
            record.owner: record.rdata for record in outcome.authority if record.rrtype == NSEC
        }
        if any(denials.get(owner, rdata) != rdata for owner, rdata in found.items()):
            # A zone and its parent each have an NSEC record at the zone's apex, and one message
            # cannot hold both. End the CNAME chain here; the resolver follows the rest itself.
            break
        denials.update(found)
        outcomes.append(outcome)
    return join(outcomes)


def _proved(snapshot: Snapshot, step: Step) -> Outcome:
    place, outcome, source = step.place, step.outcome, step.source
    if place is None or place.signed is None or outcome.kind is OutcomeKind.SERVFAIL:
        return outcome
    prover = _Prover(snapshot, place, place.signed)
    if source is None:
        # Prove that neither the name nor a wildcard for it exists (RFC 4035, section 3.1.3.2).
        denied = [place.prefix, wildcard_of(snapshot, place, place.prefix)]
        return replace(outcome, authority=(*prover.soa(outcome), *prover.links(denied)))
    if outcome.kind is OutcomeKind.REFERRAL:
        return replace(
            outcome,
            authority=(*outcome.authority, *prover.delegation(source)),
            additional=tuple(prover.addresses(outcome.additional)),
        )
    is_redirected = source != place.prefix and is_below(place.prefix + ROOT, source + ROOT)
    is_synthesized = source != place.prefix and not is_redirected
    if outcome.kind is OutcomeKind.NODATA:
        denied = [place.prefix, source] if is_synthesized else [source]
        return replace(outcome, authority=(*prover.soa(outcome), *prover.links(denied)))
    # A CNAME synthesized from a DNAME has no signature (RFC 6672, section 5.3.1).
    count = sum(record.rrtype == outcome.answer[0].rrtype for record in outcome.answer)
    answer = (*prover.signed_set(outcome.answer[:count], source), *outcome.answer[count:])
    # A wildcard answer must prove that the exact name does not exist (RFC 4035, section 3.1.3.3).
    denied = [place.prefix] if is_synthesized else []
    return replace(outcome, answer=answer, authority=tuple(prover.links(denied)))


@dataclass(frozen=True, slots=True)
class _Prover:
    """Makes the signatures and proofs of one signed zone."""

    snapshot: Snapshot
    place: NameLocation
    signed: Signed

    def signed_set(
        self, records: tuple[Record, ...], source: Prefix, ttl_seconds: int | None = None
    ) -> Iterator[Record]:
        """Yield the records of one RRset, and the RRSIG records that cover them.

        `source` is the owner in the zone, which may be a wildcard. `ttl_seconds` is the original
        TTL, if the answer has a different one.
        """
        yield from records
        first = records[0]
        if first.rrtype == RRSIG:
            return
        ttl = first.ttl_seconds if ttl_seconds is None else ttl_seconds
        rrset = RRset(first.rrtype, ttl, tuple(record.rdata for record in records))
        signature = signature_of(self.place, self.signed, source, rrset, first.ttl_seconds)
        yield from records_of(self.place, first.owner, signature)

    def soa(self, outcome: Outcome) -> Iterator[Record]:
        """Yield the SOA of a negative answer, signed with the TTL that it has in the zone."""
        return self.signed_set(outcome.authority, b"", self.place.contents.soa.ttl_seconds)

    def links(self, denied: Iterable[Prefix]) -> Iterator[Record]:
        """Yield the signed NSEC records that match or cover these names, without duplicates."""
        for link in dict.fromkeys(map(self.signed.link_at, denied)):
            nsec = nsec_of(self.snapshot, self.place, link)
            records = tuple(records_of(self.place, link.owner + self.place.apex, nsec))
            yield from self.signed_set(records, link.owner)

    def delegation(self, cut: Prefix) -> Iterator[Record]:
        """Yield the DS records of a delegation, or the proof that it has none (3.1.4)."""
        delegated = rrsets_at(self.place, cut).get(DS)
        if delegated is None:
            return self.links([cut])
        records = tuple(records_of(self.place, cut + self.place.apex, delegated))
        return self.signed_set(records, cut)

    def addresses(self, records: tuple[Record, ...]) -> Iterator[Record]:
        """Yield a referral's address records, signed unless glue (RFC 4035, section 3.1.1)."""
        for _, group in groupby(records, lambda record: (record.owner, record.rrtype)):
            found = tuple(group)
            prefix = found[0].owner[: -len(self.place.apex)]
            source = source_of(self.snapshot, self.place, prefix)
            if source is None or cut_above(self.place.contents, prefix, A) is not None:
                yield from found
            else:
                yield from self.signed_set(found, source)
