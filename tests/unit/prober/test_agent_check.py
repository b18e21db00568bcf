"""Tests the client for HAProxy's agent-check protocol."""

import asyncio
import socket
from contextlib import asynccontextmanager

import pytest
from support.stages.clocks import in_idle_time
from support.wire.accepting import stop_listening

from rrdns.model.targets import AgentSettings, Caution, ProbeSettings, Reason, Target
from rrdns.prober.agent_check import check_agent, parse_reply

REASONS = {
    "up": Reason.OK,
    "down": Reason.AGENT_DOWN,
    "drain": Reason.AGENT_DRAIN,
    "unchanged": Reason.INCONCLUSIVE,
}


async def ask(port, seconds=60, source=None):
    """Return the result of an agent check, and the last line of its transcript."""
    settings = ProbeSettings(agent=AgentSettings(port, None, seconds), source_ipv4=source)
    transcript = []
    return await check_agent(Target("127.0.0.1", settings), transcript), transcript[-1].text


@pytest.mark.parametrize(
    ("reply", "state", "reason"),
    [
        (b"up\n", "up", "up"),
        (b"READY 50%\r\n", "up", "ready"),
        (b"down\n", "down", "down"),
        (b"fail#disk full\n", "down", "disk full"),
        (b"75%,stopped\t# up again at #2\n", "down", "up again at #2"),
        (b"drain # reboot\n", "drain", "reboot"),
        (b"maint", "drain", "maint"),
        (b"up drain\n", "drain", "drain"),
        (b"down ready\n", "down", "down"),
        (b"down maint\n", "drain", "maint"),
        (b"down up\n", "up", "up"),
        (b"0% maxconn:30\n", "unchanged", ""),
        (b"100%\n", "unchanged", ""),
        (b"50% downtime # down\n", "unchanged", "down"),
        (b"\ndown\n", "unchanged", ""),
        (b"down # \x1b[2J\xff\x00\n", "down", "?[2J\ufffd?"),
        (b"down # " + b"x" * 999, "down", "x" * 197 + "..."),
    ],
)
async def test_reply_is_parsed(reply, state, reason):
    async with agent(reply) as port:
        result, line = await ask(port)
    assert (result.reason, result.text, result.warning) == (REASONS[state], reason, None)
    assert line.isprintable()


@asynccontextmanager
async def agent(reply, *, closes=True, clients=None):
    writers = []

    async def serve(_reader, writer):
        writers.append(writer)
        if clients is not None:
            clients.append(writer.get_extra_info("peername")[0])
        writer.write(reply)
        if closes:
            writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        try:
            yield server.sockets[0].getsockname()[1]
        finally:
            await stop_listening(server)
            for writer in writers:
                writer.close()


@pytest.mark.parametrize(("reply", "closes"), [(b"down # full\n", False), (b"down # full", True)])
async def test_reply_ends_with_the_line_or_the_connection(reply, closes):
    clients = []
    async with agent(reply, closes=closes, clients=clients) as port:
        result, line = await ask(port, source="127.0.0.9")
    assert (result.reason, result.text, line) == (Reason.AGENT_DOWN, "full", "down # full")
    assert clients == ["127.0.0.9"]


@pytest.mark.parametrize(
    ("reply", "closes", "seconds", "reason"),
    [
        (b"", True, 60, "connection closed without a reply"),
        (b"down", False, 0.1, "no complete reply within 0.1 s"),
        (b"down " * 2000, False, 60, "reply is longer than 4096 bytes"),
    ],
)
@in_idle_time
async def test_unusable_reply_says_nothing_about_the_node(reply, closes, seconds, reason):
    async with agent(reply, closes=closes) as port:
        result, _ = await ask(port, seconds)
    assert result.reason is Reason.INCONCLUSIVE
    assert result.warning == (Caution.AGENT_UNREACHABLE, f"port {port}: {reason}")


async def test_closed_port_is_unreachable():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        result, _ = await ask(reserved.getsockname()[1])
    assert (result.reason, result.text) == (Reason.INCONCLUSIVE, "Connection refused")
    assert result.warning.caution is Caution.AGENT_UNREACHABLE


@pytest.mark.parametrize(
    ("words", "reason", "tested", "warning"),
    [
        (
            "up ready",
            Reason.OK,
            (),
            (Caution.FILTER_UNTESTED, "the agent cannot test filter x"),
        ),
        ("down", Reason.AGENT_DOWN, ("agent",), None),
    ],
)
def test_untested_filter_ends_a_failure_but_proves_nothing(words, reason, tested, warning):
    result = parse_reply(f"{words} # not tested: filter x")
    assert (result.reason, result.tested, result.warning) == (reason, tested, warning)
    assert not result.cannot_tell


@pytest.mark.parametrize(
    "reply",
    [
        "220 mail.example.com ESMTP ready",
        "421 mail.example.com shutting down",
        "+OK POP3 ready",
        "* OK IMAP ready",
        "SSH-2.0-OpenSSH_9.2",
        "downtime # down",
    ],
)
async def test_reply_of_another_service_is_a_warning(reply):
    async with agent(reply.encode() + b"\r\n") as port:
        result, _ = await ask(port)
    assert (result.reason, result.tested) == (Reason.INCONCLUSIVE, ())
    text = f"port {port}: the reply is not an agent's: {reply}"
    assert result.warning == (Caution.AGENT_UNREACHABLE, text)
