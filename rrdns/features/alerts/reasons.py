"""Finds the cause of an alert in the server's status document."""

from collections.abc import Collection, Mapping
from typing import Any, Final

from rrdns.web.node_concerns import agent_drain
from rrdns.web.words import result_text, state_reason, warnings_of

Document = Mapping[str, Any]

# The reason of an alert that has ended because its node was drained begins with this word.
DRAINED: Final = "drained"

_OF_FILES: Final = ("RrdnsReloadFailed", "RrdnsConfigStale")
_OF_CHECKS: Final = ("RrdnsBlind", "RrdnsCheckerStale", "RrdnsChecksVoid")


class Reasons:
    """Looks up the cause of an alert in a status document.

    It finds the errors of nodes, domain sources, peers and this server. The result of a passing
    health check is returned only if `over` is set, which means that the alerts have resolved.
    """

    def __init__(self, status: Document, *, over: bool = False) -> None:
        self._status = status
        self._nodes = {
            (one["node"], one["role"], one["address"]): _of_node(one, over=over)
            for one in status["nodes"]
        }
        self._warnings = {
            (one["node"], one["role"], one["address"], *key): text
            for one in status["nodes"]
            for key, text in warnings_of(one).items()
        }
        self._sources = {
            one["source"]: one["held_back"] or one["trouble"] for one in status.get("sources", ())
        }

    def of(self, name: str, labels: Mapping[str, str]) -> str:
        """Return the reason for the alert with this rule name and labels; empty if unknown."""
        place = labels.get("node", ""), labels.get("role", ""), labels.get("address", "")
        if name in _OF_FILES:
            return str(self._status["config"]["last_error"] or "").partition("\n")[0]
        if name in _OF_CHECKS:
            return "; ".join(self._status["troubles"])
        if name == "RrdnsDelegationBroken":
            findings = self._status.get("delegation", {}).get("findings", ())
            key = labels["name"], labels["code"]
            own = (each for each in findings if (each["subject"], each["code"]) == key)
            return " ".join(f"{each['text']}. {each['remedy']}" for each in own)
        if "warning" in labels:
            return self._warnings.get((*place, labels["check"], labels["warning"]), "")
        if "file" in labels:
            files = self._status.get("state_files", ())
            return "; ".join(one["message"] for one in files if one["file"] == labels["file"])
        if "server" in labels:
            others = self._status.get("other_servers", ())
            peers = (one for one in others if one["address"] in labels["server"])
            return next((_other(one, labels.get("about", "")) for one in peers), "")
        return self._nodes.get(place) or self._sources.get(labels.get("source")) or ""


def _of_node(entry: Document, *, over: bool) -> str:
    """Return why an address is not healthy; or, if `over`, the drain or check that ended that."""
    last, override = entry["last"], entry["override"]
    if not over:
        return state_reason(entry)
    if override and override["state"] == "down":
        return f"{DRAINED}: {override['reason'] or 'no reason was given'}"
    last = agent_drain(entry) or last
    return result_text(last) if last else ""


def _other(server: Document, about: str) -> str:
    """Describe how a peer's answer differs, or why the peer counts as not responding."""
    for one in server["differences"]:
        if about in _subjects(one):
            here, there = one["here"] or "nothing", one["there"] or "nothing"
            return f"{one['name']}: {here} here, {there} there"
    return server.get("trouble") or ""


def _subjects(one: Document) -> Collection[str]:
    """Return the values that an alert's label `about` can have for a difference from a peer."""
    kind = one["kind"]
    return [f"{kind}s", f"{kind} of {one['name']}", *f"{one['here']}, {one['there']}".split(", ")]
