"""Tests sampling names from large collections, for any random numbers."""

from rrdns.features.peers.sampling import some_domains, some_names
from rrdns.model.domains import DomainMap
from rrdns.model.names import from_text
from rrdns.model.shards import Shards
from rrdns.model.zones import Contents, Profile, Soa

SOA = Soa(b"\0", b"\0", False, 1, 1, 1, 1, 1, 1)
PROFILE = Profile("default", Contents(SOA, {}))
NAMES = [from_text(f"customer{number}.test") for number in range(300)]
RANDOM_SAMPLES = [number / 4096 for number in range(4096)]


def test_every_domain_is_found_by_some_toss() -> None:
    domains = DomainMap.of(dict.fromkeys(NAMES, PROFILE))
    assert set(some_domains(domains, RANDOM_SAMPLES)) == set(NAMES)
    assert list(some_domains(DomainMap.of({}), RANDOM_SAMPLES)) == []


def test_additions_and_removals_are_found_at_once() -> None:
    new = from_text("new.test")
    domains = DomainMap.of(dict.fromkeys(NAMES, PROFILE)).changed({new: PROFILE}, NAMES[:1])
    assert {new, NAMES[0]} <= set(some_domains(domains, RANDOM_SAMPLES[::410]))
    # A removed domain is picked only as a recent change, never from the current domains.
    few = DomainMap.of(dict.fromkeys(NAMES[:2], PROFILE)).changed({}, NAMES[:1])
    assert list(some_domains(few, RANDOM_SAMPLES)).count(NAMES[0]) == len(RANDOM_SAMPLES)


def test_every_name_of_every_shard_can_be_picked() -> None:
    names = Shards.of(dict.fromkeys(NAMES, b""))
    assert set(some_names(names, RANDOM_SAMPLES)) == set(NAMES)
    assert list(some_names(Shards.of({}), RANDOM_SAMPLES)) == []
