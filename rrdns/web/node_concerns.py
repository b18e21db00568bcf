"""The status messages about nodes: which are down, since when and why, and which are unknown.

They are built from the API's JSON, as in `headline`.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, NamedTuple

from rrdns.model.abridged import abridged
from rrdns.web.concerns import Concern, Level
from rrdns.web.words import hold_text, result_text, since_text, votes_text

Document = Mapping[str, Any]

SHOWN = 3


class Filter(NamedTuple):
    """A node (a mail filter), with the status entries of its addresses."""

    name: str
    entries: Sequence[Document]

    @property
    def is_down(self) -> bool:
        """Whether none of the node's addresses accepts mail."""
        return all(map(_is_out, self.entries))


def filters(nodes: Iterable[Document]) -> list[Filter]:
    """Group the `nodes` entries of a status, one per address, by node."""
    found: dict[str, list[Document]] = {}
    for entry in nodes:
        found.setdefault(entry["node"], []).append(entry)
    return [Filter(name, entries) for name, entries in found.items()]


def down(down: Sequence[Filter], is_all: bool, now: float) -> Iterator[Concern]:
    """Yield which nodes are down, since when and why; the most recent first."""
    found: dict[tuple[str, Level], list[str]] = {}
    for each in sorted(down, key=lambda each: -_since(each)):
        since, override = since_text(_since(each), now), each.entries[0]["override"]
        level = Level.CRITICAL if is_all else Level.WARNING
        if override and all(entry["override"] for entry in each.entries):
            why = f": {override['reason']}" if override["reason"] else ""
            text = f"drained by an operator {since}{why}"
            level = Level.CRITICAL if is_all else Level.OK
        elif all(map(_is_kept_out, each.entries)):
            text = f"not in rotation{_why(each.entries)}"
        else:
            text = f"down {since}{_why(each.entries)}"
        found.setdefault((text, level), []).append(each.name)
    for (text, level), names in islice(found.items(), SHOWN):
        yield Concern(
            level, f"{abridged(names, SHOWN)} {'is' if len(names) == 1 else 'are'} {text}"
        )
    if more := sum(map(len, islice(found.values(), SHOWN, None))):
        level = max(level for _, level in found)
        yield Concern(level, f"{more} more node{' is' if more == 1 else 's are'} down")


def _is_out(entry: Document) -> bool:
    """Return whether an address is down, or is out of rotation because of its certificate."""
    return (entry["state"] == "down" and not entry.get("full")) or _is_kept_out(entry)


def _is_kept_out(entry: Document) -> bool:
    """Return whether a healthy address is excluded from answers for its certificate (DANE)."""
    last = entry["last"]
    is_up = entry["state"] == "up" and not entry.get("in_rotation", True)
    return is_up and last is not None and last["result"] == "tls"


def forced(nodes: Iterable[Document]) -> Iterator[Concern]:
    """Yield the nodes that an override keeps in rotation although their health checks fail."""
    kept = [one for one in nodes if one["state"] == "up" and one["override"] and one["last"]]
    if found := dict.fromkeys(one["node"] for one in kept if one["last"]["result"] != "ok"):
        names = abridged([*found], SHOWN)
        yield Concern(
            Level.WARNING, f"forced up by an override although health checks fail: {names}"
        )


def full(nodes: Iterable[Document]) -> Iterator[Concern]:
    """Yield the nodes that reply 421 but stay in rotation, because the other nodes are busy too."""
    if names := list(dict.fromkeys(one["node"] for one in nodes if one.get("full"))):
        text = (
            "overloaded (421), but kept in rotation because the other nodes are busy too:"
            f" {abridged(names, SHOWN)}"
        )
        yield Concern(Level.WARNING, text)


def flapping(nodes: Iterable[Document], now: float) -> Iterator[Concern]:
    """Yield the nodes that fail again and again, and until when flap damping holds them out."""
    entries: dict[str, Document] = {}
    for entry in nodes:
        if entry.get("held_out") or (entry.get("flapping") and entry["node"] not in entries):
            entries[entry["node"]] = entry
    for name, entry in islice(entries.items(), SHOWN):
        text = f"{name} is flapping"
        if entry["held_out"]:
            text += (
                f", and {hold_text(entry['held_out'], now)}; `rrdns node up {name}` puts it back"
                " now"
            )
        yield Concern(Level.WARNING, text)
    if len(entries) > SHOWN:
        yield Concern(Level.WARNING, f"{len(entries)} nodes in total are flapping")


