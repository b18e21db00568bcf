"""The nodes, changes and warnings that follow from a domain's present records."""

import pytest

from rrdns.features.init import plan
from rrdns.features.init.model import MxHost, NameServer, Record, Survey
from rrdns.model.names import from_text

PARENT = from_text("example.com.")
NS1, NS2 = from_text("ns1.example.com."), from_text("ns2.example.com.")
SERVERS = (NameServer(NS1, ("192.0.2.53",)), NameServer(NS2, ("192.0.2.54",)))


def host(*addresses, **more):
    return MxHost(from_text("mx.example.com."), PARENT, addresses, **more)


@pytest.mark.parametrize(
    ("hosts", "nodes"),
    [
        (["10.0.0.1", "10.0.0.2 fd00::2"], ["10.0.0.1", "10.0.0.2 fd00::2"]),
        (["10.0.0.1", "10.0.0.1", ""], ["10.0.0.1"]),
        (["10.0.0.1 10.0.0.2 fd00::1"], ["10.0.0.1", "10.0.0.2", "fd00::1"]),
        (["10.0.0.1 10.0.0.2 fd00::1", "10.0.0.1 fd00::1"], ["10.0.0.1 fd00::1", "10.0.0.2"]),
    ],
)
def test_each_address_belongs_to_one_node(hosts, nodes):
    groups = plan.nodes([host(*addresses.split()) for addresses in hosts])
    assert [" ".join(group) for group in groups] == nodes


def test_only_differing_records_are_changed():
    servers = (
        NameServer(
            NS1, ("192.0.2.53",), published=(Record("ns1.example.com.", "A", "192.0.2.53"),)
        ),
        NameServer(
            NS2, ("2001:db8::53",), published=(Record("ns2.example.com.", "A", "192.0.2.9"),)
        ),
    )
    present = tuple(Record("mx.example.com.", "NS", name) for name in ("ns1.example.com.", "old."))
    changes = plan.changes(Survey((host("10.0.0.1", replaced=present, texts=(b"\2hi",)),), servers))
    assert changes.remove == [
        ("ns2.example.com.", "A", "192.0.2.9"),
        ("mx.example.com.", "NS", "old."),
        ("mx.example.com.", "TXT", '"hi"'),
    ]
    assert changes.add == [
        ("ns2.example.com.", "AAAA", "2001:db8::53"),
        ("mx.example.com.", "NS", "ns2.example.com."),
    ]


TWO = (host("192.0.2.1"), host("192.0.2.2"))
BACKUP = (TWO[0], host("192.0.2.2", preference=20))


def with_ns2(address, *record):
    published = (Record("ns2.example.com.", *record),) if record else ()
    return Survey(TWO, (SERVERS[0], NameServer(NS2, (address,), published)))


def test_only_the_operator_pools_different_preferences():
    assert plan.roles(Survey(BACKUP, SERVERS)) == {10: {"192.0.2.1"}, 20: {"192.0.2.2"}}
    assert plan.roles(Survey(BACKUP, SERVERS, is_pool=True)) == {}


def test_a_published_name_server_needs_no_warning():
    assert list(plan.warnings(with_ns2("192.0.2.54", "A", "192.0.2.54"))) == []


@pytest.mark.parametrize(
    ("survey", "words"),
    [
        (Survey(TWO, SERVERS, signed_parents=(PARENT,)), "example.com. is signed"),
        (Survey(TWO[:1], SERVERS), "only one node"),
        (Survey((host("192.0.2.1", "192.0.2.2"),), SERVERS), "several addresses"),
        (Survey(BACKUP, SERVERS), "--pool"),
        (Survey((*TWO, host("10.0.0.1")), SERVERS), "private address 10.0.0.1,"),
        (with_ns2("127.0.1.1"), "private address 127.0.1.1,"),
        (with_ns2("192.0.2.54", "CNAME", "box.test."), "is an alias"),
        (with_ns2("192.0.2.54", "A", "192.0.2.80"), "will lose its address 192.0.2.80"),
        (Survey(TWO, SERVERS[:1]), "only one name server"),
        (Survey(TWO, (SERVERS[0], NameServer(NS2))), "ns2.example.com. has no address"),
        (Survey((*TWO, host(hidden=("x. CAA",))), SERVERS), "hide x. CAA"),
        (Survey((*TWO, host(texts=(b'\3a"b',))), SERVERS), "hide mx.example.com. TXT"),
    ],
)
def test_warnings(survey, words):
    [warning] = plan.warnings(survey)
    assert words in warning
