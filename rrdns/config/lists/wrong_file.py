"""Recognizes files mistaken for a domain list (archives, JSON, tables), and suggests a fix."""

import re
from itertools import zip_longest
from typing import NamedTuple

_BEGINNINGS = (
    (b"\x1f\x8b", "compressed with gzip: unpack it first"),
    (b"BZh", "compressed with bzip2: unpack it first"),
    (b"\xfd7zXZ", "compressed with xz: unpack it first"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd: unpack it first"),
    (b"PK\x03\x04", "a spreadsheet or ZIP archive: save the column with the domains as text"),
    (b"\xd0\xcf\x11\xe0", "a spreadsheet: save the column with the domains as text"),
    (b"7z\xbc\xaf", "a compressed archive: unpack it first"),
    (b"Rar!", "a compressed archive: unpack it first"),
    (b"{\\rtf", "an RTF document: save the domains as text"),
    (b"%PDF", "a PDF document: save the domains as text"),
    (b"SQLite format 3\0", "an SQLite database: read it with an `sql` source"),
)
_ARCHIVE_AT, _ARCHIVE = 257, b"ustar"
_JSON = re.compile(rb"\s*(?:\[\s*[\[{\"]|\{\s*[\"}])")
_MARKUP = re.compile(rb"\s*<[!?a-zA-Z]")
_FORM = re.compile(rb"\s*[\w.-]+(?:\[\])?=[^&\s]*(?:&[\w.-]+(?:\[\])?=\S*)?\s*")
# Matches the separator lines that psql, mysql, sqlite3 and PowerShell print in a table.
_RULE = re.compile(
    rb"[-+|][-+| ]{2,}[-+|]|\*{4,} \d+\. row \*{4,}|-\[ RECORD \d+ \][-+]*"
    rb"|(?:\xe2[\x94\x95][\x80-\xbf]){4,}"
)
_SEPARATORS = {
    b";": "semicolons",
    b"\t": "tabs",
    b",": "commas",
    b"|": "bars",
    b":": "colons",
    b" ": "blanks",
}
# The separators that indicate a table; colons and spaces occur in any text.
_OF_TABLES = frozenset({b";", b"\t", b",", b"|"})
_COLUMN = "a list needs one domain per line; to extract a column, use a `command` source with awk"
_QUOTES = b"\"'"
_AROUND = b" \t.:" + _QUOTES
_NAME = re.compile(rb"(?:[\w\x80-\xff-]+\.)+[a-zA-Z\x80-\xff][\w\x80-\xff-]+\.?")
_SAMPLE_BYTES = 1 << 14


class Columns(NamedTuple):
    """A file with several fields on a line; `domains_at` counts from 1, and is 0 if unknown."""

    message: str
    is_table: bool = True
    domains_at: int = 0


def is_json(data: bytes) -> bool:
    """Return whether data begins like a JSON array or object."""
    return _JSON.match(data[:_SAMPLE_BYTES]) is not None


def is_markup(data: bytes) -> bool:
    """Return whether data begins like HTML or XML."""
    return _MARKUP.match(data[:_SAMPLE_BYTES]) is not None


def what_else(data: bytes) -> str | None:
    """Return a message that names the format of an invalid domain list, or None if unknown."""
    found = recognize(data)
    return found.message if isinstance(found, Columns) else found


def recognize(data: bytes) -> Columns | str | None:
    """Return the columns of an invalid domain list, or else a message that names its format."""
    if message := _file_format(data):
        return message
    head = data[:_SAMPLE_BYTES]
    lines = [line.partition(b"#")[0].strip() for line in re.split(rb"[\r\n]+", head)]
    lines = [line for line in lines if line]
    # Only the start of the file was examined, so its last line may be incomplete.
    lines = lines[:-1] if len(data) > _SAMPLE_BYTES and len(lines) > 1 else lines
    return _wrong_layout(lines) or _columns(lines)


def _file_format(data: bytes) -> str | None:
    """Return a message if the file is binary, JSON, markup or form data."""
    for beginning, kind in _BEGINNINGS:
        if data.startswith(beginning):
            return f"this is {kind}"
    if data.startswith(_ARCHIVE, _ARCHIVE_AT):
        return "this is an archive: unpack it first"
    head = data[:_SAMPLE_BYTES]
    if b"\0" in head:
        return "this is not a text file: save the domains as text, one per line"
    if is_json(head):
        return (
            "this is JSON, but a list needs one domain per line: convert it with jq in a"
            " `command` source"
        )
    if is_markup(head):
        return "this is HTML or XML, such as a login page, but a list needs one domain per line"
    if _FORM.fullmatch(head) and (b"&" in head or b"[]=" in head):
        return (
            "this is URL-encoded form data, but a list needs one domain per line: request JSON"
            " instead"
        )
    return None


def _wrong_layout(lines: list[bytes]) -> str | None:
    """Return a message if the names are inside borders, in quotes, or all on one line."""
    if any(_RULE.fullmatch(line) for line in lines):
        return (
            "this is a formatted table with borders: export only the names, as psql -At and mysql"
            " -BN do"
        )
    if 2 * sum(line[:1] in _QUOTES for line in lines) > len(lines) and not any(
        separator in line for line in lines for separator in _SEPARATORS
    ):
        return "all names are in quotes: remove the quotes"
    if len(lines) == 1:
        names = _NAME.findall(lines[0])
        if len(names) > 1 and 2 * len(b"".join(names)) > len(lines[0]):
            return "all names are on one line: write one domain per line"
    return None


def _columns(lines: list[bytes]) -> Columns | None:
    """Return the columns of a table, or None if no separator on most lines indicates one."""
    common = [each for each in _SEPARATORS if 2 * sum(each in line for line in lines) > len(lines)]
    advice = next(filter(None, (_table(lines, separator) for separator in common)), None)
    if advice is None and len(lines) > 1 and common and common[0] in _OF_TABLES:
        word = _SEPARATORS[common[0]]
        return Columns(f"this is a table with {word} between its columns: {_COLUMN}")
    return advice


def _table(lines: list[bytes], separator: bytes) -> Columns | None:
    """Return advice on extracting the domains from a table, or None if no column has any."""
    word = _SEPARATORS[separator]
    rows = [line.split(None if separator == b" " else separator) for line in lines]
    cells = [[cell.strip(_AROUND) for cell in row] for row in rows]
    columns = [sum(map(_is_name, column)) for column in zip_longest(*cells, fillvalue=b"")]
    column = columns.index(max(columns))
    is_prose = separator == b" " and len(rows) == 1 and column > 0
    if 2 * columns[column] < len(rows) or is_prose:
        return None
    if 2 * sum(len(row) > 1 and all(map(_is_name, row)) for row in cells) > len(rows):
        message = f"there are several names on a line, with {word} between them"
        return Columns(f"{message}: write one domain per line", is_table=False)
    mark = {b"\t": r"\t", b" ": ""}.get(separator, separator.decode())
    number = column + 1
    for quote in "\"'":
        if field := _field_in_quotes(lines, cells, column, quote.encode()):
            mark, number = quote, field
    around = '"' if mark == "'" else "'"
    option = f"{around}-F{mark}{around}, " if mark else ""
    head = "" if any(map(_is_name, cells[0])) else "NR > 1 "
    message = (
        f"this is a table with {word} between its columns, and column {column + 1} has the domains:"
        f" extract them with `command: {{run: [awk, {option}'{head}{{print ${number}}}', FILE]}}`"
    )
    return Columns(message, domains_at=column + 1)


def _field_in_quotes(
    lines: list[bytes], cells: list[list[bytes]], column: int, quote: bytes
) -> int:
    """Return the awk field number of the domain column if lines are split at `quote`.

    Returns 0 if the domains are not quoted. Splitting at the quotes removes them from the names.
    The field is counted in a real line, because some exports quote text but not numbers.
    """
    rows = (pair for pair in zip(lines, cells, strict=True) if len(pair[1]) > column)
    line, row = next(pair for pair in rows if _is_name(pair[1][column]))
    place = line.find(quote + row[column] + quote)
    return line.count(quote, 0, place) + 2 if place >= 0 else 0


def _is_name(cell: bytes) -> bool:
    return _NAME.fullmatch(cell) is not None
