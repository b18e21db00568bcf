"""The zone that a file is called after, as name servers, panels and people call zone files.

The contents of a file say its zone. This is the last resort for files that do not.
"""

import re

from rrdns.config.hostnames import absolute
from rrdns.model.names import Name, to_text

# Behind the domain: `.zone` and `.db` are usual, the others are those of Webmin, of Windows, of
# providers' downloads and of BIND's signed zones.
_ENDINGS = (
    *(".zone", ".db", ".hosts", ".dns", ".txt", ".text", ".zonefile", ".zon", ".master"),
    *(".primary", ".signed", ".bind", ".fwd", ".forward", ".for", ".axfr", ".dump", ".export"),
    # Of BIND's views, the one for everybody.
    *(".external", ".extern", ".public"),
)
# Very many files are called so.
_USUAL = re.compile(
    r"(?:.*/)?((?!db|pri|zone|named|master|fwd|forward|copy|kopie|copie)(?:[a-z0-9-]{1,63}\.){1,3}[a-z]{2,9})\.(?:db|zone)"
)
# Before the domain: Debian, ISPConfig, the guides to CentOS and others.
_BEGINNING = re.compile(
    r"(?:db|pri|zone|master|named|fwd|forward)[._](?=[^.]+\.[^.])", re.IGNORECASE
)
# No domain has an underscore within a label. So this is what a download was called beside it.
_WORDS = re.compile(r"[^._][^.]*_(?=[^._]+\.[^.])|(?<=[^._])_[A-Za-z][^.]*$")
_LIKE_BEGINNING = re.compile(r"(?:db|pri|zone|master|named|fwd|forward)[._-]")
# What editors, packages, file managers and people make of a name when they keep an old version, and
# servers for one that is not for everybody: ISPConfig for a broken zone, BIND for its other views.
_COPY_BEFORE = re.compile(r"(?:copy[ _-]+of|kopie[ _-]+von|copie[ _-]+de)[ _-]+|#", re.IGNORECASE)
_COPY_WORDS = "bak backup old orig save saved copy tmp swp err disabled internal intern private"
_COPY_BEHIND = re.compile(
    r"(.+?\.[^.]+?)(?:[~#]|[ _]?\([0-9]+\)|[ _]*-[ _]*(?:copy|kopie|copie)"
    rf"|(?:(?<=\.db)|(?<=\.zone))\.[0-9]{{1,3}}|[._-](?:{_COPY_WORDS.replace(' ', '|')}"
    r"|rpm(?:save|new|orig)|(?:dpkg|ucf)-(?:bak|old|new|dist|tmp)"
    r"|[0-9]{4}-?[0-9]{2}-?[0-9]{2}(?:[T_-]?[0-9:-]+)?))",
    re.IGNORECASE,
)
# The ends of all of these: a hundred thousand files have none of them.
_COPY_ENDS = (*"~#)0123456789", *_COPY_WORDS.split(), "kopie", "copie", "new", "dist")
# Whatever else somebody writes behind the usual endings.
_MORE_BEHIND = re.compile(r"(.+\.[^.]+\.(?:db|zone|hosts|dns))\.[^.]+", re.IGNORECASE)
# The directories of old versions, and of the zones that BIND has for some clients only.
_ASIDE = re.compile(
    rf"(?:{_COPY_WORDS.replace(' ', '|')}|archive|inside|lan|local)s?", re.IGNORECASE
)
_DATE = re.compile(r"[0-9]{4}-?[0-9]{2}-?[0-9]{2}[0-9T:_-]*")
# Domains may begin so, too.
_OLD = re.compile(r"(?:old|backup|bak)[ _-]", re.IGNORECASE)
# Files that name servers have beside the zones of customers.
_OF_SERVERS = frozenset(
    (
        *("db.0", "db.127", "db.255", "db.local", "db.empty", "db.root", "db.cache", "root.hint"),
        *("root.hints", "root.cache", "root.zone", "root.key", "named.ca", "named.cache"),
        *("named.empty", "named.localhost", "named.loopback", "named.root", "named.rfc1912.zones"),
        *("zones.rfc1918", "bind.keys", "managed-keys.bind", "named.local", "localhost.rev"),
        *("named_dump.db", "named.stats", "named.run", "cache.dns", "make-localhost", "PROTECTED"),
    )
)
_BEGINNINGS_OF_SERVERS = ("named.conf", "dsset-", "keyset-", "README", "Makefile", "LICENSE")
_ENDS_OF_SERVERS = (
    *(".jnl", ".jbk", ".mkeys", ".nzf", ".nzd", ".conf", ".key", ".private", ".state"),
    *(".log", ".pid", ".lock"),
)
# The octets of a network, in its order, as Debian and Webmin call the files of reverse zones.
_NETWORK = re.compile(r"(?:db\.)?([0-9]{1,3}(?:\.[0-9]{1,3}){0,2})(?:\.rev)?")
# A top-level domain in wire format. Some endings of files look like one.
_TOP_LEVEL = re.compile(
    rb"(?!.(?:cfg|csv|gz|html?|inc|include|ini|json|log|md|rev|tar|tgz|xml|ya?ml)\0)"
    rb".(?:[a-z]{2,}|xn--.+)\0",
    re.DOTALL,
)


