"""Domain names between text and wire (RFC 1035, sections 3.1 and 5.1; RFC 4343).

Inside rrdns a name is `bytes`: uncompressed wire format, with lowercase ASCII letters and the root
label at the end. A prefix has the labels of an owner name without those of its zone's apex: `b""`
is the apex itself.
"""

import re
from collections.abc import Iterator

from rrdns.model.texts import shortened

Name = bytes
Prefix = bytes

ROOT: Name = b"\x00"
MAX_NAME_BYTES = 255
MAX_LABEL_BYTES = 63
_MAIL_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_MAIL_DOMAIN = re.compile(rf"{_MAIL_LABEL}(?:\.{_MAIL_LABEL})+")
# The label of a wildcard, the leftmost one of its owner (RFC 4592, section 2.1.1).
WILDCARD: Prefix = b"\x01*"
ACME_CHALLENGE: Prefix = b"\x0f_acme-challenge"
# Matches valid names without escapes, which can take the fast path.
_COMMON = re.compile(r"(?:[A-Za-z0-9_*-]{1,63}\.)*[A-Za-z0-9_*-]{1,63}\.?")
_PLAIN = frozenset(b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_*/+")
_PLAIN_BYTES = bytes(sorted(_PLAIN))


def from_text(text: str, origin: Name | None = None) -> Name:
    r"""Return the wire form of a name in presentation format, with ``\.`` and ``\DDD`` as escapes.

    A name that does not end in a dot is relative to `origin`, or absolute where there is none;
    ``""`` and ``@`` are the origin. Raises ValueError if the text is not a domain name.
    """
    return as_written(text, origin).lower()


def as_written(text: str, origin: Name | None = None) -> bytes:
    """Like `from_text`, but keep the letter case, as names in RDATA do (RFC 4343, 4.1)."""
    if text == ".":
        return ROOT
    if text in ("", "@"):
        if origin is None:
            raise ValueError("the name is empty")
        return origin
    if _COMMON.fullmatch(text):
        labels = text.encode().split(b".")
        absolute = not labels[-1]
        labels = labels[: len(labels) - absolute]
    else:
        labels, absolute = _split(text)
    wire = b"".join(bytes([len(label)]) + label for label in labels)
    wire += ROOT if absolute or origin is None else origin
    if len(wire) > MAX_NAME_BYTES:
        raise ValueError(f"{shortened(text)!r} is longer than {MAX_NAME_BYTES} bytes")
    return wire


def _split(text: str) -> tuple[list[bytes], bool]:
    labels: list[bytes] = []
    label = bytearray()
    index = 0
    ended = False
    while index < len(text):
        char = text[index]
        index += 1
        ended = False
        if char == ".":
            labels.append(_checked(label, text))
            label = bytearray()
            ended = True
        elif char == "\\":
            byte, index = _escape(text, index)
            label.append(byte)
        elif char.isascii() and char.isprintable() and char != " ":
            label.append(ord(char))
        else:
            raise ValueError(
                f"{shortened(text)!r} has a character that is not allowed in a name: {char!r}"
            )
    if not ended:
        labels.append(_checked(label, text))
    return labels, ended


def _escape(text: str, index: int) -> tuple[int, int]:
    digits = text[index : index + 3]
    if len(digits) == 3 and digits.isascii() and digits.isdigit():
        if int(digits) > 255:
            raise ValueError(f"{shortened(text)!r} has an escape over \\255")
        return int(digits), index + 3
    if not digits or digits[0].isdigit() or not digits[0].isascii():
        raise ValueError(f"{shortened(text)!r} has an unfinished escape")
    return ord(digits[0]), index + 1


def _checked(label: bytearray, text: str) -> bytes:
    if not label:
        raise ValueError(f"{shortened(text)!r} has an empty label")
    if len(label) > MAX_LABEL_BYTES:
        raise ValueError(f"{shortened(text)!r} has a label longer than {MAX_LABEL_BYTES} bytes")
    return bytes(label)


def to_text(name: Name) -> str:
    """Return a name in presentation format with its final dot; special bytes are escaped."""
    if name == ROOT:
        return "."
    name_labels = labels(name)
    if not b"".join(name_labels).translate(None, _PLAIN_BYTES):
        # Fast path without escapes: one message may list a hundred thousand names.
        return b".".join(name_labels).decode() + "."
    return "".join(_label_text(label) + "." for label in name_labels)


def to_bare_text(name: Name) -> str:
    """Return a name in presentation format without its final dot."""
    return to_text(name).removesuffix(".")


def prefix_to_text(prefix: Prefix) -> str:
    """Return a prefix in presentation format, as a configuration writes it (``""``: apex)."""
    return to_bare_text(prefix + ROOT)


def _label_text(label: bytes) -> str:
    return "".join(
        chr(byte)
        if byte in _PLAIN
        else "\\" + chr(byte)
        if 0x21 <= byte <= 0x7E
        else f"\\{byte:03d}"
        for byte in label
    )


def labels(name: Name) -> list[bytes]:
    """Return the labels of a name, leftmost first, without the root label."""
    name_labels = []
    index = 0
    while index < len(name) and name[index]:
        name_labels.append(name[index + 1 : index + 1 + name[index]])
        index += 1 + name[index]
    return name_labels


def suffix_offsets(name: Name) -> Iterator[int]:
    """Yield the offsets at which `name` and each of its ancestors start; the root comes last."""
    index = 0
    while name[index]:
        yield index
        index += 1 + name[index]
    yield index


def canonical(name: Name | Prefix) -> tuple[bytes, ...]:
    """Return a sort key for the canonical order of names (RFC 4034, section 6.1)."""
    return tuple(reversed(labels(name)))


def sort_key(prefix: Prefix) -> bytes:
    """Return a key whose byte order is the canonical DNS order, so that C can use memcmp."""
    # Labels end in byte 0, so a label sorts before longer ones; bytes 0 and 1 are escaped.
    return b"".join(
        label.replace(b"\1", b"\1\2").replace(b"\0", b"\1\1") + b"\0"
        for label in reversed(labels(prefix + ROOT))
    )


def is_below(name: Name, ancestor: Name) -> bool:
    """Return whether `name` is `ancestor` or below it; both are wire names."""
    cut = len(name) - len(ancestor)
    return cut >= 0 and name[cut:] == ancestor and cut in set(suffix_offsets(name))


def is_mail_domain(text: str) -> bool:
    """Return whether a name is valid in EHLO (RFC 5321, section 4.1.2) and has a dot."""
    return len(text) < MAX_NAME_BYTES and _MAIL_DOMAIN.fullmatch(text) is not None
