"""Asks a node for its own report, in HAProxy's agent-check protocol.

The client connects and sends nothing. The agent replies with one line of words, which are separated
by spaces, tabs or commas, and optionally a reason after ``#``.
"""

import asyncio
import os
import re
import socket
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from rrdns.model.texts import printable

_MAX_REPLY_BYTES: Final = 4096
_MAX_REASON_CHARACTERS: Final = 200
_LINE_END: Final = re.compile(rb"[\r\n]")
_DOWN_WORDS: Final = ("down", "fail", "stopped")
_DRAIN_WORDS: Final = ("drain", "maint")


class AgentState(StrEnum):
    """The state that an agent reports for its node."""

    UP = "up"
    DOWN = "down"
    DRAIN = "drain"
    # A reply without a state, such as a weight: the previous state still holds.
    UNCHANGED = "unchanged"
    # The agent gave no usable reply, so the node's state is not known.
    UNREACHABLE = "unreachable"


@dataclass(frozen=True, slots=True)
class AgentReport:
    """An agent's state, its reason (or the error), and its whole reply; all text is printable."""

    state: AgentState
    reason: str
    line: str = ""


async def query_agent(
    address: str, port: int, *, timeout_seconds: float = 5.0, source_address: str | None = None
) -> AgentReport:
    """Return the report of the agent at an IP address. Raises nothing but CancelledError."""
    loop = asyncio.get_running_loop()
    reply = b""
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as sock:
            sock.setblocking(False)
            if source_address is not None:
                sock.bind((source_address, 0))
            async with asyncio.timeout(timeout_seconds):
                await loop.sock_connect(sock, (address, port))
                while not _LINE_END.search(reply):
                    if len(reply) >= _MAX_REPLY_BYTES:
                        return _unreachable(f"reply is longer than {_MAX_REPLY_BYTES} bytes")
                    if not (data := await loop.sock_recv(sock, _MAX_REPLY_BYTES - len(reply))):
                        break
                    reply += data
    except TimeoutError:
        return _unreachable(f"no complete reply within {timeout_seconds:g} s")
    except OSError as error:
        # asyncio replaces the text of a failed connect with one that does not name the cause.
        return _unreachable(os.strerror(error.errno) if error.errno else str(error))
    return parse_reply(reply) if reply else _unreachable("connection closed without a reply")


def parse_reply(reply: bytes) -> AgentReport:
    """Return the report in the first line of an agent's reply.

    As in HAProxy, a node has two independent states: up or down, and ready or drain. For each
    state, the last word in the line counts. Both `down` and `drain` take the node out of rotation.
    If both apply, the result is `drain`, because an operator has asked for it.
    """
    line = _LINE_END.split(reply, 1)[0].decode("utf-8", "replace").replace("\t", " ").strip()
    head, _, comment = line.partition("#")
    words = head.lower().replace(",", " ").split()
    operational = _last_of(words, ("up", *_DOWN_WORDS))
    administrative = _last_of(words, ("ready", *_DRAIN_WORDS))
    if administrative in _DRAIN_WORDS:
        state, word = AgentState.DRAIN, administrative
    elif operational in _DOWN_WORDS:
        state, word = AgentState.DOWN, operational
    else:
        word = operational or administrative
        state = AgentState.UP if word else AgentState.UNCHANGED
    return AgentReport(
        state,
        printable(comment.strip() or word, _MAX_REASON_CHARACTERS),
        printable(line, 2 * _MAX_REASON_CHARACTERS),
    )


def _last_of(words: list[str], choices: tuple[str, ...]) -> str:
    return next((word for word in reversed(words) if word in choices), "")


def _unreachable(reason: str) -> AgentReport:
    return AgentReport(AgentState.UNREACHABLE, reason)
