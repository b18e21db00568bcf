"""Derives a zone's name from its file name, by the conventions of servers, panels and people.

This is the last resort, for files whose content does not name the zone.
"""

import re

from rrdns.config.hostnames import absolute
from rrdns.model.names import Name, to_bare_text

# File name suffixes: `.zone` and `.db` are usual; the rest come from Webmin, Windows, providers'
# downloads and BIND's signed zones.
_ENDINGS = (
    *(".zone", ".db", ".hosts", ".dns", ".txt", ".text", ".zonefile", ".zon", ".master"),
    *(".primary", ".signed", ".bind", ".fwd", ".forward", ".for", ".axfr", ".dump", ".export"),
    # The public view of a BIND server with several views.
    *(".external", ".extern", ".public"),
)
# A fast path for the most common file names, DOMAIN.db and DOMAIN.zone.
_USUAL = re.compile(
    r"(?:.*/)?((?!db|pri|zone|named|master|fwd|forward|copy|kopie|copie)(?:[a-z0-9-]{1,63}\.){1,3}[a-z]{2,9})\.(?:db|zone)"
)
# File name prefixes, as used by Debian, ISPConfig, CentOS guides and others.
_BEGINNING = re.compile(
    r"(?:db|pri|zone|master|named|fwd|forward)[._](?=[^.]+\.[^.])", re.IGNORECASE
)
# Words that providers' downloads join to the domain with an underscore. They can be stripped,
# because real domain labels contain no underscore.
_WORDS = re.compile(r"[^._][^.]*_(?=[^._]+\.[^.])|(?<=[^._])_[A-Za-z][^.]*$")
_LIKE_BEGINNING = re.compile(r"(?:db|pri|zone|master|named|fwd|forward)[._-]")
# Marks of backup copies made by editors, package managers, file managers and people. They also
# match ISPConfig's broken zones and BIND's internal views.
_COPY_BEFORE = re.compile(r"(?:copy[ _-]+of|kopie[ _-]+von|copie[ _-]+de)[ _-]+|#", re.IGNORECASE)
_COPY_WORDS = "bak backup old orig save saved copy tmp swp err disabled internal intern private"
_COPY_BEHIND = re.compile(
    r"(.+?\.[^.]+?)(?:[~#]|[ _]?\([0-9]+\)|[ _]*-[ _]*(?:copy|kopie|copie)"
    rf"|(?:(?<=\.db)|(?<=\.zone))\.[0-9]{{1,3}}|[._-](?:{_COPY_WORDS.replace(' ', '|')}"
    r"|rpm(?:save|new|orig)|(?:dpkg|ucf)-(?:bak|old|new|dist|tmp)"
    r"|[0-9]{4}-?[0-9]{2}-?[0-9]{2}(?:[T_-]?[0-9:-]+)?))",
    re.IGNORECASE,
)
# Every backup suffix has one of these endings. Testing them first spares most files the regex.
_COPY_ENDS = (*"~#)0123456789", *_COPY_WORDS.split(), "kopie", "copie", "new", "dist")
# Any further suffix after a usual one, as in example.com.zone.mine.
_MORE_BEHIND = re.compile(r"(.+\.[^.]+\.(?:db|zone|hosts|dns))\.[^.]+", re.IGNORECASE)
# Names of directories that hold backups, or the zones of BIND's internal views.
_BACKUP_OR_INTERNAL = re.compile(
    rf"(?:{_COPY_WORDS.replace(' ', '|')}|archive|inside|lan|local)s?", re.IGNORECASE
)
_DATE = re.compile(r"[0-9]{4}-?[0-9]{2}-?[0-9]{2}[0-9T:_-]*")
# Prefixes such as "old-" mark a backup copy. They are not stripped, since a real domain may begin
# with them too.
_OLD = re.compile(r"(?:old|backup|bak)[ _-]", re.IGNORECASE)
# Files that name servers keep in the same directory as customers' zones.
_OF_SERVERS = frozenset(
    (
        *("db.0", "db.127", "db.255", "db.local", "db.empty", "db.root", "db.cache", "root.hint"),
        *("root.hints", "root.cache", "root.zone", "root.key", "named.ca", "named.cache"),
        *("named.empty", "named.localhost", "named.loopback", "named.root", "named.rfc1912.zones"),
        *("zones.rfc1918", "bind.keys", "managed-keys.bind", "named.local", "localhost.rev"),
        *("named_dump.db", "named.stats", "named.run", "make-localhost", "PROTECTED"),
        *("cache.dns", "CACHE.DNS"),
    )
)
_BEGINNINGS_OF_SERVERS = ("named.conf", "dsset-", "keyset-", "README", "Makefile", "LICENSE")
_ENDS_OF_SERVERS = (
    *(".jnl", ".jbk", ".mkeys", ".nzf", ".nzd", ".conf", ".key", ".private", ".state"),
    *(".log", ".pid", ".lock"),
)
# Debian and Webmin name reverse zone files after the network, such as db.192.0.2.
_NETWORK = re.compile(r"(?:db\.)?([0-9]{1,3}(?:\.[0-9]{1,3}){0,2})(?:\.rev)?")
# A plausible top-level domain in wire format, excluding common file extensions.
_TOP_LEVEL = re.compile(
    rb"(?!.(?:cfg|csv|gz|html?|inc|include|ini|json|log|md|rev|tar|tgz|xml|ya?ml)\0)"
    rb".(?:[a-z]{2,}|xn--.+)\0",
    re.DOTALL,
)


