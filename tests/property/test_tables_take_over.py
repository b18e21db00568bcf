"""An incrementally updated answer table equals one that is compiled from scratch."""

from dataclasses import replace

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from support.stages.executors import BUILT
from support.worlds.signing import signed
from support.worlds.strategies import APEXES, configs, healths, overrides, queries
from support.worlds.tables import TCP4

from rrdns.dns.query import scan
from rrdns.model.names import Name, suffix_offsets
from rrdns.model.settings import Config
from rrdns.model.zone_map import ZoneMap, packed_zones
from rrdns.model.zones import Zone
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import Entry, NameEntries, Rotor, Table

pytestmark = pytest.mark.slow

BOUNDED = settings(max_examples=8, suppress_health_check=[HealthCheck.too_slow])


def spliced(old: Config, new: Config, kept: set[Name]) -> Config:
    """Return `new` with the zones of `old` whose apexes are in `kept`, and with its profiles."""
    zones = {
        apex: old.zones.get(apex, zone) if apex in kept else zone
        for apex, zone in new.zones.items()
    }
    hosts = {host.name for zone in zones.values() for host in zone.contents.hosts.values()}
    profiles = {name: old.profiles.get(name, profile) for name, profile in new.profiles.items()}
    return replace(
        new,
        zones=ZoneMap({}).changed(
            {apex: with_fallbacks_in(zone, hosts) for apex, zone in zones.items()}
        ),
        profiles=profiles,
        domains={apex: profiles[profile.name] for apex, profile in new.domains.items()},
    )


def with_fallbacks_in(zone: Zone, hosts: set[Name]) -> Zone:
    """Return the zone without fallbacks to missing hosts; the same object if it has none."""
    if all(host.fallback in {None, *hosts} for host in zone.contents.hosts.values()):
        return zone
    alone = {prefix: replace(host, fallback=None) for prefix, host in zone.contents.hosts.items()}
    return replace(zone, contents=replace(zone.contents, hosts=alone))


def said_by(table: Table) -> object:
    """Return an answer table's contents for comparison, with rotation indexes resolved."""

    def entry(part: Entry) -> tuple[Entry, Rotor | None]:
        return replace(part, rotor=0), table.rotors[part.rotor] if part.rotor >= 0 else None

    def node(part: NameEntries | None) -> object:
        if part is None:
            return None
        entries = {key: entry(value) for key, value in part.entries.items()}
        return entries, part.nodata, part.branch, part.is_above, node(part.signed)

    rotors = {key: table.rotors[number] for key, number in table.numbers.items()}
    names = {name: node(part) for name, part in table.names.items()}
    return names, table.profiles, table.refused, rotors


def _is_of_a_hosted_zone(packet: bytes, config: Config) -> bool:
    query = scan(packet)
    hosted = packed_zones(config.zones)
    return query is not None and any(
        query.name[offset:] in hosted for offset in suffix_offsets(query.name)
    )


@BOUNDED
@given(st.data())
def test_a_table_says_the_same_whatever_was_before_it(data: st.DataObject) -> None:
    config, is_signed = data.draw(configs()), data.draw(st.booleans())
    snapshot = make_snapshot(config, {})
    table = compile_table(signed(snapshot) if is_signed else snapshot, 1)
    executors = [make(table) for make in BUILT]
    for generation in range(2, 5):
        other = data.draw(configs())
        config = spliced(config, other, data.draw(st.sets(st.sampled_from(APEXES))))
        assessments, said = data.draw(healths(config)), data.draw(overrides())
        snapshot = make_snapshot(config, assessments, overrides=said, previous=snapshot)
        fresh = make_snapshot(config, assessments, overrides=said)
        assert snapshot == fresh
        world = signed(snapshot, before=table.snapshot) if is_signed else snapshot
        table = compile_table(world, generation, table)
        assert said_by(table) == said_by(compile_table(world, generation))
        for executor in executors:
            executor.adopt(table)
        for asked in data.draw(st.lists(queries(), max_size=5)):
            # All executors are at the same round-robin position, so their replies must be equal.
            said_of = {executor.execute(asked.packet, TCP4, asked.client) for executor in executors}
            if _is_of_a_hosted_zone(asked.packet, config):
                # The Python executor has no precompiled answers for hosted zones.
                said_of -= {None}
                assert len(said_of) <= 1
            else:
                assert len(said_of) == 1
