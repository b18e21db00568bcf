"""Readers of single values, for the schema.

A reader returns a scalar's value, or raises ValueError with a message that says what is expected.
"""

import ipaddress
import re
from collections.abc import Callable
from typing import Any

from rrdns.config.document import InvalidValue, Scalar, Tree
from rrdns.config.schema_reader import JsonSchema, accepts
from rrdns.config.yaml_hints import lone_address
from rrdns.model.endpoints import Endpoint
from rrdns.model.hosts import MinHealthy
from rrdns.model.texts import shortened

Reader = Callable[[Tree], Any]

_DECIMAL = re.compile(r"[+-]?(?:0|[1-9][0-9]{0,18})")
_DURATION = re.compile(r"((?:0|[1-9][0-9]{0,9})(?:\.[0-9]{1,6})?)(ms|s|m|h|d)?")
_UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_PERCENT = re.compile(r"(0|[1-9][0-9]{0,2})%")
_ENDPOINT = re.compile(r"(?:\[([^\]]*)\]|([^:\[\]]*)):([0-9]{1,5})")
# Listen addresses that other programs accept, each with the IP address to suggest instead.
_MEANT = {"": "0.0.0.0", "*": "0.0.0.0", "localhost": "127.0.0.1"}  # noqa: S104
_WORD = re.compile(r"[A-Za-z0-9_](?:[A-Za-z0-9._-]*[A-Za-z0-9_])?")

_TRUE, _FALSE = ("true", "yes", "on"), ("false", "no", "off")


def _spellings(*words: str) -> list[str]:
    return [spell(word) for word in words for spell in (str.lower, str.title, str.upper)]


DAY_SECONDS = 86400

TEXT: JsonSchema = {"type": ["string", "number"]}
# A YAML 1.2 parser, as in editors, reads yes, no, on and off as strings, so the JSON Schema must
# accept those strings as booleans.
FALSE: JsonSchema = {"enum": [False, *_spellings("no", "off")]}
BOOLEAN: JsonSchema = {"enum": [True, False, *_spellings("yes", "no", "on", "off")]}
_STRING: JsonSchema = {"type": "string"}


def number_or_text(low: float, high: float, pattern: re.Pattern[str]) -> JsonSchema:
    """Return the JSON Schema of a number in a range, or a string that matches `pattern`."""
    return {**TEXT, "minimum": low, "maximum": high, "pattern": f"^(?:{pattern.pattern})$"}


def must_be(what: str, value: Tree) -> ValueError:
    """Return the error for a value that is not `what`."""
    if isinstance(value, InvalidValue):
        return ValueError("")
    if value is None:
        return ValueError(f"must be {what}; it is empty")
    if isinstance(value, Scalar):
        return ValueError(f"must be {what}, not {shown(value.text)}")
    return ValueError(f"must be {what}, not a {'mapping' if isinstance(value, dict) else 'list'}")


def shown(text: str) -> str:
    """Return a value for use in a message: short, on one line."""
    return repr(shortened(text))


@accepts(TEXT)
def text(value: Tree) -> str:
    """Read text. A YAML number is accepted as text, a YAML boolean is not."""
    if not isinstance(value, Scalar):
        raise must_be("text", value)
    if value.kind == "bool":
        raise ValueError(
            f"must be text, but YAML reads {value.text} as true or false: put it in quotes"
        )
    return value.text


def bounded_text(size_bytes: int) -> Reader:
    """Return a reader of non-empty text of at most `size_bytes` bytes in UTF-8."""

    def read(value: Tree) -> str:
        written = text(value)
        if not 1 <= len(written.encode()) <= size_bytes:
            raise ValueError(f"must be text of 1 to {size_bytes} bytes")
        return written

    return read


@accepts({**TEXT, "minLength": 1})
def file_path(value: Tree) -> str:
    """Read the path of a file or directory."""
    written = text(value)
    if not written or "\0" in written or "://" in written:
        raise ValueError(
            "must be the path of a file; it is empty, is a URL, or contains a NUL byte"
        )
    return written


@accepts({**TEXT, "pattern": f"^{_WORD.pattern}$"})
def word(value: Tree) -> str:
    """Read the name of a node, role, pool or profile: letters, digits, ``.``, ``_``, ``-``."""
    written = text(value)
    if not is_word(written):
        raise ValueError(
            f"{shown(written)} is not a valid name: use letters, digits, '.', '_' and '-'"
        )
    return written


def is_word(written: str) -> bool:
    """Return whether text can name a node, role, pool or profile."""
    return bool(_WORD.fullmatch(written))


