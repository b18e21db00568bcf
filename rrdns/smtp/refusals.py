"""Recognizes rate limiting and greylisting, which say nothing about a node's health.

SMTP has no reply code for them, so they are recognized by the texts of common servers.
"""

import re
from typing import Final

_RATE_LIMIT: Final = re.compile(
    # Postfix's anvil and Exim's smtp_accept_max_per_host name the client ("from ..."). The reply of
    # an overloaded server does not, and must not match.
    r"\btoo (?:many|much) [a-z ]+ from\b"
    # Matches postscreen's reply at its postscreen_client_connection_count_limit.
    r"|^4\.7\.0 (?:\S+ )?Error: too many connections$"
    # rspamd's ratelimit module, and the usual messages of Exim ACLs and policy services.
    r"|\brate.?limit|\brate exceed|\bthrottl|\btoo many (?:recipients|messages|e?mails)\b"
    r"|\b(?:sender|sending|client|connection|message|recipient) rate\b",
    re.IGNORECASE,
)
_GREYLISTING: Final = re.compile(
    # postgrey and its relatives (4.2.0 also with a custom text), and greylistd.
    r"gr[ae]y.?list|^4\.2\.0 |not yet authorized"
    # The policy services of Proxmox Mail Gateway and iRedMail.
    r"|Service is unavailable \(try later\)|Intentional policy rejection",
    re.IGNORECASE,
)


def is_rate_limit(code: int, text: str) -> bool:
    """Return whether a reply limits the rate or the connections of this client."""
    return code >= 400 and _RATE_LIMIT.search(text) is not None


def is_greylisting(code: int, text: str) -> bool:
    """Return whether a reply greylists this client."""
    return code // 100 == 4 and _GREYLISTING.search(text) is not None
