"""RFC 1035 zone files to RRsets, with every problem at its line.

This module opens no files: octets and the function for `$INCLUDE` are arguments. The
syntax is that of RFC 1035, section 5, and RFC 2308, section 4, as BIND reads it.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

from rrdns.model.canonical import canonical_rdata
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import ROOT, Name, to_text
from rrdns.model.rrtypes import (
    META_TYPES,
    RRSIG,
    SIGNING_TYPES,
    SINGLE_TYPES,
    SOA,
    SPECIAL_TYPES,
    type_number,
    type_text,
)
from rrdns.model.zones import MAX_TTL_SECONDS, RRset
from rrdns.zonefile.exports import (
    LEAD_ON,
    in_comments,
    is_aside,
    is_page,
    meant_owner,
    without_zone,
)
from rrdns.zonefile.generate import generate
from rrdns.zonefile.lines import decode, entries, first_word, other_format, without_other_comment
from rrdns.zonefile.origins import NamelessError, Origin
from rrdns.zonefile.rdata import in_words, name_from_text, read_rdata
from rrdns.zonefile.remarks import remark
from rrdns.zonefile.ttls import Ttls, seconds

_MAX_INCLUDES: Final = 10
_MAX_SHOWN: Final = 60
_MAX_NUMBER: Final = 0xFFFFFFFF
_CLASSES: Final = frozenset({"IN", "CH", "HS", "CLASS1", "CLASS3", "CLASS4"})
# A file of records for the configuration has no directives beside $ORIGIN and $TTL.
_UNSUPPORTED: Final = {
    "$INCLUDE": "put the records of the other file into this one",
    "$GENERATE": "write the records out",
}


Include = Callable[[str, str], tuple[str, bytes]]
"""From the name in an `$INCLUDE` and the file that has it, to the file's shown name and octets.

Raises ValueError in an operator's words."""


@dataclass(frozen=True, slots=True)
class FileRRset:
    """One RRset, with the place of its first record, or of one too many (lines count from 1)."""

    owner: Name
    rrset: RRset
    line: int
    file: str = ""


@dataclass(frozen=True, slots=True)
class ZoneText:
    """The contents of a zone file: `apex` is the owner of its first SOA, None without a SOA.

    Problems that are warnings left nothing out. `nameless`: the file was not read further, since
    it does not say what its names are relative to. `specials` are those problems that only say that
    a record is of no DNS type, such as ALIAS, each with the record's owner. `remarks` are warnings
    about what was read, but hardly meant.
    """

    apex: Name | None
    rrsets: list[FileRRset]
    problems: list[Problem]
    nameless: bool = False
    specials: Sequence[tuple[Name, Problem]] = ()
    remarks: Sequence[Problem] = ()


@dataclass(slots=True)
class _Set:
    line: int
    file: str
    ttl_seconds: int
    block: int
    rdatas: dict[bytes, bytes] = field(default_factory=dict)


def read_zone(
    data: bytes | str,
    file: str,
    origin: Name | None,
    *,
    default_ttl_seconds: int | None = None,
    include: Include | None = None,
) -> ZoneText:
    """Read a whole zone file; `origin` is None if only the file has the zone's name.

    A record without a TTL has that of `$TTL`, else `default_ttl_seconds`, else the last one stated
    before it, else the SOA's minimum. If the TTLs of one RRset differ (RFC 2181, section 5.2), one
    counts, with a warning: as in BIND, the first, or the last if other names stand between.
    `$INCLUDE` and `$GENERATE` are read where there is `include`. After a broken entry the reading
    continues with the next one.
    """
    why = other_format(data) if isinstance(data, bytes) else None
    if why is not None:
        return ZoneText(None, [], [Problem(file, 1, 1, "", why)])
    reader = _Reader(file, origin, default_ttl_seconds, include)
    text = decode(data) if isinstance(data, bytes) else data
    reader.read(text)
    if include is not None and reader.apex is not None:
        reader.read_comments(text, reader.apex)
    rrsets = [
        FileRRset(
            owner,
            RRset(rrtype, found.ttl_seconds, tuple(found.rdatas.values())),
            found.line,
            found.file,
        )
        for (owner, rrtype), found in reader.sets.items()
    ]
    problems, specials = reader.problems, reader.specials
    return ZoneText(reader.apex, rrsets, problems, reader.nameless, specials, reader.remarks)


