"""Computes the differences between two domain maps."""

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from rrdns.model.domain_loops import strangers
from rrdns.model.domains import DomainMap, have_same_blocks, newer_domains
from rrdns.model.names import Name
from rrdns.model.shards import differing
from rrdns.model.zones import Profile

# Prefer the much faster Cython version if the extension is built.
with suppress(ImportError):
    from rrdns.model._domain_loops import strangers


class Changes(NamedTuple):
    """A diff of two domain maps: `put` has added or changed domains, `drop` removed ones."""

    put: Mapping[Name, Profile]
    drop: Collection[Name]

    @classmethod
    def between(cls, old: DomainMap, new: DomainMap) -> Changes:
        """Return the changes that turn `old` into `new`."""
        put: dict[Name, Profile] = {}
        drop: list[Name] = []
        for name, _, now in differences(old, new):
            if now is None:
                drop.append(name)
            else:
                put[name] = now
        return cls(put, drop)


def rebased(new: DomainMap, old: DomainMap) -> DomainMap:
    """Return a map equal to `new`, which shares the blocks of `old` if few domains differ.

    Maps that share their blocks are cheap to compare, so only the changes are saved and published.
    """
    changes = list(islice(differences(old, new), old.space + 1))
    if not old or len(changes) > old.space:
        return new
    put = {name: now for name, _, now in changes if now is not None}
    return old.changed(put, [name for name, _, now in changes if now is None])


def differences(
    old: DomainMap, new: DomainMap
) -> Iterator[tuple[Name, Profile | None, Profile | None]]:
    """Yield (domain, old profile, new profile) for each added, removed or reassigned domain.

    Profiles are compared by name, and None means that the domain is absent. Removed domains come
    last. If the maps share their blocks, only their overlays (`newer`) are compared.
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
    for name in _missing_or_changed(new, old):
        before = old.get(name)
        added += before is None
        yield name, before, new[name]
    if len(old) + added > len(new):
        for name in _missing_or_changed(old, new):
            if name not in new:
                yield name, old[name], None


def _missing_or_changed(one: DomainMap, other: DomainMap) -> Iterator[Name]:
    """Yield the domains of `one` that are missing from `other` or have another profile there."""
    names = [profile.name for profile in other.profiles]
    numbers = [
        names.index(profile.name) if profile.name in names else -1 for profile in one.profiles
    ]
    start = 0
    while start < len(one.blob):
        changed_names, start = strangers(one.blob, other.blob, other.slots, numbers, start)
        yield from changed_names
