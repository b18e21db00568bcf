"""Tests AXFR and IXFR queries, and the EDNS EXPIRE option."""

import dns.message
from support.stages.primary import message, soa

from rrdns.dns.message import opt_record
from rrdns.dns.query import question_end
from rrdns.features.primaries.queries import expires_in, request
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.model.names import from_text
from rrdns.model.rrtypes import AXFR, IXFR, NS, SOA
from rrdns.model.zones import RRset

APEX = from_text("shop.test")
NUMBERS = b"".join(number.to_bytes(4, "big") for number in (4, 3600, 60, 86400, 300))
OLD = ZoneVersion(RRset(SOA, 60, (APEX + APEX + NUMBERS,)), {(b"", NS): RRset(NS, 60, (APEX,))})


def test_a_request_carries_the_local_serial() -> None:
    asked = dns.message.from_wire(request(APEX, IXFR, 9, OLD))
    assert (asked.id, asked.question[0].to_text()) == (9, "shop.test. IN IXFR")
    assert asked.authority[0][0].to_text().split()[2] == "4"
    # The IXFR query requests the EDNS EXPIRE option (RFC 7314).
    assert [option.otype for option in asked.options] == [9]
    assert dns.message.from_wire(request(APEX, AXFR, 9)).question[0].rdtype == AXFR


def test_an_answer_may_carry_the_primarys_expiry() -> None:
    plain = message(soa(4))
    told = plain[:11] + b"\1" + plain[12:]
    for options, expected in (
        (b"", None),
        (b"\0\x09\0\4\0\0\0\x2a", 42),
        (b"\0\3\0\1x\0\x09\0\4\0\0\0\x2a", 42),
        (b"\0\x09\0\0", None),
    ):
        at = question_end(told)
        assert at is not None
        assert expires_in(told + opt_record(1232, options=options), at) == expected
