"""The format of a list of domains in the state directory: the whole list, and changes after it.

A line with a plus and a profile's name begins domains of that profile, a minus those that are gone;
a star ends the whole. No domain begins with one of these. So a change is written at the file's end,
and a last line that a crash cut off tells itself by its missing end.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from itertools import groupby

from rrdns.config.lists.domains import as_lines, count_lines, parse_domain_file
from rrdns.model.domains import DomainMap, DomainMapBuilder
from rrdns.model.names import Name
from rrdns.model.zones import Profile

_MARK = re.compile(rb"^([+*-][^\n]*)\n", re.MULTILINE)
_END_OF_THE_WHOLE = b"*\n"
_BAD_LINE = re.compile(
    rb"^(?!(?:[\w-]+(?:\.[\w-]+)+|\+[^\0-\x1f]+|[*-]|#of \w*)\n)[^\n]*\n", re.MULTILINE
)
# What stands before the first mark is a comment.
_SOURCE = b"#of "
# Changes may take this part of a text, before it is written anew.
_PART = 16


def digest_of(line: bytes) -> str:
    """Return the digest of the source in the first line of a text, "" if it has none."""
    return line.removeprefix(_SOURCE).decode("ascii", "replace").strip() * line.startswith(_SOURCE)


def whole_text(domains: DomainMap, digest: str = "") -> Iterator[bytes]:
    """Yield the text of a list, line by line; `digest` is that of its source."""
    yield _SOURCE + digest.encode() + b"\n"
    # To look a million of them up takes longer than all the rest.
    only = domains.profiles[0] if len(domains.profiles) == 1 and domains.newer is None else None
    for profile, some in groupby(domains, lambda name: only or domains[name]):
        yield b"+%s\n" % profile.name.encode()
        yield from as_lines(some)
    yield _END_OF_THE_WHOLE


def has_many_changes(text: bytes) -> bool:
    """Return whether so much was written behind the whole that a new text is worth its time."""
    end = text.rfind(_END_OF_THE_WHOLE) + len(_END_OF_THE_WHOLE)
    return (len(text) - end) * _PART > end


def change_text(put: Mapping[Name, Profile], drop: Collection[Name]) -> bytes:
    """Return the text to append for some added and removed domains."""
    lines = []
    current = None
    for name, profile in put.items():
        if profile is not current:
            current = profile
            lines.append(b"+%s\n" % profile.name.encode())
        lines += as_lines([name])
    if drop:
        lines += [b"-\n", *as_lines(drop)]
    return b"".join(lines)


def check_syntax(text: bytes) -> None:
    """Raise ValueError if a text is damaged; a last line that a crash cut off is no damage."""
    if bad := _BAD_LINE.search(text):
        raise ValueError(f"a line is damaged: {bad[0][:40]!r}")
    if b"\n" + _END_OF_THE_WHOLE not in text and not text.startswith(_END_OF_THE_WHOLE):
        raise ValueError("it is truncated: the line * is missing")
    if not text.startswith((_SOURCE, b"+", _END_OF_THE_WHOLE)):
        raise ValueError("its first domains have no profile")


def read_list(text: bytes, profiles: Mapping[str, Profile]) -> tuple[DomainMap, int]:
    """Return the domains of a text, and the number of those whose profile no longer exists."""
    whole = text[: text.rfind(b"\n") + 1]
    builder = DomainMapBuilder(count_lines(whole))
    later: dict[Name, Profile | None] = {}
    changing = False
    lost = 0
    parts = _MARK.split(whole)
    for mark, lines in zip(parts[1::2], parts[2::2], strict=True):
        changing = changing or mark == b"*"
        profile = profiles.get(mark[1:].decode("utf-8", "replace"))
        for piece in parse_domain_file(lines):
            if mark != b"-" and profile is None:
                lost += len(piece.names)
            if changing:
                later.update(dict.fromkeys(piece.names, profile))
            elif profile is not None:
                builder.add(piece.names, profile)
    domains = builder.build()
    if not later:
        return domains, lost
    put = {name: profile for name, profile in later.items() if profile is not None}
    return domains.changed(put, later.keys() - put.keys()), lost
