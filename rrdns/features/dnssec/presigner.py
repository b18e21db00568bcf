"""Makes the seals of a signed profile's domains: the signatures that their answers have.

A seal has the signatures of the SOA, the DNSKEY, the NSEC chain and all static records. NS, CDS and
CDNSKEY of a domain are rarely asked for, so they are signed when they are.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from hashlib import blake2b

from rrdns.dns.places import cut_above
from rrdns.features.dnssec.model import APEX, MOST_ASKED, Signed
from rrdns.features.dnssec.presignatures import LAYOUT_OCTETS, Seals
from rrdns.features.dnssec.signer import canonical
from rrdns.model.names import ROOT, Name, Prefix
from rrdns.model.rrtypes import DNSKEY, NS, NSEC, SOA
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import Contents, Profile, RRset

# A profile with more signatures for each domain is not signed ahead.
MOST_SIGNATURES = 32


class Sealer:
    """Makes the seals of the domains of one profile.

    `layout` tells what a seal is about: it is another one when the profile's records or keys are
    others. It is None for a profile whose domains have too many signatures.
    """

    def __init__(self, profile: Profile, signed: Signed) -> None:
        self.signed = signed
        self._series = signed.signer.series(list(_rrsets(profile.contents, signed)))
        digest = blake2b(self._series.told.encode(), digest_size=LAYOUT_OCTETS).digest()
        self.layout = digest if self._series.count <= MOST_SIGNATURES else None

    def seal(self, apex: Name) -> bytes:
        """Return the seal of a domain."""
        return (self.layout or b"") + self._series.sign(apex)

    def seal_all(self, apexes: Sequence[Name], call: Callable[..., list[bytes]]) -> list[bytes]:
        """Return the seals of many domains; `call` may call a function in another process."""
        layout = self.layout or b""
        return [layout + signatures for signatures in self._series.sign_all(apexes, call)]

    def is_current(self, apex: Name, seal: bytes | None) -> bool:
        """Return whether a seal is what `seal` would make now."""
        return (
            seal is not None
            and self.layout is not None
            and seal.startswith(self.layout + self.signed.signer.times(apex))
        )


class Task:
    """The domains of one snapshot that shall have seals, and who makes them.

    `made` is the number of seals that were made because somebody asked.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self.domains = snapshot.domains
        self.sealers = {
            name: Sealer(profile, snapshot.signed[name])
            for name, profile in snapshot.profiles.items()
            if name in snapshot.signed
        }
        self._signed = snapshot.signed
        self.made = 0

    def sealer(self, name: Name) -> Sealer | None:
        """Return who makes a domain's seal; None if it has none.

        A domain with another one below it has an NSEC chain of its own, and so no seal.
        """
        profile = self.domains.get(name)
        sealer = None if profile is None else self.sealers.get(profile.name)
        if sealer is None or sealer.layout is None or name in self._signed:
            return None
        return sealer

    def missing(self, names: Iterable[Name], seals: Callable[[], Seals]) -> Iterator[Name]:
        """Yield those of `names` whose seal is missing or old; `seals` returns the present ones."""
        for name in names:
            sealer = self.sealer(name)
            if sealer is not None and not sealer.is_current(name, seals().get(name)):
                yield name

    def seal(self, name: Name) -> bytes:
        """Return the seal of a domain that `missing` has named."""
        return self.sealers[self.domains[name].name].seal(name)

    def seal_all(
        self, names: Iterable[Name], call: Callable[..., list[bytes]]
    ) -> Iterator[tuple[Name, bytes]]:
        """Yield the names and seals of domains that `missing` has named; see `Sealer.seal_all`."""
        apexes: dict[str, list[Name]] = {}
        for name in names:
            apexes.setdefault(self.domains[name].name, []).append(name)
        for profile, some in apexes.items():
            yield from zip(some, self.sealers[profile].seal_all(some, call), strict=True)

    def seal_asked(self, name: Name, known: bytes | None) -> bytes | None:
        """Return a seal for a domain that somebody asks for: `known` if it fits, else a new one.

        A new one is remembered for `take_asked`. Returns None for a domain that has no seal.
        """
        sealer = self.sealer(name)
        if sealer is None or sealer.layout is None:
            return None
        if known is not None and known.startswith(sealer.layout):
            return known
        asked = sealer.signed.signer.asked
        seal = asked.get(name)
        if seal is None or not sealer.is_current(name, seal):
            seal = sealer.seal(name)
            self.made += 1
            if len(asked) < MOST_ASKED:
                asked[name] = seal
        return seal

    def take_asked(self) -> dict[Name, bytes | None]:
        """Return the domains that were signed because somebody asked, each once, with its seal.

        That is None if only an answer was signed.
        """
        found: dict[Name, bytes | None] = {}
        for sealer in self.sealers.values():
            asked = sealer.signed.signer.asked
            # Other threads add names meanwhile.
            for name in list(asked):
                seal = asked.pop(name)
                found[name] = seal if sealer.is_current(name, seal) else None
        return found

    def useless(self, seals: Seals) -> list[Name]:
        """Return the names of seals that no domain needs any more."""
        names = (record[: record.index(0) + 1] for record in seals)
        return [name for name in names if self.sealer(name) is None]


def _rrsets(contents: Contents, signed: Signed) -> Iterator[tuple[Prefix, RRset]]:
    """Yield what is signed in a domain's seal, in its order."""
    soa = replace(contents.soa, mname=contents.soa.mname.lower(), rname=contents.soa.rname.lower())
    yield b"", RRset(SOA, soa.ttl_seconds, (soa.rdata(APEX),))
    yield b"", canonical(signed.signer.keys(ROOT)[DNSKEY])
    for owner, types in contents.rrsets.items():
        for rrset in types.values():
            if cut_above(contents, owner, rrset.rrtype) is None and (owner or rrset.rrtype != NS):
                yield owner, canonical(rrset)
    for link in signed.links:
        yield link.owner, RRset(NSEC, link.ttl_seconds, (link.rdata(APEX),))
