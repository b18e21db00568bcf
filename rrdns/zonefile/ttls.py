"""The TTLs of a zone file: stated at a record, by `$TTL`, or taken from what stands before."""

import re
from dataclasses import dataclass

from rrdns.model.rrtypes import SOA

_TTL = re.compile(r"(?:[0-9]{1,12}[wdhms]?)+", re.IGNORECASE)
_PART = re.compile(r"([0-9]+)([a-z]?)")
_UNIT_SECONDS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}


def seconds(text: str) -> int | None:
    """Return the seconds of a TTL such as ``3600`` or ``1h30m``, None if the text is none."""
    if not _TTL.fullmatch(text):
        return None
    return sum(int(number) * _UNIT_SECONDS[unit] for number, unit in _PART.findall(text.lower()))


@dataclass(slots=True)
class Ttls:
    """The TTL of each record of a file, in its order; `default` is that of `$TTL`."""

    default: int | None = None
    _last: int | None = None

    def of(self, stated: int | None, rrtype: int, rdata: bytes) -> int:
        """Return the TTL of the next record; raises ValueError if nothing says it."""
        if stated is not None:
            self._last = stated
            return stated
        if self.default is None and self._last is None and rrtype == SOA:
            # Older files than $TTL, and those of Windows: the SOA's minimum is the default.
            self.default = int.from_bytes(rdata[-4:], "big")
        found = self._last if self.default is None else self.default
        if found is None:
            raise ValueError("no TTL is stated up to here: begin the file with $TTL 3600")
        return found
