"""The status's first line: whether mail flows, as far as the health checks show.

The line is built from the `nodes` entries of the API's status. It ignores overrides, which change
which addresses are returned but not whether they work.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from rrdns.web.node_concerns import has_warning, is_unfiltered
from rrdns.web.words import STEPS

Document = Mapping[str, Any]

# The steps of an SMTP session in reverse order. Passing one of the first two proves that the node
# accepts mail.
_STEPS: Final = ("rcpt", "mail", "starttls", "ehlo", "banner", "tcp")
_SAMPLES: Final = ("gtube", "eicar")


def flow_text(entries: Sequence[Document]) -> str:
    """Return whether mail flows, through how many nodes, and how far that was tested."""
    total = _count(entries)
    returned = [each for each in entries if each.get("in_rotation", True)]
    working = [each for each in returned if _works(each)]
    if unfiltered := [each for each in returned if is_unfiltered(each)]:
        if all(map(is_unfiltered, working)):
            return (
                "Mail is accepted, but not filtered: no node in DNS rejects the test spam or virus"
            )
        count = f"{_count(unfiltered)} of {_count(returned)} nodes in DNS"
        return f"Some mail is accepted, but not filtered: the test spam or virus passes {count}"
    if any(has_warning(each, "control_rejected") for each in returned):
        return "Mail may bounce: the nodes have begun to reject a harmless test message"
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
    return _with_depth(working, reserve, total)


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


def _with_depth(working: Sequence[Document], reserve: Sequence[Document], total: int) -> str:
    """Return the status line, with the rejected samples or the last SMTP step that was passed.

    The line says "Mail flows" only if that proves that the nodes accept mail.
    """
    up = [*working, *reserve]
    nodes = f"{_count(up)} of {total} node{'' if total == 1 else 's'} up"
    if not any("tested" in each for each in working):
        # A server of an earlier release does not report which SMTP steps were tested.
        return f"Mail flows: {nodes}"

    def passed(step: str) -> int:
        """Count the nodes that passed a step on each of their addresses that is checked."""
        checked = [each for each in up if each["tested"]]
        return _count(checked) - _count([each for each in checked if step not in each["tested"]])

    def extent(step: str) -> str:
        return "" if passed(step) == _count(up) else f" on {passed(step)} of them"

    if most := max(map(passed, _SAMPLES)):
        samples = [each for each in _SAMPLES if passed(each) == most]
        names = " and ".join(STEPS[each] for each in samples)
        return f"Mail flows: {nodes}, filtering tested with {names}{extent(samples[0])}"
    tested = [each["tested"] for each in working if each["tested"]]
    for step in _STEPS if tested else ():
        if all(step in each for each in tested):
            depth = f"{nodes}, tested up to {STEPS[step]}{extent(step)}"
            if step in _STEPS[:2]:
                return f"Mail flows: {depth}; filtering is not tested"
            return f"{depth}; whether they accept mail is not tested"
    return f"{nodes}, but not verified by an SMTP check"
