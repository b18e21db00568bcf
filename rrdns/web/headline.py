"""The status summary: whether mail flows, through how many nodes, since when, and why.

It is built from the API's JSON, so that the status page, `rrdns status` and alerts agree.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from rrdns.model.abridged import abridged
from rrdns.model.targets import Family
from rrdns.web import node_concerns as filters
from rrdns.web.concerns import Concern, Level
from rrdns.web.flow import flow_text, is_alarming
from rrdns.web.node_concerns import SHOWN
from rrdns.web.words import standing

Document = Mapping[str, Any]


class Headline(NamedTuple):
    """Whether mail flows, and the problems to report, worst first.

    `beside` is the highest severity of what is not in `concerns`: an alarming `flow`, and the
    problems that the function `others` yields.
    """

    flow: str
    concerns: tuple[Concern, ...]
    beside: Level = Level.OK

    @property
    def level(self) -> Level:
        """The highest severity in the headline."""
        return max((self.beside, *(each.level for each in self.concerns)))


def headline(document: Document, now: float) -> Headline:
    """Return the summary of a status; ages are relative to `now` (unix seconds)."""
    nodes = document["nodes"]
    machines = filters.filters(nodes)
    down = [each for each in machines if each.is_down]
    concerns = [Concern(Level.CRITICAL, text) for text in _of_server(document)]
    is_blind = document.get("blind", filters.is_blind(nodes)) and "cluster" not in document
    if refusal := filters.refused_greeting(nodes):
        concerns.append(Concern(Level.CRITICAL, refusal))
    else:
        is_all = len(down) == len(machines)
        concerns += [] if is_all else filters.most_failed(machines, now)
        concerns += filters.down(down, is_all, now)
        concerns += filters.partly_down([each for each in machines if not each.is_down])
        concerns += [] if is_blind and concerns else filters.unchecked(nodes)
        concerns += filters.blocked(nodes)
    concerns += filters.overruled(nodes)
    concerns += filters.pending(nodes, now)
    concerns += filters.warnings(nodes)
    concerns += filters.full(nodes)
    concerns += filters.flapping(nodes, now)
    concerns += filters.seen_elsewhere(document)
    concerns += _unhealthy_hosts(document["hosts"])
    concerns += _invalid_certificates(nodes)
    concerns += _signed_zones(document)
    concerns += _state_files(document)
    beside = max((each.level for each in others(document)), default=Level.OK)
    if document["hosts"] and all(host.get("withheld") for host in document["hosts"]):
        flow = "Mail does not flow: the MX host names are not being served"
    elif not machines:
        flow = "This server has no nodes to check"
    elif is_blind or refusal:
        none = f"none of its {len(machines)} nodes" if len(machines) > 1 else "no node"
        flow = f"Cannot tell whether mail flows: this server can check {none}"
    else:
        flow = flow_text(nodes)
        if is_alarming(flow):
            beside = max(beside, Level.WARNING)
        else:
            flow = _broken_delegation(document) or flow
    return Headline(flow, tuple(sorted(concerns, key=lambda each: -each.level)), beside)


def _broken_delegation(document: Document) -> str | None:
    """Return the headline of the status if the delegation has an error, else None."""
    delegation = document.get("delegation")
    if delegation is None or all(each["severity"] != "error" for each in delegation["findings"]):
        return None
    if len(delegation["unresolved"]) == delegation["mx_names"] > 0:
        return "Mail does not flow: no MX name resolves in the public DNS"
    return "Mail may not arrive: the delegation is broken"


def others(document: Document) -> Iterator[Concern]:
    """Yield the problems in a status that are not about mail flow."""
    config = document["config"]
    if config["last_error"]:
        first, _, more = config["last_error"].partition("\n")
        count = f" (and {len(more.splitlines())} more)" if more else ""
        level = Level.CRITICAL if config.get("stale") else Level.WARNING
        yield Concern(level, f"configuration: {first}{count}")
    for source in document.get("sources", ()):
        if why := source["held_back"] or source["trouble"]:
            yield Concern(
                Level.WARNING, f"the domains of {source['source']} are not being updated: {why}"
            )
    for error_text in document.get("cluster", {}).get("troubles", ()):
        yield Concern(Level.WARNING, f"cluster: {error_text}")
    for one in document.get("secondaries", ()):
        gets_notify = one["last_notify"] is None or one["last_notify"]["result"] == "ok"
        if one["behind"] and (one.get("late") or not gets_notify):
            yield Concern(Level.WARNING, f"the secondary {one['address']} is {standing(one)}")
    for one in document.get("other_servers", ()):
        if one["state"] == "silent":
            yield Concern(Level.CRITICAL, f"the name server {one['address']} does not answer")
        elif one["state"] == "differs":
            names = abridged(list(dict.fromkeys(d["name"] for d in one["differences"])), SHOWN)
            text = f"the name server {one['address']} gives different answers: {names}"
            yield Concern(Level.WARNING, text)
    for concern in document.get("concerns", ()):
        yield Concern(Level[concern["level"].upper()], concern["text"])
    for hook in document.get("alerts", {}).get("hooks", ()):
        if hook["trouble"]:
            text = f"notification by {hook['hook']} failed: {hook['trouble']}"
            yield Concern(Level.WARNING, text)


def _of_server(document: Document) -> Iterator[str]:
    if not document.get("ready", True):
        yield "not ready yet: no queries are being answered"
    yield from document.get("troubles", ())


def _state_files(document: Document) -> Iterator[Concern]:
    for each in document.get("state_files", ()):
        level = Level.CRITICAL if each["problem"] == "unreadable" else Level.WARNING
        yield Concern(level, each["message"])


def _invalid_certificates(nodes: Sequence[Document]) -> Iterator[Concern]:
    places = [
        f"{entry['node']} {entry['address']} for {abridged(hosts, SHOWN)}"
        for entry in nodes
        if (hosts := entry.get("certificate_invalid_for")) and entry["state"] != "down"
    ]
    if places:
        yield Concern(Level.WARNING, f"certificate not valid: {abridged(places, SHOWN)}")


def _signed_zones(document: Document) -> Iterator[Concern]:
    for one in document.get("signed_zones", ()):
        is_bogus = one["parent"] == "foreign" and not one["zone"].startswith("profile:")
        yield Concern(Level.CRITICAL if is_bogus else Level.WARNING, one["trouble"])


# --- problems of MX hosts ---------------------------------------------------------------------


def _unhealthy_hosts(hosts: Sequence[Document]) -> Iterator[Concern]:
    # A host that fails open is also marked as degraded; report it only as failing open.
    failing = [host for host in hosts if host["failopen"]]
    degraded = [host for host in hosts if host["degraded"] and not host["failopen"]]
    if failing:
        text = f"{_names(failing)}: failing open, because too few addresses are healthy"
        yield Concern(Level.CRITICAL, text)
    if degraded:
        text = f"{_names(degraded)}: no healthy address of its own, so senders go to the next MX"
        yield Concern(Level.CRITICAL, text)


def _names(hosts: Sequence[Document]) -> str:
    families: dict[str, list[str]] = {}
    for host in hosts:
        families.setdefault(host["host"].removesuffix("."), []).append(Family(host["family"]).text)
    return abridged([f"{name} ({', '.join(each)})" for name, each in families.items()], SHOWN)
