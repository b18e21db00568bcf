"""Signs test zones with deterministic DNSSEC keys."""

from collections.abc import Collection
from dataclasses import replace
from hashlib import sha256

from rrdns.features.dnssec.algorithms import ECDSAP256SHA256
from rrdns.features.dnssec.keys import Key, Timing
from rrdns.features.dnssec.presigner import Presigner
from rrdns.features.dnssec.signer import Windows
from rrdns.features.dnssec.zones import Holder, ServedZones, sign_all
from rrdns.model.names import Name, from_text, suffix_offsets
from rrdns.model.presignatures import NO_PRESIGNATURES
from rrdns.model.snapshot import Snapshot

NOW = 1_800_000_000
DAY = 86400
WINDOWS = Windows(validity_seconds=14 * DAY, refresh_seconds=7 * DAY)
USED = Timing(created=1, publish=1, activate=1)


def make_key(
    holder: Holder, timing: Timing = USED, flags: int = 257, algorithm: int = ECDSAP256SHA256
) -> Key:
    """Return the key of a zone (its apex) or profile (its name), the same one each time."""
    owner = from_text(f"{holder}.profile.") if isinstance(holder, str) else holder
    secret = sha256(owner + bytes([flags & 255, algorithm]) + repr(timing).encode()).digest()
    return Key(owner, flags, algorithm, secret, timing)


def world_of(snapshot: Snapshot) -> ServedZones:
    """Return a snapshot's zones and domains as the `ServedZones` that the signing code takes."""
    apexes = (*snapshot.zones, *snapshot.domains)
    above = {apex[offset:] for apex in apexes for offset in list(suffix_offsets(apex))[1:]}
    return ServedZones(snapshot.zones, snapshot.profiles, snapshot.domains, above)


def signed(
    snapshot: Snapshot,
    unsigned: Collection[Name | str] = (),
    now: int = NOW,
    before: Snapshot | None = None,
    timing: Timing = USED,
) -> Snapshot:
    """Return a snapshot with all zones and profiles signed, except those in `unsigned`.

    Signatures from the snapshot `before` are reused if they are still valid.
    """
    known = None if before is None else before.signed
    holders: list[Holder] = [*snapshot.zones]
    holders += snapshot.profiles
    keys = {holder: (make_key(holder, timing),) for holder in holders if holder not in unsigned}
    world = world_of(snapshot)
    return replace(snapshot, signed=sign_all(world, keys, WINDOWS, now, before=known))


def presigned(snapshot: Snapshot) -> Snapshot:
    """Return a signed snapshot with precomputed signatures for each eligible domain."""
    presignatures = {}
    for name, profile in snapshot.domains.items():
        signer = snapshot.signed.get(profile.name)
        if signer is not None and name not in snapshot.signed:
            presignatures[name] = Presigner(profile, signer).presignature(name)
    return replace(snapshot, presignatures=NO_PRESIGNATURES.changed(presignatures))
