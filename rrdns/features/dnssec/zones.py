"""Builds the signer, NSEC chain and child delegations of every signed zone and profile."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from itertools import chain

from rrdns.features.dnssec.keys import Key, last_change
from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.nsec_chain import make_links
from rrdns.features.dnssec.records import ds_rrset
from rrdns.features.dnssec.signer import Signer, SignerInputs, Windows
from rrdns.model.names import ROOT, Name, Prefix, from_text, suffix_offsets
from rrdns.model.settings import Config
from rrdns.model.zones import Contents, Profile, RRset, Zone

# The holder of a set of keys: a zone (its apex) or a profile (its name).
Holder = Name | str
Keys = Mapping[Holder, tuple[Key, ...]]


def owner_of(holder: Holder) -> Name:
    """Return the owner name in the key files of a zone or profile."""
    return from_text(f"{holder}.profile.") if isinstance(holder, str) else holder


def contents_of(config: Config, holder: Holder) -> Contents:
    """Return the contents of a zone, or those that a profile gives its domains."""
    served = config.profiles[holder] if isinstance(holder, str) else config.zones[holder]
    return served.contents


@dataclass(frozen=True, slots=True)
class ServedZones:
    """All zones, profiles and domains of a server, signed or not.

    `above` holds every name that is an ancestor of some apex.
    """

    zones: Mapping[Name, Zone]
    profiles: Mapping[str, Profile]
    domains: Mapping[Name, Profile]
    above: Collection[Name]

    def holder(self, apex: Name) -> Holder:
        """Return the holder of the keys of a zone or domain: itself, or its profile."""
        return apex if apex in self.zones else self.domains[apex].name

    def contents(self, apex: Name) -> Contents:
        """Return the contents of a zone or domain."""
        zone = self.zones.get(apex)
        return self.domains[apex].contents if zone is None else zone.contents


def sign_all(
    world: ServedZones,
    keys: Keys,
    windows: Windows,
    now: int,
    *,
    cds: bool = True,
    before: Mapping[Holder, Signed] | None = None,
) -> Mapping[Holder, Signed]:
    """Return the signing data (`Snapshot.signed`) for the zones and profiles in `keys`.

    Unchanged objects of `before` are reused; if nothing changed, `before` itself is returned.
    """
    before = {} if before is None else before
    below = _apexes_below(world, keys)
    signers: dict[Holder, Signer] = {}
    found: dict[Holder, Signed] = {}
    for holder, own in keys.items():
        known = before.get(holder)
        signers[holder] = _signer(world, holder, SignerInputs(own, windows, 0, cds, now), known)
        if isinstance(holder, str):
            contents = world.profiles[holder].contents
            found[holder] = _signed(ROOT, contents, signers[holder], {}, known)
    for apex in {*(holder for holder in keys if isinstance(holder, bytes)), *below}:
        contents = world.contents(apex)
        delegations = {
            child[: -len(apex)]: _delegated(world, keys, child, contents.soa.ttl_seconds, now)
            for child in below.get(apex, ())
        }
        signer = signers[world.holder(apex)]
        found[apex] = _signed(apex, contents, signer, delegations, before.get(apex))
    return before if found == before else found


def _signer(
    world: ServedZones, holder: Holder, terms: SignerInputs, known: Signed | None
) -> Signer:
    """Return the signer for a zone or profile, reusing the one in `known` if nothing changed."""
    windows, now = terms.windows, terms.now
    if isinstance(holder, str):
        # The domains of a profile renew their signatures at different times, so the profile needs a
        # new signer at every possible renewal time.
        start, contents = now - now % windows.step_seconds, world.profiles[holder].contents
    else:
        start, contents = windows.start(holder, now), world.contents(holder)
    since = max(start, last_change(terms.keys, now))
    terms = replace(terms, ttl_seconds=contents.soa.ttl_seconds, now=since)
    if known is not None and isinstance(known.signer, Signer) and known.signer.terms == terms:
        return known.signer
    return Signer(terms)


def _signed(
    apex: Name,
    contents: Contents,
    signer: Signer,
    delegations: Mapping[Prefix, RRset | None],
    known: Signed | None,
) -> Signed:
    links = make_links(contents, signer.keys(apex), delegations)
    if known is not None and (known.signer, known.links, known.delegations) == (
        signer,
        links,
        delegations,
    ):
        return known
    return Signed(signer, links, delegations)


def _delegated(
    world: ServedZones, keys: Keys, child: Name, ttl_seconds: int, now: int
) -> RRset | None:
    own = keys.get(world.holder(child))
    return None if own is None else ds_rrset(child, own, ttl_seconds, now)


def _apexes_below(world: ServedZones, keys: Keys) -> dict[Name, list[Name]]:
    """Return the child apexes of each signed zone or domain that has any."""
    # Check cheaply first: even among a million domains, few have another apex below them.
    upper = {
        name
        for name in world.above
        if (name in world.zones or name in world.domains) and world.holder(name) in keys
    }
    if not upper:
        return {}
    found: dict[Name, list[Name]] = {}
    above: dict[Name, Name | None] = {}
    for apex in chain(world.zones, world.domains):
        parent = apex[1 + apex[0] :]
        if parent not in above:
            above[parent] = _nearest(world, keys, parent) if parent else None
        nearest = above[parent]
        if nearest is not None:
            found.setdefault(nearest, []).append(apex)
    return found


def _nearest(world: ServedZones, keys: Keys, name: Name) -> Name | None:
    """Return the apex that a name falls under, if that zone or domain is signed."""
    for offset in suffix_offsets(name):
        apex = name[offset:]
        if apex in world.zones or apex in world.domains:
            return apex if world.holder(apex) in keys else None
    return None
