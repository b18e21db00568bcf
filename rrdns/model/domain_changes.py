"""What two maps of domains have not in common."""

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from rrdns.model.domain_loops import strangers
from rrdns.model.domains import DomainMap, have_same_blocks, newer_domains
from rrdns.model.names import Name
from rrdns.model.shards import differing
from rrdns.model.zones import Profile

# The compiled one is many times quicker, where it is built.
with suppress(ImportError):
    from rrdns.model._domain_loops import strangers


class Changes(NamedTuple):
    """What makes one map of domains of another: `put` added or given a profile, `drop` removed."""

    put: Mapping[Name, Profile]
    drop: Collection[Name]

    @classmethod
    def between(cls, old: DomainMap, new: DomainMap) -> "Changes":
        """Return what makes `new` of `old`."""
        put: dict[Name, Profile] = {}
        drop: list[Name] = []
        for name, _, now in differences(old, new):
            if now is None:
                drop.append(name)
            else:
                put[name] = now
        return cls(put, drop)


def differences(
    old: DomainMap, new: DomainMap
) -> Iterator[tuple[Name, Profile | None, Profile | None]]:
    """Yield each domain that is not in both with profiles of the same name, and its profiles.

    First those of the new map, then those that it no longer has. Maps that share their blocks are
    compared by what is newer than the blocks.
    """
    if old is new:
        return
    if have_same_blocks(old, new):
        names = differing(newer_domains(old), newer_domains(new))
        for name in sorted(names, key=new.__contains__, reverse=True):
            before, now = old.get(name), new.get(name)
            if (before and before.name) != (now and now.name):
                yield name, before, now
        return
    old, new = old.settled(), new.settled()
    added = 0
    for name in _walk(new, old):
        before = old.get(name)
        added += before is None
        yield name, before, new[name]
    if len(old) + added > len(new):
        for name in _walk(old, new):
            if name not in new:
                yield name, old[name], None


def _walk(one: DomainMap, other: DomainMap) -> Iterator[Name]:
    """Yield the domains of `one` that `other` lacks, or has with another profile."""
    names = [profile.name for profile in other.profiles]
    numbers = [
        names.index(profile.name) if profile.name in names else -1 for profile in one.profiles
    ]
    start = 0
    while start < len(one.blob):
        found, start = strangers(one.blob, other.blob, other.slots, numbers, start)
        yield from found