class _Reader:
    """Reads entry by entry; omitted fields are taken from the entry before."""

    def __init__(
        self, file: str, origin: Name | None, default_ttl: int | None, include: Include | None
    ) -> None:
        self.apex: Name | None = None
        self.sets: dict[tuple[Name, int], _Set] = {}
        self.problems: list[Problem] = []
        self.specials: list[tuple[Name, Problem]] = []
        self.remarks: list[Problem] = []
        self.nameless = False
        self._told: set[str] = set()
        self._file, self._line, self._depth = file, 0, 0
        self._origin, self._owner = Origin(origin), origin
        self._ttls = Ttls(default_ttl)
        # Records of one name that stand together are a block.
        self._last_owner, self._block = ROOT, 0
        self._include = include

    def read(self, text: str) -> None:
        for entry in entries(text):
            self._line = entry.line
            try:
                if entry.problem is not None:
                    self._owner = self._owner if entry.text[0].isspace() else b""
                    raise ValueError(entry.problem)
                self._entry(entry.text)
            except Exception as error:
                if self._is_read_without_comment(entry.text):
                    continue
                # dnspython's exceptions vary, and often say what is missing, but not where.
                shown = " ".join(entry.text.split())
                shown = shown if len(shown) <= _MAX_SHOWN else f"{shown[:_MAX_SHOWN]}..."
                self._problem(f"{in_words(error)}: {shown}")
                if isinstance(error, NamelessError):
                    self.nameless = True
                    return

    def read_comments(self, text: str, apex: Name) -> None:
        """Tell of names whose only addresses are those that the owner's server makes."""
        for line, owner, kind in in_comments(text, apex):
            if not any((owner, rrtype) in self.sets for rrtype in LEAD_ON):
                self._line = line
                self._leave_out(owner, kind, "no DNS type")

    def _is_read_without_comment(self, text: str) -> bool:
        """Try an entry again if it has a comment as others write them; return whether it helped."""
        rest = without_other_comment(text)
        if rest is None:
            return False
        try:
            if rest.strip():
                self._entry(rest)
        except Exception:
            return False
        self._tell_once("has a comment of another kind: in zone files, comments begin with a ;")
        return True

    def _problem(self, message: str, severity: Severity = Severity.ERROR) -> None:
        self.problems.append(Problem(self._file, self._line, 1, "", message, severity))

    def _tell_once(self, message: str) -> None:
        """Warn of something that a file has in many lines or in none."""
        if message not in self._told:
            self._told.add(message)
            found = Problem(self._file, self._line, 1, "", f"this line {message}", Severity.WARNING)
            self.remarks.append(found)

    def _entry(self, text: str) -> None:
        if text[0] == "[":
            text = without_zone(text)
        if text[0] == "$":
            word, rest = first_word(text)
            self._directive(word.upper(), rest)
            return
        if text[0].isspace():
            self._owner = self._origin.name if self._owner is None else self._owner
            if not self._owner:
                raise ValueError("no owner stands before this record")
        else:
            word, text = first_word(text)
            self._owner = b""  # The next records are not those of the name before a broken one.
            self._owner = self._name(meant_owner(word))
        self._record(self._owner, text)

    # --- records ------------------------------------------------------------------------------

    def _record(self, owner: Name, text: str) -> None:
        ttl: int | None = None
        while True:
            word, text = first_word(text)
            upper = word.upper()
            if (stated := seconds(word)) is not None:
                ttl = stated
            elif upper in _CLASSES:
                if upper not in ("IN", "CLASS1"):
                    raise ValueError(f"the class {word} is not served: only IN is")
            elif not is_aside(word):
                break
        if upper in SPECIAL_TYPES or is_page(f"{word}{text}"):
            what = "no DNS type" if upper in SPECIAL_TYPES else "a page of GoDaddy, and no address"
            self._leave_out(owner, upper, what)
            return
        try:
            rrtype = type_number(word)
        except ValueError as error:
            # A title above the zone, most likely.
            hint = "" if self.sets else ", and a comment begins with a ;"
            raise ValueError(f"{error}{hint}") from None
        if rrtype in META_TYPES:
            self._problem(f"{type_text(rrtype)} is not a type that a zone can hold")
            return
        if rrtype == SOA:
            self._origin = self._origin.at_soa(owner)
        text = text.strip()
        # Whoever signs a zone makes its signatures anew.
        is_made = rrtype in SIGNING_TYPES
        origin = self._origin.of_data(rrtype, text)
        rdata = text.lower().encode() if is_made else read_rdata(rrtype, text, origin)
        if why := remark(rrtype, text):
            self._tell_once(why)
        if rrtype == SOA:
            self.apex = self.apex or owner
        self._add(owner, rrtype, self._ttls.of(ttl, rrtype, rdata), rdata)

    def _leave_out(self, owner: Name, kind: str, what: str) -> None:
        shown = to_text(owner)
        self._problem(f"{kind} at {shown} is {what}: give the name A and AAAA records")
        self.specials.append((owner, self.problems[-1]))

    def _add(self, owner: Name, rrtype: int, ttl: int, rdata: bytes) -> None:
        if ttl > MAX_TTL_SECONDS:
            told = f"the TTL {ttl} is over {MAX_TTL_SECONDS} (RFC 2181, section 8)"
            if ttl > _MAX_NUMBER:
                self._problem(told)
                return
            self._problem(f"{told}, so it counts as 0", Severity.WARNING)
            ttl = 0
        if owner != self._last_owner:
            self._last_owner, self._block = owner, self._block + 1
        new = _Set(self._line, self._file, ttl, self._block)
        found = self.sets.setdefault((owner, rrtype), new)
        # Each signature has the TTL of what it signs (RFC 4034, section 3).
        if found.ttl_seconds != ttl and rrtype != RRSIG:
            self._problem(
                f"the TTL {ttl} differs from {found.ttl_seconds} of the same RRset in line"
                f" {found.line} (RFC 2181, section 5.2)",
                Severity.WARNING,
            )
            if found.block != self._block:
                found.ttl_seconds, found.block = ttl, self._block
        # Equal records count once (RFC 2181, section 5); the first spelling of names is kept.
        key = canonical_rdata(rrtype, rdata)
        if rrtype in SINGLE_TYPES and key not in found.rdatas:
            # Whoever leaves it out names its line.
            found.line, found.file = self._line, self._file
        found.rdatas.setdefault(key, rdata)

    def _name(self, text: str) -> Name:
        self._origin = self._origin.after(text)
        return name_from_text(text, self._origin.of(text))

    # --- directives ---------------------------------------------------------------------------

    def _directive(self, word: str, rest: str) -> None:
        include = self._include
        if include is None and word in _UNSUPPORTED:
            self._problem(f"{word} is not supported: {_UNSUPPORTED[word]}")
        elif word == "$TTL":
            default = seconds(first_word(rest)[0])
            if default is None:
                raise ValueError("$TTL needs a number of seconds, or a time such as 1h")
            self._ttls.default = default
        elif word == "$ORIGIN":
            self._origin = Origin(self._name(first_word(rest)[0]))
        elif word == "$INCLUDE" and include is not None:
            self._read_other(include, *first_word(rest))
        elif word == "$GENERATE":
            for line in generate(rest):
                self._entry(line)
        elif word != "$DATE":  # which BIND writes for caches
            raise ValueError("no such directive: there are $TTL, $ORIGIN, $INCLUDE and $GENERATE")

    def _read_other(self, include: Include, name: str, rest: str) -> None:
        if self._depth == _MAX_INCLUDES:
            raise ValueError(f"$INCLUDE goes deeper than {_MAX_INCLUDES} files")
        shown, data = include(name.strip('"'), self._file)
        before = self._file, self._line, self._origin, self._owner
        if rest.strip():
            self._origin = Origin(self._name(first_word(rest)[0]))
        self._file, self._depth = shown, self._depth + 1
        self.read(decode(data))
        self._depth -= 1
        # The included file does not change the origin of this one (section 5.1).
        self._file, self._line, self._origin, self._owner = before
