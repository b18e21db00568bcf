"""The ways on which a message about alerts leaves: mail, a program, a page."""

import asyncio
import json
import os
import shlex
import shutil
import signal
import socket
import stat
from asyncio.subprocess import DEVNULL, PIPE
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Protocol

from rrdns.model.alerts import AlertSettings
from rrdns.prober.hostname import full_host_name
from rrdns.process.aside import aside
from rrdns.process.authorities import unread_authorities
from rrdns.process.programs import how_ended, why_not_started
from rrdns.web.alerts import chat, mail, one_line

Document = Mapping[str, Any]

_SECONDS = 30.0
_SMTP = ("localhost", 25)
_SMTP_SECONDS = 10.0
_NOT_TAKEN = "no mail server took it at port 25 of this machine"
_KEPT_OCTETS = 1 << 12
_LAST_WORDS_SECONDS = 0.1
_SHOWN_CHARACTERS = 200
# Where a service's PATH does not lead.
_PLACES = "/usr/sbin:/usr/lib:/usr/local/sbin"


class HookError(Exception):
    """A message did not leave; the text says why."""


class PartlyError(HookError):
    """Some have the message, so it is not sent again; the text says who was refused."""


class _NoServerError(HookError):
    """Nobody takes mail at port 25."""


class Hook(Protocol):
    """One way of telling somebody."""

    async def send(self, message: Document) -> None:
        """Pass a message on; raises HookError."""


def hooks(settings: AlertSettings) -> Iterator[tuple[str, Hook]]:
    """Yield the configured hooks with their keys in the configuration."""
    if settings.mail:
        yield "mail", Mail(settings.mail)
    if settings.command:
        yield "command", Command(settings.command)
    if settings.url is not None:
        yield "url", Page(settings.url, settings.headers_file)


class Command:
    """Runs a program, which reads the message as JSON from its standard input."""

    def __init__(self, words: Sequence[str]) -> None:
        self._words = words

    async def send(self, message: Document) -> None:
        """Run the program; it fails if it does not end with 0."""
        await _run(_split(self._words), json.dumps(message).encode() + b"\n")


def _split(words: Sequence[str]) -> Sequence[str]:
    """Return a command line that was written as one text in its words; a path may have blanks."""
    if len(words) == 1 and " " in words[0] and not Path(words[0]).exists():
        with suppress(ValueError):
            return shlex.split(words[0])
    return words


class Mail:
    """Hands mail to this machine's mail server, by its program sendmail where that works."""

    def __init__(self, recipients: Sequence[str]) -> None:
        self._recipients = recipients

    async def send(self, message: Document) -> None:
        """Hand a mail over."""
        program = shutil.which("sendmail", path=f"{os.environ.get('PATH', os.defpath)}:{_PLACES}")
        nobody = ""
        if program is None or (_gains_privileges(program) and not _may_gain_privileges()):
            try:
                await aside(_hand_over, message, self._recipients)
                return
            except _NoServerError as error:
                # Some programs work all the same, such as msmtp.
                if program is None:
                    raise
                nobody = f"{error}; "
        try:
            await _run([program, "-i", *self._recipients], _mail(message, self._recipients))
        except HookError as error:
            raise HookError(f"{nobody}{error}") from None


def _mail(message: Document, recipients: Sequence[str], sender: str | None = None) -> bytes:
    """Return a mail; the program sendmail knows the sender better."""
    from email.message import EmailMessage
    from email.policy import SMTP
    from email.utils import formatdate

    subject, text = mail(message)
    made = EmailMessage(SMTP.clone(linesep="\n" if sender is None else "\r\n", max_line_length=0))
    if sender is not None:
        made["From"] = f"rrdns <{sender}>"
    made["To"] = ", ".join(recipients)
    made["Subject"] = subject
    made["Date"] = formatdate()
    # Nobody's absence is to answer this (RFC 3834).
    made["Auto-Submitted"] = "auto-generated"
    made.set_content(text, cte="7bit" if text.isascii() else "8bit")
    return bytes(made)


def _hand_over(message: Document, recipients: Sequence[str]) -> None:
    """Hand a mail over by SMTP, because a program that needs privileges gets none."""
    from smtplib import SMTP, SMTPException, SMTPRecipientsRefused, SMTPResponseException

    # Some servers refuse a sender without a domain.
    sender = f"rrdns@{full_host_name() or socket.gethostname()}"
    octets = _mail(message, recipients, sender)
    try:
        server = SMTP(*_SMTP, socket.gethostname(), _SMTP_SECONDS)
        try:
            refused = server.sendmail(sender, recipients, octets)
        finally:
            # Whatever it says now, it has the mail or has refused it.
            with suppress(SMTPException, OSError):
                server.quit()
    except SMTPRecipientsRefused as error:
        raise HookError(f"{_NOT_TAKEN}: {_refusals(error.recipients)}") from None
    except SMTPResponseException as error:
        raise HookError(f"{_NOT_TAKEN}: {_reply(error.smtp_code, error.smtp_error)}") from None
    except SMTPException as error:
        raise HookError(f"{_NOT_TAKEN}: {error}") from None
    except OSError as error:
        why = f"no mail server answers at port 25 of this machine: {error.strerror or error}"
        kind = _NoServerError if isinstance(error, ConnectionRefusedError) else HookError
        raise kind(why) from None
    if refused:
        raise PartlyError(f"only some recipients were taken: {_refusals(refused)}")


