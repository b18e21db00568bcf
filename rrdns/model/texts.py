"""Decodes text files saved by various editors, and makes untrusted text safe to print."""

import re

_UTF_8_MARK = b"\xef\xbb\xbf"
_UTF_16_MARKS = (b"\xff\xfe", b"\xfe\xff")
_UTF_32_MARKS = (b"\xff\xfe\0\0", b"\0\0\xfe\xff")
_FIRST_BYTES = 8
# Spreadsheet error values such as #N/A, in English, German and French.
_FAILED_CELL = re.compile(
    rb"#(?:N/?A|NV|NAME\?|NOM\?|REF!|BEZUG!|VALUE!|WERT!|VALEUR!|NULL!|DIV/0!)\s*(?:[,;|]|$)"
)
_SHOWN_CHARACTERS = 60
# C0 without tab and line feed, DEL, C1, Unicode's line ends, and overrides of the text direction.
_CONTROL = re.compile("[\0-\x08\v-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


def shortened(text: str) -> str:
    """Truncate a text to 60 characters for a message, marking the cut with "..."."""
    return text if len(text) <= _SHOWN_CHARACTERS else text[: _SHOWN_CHARACTERS - 3] + "..."


def printable(text: str, characters: int = _SHOWN_CHARACTERS) -> str:
    """Truncate untrusted text for a log or terminal, and replace control characters by "?"."""
    short = text if len(text) <= characters else text[: characters - 3] + "..."
    return short if short.isprintable() else "".join(c if c.isprintable() else "?" for c in short)


def escaped(text: str) -> str:
    """Return untrusted text in full on one line, with unprintable characters escaped."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in text)


def escape_controls(text: str) -> str:
    """Escape the control characters other than tab and line feed; JSON keeps its meaning."""
    return _CONTROL.sub(lambda control: f"\\u{ord(control[0]):04x}", text)


def without_comment(line: bytes) -> bytes:
    """Strip the ``#`` comment from a line of a domain list.

    A spreadsheet error such as ``#N/A`` is kept: it marks a row whose domain name was lost.
    """
    return line if _FAILED_CELL.match(line) else line.partition(b"#")[0]


def in_utf_8(data: bytes) -> bytes:
    """Convert a text file from UTF-16 or UTF-32 to UTF-8, and drop any byte-order mark.

    Some Windows editors and PowerShell write UTF-16, and some programs omit the mark. Data in any
    other encoding is returned unchanged.
    """
    encoding = "utf-32" if data.startswith(_UTF_32_MARKS) else _utf_16(data)
    if encoding is not None:
        return data.decode(encoding, "replace").encode()
    return data.removeprefix(_UTF_8_MARK)


def is_utf_16(data: bytes) -> bool:
    """Return whether a text file is in UTF-16."""
    return _utf_16(data) is not None


def _utf_16(data: bytes) -> str | None:
    if data.startswith(_UTF_16_MARKS):
        return "utf-16"
    # Without a byte-order mark, recognize UTF-16 by a NUL in every other byte at the start.
    first = data[:_FIRST_BYTES]
    if len(first) == _FIRST_BYTES and first.count(0) == _FIRST_BYTES // 2:
        return {0: "utf-16-be", 1: "utf-16-le"}.get(_side_of_nuls(first))
    return None


def _side_of_nuls(data: bytes) -> int:
    return 0 if not any(data[::2]) else 1 if not any(data[1::2]) else -1
