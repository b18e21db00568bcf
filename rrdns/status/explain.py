"""Explains the current answer to a DNS query, as JSON."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from rrdns.config.hostnames import absolute
from rrdns.dns.explain import AddressReason, Explanation, explain
from rrdns.model.conditions import Condition
from rrdns.model.rrtypes import type_number
from rrdns.model.targets import Check, CheckKind
from rrdns.status.causes import Cause, Past, agent_drain, cause, deciding_result
from rrdns.status.documents import NodeEntry
from rrdns.status.entries import node_entry
from rrdns.status.node_labels import finding, pause_text, warning_texts
from rrdns.status.view import TargetUse, View, conditions
from rrdns.status.words import (
    age_text,
    hold_end_text,
    left_text,
    result_text,
    tested_text,
    votes_text,
)

_Uses = Mapping[tuple[str, str, str], tuple[TargetUse, Condition]]

_NODE_KEYS: Final = (
    "state",
    "since",
    "probed",
    "override",
    "last",
    "checks",
    "failed",
    "tested",
    "spellings_paused_until",
    "warnings",
    "held_out",
)
_VERDICTS = {"up": "passing its checks", "down": "failing its checks", "unknown": "not checked"}


def explanation(view: View, name: str | None, rrtype: str | None) -> dict[str, Any]:
    """Return the explanation for a name and a type; raises ValueError if one is invalid.

    The key `text` holds the same explanation as lines for a terminal.
    """
    if not name or not rrtype:
        raise ValueError(
            "`name` and `type` are required, as in /api/v1/explain?name=mx1.example.com&type=A"
        )
    explained = explain(view.snapshot, absolute(name), type_number(rrtype))
    document = explained.as_dict()
    if explained.host is not None or explained.mx_hosts:
        uses = {
            (use.node, use.role, use.target.address): (use, condition)
            for use, condition in conditions(view).items()
        }
        explained = _with_checks(view, uses, explained, document)
    return {**document, "text": explained.lines()}


def _with_checks(
    view: View, uses: _Uses, explained: Explanation, document: dict[str, Any]
) -> Explanation:
    """Add each address's state to `document`, and return the explanation with fuller reasons."""
    if explained.host is None:
        pairs = zip(explained.mx_hosts, document["mx_hosts"], strict=True)
        return replace(explained, mx_hosts=tuple(_with_checks(view, uses, *pair) for pair in pairs))
    entries = []
    for reason, shown in zip(explained.host.addresses, document["host"]["addresses"], strict=True):
        use, condition = uses[_place(reason)]
        entry = node_entry(view, use, condition, is_answered=reason.answered)
        if reason.answered:
            # Another host may hold the address out.
            entry["held_out"] = None
        shown |= {key: entry[key] for key in _NODE_KEYS}
        entries.append(replace(reason, why="; ".join(_why(use, entry, reason, view.unix_now))))
    return replace(explained, host=replace(explained.host, addresses=tuple(entries)))


def _place(reason: AddressReason) -> tuple[str, str, str]:
    return reason.node, reason.role, reason.address


def _why(use: TargetUse, node: NodeEntry, reason: AddressReason, now: float) -> Iterator[str]:
    """Yield the decision of selection, and what the operator and the checks have added to it."""
    drain = agent_drain(node)
    is_left_out = node["condition"] is Condition.AGENT_DRAINED and not reason.answered
    if not (is_left_out and node["failed"] == [CheckKind.AGENT]):
        # Otherwise the agent's report below says the same, with its reason.
        yield reason.why
    if override := node["override"]:
        until = override["until"]
        left = "" if until is None else f", for another {left_text(until - now)}"
        yield f"set {age_text(now - override['since'])} ago{left}"
    if use.target.settings.check is Check.NONE and not node["checks"]:
        yield "never checked"
    elif drain is None and node["condition"] is not Condition.PENDING:
        yield f"{_VERDICTS[node['probed']['state']]} for {age_text(now - node['probed']['since'])}"
    if _is_outvoted(node):
        yield f"the cluster outvotes this server ({votes_text(node['votes'])})"
    if last := deciding_result(node):
        # Selection has named a flap hold already.
        why = Cause(result_text(last)) if node["condition"] is Condition.HELD_OUT else finding(node)
        yield why.followed_by(f" ({age_text(now - last['at'])} ago)").with_advice(node["node"])
    elif text := cause(node).text:
        yield text
    if node["tested"]:
        yield tested_text(node["tested"])
    if pause := pause_text(node, now):
        yield pause
    yield from warning_texts(node)
    if hold := node["held_out"]:
        yield Cause(f"held out {hold_end_text(hold, now)}", Past.DOUBT).with_advice(node["node"])


def _is_outvoted(node: NodeEntry) -> bool:
    """Return whether the cluster keeps an address that this server's checks call down.

    `finding` describes the opposite case, an address that the cluster has voted down.
    """
    is_kept = node["override"] is None and node["state"] != "down"
    return is_kept and bool(node["failed"]) and "votes" in node
