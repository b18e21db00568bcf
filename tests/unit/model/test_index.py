"""Lookup tables of a configuration: its targets, the nodes using them, the hosts they affect."""

from dataclasses import replace

from support.worlds.snapshots import contents, host

from rrdns.model.domains import NO_DOMAINS
from rrdns.model.hosts import Host
from rrdns.model.index import index_of
from rrdns.model.names import from_text
from rrdns.model.settings import Config, Limits, ServerSettings
from rrdns.model.zones import Profile, Zone

APEX = from_text("test.")


def config(**hosts: Host) -> Config:
    """Return a configuration with one zone that has these hosts."""
    return Config(
        path="/f",
        sha256="",
        server=ServerSettings((), None, "/s"),
        limits=Limits(),
        probe_concurrency=1,
        nodes=(),
        zones={APEX: Zone(APEX, contents("", "test.", hosts))},
        profiles={},
        domains={},
    )


def test_each_target_stands_there_once_with_all_its_users() -> None:
    one, two = host("a.test.", "192.0.2.1", "192.0.2.2"), host("b.test.", "192.0.2.2")
    found = config(a=one, b=two)
    assert list(found.hosts()) == [one, two]
    index = index_of(found)
    assert [target.address for target in index.targets] == ["192.0.2.1", "192.0.2.2"]
    assert index.hosts_by_name == {one.name: one, two.name: two}
    assert {key.address: users for key, users in index.used_by.items()} == {
        "192.0.2.1": _users(one, "192.0.2.1"),
        "192.0.2.2": f"{_users(one, '192.0.2.2')},{_users(two, '192.0.2.2')}",
    }


def test_a_target_affects_its_hosts_and_hosts_that_fall_back_to_them() -> None:
    one = host("a.test.", "192.0.2.1")
    two = replace(host("b.test.", "192.0.2.2"), fallback=one.name)
    found = index_of(config(a=one, b=two)).hosts_by_target
    assert {key.address: hosts for key, hosts in found.items()} == {
        "192.0.2.1": (one, two),
        "192.0.2.2": (two,),
    }


def _users(of: Host, address: str) -> str:
    [member] = [member for member in of.members if member.target.address == address]
    return f"{member.node}/{member.role}"


def test_an_unchanged_index_keeps_its_known_hosts() -> None:
    first = config(a=host("a.test.", "192.0.2.1"))
    index = index_of(first)
    domains = NO_DOMAINS.changed({from_text("x.y.test."): Profile("p", contents("", "test."))})
    other = replace(first, domains=domains, zones={APEX: replace(first.zones[APEX])})
    found = index_of(other, index)
    assert found == index_of(other)
    assert found.hosts_by_target is index.hosts_by_target
    assert found.ancestors.between == {from_text("y.test.")}
    for changed in (replace(first, zones={}), config(a=host("a.test.", "192.0.2.2"))):
        assert index_of(changed, index) == index_of(changed)
