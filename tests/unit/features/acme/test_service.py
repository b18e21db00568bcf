"""ACME challenge records are served, survive a reload, and expire."""

import asyncio
import socket
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from ipaddress import ip_network

import pytest
from support.servers.fake_resolver import fake_resolver
from support.stages.clocks import fast_forward
from support.waiting import until
from support.worlds.configurations import with_section
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.acme import propagation
from rrdns.features.acme.service import AcmeTexts
from rrdns.features.acme.updates import Change, Update
from rrdns.features.peers.model import PEERS, PeerSettings
from rrdns.features.secondaries.model import Secondary, Transfers, TsigKey
from rrdns.features.secondaries.service import Secondaries
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import RrdnsError
from rrdns.model.names import from_text
from rrdns.model.rrtypes import NOERROR, REFUSED, SERVFAIL, TXT
from rrdns.service.publisher import Publisher
from rrdns.service.serials import ZoneSerials
from rrdns.store.serials import Serials

APEX, MX1 = from_text("example.com."), from_text("mx1.example.com.")
OWNER = b"\x0f_acme-challenge\x03mx1"


@pytest.fixture(autouse=True)
def _not_on_the_public_port(monkeypatch):
    """Keep the tests from querying the name servers of the example configuration."""
    monkeypatch.setattr(propagation, "_DNS_PORT", 0)


def texts(publisher):
    rrsets = publisher.table.snapshot.zones[APEX].contents.rrsets
    return set(rrsets[OWNER][TXT].rdatas) if OWNER in rrsets else set()


@asynccontextmanager
async def started(other_servers=(), **changes):
    config = with_section(configure(CONFIGURATION), PEERS, PeerSettings(other_servers))
    publisher = Publisher(replace(config, **changes))
    acme = AcmeTexts(publisher, Secondaries(publisher, ZoneSerials(publisher, Serials())))
    async with AsyncExitStack() as stack:
        await acme.start(stack)
        publisher.begin()
        yield publisher, acme


async def test_a_text_is_answered_until_its_end():
    async with started() as (publisher, acme):
        assert (await acme.set_texts("mx1.example.com", ["one"], 500))["troubles"] == []
        await fast_forward(400)
        assert texts(publisher) == {b"\x03one"}
        await fast_forward(100)
        await until(lambda: not texts(publisher), "the expiry")


async def test_a_reload_keeps_the_texts():
    async with started() as (publisher, acme):
        await acme.set_texts("_acme-challenge.mx1.example.com", ["one"], 60)
        loaded = configure(CONFIGURATION)
        await publisher.revise(lambda _: acme.completed(loaded))
        assert texts(publisher) == {b"\x03one"}


async def carried_out(acme, *changes, seconds=0):
    """Return the RCODE that an update with these changes gets."""
    answered = asyncio.get_running_loop().create_future()
    acme.take(Update(NOERROR, APEX, changes, seconds), answered.set_result)
    return await answered


async def test_an_update_is_answered_once_it_is_applied():
    one, two = Change(MX1, b"\x03one"), Change(MX1, b"\x03two")
    async with started() as (publisher, acme):
        assert await carried_out(acme, one, two) == NOERROR
        assert texts(publisher) == {b"\x03one", b"\x03two"}
        assert await carried_out(acme, one._replace(rrclass=254)) == NOERROR
        assert texts(publisher) == {b"\x03two"}
        assert await carried_out(acme, Change(MX1, b"", 255), one) == NOERROR
        assert texts(publisher) == {b"\x03one"}
    assert await carried_out(acme, one) == SERVFAIL


async def test_a_forwarded_record_expires_with_the_original():
    async with started() as (publisher, acme):
        assert await carried_out(acme, Change(MX1, b"\x03one"), seconds=500) == NOERROR
        assert texts(publisher) == {b"\x03one"}
        await fast_forward(500)
        await until(lambda: not texts(publisher), "the expiry")


@pytest.mark.parametrize(
    ("host", "text"),
    [("www.example.com", "x"), ("a..b", "x"), ("mx1.example.com", ""), ("mx1.example.com", "\n")],
)
async def test_an_invalid_host_or_text_is_rejected(host, text):
    async with started() as (_, acme):
        with pytest.raises(RrdnsError):
            await acme.set_texts(host, [text], 60)


async def test_a_host_has_a_hundred_texts_at_most():
    async with started() as (publisher, acme):
        many = [f"text {number}" for number in range(100)]
        assert (await acme.set_texts("mx1.example.com", many, 60))["troubles"] == []
        assert await carried_out(acme, Change(MX1, b"\x03one")) == REFUSED
        assert len(texts(publisher)) == 100


KEY = TsigKey(from_text("acme."), "hmac-sha256", b"s" * 32)


async def test_an_update_is_answered_before_a_silent_peer_times_out(monkeypatch):
    monkeypatch.setattr(propagation, "TIMEOUT_SECONDS", 600)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        peers = (Endpoint(*silent.getsockname()),)
        async with started(other_servers=peers, transfers=Transfers(acme=KEY)) as (_, acme):
            async with asyncio.timeout(30):
                assert await carried_out(acme, Change(MX1, b"\x03one")) == NOERROR


