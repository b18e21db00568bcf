"""SPF records as receivers read them (RFC 7208), as far as an audit needs that."""

import re
from collections.abc import Iterable
from ipaddress import ip_network
from typing import Final, NamedTuple

from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX, TXT, A

# RFC 7208, section 4.6.4: a receiver gives up after so many questions, or after more than two to
# which there is no record.
MOST_LOOKUPS: Final = 10
MOST_VOID_LOOKUPS: Final = 2
# What each mechanism asks for; that of `ptr` depends on the message.
_ASKED = {"include": TXT, "a": A, "mx": MX, "exists": A}
# A record as web forms make it of one that was pasted, with quotes or without its blank.
_MEANT = re.compile(r"\W*v\s*=\s*spf", re.IGNORECASE)
# The grammar (section 12), in lowercase. A domain ends with a name that is no number, or with a
# macro that stands for one.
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
    """A term that makes receivers ask for records of type `rrtype` at `name`.

    The name is empty where the message fills in a part, and the type is 0 where it decides on the
    question. `passes`: mail that fits the term passes.
    """

    written: str
    name: Name
    rrtype: int
    passes: bool


class Spf(NamedTuple):
    """What a record says: the terms that make receivers ask, in their order.

    `mistake` says why receivers refuse the whole record. `passes_all` is the term by which
    everybody may send, an empty text where none is.
    """

    terms: tuple[Term, ...]
    mistake: str = ""
    passes_all: str = ""


def spf_records(texts: Iterable[str]) -> list[str]:
    """Return the SPF records among the texts of a domain; more than one is an error (4.5)."""
    return [each for each in texts if each.lower().split(" ", 1)[0] == "v=spf1"]


def meant_as_spf(texts: Iterable[str]) -> list[str]:
    """Return the texts that should be SPF records; some are none for receivers."""
    return list(filter(_MEANT.match, texts))


def read_spf(record: str, owner: Name) -> Spf:
    """Read a record of `owner`.

    Nothing after `all` counts, nor does a redirect beside it (RFC 7208, sections 5.1 and 6.1), but
    a mistake does, wherever it stands (section 4.6).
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
    found, everybody = list[Term](), ""
    for term in terms:
        passes = term["sign"] in ("", "+")
        if term["asking"]:
            name = _name(term["domain"]) if term["domain"] else owner
            found.append(Term(term[0], name, _ASKED.get(term["asking"], 0), passes))
        elif passes and (term["all"] or term[0].endswith("/0")):
            everybody = everybody or ("+all" if term["all"] else term[0])
        if term["all"]:
            break
    else:
        redirects = (term for term in terms if term["modifier"] == "redirect")
        found += [Term(term[0], _name(term["target"]), TXT, passes=True) for term in redirects]
    return Spf(tuple(found), next(iter(mistakes), ""), everybody)


def _name(written: str) -> Name:
    """Return a name; an empty one for macros, and for what is too long."""
    try:
        return b"" if "%" in written else from_text(written)
    except ValueError:
        return b""


def _is_network(written: str | None, version: str) -> bool:
    try:
        return written is None or ip_network(written, strict=False).version == int(version)
    except ValueError:
        return False
