"""Names that exist because there is an apex below them, even without records in their own zone.

Between an apex and the next apex above it there may be names that no zone has. They are empty
non-terminals: an NXDOMAIN for one of them would also deny the apex below (RFC 8020).
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import chain

from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap, have_same_blocks
from rrdns.model.names import ROOT, Name, suffix_offsets
from rrdns.model.shards import Shards
from rrdns.model.zone_map import other_names
from rrdns.model.zones import Zone


@dataclass(frozen=True, slots=True)
class Ancestors:
    """The ancestor names of all zone apexes and filtered domains, excluding the root.

    `below` maps each ancestor to the number of apexes below it. `between` is the set of ancestors
    that are not an apex themselves but lie below one.
    """

    zones: Mapping[Name, Zone]
    domains: DomainMap
    below: Shards[int]
    between: frozenset[Name]

    @classmethod
    def of(cls, zones: Mapping[Name, Zone], domains: DomainMap) -> Ancestors:
        """Compute the ancestors from scratch, which visits every domain."""
        below: Counter[Name] = Counter()
        parents = Counter(apex[1 + apex[0] :] for apex in zones if apex != ROOT)
        for parent, count in chain(parents.items(), domains.parents().items()):
            for name in (parent, *_above(parent)):
                below[name] += count
        del below[ROOT]
        ancestors = cls(zones, domains, Shards.of(below), frozenset())
        between = frozenset(name for name in below if ancestors.is_between(name))
        return cls(zones, domains, ancestors.below, between)

    def followed_by(self, zones: Mapping[Name, Zone], domains: DomainMap) -> Ancestors:
        """Return the ancestors for a new set of zones and domains.

        The update is incremental if the old and new domain maps share their blocks.
        """
        if not have_same_blocks(self.domains, domains):
            return Ancestors.of(zones, domains)
        # 1 for an added apex, -1 for a removed one.
        steps: Counter[Name] = Counter()
        for apex in other_names(self.zones, zones):
            steps[apex] += (apex in zones) - (apex in self.zones)
        for apex, before, now in differences(self.domains, domains):
            steps[apex] += (now is not None) - (before is not None)
        counts: Counter[Name] = Counter()
        for apex, step in steps.items():
            for name in _above(apex) if step else ():
                counts[name] += step
        del counts[ROOT]
        changed = {name: self.below.get(name, 0) + step for name, step in counts.items()}
        below = self.below.changed(
            {name: count for name, count in changed.items() if count},
            [name for name, count in changed.items() if not count],
        )
        ancestors = Ancestors(zones, domains, below, frozenset())
        touched = {*changed, *(apex for apex, step in steps.items() if step)}
        upper = {apex for apex in touched if steps[apex] and (apex == ROOT or apex in below)}
        if upper:
            touched.update(name for name in below if not upper.isdisjoint(_above(name)))
        between = self.between
        if touched:
            between = between - touched | {name for name in touched if ancestors.is_between(name)}
        # Reuse the old object if equal: callers detect changes by identity.
        between = self.between if between == self.between else between
        return Ancestors(zones, domains, below, between)

    def is_between(self, name: Name) -> bool:
        """Return whether a name is not an apex, but has apexes above and below it."""
        return (
            name in self.below
            and not self._is_apex(name)
            and any(self._is_apex(above) for above in _above(name))
        )

    def _is_apex(self, name: Name) -> bool:
        return name in self.zones or name in self.domains


def _above(name: Name) -> Iterator[Name]:
    """Yield the ancestors of a name, from its parent up to the root."""
    return (name[offset:] for offset in suffix_offsets(name) if offset)