@pytest.mark.parametrize("is_secondary", [True, False])
async def test_a_server_without_the_record_is_reported(monkeypatch, is_secondary):
    monkeypatch.setattr(propagation, "TIMEOUT_SECONDS", 60)
    monkeypatch.setattr(propagation, "_TRANSFER_SECONDS", 0)
    with fake_resolver('_acme-challenge.mx1.example.com. 60 TXT "one"') as server:
        secondaries = (Secondary(ip_network("127.0.0.0/8")),) * is_secondary
        transfers = Transfers(secondaries=secondaries)
        async with started(other_servers=(server.endpoint,), transfers=transfers) as (_, acme):
            assert (await acme.set_texts("mx1.example.com", ["one"], 60))["troubles"] == []
            monkeypatch.setattr(propagation, "TIMEOUT_SECONDS", 0.2)
            (problem,) = (await acme.set_texts("mx1.example.com", ["two"], 60))["troubles"]
    assert problem.startswith(f"{server.endpoint} lacks the record")
    assert ("transferred" in problem) == is_secondary


@asynccontextmanager
async def with_name_servers(monkeypatch, names, peers="", transfers=None):
    """Start as ns.example.net. Of the others, only a.example.net answers, with the value "one"."""
    numbers = {"a": 1, "silent": 2, "ns": 3, "nat": 4, "lame": 5}

    async def getaddrinfo(host, *_, **__):
        if host == "gone.example.net.":
            raise socket.gaierror
        return [(0, 0, 0, "", (f"127.0.0.{numbers[host.split('.')[0]]}", 0))]

    async def query(server, _host):
        if server.address == "127.0.0.5":
            return b"\0\0\x80\5" + bytes(8)
        header = b"\0\0\x84\0" + bytes(8)
        return header + b"\0\4\3one" if server.address == "127.0.0.1" else None

    monkeypatch.setattr(asyncio.get_running_loop(), "getaddrinfo", getaddrinfo)
    monkeypatch.setattr(propagation, "_query", query)
    monkeypatch.setattr(propagation, "_DNS_PORT", 53)
    monkeypatch.setattr(propagation, "TIMEOUT_SECONDS", 0)
    config = configure(f"""
server: {{listen: ["127.0.0.3:53"]}}
nodes: {{one: 192.0.2.11}}
other_servers: [{peers}]
delegated:
  nameservers: [{", ".join(f"{name}.example.net" for name in names.split())}]
  hosts: [mx1.example.com]
""")
    changes = {"server": config.server, "zones": config.zones, "transfers": transfers}
    async with started(other_servers=PEERS.of(config).servers, **changes) as (_, acme):
        yield acme


@pytest.mark.parametrize("records", ["", '"@": {type: TXT, value: text}'])
async def test_a_zone_without_name_servers_takes_a_challenge(monkeypatch, records):
    monkeypatch.setattr(propagation, "_DNS_PORT", 53)
    config = configure(f"""
server: {{listen: ["127.0.0.3:53"]}}
nodes: {{one: 192.0.2.11}}
zones:
  example.com: {{hosts: {{mx1: {{role: primary}}}}, records: {{{records}}}}}
""")
    async with started(server=config.server, zones=config.zones, transfers=None) as (_, acme):
        result = await acme.set_texts("mx1.example.com", ["one"], 60)
    assert result == {"troubles": [], "unconfirmed": []}


async def test_name_servers_outside_our_zones_are_checked(monkeypatch):
    async with with_name_servers(monkeypatch, "ns a") as acme:
        result = await acme.set_texts("mx1.example.com", ["one"], 60)
        assert result == {"troubles": [], "unconfirmed": []}
        (problem,) = (await acme.set_texts("mx1.example.com", ["two"], 60))["troubles"]
    assert problem.startswith("127.0.0.1:53 lacks the record")


SILENT = "cannot confirm the record on silent.example.net: it gives no authoritative answer"
NAT = "cannot confirm the record on nat.example.net: it gives no authoritative answer"
GONE = "cannot confirm the record on gone.example.net: its name does not resolve"


@pytest.mark.parametrize(
    ("names", "peers", "errors", "warnings"),
    [
        ("ns silent", "", [SILENT], []),
        ("ns gone", "", [GONE], []),
        ("ns a silent", "127.0.0.1", [SILENT], []),
        # Only one of the two unreachable name servers can be this server.
        ("nat silent", "", [NAT, SILENT], []),
        ("nat a", "", [], [NAT]),
        # Both name servers are behind NAT, and the peer is listed with its private address.
        ("nat silent", "127.0.0.1", [], [NAT, SILENT]),
    ],
)
async def test_an_unreachable_name_server_is_an_error_unless_nat_explains_it(
    monkeypatch, names, peers, errors, warnings
):
    async with with_name_servers(monkeypatch, names, peers) as acme:
        result = await acme.set_texts("mx1.example.com", ["one"], 60)
    assert result == {"troubles": errors, "unconfirmed": warnings}


async def test_a_secondary_of_a_hidden_primary_must_serve_the_zone(monkeypatch):
    transfers = Transfers(
        secondaries=(Secondary(ip_network("127.0.0.5"), None, 53, gets_notify=True),)
    )
    async with with_name_servers(monkeypatch, "a lame", transfers=transfers) as acme:
        result = await acme.set_texts("mx1.example.com", ["one"], 60)
    assert result["troubles"] == [SILENT.replace("silent", "lame")]
