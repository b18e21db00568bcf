"""Domains without precomputed signatures get the same answers, and are signed on demand."""

from dataclasses import replace

import pytest
from support.wire.queries import make_query, opt
from support.worlds.signing import NOW, presigned, signed
from support.worlds.tables import CONFIGURATION, TCP4, UDP4, configure, expected

from rrdns.dns.query import scan
from rrdns.features.dnssec.on_demand_signing import OnDemandSigner
from rrdns.features.dnssec.presigner import Task
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

DO = opt(4096, flags=0x8000)
APEX = from_text("customer.test.")
PLAIN = make_snapshot(configure(CONFIGURATION), {})
SNAPSHOT = signed(PLAIN, ["wild"])


@pytest.fixture(scope="module")
def table() -> Table:
    return compile_table(SNAPSHOT, 1)


def ask(on_demand: OnDemandSigner, packet: bytes, slot: int = UDP4) -> bytes | None:
    query = scan(packet)
    assert query is not None
    return on_demand.answer(packet, query, slot, bytes(4), NOW)


@pytest.mark.parametrize("slot", [UDP4, TCP4])
def test_it_answers_as_the_responder_does(table: Table, slot: int) -> None:
    on_demand = OnDemandSigner(table)
    for prefix in ("", "www.", "x.y.", "y.", "absent."):
        for rrtype in ("MX", "SOA", "A", "DNSKEY"):
            packet = make_query(prefix + "Customer.test.", rrtype, tail=DO)
            said = ask(on_demand, packet, slot)
            assert said in (None, expected(packet, SNAPSHOT, slot)), (prefix, rrtype)
            assert said is not None or rrtype == "DNSKEY" or prefix == "www.", (prefix, rrtype)


@pytest.mark.parametrize(
    "packet",
    [
        make_query("customer.test.", "MX"),
        make_query("customer.test.", "MX", tail=opt(4096)),
        make_query("wild.test.", "MX", tail=DO),
        make_query("mx1.example.com.", tail=DO),
        make_query("elsewhere.test.", tail=DO),
    ],
)
def test_other_queries_are_not_for_it(table: Table, packet: bytes) -> None:
    assert ask(OnDemandSigner(table), packet) is None


def _asked(snapshot: Snapshot) -> dict[bytes, bytes | None]:
    on_demand = OnDemandSigner(compile_table(snapshot, 1))
    task = Task(snapshot)
    task.take_queried()
    for _ in range(2):
        assert ask(on_demand, make_query("customer.test.", "MX", tail=DO)) is not None
    return task.take_queried()


def test_it_counts_the_presignatures_that_it_makes() -> None:
    on_demand = OnDemandSigner(compile_table(signed(PLAIN, ["wild"]), 1))
    Task(SNAPSHOT).take_queried()
    assert on_demand.signature_count == 0
    for rrtype in ("MX", "SOA"):
        assert ask(on_demand, make_query("customer.test.", rrtype, tail=DO)) is not None
        assert on_demand.signature_count == 1


def test_a_presignature_is_made_once_and_handed_on() -> None:
    (name, presignature), *others = _asked(SNAPSHOT).items()
    assert (name, others) == (APEX, [])
    assert presignature == Task(SNAPSHOT).presignature(APEX)
    # Existing precomputed signatures are reused if they cover the same records.
    with_signatures = presigned(SNAPSHOT)
    assert _asked(with_signatures) == {}
    profile = with_signatures.profiles["default"]
    soa = replace(profile.contents.soa, serial=7)
    profiles = {
        **with_signatures.profiles,
        "default": replace(profile, contents=replace(profile.contents, soa=soa)),
    }
    domains = {name: profiles[own.name] for name, own in with_signatures.domains.items()}
    changed = signed(replace(with_signatures, profiles=profiles, domains=domains), ["wild"])
    assert list(_asked(changed)) == [APEX]
