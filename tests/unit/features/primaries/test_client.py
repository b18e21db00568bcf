"""Tests that a zone is transferred from the first primary that gives a valid response."""

import threading
from collections.abc import Iterator

import dns.message
import pytest
from support.stages.clocks import in_idle_time
from support.stages.primary import KEY, Answers, message, plainly, scripted, signed, soa

from rrdns.features.primaries import client as module
from rrdns.features.primaries.client import TransferResult, fetch
from rrdns.features.primaries.model import Primary, PrimarySettings
from rrdns.features.primaries.transfers import Fault, PrimaryTransfer, TransferError
from rrdns.features.secondaries.model import TsigKey
from rrdns.model.names import from_text

APEX = from_text("shop.test")
OTHER = TsigKey(from_text("panel"), "hmac-sha256", b"another secret!!")
NS = "shop.test. 3600 IN NS ns.panel.test."
WHOLE = plainly(soa(7), NS, soa(7))


async def _fetched(answers: Answers, key: TsigKey | None = None, **bounds: float) -> TransferResult:
    async with scripted(answers) as server:
        return await fetch(APEX, [server.at(key)], None, PrimarySettings((), **bounds))  # type: ignore[arg-type]


async def _fault(
    answers: Answers, key: TsigKey | None = None, **bounds: float
) -> tuple[Fault, str]:
    with pytest.raises(TransferError) as caught:
        await _fetched(answers, key, **bounds)
    return caught.value.fault, str(caught.value).partition(": ")[2]


async def test_the_first_primary_that_answers_well_counts() -> None:
    async with scripted(plainly(soa(7), NS)) as bad, scripted(WHOLE) as good:
        fetched = await fetch(APEX, [bad.at(), good.at()], None, PrimarySettings())
        assert fetched.version is not None
        assert (fetched.version.serial, fetched.kind, fetched.primary) == (7, "axfr", good.at())
        # If the local version is current, the primary sends no new version.
        again = await fetch(APEX, [good.at()], fetched.version, PrimarySettings())
        assert (again.version, again.kind) == (None, "ixfr")
        assert good.asked == ["AXFR", "IXFR"]
        # If the primary rejects IXFR, the client falls back to AXFR.
        good.answers = lambda query: (
            [message(ident=query.id, rcode=4)]
            if good.asked[-1] == "IXFR"
            else plainly(soa(8), NS, soa(8))(query)
        )
        fetched = await fetch(APEX, [good.at()], fetched.version, PrimarySettings())
        assert fetched.version is not None
        assert (fetched.version.serial, fetched.kind) == (8, "axfr")
        # A primary without IXFR support may send an empty response and keep the connection open.
        good.answers = lambda query: (
            [message(ident=query.id), None]
            if good.asked[-1] == "IXFR"
            else plainly(soa(9), NS, soa(9))(query)
        )
        fetched = await fetch(APEX, [good.at()], fetched.version, PrimarySettings())
        assert fetched.version is not None
        assert (fetched.version.serial, fetched.kind) == (9, "axfr")
        # The error reports one primary's old serial, not that the other primary is unreachable.
        good.answers = WHOLE
        with pytest.raises(TransferError, match="7 is older than the local serial 9"):
            await fetch(
                APEX, [Primary("127.0.0.1", 1), good.at()], fetched.version, PrimarySettings()
            )


@in_idle_time
async def test_a_primary_that_does_not_answer_ixfr_gets_an_axfr_query(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "_SILENCE_SECONDS", 0.2)
    silence: list[bytes | None] = [None]
    async with scripted(WHOLE) as server:
        version = (await fetch(APEX, [server.at()], None, PrimarySettings())).version
        server.answers = lambda query: (
            silence if server.asked[-1] == "IXFR" else plainly(soa(8), NS, soa(8))(query)
        )
        mute: dict[Primary, float] = {}
        for _ in range(2):
            fetched = await fetch(APEX, [server.at()], version, PrimarySettings(), mute)
            assert fetched.version is not None
            assert (fetched.version.serial, fetched.kind) == (8, "axfr")
        # The second fetch skips IXFR, because this primary is now known to ignore it.
        assert server.asked == ["AXFR", "IXFR", "AXFR", "AXFR"]
        # An IXFR that exceeds the record limit falls back to AXFR, since the full zone may be
        # smaller.
        server.answers = lambda query: (
            plainly(*[soa(9), NS] * 40)(query)
            if server.asked[-1] == "IXFR"
            else plainly(soa(9), NS, soa(9))(query)
        )
        fetched = await fetch(APEX, [server.at()], version, PrimarySettings((), max_records=20))
        assert fetched.version is not None
        assert fetched.version.serial == 9


