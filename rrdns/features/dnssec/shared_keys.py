"""Shares keys between zones and profiles, so that a domain can move and keep its DS.

The parent's DS points to the key that has signed a domain so far. When the domain moves to another
profile or gets its own zone, that key is copied along. All profiles and their hosted zones also
start with the same key, so later moves need no new key here or on the peers.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace

from rrdns.features.dnssec.key_directory import KeyDirectory, KeyFileError
from rrdns.features.dnssec.keys import Key
from rrdns.features.dnssec.rollover import PROPAGATION_SECONDS, first_timing, outdated_seconds
from rrdns.features.dnssec.zones import Holder, contents_of, owner_of
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.zone_map import own_zones

Keys = tuple[Key, ...]

# Resolvers cap TTLs at a week (RFC 8767, section 4), which limits how long a customer can delay a
# rollover.
_MAX_HOSTED_SECONDS = 7 * 86400 + PROPAGATION_SECONDS


def with_earlier_keys(
    config: Config,
    former: Config | None,
    directory: KeyDirectory,
    holder: Holder,
    own: Keys | None,
    known: Mapping[Holder, Keys],
    now: int,
) -> Keys | None:
    """Return the keys of a new zone or profile, plus those that signed its domains before.

    `own` are its own keys, and `known` the keys of the profiles that still exist. Without earlier
    keys, `own` is returned. Raises KeyFileError.
    """
    earlier: dict[bytes, Key] = {}
    for profile in () if former is None else _profiles_before(config, former, holder):
        keys = known.get(profile)
        if keys is None:
            # The profile was removed or withdrawn, but its key files are still there.
            owner = owner_of(profile)
            keys = directory.read([owner])[owner]
            if not any(key.timing.delete is None or key.timing.delete > now for key in keys):
                continue
        earlier |= {key.dnskey: key for key in keys}
    if not earlier or any(key.dnskey in earlier for key in own or ()):
        return own
    all_keys = (*(own or ()), *take(directory, holder, earlier.values()))
    # Sort by tag, as a restart would: a different order would invalidate all signatures.
    return tuple(sorted(all_keys, key=lambda key: key.tag))


def _profiles_before(config: Config, former: Config, holder: Holder) -> list[str]:
    """Return the signed profiles that the domains of this zone or profile belonged to before."""
    names: Iterable[Name] = ()
    if isinstance(holder, str):
        names = (name for name, own in config.domains.items() if own.name == holder)
    elif holder not in former.zones:
        names = (holder,)
    found = {profile.name for name in names if (profile := former.domains.get(name))}
    return sorted(found & former.signed - {holder})


def following(
    config: Config,
    directory: KeyDirectory,
    holder: Holder,
    own: Keys,
    known: Mapping[Holder, Keys],
    now: int,
) -> Keys:
    """Return a zone's keys, updated with its profile's rollover if the two share an active key.

    An operator who copies a profile's new keys to a peer thus need not copy them for each hosted
    zone.
    """
    profile = profile_of(config, holder)
    theirs = {key.dnskey: key for key in known.get(profile or "", ())}
    if not any(key.dnskey in theirs and key.is_active(now) for key in own):
        return own
    ours = {key.dnskey: key for key in own}
    newer = {
        dnskey: replace(key, owner=owner_of(holder))
        for dnskey, key in theirs.items()
        if dnskey not in ours or _ends(key) > _ends(ours[dnskey])
    }
    if not newer:
        return own
    with suppress(KeyFileError):
        take(directory, holder, newer.values())
    return tuple(sorted((ours | newer).values(), key=lambda key: key.tag))


def _ends(key: Key) -> int:
    """Return how far a key's retirement has been scheduled.

    0 means not at all, 1 that its removal from CDS is scheduled, and 2 that its deletion is too.
    """
    return (key.timing.sync_delete is not None) + (key.timing.delete is not None)


def profile_of(config: Config, holder: Holder) -> str | None:
    """Return the profile of a customer's hosted zone; None for other zones and for profiles."""
    hosted = None if isinstance(holder, str) else config.zones[holder].hosted
    return None if hosted is None else hosted.profile


def new_key_seconds(config: Config, holder: Holder) -> int:
    """Return for how long caches may lack a new key; a profile waits for its hosted zones too."""

    def of(each: Holder) -> int:
        seconds = outdated_seconds(contents_of(config, each))
        return seconds if profile_of(config, each) is None else min(seconds, _MAX_HOSTED_SECONDS)

    # Packed zones are never signed, and unpacking thousands of them would stall the server.
    zones = own_zones(config.zones) if isinstance(holder, str) else ()
    return max(map(of, [holder, *(apex for apex in zones if profile_of(config, apex) == holder)]))


def like_others(config: Config, holder: Holder, found: Mapping[Holder, Keys], now: int) -> Keys:
    """Return the profile keys that a new profile or hosted zone starts with; () if there are none.

    `found` has the keys of the other zones and profiles.
    """
    if isinstance(holder, str):
        profile = min((each for each in found if isinstance(each, str)), default=None)
    else:
        profile = profile_of(config, holder)
    keys = () if profile is None else found.get(profile, ())
    timing = first_timing(contents_of(config, holder), now)
    staying = [key for key in keys if key.timing.sync_delete is None] or keys
    return tuple(replace(key, timing=timing) for key in staying)


def take(directory: KeyDirectory, holder: Holder, keys: Iterable[Key]) -> Keys:
    """Write copies of keys for a zone or profile, and return them; raises KeyFileError."""
    copies = tuple(replace(key, owner=owner_of(holder)) for key in keys)
    directory.write(*copies)
    return copies
