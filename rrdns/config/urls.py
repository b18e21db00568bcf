"""The addresses of databases and pages, and their parts that are not secret."""

import re
from itertools import chain

from rrdns.config.document import Tree
from rrdns.config.scalars import text

DATABASES = ("postgresql", "mysql", "mariadb", "sqlite")
PAGES = ("https", "http")
# A user and a host, perhaps with a port: an at sign after them belongs to the path.
_USUAL = re.compile(r"((?:[^/?#]*@)?)(?:\[[^]/?#@]*\]|[^:/?#@]*)(?::\d+)?(?:/|[?#]|$)")
# A user and a password with any characters, if possible before a query.
_ANY_USER = re.compile(r"([^:/]*(?::(?:[^?]*|.*))?)@")
# What follows the user of a database: HOST:PORT/DATABASE. Then come options, such as ?charset=utf8.
_HOST = r"(?:\[[^]/?#@]*\]|[^:/?#@,]*)(?::\d+)?"
_DATABASE = re.compile(rf"{_HOST}(?:,{_HOST})*/[^/?#@]*")
_OPTION = re.compile(r"\?\w+=")


def database(value: Tree) -> str:
    """Read the address of a database: ``postgresql://USER@HOST/DATABASE``, ``sqlite:///FILE``."""
    return _url(value, DATABASES, "postgresql://rrdns@db.example/panel")


def page(value: Tree) -> str:
    """Read the address of a page over HTTP."""
    return _url(value, PAGES, "https://panel.example/api/domains")


def _url(value: Tree, schemes: tuple[str, ...], example: str) -> str:
    found = text(value)
    scheme, mark, rest = found.partition("://")
    if not mark or scheme not in schemes or not rest.strip("/") or not found.isprintable():
        # The text is not repeated: it may have a password in it.
        listed = ", ".join(f"{one}://" for one in schemes)
        raise ValueError(f"must be an address such as {example}; it can begin with {listed}")
    if scheme == "sqlite":
        if not rest.startswith("/"):
            raise ValueError(f"must have three slashes before the file: sqlite:///{rest}")
    elif " " in found:
        raise ValueError("must be an address without spaces: write %20 for one")
    return found


def parts(url: str) -> tuple[str, str, str]:
    """Return the scheme of an address, its user and password, and the rest.

    People write passwords as they are, also with the characters that end a host.
    """
    scheme, _, rest = url.partition("://")
    if scheme == "sqlite":
        return scheme, "", rest
    if scheme in DATABASES:
        place = _place_of_database(rest)
        return scheme, rest[: max(place - 1, 0)], rest[place:]
    if usual := _USUAL.match(rest):
        return scheme, usual[1].removesuffix("@"), rest[len(usual[1]) :]
    found = _ANY_USER.match(rest)
    return (scheme, found[1], rest[found.end() :]) if found else (scheme, "", rest)


def _place_of_database(rest: str) -> int:
    """Return where the host begins: after the last at sign before the options."""
    for end in chain((option.start() for option in _OPTION.finditer(rest)), [len(rest)]):
        place = rest.rfind("@", 0, end) + 1
        if _DATABASE.fullmatch(rest, place, end):
            return place
    return rest.rfind("@") + 1


def shown_before(url: str) -> tuple[str, ...]:
    """Return how earlier releases showed an address: their files of lists are named after that."""
    scheme, _, rest = url.partition("://")
    place, slash, path = rest.partition("/")
    place = place.rpartition("@")[2].partition("?")[0]
    first = f"{scheme}://{place}{slash}{_without_query(path)}"
    user = None if scheme == "sqlite" else _ANY_USER.match(rest)
    second = f"{scheme}://{_without_query(rest[user.end() :] if user else rest)}"
    return tuple({first, second} - {shown(url)})


def _without_query(text: str) -> str:
    return text.partition("?")[0].partition("#")[0]


def shown(url: str) -> str:
    """Return an address without user, password, query and fragment."""
    scheme, _, place = parts(url)
    # The name of a file may have the marks.
    return f"{scheme}://{place if scheme == 'sqlite' else _without_query(place)}"


def has_password(url: str) -> bool:
    """Return whether an address has a password."""
    return ":" in parts(url)[1]
