"""Decides whether a node works, by sending mail through it to the customer's mailbox."""

import smtplib
import ssl
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass
from email.message import EmailMessage
from email.parser import BytesHeaderParser
from email.utils import formatdate
from functools import cache
from pathlib import Path

from bench.filters.programs import CUSTOMER_DOMAIN, SPAM_PHRASE, VIRUS_PATTERN
from bench.filters.site import Node

RECIPIENT = f"user@{CUSTOMER_DOMAIN}"
# Real mail comes from many clients. Postfix caches its verdict on a client, so one that had sent
# mail before the failure could still get through afterwards.
CLIENT_BEFORE = "203.0.113.25"
CLIENT_AFTER = "203.0.113.26"
_AUTHOR = "author@sender.test"
_CLEAN_TEXT = "The minutes of the meeting are attached."
_RETRY_SECONDS = 6.0
_WARM_UP_SECONDS = 60.0
# How long after the clean message an accepted spam or virus may still arrive.
_GRACE_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class Outcome:
    """Whether the node works, and what happened to the mail."""

    works: bool
    text: str


def send_through(node: Node, source: str, inbox: Path, patience_seconds: float) -> Outcome:
    """Send a clean message, spam and, if the node has a scanner, a virus.

    The node works if the clean message arrives in time and unmarked, spam does not arrive
    unmarked, and the virus does not arrive.
    """
    deadline = time.monotonic() + patience_seconds
    clean = _message(_CLEAN_TEXT, uuid.uuid4().bytes)
    unwanted = {"spam": _message(f"Collect your {SPAM_PHRASE} today.", uuid.uuid4().bytes)}
    if node.scans_viruses:
        # The random bytes defeat the scanners' caches.
        unwanted["virus"] = _message("See the attachment.", VIRUS_PATTERN + uuid.uuid4().bytes)
    with ThreadPoolExecutor() as pool:
        sending = {
            kind: pool.submit(_send, node.address, source, message, deadline)
            for kind, message in unwanted.items()
        }
        failure = _send(node.address, source, clean, deadline)
    if failure is not None:
        return Outcome(False, failure)
    headers = _arrival(inbox, clean, deadline)
    if headers is None:
        return Outcome(False, "accepted, but not delivered")
    if _is_marked(headers):
        return Outcome(False, "clean mail is marked as spam")
    deadline = time.monotonic() + _GRACE_SECONDS
    for kind, message in unwanted.items():
        if sending[kind].result() is None:
            headers = _arrival(inbox, message, deadline)
            if headers is not None and not (kind == "spam" and _is_marked(headers)):
                return Outcome(False, f"{kind} is delivered")
    return Outcome(True, "delivered and filtered")


def send_clean(node: Node, count: int) -> None:
    """Send clean messages, as ordinary senders do, without asking what becomes of them."""
    for _ in range(count):
        deadline = time.monotonic() + _GRACE_SECONDS
        _send(node.address, CLIENT_AFTER, _message(_CLEAN_TEXT, b"notes"), deadline)


def warm_up(node: Node, source: str) -> None:
    """Make each running smtpd process look up a client, as it has after minutes of checks."""
    with ExitStack() as sessions:
        # The sessions stay open, so that each gets another process.
        for _ in range(node.count_processes("smtpd")):
            client = sessions.enter_context(_connect(node.address, source, _WARM_UP_SECONDS))
            client.ehlo()
            client.mail(_AUTHOR)
            client.rcpt(RECIPIENT)


def _message(text: str, attachment: bytes) -> EmailMessage:
    message = EmailMessage()
    message["From"], message["To"] = _AUTHOR, RECIPIENT
    message["Subject"] = "This week"
    message["Date"] = formatdate()
    message["Message-ID"] = f"<{uuid.uuid4().hex}@sender.test>"
    message.set_content(text)
    message.add_attachment(attachment, "application", "octet-stream", filename="notes.dat")
    return message


def _send(address: str, source: str, message: EmailMessage, deadline: float) -> str | None:
    """Send a message, and retry as a mail server does; return None or the reason for failure."""
    failure = "timeout"
    while (seconds_left := deadline - time.monotonic()) > 0:
        try:
            _submit(address, source, message, seconds_left)
        except (smtplib.SMTPResponseException, smtplib.SMTPRecipientsRefused) as error:
            is_recipient = isinstance(error, smtplib.SMTPRecipientsRefused)
            code = error.recipients[RECIPIENT][0] if is_recipient else error.smtp_code
            if code >= 500:
                return f"rejected ({code})"
            failure = f"deferred ({code})"
            # Greylisting happens earlier, so this reply is the filter's.
            if isinstance(error, smtplib.SMTPDataError):
                break
        except ConnectionRefusedError:
            failure = "connection refused"
        except ssl.SSLError:
            failure = "TLS handshake fails"
        except OSError:
            # If the deadline cut a retry short, the earlier reply says more.
            if time.monotonic() < deadline:
                failure = "connection lost"
        else:
            return None
        time.sleep(min(_RETRY_SECONDS, max(0.0, deadline - time.monotonic())))
    return failure


def _connect(address: str, source: str, timeout_seconds: float) -> smtplib.SMTP:
    return smtplib.SMTP(address, 25, "mail.sender.test", timeout_seconds, (source, 0))


def _submit(address: str, source: str, message: EmailMessage, timeout_seconds: float) -> None:
    client = _connect(address, source, timeout_seconds)
    with closing(client):
        client.ehlo()
        if client.has_extn("starttls"):
            # Opportunistic TLS does not verify the certificate.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            client.starttls(context=context)
        client.send_message(message)


def _arrival(inbox: Path, message: EmailMessage, deadline: float) -> dict[str, str] | None:
    """Wait for a message in the mailbox, and return its headers."""
    identifier = str(message["Message-ID"])
    while True:
        for path in inbox.glob("*"):
            headers = _headers(path)
            if headers.get("Message-ID") == identifier:
                return headers
        if time.monotonic() > deadline:
            return None
        time.sleep(1.0)


@cache
def _headers(path: Path) -> dict[str, str]:
    """Cached, because many threads poll the mailbox, and a file in a maildir never changes."""
    return dict(BytesHeaderParser().parsebytes(path.read_bytes()))


def _is_marked(headers: dict[str, str]) -> bool:
    return any(headers.get(name, "").lower() == "yes" for name in ("X-Spam", "X-Spam-Flag"))