def named_after(file: str, data: bytes = b"") -> Name | None:
    """Return the name of the zone that a file is called after, None if it cannot be one.

    `data` is the file's text: it may have a domain that begins like the name of such a file.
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
    """Return the same, but None if there is a `doubt`."""
    usual = _USUAL.fullmatch(file)
    if usual and not usual[1].endswith(_COPY_ENDS + _ENDINGS):
        return absolute(usual[1])
    found = named_after(file, data)
    return None if found is None or doubt(file, found, data) else found


def doubt(file: str, apex: Name, data: bytes) -> str | None:
    """Return what to say if the zone of a file is most likely not what it is called after."""
    # The last label is not known before the others are.
    last = apex
    while len(last) > last[0] + 2:
        last = last[last[0] + 1 :]
    shown = to_text(apex).removesuffix(".")
    # Another server may call its files with words that are not known here.
    has_more = shown.count(".") > 1 and file.rpartition("/")[2].lower() == shown
    is_whole = not (has_more or _LIKE_BEGINNING.match(shown)) or shown.encode() in data.lower()
    if _TOP_LEVEL.fullmatch(last) and is_whole and not is_copy(file):
        return None
    return f"the file does not name its zone, which is {shown} by the file's name: add $ORIGIN"


def is_part(file: str, apex: Name | None) -> bool:
    """Return whether a file that others include has no zone of its own."""
    apex = apex or named_after(file)
    return apex is None or len(apex) < apex[0] + 3 or doubt(file, apex, b"") is not None


def is_copy(file: str) -> bool:
    """Return whether a file is called like an old version of another one, or its signed one."""
    name = file.rpartition("/")[2]
    if name.lower().endswith(".signed"):
        return True
    if name.lower().endswith(_ENDINGS):
        name = name.rpartition(".")[0]
    return _OLD.match(name) is not None or _without_copy(name) != name


def is_aside(file: str) -> bool:
    """Return whether the directory of a file is called like one of such files."""
    return _ASIDE.fullmatch(file.rpartition("/")[0].rpartition("/")[2]) is not None


def _without_copy(name: str) -> str:
    """Return the name of the file of which one is called a copy."""
    if beginning := _COPY_BEFORE.match(name):
        name = name[beginning.end() :]
    while name.lower().endswith(_COPY_ENDS) and (found := _COPY_BEHIND.fullmatch(name)):
        name = found[1]
    more = _MORE_BEHIND.fullmatch(name)
    return name if more is None else more[1]


def date_in(file: str) -> str:
    """Return the last date in the path of a file, nothing if there is none.

    Later ones are greater.
    """
    found = _DATE.findall(file)
    return "".join(filter(str.isdigit, found[-1])) if found else ""


def is_of_server(file: str) -> bool:
    """Return whether a file is one that name servers or people have beside the zones."""
    name = file.rpartition("/")[2]
    return name in _OF_SERVERS or (
        name.endswith(_ENDS_OF_SERVERS) or name.startswith(_BEGINNINGS_OF_SERVERS)
    )
