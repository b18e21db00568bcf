"""Unbound and BIND find the MX of filtered domains and the addresses behind them."""

import itertools
import re
from collections.abc import Iterator

import pytest
from support.servers.resolvers import VARIANTS, Resolver, Variant, resolver
from support.servers.small_internet import HUGE, LARGE, ROLES, SmallInternet, behind, small_internet

pytestmark = pytest.mark.slow

# Maps each filtered domain to the zone of its MX hosts.
DOMAINS = {
    "customer.test": "example.com",
    "xn--bcher-kva.test": "example.com",
    # This domain is in the same TLD as the zone of its MX hosts.
    "shop.com": "example.com",
    # rrdns serves this subdomain, although only its parent customer.test is delegated.
    "branch.customer.test": "example.com",
    # For corp.test, rrdns serves only the MX host names, each as its own zone.
    "corp.test": "corp.test",
}
# Queries with negative answers: name, type, RCODE, and the zone whose SOA is returned.
ABSENT = [
    ("nothere.customer.test", "A", "NXDOMAIN", "customer.test."),
    ("www.branch.customer.test", "A", "NXDOMAIN", "branch.customer.test."),
    ("customer.test", "AAAA", "NOERROR", "customer.test."),
    ("customer.test", "TXT", "NOERROR", "customer.test."),
    ("below.mx1.example.com", "A", "NXDOMAIN", "example.com."),
    ("mx4.example.com", "AAAA", "NOERROR", "example.com."),
    ("mx1.example.com", "MX", "NOERROR", "example.com."),
    ("empty.between.example.com", "A", "NOERROR", "example.com."),
    ("mx4.corp.test", "AAAA", "NOERROR", "mx4.corp.test."),
    ("below.mx1.corp.test", "A", "NXDOMAIN", "mx1.corp.test."),
]


@pytest.fixture(scope="module")
def internet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SmallInternet]:
    """One simulated Internet for all tests in this file, since none changes it."""
    with small_internet(tmp_path_factory.mktemp("internet")) as running:
        yield running


@pytest.fixture(scope="module", params=VARIANTS, ids=str)
def running(internet: SmallInternet, request: pytest.FixtureRequest) -> Iterator[Resolver]:
    """A resolver of each variant in turn."""
    variant: Variant = request.param
    with resolver(variant, internet) as started:
        yield started


@pytest.mark.parametrize("domain", DOMAINS)
def test_mail_finds_its_way(internet: SmallInternet, running: Resolver, domain: str) -> None:
    zone = DOMAINS[domain]
    running.flush()
    before = internet.asked()
    mx = running.ask(domain, "MX")
    assert mx.status == "NOERROR", mx.text
    assert sorted(mx.values, key=lambda value: int(value.split()[0])) == [
        f"{10 * place} {name}.{zone}." for place, name in enumerate(ROLES, 1)
    ]
    assert all(ttl <= 3600 for _, ttl, _, _ in mx.answers)
    addresses = list(itertools.product(ROLES, ("A", "AAAA")))
    replies = running.ask_all([(f"{name}.{zone}", family) for name, family in addresses])
    for (name, family), reply in zip(addresses, replies, strict=True):
        assert reply.status == "NOERROR", reply.text
        assert sorted(reply.values) == sorted(behind(ROLES[name], family)), reply.text
        assert all(ttl <= 60 for _, ttl, _, _ in reply.answers)
    # The resolver used only the transport and IP family that it was configured for.
    proto = "tcp" if running.variant.tcp else "udp"
    assert set(internet.asked() - before) == {(proto, running.variant.family)}


@pytest.mark.parametrize(
    ("name", "text"),
    [("large.example.com", LARGE), ("huge.example.com", HUGE)],
    ids=["large", "huge"],
)
def test_answers_too_large_for_udp_come_over_tcp(
    internet: SmallInternet, running: Resolver, name: str, text: str
) -> None:
    running.flush()
    before = internet.asked()
    reply = running.ask(name, "TXT")
    protos = {proto for proto, _ in internet.asked() - before}
    assert [value.replace('" "', "").strip('"') for value in reply.values] == [text]
    if running.variant.tcp:
        assert protos == {"tcp"}
    else:
        assert protos == ({"udp", "tcp"} if name in running.variant.truncated else {"udp"})


def test_negative_answers_name_their_zone(running: Resolver) -> None:
    replies = running.ask_all([(name, rrtype) for name, rrtype, _, _ in ABSENT])
    for (name, _, status, apex), reply in zip(ABSENT, replies, strict=True):
        assert (name, reply.status, reply.values) == (name, status, []), reply.text
        assert [(owner, kind) for owner, _, kind, _ in reply.authority] == [(apex, "SOA")]
        assert all(ttl <= 60 for _, ttl, _, _ in reply.authority)


def test_nothing_is_below_a_name_that_is_not_there(running: Resolver) -> None:
    # BIND gets NXDOMAIN for the topmost missing name, then denies the names below it without an
    # SOA. So compare with a zone that NSD serves.
    theirs, ours = (
        running.ask(f"a.b.c.nothere.{zone}", "MX") for zone in ("corp.test", "customer.test")
    )
    assert (ours.status, ours.values) == ("NXDOMAIN", [])
    assert [record[2] for record in ours.authority] == [record[2] for record in theirs.authority]


def test_other_records_resolve_too(running: Resolver) -> None:
    assert running.ask("parked.test", "MX").values == ["0 ."]
    assert running.ask("leaf.empty.between.example.com", "A").values == ["192.0.2.80"]
    for zone in ("example.com", "corp.test"):
        first, *others = running.ask(f"mail.{zone}", "A").values
        assert (first, set(others)) == (f"mx1.{zone}.", behind("primary", "A"))
    for zone in ("example.com", "customer.test", "mx1.corp.test"):
        servers = running.ask(zone, "NS").values
        assert sorted(servers) == ["ns1.example.com.", "ns2.example.com."]


def test_it_finds_no_fault(running: Resolver) -> None:
    running.flush()
    questions = [(domain, "MX") for domain in DOMAINS] + [
        (f"mx1.{zone}", "A") for zone in sorted(set(DOMAINS.values()))
    ]
    assert {reply.status for reply in running.ask_all(questions)} == {"NOERROR"}
    assert running.faults() == []
    if running.variant.program == "unbound":
        # Unbound really used mixed-case queries (0x20), and no reply made it fall back.
        perturbed = re.findall("qname perturbed to (.*)", running.log)
        assert any("customer" in name.lower() and not name.islower() for name in perturbed)
