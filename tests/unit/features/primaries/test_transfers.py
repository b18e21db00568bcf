"""Tests parsing AXFR and IXFR responses; an invalid response must be rejected entirely."""

import pytest
from support.stages.primary import message, soa

from rrdns.features.primaries.model import PrimarySettings
from rrdns.features.primaries.transfers import Fault, PrimaryTransfer, TransferError
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.features.secondaries.streams import encode
from rrdns.model.names import from_text
from rrdns.model.rrtypes import AXFR, IXFR, MX, NS, TXT, A
from rrdns.model.zones import RRset

APEX = from_text("shop.test")
NS_LINE = "shop.test. 3600 IN NS ns.panel.test."
WWW = "www.shop.test. 300 IN A 192.0.2.80"
MAIL = "shop.test. 300 IN MX 10 Mail.shop.test."


def incoming(
    rrtype: int = AXFR, known: ZoneVersion | None = None, bounds: PrimarySettings | None = None
) -> PrimaryTransfer:
    return PrimaryTransfer(APEX, rrtype, 7, bounds or PrimarySettings(), known)


def version(*lines: str) -> ZoneVersion:
    """Return the zone version parsed from a valid response with these records."""
    reader = incoming()
    assert reader.take(message(*lines))
    assert reader.version is not None
    return reader.version


def fault_of(reader: PrimaryTransfer, *messages: bytes) -> tuple[Fault, str]:
    """Parse the messages, and return the fault and error text that the last one causes."""
    for each in messages[:-1]:
        assert not reader.take(each)
    with pytest.raises(TransferError) as caught:
        reader.take(messages[-1])
    assert reader.version is None
    return caught.value.fault, str(caught.value)


OLD = version(soa(4), NS_LINE, WWW, MAIL, soa(4))


def test_a_zone_comes_in_several_messages() -> None:
    reader = incoming()
    assert not reader.take(message(soa(4)))
    assert not reader.take(message(NS_LINE, WWW, "www.shop.test. 60 IN A 192.0.2.81", MAIL))
    assert reader.take(message('*.shop.test. 2147483647 IN TXT "a" "b"', soa(4)))
    assert reader.version is not None
    assert not reader.is_incremental
    assert reader.version.serial == 4
    assert reader.version.rrsets == {
        (b"", NS): RRset(NS, 3600, (from_text("ns.panel.test"),)),
        (b"\3www", A): RRset(A, 60, (b"\xc0\0\2\x50", b"\xc0\0\2\x51")),
        (b"", MX): RRset(MX, 300, (b"\0\x0a\4Mail\4shop\4test\0",)),
        (b"\1*", TXT): RRset(TXT, 2**31 - 1, (b"\1a\1b",)),
    }


def test_the_question_need_not_be_repeated_and_a_negative_ttl_is_zero() -> None:
    reader = incoming()
    assert not reader.take(message(soa(4), NS_LINE))
    header = message(soa(4))[:4] + bytes([0, 0, 0, 1, 0, 0, 0, 0])
    assert reader.take(header + b"".join(encode(b"", OLD.soa, APEX)))
    reader = incoming()
    ttl = (300).to_bytes(4, "big")
    assert reader.take(
        message(soa(4), NS_LINE, WWW, soa(4)).replace(ttl + b"\0\4", b"\x80\0\0\1\0\4")
    )
    assert reader.version is not None
    assert reader.version.rrsets[b"\3www", A].ttl_seconds == 0


def test_only_changes_come() -> None:
    reader = incoming(IXFR, OLD)
    new = "www.shop.test. 300 IN A 192.0.2.99"
    assert not reader.take(message(soa(6), soa(4), WWW, soa(5), new, soa(5)))
    assert reader.take(message(MAIL, soa(6), "a.shop.test. 60 IN A 192.0.2.1", soa(6)))
    assert reader.is_incremental
    assert reader.version == version(soa(6), NS_LINE, new, "a.shop.test. 60 IN A 192.0.2.1", soa(6))


def test_the_answer_to_ixfr_may_be_the_whole_or_that_there_is_nothing_new() -> None:
    reader = incoming(IXFR, OLD)
    assert reader.take(message(soa(5), NS_LINE, soa(5)))
    assert reader.version is not None
    assert not reader.is_incremental
    for rrtype in (IXFR, AXFR):
        reader = incoming(rrtype, OLD)
        assert reader.take(message(soa(4), NS_LINE))
        assert reader.version is None


