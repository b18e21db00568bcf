"""Generates random customer zones with many kinds of names, each in its own subtree."""

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

# Templates for one subtree, with {n} as its number: the zone file lines, and extra names to query.
_PLACES = (
    ("host{n} A 192.0.2.{n}\nhost{n} AAAA 2001:db8::{n}", "x.host{n}"),
    ("to{n} CNAME target{n}\ntarget{n} A 192.0.2.{n}", "x.to{n}"),
    ("away{n} 0 CNAME www.elsewhere.example.", "x.away{n}"),
    ('a{n} CNAME b{n}\nb{n} CNAME c{n}\nc{n} TXT "end"', ""),
    ("lost{n} CNAME nothing{n}", "nothing{n}"),
    ('under.between{n} TXT "one" "two"', "between{n} x.between{n}"),
    ('*.any{n} MX {n} mail\nown.any{n} TXT "own"', "any{n} x.any{n} x.y.any{n} x.own.any{n}"),
    ("*.all{n} CNAME host.all{n}\nhost.all{n} A 192.0.2.{n}", "x.all{n} x.host.all{n}"),
    ("*.deep.er{n} A 192.0.2.{n}", "er{n} deep.er{n} x.er{n} x.deep.er{n}"),
    ("sub{n} NS ns.sub{n}\nns.sub{n} A 192.0.2.{n}", "x.sub{n} x.ns.sub{n}"),
    ("far{n} NS ns.elsewhere.example.", "x.far{n}"),
    ("_sip._tcp.s{n} SRV 10 20 5060 sip.s{n}\nsip.s{n} A 192.0.2.{n}", "_tcp.s{n} s{n}"),
    ('caa{n} CAA 0 issue "ca.example"\ncaa{n} TXT "a;b" "c\\"d"', ""),
    ("Mixed{n} A 192.0.2.{n}\nMIXED{n} MX 10 Mail", "mixed{n}"),
    ("p{n} PTR Host.elsewhere.example.\np{n} TYPE65280 \\# 2 0a0b", ""),
    ('n{n} NAPTR 10 20 "S" "SIP+D2U" "" _sip._udp.n{n}', "_udp.n{n}"),
)
# Templates that only some servers accept, such as DNAME for BIND and Knot.
_OTHERS = {
    "bind": ("old{n} DNAME new{n}\nx.new{n} A 192.0.2.{n}", "x.old{n} y.old{n}"),
    "knot": ("old{n} DNAME new{n}\nx.new{n} A 192.0.2.{n}", "x.old{n} y.old{n}"),
    "powerdns": ("shop{n} CNAME host.shop{n}\nhost.shop{n} A 192.0.2.{n}", "x.shop{n}"),
}


@dataclass(frozen=True)
class Owned:
    """The text of a zone, and names in it and near them, relative to the apex."""

    text: str
    names: tuple[str, ...]


def owned(kind: str, places: int, seed: int) -> Owned:
    """Return a random zone that the server `kind` accepts; deterministic for each seed."""
    random = Random(f"{kind} {seed}")
    lines: list[str] = []
    names: dict[str, None] = {}
    for number, (text, near) in enumerate(_chosen(kind, places, random), 1):
        made = text.replace("{n}", str(number)).splitlines()
        names.update(dict.fromkeys(line.split()[0] for line in made))
        names.update(dict.fromkeys(near.replace("{n}", str(number)).split()))
        lines += made
    random.shuffle(lines)
    return Owned("\n".join(lines) + "\n", tuple(names))


def _chosen(kind: str, places: int, random: Random) -> Iterator[tuple[str, str]]:
    shapes = [*_PLACES, _OTHERS[kind]]
    yield from shapes
    yield from random.choices(shapes, k=places - len(shapes))
