"""Splits a zone file into entries, handling comments and parentheses (RFC 1035, section 5.1).

Line ends may be LF, CRLF, CR, or a damaged mixture of them.
"""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from rrdns.model.texts import in_utf_8

# The longest RDATA (65,535 bytes) takes about 263,000 characters if every byte is written as \DDD.
MAX_ENTRY_CHARACTERS: Final = 300_000
TOO_LONG: Final = f"the line or record exceeds the limit of {MAX_ENTRY_CHARACTERS:,} characters"
_UNCLOSED: Final = "a ( is not closed"
MAX_FOREIGN_BYTES: Final = 1_000_000
_SPLIT_CHARACTERS: Final = 1 << 16
# Comment markers of named.conf, shells and SQL. Real names hardly ever begin with them.
OTHER_COMMENTS: Final = ("#", "//", "--", "/*")
_OTHER_COMMENT = re.compile(r"(?:^|\s)(?P<comment>#|//|--|/\*)")
# Magic bytes of binary files that may be mistaken for zone files, each with its error message.
_BINARY: Final = {
    b"\0\0\0\2": "this is BIND's raw format: set masterfile-format text in named.conf, or convert"
    " the file with named-compilezone -f raw -F text",
    b"\0\0\0\3": "this is BIND's map format: convert the file with named-compilezone -f map",
    b"\0\0\0\0": "this file begins with zero bytes: was there a crash while it was written?",
    b";BIND LOG": "this is a BIND journal, not a zone file: leave it out",
    **dict.fromkeys(
        (b"\x1f\x8b", b"PK\3\4", b"7z\xbc\xaf", b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd"),
        "this file is compressed: unpack it",
    ),
}
# Patterns for the start of other export formats. None of them matches a valid record.
_OTHER_TEXTS: Final = {
    "a web page, such as a login page": r"<(?:!doctype|html|\?xml)\b",
    "JSON": r"[\[{]\s*[\[\]{}\"]",
    "YAML, as used by octoDNS": r"---\s*[\r\n]",
    "JavaScript, as used by dnscontrol": r"D\s*\(\s*[\"']|(?:var|const)\s+\w+\s*=|require\(",
    "a part of named.conf": r"(?:zone|options|acl|include)\s+[\"{]",
    "a tinydns data file": r"(?:#[^\n]*\n\s*)*[.&=+@^CZ'-][\w.*-]+:\S*:",
    "a table": r"\"?\w+\"?([,;])\"?\w+\"?\1.*\b(?:type|typ|ttl|value|data|content)\b",
}
_START_BYTES: Final = 1024
_FOREIGN = re.compile("[\udc80-\udcff]")
_WORD = re.compile(r'\s*((?:"(?:[^"\\]|\\.)*"|\\.|[^\s\\])+)')
_GROUPING = re.compile("[();]")
_PARTS = re.compile(r'"(?:[^"\\]|\\.)*"|(?:[^"();\\]|\\.)+|.')


class Entry(NamedTuple):
    """One entry, joined into a single line, with its first line number and any syntax error.

    `text` begins with a space if the entry has no owner of its own. `last_line_at` is the index in
    `text` of the last line that holds more than parentheses and a comment.
    """

    line: int
    text: str
    problem: str | None = None
    last_line_at: int = 0


def decode(data: bytes) -> str:
    r"""Return a zone file's text; a byte that is not UTF-8 becomes ``\DDD``, as in BIND.

    Raises ValueError if more than MAX_FOREIGN_BYTES bytes are not UTF-8, as in a binary file.
    """
    data = in_utf_8(data)
    if data.isascii():
        return data.decode()
    if len(data) - len(data.decode("utf-8", "ignore").encode()) > MAX_FOREIGN_BYTES:
        raise ValueError(
            f"the file exceeds the limit of {MAX_FOREIGN_BYTES:,} bytes that are not UTF-8 text"
        )
    text = data.decode("utf-8", "surrogateescape")
    return _FOREIGN.sub(lambda byte: f"\\{ord(byte[0]) - 0xDC00:03d}", text)


def other_format(data: bytes) -> str | None:
    """Return an error message if a file is recognizably not a zone file, else None."""
    for magic, message in _BINARY.items():
        if data.startswith(magic):
            return message
    start = in_utf_8(data[:_START_BYTES]).decode(errors="replace").lstrip()
    for what, form in _OTHER_TEXTS.items():
        if re.match(form, start, re.IGNORECASE):
            return f"this is {what}, not a zone file: export the zone in BIND format"
    return None


def entries(text: str) -> Iterator[Entry]:
    """Yield the entries of a zone file, without empty lines and comments."""
    start, depth, gathered, last_line_at = 0, 0, "", 0
    problem: str | None = None
    for number, with_ends in numbered_lines(text):
        line = with_ends.strip("\r")
        if len(line) > MAX_ENTRY_CHARACTERS:
            if depth:
                yield Entry(start, gathered, TOO_LONG)
            else:
                yield Entry(number, line[:_START_BYTES], TOO_LONG)
            depth = 0
            continue
        if not depth:
            start, gathered, last_line_at = number, "", 0
            if not _GROUPING.search(line):
                if line.strip():
                    yield Entry(number, line)
                continue
        elif len(gathered) > MAX_ENTRY_CHARACTERS and "(" not in line and ")" not in line:
            # The record is already too long, so only its end matters.
            continue
        is_comment = not depth and line.startswith(OTHER_COMMENTS)
        record, depth, problem = _ungrouped(line, depth)
        if is_comment and (depth or problem):
            depth = 0
            yield Entry(number, line)
            continue
        if len(gathered) <= MAX_ENTRY_CHARACTERS:
            last_line_at = len(gathered) if record.strip() else last_line_at
            gathered += record
        if len(gathered) > MAX_ENTRY_CHARACTERS:
            problem = TOO_LONG
        if not depth and (problem or gathered.strip()):
            yield Entry(start, gathered, problem, last_line_at)
    if depth:
        yield Entry(start, gathered, _UNCLOSED)


def numbered_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield the lines of a text lazily, because a list of them would use far more memory."""
    # Some DOS editors write a Ctrl-Z at the end of the file.
    text = text.removesuffix("\x1a")
    line_end, start, number = "\n" if "\n" in text else "\r", 0, 1
    while start < len(text):
        end = text.find(line_end, start + _SPLIT_CHARACTERS)
        chunk = text[start : len(text) if end < 0 else end]
        yield from enumerate(chunk.split(line_end), number)
        start += len(chunk) + 1
        number += chunk.count(line_end) + 1


def _ungrouped(line: str, depth: int) -> tuple[str, int, str | None]:
    """Strip a line's comment and parentheses; also return the new nesting depth and any error."""
    if '"' not in line and "\\" not in line:
        # Most lines have no quotes or escapes, and need not be split into parts.
        record = line.partition(";")[0]
        if "(" not in record and ")" not in record:
            return record + " ", depth, None
    kept = []
    for part in _PARTS.findall(line):
        if part == ";":
            break
        if part == '"':
            # As in BIND, a quoted string cannot span lines, so parsing resumes on the next one.
            return line, 0, "a double quote is not closed on this line"
        if part == "(":
            depth += 1
            kept.append(" ")
        elif part == ")":
            depth -= 1
            kept.append(" ")
            if depth < 0:
                return line, 0, "a ) has no matching ("
        else:
            kept.append(part)
    return "".join(kept) + " ", depth, None


def without_other_comment(entry: Entry) -> str | None:
    """Strip a `#`, `//`, `--` or `/*` comment from an entry; return None if it has none.

    The comment must be on the entry's last line. A stray parenthesis joins later records to the
    entry, and those must not disappear with the comment.
    """
    text = entry.text
    if entry.problem in (TOO_LONG, _UNCLOSED) or not any(each in text for each in OTHER_COMMENTS):
        return None
    match = _OTHER_COMMENT.search(text)
    if match is None or match.start("comment") < entry.last_line_at:
        return None
    return text[: match.start()]


def first_word(text: str) -> tuple[str, str]:
    """Return the first word of an entry, and what follows it."""
    match = _WORD.match(text)
    if match is None:
        raise ValueError("the line is incomplete")
    return match[1], text[match.end() :]
