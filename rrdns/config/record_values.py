"""Converts a record value from octoDNS's form to presentation format (RFC 1035, section 5.1).

octoDNS writes the fields of some types as a mapping and all other values as text. As everywhere in
the configuration, a name without a dot is relative to the zone and a name with a dot is absolute.
"""

import ipaddress
import re
from collections.abc import Callable
from dataclasses import dataclass

from rrdns.config.document import Scalar, Tree
from rrdns.config.hostnames import check_hostname, value_as_written
from rrdns.config.scalars import any_address, shown, text, whole_number
from rrdns.model.names import ROOT, Name, to_text

_MX = re.compile(r"(?:0|[1-9][0-9]{0,4}) \S+")
# The generic RDATA form of RFC 3597, section 5.
_GENERIC = re.compile(r"\\# [0-9]+( [0-9A-Fa-f]+)*")
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|\S+')
_BARE = re.compile(r'[^\s;()"]+')
# Matches SPF, DKIM, DMARC and similar records, which must be ASCII (RFC 7208, section 4.5).
# Word processors and web pages add typographic spaces, dashes, quotes and invisible characters to
# such records. The table `_TYPED` replaces or removes these characters.
_MACHINE_READ = re.compile(r"\W*v=(?:spf1|dkim1|dmarc1|stsv1|tlsrptv1|bimi1)\b", re.IGNORECASE)
_TYPED = str.maketrans(
    {
        **dict.fromkeys("\n\r\t\xa0\u2002\u2003\u2007\u2009\u202f\u3000", " "),
        **dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2212", "-"),
        **dict.fromkeys("\u201c\u201d\u201e", '"'),
        **dict.fromkeys("\xad\u200b\u200c\u200d\u2060\ufeff"),
    }
)
_STRING = re.compile(r'"((?:[^"\\]|\\.)*+)"', re.DOTALL)
# Matches a TXT record pasted from opendkim-genkey, rspamadm, dig or Route 53: an optional owner and
# type, then quoted strings, which may be in parentheses followed by a comment.
_PASTED = re.compile(
    r"\s*+(?:(?:\S++\s++){0,3}TXT\s*+)?(?:\(\s*+)?"
    rf"(?P<strings>(?:{_STRING.pattern}\s*+)++)(?:\)\s*+(?:;.*+)?)?",
    re.DOTALL,
)
# A DKIM key is recognizable by its first tag, so any text may surround its strings: the comment of
# `amavisd showkeys`, the words of host and nslookup, or the brackets and commas of a JSON list.
_PASTED_KEY = re.compile(
    rf'[^"]*+(?="v=DKIM1)(?P<strings>(?:{_STRING.pattern}[\s,]*+)++)[^"]*+', re.DOTALL
)
_SEAM = re.compile(r'\\?"\s*\\?"')
_CHUNK_BYTES = 255
_PREFERENCE = whole_number(0, 0xFFFF)

Apex = Name | None


def exchange(written: str, apex: Apex) -> bytes:
    """Parse the name of an MX exchange, preserving case; ``.`` is a null MX (RFC 7505).

    Raises ValueError for an address (RFC 5321, section 5.1) and for an invalid host name.
    """
    try:
        ipaddress.ip_address(written.strip("[]").removesuffix("."))
    except ValueError:
        pass
    else:
        raise ValueError(f"an MX must name a host, not the address {written}")
    name = value_as_written(written, apex)
    return name if name == ROOT else check_hostname(name)


def quoted(data: bytes) -> str:
    """Return a character-string in quotes, with special bytes escaped."""
    return '"' + "".join(
        f"\\{byte:03d}"
        if not 0x20 <= byte < 0x7F
        else "\\" + chr(byte)
        if byte in b'"\\'
        else chr(byte)
        for byte in data
    ) + '"'  # fmt: skip


def _bare(value: Tree, _apex: Apex) -> str:
    written = text(value)
    if not _BARE.fullmatch(written):
        raise ValueError(f"{shown(written)} is not allowed here")
    return written


