"""Asks a node for its own report, in HAProxy's agent-check protocol.

The client connects and sends nothing. The agent replies with one line of words, which are separated
by spaces, tabs or commas, and optionally a reason after ``#``.
"""

import asyncio
import os
import re
import socket
import time
from dataclasses import replace
from typing import Final

from rrdns.model.targets import Caution, CheckWarning, ProbeResult, Reason, Target
from rrdns.model.texts import printable
from rrdns.prober.probe import Transcript, TranscriptLine

_MAX_REPLY_BYTES: Final = 4096
_MAX_REASON_CHARACTERS: Final = 200
_LINE_END: Final = re.compile(rb"[\r\n]")
_DOWN_WORDS: Final = ("down", "fail", "stopped")
_DRAIN_WORDS: Final = ("drain", "maint")
_STATE_WORDS: Final = ("up", "ready", *_DOWN_WORDS, *_DRAIN_WORDS)
# HAProxy's words for a weight and a connection limit, which rrdns ignores.
_SETTING: Final = re.compile(r"\d+(\.\d+)?%|[a-z]+:\d+")
# The greetings of SMTP, FTP, POP3 and IMAP, which often contain the word "ready".
_GREETING: Final = re.compile(r"[2-5]\d\d[ -]|\+OK|-ERR|\* (OK|BYE|PREAUTH)")


async def check_agent(target: Target, transcript: Transcript | None = None) -> ProbeResult:
    """Ask the node's agent for its report. Raises nothing but CancelledError."""
    settings, address = target.settings, target.probed
    assert settings.agent is not None  # noqa: S101 - called only then
    port, timeout = settings.agent.port, settings.agent.timeout_seconds
    source = settings.source_ipv6 if ":" in address else settings.source_ipv4
    started, line, error_text = time.monotonic(), "", ""
    try:
        async with asyncio.timeout(timeout):
            line = await _read_line(address, port, source)
    except TimeoutError:
        error_text = f"no complete reply within {timeout:g} s"
    except OSError as error:
        # asyncio replaces the text of a failed connect with one that does not name the cause.
        error_text = os.strerror(error.errno) if error.errno else str(error)
    seconds = time.monotonic() - started
    if _is_from_another_service(line):
        error_text = f"the reply is not an agent's: {printable(line, _MAX_REASON_CHARACTERS)}"
    if error_text:
        warning = CheckWarning(Caution.AGENT_UNREACHABLE, f"port {port}: {error_text}")
        result = ProbeResult(Reason.INCONCLUSIVE, text=error_text, warning=warning)
        end = TranscriptLine(seconds, "*", error_text)
    else:
        result = parse_reply(line)
        end = TranscriptLine(seconds, "<", printable(line, 2 * _MAX_REASON_CHARACTERS))
    if transcript is not None:
        transcript += [TranscriptLine(0.0, "*", f"connecting to {address} port {port}"), end]
    return replace(result, seconds={"agent": seconds})


async def _read_line(address: str, port: int, source: str | None) -> str:
    """Return the first line of the agent's reply. Raises OSError."""
    loop, reply = asyncio.get_running_loop(), b""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as sock:
        sock.setblocking(False)
        if source is not None:
            sock.bind((source, 0))
        await loop.sock_connect(sock, (address, port))
        while not _LINE_END.search(reply):
            if len(reply) >= _MAX_REPLY_BYTES:
                raise OSError(f"reply is longer than {_MAX_REPLY_BYTES} bytes")
            if not (data := await loop.sock_recv(sock, _MAX_REPLY_BYTES - len(reply))):
                break
            reply += data
    if not reply:
        raise OSError("connection closed without a reply")
    return _LINE_END.split(reply, 1)[0].decode("utf-8", "replace").replace("\t", " ").strip()


def _is_from_another_service(line: str) -> bool:
    """Return whether a line is another protocol's greeting, or has only unknown words."""
    words = _words(line)
    is_known = any(word in _STATE_WORDS or _SETTING.fullmatch(word) for word in words)
    return _GREETING.match(line) is not None or (bool(words) and not is_known)


def _words(line: str) -> list[str]:
    return line.partition("#")[0].lower().replace(",", " ").split()


def parse_reply(line: str) -> ProbeResult:
    """Return the result that an agent's reply stands for; one without a state cannot tell.

    As in HAProxy, a node has two independent states: up or down, and ready or drain. For each
    state, the last word in the line counts. Both `down` and `drain` take the node out of rotation.
    If both apply, the result is `drain`, because an operator has asked for it.
    """
    words, comment = _words(line), line.partition("#")[2]
    operational = _last_of(words, ("up", *_DOWN_WORDS))
    administrative = _last_of(words, ("ready", *_DRAIN_WORDS))
    if administrative in _DRAIN_WORDS:
        reason, word = Reason.AGENT_DRAIN, administrative
    elif operational in _DOWN_WORDS:
        reason, word = Reason.AGENT_DOWN, operational
    else:
        word = operational or administrative
        reason = Reason.OK if word else Reason.INCONCLUSIVE
    text = printable(comment.strip() or word, _MAX_REASON_CHARACTERS)
    if reason is Reason.OK and text.startswith("not tested:"):
        # rrdns-agent sees mail move, but cannot ask the filter. That lasts until an operator acts,
        # so the report must still end an earlier failure or drain.
        what = text.removeprefix("not tested:").strip()
        untested = CheckWarning(Caution.FILTER_UNTESTED, f"the agent cannot test {what}")
        return ProbeResult(reason, text=text, warning=untested)
    # rrdns-agent sends no state, and this reason, if it cannot see the queue.
    is_blind = reason is Reason.INCONCLUSIVE and text.startswith("cannot tell")
    warning = CheckWarning(Caution.INCONCLUSIVE, text) if is_blind else None
    return ProbeResult(reason, text=text, warning=warning, tested=("agent",))


def _last_of(words: list[str], choices: tuple[str, ...]) -> str:
    return next((word for word in reversed(words) if word in choices), "")
