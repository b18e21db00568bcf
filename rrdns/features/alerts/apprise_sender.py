"""Sends one notification to one Apprise URL, as a child process of the server.

Apprise blocks, and imports a module for each of its services. In a process of its own it costs the
server no memory and can be killed. The request is JSON on standard input, because a command line
would show the URL to all users. The last line of standard error says why it failed.
"""

import json
import logging
import os
import ssl
import sys


class _Warnings(logging.Handler):
    """Collects Apprise's log warnings: Apprise reports the cause of a failure only there."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.texts: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        """Store the log record's message as a single line."""
        self.texts.append(" ".join(record.getMessage().split()))


def send(url: str, subject: str, text: str) -> str | None:
    """Send a notification; return the error, or None if it was delivered."""
    try:
        import apprise
    except ImportError:
        return "Apprise is not installed: run make install EXTRAS=apprise"
    warnings = _Warnings()
    logging.getLogger("apprise").addHandler(warnings)
    service = apprise.Apprise.instantiate(url)
    if service is None:
        # Do not pass on Apprise's own error message: it quotes the URL, which is a secret.
        return "Apprise does not accept this URL"
    # Truncate the text to the service's size limit, because most services refuse a longer one. For
    # a service without titles, leave room for the subject, which then goes into the body.
    room = service.body_maxlen - (0 if service.title_maxlen > 0 else len(subject) + 20)
    if apprise.Apprise(service).notify(
        text[: max(room, 1)], subject, body_format=apprise.NotifyFormat.TEXT
    ):
        return None
    return f"{service.service_name}: {warnings.texts[0] if warnings.texts else 'not delivered'}"


if __name__ == "__main__":
    # Trust this machine's certificate authorities, as webhooks do, and not those of certifi.
    if authorities := ssl.get_default_verify_paths().cafile:
        os.environ.setdefault("REQUESTS_CA_BUNDLE", authorities)
    sys.exit(send(**json.load(sys.stdin)))
