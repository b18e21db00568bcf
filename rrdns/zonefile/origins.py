"""What the names of a zone file are relative to, also in exports without the dots at their ends."""

from dataclasses import dataclass

from rrdns.model.names import ROOT, Name
from rrdns.model.rrtypes import SOA


class NamelessError(ValueError):
    """A name is relative, but the origin is unknown, so reading cannot continue."""


@dataclass(frozen=True, slots=True)
class Origin:
    """The origin at one place of a file; `name` is None if nobody has said it.

    `apex` is that of a file whose names are complete, but lack the last dot. Some of them may be
    short all the same: `www` beside `shop.test`.
    """

    name: Name | None
    apex: Name | None = None

    def after(self, word: str) -> "Origin":
        """Return what the first name of a file says; raises NamelessError."""
        if self.name is not None or word.endswith("."):
            return self
        if "." not in word:
            raise NamelessError("the file does not say what its names are relative to")
        return Origin(ROOT, ROOT)

    def at_soa(self, owner: Name) -> "Origin":
        """Return what the SOA of the zone says."""
        if self.name is None:
            return Origin(owner)
        return self if self.apex is None else Origin(ROOT, owner)

    def of(self, word: str) -> Name | None:
        """Return what a name is relative to."""
        return self.name if self.apex is None or "." in word else self.apex

    def of_data(self, rrtype: int, text: str) -> Name:
        """Return what a name in the data of a record is relative to."""
        if self.apex is None:
            return self.name or ROOT
        words = text.split() or [""]
        return self.apex if "." not in words[0 if rrtype == SOA else -1] else ROOT