def _name(value: Tree, apex: Apex) -> str:
    return to_text(value_as_written(text(value), apex))


def _exchange(value: Tree, apex: Apex) -> str:
    return to_text(exchange(text(value), apex))


def _ipv4(value: Tree, _apex: Apex) -> str:
    return _of_version(4, text(value))


def _ipv6(value: Tree, _apex: Apex) -> str:
    return _of_version(6, text(value))


def _of_version(version: int, written: str) -> str:
    if written.startswith("\\#"):
        return written
    parsed = any_address(written)
    if parsed.version != version:
        raise ValueError(f"{written} is not an IPv{version} address")
    return str(parsed)


def _preference(value: Tree, _apex: Apex) -> str:
    return str(_PREFERENCE(value))


def _quoted(value: Tree, _apex: Apex) -> str:
    return quoted(text(value).encode())


def _metres(value: Tree, apex: Apex) -> str:
    return _bare(value, apex).removesuffix("m") + "m"


def _parameters(value: Tree, apex: Apex) -> str:
    if not isinstance(value, dict):
        raise ValueError("must be a mapping of parameters, such as {alpn: [h2]}")
    words = []
    for key, parameter in value.items():
        name = _bare(Scalar(key, "str"), apex)
        if parameter is None:
            words.append(name)
        else:
            items = parameter if isinstance(parameter, list) else [parameter]
            words.append(f"{name}={quoted(','.join(text(item) for item in items).encode())}")
    return " ".join(words)


@dataclass(frozen=True, slots=True)
class _Field:
    """One field of a record value. `keys` are its accepted YAML keys; the first is octoDNS's."""

    keys: tuple[str, ...]
    read: Callable[[Tree, Apex], str] = _bare
    default: str | None = None


def _fields(*keys: str) -> tuple[_Field, ...]:
    return tuple(_Field((key,)) for key in keys)


_SERVICE = (
    _Field(("svcpriority", "priority")),
    _Field(("targetname", "target"), _name),
    _Field(("svcparams", "params"), _parameters, ""),
)
_SHAPES: dict[str, tuple[_Field, ...]] = {
    "MX": (
        _Field(("preference", "priority"), _preference),
        _Field(("exchange", "value"), _exchange),
    ),
    "SRV": (*_fields("priority", "weight", "port"), _Field(("target",), _name)),
    "CAA": (_Field(("flags",), default="0"), _Field(("tag",)), _Field(("value",), _quoted)),
    "NAPTR": (
        *_fields("order", "preference"),
        *(_Field((key,), _quoted) for key in ("flags", "service", "regexp")),
        _Field(("replacement",), _name),
    ),
    "SSHFP": _fields("algorithm", "fingerprint_type", "fingerprint"),
    "TLSA": _fields(
        "certificate_usage", "selector", "matching_type", "certificate_association_data"
    ),
    "DS": _fields("key_tag", "algorithm", "digest_type", "digest"),
    "URI": (*_fields("priority", "weight"), _Field(("target",), _quoted)),
    "SVCB": _SERVICE,
    "HTTPS": _SERVICE,
    "LOC": (
        *_fields("lat_degrees", "lat_minutes", "lat_seconds", "lat_direction"),
        *_fields("long_degrees", "long_minutes", "long_seconds", "long_direction"),
        _Field(("altitude",), _metres),
        _Field(("size",), _metres, "1m"),
        _Field(("precision_horz",), _metres, "10000m"),
        _Field(("precision_vert",), _metres, "10m"),
    ),
}
_ADDRESSES = {"A": _ipv4, "AAAA": _ipv6}
# For each record type: the indexes of the RDATA fields that are domain names, and their parsers.
_NAMES_AT: dict[str, dict[int, Callable[[Tree, Apex], str]]] = {
    **{rrtype: {0: _name} for rrtype in ("NS", "CNAME", "PTR", "DNAME")},
    "MX": {1: _exchange},
    "SRV": {3: _name},
    "NAPTR": {5: _name},
    "AFSDB": {1: _name},
    "RP": {0: _name, 1: _name},
    "SVCB": {1: _name},
    "HTTPS": {1: _name},
}


