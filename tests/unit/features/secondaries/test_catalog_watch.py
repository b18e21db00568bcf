"""Tests when a server's catalog may replace another one, and when it is published again."""

import time
from dataclasses import replace

import pytest
from support.worlds.secondaries import listing
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.secondaries.catalog_watch import GRACE_SECONDS, CatalogWatch
from rrdns.features.secondaries.model import Version
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text

FILES = configure()
WITH_API = CONFIGURATION.replace("\ndomains:\n", "\ndomains:\n  - {profile: default, api: true}\n")
API = replace(configure(WITH_API), unloaded=frozenset())
UNLOADED = replace(FILES, unloaded=frozenset({"sql"}))
PEER, SECONDARY = Endpoint("192.0.2.1", 53), Endpoint("192.0.2.2", 53)
OURS = Version(int(time.time()), 30, b"ours")
NEW = replace(OURS, serial=OURS.serial - 2**29)
SMALLER, OTHER, LARGER = (Version(OURS.serial, members, b"other") for members in (29, 30, 31))


def watch_of(ours: Version, *peers: Version | None, has_own_history: bool = True) -> CatalogWatch:
    watch = CatalogWatch(has_own_history=has_own_history)
    watch.note_peers(ours, dict(zip((PEER,), peers, strict=False)), 0)
    watch.note_lacking([SECONDARY], 0)
    return watch


@pytest.mark.parametrize(
    ("peer", "with_api", "with_files"),
    [(OURS, True, True), (SMALLER, True, True), (None, False, True), (LARGER, False, False)],
)
def test_an_api_list_needs_the_peers_answer(peer, with_api, with_files) -> None:
    watch = watch_of(OURS, peer)
    assert (watch.is_current(API), watch.is_current(FILES)) == (with_api, with_files)


def test_a_server_that_missed_removals_is_not_the_better_one() -> None:
    returned = replace(LARGER, serial=OURS.serial - 86400)
    assert not watch_of(returned, OURS).is_current(API)
    good = watch_of(OURS, OURS)
    good.note_peers(OURS, {PEER: returned}, 0)
    assert good.is_current(API)
    assert not list(good.concerns(API, listing(), {}, GRACE_SECONDS))


def test_without_peers_an_api_list_needs_its_own_history() -> None:
    assert watch_of(OURS).is_current(API)
    assert not watch_of(NEW).is_current(API)
    restored = watch_of(OURS, has_own_history=False)
    assert not restored.is_current(API)
    restored.confirm()
    assert restored.is_current(API)


@pytest.mark.parametrize(
    ("config", "ours", "peer", "lost", "is_repaired"),
    [
        (API, OURS, OURS, 1, True),
        # The peer may have removed that domain.
        (API, OURS, SMALLER, 1, False),
        (API, OURS, None, 1, False),
        (API, OURS, SMALLER, 9, True),
        (API, OURS, None, 9, True),
        (API, NEW, None, 9, False),
        (API, OURS, OTHER, 9, False),
        (API, OURS, LARGER, 9, False),
        (UNLOADED, OURS, SMALLER, 9, False),
    ],
)
def test_a_repair_needs_evidence(config, ours, peer, lost, is_repaired) -> None:
    watch = watch_of(ours, peer)
    assert not watch.needs_repair(config, {SECONDARY: lost}, 10, GRACE_SECONDS - 1)
    assert watch.needs_repair(config, {SECONDARY: lost}, 10, GRACE_SECONDS) is is_repaired


def test_repairs_that_do_not_help_become_rare() -> None:
    watch = watch_of(NEW, has_own_history=False)
    times = [now for now in range(200) if watch.needs_repair(FILES, {SECONDARY: 1}, 10, now)]
    assert times == [8, 23, 53, 113]


def test_each_wait_names_its_way_out() -> None:
    missing = {SECONDARY: {from_text("customer.test")}}
    larger, lacking = watch_of(OURS, LARGER).concerns(API, listing(), missing, GRACE_SECONDS)
    assert "192.0.2.1:53 has 31 zones and this server's has 30" in larger.text
    assert "does not serve customer.test" in lacking.text
    assert "`rrdns domain accept catalog.example.com`" in lacking.text
    (unloaded,) = watch_of(OURS).concerns(UNLOADED, listing(), missing, 0)
    assert "until sql has loaded" in unloaded.text


def test_an_addition_made_in_doubt_is_published_once_the_peer_is_back() -> None:
    watch, grown = watch_of(replace(SMALLER, serial=OURS.serial), None), OURS
    watch.note_peers(grown, {PEER: None}, 0)
    assert not watch.needs_repair(API, {SECONDARY: 1}, 10, GRACE_SECONDS)
    watch.note_peers(grown, {PEER: replace(SMALLER, serial=OURS.serial + 60)}, 0)
    assert watch.needs_repair(API, {SECONDARY: 1}, 10, GRACE_SECONDS)
    # After that, a missing zone may be one that the peer has removed.
    watch.note_complete()
    assert not watch.needs_repair(API, {SECONDARY: 1}, 10, 1000)


def test_a_peer_may_poll_a_list_earlier_but_missing_zones_are_reported_at_once() -> None:
    source = "\ndomains:\n  - {command: {run: [/bin/true], refresh: 45s}}\n"
    config = replace(configure(CONFIGURATION.replace("\ndomains:\n", source)), unloaded=frozenset())
    watch, missing = watch_of(OURS, LARGER), {SECONDARY: {from_text("customer.test")}}
    (lacking,) = watch.concerns(config, listing(), missing, GRACE_SECONDS)
    assert "does not serve" in lacking.text
    assert not list(watch.concerns(config, listing(), {}, GRACE_SECONDS + 44))
    (larger,) = watch.concerns(config, listing(), {}, GRACE_SECONDS + 45)
    assert "keep the larger one" in larger.text
    assert not watch.is_current(config)
