"""Tests which names a move makes MX hosts, which records it changes, and what it refuses."""

import pytest
from support.zones.moves import HOSTS, SOA, ZONE, move, name, zone

from rrdns.model import rrtypes
from rrdns.model.errors import RrdnsError
from rrdns.model.names import labels
from rrdns.zonefile.rdata import rdata_text

KEY = f"TLSA 3 1 1 {'ab' * 32}\n"
POOL = {"mx1": [1, 2], "mx2": [1, 2]}


def last_bytes(planned):
    return {
        labels(host)[0].decode(): [int(address.split(".")[-1]) for address in addresses]
        for host, addresses in planned.hosts.items()
    }


@pytest.mark.parametrize(
    ("text", "hosts"),
    [
        (ZONE + "lists MX 10 lists\nlists A 192.0.2.7\nmx9 A 192.0.2.9\n", POOL),
        (ZONE + "smtp A 192.0.2.7\nsmtp A 192.0.2.8\n", POOL),
        (ZONE + "mx3 A 192.0.2.2\n", POOL | {"mx3": [1, 2]}),
        (HOSTS + "lists MX 10 mx.lists\nmx.lists A 192.0.2.7\n", POOL),
        (HOSTS + "@ MX 10 mail.other.test.\n", POOL),
        (HOSTS + "mx1.staging A 192.0.2.7\nmx A 192.0.2.8\n", POOL),
        (HOSTS + "mx1 A 192.0.2.2\n@ MX 10 mail\nmail A 192.0.2.7\n", POOL),
        (HOSTS + "@ MX 10 mail\nmail A 192.0.2.7\n", {"mail": [7]}),
        (HOSTS + "mx1 A 192.0.2.2\n@ MX 10 mail\nmail A 192.0.2.1\n", POOL | {"mail": [1, 2]}),
        (HOSTS + "lists MX 10 mx9\nmx9 A 192.0.2.7\n", POOL),
        (ZONE + "mx3 CNAME mx1\n", POOL),
        (ZONE + "mx3 CNAME mx1\nimap CNAME mx3\n", POOL | {"mx1": [1]}),
        (ZONE + "_imaps._tcp SRV 0 0 993 MX2\n", POOL | {"mx2": [2]}),
        (ZONE + "@ MX 30 @\n@ A 192.0.2.1\n", POOL | {"example": [1]}),
        (ZONE + f"_25._tcp.mx1 {KEY}_25._tcp.mx2 CNAME _25._tcp.mx1\n", POOL),
    ],
)
def test_a_pool_has_only_the_filtering_nodes(text, hosts):
    assert last_bytes(move(text, is_pool=True)) == hosts


def test_without_a_pool_each_name_keeps_its_addresses():
    assert last_bytes(move(ZONE)) == {"mx1": [1], "mx2": [2]}


@pytest.mark.parametrize(
    ("text", "options", "message"),
    [
        (SOA + "lists MX 10 lists\nlists A 192.0.2.7\n", {}, "with --host"),
        (ZONE + "mx4 NS ns1\n", {}, "already delegated: mx4.example.com."),
        (ZONE, {"servers": {"mx1": ("192.0.2.1",)}}, "mx1.example.com is an MX host"),
        (ZONE, {"servers": {"ns1": ()}}, "--nameserver ns1.example.com=ADDRESS"),
        (ZONE + f"_25._tcp.mx1 {KEY}", {"is_pool": True}, "TLSA records .* differ"),
        (ZONE + f"*._tcp.mx1 {KEY}", {"is_pool": True}, "TLSA records .* differ"),
        (ZONE + "_25._tcp.mx1 CNAME a.test.\n", {"is_pool": True}, "TLSA records .* differ"),
    ],
)
def test_refusals(text, options, message):
    with pytest.raises(RrdnsError, match=message):
        move(text, **options)


def test_a_pool_across_zones_needs_named_hosts():
    other = zone("@ MX 10 mail\nmail A 192.0.2.3\n", "example.org.")
    with pytest.raises(RrdnsError, match=r"cannot tell whether .* are one cluster"):
        move(HOSTS, other, is_pool=True)
    planned = move(ZONE, other, hosts=["mx1", "mail.example.org."], is_pool=True)
    assert last_bytes(planned) == {"mx1": [1, 3], "mail": [1, 3]}


def test_only_delegations_between_the_files_follow():
    text = ZONE + "eu NS ns.provider.test.\nshop NS ns.provider.test.\n"
    parent, child = move(text, zone(SOA, "eu")).new_zones
    for each in (parent, child):
        assert each.rrsets[name("eu")][rrtypes.NS].rdatas == (name("ns1"), name("ns2"))
    assert parent.rrsets[name("shop")][rrtypes.NS].rdatas == (name("ns.provider.test."),)


