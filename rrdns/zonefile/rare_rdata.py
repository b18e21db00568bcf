"""Parses obsolete and experimental record types that BIND accepts but dnspython does not."""

import base64
from collections.abc import Callable, Mapping
from ipaddress import IPv6Address
from typing import Final

from rrdns.model.names import Name
from rrdns.model.rrtypes import type_number

NXT: Final = 30
ATMA: Final = 34
A6: Final = 38
URI: Final = 256
# TLSA and SMIMEA. Unlike dnspython, BIND accepts a digest of any length in these types.
LOOSE: Final = frozenset({52, 53})
# The fields of each type. A number is an integer field of that many bytes. "hex" and "base64"
# consume the rest of the record.
_FORMS: Final[Mapping[int, tuple[str | int, ...]]] = {
    14: ("name", "name"),  # type MINFO
    31: ("hex",),  # type EID
    32: ("hex",),  # type NIMLOC
    40: (1, 1, 1, "base64"),  # type SINK
    57: (2, 1, 1, "base64"),  # type RKEY
    58: ("name", "name"),  # type TALINK
    259: (4, 4, 1, "string", "base64"),  # type DOA
    32768: (2, 1, 1, "hex"),  # type TA
    **dict.fromkeys(LOOSE, (1, 1, 1, "hex")),
}
_BITS: Final = 128
_NXT_TYPES: Final = 128


def rare_rdata(rrtype: int, words: list[str], name: Callable[[str], Name]) -> bytes | None:
    """Return uncompressed RDATA, or None for a type not handled here; raises ValueError.

    `words` are the record's fields as text, and `name` parses a domain name.
    """
    if rrtype == A6:
        return _a6(words, name)
    if rrtype == NXT:
        return name(words[0]) + _bitmap(words[1:])
    if rrtype == ATMA:
        # An ATMA record holds an E.164 number (with a plus sign), or an ATM address in hexadecimal.
        (word,) = words
        return (
            b"\1" + word[1:].encode()
            if word[0] == "+"
            else b"\0" + bytes.fromhex(word.replace(".", ""))
        )
    if rrtype == URI and words[2:] == ['""']:
        return b"".join(_field(2, number, name) for number in words[:2])
    form = _FORMS.get(rrtype)
    if form is None:
        return None
    has_rest = form[-1] in ("base64", "hex")
    if len(words) < len(form) or (len(words) > len(form) and not has_rest):
        raise ValueError(f"expected {len(form)} fields, found {len(words)}")
    fields = [*words[: len(form) - 1], "".join(words[len(form) - 1 :])]
    return b"".join(_field(kind, text, name) for kind, text in zip(form, fields, strict=True))


def _field(kind: str | int, text: str, name: Callable[[str], Name]) -> bytes:
    if isinstance(kind, int):
        number = int(text)
        if not 0 <= number < 1 << 8 * kind:
            raise ValueError(f"{text} is too large")
        return number.to_bytes(kind, "big")
    if kind == "name":
        return name(text)
    if kind == "hex":
        return bytes.fromhex(text)
    if kind == "base64":
        return base64.b64decode(text, validate=True)
    data = text.strip('"').encode()
    if len(data) > 0xFF:
        raise ValueError("a string cannot be longer than 255 bytes")
    return bytes([len(data)]) + data


def _bitmap(types: list[str]) -> bytes:
    """Return the type bitmap of an NXT record (RFC 2535, section 5.2)."""
    numbers = [type_number(each) for each in types]
    found = bytearray(max(numbers, default=0) // 8 + 1)
    for number in numbers:
        if number >= _NXT_TYPES:
            raise ValueError("NXT cannot list this type")
        found[number // 8] |= 0x80 >> number % 8
    return bytes(found)


def _a6(words: list[str], name: Callable[[str], Name]) -> bytes:
    """Return the RDATA of an A6 record: prefix length, address suffix, prefix name (RFC 2874)."""
    length = int(words[0])
    if not 0 <= length <= _BITS:
        raise ValueError(f"a prefix cannot be longer than {_BITS} bits")
    wanted = 1 + (length < _BITS) + (length > 0)
    if len(words) != wanted:
        raise ValueError(f"this prefix length must be followed by {wanted - 1} fields")
    suffix = b""
    if length < _BITS:
        kept = int(IPv6Address(words[1])) & ((1 << _BITS - length) - 1)
        suffix = kept.to_bytes((_BITS - length + 7) // 8, "big")
    return bytes([length]) + suffix + (name(words[-1]) if length else b"")
