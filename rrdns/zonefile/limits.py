"""The limits of a zone file, which docs/security.md lists.

Parsing a million records takes most of a minute, and a short file can expand to many more. So a
file's lines, records and characters are counted before any record is parsed. The counts include
everything that `$INCLUDE` and `$GENERATE` add.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from posixpath import normpath
from typing import Final

from rrdns.model.errors import Problem
from rrdns.zonefile.exports import without_zone
from rrdns.zonefile.generate import generate, numbers
from rrdns.zonefile.lines import MAX_ENTRY_CHARACTERS, decode, entries, first_word

MAX_INCLUDE_DEPTH: Final = 10
MAX_INCLUDES: Final = 10_000
MAX_GENERATED: Final = 262_144
MAX_RECORDS: Final = 1_000_000
# The line limit is generous, because a signed zone has about ten lines for each signature.
MAX_LINES: Final = 5_000_000
MAX_CHARACTERS: Final = 128 << 20
MAX_BAD_LINES: Final = 10_000

_EXPANDING = re.compile(r"\$(?:INCLUDE|GENERATE)", re.IGNORECASE)
# The start of a line with an owner name and a second word.
_OWNER_LINE = re.compile(r"\n[\w@*]\S*[ \t]")
# An indented line that ends with a closing parenthesis, and so ends a record.
_CLOSING_LINE = re.compile(r"\n[ \t][^\n;#)]*+\)[ \t\r]*+(?=\n)")
_GENERATE_LINE = re.compile(r"\n\$GENERATE[ \t]", re.IGNORECASE)
# The start of a line that is neither empty nor a comment. Outside parentheses each such line is a
# separate entry, so counting matches is a cheap way to count entries.
_ENTRY_LINE = re.compile(r"\n[ \t]*+[^\s;]")

Include = Callable[[str, str], tuple[str, bytes]]
"""Loads an `$INCLUDE`: (name, including file) -> (file name for messages, content).

