"""Deriving a table from the previous one recompiles only the names that changed."""

from dataclasses import replace

from support.stages.executors import Maker
from support.wire.queries import make_query
from support.worlds.assessments import Assessed
from support.worlds.hosted_zones import HOSTED, PLAIN
from support.worlds.tables import UDP4, expected, usual

from rrdns.executor.python import PythonExecutor
from rrdns.model.domains import DomainMap
from rrdns.model.index import targets_of
from rrdns.model.names import from_text, to_text
from rrdns.model.rrtypes import A
from rrdns.model.shards import differing
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import Zone
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import NO_ROTOR, Table

CONFIG, SNAPSHOT, _ = usual()


def with_domains(snapshot: Snapshot, *domains: bytes) -> Snapshot:
    """The snapshot with more domains of its default profile."""
    more = dict.fromkeys(domains, snapshot.profiles["default"])
    return replace(snapshot, domains={**snapshot.domains, **more})


def changed_names(first: Table, second: Table) -> set[str]:
    return {to_text(name) for name in differing(first.names, second.names)}


def test_a_verdict_compiles_its_hosts_and_nothing_else() -> None:
    first = compile_table(make_snapshot(CONFIG, {}), 1)
    down = {t.key: Assessed.DOWN for t in targets_of(CONFIG) if t.address == "192.0.2.12"}
    second = compile_table(make_snapshot(CONFIG, down), 2, first)
    assert changed_names(first, second) == {"mx2.example.com."}
    assert second.profiles is first.profiles
    assert second.generation == 2


def test_a_changed_zone_compiles_its_own_names_and_no_others() -> None:
    first = compile_table(SNAPSHOT, 1)
    apex = from_text("wild.example.")
    zone = replace(SNAPSHOT.zones[apex])
    second = compile_table(replace(SNAPSHOT, zones={**SNAPSHOT.zones, apex: zone}), 2, first)
    assert changed_names(first, second) == {"wild.example.", "*.wild.example."}
    assert second.rotors is first.rotors
    third = compile_table(replace(SNAPSHOT, zones=dict(SNAPSHOT.zones)), 3, second)
    assert changed_names(first, third) == {"wild.example.", "*.wild.example."}


def test_a_changed_profile_compiles_itself_and_no_others() -> None:
    first = compile_table(SNAPSHOT, 1)
    profiles = {**SNAPSHOT.profiles, "wild": replace(SNAPSHOT.profiles["wild"])}
    second = compile_table(replace(SNAPSHOT, profiles=profiles), 2, first)
    assert second.names is first.names
    assert second.profiles["default"] is first.profiles["default"]
    assert second.profiles["wild"] is not first.profiles["wild"]


def test_a_host_keeps_its_number_and_a_new_one_takes_a_free_one() -> None:
    first = compile_table(SNAPSHOT, 1)
    apex = from_text("example.com.")
    zone = SNAPSHOT.zones[apex]

    def with_hosts(previous: Table, *prefixes: bytes) -> Table:
        hosts = {
            prefix: replace(zone.contents.hosts[b"\3mx1"], name=prefix + apex)
            for prefix in prefixes
        }
        config = replace(
            CONFIG,
            zones={
                **CONFIG.zones,
                apex: replace(zone, contents=replace(zone.contents, hosts=hosts)),
            },
        )
        return compile_table(make_snapshot(config, {}), 2, previous)

    second = with_hosts(first, b"\3mx1", b"\3mx3")
    third = with_hosts(second, b"\3mx1", b"\3mx3", b"\3mx4", b"\3mx5")
    assert len(first.rotors) == len(second.rotors) == 6
    assert len(third.rotors) == 8
    for prefix in (b"\3mx1", b"\3mx3"):
        key = prefix + apex, A
        assert first.numbers[key] == second.numbers[key] == third.numbers[key]
    for table in (second, third):
        assert sorted(table.numbers.values()) == [
            number for number, rotor in enumerate(table.rotors) if rotor is not NO_ROTOR
        ]
        executor = PythonExecutor(table)
        for name in ("mx1.example.com.", "mx2.example.com.", "mx4.example.com."):
            packet = make_query(name)
            assert executor.execute(packet, UDP4) == expected(packet, table.snapshot)


def test_names_come_back_when_the_apex_that_hid_them_goes() -> None:
    hidden = ("b.c.example.com.", "a.b.c.example.com.", "c.example.com.", "q.c.example.com.")
    apex = from_text("b.c.example.com.")
    zone = replace(SNAPSHOT.zones[from_text("wild.example.")], apex=apex)
    for other in (
        with_domains(SNAPSHOT, apex),
        replace(SNAPSHOT, zones={**SNAPSHOT.zones, apex: zone}),
    ):
        table = compile_table(SNAPSHOT, 1)
        for snapshot in (other, SNAPSHOT):
            table = compile_table(snapshot, 2, table)
            assert table.names == compile_table(snapshot, 2).names
            for name in hidden:
                for rrtype in ("TXT", "MX"):
                    packet = make_query(name, rrtype)
                    assert PythonExecutor(table).execute(packet, UDP4) == expected(packet, snapshot)


def test_a_changed_domain_compiles_itself_and_no_others(make_executor: Maker) -> None:
    default, wild = (SNAPSHOT.profiles[name] for name in ("default", "wild"))
    names = ("new.test.", "customer.test.", "wild.test.", "b.c.example.com.", "sub.example.com.")
    new, customer, turned, hiding, gone = map(from_text, names)
    domains = DomainMap.of(SNAPSHOT.domains)
    other = domains.changed({new: default, turned: default, hiding: wild}, [customer, gone])
    first = compile_table(replace(SNAPSHOT, domains=domains), 1)
    second = compile_table(replace(SNAPSHOT, domains=other), 2, first)
    # Besides the changed domains, the name that the new apex b.c.example.com hides is recompiled.
    assert changed_names(first, second) == {*names, "a.b.c.example.com."}
    assert len(compile_table(first.snapshot, 3, second).names) == len(first.names)
    executor = make_executor(first)
    for table in (first, second, first, compile_table(first.snapshot, 3, second)):
        executor.adopt(table)
        for name in names:
            for below in ("", "www.", "x.y.", "q."):
                for rrtype in ("MX", "TXT", "A", "SOA"):
                    packet = make_query(below + name, rrtype)
                    said = executor.execute(packet, UDP4)
                    assert said is None or said == expected(packet, table.snapshot), (name, rrtype)
        assert executor.execute(make_query(new, "MX"), UDP4) is not None
        assert executor.execute(make_query(customer, "MX"), UDP4) is not None
    profiles = {**SNAPSHOT.profiles, "default": replace(default)}
    again = replace(SNAPSHOT, profiles=profiles, domains=other.with_profiles(profiles))
    third = compile_table(again, 3, second)
    assert third.names[new] is third.profiles["default"] is not second.profiles["default"]


def test_a_new_domain_gives_way_to_a_hosted_zone() -> None:
    shop, profile = from_text("shop.test."), SNAPSHOT.profiles["default"]
    domains = DomainMap.of(SNAPSHOT.domains).changed({shop: profile}, [])
    first = compile_table(replace(SNAPSHOT, domains=domains), 1)
    assert first.names[shop] is first.profiles["default"]
    zones = ZoneMap(SNAPSHOT.zones).changed({shop: Zone(shop, PLAIN, HOSTED)})
    second = compile_table(replace(SNAPSHOT, domains=domains, zones=zones), 2, first)
    assert shop not in second.names
