"""Samples names from very large collections; the caller supplies the random numbers."""

from collections.abc import Iterable, Iterator

from rrdns.model.domain_loops import OFFSET
from rrdns.model.domains import DomainMap, newer_domains
from rrdns.model.names import Name
from rrdns.model.shards import Shards


def some_domains(domains: DomainMap, random_samples: Iterable[float]) -> Iterator[Name]:
    """Yield up to two domains for each random number (0 to 1).

    The first is picked from the recently added, changed or removed domains, which are the most
    likely to differ on a peer. The second is picked from all domains.
    """
    blob, slots, mask = domains.blob, domains.slots, len(domains.slots) - 1
    newer = newer_domains(domains)
    for random_sample in random_samples:
        yield from some_names(newer, (random_sample,))
        place = int(random_sample * len(slots))
        if blob:
            while not slots[place]:
                place = (place + 1) & mask
            start = (slots[place] & OFFSET) + 1
            name = bytes(blob[start : blob.index(0, start) + 1])
            if name in domains:
                yield name


def some_names[Value](names: Shards[Value], random_samples: Iterable[float]) -> Iterator[Name]:
    """Yield up to one name per random number (0 to 1)."""
    for random_sample in random_samples:
        number, fraction = divmod(random_sample * len(names.parts), 1)
        if part := names.parts[int(number)]:
            yield list(part)[int(fraction * len(part))]
