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
    """Collects Apprise's warnings, its only account of a failure."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.texts: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        """Keep the record's text, on one line."""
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
        # Apprise's own message quotes the URL.
        return "Apprise does not accept this URL"
    # Most services refuse a longer text. A service without titles gets the subject in its body.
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
