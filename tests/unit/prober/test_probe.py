"""Tests a probe's behaviour, with shortened timeouts; test_probe_zoo.py tests its results."""

import asyncio
import select
import socket
from dataclasses import replace

import pytest
from support.smtp.fake_servers import PATIENT, outcome, peer, probe_peer, target
from support.stages.clocks import in_idle_time
from support.waiting import DEADLINE_SECONDS

from rrdns.model.targets import Check, ProbeResult, Reason
from rrdns.prober.probe import probe


@in_idle_time
async def test_a_peer_that_falls_silent_after_its_greeting() -> None:
    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 mx\r\n")
        await reader.read()

    result, transcript = await probe_peer(handler, replace(PATIENT, command_timeout_seconds=0.3))
    assert outcome(result) == (Reason.TIMEOUT, "ehlo", None, None)
    assert [*result.seconds] == ["connect", "banner", "ehlo"]
    assert result.seconds["ehlo"] == pytest.approx(0.3)
    assert transcript[-1][1:] == ("*", "timeout in ehlo")


async def test_a_half_closed_peer_still_gets_our_commands() -> None:
    heard = []

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 mx\r\n")
        writer.write_eof()
        heard.append(await reader.read())

    result, _ = await probe_peer(handler)
    assert outcome(result) == (Reason.PROTOCOL, "ehlo", None, None)
    assert heard == [b"EHLO probe.test\r\n"]


@in_idle_time
@pytest.mark.parametrize(("command_seconds", "quit_seconds"), [(0.3, 0.3), (30, 1)])
async def test_a_peer_that_answers_quit_late_delays_no_verdict(command_seconds, quit_seconds):
    settings = replace(PATIENT, command_timeout_seconds=command_seconds)
    verdicts: list[ProbeResult] = []
    quitting = asyncio.Event()

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 mx\r\n")
        await reader.readuntil(b"\n")
        writer.write(b"250 mx\r\n")
        assert await reader.readuntil(b"\n") == b"QUIT\r\n"
        quitting.set()
        await reader.read()

    async with peer(handler) as port:
        probing = asyncio.create_task(
            probe(target(port, settings), helo="probe.test", on_verdict=verdicts.append)
        )
        await quitting.wait()
        assert [outcome(verdict) for verdict in verdicts] == [(Reason.OK, None, 250, "mx")]
        assert [*verdicts[0].seconds] == ["connect", "banner", "ehlo"]
        assert not probing.done()
        result = await probing
    assert outcome(result) == outcome(verdicts[0])
    assert [*result.seconds] == ["connect", "banner", "ehlo", "quit"]
    assert result.seconds["quit"] == pytest.approx(quit_seconds)
    assert len(verdicts) == 1


@pytest.mark.parametrize("check", [Check.TCP, Check.EHLO])
async def test_a_refusing_port(check: Check) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        port = unused.getsockname()[1]
        result = await probe(target(port, replace(PATIENT, check=check)))
    assert outcome(result) == (Reason.UNREACHABLE, "connect", None, None)
    assert [*result.seconds] == ["connect"]


@in_idle_time
async def test_a_peer_that_accepts_no_connection() -> None:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        listener.listen(0)
        port = listener.getsockname()[1]
        fillers = [socket.socket() for _ in range(3)]
        try:
            # Fill the listen queue, so that the kernel drops further SYNs as a packet filter would.
            for filler in fillers:
                filler.setblocking(False)
                filler.connect_ex(("127.0.0.1", port))
            # In gVisor, a handshake on loopback can end after connect() has returned.
            assert select.select([listener], [], [], DEADLINE_SECONDS)[0]
            result = await probe(target(port, replace(PATIENT, connect_timeout_seconds=0.3)))
        finally:
            for filler in fillers:
                filler.close()
    assert outcome(result) == (Reason.TIMEOUT, "connect", None, None)
    assert result.seconds["connect"] == pytest.approx(0.3)


async def test_a_tcp_check_sends_nothing() -> None:
    heard = []

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        heard.append(await reader.read())

    result, _ = await probe_peer(handler, replace(PATIENT, check=Check.TCP))
    assert (result.reason, [*result.seconds]) == (Reason.OK, ["connect"])
    assert heard == [b""]