Raises ValueError with a message for the operator.
"""


class IncludedFiles:
    """Loads the files that one zone includes, each only once."""

    def __init__(self, include: Include) -> None:
        self._include = include
        self._texts: dict[tuple[str, str], tuple[str, str]] = {}
        self._errors: dict[tuple[str, str], str] = {}

    def load(self, name: str, open_files: Sequence[str]) -> tuple[str, str]:
        """Return the name and text of an included file; `open_files` is the chain of includers.

        Raises ValueError if the file is unreadable, nested too deeply, or part of a cycle.
        """
        if len(open_files) > MAX_INCLUDE_DEPTH:
            raise ValueError(f"$INCLUDE is nested deeper than {MAX_INCLUDE_DEPTH} files")
        key = name.strip('"'), open_files[-1]
        if key not in self._texts and key not in self._errors:
            try:
                file, data = self._include(*key)
                self._texts[key] = file, decode(data)
            except ValueError as error:
                self._errors[key] = str(error)
        if key in self._errors:
            raise ValueError(self._errors[key])
        file, text = self._texts[key]
        if normpath(file) in map(normpath, open_files):
            raise ValueError(f"{file} includes itself")
        return file, text


def exceeded_limit(text: str, file: str, included: IncludedFiles | None) -> Problem | None:
    """Return an error for the first size limit that a zone file exceeds, or None.

    If `included` is None, `$INCLUDE` and `$GENERATE` are not expanded.
    """
    is_short = len(text) <= MAX_CHARACTERS and _count_lines(text) < MAX_RECORDS
    if is_short and not _EXPANDING.search(text):
        return None
    try:
        _Totals(included).add_file(text, (file,))
    except _LimitError as error:
        return error.problem
    return None


class _LimitError(Exception):
    def __init__(self, file: str, line: int, amount: str) -> None:
        message = f"the zone exceeds the limit of {amount}"
        self.problem = Problem(file, line, 1, "", message)


def _count_lines(text: str) -> int:
    return text.count("\n") or text.count("\r")


def _limit_matches(matches: Iterator[re.Match[str]], limit: int, file: str, amount: str) -> None:
    """Raise _LimitError, with the line of the first surplus match, if there are over `limit`."""
    if surplus := next(islice(matches, limit, None), None):
        raise _LimitError(file, surplus.string.count("\n", 0, surplus.end()) + 1, amount)


def _outline(text: str, file: str) -> tuple[int, list[tuple[int, str]]]:
    """Return a file's number of records, and the line and text of each $INCLUDE and $GENERATE.

    Raises _LimitError if this file alone has too many records.
    """
    too_many = f"{MAX_RECORDS:,} records"
    # Splitting a text into entries is slow, so first count the kinds of lines that each stand for
    # at least one record.
    _limit_matches(_OWNER_LINE.finditer(text), MAX_RECORDS, file, too_many)
    if text.count(")") > MAX_RECORDS:
        _limit_matches(_CLOSING_LINE.finditer(text), MAX_RECORDS, file, too_many)
    generated = f"{MAX_GENERATED:,} records from $GENERATE"
    _limit_matches(_GENERATE_LINE.finditer(text), MAX_GENERATED, file, generated)
    # The text after the last parenthesis and the last directive has one record on each line.
    end = text.find("\n", max(text.rfind(")"), text.rfind("$"), 0))
    end = len(text) if end < 0 else end
    records, directives = 0, []
    for entry in entries(text[: end + 1]):
        directive = without_zone(entry.text) if entry.text[0] == "[" else entry.text
        if _EXPANDING.match(directive):
            directives.append((entry.line, directive))
        records += directive[0] != "$"
        if records > MAX_RECORDS:
            raise _LimitError(file, entry.line, too_many)
    for match in _ENTRY_LINE.finditer(text, end):
        records += 1
        if records > MAX_RECORDS:
            raise _LimitError(file, text.count("\n", 0, match.end()) + 1, too_many)
    return records, directives


@dataclass(slots=True)
class _Totals:
    """Counts a zone's contents. Syntax errors are skipped, because the reader reports them."""

    included: IncludedFiles | None
    characters: int = 0
    lines: int = 0
    records: int = 0
    generated: int = 0
    includes: int = 0
    # A file may be included thousands of times, but is split into entries only once.
    _outlines: dict[str, tuple[int, list[tuple[int, str]]]] = field(default_factory=dict)

    def add_file(self, text: str, open_files: Sequence[str]) -> None:
        file = open_files[-1]
        self.characters += len(text)
        self.lines += _count_lines(text)
        self._check(file, 1)
        if text not in self._outlines:
            self._outlines[text] = _outline(text, file)
        records, directives = self._outlines[text]
        self.records += records
        self._check(file, 1)
        if self.included is not None:
            for line, directive in directives:
                with suppress(ValueError):
                    self._expand(directive, self.included, open_files, line)
                self._check(file, line)

    def _expand(
        self, directive: str, included: IncludedFiles, open_files: Sequence[str], line: int
    ) -> None:
        word, rest = first_word(directive)
        if word.upper() == "$INCLUDE":
            self.includes += 1
            self._check(open_files[-1], line)
            file, text = included.load(first_word(rest)[0], open_files)
            self.add_file(text, (*open_files, file))
            return
        count = len(numbers(rest))
        self.generated += count
        self.records += count
        length = len(next(generate(rest)))
        if length > MAX_ENTRY_CHARACTERS:
            amount = f"{MAX_ENTRY_CHARACTERS:,} characters in a record"
            raise _LimitError(open_files[-1], line, amount)
        self.characters += count * length

    def _check(self, file: str, line: int) -> None:
        for count, limit, unit in (
            (self.includes, MAX_INCLUDES, "$INCLUDE directives"),
            (self.generated, MAX_GENERATED, "records from $GENERATE"),
            (self.records, MAX_RECORDS, "records"),
            (self.lines, MAX_LINES, "lines"),
            (self.characters, MAX_CHARACTERS, "characters"),
        ):
            if count > limit:
                raise _LimitError(file, line, f"{limit:,} {unit}")
