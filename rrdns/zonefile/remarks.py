"""Records of a zone file that are answered as they stand, though hardly anybody means them so."""

import re

from rrdns.model.rrtypes import CNAME, NS, TXT, TYPE_NUMBERS

# What is left of SPF, DKIM and DMARC records that stand without quotes.
_CUT_TEXT = re.compile(r'v=(?:dkim1|dmarc1|stsv1|tlsrptv1|bimi1|spf1\s[^"]*)', re.IGNORECASE)
_MACHINE_READ = re.compile(r'"?\W*v=(?:spf1|dkim1|dmarc1)\b', re.IGNORECASE)
# A web address, a port, an address.
_NO_HOST = re.compile(r"(?:.*\s)?(?:\S*//.*|\S+:[0-9]+|[0-9]+(?:\.[0-9]+){3}\.?)")
# The names of MX have checks of their own.
_OF_HOSTS = (CNAME, NS, TYPE_NUMBERS["SRV"])


def remark(rrtype: int, text: str) -> str | None:
    """Return what to say of a record's data, None for nothing."""
    if rrtype == TXT:
        if _CUT_TEXT.fullmatch(text):
            return "has a text without quotes, which ends at a ; and is cut at each blank"
        if not text.isascii() and _MACHINE_READ.match(text):
            return "has characters that receivers of mail do not read: type it anew"
    elif rrtype in _OF_HOSTS and _NO_HOST.fullmatch(text):
        return "has something else where the name of a host belongs"
    return None