def named_after(file: str, data: bytes = b"") -> Name | None:
    """Return the zone name that a file name suggests, or None if it is not a valid name.

    `data` is the file's content: a prefix such as `db.` is kept if the full name occurs there.
    """
    name = _without_copy(file.rpartition("/")[2])
    is_plain = False
    while name.lower().endswith(_ENDINGS):
        name, _, ending = name.rpartition(".")
        is_plain |= ending.lower() in ("zone", "db")
        name = _without_copy(name)
    short = _WORDS.sub("", name)
    name = short if "." in short else name
    beginning = _BEGINNING.match(name)
    if beginning and not is_plain and name.lower().encode(errors="replace") not in data.lower():
        name = name[beginning.end() :]
    if network := _NETWORK.fullmatch(name):
        name = ".".join((*reversed(network[1].split(".")), "in-addr.arpa"))
    try:
        return absolute(name)
    except ValueError:
        return None


def plainly_named_after(file: str, data: bytes) -> Name | None:
    """Return the zone name that a file name suggests, or None if that name is doubtful."""
    usual = _USUAL.fullmatch(file)
    if usual and not usual[1].endswith(_COPY_ENDS + _ENDINGS):
        return absolute(usual[1])
    found = named_after(file, data)
    return None if found is None or doubt(file, found, data) else found


def doubt(file: str, apex: Name, data: bytes) -> str | None:
    """Return a warning if the zone name derived from a file name is probably wrong, else None."""
    # Walk to the last label: wire format can only be read from the front.
    last = apex
    while len(last) > last[0] + 2:
        last = last[last[0] + 1 :]
    shown = to_bare_text(apex)
    # A bare name with three or more labels may include an unknown prefix or suffix.
    has_more = shown.count(".") > 1 and file.rpartition("/")[2].lower() == shown
    is_whole = not (has_more or _LIKE_BEGINNING.match(shown)) or shown.encode() in data.lower()
    if _TOP_LEVEL.fullmatch(last) and is_whole and not is_copy(file):
        return None
    return f"the file does not name its zone, so {shown} is guessed from the file name: add $ORIGIN"


def is_part(file: str, apex: Name | None) -> bool:
    """Return whether an included file is only a fragment, not a zone of its own."""
    apex = apex or named_after(file)
    return apex is None or len(apex) < apex[0] + 3 or doubt(file, apex, b"") is not None


def is_copy(file: str) -> bool:
    """Return whether a file's name marks it as a backup copy or a signed copy of another file."""
    name = file.rpartition("/")[2]
    if name.lower().endswith(".signed"):
        return True
    if name.lower().endswith(_ENDINGS):
        name = name.rpartition(".")[0]
    return _OLD.match(name) is not None or _without_copy(name) != name


def is_in_backup_or_internal_directory(file: str) -> bool:
    """Return whether a file's directory is named like one for backups or internal views."""
    return _BACKUP_OR_INTERNAL.fullmatch(file.rpartition("/")[0].rpartition("/")[2]) is not None


def _without_copy(name: str) -> str:
    """Strip the marks of a backup copy from a file name."""
    if beginning := _COPY_BEFORE.match(name):
        name = name[beginning.end() :]
    while name.lower().endswith(_COPY_ENDS) and (found := _COPY_BEHIND.fullmatch(name)):
        name = found[1]
    more = _MORE_BEHIND.fullmatch(name)
    return name if more is None else more[1]


def date_in(file: str) -> str:
    """Return the digits of the last date in a path, which sort by time; "" if it has none."""
    found = _DATE.findall(file)
    return "".join(filter(str.isdigit, found[-1])) if found else ""


def is_of_server(file: str) -> bool:
    """Return whether a file is a known non-zone file, such as a journal, key or root hints."""
    name = file.rpartition("/")[2]
    return name in _OF_SERVERS or (
        name.endswith(_ENDS_OF_SERVERS) or name.startswith(_BEGINNINGS_OF_SERVERS)
    )
