"""Detects lists of domains that became much shorter, probably because an export failed.

Such a list is held back: the last good one stays active until an operator accepts the new one.
"""

import shlex
from collections.abc import Container
from dataclasses import dataclass
from typing import TypeAlias

from rrdns.config.lists.domains import as_lines, count_lines, empty_profile, parse_domain_file
from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap, DomainMapBuilder
from rrdns.model.errors import Problem
from rrdns.model.names import Name

# A source's last good list: either parsed, or as text with one domain per line.
LastList: TypeAlias = DomainMap | bytes

# Losing up to this many domains is not suspicious: a person may have removed them.
_FEW = 20


@dataclass(frozen=True, slots=True)
class HeldBackList:
    """A domain list that was not applied.

    `last` is the last good list, which is used instead. `new` is None if the file is unreadable.
    """

    why: str
    last: LastList
    new: DomainMap | None = None

    def text(self) -> bytes:
        """Return the last good list, with one domain on each line."""
        return self.last if isinstance(self.last, bytes) else b"".join(as_lines(self.last))

    def problem(self, name: str, file: str) -> Problem:
        """Return the error that says why the list `name`, read from `file`, was held back."""
        message = (
            f"held back: {self.why}, so the last good list stays active; fix the file, or apply it"
            f" anyway with: rrdns domain accept {shlex.quote(name)}"
        )
        return Problem(file, 1, 1, "", message)


def why_held_back(
    last: LastList, new: DomainMap, max_shrink: int, zones: Container[Name] = ()
) -> str | None:
    """Return the reason why `new` may not replace the last good list, or None if it may.

    A list is held back if it is empty, or lacks more than 20 domains and more than `max_shrink`
    percent of them. Domains that have become `zones` do not count as lost.
    """
    old = _names(last) if isinstance(last, bytes) else last
    if not old or old is new:
        return None
    names = (name for name, _, now in differences(old, new) if now is None) if new else iter(old)
    gone = sum(name not in zones for name in names)
    if not (is_much(gone, len(old), max_shrink) or (gone and not new)):
        return None
    if gone == len(old) and not new:
        return f"all {gone} domains are gone"
    return f"{gone} of {len(old)} domains are gone"


def is_much(lost: int, total: int, max_shrink: int) -> bool:
    """Return whether a loss exceeds both 20 domains and `max_shrink` percent of `total`."""
    return lost > _FEW and lost * 100 > total * max_shrink


def _names(text: bytes) -> DomainMap:
    builder, profile = DomainMapBuilder(count_lines(text)), empty_profile("")
    for piece in parse_domain_file(text):
        builder.add(piece.names, profile)
    return builder.build()
