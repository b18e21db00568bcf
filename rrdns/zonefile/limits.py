"""The limits of a zone file, which docs/security.md lists.

Parsing a million records takes most of a minute, and a short file can expand to many more. So a
file's lines, records and characters are counted before any record is parsed. The counts include
everything that `$INCLUDE` and `$GENERATE` add.
"""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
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


@dataclass(slots=True)
class _Totals:
    """Counts a zone's contents. Syntax errors are skipped, because the reader reports them."""

    included: IncludedFiles | None
    characters: int = 0
    lines: int = 0
    records: int = 0
    generated: int = 0
    includes: int = 0

    def add_file(self, text: str, open_files: Sequence[str]) -> None:
        file = open_files[-1]
        self.characters += len(text)
        self.lines += _count_lines(text)
        self._check(file, 1)
        for entry in entries(text):
            directive = without_zone(entry.text)
            if not directive.startswith("$"):
                self.records += 1
                if self.records > MAX_RECORDS:
                    self._check(file, entry.line)
            elif self.included is not None and _EXPANDING.match(directive):
                with suppress(ValueError):
                    self._expand(directive, self.included, open_files, entry.line)
                self._check(file, entry.line)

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
        # An invalid directive counts as one record, so that a file of them is refused too.
        self.generated += 1
        count = len(numbers(rest))
        self.generated += count - 1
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
