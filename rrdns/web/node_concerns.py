"""The status messages about nodes: which are down, since when and why, and which are unknown.

They are built from the API's JSON, as in `headline`.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, NamedTuple

from rrdns.model.abridged import abridged
from rrdns.web.concerns import Concern, Level
from rrdns.web.words import (
    age_text,
    hold_text,
    pending_text,
    result_text,
    since_text,
    state_reason,
    warnings_of,
)

Document = Mapping[str, Any]

SHOWN = 3
# A node that has waited this long for its checks after a drain or a reload counts as failed. The
# alerts wait as long.
_PENDING_SECONDS = 20.0
_PLURALS = {"is": "are", "was": "were", "has": "have", "rejects": "reject"}


class Filter(NamedTuple):
    """A node (a mail filter), with the status entries of its addresses."""

    name: str
    entries: Sequence[Document]

    @property
    def is_down(self) -> bool:
        """Whether none of the node's addresses accepts mail."""
        return all(map(_is_out, self.entries))

    @property
    def is_pending(self) -> bool:
        """Whether all of the node's addresses have yet to pass their checks."""
        return all(map(_is_pending, self.entries))


def filters(nodes: Iterable[Document]) -> list[Filter]:
    """Group the `nodes` entries of a status, one per address, by node."""
    by_node: dict[str, list[Document]] = {}
    for entry in nodes:
        by_node.setdefault(entry["node"], []).append(entry)
    return [Filter(name, entries) for name, entries in by_node.items()]


# --- what a status entry says about its address ---------------------------------------------------


def _failure(entry: Document, check: str, reason: str) -> Document | None:
    """Return the result that holds a check down, if it has this reason."""
    state = entry.get("checks", {}).get(check, {})
    # Servers of earlier releases send only the last result.
    failure: Document | None = state.get("failure", state.get("last"))
    return failure if failure and failure["result"] == reason else None


def agent_drain(entry: Document) -> Document | None:
    """Return the agent's report that drains an address; it stands while the agent is off."""
    return _failure(entry, "agent", "agent_drain")


def is_drained(entry: Document) -> bool:
    """Return whether an operator or the node's agent has taken an address out."""
    return entry["state"] == "down" and bool(entry["override"] or agent_drain(entry))


def has_warning(entry: Document, code: str) -> bool:
    """Return whether any check of an address has this warning."""
    return any(each["warning"] == code for each in entry.get("warnings", ()))


def is_unfiltered(entry: Document) -> bool:
    """Return whether an address accepts a sample that it used to reject."""
    if "fast" in entry.get("failed", ()):
        return False
    return has_warning(entry, "unfiltered") or bool(_failure(entry, "transaction", "unfiltered"))


def is_well(entry: Document) -> bool:
    """Return whether an address is in DNS, and nothing about it needs attention."""
    remarks = entry["override"] or entry.get("failed") or entry.get("warnings")
    return entry["state"] == "up" and entry["in_rotation"] and not remarks


def state_text(entry: Document) -> str:
    """Return the state of an address in a word or two."""
    if entry["override"] or is_drained(entry):
        return "drained" if entry["state"] == "down" else "forced up"
    if entry.get("held_out") or entry.get("full"):
        return "held out" if entry["held_out"] else "overloaded"
    return "pending" if _is_pending(entry) else str(entry["state"])


def _is_pending(entry: Document) -> bool:
    return entry["state"] == "unknown" and bool(entry.get("pending"))


def _is_out(entry: Document) -> bool:
    """Return whether an address is down, or is out of rotation because of its certificate."""
    return (entry["state"] == "down" and not entry.get("full")) or _is_kept_out(entry)


def _is_kept_out(entry: Document) -> bool:
    """Return whether a healthy address is excluded from answers for its certificate (DANE)."""
    last = entry["last"]
    is_up = entry["state"] == "up" and not entry.get("in_rotation", True)
    return is_up and last is not None and last["result"] == "tls"


# --- the messages ---------------------------------------------------------------------------------


def _grouped(concerns: Iterable[tuple[str, Concern]], rest: str) -> Iterator[Concern]:
    """Yield each concern once, after the names of its nodes, worst first.

    Concerns beyond the first SHOWN are replaced by `rest` and their nodes' names.
    """
    nodes: dict[Concern, dict[str, None]] = {}
    for name, concern in sorted(concerns, key=lambda each: -each[1].level):
        nodes.setdefault(concern, {})[name] = None
    for (level, text), names in islice(nodes.items(), SHOWN):
        subject, (verb, _, after) = abridged([*names], SHOWN), text.partition(" ")
        if verb not in _PLURALS:
            yield Concern(level, f"{subject}: {text}")
        else:
            yield Concern(level, f"{subject} {_PLURALS[verb] if len(names) > 1 else verb} {after}")
    if hidden := [*nodes][SHOWN:]:
        names = {name: None for concern in hidden for name in nodes[concern]}
        yield Concern(hidden[0].level, f"{rest}: {abridged([*names], SHOWN)}")


