"""DO queries for domains with precomputed signatures are answered from the table."""

from dataclasses import replace

import pytest
from support.stages.executors import Maker
from support.wire.queries import make_query, opt
from support.worlds.signing import presigned, signed
from support.worlds.tables import CONFIGURATION, TCP4, UDP4, configure, expected

from rrdns.features.dnssec import presigner as presigning_module
from rrdns.model.names import from_text
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table

DO = opt(4096, flags=0x8000)
APEXES = ("customer.test.", "a.b.c.d.test.", "sub.example.com.")
CONFIG = configure(
    CONFIGURATION.replace("[customer.test, ", "[customer.test, a.b.c.d.test, above.test, ")
    + "  - {profile: wild, names: [x.above.test]}\n"
)
SNAPSHOT = presigned(signed(make_snapshot(CONFIG, {})))
TABLE = compile_table(SNAPSHOT, 1)


@pytest.mark.parametrize("slot", [UDP4, TCP4])
@pytest.mark.untraced
def test_a_presigned_domain_is_answered_as_the_responder_does(
    make_executor: Maker, slot: int
) -> None:
    executor = make_executor(TABLE)
    for apex in APEXES:
        for prefix in ("", "x.y.", "y.", "absent.", "a.b.absent.", "z.x.y."):
            for rrtype in ("MX", "SOA", "A", "TXT"):
                for name in (prefix + apex, (prefix + apex).upper()):
                    packet = make_query(name, rrtype, tail=DO)
                    said = executor.execute(packet, slot)
                    assert said is not None, (name, rrtype)
                    assert said == expected(packet, SNAPSHOT, slot), (name, rrtype)


def test_a_wildcard_answer_below_a_domain_has_a_proof(make_executor: Maker) -> None:
    executor = make_executor(TABLE)
    for name in ("absent.wild.test.", "a.b.wild.test."):
        for rrtype in ("TXT", "A"):
            packet = make_query(name, rrtype, tail=DO)
            said = executor.execute(packet, TCP4)
            assert said is not None, (name, rrtype)
            assert said == expected(packet, SNAPSHOT, TCP4), (name, rrtype)


def test_the_keys_of_zones_and_domains_are_in_the_table(make_executor: Maker) -> None:
    executor = make_executor(TABLE)
    for apex in ("example.com.", *APEXES):
        packet = make_query(apex, "DNSKEY", tail=DO)
        said = executor.execute(packet, UDP4)
        assert said is not None
        assert said == expected(packet, SNAPSHOT)


@pytest.mark.parametrize(
    ("name", "rrtype"),
    [
        # Signatures of rarely queried types are not precomputed.
        ("customer.test.", "NS"), ("customer.test.", "CDS"), ("customer.test.", "RRSIG"),
        ("x.y.customer.test.", "DNSKEY"), ("absent.customer.test.", "NSEC"),
        # This domain has another one below it, so its NSEC chain is its own.
        ("above.test.", "MX"), ("absent.above.test.", "A"),
        # The responder follows a CNAME.
        ("www.customer.test.", "A"),
    ],
)  # fmt: skip
def test_the_rest_is_left_to_the_responder(make_executor: Maker, name: str, rrtype: str) -> None:
    assert make_executor(TABLE).execute(make_query(name, rrtype, tail=DO), UDP4) is None


def test_a_presignature_of_other_records_is_of_no_use(make_executor: Maker) -> None:
    executor = make_executor(TABLE)
    packet = make_query("customer.test.", "MX", tail=DO)
    assert executor.execute(packet, UDP4) is not None
    name = from_text("customer.test.")
    other = SNAPSHOT.presignatures.get(from_text("wild.test."))
    assert other is not None
    for presignatures in (
        SNAPSHOT.presignatures.changed({}, [name]),
        SNAPSHOT.presignatures.changed({name: other}),
    ):
        executor.adopt(compile_table(replace(SNAPSHOT, presignatures=presignatures), 2, TABLE))
        assert executor.execute(packet, UDP4) is None
        assert executor.execute(make_query("customer.test.", "MX"), UDP4) is not None


def test_a_profile_with_too_many_records_is_left_to_the_responder(
    make_executor: Maker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(presigning_module, "MAX_SIGNATURES", 3)
    executor = make_executor(compile_table(SNAPSHOT, 1))
    assert executor.execute(make_query("customer.test.", "MX", tail=DO), UDP4) is None