def choice(*words: str) -> Reader:
    """Return a reader that accepts one of the given words."""
    listed = ", ".join(words[:-1]) + f" or {words[-1]}"

    # A YAML 1.1 parser reads a bare off as false.
    @accepts({"enum": [*map(str, words), *([False] if "off" in words else [])]})
    def read(value: Tree) -> str:
        if not isinstance(value, Scalar) or value.text not in words:
            if "off" in words and isinstance(value, Scalar) and value.text.lower() in _FALSE:
                raise ValueError(
                    f'must be {listed}, not {value.text}: write "off" in quotes, because tools'
                    " that write YAML turn a bare off into false"
                )
            raise must_be(listed, value)
        return value.text

    return read


def looks_boolean(value: Tree) -> bool:
    """Return whether a value is true or false, with or without quotes."""
    return isinstance(value, Scalar) and value.text.lower() in _TRUE + _FALSE


@accepts(BOOLEAN)
def boolean(value: Tree) -> bool:
    """Read true or false."""
    if looks_boolean(value) and value.kind == "str":
        raise ValueError(f"must be true or false: remove the quotes around {value.text}")
    if not isinstance(value, Scalar) or value.kind != "bool":
        raise must_be("true or false", value)
    return value.text.lower() in _TRUE


def whole_number(low: int, high: int) -> Reader:
    """Return a reader of decimal whole numbers from `low` to `high`."""
    wanted = f"a whole number from {low} to {high}"

    @accepts({"type": "integer", "minimum": low, "maximum": high})
    def read(value: Tree) -> int:
        if not isinstance(value, Scalar):
            raise must_be(wanted, value)
        if value.kind == "int" and not _DECIMAL.fullmatch(value.text):
            raise ValueError(
                f"must be {wanted} in plain decimal digits: YAML reads {value.text} differently"
            )
        if value.kind == "str" and _DECIMAL.fullmatch(value.text):
            raise ValueError(f"must be {wanted}: remove the quotes around {value.text}")
        if value.kind != "int" or not low <= int(value.text) <= high:
            raise must_be(wanted, value)
        return int(value.text)

    return read


def one_of(word_: str, otherwise: Reader) -> Reader:
    """Return a reader that maps the keyword `word_` to None and passes the rest to `otherwise`."""

    @accepts({"anyOf": [{"const": word_}, getattr(otherwise, "json_schema", {})]})
    def read(value: Tree) -> Any:
        if isinstance(value, Scalar) and value.text == word_:
            return None
        try:
            return otherwise(value)
        except ValueError as error:
            raise ValueError(str(error).replace("must be ", f"must be {word_} or ", 1)) from None

    return read


def duration(low: float, high: float) -> Reader:
    """Return a reader of durations in seconds, from `low` to `high`."""

    @accepts(number_or_text(low, high, _DURATION))
    def read(value: Tree) -> float:
        seconds = _seconds(value)
        if not low <= seconds <= high:
            raise ValueError(
                f"must be from {duration_text(low)} to {duration_text(high)}, not {value.text}"
            )
        return seconds

    return read


def whole_seconds(low: int, high: int) -> Reader:
    """Return a reader of durations that must be whole seconds, such as TTLs."""

    @accepts(number_or_text(low, high, _DURATION))
    def read(value: Tree) -> int:
        seconds = _seconds(value)
        if seconds != int(seconds):
            raise ValueError(f"must be whole seconds, not {value.text}")
        if not low <= seconds <= high:
            raise ValueError(f"must be from {low} to {high} seconds, not {value.text}")
        return int(seconds)

    return read


def _seconds(value: Tree) -> float:
    wanted = "a duration such as 500ms, 5s, 2m, 1h or 1d (a bare number is seconds)"
    match = _DURATION.fullmatch(value.text) if isinstance(value, Scalar) else None
    if match is None:
        raise must_be(wanted, value)
    # Rounded, because 0.001 is not exact in binary and 300ms must equal 0.3s.
    return round(float(match[1]) * _UNIT_SECONDS[match[2] or "s"], 9)


def duration_text(seconds: float) -> str:
    """Format a duration as in the configuration, using the largest exact unit: 120 gives `2m`."""
    for unit, size in (("d", 86400), ("h", 3600), ("m", 60), ("s", 1)):
        if seconds >= size and seconds % size == 0:
            return f"{seconds / size:g}{unit}"
    return f"{seconds * 1000:g}ms"


@accepts({**_STRING, "pattern": f"^{_PERCENT.pattern}$"})
def percentage(value: Tree) -> int:
    """Read a percentage from 0% to 100%, and return it as an integer from 0 to 100."""
    percent = _PERCENT.fullmatch(value.text) if isinstance(value, Scalar) else None
    if percent is None or int(percent[1]) > 100:
        raise must_be("a percentage (0% to 100%)", value)
    return int(percent[1])