@pytest.mark.parametrize(
    ("lines", "why"),
    [
        ([NS_LINE, soa(4)], "does not begin with the SOA"),
        ([soa(4), NS_LINE, soa(4), WWW], "records after the last SOA"),
        ([soa(4), NS_LINE, soa(5), WWW, soa(4)], "serial 5 appears in the middle of the transfer"),
        ([soa(4), soa(4), NS_LINE, soa(4)], "records after the last SOA"),
        ([soa(4), soa(3), NS_LINE, soa(4)], "serial 3 appears in the middle of the transfer"),
        (["www.bank.test. 60 IN A 192.0.2.1", soa(4)], "does not begin with the SOA"),
        ([soa(4), 'www.shop.test. 60 CH TXT "x"'], "is of class 3, not IN"),
        ([soa(4), r"www.shop.test. 60 IN TYPE255 \# 0"], "not allowed in a zone"),
        ([soa(4), r"www.shop.test. 60 IN TYPE1 \# 0"], None),
    ],
)
def test_a_zone_with_a_lie_is_refused(lines: list[str], why: str | None) -> None:
    if why is None:
        wire = message(soa(4), WWW).replace(b"\0\4\xc0\0\2\x50", b"\0\3\xc0\0\2")
        why = "the data of www.shop.test. A is malformed"
    else:
        wire = message(*lines)
    fault, text = fault_of(incoming(), wire)
    assert fault is Fault.INVALID
    assert why in text


@pytest.mark.parametrize(
    "lines",
    [
        # Invalid IXFRs: they remove a record that the zone lacks, or their serials do not line up.
        [soa(6), soa(4), "x.shop.test. 60 IN A 192.0.2.1", soa(6), soa(6)],
        [soa(6), soa(4), WWW, soa(5), soa(4), soa(6)],
        [soa(6), soa(3), WWW, soa(6), soa(6)],
    ],
)
def test_changes_that_do_not_fit_are_refused(lines: list[str]) -> None:
    assert fault_of(incoming(IXFR, OLD), message(*lines))[0] is Fault.INVALID


def test_a_serial_that_goes_back_is_reported() -> None:
    fault, text = fault_of(incoming(IXFR, OLD), message(soa(3)))
    assert fault is Fault.SERIAL
    assert text.startswith("the primary's serial 3 is older than the local serial 4")


def test_only_invalid_records_are_dropped() -> None:
    elsewhere = ["ns1.hoster.test. 60 IN A 192.0.2.1", "othershop.test. 60 IN A 192.0.2.1"]
    reader = incoming()
    second = soa(9).replace("shop", "www.shop", 1)
    assert reader.take(message(soa(4), NS_LINE, *elsewhere, *elsewhere, second, WWW, MAIL, soa(4)))
    assert reader.version == OLD
    assert reader.left_out == (
        "ns1.hoster.test. A is left out: it is outside of shop.test.",
        "othershop.test. A is left out: it is outside of shop.test.",
        "www.shop.test. SOA is left out: it is below shop.test.",
    )
    # Out-of-zone records are also ignored when an IXFR adds or removes them.
    reader = incoming(IXFR, OLD)
    assert reader.take(message(soa(5), soa(4), elsewhere[0], soa(5), elsewhere[1], soa(5)))
    assert reader.version == version(soa(5), NS_LINE, WWW, MAIL, soa(5))


def test_bounds_hold_while_messages_come() -> None:
    first, more = message(soa(4), NS_LINE), message(WWW)
    few = PrimarySettings(max_records=2)
    assert fault_of(incoming(bounds=few), first, more) == (
        Fault.LARGE,
        "over 2 records: see transfers.max_records",
    )
    small = PrimarySettings(max_octets=len(first))
    assert "transfers.max_octets" in fault_of(incoming(bounds=small), first, more)[1]
    # Even a small IXFR can push the zone over the size limit.
    known = version(
        soa(4), *(f"shop.test. 60 IN A 192.0.2.{number}" for number in range(5)), soa(4)
    )
    change = message(soa(5), soa(4), soa(5), "a.shop.test. 60 IN A 192.0.2.1", soa(5))
    assert fault_of(incoming(IXFR, known, PrimarySettings(max_records=5)), change)[0] is Fault.LARGE


def test_an_invalid_response_is_refused() -> None:
    good = message(soa(4), NS_LINE)
    refused = good[:3] + bytes([good[3] | 5]) + good[4:]
    assert fault_of(incoming(), refused) == (Fault.REFUSED, "it answers REFUSED")
    odd = good[:3] + bytes([good[3] | 11]) + good[4:]
    assert fault_of(incoming(), odd)[1] == "it answers RCODE 11"
    for wire, why in (
        (b"short", "shorter than a header"),
        (message(soa(4), ident=8), "not a response to the query"),
        (message(question="bank.test."), "answers another question"),
        (message(), "the answer is empty"),
        (good[:-3], "ends in the middle of a record"),
        (good[: 12 + len(APEX) + 4 + 5], "ends in the middle of a record"),
        (good[: 12 + len(APEX) + 4], "no valid owner name"),
    ):
        assert why in fault_of(incoming(), wire)[1]


def test_the_first_of_many_that_are_left_out_are_reported() -> None:
    reader = incoming()
    elsewhere = [f"shop{number}.other. 60 IN A 192.0.2.1" for number in range(20)]
    assert reader.take(message(soa(4), NS_LINE, *elsewhere, WWW, MAIL, soa(4)))
    assert reader.version == OLD
    assert len(reader.left_out) == 10