def down(down: Sequence[Filter], is_all: bool, now: float) -> Iterator[Concern]:
    """Yield which nodes are down or drained, since when and why; the most recent first."""
    failed, drained = [], []
    are_all_drained = is_all and all(is_drained(entry) for node in down for entry in node.entries)
    for node in sorted(down, key=lambda each: -_since(each)):
        if all(map(is_drained, node.entries)):
            text = f"was {_drain_text(node.entries[0])} ({age_text(now - _since(node))} ago)"
            # Unlike an operator's drain, an agent's does not protect the last healthy node.
            level = Level.OK if all(each["override"] for each in node.entries) else Level.WARNING
            drained.append((node.name, Concern(Level.CRITICAL if are_all_drained else level, text)))
            continue
        is_unfit = all(map(_is_kept_out, node.entries))
        state = "not in rotation" if is_unfit else f"down {since_text(_since(node), now)}"
        text = f"is {state}{_why(each for each in node.entries if not is_drained(each))}"
        failed.append((node.name, Concern(Level.CRITICAL if is_all else Level.WARNING, text)))
    yield from _grouped(failed, "also down")
    yield from _grouped(drained, "also drained")


def _drain_text(entry: Document) -> str:
    if (report := agent_drain(entry)) and not entry["override"]:
        return result_text(report)
    return f"drained by an operator: {entry['override']['reason']}".removesuffix(": ")


def most_failed(nodes: Sequence[Filter], now: float) -> Iterator[Concern]:
    """Yield a concern if more than half of the nodes have failed; as the alert RrdnsMostNodesDown.

    A node has failed if one of its addresses has, and no other is known to work.
    """

    def has_failed(entry: Document) -> bool:
        is_down = entry["state"] == "down" and not is_drained(entry) and not entry.get("full")
        return is_down or _is_overdue(entry, now)

    failed = sum(
        any(map(has_failed, node.entries))
        and not any(entry["state"] == "up" or entry.get("full") for entry in node.entries)
        for node in nodes
    )
    if 2 * failed > len(nodes):
        yield Concern(Level.CRITICAL, f"most nodes have failed: {failed} of {len(nodes)}")


def _is_overdue(entry: Document, now: float) -> bool:
    return _is_pending(entry) and now - entry["since"] >= _PENDING_SECONDS


def pending(nodes: Iterable[Document], now: float) -> Iterator[Concern]:
    """Yield the nodes that have yet to pass a check after a drain or a reload."""
    concerns = []
    for entry in filter(_is_pending, nodes):
        level = Level.WARNING if _is_overdue(entry, now) else Level.OK
        where = "" if entry["in_rotation"] else f"out of DNS {since_text(entry['since'], now)}, "
        concerns.append((entry["node"], Concern(level, f"is {where}{pending_text(entry)}")))
    return _grouped(concerns, "also waiting to pass a check")


def overruled(nodes: Iterable[Document]) -> Iterator[Concern]:
    """Yield the nodes that fail this server's checks, but are up by an override or by a vote."""
    concerns = []
    for entry in nodes:
        # Servers of earlier releases do not send "failed".
        is_failing = entry.get("failed", entry.get("probed", entry)["state"] == "down")
        if entry["state"] == "up" and is_failing:
            how = "forced up by an override" if entry["override"] else "up by the cluster's vote"
            text = f"is {how}, although this server's checks fail{_why([entry])}"
            concerns.append((entry["node"], Concern(Level.WARNING, text)))
    return _grouped(concerns, "also up although checks fail")


def warnings(nodes: Iterable[Document]) -> Iterator[Concern]:
    """Yield the warnings of the checks, and the nodes in DNS that have stopped filtering."""
    concerns = []
    for entry in nodes:
        name = entry["node"]
        if is_unfiltered(entry) and entry["in_rotation"]:
            concerns.append((name, Concern(Level.CRITICAL, "is in DNS and not filtering mail")))
        # A drained node may be switched off, and its agent with it.
        for (_, code), text in () if is_drained(entry) else warnings_of(entry).items():
            level = Level.CRITICAL if code == "control_rejected" else Level.WARNING
            concerns.append((name, Concern(level, text)))
    return _grouped(concerns, "more warnings (see the list of nodes)")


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


def partly_down(nodes: Sequence[Filter]) -> Iterator[Concern]:
    """Yield the addresses that are down on nodes that still have working addresses."""
    failed = [
        entry
        for node in nodes
        for entry in node.entries
        if entry["state"] == "down" and not is_drained(entry) and not entry.get("full")
    ]
    if failed:
        places = [f"{one['node']}/{one['role']} {one['address']}" for one in failed]
        what = "one address is" if len(failed) == 1 else f"{len(failed)} addresses are"
        text = f"{what} down on nodes that are otherwise up: {abridged(places, SHOWN)}"
        yield Concern(Level.WARNING, text)


def _why(entries: Iterable[Document]) -> str:
    """Return the most common reason why these addresses are not healthy, as ``: REASON``."""
    reasons = Counter(filter(None, map(state_reason, entries)))
    return f": {reasons.most_common(1)[0][0]}" if reasons else ""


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
    if local := _local(nodes):
        level = Level.CRITICAL if is_blind(nodes) else Level.WARNING
        count = f"{len(local)} of {len(nodes)} addresses"
        yield Concern(level, f"this server cannot check {count}: {local[0]['last']['text']}")


def seen_elsewhere(document: Document) -> Iterator[Concern]:
    """Yield the nodes that cannot be checked from here, and that peers omit from their answers."""
    unseen = {one["address"]: one["node"] for one in _local(document["nodes"])}
    for server in document.get("other_servers", ()):
        omitted = {
            unseen[address]
            for each in server["differences"]
            if each["kind"] == "host"
            for address in unseen.keys() & _words(each["here"]) - _words(each["there"])
        }
        if omitted:
            names, address = abridged(sorted(omitted), SHOWN), server["address"]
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
