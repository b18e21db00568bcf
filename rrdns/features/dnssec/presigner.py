"""Precomputes the signatures of each domain of a signed profile (see `presignatures`).

They cover the SOA, the DNSKEY, the NSEC chain and all static records. NS, CDS and CDNSKEY are
rarely queried, so they are signed at query time.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from hashlib import blake2b

from rrdns.dns.places import cut_above
from rrdns.features.dnssec.model import APEX, MAX_QUERIED, Signed
from rrdns.features.dnssec.signer import canonical
from rrdns.model.names import ROOT, Name, Prefix
from rrdns.model.presignatures import LAYOUT_BYTES, Presignatures
from rrdns.model.rrtypes import DNSKEY, NS, NSEC, SOA
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import Contents, Profile, RRset

# If a profile needs more signatures than this for each domain, none are precomputed.
MAX_SIGNATURES = 32


class Presigner:
    """Precomputes signatures for the domains of one profile.

    `layout` is a digest of the signed RRsets and key tags, so it changes with the profile's records
    or keys. It is None if a domain would need more than `MAX_SIGNATURES`.
    """

    def __init__(self, profile: Profile, signed: Signed) -> None:
        self.signed = signed
        self._series = signed.signer.series(list(_rrsets(profile.contents, signed)))
        digest = blake2b(self._series.description.encode(), digest_size=LAYOUT_BYTES).digest()
        self.layout = digest if self._series.count <= MAX_SIGNATURES else None

    def presignature(self, apex: Name) -> bytes:
        """Sign a domain and return its presignature: all its precomputed signatures."""
        return (self.layout or b"") + self._series.sign(apex)

    def presign_all(self, apexes: Sequence[Name], call: Callable[..., list[bytes]]) -> list[bytes]:
        """Return the signatures of many domains; `call` may run the work in another process."""
        layout = self.layout or b""
        return [layout + signatures for signatures in self._series.sign_all(apexes, call)]

    def is_current(self, apex: Name, presignature: bytes | None) -> bool:
        """Return whether a domain's precomputed signatures match the current records and times."""
        return (
            presignature is not None
            and self.layout is not None
            and presignature.startswith(self.layout + self.signed.signer.times(apex))
        )


class Task:
    """The presigning work for one snapshot: its domains, and a presigner for each profile.

    `signature_count` counts the presignatures that were computed on demand for a query.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self.domains = snapshot.domains
        self.presigners = {
            name: Presigner(profile, snapshot.signed[name])
            for name, profile in snapshot.profiles.items()
            if name in snapshot.signed
        }
        self._signed = snapshot.signed
        self.signature_count = 0

    def presigner(self, name: Name) -> Presigner | None:
        """Return the presigner for a domain, or None if its signatures are not precomputed.

        A domain with another domain below it has its own NSEC chain, so it cannot use one.
        """
        profile = self.domains.get(name)
        presigner = None if profile is None else self.presigners.get(profile.name)
        if presigner is None or presigner.layout is None or name in self._signed:
            return None
        return presigner

    def missing(
        self, names: Iterable[Name], presignatures: Callable[[], Presignatures]
    ) -> Iterator[Name]:
        """Yield the domains whose precomputed signatures are missing or outdated."""
        for name in names:
            presigner = self.presigner(name)
            if presigner is not None and not presigner.is_current(name, presignatures().get(name)):
                yield name

    def presignature(self, name: Name) -> bytes:
        """Compute new signatures for a domain that `missing` yielded."""
        return self.presigners[self.domains[name].name].presignature(name)

    def presign_all(
        self, names: Iterable[Name], call: Callable[..., list[bytes]]
    ) -> Iterator[tuple[Name, bytes]]:
        """Sign the domains that `missing` yielded, and yield each name with its signatures."""
        apexes: dict[str, list[Name]] = {}
        for name in names:
            apexes.setdefault(self.domains[name].name, []).append(name)
        for profile, some in apexes.items():
            yield from zip(some, self.presigners[profile].presign_all(some, call), strict=True)

    def presign_queried(self, name: Name, saved: bytes | None) -> bytes | None:
        """Return a queried domain's signatures: `saved` if they fit its records, else new ones.

        New signatures are remembered for `take_queried`. Returns None if the domain does not use
        precomputed signatures.
        """
        presigner = self.presigner(name)
        if presigner is None or presigner.layout is None:
            return None
        if saved is not None and saved.startswith(presigner.layout):
            return saved
        queried = presigner.signed.signer.asked
        presignature = queried.get(name)
        if presignature is None or not presigner.is_current(name, presignature):
            presignature = presigner.presignature(name)
            self.signature_count += 1
            if len(queried) < MAX_QUERIED:
                queried[name] = presignature
        return presignature

    def take_queried(self) -> dict[Name, bytes | None]:
        """Return and forget the domains signed at query time, each with its presignature.

        The value is None if only a single answer was signed, or the presignature is outdated.
        """
        taken: dict[Name, bytes | None] = {}
        for presigner in self.presigners.values():
            queried = presigner.signed.signer.asked
            # Iterate over a copy, because other threads add names meanwhile.
            for name in list(queried):
                presignature = queried.pop(name)
                taken[name] = presignature if presigner.is_current(name, presignature) else None
        return taken

    def useless(self, presignatures: Presignatures) -> list[Name]:
        """Return the names whose precomputed signatures are no longer needed."""
        names = (record[: record.index(0) + 1] for record in presignatures)
        return [name for name in names if self.presigner(name) is None]


def _rrsets(contents: Contents, signed: Signed) -> Iterator[tuple[Prefix, RRset]]:
    """Yield the owners and RRsets whose signatures are precomputed, in the stored order."""
    soa = replace(contents.soa, mname=contents.soa.mname.lower(), rname=contents.soa.rname.lower())
    yield b"", RRset(SOA, soa.ttl_seconds, (soa.rdata(APEX),))
    yield b"", canonical(signed.signer.keys(ROOT)[DNSKEY])
    for owner, types in contents.rrsets.items():
        for rrset in types.values():
            if cut_above(contents, owner, rrset.rrtype) is None and (owner or rrset.rrtype != NS):
                yield owner, canonical(rrset)
    for link in signed.links:
        yield link.owner, RRset(NSEC, link.ttl_seconds, (link.rdata(APEX),))
