"""The status's first line: whether mail flows, as far as the health checks show.

The line is built from the `nodes` entries of the API's status. It ignores overrides, which change
which addresses are returned but not whether they work.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

Document = Mapping[str, Any]

# The steps of an SMTP session in reverse order. Each has its key, its display name, and whether
# passing it proves that the node accepts mail.
_STEPS: Final = (
    ("rcpt", "RCPT TO", True),
    ("mail", "MAIL FROM", True),
    ("starttls", "STARTTLS", False),
    ("ehlo", "EHLO", False),
    ("banner", "the greeting", False),
    ("tcp", "the TCP connection", False),
)
_SAMPLES: Final = ("gtube", "eicar")


def flow_text(entries: Sequence[Document]) -> str:
    """Return whether mail flows, through how many nodes, and how far that was tested."""
    total = _count(entries)
    returned = [each for each in entries if each.get("in_rotation", True)]
    working = [each for each in returned if _works(each)]
    if not working:
        return _without_working_nodes(entries, returned)
    ipv4 = [each for each in returned if ":" not in each["address"]]
    if ipv4 and all(_state(each) == "down" and not _works(each) for each in ipv4):
        return "Only senders with IPv6 can deliver mail: every IPv4 address fails its checks"
    if all(map(_is_drained, working)):
        return "Mail flows, but only through drained nodes: no other node is left"
    if all(each.get("full") for each in working):
        return "Mail flows slowly: every node that responds is overloaded"
    # Healthy backup nodes (of a higher tier) also count as up, although they are not in rotation.
    reserve = [each for each in entries if _works(each) and _is_reserve(each)]
    nodes = f"{_count([*working, *reserve])} of {total} node{'' if total == 1 else 's'} up"
    return _with_depth(nodes, working)


def is_alarming(flow: str) -> bool:
    """Return whether a line from `flow_text` says that mail may be lost, late or unfiltered."""
    return not (flow.startswith("Mail flows") or flow[:1].isdigit())


def _count(entries: Sequence[Document]) -> int:
    return len({each["node"] for each in entries})


def _state(entry: Document) -> str:
    """Return an address's health state; in a cluster the combined state, if it is known."""
    state: str = entry.get("probed", entry)["state"] if entry["override"] else entry["state"]
    return state


def _failed_only_by(entry: Document, result: str) -> bool:
    last = entry["last"]
    return len(entry.get("failed", ())) == 1 and last is not None and last["result"] == result


def _works(entry: Document) -> bool:
    is_full: bool = entry.get("full", False)
    return _state(entry) == "up" or is_full or _failed_only_by(entry, "agent_drain")


def _is_drained(entry: Document) -> bool:
    return entry["state"] == "down" and not entry.get("full")


def _is_reserve(entry: Document) -> bool:
    is_unfit = entry["last"] is not None and entry["last"]["result"] == "tls"
    return not (_is_drained(entry) or is_unfit or entry.get("held_out"))


def _without_working_nodes(entries: Sequence[Document], returned: Sequence[Document]) -> str:
    total = _count(entries)
    if any(_failed_only_by(each, "unfiltered") for each in returned):
        return "Mail is accepted, but not filtered: no node refuses the spam or virus test messages"
    if any(_state(each) == "unknown" for each in returned):
        return "Cannot tell whether mail flows: no address in the answers has passed a check"
    if returned and all(map(_is_connect_timeout, returned)):
        # Do not claim that the nodes are down: a firewall that drops port 25 from this server
        # causes the same timeouts, and is at least as common.
        return "Cannot tell whether mail flows: no node answers the checks from this server"
    if any(map(_works, entries)):
        return "Mail does not flow: every node in the answers is down, and the others are drained"
    return (
        f"Mail does not flow: {f'all {total} nodes are' if total > 1 else 'the only node is'} down"
    )


def _is_connect_timeout(entry: Document) -> bool:
    last = entry["last"]
    return last is not None and (last["result"], last["phase"]) == ("timeout", "connect")


def _with_depth(nodes: str, working: Sequence[Document]) -> str:
    """Return the status line, with the last SMTP step that all working addresses passed.

    The line says "Mail flows" only if passing that step proves that the nodes accept mail.
    """
    if not any("tested" in each for each in working):
        # A server of an earlier release does not report which SMTP steps were tested.
        return f"Mail flows: {nodes}"
    tested = [set(each["tested"]) for each in working if each["tested"]]
    common = set.intersection(*tested) if tested else set()
    if samples := [name.upper() for name in _SAMPLES if name in common]:
        return f"Mail flows: {nodes}, filtering tested with {' and '.join(samples)}"
    for step, name, shows_acceptance in _STEPS:
        if step in common and shows_acceptance:
            return f"Mail flows: {nodes}, tested up to {name}; filtering is not tested"
        if step in common:
            return f"{nodes}, tested up to {name}; whether they accept mail is not tested"
    return f"{nodes}, but not verified by an SMTP check"