def same_key(mnemonic: str, written: str) -> str:
    """Return a key for finding duplicate values; lowercased if the record type contains names."""
    return written.lower() if mnemonic in _NAMES_AT else written


def names_in(mnemonic: str, written: str) -> list[str]:
    """Return the names in a value in presentation format, as they are written."""
    words = _TOKEN.findall(written)
    return [words[index] for index in _NAMES_AT.get(mnemonic, {}) if index < len(words)]


def presentation(mnemonic: str, value: Tree, apex: Apex) -> str:
    """Return a value in presentation format with absolute names.

    `apex` is None in a profile. Raises ValueError with a message for operators.
    """
    if isinstance(value, dict):
        return _of_mapping(mnemonic, value, apex)
    written = text(value)
    if mnemonic in ("TXT", "SPF"):
        return _of_text(written)
    if mnemonic in _ADDRESSES:
        return _ADDRESSES[mnemonic](value, apex)
    names = _NAMES_AT.get(mnemonic)
    if names is None or written.startswith("\\#"):
        return written
    words = _TOKEN.findall(written)
    if mnemonic == "MX" and (not _MX.fullmatch(" ".join(words)) or int(words[0]) > 0xFFFF):
        raise ValueError(
            f"{shown(written)} is not a preference and a host, such as '10 mx1.example.com.'"
        )
    for index, read in names.items():
        if index < len(words):
            words[index] = read(Scalar(words[index], "str"), apex)
    return " ".join(words)


def _of_mapping(mnemonic: str, value: dict[str, Tree], apex: Apex) -> str:
    if mnemonic not in _SHAPES:
        raise ValueError(f"the value of {mnemonic} must be text, not a mapping")
    fields = _SHAPES[mnemonic]
    known = [*field.keys for field in fields]
    for key in value:
        if key not in known:
            raise ValueError(
                f"unknown key {key}: {mnemonic} has {', '.join(field.keys[0] for field in fields)}"
            )
    words = []
    for field in fields:
        present = [key for key in field.keys if value.get(key) is not None]
        if len(present) > 1:
            raise ValueError(f"{' and '.join(present)} mean the same: remove one")
        if not present and field.default is None:
            raise ValueError(f"{field.keys[0]} is missing: {mnemonic} needs it")
        try:
            words.append(field.read(value[present[0]], apex) if present else field.default or "")
        except ValueError as error:
            raise ValueError(f"{present[0]}: {error}") from None
    return " ".join(words).strip()


def _of_text(written: str) -> str:
    if _GENERIC.fullmatch(written):
        return written
    # A YAML block scalar ends in a newline, which is not part of the value.
    written = written.removesuffix("\n")
    if _MACHINE_READ.match(written):
        written = written.translate(_TYPED).strip()
    if written.startswith('\\"v=DKIM1'):
        # The key was copied from inside a JSON string, as the AWS CLI prints it.
        written = written.replace('\\"', '"')
    if pasted := _PASTED.fullmatch(written) or _PASTED_KEY.fullmatch(written):
        written = "".join(_STRING.findall(pasted["strings"]))
    elif len(written) > 1 and written.startswith('"') and written.endswith('"'):
        # As in octoDNS, quotes within the chunks need no backslash.
        written = written[1:-1].replace('" "', "")
    if _MACHINE_READ.match(written):
        # Terraform and some control panels omit the outermost quotes: one" "two.
        written = _SEAM.sub("", written.translate(_TYPED))
        # Some servers export a semicolon in decimal form, and Route 53 in octal form.
        written = written.replace("\\059", ";").replace("\\073", ";")
    data = written.replace("\\;", ";").encode()
    return " ".join(
        quoted(data[start : start + _CHUNK_BYTES])
        for start in range(0, max(len(data), 1), _CHUNK_BYTES)
    )
