"""Summarizes an outage of all nodes, so that its notification need not list every alert.

Such an outage raises one alert for every address, and two for every host.
"""

from collections.abc import Iterable
from typing import Final

from rrdns.model.conditions import Condition
from rrdns.status.causes import cause, deciding_result
from rrdns.status.documents import NodeEntry

# The names of the alerts that a notification about a total outage replaces with one summary.
OUTAGE_RULES: Final = frozenset({
    "RrdnsFailOpen", "RrdnsHostDegraded", "RrdnsMostNodesDown", "RrdnsNodeCheckFailed",
    "RrdnsNodeDown", "RrdnsNodeNotFiltering", "RrdnsNodeRefusesMail", "RrdnsNodeStalls",
    "RrdnsUnfilteredMail",
})  # fmt: skip
UNREACHABLE: Final = "Either the nodes are down or this server cannot reach them."
ADVICE: Final = (
    "`rrdns probe NODE` shows the SMTP dialogue, and `rrdns status` the addresses that DNS still"
    " returns."
)
RUNBOOK: Final = "docs/troubleshooting.md#most-or-all-nodes-are-down"


def down_nodes(entries: Iterable[NodeEntry]) -> list[str]:
    """Return one line per node with its failure reasons, or [] if any address is not down."""
    nodes: dict[str, dict[str, list[str]]] = {}
    for entry in entries:
        condition = entry["condition"]
        if not (condition.is_drained or condition in (Condition.DOWN, Condition.OVERLOADED)):
            return []
        if entry["balancer"]:
            continue
        reason = cause(entry).with_advice(entry["node"]) or "down"
        if condition is Condition.DRAINED:
            reason = "drained"
        nodes.setdefault(entry["node"], {}).setdefault(reason, []).append(entry["address"])
    return [
        f"{node} "
        + "; ".join(f"({', '.join(addresses)}): {why}" for why, addresses in reasons.items())
        for node, reasons in nodes.items()
    ]


def are_unreachable(entries: Iterable[NodeEntry]) -> bool:
    """Return whether no address that is down accepts connections from this server."""
    results = (deciding_result(entry) for entry in entries if not entry["condition"].is_drained)
    return all(result is not None and result["phase"] == "connect" for result in results)