def _since(of: Filter) -> float:
    return max(float(entry["since"]) for entry in of.entries)


def partly_down(known: Sequence[Filter]) -> Iterator[Concern]:
    """Yield the addresses that are down on nodes that still have working addresses."""
    found = [
        entry
        for each in known
        for entry in each.entries
        if entry["state"] == "down" and not entry["override"] and not entry.get("full")
    ]
    if found:
        places = abridged([f"{one['node']}/{one['role']} {one['address']}" for one in found], SHOWN)
        what = "one address is" if len(found) == 1 else f"{len(found)} addresses are"
        yield Concern(Level.WARNING, f"{what} down on nodes that are otherwise up: {places}")


def _why(entries: Iterable[Document]) -> str:
    """Return the most common result of the latest health checks, as a suffix: ``: RESULT``."""
    results = Counter(
        # If this server could not run the check, show the cluster's votes: peers may reach the
        # node.
        votes_text(one["votes"])
        if one["last"]["result"] == "local" and one.get("votes")
        else result_text(one["last"])
        for one in entries
        if one["last"] is not None
    )
    return f": {results.most_common(1)[0][0]}" if results else ""


def _is_lost(entry: Document) -> bool:
    return _is_out(entry) and _is_unheard(entry)


def _is_unheard(entry: Document) -> bool:
    """Return whether the last health check of an address got no response."""
    last = entry["last"]
    if last is None or last["phase"] != "connect":
        return False
    return last["result"] in ("timeout", "unreachable")


def _local(nodes: Iterable[Document]) -> list[Document]:
    """Return the entries whose last health check failed because of a local error."""
    return [one for one in nodes if one["last"] is not None and one["last"]["result"] == "local"]


def is_blind(nodes: Sequence[Document]) -> bool:
    """Return whether local errors prevent all health checks from being sent."""
    checked = [one for one in nodes if one["last"] is not None]
    return bool(checked) and len(_local(checked)) == len(checked)


def unchecked(nodes: Sequence[Document]) -> Iterator[Concern]:
    """Yield how many addresses cannot be checked because of a local error."""
    if found := _local(nodes):
        level = Level.CRITICAL if is_blind(nodes) else Level.WARNING
        count = f"{len(found)} of {len(nodes)} addresses"
        yield Concern(level, f"this server cannot check {count}{_why(found)}")


def seen_elsewhere(document: Document) -> Iterator[Concern]:
    """Yield the nodes that cannot be checked from here, and that peers omit from their answers."""
    unseen = {one["address"]: one["node"] for one in _local(document["nodes"])}
    for server in document.get("other_servers", ()):
        found = {
            unseen[address]
            for each in server["differences"]
            if each["kind"] == "host"
            for address in unseen.keys() & _words(each["here"]) - _words(each["there"])
        }
        if found:
            names, address = abridged(sorted(found), SHOWN), server["address"]
            text = (
                f"{names} may be down: it cannot be checked from this server, and the peer"
                f" {address} leaves it out of its answers"
            )
            yield Concern(Level.CRITICAL, text)


def _words(answer: str) -> set[str]:
    return set(answer.replace(",", " ").split())


def refused_greeting(nodes: Sequence[Document]) -> str:
    """Return advice if every node refuses EHLO, which points to a fault on this server's side."""
    last = [node["last"] for node in nodes if node["last"] is not None]
    if len(last) > 1 and all(
        each["result"] == "rejected" and each["phase"] == "ehlo" for each in last
    ):
        return (
            f"Every node refuses our greeting ({result_text(last[0])}): set health.helo to a full"
            " host name that resolves to this machine"
        )
    return ""


def blocked(nodes: Sequence[Document]) -> Iterator[Concern]:
    """Yield a firewall hint if no address responds, overall or within one address family."""
    families = {
        name: [each for each in nodes if (":" in each["address"]) is (name == "IPv6")]
        for name in ("IPv4", "IPv6")
    }
    silent = [name for name, own in families.items() if own and all(map(_is_lost, own))]
    if nodes and all(map(_is_lost, nodes)):
        text = (
            "test port 25 of a node from another machine: if that works, a firewall blocks port"
            " 25 from this server"
        )
        yield Concern(Level.CRITICAL, text)
    elif silent and len(families[silent[0]]) > 1:
        text = f"no node is reachable over {silent[0]}: check this machine's firewall"
        yield Concern(Level.WARNING, text)
