"""Converts RDATA of any type between text and wire format. Only this module imports dnspython.

dnspython's exceptions pass through; the caller, `rdata`, turns them into messages.
"""

import base64
import re
from functools import cache
from importlib import import_module
from typing import Final

import dns.name
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rdtypes.ANY
import dns.rdtypes.IN

from rrdns.model.names import Name


class _LabelByLabel(dns.name.IDNACodec):
    """An IDNA codec that leaves ASCII labels alone, since IDNA rejects ``_dmarc`` and ``*``."""

    def encode(self, label: str) -> bytes:
        return label.encode() if label.isascii() else dns.name.IDNA_2008_UTS_46.encode(label)


# The types NID and L64 (RFC 6742), whose RDATA has colon-separated groups of hexadecimal digits.
_WITH_GROUPS: Final = (104, 106)
_GROUP: Final = re.compile(r"(?<=[:\s])[0-9A-Fa-f]{1,4}(?=:|\s*$)")
# The types EUI48 and EUI64, whose RDATA is written as pairs of hexadecimal digits.
_WITH_PAIRS: Final = (108, 109)
# SVCB and HTTPS. BIND accepts any bytes in `ech` but dnspython validates them, so a placeholder is
# parsed instead and swapped back afterwards.
_SERVICES: Final = (64, 65)
_ECH: Final = re.compile(r'(?<=\s)ech="?([^"\s]*)', re.IGNORECASE)
_STAND_IN: Final = b"\0\x10stand-in for ech"
# The types TXT and SPF, whose RDATA is a sequence of strings.
_TEXTS: Final = (16, 99)
_MAX_BYTES: Final = 255
_STRING: Final = re.compile(r'"((?:[^"\\]|\\.)*)"|(?:[^\s"\\]|\\.)+', re.DOTALL)
_ESCAPED_BYTE: Final = re.compile(r"\\[0-9]{3}|\\?.", re.DOTALL)
_CODEC: Final = _LabelByLabel()  # type: ignore[no-untyped-call]


def encode_label(label: str) -> bytes:
    """Encode a label as ASCII, using IDNA 2008 if it is internationalised."""
    return _CODEC.encode(label)


def read_any(rrtype: int, text: str, origin: Name) -> bytes:
    """Return the uncompressed wire RDATA of a record in presentation format."""
    base = dns.name.from_wire(origin, 0)[0]
    if rrtype in _WITH_GROUPS:
        # Pad each group of hexadecimal digits: BIND omits leading zeros, but dnspython requires
        # them.
        text = _GROUP.sub(lambda group: group[0].zfill(4), text)
    if rrtype in _WITH_PAIRS:
        text = "-".join(pair.zfill(2) for pair in text.split("-"))
    ech = _ECH.search(text) if rrtype in _SERVICES else None
    if ech is not None:
        text = text[: ech.start(1)] + base64.b64encode(_STAND_IN).decode() + text[ech.end(1) :]
    if rrtype in _TEXTS and not text.startswith("\\#"):
        text = _STRING.sub(_in_short_strings, text)
    rdata = dns.rdata.from_text(
        dns.rdataclass.IN,
        _imported(rrtype),
        text,
        base,
        relativize=False,
        idna_codec=_CODEC,
    )
    wire = rdata.to_wire(origin=base) or b""
    if ech is not None:
        data = base64.b64decode(ech[1], validate=True)
        wire = wire.replace(_sized(_STAND_IN), _sized(data))
    return wire


@cache
def _imported(rrtype: int) -> dns.rdatatype.RdataType:
    """Import a type's module. If dnspython fails to, it takes the type for unknown for good."""
    kind = dns.rdatatype.RdataType.make(rrtype)
    for package in dns.rdtypes.ANY, dns.rdtypes.IN:
        if kind.name in package.__all__:
            import_module(f"{package.__name__}.{kind.name}")
    return kind


def _sized(data: bytes) -> bytes:
    return len(data).to_bytes(2, "big") + data


def _in_short_strings(found: re.Match[str]) -> str:
    """Split a matched TXT string into quoted strings of at most 255 bytes.

    Providers export long strings unsplit, and PowerDNS splits them in the same way.
    """
    if len(found[0].encode()) <= _MAX_BYTES:
        return found[0]
    data = _ESCAPED_BYTE.findall(found[0] if found[1] is None else found[1])
    parts, length = [""], 0
    for byte in data:
        size = 1 if byte[0] == "\\" else len(byte.encode())
        if length + size > _MAX_BYTES:
            parts.append("")
            length = 0
        parts[-1] += byte
        length += size
    return " ".join(f'"{part}"' for part in parts)


def any_text(rrtype: int, rdata: bytes) -> str:
    """Return RDATA in presentation format, names absolute."""
    text = dns.rdata.from_wire(dns.rdataclass.IN, _imported(rrtype), rdata, 0, len(rdata)).to_text()
    # For empty RDATA in RFC 3597's generic form, dnspython writes a trailing space.
    return text.rstrip()
