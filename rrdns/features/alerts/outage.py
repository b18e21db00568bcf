"""Summarizes an outage of all nodes, so that its notification need not list every alert.

Such an outage raises one alert for every address, and two for every host.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from rrdns.web.words import state_reason

# The names of the alerts that a notification about a total outage replaces with one summary.
OUTAGE_RULES: Final = frozenset({
    "RrdnsFailOpen", "RrdnsHostDegraded", "RrdnsMostNodesDown", "RrdnsNodeCheckFailed",
    "RrdnsNodeDown", "RrdnsNodeNotFiltering", "RrdnsNodeRefusesMail", "RrdnsNodeStalls",
    "RrdnsUnfilteredMail",
})  # fmt: skip
ADVICE: Final = (
    "Either the nodes are down or this server cannot reach them. `rrdns probe NODE` shows the SMTP"
    " dialogue, and `rrdns status` the addresses that DNS still returns."
)
RUNBOOK: Final = "docs/troubleshooting.md#most-or-all-nodes-are-down"


def down_nodes(entries: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return one line per node with its failure reasons, or [] if any address is not down."""
    nodes: dict[str, dict[str, list[str]]] = {}
    for entry in entries:
        if entry["state"] != "down":
            return []
        reason = "drained" if entry["override"] else state_reason(entry) or "down"
        nodes.setdefault(entry["node"], {}).setdefault(reason, []).append(entry["address"])
    return [
        f"{node} "
        + "; ".join(f"({', '.join(addresses)}): {why}" for why, addresses in reasons.items())
        for node, reasons in nodes.items()
    ]