@accepts(number_or_text(0, 1000, _PERCENT))
def min_healthy(value: Tree) -> MinHealthy:
    """Read a count of addresses, or a percentage."""
    if isinstance(value, Scalar):
        percent = _PERCENT.fullmatch(value.text)
        if percent and int(percent[1]) <= 100:
            return MinHealthy(int(percent[1]), percent=True)
        if value.kind == "int" and _DECIMAL.fullmatch(value.text) and 0 <= int(value.text) <= 1000:
            return MinHealthy(int(value.text))
        if value.kind == "str" and _DECIMAL.fullmatch(value.text):
            raise ValueError(
                f"must be a number of addresses: remove the quotes around {value.text}"
            )
    raise must_be("a number of addresses (0 to 1000) or a percentage (0% to 100%)", value)


def address(value: Tree) -> str:
    """Read a unicast IPv4 or IPv6 address, and return it in canonical form."""
    return checked_address(_scalar("an IP address", value))


def checked_address(written: str) -> str:
    """Return the canonical text of a unicast address; raises ValueError for anything else."""
    parsed = any_address(written)
    if parsed.is_unspecified or parsed.is_multicast or str(parsed) == "255.255.255.255":
        raise ValueError(f"{written} is not a unicast address")
    return str(parsed)


def any_address(written: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address:
    """Parse any IP address, even a wildcard; rejects zone indexes and IPv4-mapped addresses."""
    try:
        parsed = ipaddress.ip_address(written)
    except ValueError:
        raise ValueError(f"{shown(written)} is not an IP address{lone_address(written)}") from None
    if isinstance(parsed, ipaddress.IPv6Address):
        if parsed.ipv4_mapped:
            raise ValueError(
                f"{written} is an IPv4-mapped IPv6 address: write {parsed.ipv4_mapped}"
            )
        if parsed.scope_id:
            raise ValueError(f"{written} has a zone index, which is not supported: remove it")
    return parsed


def _scalar(wanted: str, value: Tree) -> str:
    if not isinstance(value, Scalar):
        raise must_be(wanted, value)
    return value.text


def source_address(version: int) -> Reader:
    """Return a reader that accepts only addresses of the given IP version (4 or 6)."""

    def read(value: Tree) -> str:
        written = address(value)
        if ipaddress.ip_address(written).version != version:
            raise ValueError(f"must be an IPv{version} address, not {written}")
        return written

    return read


def network(value: Tree) -> str:
    """Read a network such as 192.0.2.0/24; returns canonical text."""
    written = _scalar("a network such as 192.0.2.0/24", value)
    try:
        return str(ipaddress.ip_network(written))
    except ValueError:
        pass
    try:
        meant = ipaddress.ip_network(written, strict=False)
    except ValueError:
        raise ValueError(f"{shown(written)} is not a network such as 192.0.2.0/24") from None
    raise ValueError(f"{written} has host bits set: write {meant}")


@accepts(_STRING)
def resolver(value: Tree) -> Endpoint:
    """Read a resolver's address, with an optional port that defaults to 53."""
    written = _scalar("the address of a server such as 192.0.2.53 or 192.0.2.53:5353", value)
    try:
        return Endpoint(checked_address(written), 53)
    except ValueError:
        if _ENDPOINT.fullmatch(written):
            return endpoint(value)
        raise


@accepts({**_STRING, "pattern": f"^{_ENDPOINT.pattern}$"})
def endpoint(value: Tree) -> Endpoint:
    """Read ``ADDRESS:PORT`` or ``[ADDRESS]:PORT``."""
    written = _scalar('an address and port such as "192.0.2.53:53" or "[2001:db8::53]:53"', value)
    if isinstance(value, Scalar) and value.kind == "bool":
        raise ValueError(f"must be an address and port, or null for none, not {written}")
    match = _ENDPOINT.fullmatch(written)
    if match is None:
        raise ValueError(
            f'{shown(written)} is not an address and port such as "192.0.2.53:53"'
            ' or "[2001:db8::53]:53"'
        )
    if match[2] in _MEANT:
        raise ValueError(f"{shown(written)} has no IP address: write {_MEANT[match[2]]}:{match[3]}")
    parsed = any_address(match[1] if match[2] is None else match[2])
    if (match[2] is None) != (parsed.version == 6):
        raise ValueError(
            f"{shown(written)}: brackets belong around an IPv6 address, and only there"
        )
    if parsed.is_multicast:
        raise ValueError(f"{written}: the server cannot listen on a multicast address")
    if not 1 <= int(match[3]) <= 65535:
        raise ValueError(f"the port must be from 1 to 65535, not {match[3]}")
    return Endpoint(str(parsed), int(match[3]))
