"""Incremental counts of transferred zones by state, so that reporting needs no full scan."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from itertools import islice

from rrdns.features.primaries.model import PrimarySource
from rrdns.features.primaries.transfers import Fault
from rrdns.features.primaries.zone_state import PrimaryZone, ZoneStatus
from rrdns.model.names import Name, to_text
from rrdns.model.sources import SourceState

_LISTED_ZONES = 20


class PrimaryCounts:
    """Counts each primary source's zones by state, and tracks the zones with errors."""

    def __init__(self) -> None:
        # Zone name -> (source name, state). Catalogs are not counted, so their state is None.
        self._known: dict[Name, tuple[str, ZoneStatus | None]] = {}
        self._counts: dict[str, Counter[ZoneStatus]] = {}
        self._troubled: dict[str, dict[Name, PrimaryZone]] = {}
        self._failures: dict[str, Counter[str]] = {}

    def note(self, name: Name, feed: PrimarySource, held: PrimaryZone, now: float) -> None:
        """Update the counts with the current state of a zone or catalog."""
        source, before = self._known.get(name, (feed.name, None))
        if source != feed.name:
            self.forget(name)
            before = None
        standing = None if name == feed.catalog else held.standing(now)
        self._known[name] = feed.name, standing
        counts = self._counts.setdefault(feed.name, Counter())
        if before is not None:
            counts[before] -= 1
        if standing is not None:
            counts[standing] += 1
        troubled = self._troubled.setdefault(feed.name, {})
        if held.trouble is None:
            troubled.pop(name, None)
        else:
            # Updating a key keeps its position, so the oldest error stays first.
            troubled[name] = held

    def forget(self, name: Name) -> None:
        """Remove a zone from the counts."""
        source, standing = self._known.pop(name, (None, None))
        if source is not None:
            self._troubled[source].pop(name, None)
            if standing is not None:
                self._counts[source][standing] -= 1

    def fail(self, feed: PrimarySource, fault: Fault) -> None:
        """Count a transfer that failed."""
        self._failures.setdefault(feed.name, Counter())[str(fault)] += 1

    def states(self, feeds: tuple[PrimarySource, ...], offset: float) -> Mapping[str, SourceState]:
        """Return the state of each source; `offset` converts monotonic time to Unix time."""
        return {feed.name: self._state(feed, offset) for feed in feeds}

    def _state(self, feed: PrimarySource, offset: float) -> SourceState:
        source = feed.name
        counts = self._counts.get(source, Counter())
        zones = {str(standing): counts[standing] for standing in ZoneStatus}
        # Each failure counter must start at 0, or Prometheus's rate() would miss its first
        # increase.
        failures = {str(fault): 0 for fault in Fault} | self._failures.get(source, Counter())
        state = SourceState(sum(zones.values()), failures=failures, zones=zones)
        troubled = self._troubled.get(source)
        if not troubled:
            return state
        # The first zone has been failing longest.
        held, error_text = next(iter(troubled.values())), _errors(troubled)
        good_at = None if held.octets is None else held.good_at + offset
        catalog_fails = feed.catalog in troubled
        return replace(state, good_at=good_at, trouble=error_text, catalog_fails=catalog_fails)


def _errors(troubled: Mapping[Name, PrimaryZone]) -> str:
    """Return the zones that have been failing longest, grouped by their error."""
    by_error: dict[str | None, list[str]] = {}
    for name, held in tuple(islice(troubled.items(), _LISTED_ZONES)):
        by_error.setdefault(held.trouble, []).append(to_text(name))
    text = "; ".join(f"{', '.join(names)} {error}" for error, names in by_error.items())
    if len(troubled) > _LISTED_ZONES:
        return f"{len(troubled)} zones, such as {text}"
    return text if len(troubled) == 1 else f"{len(troubled)} zones: {text}"