def test_a_name_server_loses_its_addresses_unless_none_are_given():
    text = ZONE + "ns1 AAAA 2001:db8::1\nns1 TXT x\nns2 CNAME a.test.\nns3 A 192.0.2.53\n"
    planned = move(text, servers={"ns1": ("192.0.2.51",), "ns2": ("192.0.2.52",), "ns3": ()})
    (new,) = planned.new_zones
    types = [sorted(map(rrtypes.type_text, new.rrsets[each])) for each in planned.servers]
    assert types == [["A", "TXT"], ["A"], ["A"]]
    assert planned.servers[name("ns3")] == ("192.0.2.53",)


@pytest.mark.parametrize(
    ("text", "serial"),
    [(ZONE, 2026010101), (ZONE.replace("2026010100", "4294967295"), 0), (HOSTS, 1)],
)
def test_the_soa_has_the_defaults_and_the_next_serial(text, serial):
    (new,) = move(text).new_zones
    soa = rdata_text(rrtypes.SOA, new.rrsets[new.apex][rrtypes.SOA].rdatas[0])
    assert soa == f"ns1.example.com. hostmaster.example.com. {serial} 7200 900 1209600 60"


@pytest.mark.parametrize(
    ("given", "kept"),
    [
        (("192.0.2.53",), ("2001:db8::53",)),
        (("2001:db8::53",), ("192.0.2.53",)),
        (("192.0.2.54",), ()),
        (("192.0.2.53", "2001:db8::54"), ()),
    ],
)
def test_the_same_machine_keeps_its_other_address_family(given, kept):
    planned = move(ZONE + "ns1 A 192.0.2.53\nns1 AAAA 2001:db8::53\n", servers={"ns1": given})
    assert planned.servers == {name("ns1"): (*given, *kept)}


@pytest.mark.parametrize(
    ("text", "label"), [(ZONE, "mx"), (HOSTS, "mx"), (HOSTS.replace("mx", "in"), "in")]
)
def test_another_zones_list_server_stays_out_of_the_pool(text, label):
    text += "lists A 192.0.2.99\n"
    customer = zone(f"@ MX 1 {label}1.example.com.\n@ MX 2 {label}2.example.com.\n", "example.org.")
    lists = zone("@ MX 10 lists.example.com.\n", "example.net.")
    assert list(last_bytes(move(text, customer, is_pool=True)).values()) == [[1, 2], [1, 2]]
    with pytest.raises(RrdnsError, match=r"lists.example.com.*--host"):
        move(text, customer, lists, is_pool=True)


def with_addresses(hosts):
    return "".join(f"@ MX 10 {mx}\n{mx} A 192.0.2.{n}\n" for mx, own in hosts.items() for n in own)


@pytest.mark.parametrize(
    "hosts",
    [
        {"mx1": [11, 21], "mx2": [12, 22], "mx3": [12, 22], "mx4": [12, 22]},
        {"mx1": [11, 21, 31], "mx2": [12, 22]},
        {"mx1": [10], "mx2": [10], "mx3": [11, 21, 31], "mx4": [10]},
        {"mx1": [11, 21], "mx2": [12, 22], "mx": [11, 12, 21, 22]},
        {"mx1": [10], "mx3": [11, 21], "mx01": [11], "mx02": [21]},
    ],
    ids=["secondary", "one-without-secondary", "balancer", "one-name-with-all", "named-nodes"],
)
def test_a_pool_keeps_the_recommended_layouts(hosts):
    for named in ((), hosts):
        assert last_bytes(move(with_addresses(hosts), hosts=named, is_pool=True)) == hosts


@pytest.mark.parametrize(
    "hosts", [{"mx1": [1, 2], "mx2": [2, 3]}, {"mx1": [1], "mx2": [2], "in": [1, 2, 3]}]
)
def test_round_robins_over_the_same_nodes_are_pooled(hosts):
    pooled = last_bytes(move(with_addresses(hosts), is_pool=True))
    assert pooled == {mx: [1, 2, 3] for mx in hosts}


def test_shared_ipv6_addresses_do_not_hide_a_layout():
    text = with_addresses({"mx1": [11, 21], "mx2": [12, 22]})
    text += "".join(f"{mx} AAAA 2001:db8::{n}\n" for mx in ("mx1", "mx2") for n in (1, 2))
    assert move(text, is_pool=True).hosts == move(text).hosts


def test_shared_ipv4_addresses_do_not_hide_a_layout():
    text = with_addresses({"mx1": [1, 2], "mx2": [1, 2]})
    text += "".join(f"mx{mx} AAAA 2001:db8::{node}{mx}\n" for mx in (1, 2) for node in (1, 2))
    assert move(text, is_pool=True).hosts == move(text).hosts


@pytest.mark.parametrize("other", ["backup", "mx.lists", "mx1.lists"])
def test_a_customer_may_add_a_numbered_host_but_no_other(other):
    text = ZONE + f"mx3 A 192.0.2.3\n{other} A 192.0.2.99\n"
    records = "@ MX 1 mx1.example.com.\n@ MX 2 mx3.example.com.\n"
    assert last_bytes(move(text, zone(records, "example.org."), is_pool=True))["mx3"] == [1, 2, 3]
    with pytest.raises(RrdnsError, match=r"cannot tell whether .* are one cluster"):
        move(text, zone(records.replace("mx3", other), "example.org."), is_pool=True)