def _refusals(recipients: Mapping[str, tuple[int, bytes]]) -> str:
    """Return the replies to recipients, those with the same reply together."""
    named: dict[str, list[str]] = {}
    for recipient, reply in recipients.items():
        named.setdefault(_reply(*reply), []).append(recipient)
    return "; ".join(f"{', '.join(names)}: {reply}" for reply, names in named.items())


def _reply(code: int, text: bytes | str) -> str:
    said = text if isinstance(text, str) else text.decode("utf-8", "replace")
    return " ".join(one_line(f"{code} {said}").split())[:_SHOWN_CHARACTERS]


def _may_gain_privileges() -> bool:
    """Return whether programs that we start can be more than we are; systemd forbids that."""
    with suppress(OSError):
        return "\nNoNewPrivs:\t1" not in Path("/proc/self/status").read_text()
    return True


def _gains_privileges(program: str) -> bool:
    """Return whether sendmail is more than its caller, or starts what is: Postfix's postdrop."""
    found = Path(program).resolve()
    for each in (found, found.with_name("postdrop")):
        with suppress(OSError):
            if each.stat().st_mode & (stat.S_ISUID | stat.S_ISGID):
                return True
    return False


class Page:
    """Posts the message as JSON to an address over HTTP."""

    def __init__(self, url: str, headers_file: str | None) -> None:
        self._url = url
        self._headers_file = headers_file

    async def send(self, message: Document) -> None:
        """Post the message; a redirect is not followed."""
        with unread_authorities():
            import aiohttp

        from rrdns.sources.fetcher import FetchError
        from rrdns.sources.url import about_tls, reason_of, trust
        from rrdns.sources.webheaders import read_headers

        timeout = aiohttp.ClientTimeout(total=_SECONDS)
        try:
            headers = read_headers(self._headers_file)
            async with (
                aiohttp.ClientSession(timeout=timeout, headers=headers) as session,
                session.post(
                    self._url,
                    json={**message, **chat(message)},
                    allow_redirects=False,
                    ssl=await trust(self._url),
                ) as response,
            ):
                if 300 <= response.status < 400:
                    why = f"it answered {response.status} {response.reason}"
                    raise HookError(f"{why}: write the address that it leads to")
                if not response.ok:
                    said = _said(await response.content.read(_KEPT_OCTETS))
                    raise HookError(f"it answered {response.status} {response.reason}{said}")
        except FetchError as error:
            raise HookError(str(error)) from None
        except TimeoutError:
            raise HookError(f"no answer within {_SECONDS:g} s") from None
        except aiohttp.ClientSSLError as error:
            raise HookError(f"TLS failed: {about_tls(error)}") from None
        except aiohttp.ServerDisconnectedError:
            raise HookError("it closed the connection without an answer") from None
        except (aiohttp.ClientError, OSError) as error:
            raise HookError(f"cannot be reached: {reason_of(error)}") from None


def _said(page: bytes) -> str:
    """Return the reason that a page gives, such as Slack's `no_text`; nothing of an HTML page."""
    text = " ".join(one_line(page.decode("utf-8", "replace")).split())
    return f": {text[:_SHOWN_CHARACTERS]}" if text and not text.startswith("<") else ""


class _Program(asyncio.SubprocessProtocol):
    """A program that runs: what it said last, and when it ended.

    What it leaves behind may hold its pipes open, so that their end says nothing.
    """

    def __init__(self) -> None:
        self.ended = asyncio.Event()
        self._told = b""

    def pipe_data_received(self, fd: int, data: bytes) -> None:  # noqa: ARG002 - stderr alone
        """Keep the end of what it says."""
        self._told = (self._told + data)[-_KEPT_OCTETS:]

    def process_exited(self) -> None:
        """Note the end."""
        self.ended.set()

    @property
    def said(self) -> str:
        """The last line that it said, after a colon; nothing if it was silent."""
        last = one_line(self._told.decode("utf-8", "replace").strip().rpartition("\n")[2])
        return f": {last[:_SHOWN_CHARACTERS]}" if last else ""


async def _run(words: Sequence[str], given: bytes) -> None:
    """Run a program to its end; raises HookError if that is a bad one."""
    loop = asyncio.get_running_loop()
    try:
        # A session of its own, so that its children can be ended with it.
        transport, program = await loop.subprocess_exec(
            _Program, *words, stdin=PIPE, stdout=DEVNULL, stderr=PIPE, start_new_session=True
        )
    except (OSError, ValueError) as error:
        why = await aside(why_not_started, words, error)
        raise HookError(f"cannot run {words[0]}: {why}") from None
    try:
        pipe = transport.get_pipe_transport(0)
        assert isinstance(pipe, asyncio.WriteTransport)  # noqa: S101
        pipe.write(given)
        pipe.write_eof()
        async with asyncio.timeout(_SECONDS):
            await program.ended.wait()
        # What it said last may come after its end.
        await asyncio.sleep(_LAST_WORDS_SECONDS if transport.get_returncode() else 0)
    except TimeoutError:
        raise HookError(f"{words[0]} was not done within {_SECONDS:g} s{program.said}") from None
    finally:
        # Once it has ended, what it started may go on, such as the delivery of a mail.
        if transport.get_returncode() is None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(transport.get_pid(), signal.SIGKILL)
            await program.ended.wait()
        transport.close()
    if code := transport.get_returncode():
        raise HookError(f"{words[0]} {how_ended(code)}{program.said}")
