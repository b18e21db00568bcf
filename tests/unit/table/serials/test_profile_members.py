"""After a restart, checksums reveal that domains moved between profiles."""

from support.worlds.tables import configure

from rrdns.model.domains import DomainMap
from rrdns.model.names import from_text
from rrdns.table.serials.profile_members import losers, maybe_moved, members, members_after

DEFAULT, WILD = configure().profiles.values()
ONE, TWO, THREE = (from_text(f"{name}.test") for name in ("one", "two", "three"))
OLD = DomainMap.of({ONE: DEFAULT, TWO: DEFAULT, THREE: WILD})


def test_the_sums_do_not_depend_on_the_order_of_domains() -> None:
    sums = members(OLD)
    assert members(DomainMap.of({THREE: WILD, TWO: DEFAULT, ONE: DEFAULT})) == sums
    for put, drop in (({TWO: WILD}, []), ({}, [THREE]), ({from_text("new.test"): WILD}, [ONE])):
        new = OLD.changed(put, drop)
        assert members_after(sums, OLD, new) == members(new) != sums


def test_only_a_profile_that_may_have_got_domains_needs_a_newer_serial() -> None:
    sums, moved = members(OLD), members(OLD.changed({TWO: WILD}))
    serials = {"default": 5, "wild": 9}
    assert losers(sums, sums, serials) == {}
    lost = losers(sums, moved, serials)
    assert lost == serials
    assert maybe_moved(sums, moved, lost) == {"default": 9, "wild": 5}
    assert maybe_moved(sums, moved, {"default": 5}) == {"wild": 5}
    # No profile is reported if an older release saved no checksums, or if the saved profile no
    # longer exists.
    assert losers({}, moved, serials) == {}
    assert losers({"gone": 7}, moved, serials) == {}
