"""Parses SPF records as mail receivers do (RFC 7208), and computes the networks that pass."""

import re
from collections.abc import Iterable, Sequence
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import Final, NamedTuple

from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX, TXT, A

Network = IPv4Network | IPv6Network
_EVERYWHERE = (IPv4Network("0.0.0.0/0"), IPv6Network("::/0"))

# RFC 7208, section 4.6.4: a receiver gives up after 10 DNS lookups, or after more than two lookups
# that return no record.
MAX_LOOKUPS: Final = 10
MAX_VOID_LOOKUPS: Final = 2
# The record type that each mechanism queries. `ptr` is absent: its query depends on the sender.
_QUERIED_TYPES = {"include": TXT, "a": A, "mx": MX, "exists": A}
# Also matches SPF records mangled by pasting into a web form: with quotes, or a missing space.
_LOOKS_LIKE_SPF = re.compile(r"\W*v\s*=\s*spf", re.IGNORECASE)
# The SPF grammar (RFC 7208, section 12), in lowercase. A domain ends in a non-numeric label or in a
# macro. The macros c, r and t are only for explanation texts.
_EXPANDED = r"%\{[slodiphv]\d*r?[-.+,/_=]*\}"
_TEXT = rf"(?:[!-$&-~]|{_EXPANDED}|%[%_-])*"
_DOMAIN = rf"{_TEXT}(?:{_EXPANDED}|\.(?!-|\d+(?![a-z\d-]))[a-z\d-]+(?<!-)\.?)"
_LENGTHS = r"(?:/(?P<length4>3[0-2]|[12]?\d))?(?://(?P<length6>12[0-8]|1[01]\d|[1-9]?\d))?"
_TERM = re.compile(
    rf"""(?P<sign>[-+~?]?)(?:
        (?P<all>all) | ip(?P<version>[46]):(?P<network>[\da-f.:]+(?:/(?:0|[1-9]\d*))?)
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
    mistakes = [] if is_spf else ["it must begin with v=spf1 and a space"]
    terms = list[re.Match[str]]()
    for word in filter(None, record.lower().split(" ")[1:]):
        term = _TERM.fullmatch(word)
        if term is None or not _is_network(term["network"], term["version"]):
            mistakes.append(f"{word!r} is not a valid term")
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
    return Spf(tuple(lookups), next(iter(mistakes), ""), everybody or _widest_of_all(record))


def _widest_of_all(record: str) -> str:
    """Return the widest network's term if several networks together let every address pass."""
    passing = [each for each in mechanisms(record, b"") if each.passes and each.networks]
    for everywhere in _EVERYWHERE:
        family = [each for each in passing if each.networks[0].version == everywhere.version]
        networks = [each.networks[0] for each in family]
        # Summing the network sizes first is a cheap way to rule out ordinary records.
        is_large = sum(each.num_addresses for each in networks) >= everywhere.num_addresses
        if is_large and not without([everywhere], networks):
            return min(family, key=lambda each: each.networks[0].prefixlen).written
    return ""


class Mechanism(NamedTuple):
    """A term that receivers evaluate. `kind` is all, ip, a, mx, ptr, exists or include.

    `networks` are those that it matches without a DNS lookup. `name` is as in `Term`.
    """

    written: str
    kind: str
    passes: bool
    name: Name = b""
    networks: tuple[Network, ...] = ()
    prefix_lengths: tuple[int, int] = (32, 128)

    def around(self, address: str) -> Network:
        """Return the network that an `a` or `mx` term matches for one of its addresses."""
        return ip_network((address, self.prefix_lengths[":" in address]), strict=False)


def mechanisms(record: str, owner: Name) -> list[Mechanism]:
    """Return a record's valid mechanisms in order, up to `all`; a redirect is a last include."""
    result, redirects = list[Mechanism](), list[Mechanism]()
    for term in filter(None, map(_TERM.fullmatch, record.lower().split(" ")[1:])):
        passes = term["sign"] in ("", "+")
        if term["all"]:
            return [*result, Mechanism(term[0], "all", passes, networks=_EVERYWHERE)]
        if term["network"] and _is_network(term["network"], term["version"]):
            network = ip_network(term["network"], strict=False)
            result.append(Mechanism(term[0], "ip", passes, networks=(network,)))
        elif term["asking"]:
            name = _name(term["domain"]) if term["domain"] else owner
            lengths = int(term["length4"] or 32), int(term["length6"] or 128)
            result.append(Mechanism(term[0], term["asking"], passes, name, (), lengths))
        elif term["modifier"] == "redirect":
            redirects.append(Mechanism(term[0], "include", True, _name(term["target"])))
    return result + redirects


def allowed(matches: Sequence[tuple[bool, Sequence[Network]]]) -> list[Network]:
    """Return the networks that pass, given each mechanism's result and networks; the first wins."""
    passing: list[Network] = []
    for passes, networks in reversed(matches):
        passing = [*passing, *networks] if passes else without(passing, networks)
    return passing


def without(networks: Iterable[Network], removed: Iterable[Network]) -> list[Network]:
    """Return the parts of `networks` that are outside all of `removed`."""
    remaining = list(networks)
    for hole in removed:
        remaining = [*_outside(network, hole) for network in remaining]
    return remaining


def _outside(network: Network, hole: Network) -> Iterable[Network]:
    if network.version != hole.version or not network.overlaps(hole):
        return (network,)
    if hole.prefixlen <= network.prefixlen:
        return ()
    return network.address_exclude(hole)  # type: ignore[arg-type]


def txt_text(rdata: bytes) -> str:
    """Return the strings of a TXT record, joined as receivers do (RFC 7208, section 3.3)."""
    position, text = 0, b""
    while position < len(rdata):
        text += rdata[position + 1 : position + 1 + rdata[position]]
        position += 1 + rdata[position]
    return text.decode(errors="replace")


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
