"""Text files as editors save them, and texts of others in messages."""

import re

_UTF_8_MARK = b"\xef\xbb\xbf"
_UTF_16_MARKS = (b"\xff\xfe", b"\xfe\xff")
_UTF_32_MARKS = (b"\xff\xfe\0\0", b"\0\0\xfe\xff")
_FIRST_OCTETS = 8
# What spreadsheets have in a cell whose formula found nothing, in English, German and French.
_FAILED_CELL = re.compile(
    rb"#(?:N/?A|NV|NAME\?|NOM\?|REF!|BEZUG!|VALUE!|WERT!|VALEUR!|NULL!|DIV/0!)\s*(?:[,;|]|$)"
)
_SHOWN_CHARACTERS = 60


def shortened(text: str) -> str:
    """Return the beginning of a text that is too long for a message."""
    return text if len(text) <= _SHOWN_CHARACTERS else text[: _SHOWN_CHARACTERS - 3] + "..."


def printable(text: str, characters: int = _SHOWN_CHARACTERS) -> str:
    """Return a text of others for a log or terminal: short, and with no control characters."""
    short = text if len(text) <= characters else text[: characters - 3] + "..."
    return short if short.isprintable() else "".join(c if c.isprintable() else "?" for c in short)


def escaped(text: str) -> str:
    """Return a whole text of others as one line, with escapes for what is not printable."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in text)


def without_comment(line: bytes) -> bytes:
    """Return a line of a list up to its first ``#``.

    ``#N/A`` alone is no comment: a row of a spreadsheet has lost its name there.
    """
    return line if _FAILED_CELL.match(line) else line.partition(b"#")[0]


def in_utf_8(data: bytes) -> bytes:
    """Return a text file's octets in UTF-8 and without a byte-order mark.

    Some editors of Windows and its PowerShell write UTF-16, and some programs do without that mark.
    All other octets stay as they are.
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
    # No other text has a NUL beside each of its first letters.
    first = data[:_FIRST_OCTETS]
    if len(first) == _FIRST_OCTETS and first.count(0) == _FIRST_OCTETS // 2:
        return {0: "utf-16-be", 1: "utf-16-le"}.get(_side_of_nuls(first))
    return None


def _side_of_nuls(octets: bytes) -> int:
    return 0 if not any(octets[::2]) else 1 if not any(octets[1::2]) else -1