async def test_a_primary_can_go_on_while_a_large_zone_is_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # Knot closes the connection if the client does not read for half a second.
    sent, take, taken = threading.Event(), PrimaryTransfer.take, []

    def slowly(transfer: PrimaryTransfer, octets: bytes) -> bool:
        taken.append(octets)
        assert len(taken) == 1 or sent.wait(20)
        return take(transfer, octets)

    def answers(query: dns.message.Message) -> Iterator[bytes]:
        for lines in ([soa(7)], [NS], [f"www.{NS}"], [soa(7)]):
            yield message(*lines, ident=query.id)
        sent.set()

    monkeypatch.setattr(PrimaryTransfer, "take", slowly)
    fetched = await _fetched(answers)
    assert fetched.version is not None
    assert len(fetched.version.rrsets) == 2


async def test_an_older_serial_is_the_owner_s_wish_only_if_all_have_it() -> None:
    async with scripted(WHOLE) as one, scripted(WHOLE) as other:
        newest = plainly(soa(9), NS, soa(9))
        one.answers = newest
        version = (await fetch(APEX, [one.at()], None, PrimarySettings())).version
        one.answers = WHOLE
        for primaries, serial in (
            ([one.at(), other.at()], 7),
            ([one.at(), Primary("127.0.0.1", 1)], None),
        ):
            with pytest.raises(TransferError, match="7 is older than the local serial 9") as caught:
                await fetch(APEX, primaries, version, PrimarySettings())
            assert caught.value.serial == serial


@in_idle_time
async def test_a_stream_that_ends_early_or_stalls_is_no_zone(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    early = await _fault(plainly(soa(7), NS))
    assert early == (Fault.INVALID, "the connection ended before the last SOA")
    monkeypatch.setattr(module, "_SILENCE_SECONDS", 0.05)
    first = message(soa(7), NS)

    def stalls(query: dns.message.Message) -> list[bytes | None]:
        return [query.id.to_bytes(2, "big") + first[2:], None]

    assert (await _fault(stalls))[0] is Fault.TIMEOUT
    monkeypatch.setattr(module, "_SILENCE_SECONDS", 60.0)
    fault, text = await _fault(stalls, timeout_seconds=0.05)
    assert fault is Fault.TIMEOUT
    assert "see transfers.timeout" in text


async def test_an_endless_stream_ends_at_the_bounds() -> None:
    def endless(query: dns.message.Message) -> list[bytes | None]:
        more = [message(f"h{number}.shop.test. 60 IN A 192.0.2.1") for number in range(100)]
        return [query.id.to_bytes(2, "big") + each[2:] for each in (message(soa(7), NS), *more)]

    assert (await _fault(endless, max_records=50))[0] is Fault.LARGE


async def test_an_unreachable_primary_is_reported_with_the_os_error() -> None:
    with pytest.raises(TransferError, match=r"127\.0\.0\.1:1: Connection refused") as caught:
        await fetch(APEX, [Primary("127.0.0.1", 1)], None, PrimarySettings())
    assert caught.value.fault is Fault.UNREACHABLE


async def test_a_signed_stream_is_one_chain() -> None:
    texts = [[soa(7)], [NS], [soa(7)]]
    fetched = await _fetched(signed(*texts), KEY)
    assert fetched.version is not None
    for keys, why in (
        ({0: None}, "no valid signature of the TSIG key panel"),
        ({1: OTHER}, "no valid signature of the TSIG key panel"),
        ({2: None}, "the last message of the transfer is not signed"),
    ):
        fault, text = await _fault(signed(*texts, keys=keys), KEY)
        assert fault is Fault.KEY
        assert why in text
    refused = await _fault(lambda query: [message(ident=query.id, rcode=9)], KEY)
    assert "the primary refuses the key panel" in refused[1]


async def test_a_zone_that_fails_on_the_second_primary_is_not_reported_as_unreachable() -> None:
    dead, outcomes = Primary("127.0.0.1", 1), {}
    async with scripted(lambda query: [message(ident=query.id, rcode=5)]) as server:
        with pytest.raises(TransferError) as caught:
            await fetch(
                APEX, [dead, server.at()], None, PrimarySettings(), on_outcome=outcomes.__setitem__
            )
    assert caught.value.fault is Fault.REFUSED
    assert [error.fault for error in outcomes.values()] == [Fault.UNREACHABLE, Fault.REFUSED]
