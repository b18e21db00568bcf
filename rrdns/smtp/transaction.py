"""The dialogue of the transaction check, without I/O: the steps of a sender, with one message.

It reports what the node replied. `rrdns.health.transaction` decides what that means.
"""

import re
from dataclasses import replace
from typing import Final

from rrdns.model.targets import Check, Envelope, ProbeResult, Reason
from rrdns.smtp.dialogue import Dialogue, Event, Send
from rrdns.smtp.refusals import is_greylisting
from rrdns.smtp.steps import TO_MAIL, TO_MESSAGE, TO_RCPT, TO_RSET, Step

# The one recipient that every server must accept without a domain (RFC 5321, section 4.1.1.3).
POSTMASTER: Final = "postmaster"
# Postfix demands TLS with 530 (RFC 3207, section 4). Exim's ACLs send 550 with a text.
_TLS_REQUIRED_CODE: Final = 530
_TLS_REQUIRED_TEXT: Final = re.compile(r"TLS\b|encrypt", re.IGNORECASE)
_BAD_ADDRESS: Final = "5.1."
_TRANSACTION_STEPS: Final = frozenset({Step.MAIL, Step.RCPT, Step.DATA, Step.MESSAGE})
_FRESH_PHASES: Final = {"mail": "fresh mail", "rcpt": "fresh rcpt"}


class TransactionDialogue(Dialogue):
    """An SMTP dialogue that ends after MAIL FROM, RCPT TO or the message, whichever is given.

    Any 2xx or 5xx reply to the message is the result `ok`, with that code.
    """

    def __init__(
        self, helo: str, sender: str = "", recipient: str = "", message: bytes = b""
    ) -> None:
        super().__init__(Check.RCPT, helo, recipient)
        self._table = TO_MESSAGE if message else TO_RCPT if recipient else TO_MAIL
        self._sender = sender
        self._message = message
        self._has_tried_tls = False

    def _next(self) -> list[Event]:
        if self._step is Step.MESSAGE:
            summary = f"(a message of {len(self._message)} bytes)"
            return [Send(self._message + b".\r\n", summary)]
        return super()._next()

    def _after(self, code: int, text: str) -> Step | Reason | None:
        if self._step in (Step.MAIL, Step.RCPT) and self._needs_tls(code, text):
            self._has_tried_tls = True
            return Step.STARTTLS if self._step is Step.MAIL else Step.RSET_FOR_TLS
        after = super()._after(code, text)
        if after is Reason.BUSY and self._step in _TRANSACTION_STEPS and is_greylisting(code, text):
            return Reason.GREYLISTED
        return after

    def _needs_tls(self, code: int, text: str) -> bool:
        if code < 400 or code == 421 or self._has_tried_tls or not self._offers_tls:
            return False
        if self._recipient == POSTMASTER and self._step is Step.RCPT:
            # The default check must not put a rejection into the node's log on every run.
            return False
        if code == _TLS_REQUIRED_CODE or _TLS_REQUIRED_TEXT.search(text) is not None:
            return True
        # Exim's `require encrypted` gives no reason, so try TLS before the refusal fails the check.
        has_recipient = self._recipient not in ("", POSTMASTER)
        return code >= 500 and has_recipient and not text.startswith(_BAD_ADDRESS)


class TwoTransactionsDialogue(TransactionDialogue):
    """A session that tries a `fresh` envelope, sends RSET, and then sends a message.

    It ends early if the first envelope is refused. `split_replies` reads its result.
    """

    def __init__(self, helo: str, fresh: Envelope, envelope: Envelope, message: bytes) -> None:
        super().__init__(helo, *fresh, message)
        self._table = TO_RSET
        self._envelope = envelope

    @property
    def phase(self) -> str:
        """The current phase; those of the first transaction have their own names."""
        phase = super().phase
        return _FRESH_PHASES.get(phase, phase) if self._table is TO_RSET else phase

    def _after(self, code: int, text: str) -> Step | Reason | None:
        after = super()._after(code, text)
        if self._step is Step.RSET_FOR_MAIL:
            self._table = TO_MESSAGE
            self._sender, self._recipient = self._envelope
        return after


def split_replies(result: ProbeResult) -> tuple[ProbeResult, ProbeResult | None]:
    """Return the result of each transaction of a `TwoTransactionsDialogue` that was reached.

    The second has the longer time of each phase, because a node may be slow only once in a session.
    """
    seconds = dict(result.seconds)
    has_passed = seconds.pop("rset", None) is not None
    fresh = {phase: seconds.pop(name) for phase, name in _FRESH_PHASES.items() if name in seconds}
    seconds |= {phase: max(spent, seconds.get(phase, 0.0)) for phase, spent in fresh.items()}
    result = replace(result, seconds=seconds)
    if not has_passed:
        return replace(result, phase=result.phase and result.phase.removeprefix("fresh ")), None
    if result.phase == "rset":
        result = replace(result, reason=Reason.PROTOCOL, phase="mail")
    return ProbeResult(Reason.OK, seconds=fresh), result
