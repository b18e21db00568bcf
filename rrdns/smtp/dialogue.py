"""The SMTP dialogue of a probe, without I/O: bytes in, events out.

This package has no socket, no clock and no logging. The caller passes received bytes to
`Dialogue.receive` (or `receive_eof`) and acts on the returned events in order. The caller also
enforces the deadline of each `Dialogue.phase`, and performs the TLS handshake.

No input raises an exception: bytes that are not SMTP end the dialogue with the reason `protocol`.
`rrdns.smtp.steps` has the table of replies and next steps.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, NamedTuple

from rrdns.model.targets import EMPTY_LINE, Check, ProbeResult, Reason
from rrdns.smtp.refusals import is_rate_limit
from rrdns.smtp.steps import COMMANDS, LEAVING, PHASES, TABLES, Step

MAX_REPLY_BYTES: Final = 64 * 1024
MAX_LINE_BYTES: Final = 2048
_MAX_TEXT_CHARACTERS: Final = 200

_REPLY_LINE: Final = re.compile(rb"([0-9]{3})(?:([ -])(.*))?", re.DOTALL)
_PRINTABLE: Final = bytes(octet if 0x20 <= octet <= 0x7E else ord("?") for octet in range(256))
_TABS_TO_SPACES: Final = bytes.maketrans(b"\t", b" ")


class ReceivedLine(NamedTuple):
    """A line from the peer without its line end, for a transcript."""

    line: bytes

    @property
    def text(self) -> str:
        """The line as text, with unprintable bytes replaced."""
        return printable(self.line)


@dataclass(frozen=True, slots=True)
class Send:
    """A command to write, with its CRLF; the next event follows the peer's reply.

    A transcript shows `summary` instead of the data, if there is one.
    """

    data: bytes
    summary: str = ""


@dataclass(frozen=True, slots=True)
class Handshake:
    """Start TLS now, and then call `tls_established` or `tls_failed`."""


@dataclass(frozen=True, slots=True)
class TlsEstablished:
    """The TLS handshake has succeeded; the owner of the socket adds it to a transcript."""


@dataclass(frozen=True, slots=True)
class DialogueResult:
    """The final result of the dialogue, without timings.

    `detail` describes the error. It is empty if the peer's reply already explains the error.
    """

    result: ProbeResult
    detail: str = ""


@dataclass(frozen=True, slots=True)
class Finished:
    """The dialogue is over: close the connection."""


Event = ReceivedLine | Send | Handshake | TlsEstablished | DialogueResult | Finished


class Dialogue:
    """One dialogue with one peer (RFC 5321, sections 3.1, 4.2 and 4.5.3.1.5; RFC 3207).

    The peer speaks first. Raises KeyError for a check that has no dialogue.
    """

    def __init__(self, check: Check, helo: str, recipient: str = "") -> None:
        self._table = TABLES[check]
        self._helo = helo
        self._sender = ""
        self._recipient = recipient
        self._step = Step.GREETING
        self._greeted = False
        self._offers_tls = False
        self._buffer = bytearray()
        self._start_reply()

    def _start_reply(self) -> None:
        self._code: bytes | None = None
        self._text = ""
        self._reply_bytes = 0

    @property
    def phase(self) -> str:
        """The current phase, by its name in results and metrics."""
        return PHASES[self._step]

    @property
    def finished(self) -> bool:
        """Whether the dialogue is over."""
        return self._step is Step.END

    def receive(self, data: bytes) -> list[Event]:
        """Process bytes from the peer; return the events in order, with at most one `Send`."""
        before = self._step
        if before is Step.END:
            return []
        events: list[Event] = []
        buffer = self._buffer
        buffer += data
        while (end := buffer.find(b"\n", 0, MAX_LINE_BYTES + 1)) >= 0:
            line = bytes(buffer[:end]).removesuffix(b"\r")
            del buffer[: end + 1]
            self._reply_bytes += end + 1
            events.append(ReceivedLine(line))
            events += self._line(line)
        if len(buffer) > MAX_LINE_BYTES:
            events += self._oversized(bytes(buffer), "a line is too long")
        if self._step is not before:
            events += self._next()
        return events

    def receive_eof(self) -> list[Event]:
        """Process the end of the peer's data; return the events."""
        if self.finished:
            return []
        if self._step in LEAVING:
            return self._end()
        text = self._text or printable(bytes(self._buffer)) or None
        code = int(self._code) if self._code else None
        result = ProbeResult(Reason.PROTOCOL, self.phase, code, text)
        return [
            DialogueResult(result, "the node closed the connection during the SMTP session"),
            *self._end(),
        ]

    def tls_established(self) -> list[Event]:
        """Continue after the handshake with a new EHLO (RFC 3207, section 4.2)."""
        self._step = Step.EHLO_AGAIN
        return self._next()

    def tls_failed(self, detail: str) -> list[Event]:
        """End the dialogue because TLS failed; QUIT cannot be sent any more."""
        if self._step in LEAVING:
            return self._end()
        return [
            DialogueResult(ProbeResult(Reason.TLS, self.phase, None, detail), detail),
            *self._end(),
        ]

    def _next(self) -> list[Event]:
        if self._step is Step.HANDSHAKE:
            return [Handshake()]
        if self._step not in COMMANDS:
            return []
        command = COMMANDS[self._step].format(
            helo=self._helo, sender=self._sender, recipient=self._recipient
        )
        return [Send(command.encode("ascii", "replace") + b"\r\n")]

    def _line(self, line: bytes) -> Iterable[Event]:
        match = _REPLY_LINE.fullmatch(line)
        if match is None:
            return self._malformed(line, "this is not an SMTP reply")
        if self._reply_bytes > MAX_REPLY_BYTES:
            return self._oversized(line, "a reply is too long")
        code, dash, text = match.groups()
        # postscreen starts with "220-" before it decides, and may end that reply with 521 or 421.
        is_late_refusal = not self._greeted and self._code == b"220" and code[:1] in b"45"
        if self._code is None or is_late_refusal:
            self._code, self._text = code, printable(text or b"")
        elif code != self._code:
            return self._malformed(line, "the lines of one SMTP reply have different codes")
        elif text and code == b"250" and text.upper().split()[:1] == [b"STARTTLS"]:
            self._offers_tls = self._offers_tls or self._step is Step.EHLO
        return () if dash == b"-" else self._reply(int(code))

    def _reply(self, code: int) -> list[Event]:
        text = self._text
        self._greeted = True
        self._start_reply()
        if self._step is Step.QUIT:
            return self._end()
        if self._step is Step.RSET:
            return self._leave(Step.QUIT)
        after = self._after(code, text)
        if isinstance(after, Step):
            return self._go_on(after, code, text)
        reason = after or Reason.PROTOCOL
        detail = "" if after else f"{code} is not valid here"
        phase = None if reason is Reason.OK else self.phase
        judged = DialogueResult(ProbeResult(reason, phase, code, text), detail)
        # Ending at RCPT or DATA leaves a transaction open, so send RSET first, unless the peer is
        # closing the connection (421).
        is_open = self._step in (Step.RCPT, Step.DATA) and code != 421
        self._leave(Step.RSET if is_open else Step.QUIT)
        return [judged]

    def _after(self, code: int, text: str) -> Step | Reason | None:
        """Return the step or the result that follows a reply, None if it is invalid here."""
        if is_rate_limit(code, text):
            return Reason.RATE_LIMITED
        return self._table.get((self._step, code), self._table.get((self._step, code // 100)))

    def _go_on(self, after: Step, code: int, text: str) -> list[Event]:
        early = bytes(self._buffer)
        # A peer may send 421 at any time; any other reply has to wait for our command. Plain text
        # that arrives before the handshake must not count as protected by TLS (CVE-2011-0411).
        if early and (after is Step.HANDSHAKE or not b"421".startswith(early[:3])):
            return self._malformed(early, "the node sent data when no reply was expected")
        self._step = after
        if after is Step.STARTTLS and not self._offers_tls:
            judged = DialogueResult(
                ProbeResult(Reason.TLS, self.phase, code, text), "it is not offered"
            )
            self._leave(Step.QUIT)
            return [judged]
        return []

    def _oversized(self, line: bytes, detail: str) -> list[Event]:
        # The start of such a line looks valid, so quoting it does not show the cause.
        if printable(line):
            line = f"{detail}: ".encode() + line
        return self._malformed(line, detail)

    def _malformed(self, line: bytes, detail: str) -> list[Event]:
        if self._step is Step.QUIT:
            return self._end()
        if self._step is Step.RSET:
            return self._leave(Step.QUIT)
        judged = DialogueResult(
            ProbeResult(Reason.PROTOCOL, self.phase, None, printable(line) or EMPTY_LINE), detail
        )
        # A peer that accepted STARTTLS may wait for a handshake and would read QUIT as one.
        if not self._greeted or self._step is Step.STARTTLS:
            return [judged, *self._end()]
        self._leave(Step.QUIT)
        return [judged]

    def _leave(self, step: Step) -> list[Event]:
        # Lines that arrived before our RSET or QUIT are not its reply.
        self._buffer.clear()
        self._start_reply()
        self._step = step
        return []

    def _end(self) -> list[Event]:
        self._buffer.clear()
        self._step = Step.END
        return [Finished()]


def printable(line: bytes) -> str:
    """Return the start of a peer's line, safe for logs: unprintable bytes become ``?``."""
    line = line[:_MAX_TEXT_CHARACTERS].partition(b"\n")[0].removesuffix(b"\r")
    return line.translate(_TABS_TO_SPACES).translate(_PRINTABLE).decode("ascii").strip()
