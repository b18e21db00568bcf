"""Parses SPF records as mail receivers do (RFC 7208), as far as the audit needs."""

import re
from collections.abc import Iterable
from ipaddress import ip_network
from typing import Final, NamedTuple

from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX, TXT, A

# RFC 7208, section 4.6.4: a receiver gives up after 10 DNS lookups, or after more than two lookups
# that return no record.
MOST_LOOKUPS: Final = 10
MOST_VOID_LOOKUPS: Final = 2
# The record type that each mechanism queries. `ptr` is absent: its query depends on the sender.
_QUERIED_TYPES = {"include": TXT, "a": A, "mx": MX, "exists": A}
# Also matches SPF records mangled by pasting into a web form: with quotes, or a missing space.
_LOOKS_LIKE_SPF = re.compile(r"\W*v\s*=\s*spf", re.IGNORECASE)
# The SPF grammar (RFC 7208, section 12), in lowercase. A domain ends in a non-numeric label or in a
# macro.
_EXPANDED = r"%\{[slodiphcrtv]\d*r?[-.+,/_=]*\}"
_TEXT = rf"(?:[!-$&-~]|{_EXPANDED}|%[%_-])*"
_DOMAIN = rf"{_TEXT}(?:{_EXPANDED}|\.[a-z\d-]*[a-z][a-z\d-]*\.?)"
_LENGTHS = r"(?:/(?:3[0-2]|[12]?\d))?(?://(?:12[0-8]|1[01]\d|[1-9]?\d))?"
_TERM = re.compile(
    rf"""(?P<sign>[-+~?]?)(?:
        (?P<all>all) | ip(?P<version>[46]):(?P<network>[\da-f.:]+(?:/\d+)?)
        | (?P<asking>(?P<sized>a|mx)|ptr|(?:include|exists)(?=:))
          (?::(?P<domain>{_DOMAIN}))?(?(sized){_LENGTHS})
    ) | (?P<modifier>redirect|exp)=(?P<target>{_DOMAIN})
    | (?!redirect=|exp=)[a-z][a-z\d_.-]*={_TEXT}""",
    re.VERBOSE,
)


class Term(NamedTuple):
    """An SPF term that makes receivers query `name` for records of type `rrtype`.

    `name` is empty if it contains a macro, and `rrtype` is 0 if the query depends on the sender
    (`ptr`). `passes` says whether mail that matches the term passes SPF.
    """

    written: str
    name: Name
    rrtype: int
    passes: bool


class Spf(NamedTuple):
    """A parsed SPF record; `terms` are the terms that cause DNS lookups, in order.

    `mistake` says why receivers reject the whole record. `passes_all` is the term that lets any
    sender pass, such as ``+all``. Both are empty if they do not apply.
    """

    terms: tuple[Term, ...]
    mistake: str = ""
    passes_all: str = ""


def spf_records(texts: Iterable[str]) -> list[str]:
    """Return the SPF records among a domain's TXT strings; two are an error (RFC 7208, 4.5)."""
    return [each for each in texts if each.lower().split(" ", 1)[0] == "v=spf1"]


def meant_as_spf(texts: Iterable[str]) -> list[str]:
    """Return the TXT strings that look like SPF, including malformed ones receivers ignore."""
    return list(filter(_LOOKS_LIKE_SPF.match, texts))


def read_spf(record: str, owner: Name) -> Spf:
    """Parse the SPF record published at `owner`.

    Terms after `all` are ignored, and so is `redirect` if there is an `all` (RFC 7208, sections 5.1
    and 6.1). A syntax error anywhere invalidates the record (section 4.6).
    """
    is_spf = bool(spf_records([record]))
    mistakes = [] if is_spf else ["it has to begin with v=spf1 and a blank"]
    terms = list[re.Match[str]]()
    for word in filter(None, record.lower().split(" ")[1:]):
        term = _TERM.fullmatch(word)
        if term is None or not _is_network(term["network"], term["version"]):
            mistakes.append(f"{word!r} is no valid term")
        else:
            terms.append(term)
    modifiers = [term["modifier"] for term in terms]
    twice = (each for each in ("redirect", "exp") if modifiers.count(each) > 1)
    mistakes += [f"it has more than one {modifier}" for modifier in twice]
    lookups, everybody = list[Term](), ""
    for term in terms:
        passes = term["sign"] in ("", "+")
        if term["asking"]:
            name = _name(term["domain"]) if term["domain"] else owner
            lookups.append(Term(term[0], name, _QUERIED_TYPES.get(term["asking"], 0), passes))
        elif passes and (term["all"] or term[0].endswith("/0")):
            everybody = everybody or ("+all" if term["all"] else term[0])
        if term["all"]:
            break
    else:
        redirects = (term for term in terms if term["modifier"] == "redirect")
        lookups += [Term(term[0], _name(term["target"]), TXT, passes=True) for term in redirects]
    return Spf(tuple(lookups), next(iter(mistakes), ""), everybody)


def _name(written: str) -> Name:
    """Return a domain in wire format, or empty bytes if it has macros or is too long."""
    try:
        return b"" if "%" in written else from_text(written)
    except ValueError:
        return b""


def _is_network(written: str | None, version: str) -> bool:
    try:
        return written is None or ip_network(written, strict=False).version == int(version)
    except ValueError:
        return False
