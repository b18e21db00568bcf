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
        NameServer(NS1, ("192.0.2.53",), published=("192.0.2.53",)),
        NameServer(NS2, ("2001:db8::53",), published=("192.0.2.9",)),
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


TWO = (host("10.0.0.1"), host("10.0.0.2"))


@pytest.mark.parametrize(
    ("survey", "words"),
    [
        (Survey(TWO, SERVERS, signed_parents=(PARENT,)), "example.com. is signed"),
        (Survey(TWO[:1], SERVERS), "only one node"),
        (Survey((host("10.0.0.1", "10.0.0.2"),), SERVERS), "several addresses"),
        (Survey(TWO, SERVERS[:1]), "only one name server"),
        (Survey(TWO, (SERVERS[0], NameServer(NS2))), "ns2.example.com. has no address"),
        (Survey((*TWO, host(hidden=("x. CAA",))), SERVERS), "hide x. CAA"),
        (Survey((*TWO, host(texts=(b'\3a"b',))), SERVERS), "hide mx.example.com. TXT"),
    ],
)
def test_warnings(survey, words):
    [warning] = plan.warnings(survey)
    assert words in warning
