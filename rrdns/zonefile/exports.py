"""Recognizes the ways in which exports from providers and servers deviate from RFC 1035.

Records are read as the exporting server meant them. BIND would reject such a file, or serve the
record under a wrong name.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, CNAME, A
from rrdns.zonefile.rdata import name_from_text

# The record types through which a name resolves to an address.
LEAD_ON: Final = (A, AAAA, CNAME)

# Ignorable tokens between owner and type: the class of a Route 53 ALIAS, and the record age that
# Windows DNS writes.
_ANNOTATION = re.compile(r"AWS|\[(?:AGE|Aging):[0-9]+\]", re.IGNORECASE)
# GoDaddy exports hosted sites as A records with a text value: "Parked", "WebsiteBuilder Site".
_PAGE = re.compile(r"A\s+(?:parked|[a-z]+(?:\s+[a-z]+)+)\s*", re.IGNORECASE)
# Matches the "[zone.]" prefix that `knotc zone-read` writes before each record.
_ZONE = re.compile(r"\[[^\s\[\]]+\.\]\s+(?=\S)")
# DNSimple and dnscontrol export ALIAS and URL records as comments. The fast parser for hosted
# zones searches for the same pattern.
_IN_COMMENT = re.compile(
    r"^;+[ \t]*([^\s;]\S*)[ \t]+(?:[0-9]+[ \t]+)?IN[ \t]+(ALIAS|URL(?:301)?)[ \t]+\S", re.MULTILINE
)
# Route 53 and djbdns write `*` as an octal escape. Read as decimal, it would be the digit 4.
_ASTERISK = "\\052"


def is_annotation(word: str, rest: str) -> bool:
    """Return whether a token before a record's type is a vendor annotation to skip."""
    if word == "AZURE":
        # Anywhere else, the word may be part of a comment such as "# AZURE TXT records".
        return rest.split(None, 1)[:1] == ["ALIAS"]
    return _ANNOTATION.fullmatch(word) is not None


def is_signature(word: str, rest: str) -> bool:
    """Return whether this is the class and type of a transfer's TSIG, which `dig -y` prints."""
    return word == "ANY" and rest.split(None, 1)[:1] == ["TSIG"]


def is_page(text: str) -> bool:
    """Return whether a type and its data are GoDaddy's placeholder, such as ``A Parked``."""
    return _PAGE.fullmatch(text) is not None


def without_zone(text: str) -> str:
    """Strip the ``[zone.]`` prefix that `knotc zone-read` writes before an entry."""
    found = _ZONE.match(text)
    return text if found is None else text[found.end() :]


def meant_owner(text: str) -> str:
    """Normalize an exported owner name, such as GoDaddy's ``_sip._tls.@`` for ``_sip._tls``.

    Quotes are removed, as in BIND, and an escaped leading asterisk is decoded.
    """
    text = text.strip('"').removesuffix(".@")
    first, dot, rest = text.partition(".")
    return f"*{dot}{rest}" if first == _ASTERISK else text


def in_comments(text: str, apex: Name) -> Iterator[tuple[int, Name, str]]:
    """Yield the line number, owner and type of each ALIAS or URL record inside a comment."""
    # A substring search is many times faster than the pattern, and few files have either word.
    if "ALIAS" not in text and "URL" not in text:
        return
    line, counted_to = 1, 0
    for found in _IN_COMMENT.finditer(text):
        line += text.count("\n", counted_to, found.start())
        counted_to = found.start()
        with suppress(ValueError):
            owner = name_from_text(found[1], apex)
            yield line, owner, found[2]
