"""Converts the configuration's domain names (relative, absolute or IDN) to wire format.

Only this module imports idna (IDNA 2008; RFC 5890 to 5893, with the lowercasing of UTS 46).
"""

import re

from rrdns.config.document import Tree
from rrdns.config.scalars import any_address, shown, text
from rrdns.model.names import (
    MAX_LABEL_BYTES,
    ROOT,
    Name,
    Prefix,
    as_written,
    from_text,
    is_below,
    labels,
    to_bare_text,
)

# Characters that UTS 46 treats as dots in a name: the ideographic, fullwidth and halfwidth stops.
_DOTS = str.maketrans("\u3002\uff0e\uff61", "...")
# Matches the unquoted local part of a mail address (Dot-string in RFC 5321, section 4.1.2).
_LOCAL_PART = re.compile(r"[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+(?:\.[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+)*")
_MAX_LOCAL_PART_BYTES = 64
_IPV6 = re.compile(r"[0-9a-fA-F]*(?::[0-9a-fA-F]*){2,7}")
_NAME_IT = "write the host's name instead"
_LABEL = re.compile(rb"[a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?", re.IGNORECASE)


class ForbiddenNameError(ValueError):
    """A label is invalid under IDNA 2008, although some registries once sold such names."""


def to_ascii(written: str) -> str:
    """Return text with its internationalised labels as A-labels; ASCII labels do not change.

    Raises ForbiddenNameError for a label that IDNA 2008 forbids.
    """
    if written.isascii():
        return written
    import idna

    ascii_labels = []
    for label in written.translate(_DOTS).split("."):
        if label.isascii():
            ascii_labels.append(label)
            continue
        if len(label) > MAX_LABEL_BYTES:
            raise ValueError(f"{shown(written)} has a label longer than {MAX_LABEL_BYTES} bytes")
        try:
            ascii_labels.append(idna.encode(label, uts46=True).decode())
        except (idna.IDNAError, UnicodeError) as error:
            raise ForbiddenNameError(
                f"{shown(written)} is not a valid internationalised name: {error}"
            ) from None
    return ".".join(ascii_labels)


def absolute(written: str) -> Name:
    """Return the wire form of an absolute name, with or without its final dot."""
    return from_text(to_ascii(written))


def from_key(written: str, apex: Name) -> Name:
    """Parse a key of `hosts` or `records`: it is relative to the zone unless it ends in a dot.

    Raises ValueError for a name outside the zone.
    """
    name = from_text(to_ascii(written), apex)
    if not is_below(name, apex):
        raise ValueError(f"{shown(written)} is not in this zone")
    return name


def from_value(written: str, apex: Name | None) -> Name:
    """Parse a name in a YAML value: it is relative to the zone unless it contains a dot.

    In a profile (`apex` is None) every value is absolute. A value without a dot is refused there,
    because it would be a top-level domain.
    """
    return value_as_written(written, apex).lower()


def value_as_written(written: str, apex: Name | None) -> bytes:
    """Like `from_value`, but preserve the case of the name, for use in RDATA."""
    ascii_text = to_ascii(written)
    if "." in ascii_text:
        name = as_written(ascii_text)
        if name != ROOT and labels(name)[-1].isdigit():
            raise ValueError(
                f"{shown(written)} is an IP address or part of one, not a name: {_NAME_IT}"
            )
        return name
    if _IPV6.fullmatch(ascii_text):
        raise ValueError(f"{shown(written)} is an IP address, not a name: {_NAME_IT}")
    if apex is None:
        if ascii_text in ("", "@"):
            raise ValueError("the name is empty: write an absolute name")
        raise ValueError(f"{written!r} has no dot: write the name in full")
    return as_written(ascii_text, apex)


def spf_include(value: Tree) -> Name:
    """Read the name that SPF records should include, with or without ``include:`` before it."""
    return absolute(text(value).removeprefix("include:"))


def host_name(value: Tree) -> Name:
    """Read a fully qualified host name."""
    return check_hostname(from_value(text(value), None))


def helo(value: Tree) -> str:
    """Read the argument of a probe's EHLO: a host name, or an address literal in brackets.

    RFC 5321, section 4.1.3. Other text is refused, because the probe sends it without escaping.
    """
    return _host_or_literal(text(value))


def _host_or_literal(written: str) -> str:
    if written.startswith("[") and written.endswith("]"):
        any_address(written[1:-1].removeprefix("IPv6:"))
        return written
    return to_bare_text(check_hostname(absolute(written)))


def recipient(value: Tree) -> str:
    """Read the recipient of a probe: local part and domain, or only ``postmaster``.

    RFC 5321, sections 4.1.2 and 4.5.1. The probe sends it without escaping, like `helo`.
    """
    written = text(value)
    if written.lower() == "postmaster":
        return written
    local, at, domain = written.rpartition("@")
    if not at or not _LOCAL_PART.fullmatch(local) or len(local) > _MAX_LOCAL_PART_BYTES:
        raise ValueError(f"{shown(written)} is not a mail address such as postmaster@example.com")
    return f"{local}@{_host_or_literal(domain)}"


def prefix(name: Name, apex: Name) -> Prefix:
    """Return the labels of `name` before `apex`."""
    return name[: len(name) - len(apex)]


def check_hostname(name: Name) -> Name:
    """Return the name if its labels have only letters, digits, hyphens and underscores.

    Raises ValueError otherwise. The rule is that of RFC 1123, section 2.1, except that real host
    names sometimes contain underscores. Letter case is preserved.
    """
    if name == ROOT:
        raise ValueError("'.' (the DNS root) is not a host name")
    for label in labels(name):
        if not _LABEL.fullmatch(label):
            raise ValueError(
                f"{label.decode('ascii', 'backslashreplace')!r} cannot be part of a host name:"
                " use letters, digits and hyphens, with no hyphen first or last"
            )
    return name
