"""Tests the incremental counts of transferred zones by source and state."""

from rrdns.features.primaries.counts import PrimaryCounts
from rrdns.features.primaries.model import Primary, PrimarySource
from rrdns.features.primaries.transfers import Fault
from rrdns.features.primaries.versions import Timers
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import from_text
from rrdns.model.sources import SourceState

ONE, TWO, CATALOG = (from_text(name) for name in ("one.test", "two.test", "catalog.test"))
FEED = PrimarySource("panel", "default", (Primary("192.0.2.1"),), (), catalog=CATALOG)
GOOD = PrimaryZone(b"octets", 7, Timers(10, 1, 100), 1000.0)
NONE = {"current": 0, "late": 0, "expired": 0, "waiting": 0}


def _state(found: PrimaryCounts) -> SourceState:
    return found.states((FEED,), 5.0)["panel"]


def test_zones_are_counted_where_they_stand() -> None:
    found = PrimaryCounts()
    assert _state(found) == SourceState(zones=NONE, failures=dict.fromkeys(map(str, Fault), 0))
    found.note(CATALOG, FEED, GOOD, 1000.0)
    found.note(ONE, FEED, PrimaryZone(), 1000.0)
    found.note(TWO, FEED, GOOD, 1000.0)
    assert (_state(found).domains, _state(found).zones) == (2, {**NONE, "current": 1, "waiting": 1})
    found.note(ONE, FEED, GOOD, 1000.0)
    found.fail(FEED, Fault.TIMEOUT)
    found.note(TWO, FEED, GOOD.failed("is away", 0.0), 1050.0)
    state = _state(found)
    assert state.zones == {**NONE, "current": 1, "late": 1}
    assert (state.good_at, state.trouble) == (1005.0, "two.test. is away")
    assert state.failures["timeout"] == 1
    assert not state.catalog_fails
    found.note(CATALOG, FEED, PrimaryZone().failed("is away, too", 0.0), 1050.0)
    assert _state(found).trouble == "2 zones: two.test. is away; catalog.test. is away, too"
    assert _state(found).catalog_fails
    found.forget(TWO)
    found.forget(TWO)
    state = _state(found)
    assert (state.domains, state.good_at, state.trouble) == (1, None, "catalog.test. is away, too")
    # A reload may move a zone to another source.
    other = PrimarySource("other", "default", FEED.primaries, ())
    found.note(CATALOG, other, GOOD, 1000.0)
    found.note(ONE, other, GOOD, 1000.0)
    assert _state(found) == SourceState(zones=NONE, failures=state.failures)
    assert found.states((other,), 5.0)["other"].domains == 2


def test_twenty_failed_zones_are_listed_by_their_error() -> None:
    found, names = PrimaryCounts(), [f"shop{number}.test." for number in range(21)]
    for name in names:
        found.note(from_text(name), FEED, GOOD.failed("is away", 0.0), 1050.0)
    assert _state(found).trouble == f"21 zones, such as {', '.join(names[:20])} is away"
