"""Converts RDATA between presentation format and wire format.

Names may be internationalised (IDNA 2008). Common and obsolete types have their own parsers. All
others need dnspython, so `any_rdata` is imported on first use.
"""

import re

from rrdns.model import names
from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, META_TYPES, A, type_text
from rrdns.zonefile.common_rdata import plain_rdata
from rrdns.zonefile.rare_rdata import LOOSE, rare_rdata
lazy from rrdns.zonefile.any_rdata import any_text, encode_label, read_any

# A record must fit into one message, beside the header, the question, its owner name and a TSIG.
_MAX_BYTES = 0xFF00
_TOO_LONG = (
    f"the record's data is longer than the limit of {_MAX_BYTES} bytes (a DNS message holds 65535)"
)
# Parsing does no I/O, so these come from an import, and say nothing about a record.
IMPORT_ERRORS = (ImportError, OSError)
_ADDRESSES = {A: "IPv4", AAAA: "IPv6"}
_DOTS = re.compile("(?<!\\\\)[.\u3002\uff0e\uff61]")


def name_from_text(text: str, origin: Name | None) -> Name:
    """Return the wire form of a name as a zone file writes it; raises ValueError."""
    if not text.isascii():
        try:
            text = ".".join(encode_label(label).decode() for label in _DOTS.split(text))
        except IMPORT_ERRORS:
            raise
        except Exception as error:
            raise ValueError(f"{text!r} is not a valid internationalised name: {error}") from error
    return names.from_text(text, origin)


def parse_rdata(rrtype: int, text: str, origin: Name) -> bytes:
    r"""Return the uncompressed wire RDATA of a record in presentation format.

    Relative names in it are relative to `origin`; RFC 3597's ``\# LENGTH HEX`` is understood for
    every type. Raises ValueError with a message for an operator.
    """
    if rrtype in META_TYPES:
        raise ValueError(f"{type_text(rrtype)} is not a record type that a zone can contain")
    try:
        wire = read_rdata(rrtype, text, origin)
    except IMPORT_ERRORS:
        raise
    except Exception as error:
        raise ValueError(f"invalid {type_text(rrtype)} record data: {in_words(error)}") from error
    if rrtype in LOOSE and _text_if_whole(rrtype, wire) is None:
        raise ValueError(f"the data of this {type_text(rrtype)} record is cut off, or too long")
    return wire


def read_rdata(rrtype: int, text: str, origin: Name) -> bytes:
    """Parse RDATA like `parse_rdata`, but without its type checks and error messages."""
    plain = plain_rdata(rrtype, text, origin)
    if plain is not None:
        return plain
    if not text.startswith("\\#"):
        plain = rare_rdata(rrtype, text.split(), lambda name: name_from_text(name, origin))
        if plain is not None:
            return plain
    try:
        rdata = read_any(rrtype, text, origin)
    except Exception as error:
        if rrtype in _ADDRESSES and not isinstance(error, IMPORT_ERRORS):
            raise ValueError(f"this is not an {_ADDRESSES[rrtype]} address") from None
        raise
    if len(rdata) > _MAX_BYTES:
        raise ValueError(_TOO_LONG)
    return rdata


def rdata_text(rrtype: int, rdata: bytes) -> str:
    """Return RDATA in presentation format; malformed data in RFC 3597's hexadecimal form."""
    text = _text_if_whole(rrtype, rdata)
    return f"\\# {len(rdata)} {rdata.hex()}".rstrip() if text is None else text


def _text_if_whole(rrtype: int, rdata: bytes) -> str | None:
    try:
        return any_text(rrtype, rdata)
    except IMPORT_ERRORS:
        raise
    except Exception:
        return None


def in_words(error: Exception) -> str:
    """Return the message of an exception, or its name if it has none."""
    return str(error).strip().removesuffix(".") or type(error).__name__
