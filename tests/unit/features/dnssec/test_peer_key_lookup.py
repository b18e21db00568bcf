"""Tests finding a zone's other name servers and querying their DNSKEY records."""

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest
from support.servers.fake_resolver import fake_resolver
from support.waiting import until
from support.worlds.signing import make_key

from rrdns.config.files.loader import load
from rrdns.dns.query import FLAGS_SELF_CHECK
from rrdns.features.dnssec.peer_key_lookup import (
    PeerKeyQuery,
    peer_key_query,
    query_peer_keys,
    secondaries,
)
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
TEXT = """\
server: {{listen: ["{listen}"], state_directory: null}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    nameservers: {{ns1: {first}, ns2: [127.0.0.8, "::1"], ns3: 198.51.100.53}}
profiles:
  default: &default {{nameservers: [ns1.example.com., ns2.example.com.], mx: none}}
  empty: *default
domains: [{{profile: default, names: [a.test]}}]
"""


@pytest.mark.parametrize(
    ("listen", "first", "ns2_alias", "others", "place"),
    [
        ("127.0.0.9:5399", "127.0.0.9", "::1", ["127.0.0.8", "::1"], 0),
        ("127.0.0.8:5399", "127.0.0.9", "::1", ["127.0.0.9", "::1"], 1),
        # A wildcard bind covers all loopback addresses, but never a documentation address.
        ("0.0.0.0:5399", "192.0.2.1", "127.0.0.6", [], 0),
        pytest.param("0.0.0.0:5399", "192.0.2.1", "::1", [], 0, marks=pytest.mark.ipv6),
    ],
)
def test_the_others_are_in_the_configuration(
    tmp_path: Path, listen: str, first: str, ns2_alias: str, others: list[str], place: int
) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(TEXT.format(listen=listen, first=first).replace("::1", ns2_alias))
    config = load(path).config
    servers = tuple(Endpoint(address, 53) for address in others)
    expected = PeerKeyQuery(ZONE, servers, place, aliases=frozenset(servers[1:]))
    assert peer_key_query(config, ZONE) == expected
    assert peer_key_query(config, "default") == expected._replace(apex=from_text("a.test."))
    assert peer_key_query(config, "empty") == expected._replace(apex=None)
    path.write_text(path.read_text() + "other_servers: ['127.0.0.7:5353']\n")
    assert peer_key_query(load(path).config, ZONE).others == (Endpoint("127.0.0.7", 5353), *servers)


@pytest.mark.parametrize(
    ("nameservers", "more", "unknown"),
    [
        (
            "ns1.example.net.: [], ns2.example.net.: []",
            "",
            ["ns1.example.net.", "ns2.example.net."],
        ),
        ("ns1: 127.0.0.9, ns2.example.net.: []", "", ["ns2.example.net."]),
        # No warning if the name server without an address must be this one, or if peers are
        # configured.
        ("ns1: 127.0.0.8, ns2.example.net.: []", "", []),
        ("ns1: 127.0.0.9, ns2.example.net.: []", "other_servers: [127.0.0.7]", []),
    ],
)
def test_servers_with_names_in_other_zones_are_unknown(
    tmp_path: Path, nameservers: str, more: str, unknown: list[str]
) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(f"""\
server: {{listen: ["127.0.0.9:5399"], state_directory: null}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones: {{mx1.example.com: {{nameservers: {{{nameservers}}}}}}}
{more}
""")
    queries = peer_key_query(load(path).config, from_text("mx1.example.com."))
    assert queries.unknown == tuple(map(from_text, unknown))


@pytest.mark.parametrize(
    ("listen", "servers", "place"),
    [
        ("127.0.0.8:53", "127.0.0.8, 127.0.0.9", 0),
        ("127.0.0.9:53", "127.0.0.8, 127.0.0.9", 1),
        ("127.0.0.9:53", "127.0.0.9, 127.0.0.8", 1),
        ("127.0.0.8:53", "127.0.0.9", 0),
        ("127.0.0.10:53", "127.0.0.8, 127.0.0.9, '::1'", 2),
        ("127.0.0.8:5301", "'127.0.0.8:5302', '127.0.0.8:5301'", 1),
        ("0.0.0.0:5301", "'127.0.0.9:5302'", 0),
    ],
)
def test_peers_take_turns_without_addresses_in_the_zone(
    tmp_path: Path, listen: str, servers: str, place: int
) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(f"""\
server: {{listen: ["{listen}"], state_directory: null}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones: {{example.com: {{nameservers: {{ns1.example.net.: [], ns2.example.net.: []}}}}}}
other_servers: [{servers}]
""")
    query = peer_key_query(load(path).config, ZONE)
    assert query.place == place
    assert listen not in map(str, query.others)


def test_secondaries_still_have_the_keys_that_a_server_lost(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    places = "[{address: 127.0.0.6, port: 5353}, {address: 192.0.2.1}, {network: 127.0.0.0/24}]"
    text = TEXT.format(listen="127.0.0.8:53", first="127.0.0.9")
    path.write_text(f"{text}transfers: {{secondaries: {places}}}\n")
    config = load(path).config
    more = list(secondaries(config))
    assert more == [Endpoint("127.0.0.6", 5353)]
    assert peer_key_query(config, ZONE, more).others[-1:] == tuple(more)


async def test_a_server_shows_its_keys_or_none_or_says_nothing() -> None:
    key = make_key(ZONE)
    record = key.public_text().splitlines()[-1].replace("IN", "60", 1)
    with fake_resolver(record) as server:
        asked = [
            PeerKeyQuery(name, (server.endpoint,))
            for name in (ZONE, *map(from_text, ("b.test.", "c.")))
        ]
        server.failing.add("c.")
        results = await query_peer_keys(asked, 30)
        server.silent.add("example.com.")
        results += await query_peer_keys(asked[:1], 0.01)
    assert [each.servfails for each in results] == [set(), set(), {server.endpoint}, set()]
    assert [each.seen.get(server.endpoint, "no zone") for each in results] == [
        {key.dnskey},
        "no zone",
        None,
        None,
    ]


def test_a_listed_domain_with_a_zone_does_not_stand_for_its_profile(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(TEXT.format(listen="127.0.0.9:5399", first="127.0.0.9"))
    config = load(path).config
    names = ZONE, from_text("a.test")
    config = replace(config, domains=dict.fromkeys(names, config.profiles["default"]))
    assert peer_key_query(config, "default").apex == from_text("a.test")


@pytest.mark.parametrize(("zones", "self_checks"), [(20, 20), (21, 0)])
async def test_only_a_small_batch_is_sent_as_self_checks(zones, self_checks):
    with fake_resolver() as server:
        queries = (PeerKeyQuery(ZONE, (server.endpoint,)) for _ in range(zones))
        await query_peer_keys(queries, 60, flags=FLAGS_SELF_CHECK)
    assert sum(is_self_check for _, is_self_check in server.kinds) == self_checks


async def test_a_dropped_self_check_is_repeated_as_an_ordinary_query():
    with fake_resolver() as server:
        server.silent.add("example.com.")
        queries = [PeerKeyQuery(ZONE, (server.endpoint,))]
        asking = asyncio.create_task(query_peer_keys(queries, 60, flags=FLAGS_SELF_CHECK))
        await until(lambda: len(server.kinds) > 1, "the second try")
        server.silent.clear()
        await asking
    assert [is_self_check for _, is_self_check in server.kinds[:2]] == [True, False]
