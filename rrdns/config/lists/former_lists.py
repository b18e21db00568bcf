"""Finds the saved list of each source, although a change of the configuration renames sources."""

from collections.abc import Mapping, Sequence
from hashlib import sha256

from rrdns.model.sources import Source

_DIGITS = 16


def source_digest(settings: Sequence[str], account: Sequence[str]) -> str:
    """Return a digest with one part for a list's `settings`, and one for each credential.

    Releases up to 0.5.2 saved only the first part.
    """
    parts = [[*settings, *account[:count]] for count in range(len(account) + 1)]
    return "".join(sha256("\0".join(part).encode()).hexdigest()[:_DIGITS] for part in parts)


def former_lists(before: Mapping[str, str], sources: Sequence[Source]) -> dict[str, str]:
    """Map the name of each source to the name under which its list was saved, if any.

    `before` maps the names of saved lists to their digests. Each list goes to at most one source:
    the one whose digest shares the most leading parts with it, so a new password loses no list.
    The same name decides a tie. It also suffices alone, because the operator may only have
    corrected the query.
    """
    pairs = [
        (_shared_parts(digest, source.digest), name == source.name, source.name, name)
        for source in sources
        for name, digest in sorted(before.items())
    ]
    pairs.sort(key=lambda pair: pair[:2], reverse=True)
    former: dict[str, str] = {}
    for shared, is_same_name, source, name in pairs:
        if (shared or is_same_name) and source not in former and name not in former.values():
            former[source] = name
    return former


def _shared_parts(one: str, other: str) -> int:
    ends = range(_DIGITS, min(len(one), len(other)) + 1, _DIGITS)
    return sum(one[:end] == other[:end] for end in ends)
