"""The dialogue of the transaction check, without I/O: the steps of a sender, with one message.

It reports what the node replied. `rrdns.health.transaction` decides what that means.
"""

import re
from typing import Final

from rrdns.model.targets import Check, Reason
from rrdns.smtp.dialogue import Dialogue, Event, Send
from rrdns.smtp.refusals import is_greylisting
from rrdns.smtp.steps import TO_MAIL, TO_MESSAGE, TO_RCPT, Step

# The one recipient that every server must accept without a domain (RFC 5321, section 4.1.1.3).
POSTMASTER: Final = "postmaster"
# Postfix demands TLS with 530 (RFC 3207, section 4). Exim's ACLs send 550 with a text.
_TLS_REQUIRED_CODE: Final = 530
_TLS_REQUIRED_TEXT: Final = re.compile(r"TLS\b|encrypt", re.IGNORECASE)
_BAD_ADDRESS: Final = "5.1."
_TRANSACTION_STEPS: Final = frozenset({Step.MAIL, Step.RCPT, Step.DATA, Step.MESSAGE})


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
