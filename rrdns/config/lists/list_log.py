"""The file format of a domain list in the state directory: a full list, then appended changes.

A line "+PROFILE" starts a run of domains with that profile, "-" starts a run of removed domains,
and "*" ends the full list. No domain begins with one of these characters. A last line that a crash
truncated is recognized by its missing newline.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from itertools import groupby

from rrdns.config.lists.domains import as_lines, count_lines, empty_profile, parse_domain_file
from rrdns.model.domains import DomainMap, DomainMapBuilder
from rrdns.model.names import Name
from rrdns.model.zones import Profile

_MARK = re.compile(rb"^([+*-][^\n]*)\n", re.MULTILINE)
_END_OF_THE_WHOLE = b"*\n"
_BAD_LINE = re.compile(
    rb"^(?!(?:[\w-]+(?:\.[\w-]+)+|\+[^\0-\x1f]+|[*-]|#of \w*)\n)[^\n]*\n", re.MULTILINE
)
# The prefix of a list file's first line, which holds the digest of the source. The line is a
# comment to the domain parser.
_SOURCE = b"#of "
# The file is rewritten when the appended changes exceed 1/16 of the size of the full list.
_PART = 16


def digest_of(line: bytes) -> str:
    """Return the source's digest from the first line of a list file, or "" if it has none."""
    return line.removeprefix(_SOURCE).decode("ascii", "replace").strip() * line.startswith(_SOURCE)


def whole_text(domains: DomainMap, digest: str = "") -> Iterator[bytes]:
    """Yield the lines of a new list file with all domains; `digest` identifies the source."""
    yield _SOURCE + digest.encode() + b"\n"
    # With a single profile, skip the lookup for each domain: it would dominate the run time.
    only = domains.profiles[0] if len(domains.profiles) == 1 and domains.newer is None else None
    for profile, some in groupby(domains, lambda name: only or domains[name]):
        yield b"+%s\n" % profile.name.encode()
        yield from as_lines(some)
    yield _END_OF_THE_WHOLE


def has_many_changes(text: bytes) -> bool:
    """Return whether a list file has so many appended changes that it should be rewritten."""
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
    """Raise ValueError if a list file is damaged; a truncated last line is tolerated."""
    if bad := _BAD_LINE.search(text):
        raise ValueError(f"a line is damaged: {bad[0][:40]!r}")
    if b"\n" + _END_OF_THE_WHOLE not in text and not text.startswith(_END_OF_THE_WHOLE):
        raise ValueError("it is truncated: its end marker (*) is missing")
    if not text.startswith((_SOURCE, b"+", _END_OF_THE_WHOLE)):
        raise ValueError("the domains at the start of the file have no profile")


def read_list(text: bytes, profiles: Mapping[str, Profile]) -> DomainMap:
    """Parse a list file. A profile that no longer exists is represented by an empty one."""
    whole = text[: text.rfind(b"\n") + 1]
    builder = DomainMapBuilder(count_lines(whole))
    known = dict(profiles)
    later: dict[Name, Profile | None] = {}
    changing = False
    parts = _MARK.split(whole)
    for mark, lines in zip(parts[1::2], parts[2::2], strict=True):
        changing = changing or mark == b"*"
        name = mark[1:].decode("utf-8", "replace")
        profile = known.setdefault(name, empty_profile(name)) if mark.startswith(b"+") else None
        for piece in parse_domain_file(lines):
            if changing:
                later.update(dict.fromkeys(piece.names, profile))
            elif profile is not None:
                builder.add(piece.names, profile)
    put = {name: profile for name, profile in later.items() if profile is not None}
    return builder.build().changed(put, later.keys() - put.keys())
