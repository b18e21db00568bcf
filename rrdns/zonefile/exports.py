"""How exports of providers and servers write records otherwise than RFC 1035 does.

The owner's own server answers with what is meant here. BIND would refuse the file, or answer with a
name that nobody asks for.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, CNAME, A
from rrdns.zonefile.rdata import name_from_text

# Whoever has one of these has an address.
LEAD_ON: Final = (A, AAAA, CNAME)

# What stands between an owner and a type, and says nothing: the class where Route 53 has an ALIAS,
# and the age of a record in the files and lists of Windows' DNS server.
_ASIDE = re.compile(r"AWS|\[(?:AGE|Aging):[0-9]+\]", re.IGNORECASE)
# GoDaddy shows its own pages so, such as "Parked" and "WebsiteBuilder Site".
_PAGE = re.compile(r"A\s+(?:parked|[a-z]+(?:\s+[a-z]+)+)\s*", re.IGNORECASE)
# `knotc zone-read` writes the zone before each record.
_ZONE = re.compile(r"\[[^\s\[\]]+\.\]\s+(?=\S)")
# DNSimple and dnscontrol write a record of no DNS type as a comment; `plainzones` knows that, too.
_IN_COMMENT = re.compile(
    r"^;+[ \t]*([^\s;]\S*)[ \t]+(?:[0-9]+[ \t]+)?IN[ \t]+(ALIAS|URL(?:301)?)[ \t]+\S", re.MULTILINE
)
# In octal, as in Route 53 and djbdns. In zone files it would be the digit 4.
_ASTERISK = "\\052"


def is_aside(word: str) -> bool:
    """Return whether a word before the type of a record says nothing."""
    return _ASIDE.fullmatch(word) is not None


def is_page(text: str) -> bool:
    """Return whether a type and its data are a page of the provider instead of an address."""
    return _PAGE.fullmatch(text) is not None


def without_zone(text: str) -> str:
    """Return an entry without the zone in brackets that stands before it."""
    found = _ZONE.match(text)
    return text if found is None else text[found.end() :]


def meant_owner(text: str) -> str:
    """Return the owner that is meant: GoDaddy writes ``_sip._tls.@`` for ``_sip._tls``.

    A name may stand in quotes, for BIND too.
    """
    text = text.strip('"').removesuffix(".@")
    first, dot, rest = text.partition(".")
    return f"*{dot}{rest}" if first == _ASTERISK else text


def in_comments(text: str, apex: Name) -> Iterator[tuple[int, Name, str]]:
    """Yield the records of no DNS type that are comments: their lines, owners and types."""
    for found in _IN_COMMENT.finditer(text):
        with suppress(ValueError):
            owner = name_from_text(found[1], apex)
            yield text.count("\n", 0, found.start()) + 1, owner, found[2]
