"""Explains the current answer to a DNS query, as JSON."""

from dataclasses import replace
from typing import Any

from rrdns.config.hostnames import absolute
from rrdns.dns.explain import AddressReason, explain
from rrdns.model.rrtypes import type_number
from rrdns.model.settings import Config
from rrdns.model.targets import Check
from rrdns.web.node_concerns import agent_drain
from rrdns.web.status import node_entry
from rrdns.web.view import TargetUse, View, exceptions, held_until
from rrdns.web.words import (
    age_text,
    hold_text,
    left_text,
    pending_text,
    result_text,
    tested_text,
    warnings_of,
)

_NODE_KEYS = (
    "state",
    "since",
    "probed",
    "override",
    "last",
    "checks",
    "failed",
    "tested",
    "warnings",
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
    if explained.host is None:
        return {**explained.as_dict(), "text": explained.lines()}
    uses = _uses(view.config, {_place(one) for one in explained.host.addresses})
    document = explained.as_dict()
    entries, held_out = [], exceptions(view).held_out
    for reason, shown in zip(explained.host.addresses, document["host"]["addresses"], strict=True):
        use = uses[_place(reason)]
        entry = node_entry(view, use)
        shown |= {key: entry[key] for key in _NODE_KEYS}
        why = _live(use, entry, view.unix_now)
        if not why.startswith(f"{reason.why}:"):
            why = f"{reason.why}; {why}"
        shown["held_out"] = None
        if use in held_out and not reason.answered:
            shown["held_out"] = {"until": held_until(view, use.target)}
            why += f"; {hold_text(shown['held_out'], view.unix_now)}"
        entries.append(replace(reason, why=why))
    explained = replace(explained, host=replace(explained.host, addresses=tuple(entries)))
    return {**document, "text": explained.lines()}


def _place(reason: AddressReason) -> tuple[str, str, str]:
    return reason.node, reason.role, reason.address


def _uses(
    config: Config, wanted: set[tuple[str, str, str]]
) -> dict[tuple[str, str, str], TargetUse]:
    uses_by_labels: dict[tuple[str, str, str], TargetUse] = {}
    for host in config.hosts():
        for member in host.members:
            place = (member.node, member.role, member.target.address)
            if place in wanted:
                uses_by_labels[place] = TargetUse(member.node, member.role, member.target)
    return uses_by_labels


def _live(use: TargetUse, node: dict[str, Any], unix_now: float) -> str:
    words = []
    if override := node["override"]:
        words.append(f"set {age_text(unix_now - override['since'])} ago")
        if override["until"] is not None:
            words[-1] += f", for another {left_text(override['until'] - unix_now)}"
    state, age = node["probed"]["state"], age_text(unix_now - node["probed"]["since"])
    if use.target.settings.check is Check.NONE and not node["checks"]:
        words.append("never checked")
    elif not agent_drain(node):
        words.append(pending_text(node) or f"{_VERDICTS[state]} for {age}")
    if last := node["last"]:
        words.append(f"{result_text(last)} ({age_text(unix_now - last['at'])} ago)")
    if node["tested"]:
        words.append(tested_text(node["tested"]))
    words += (f"warning: {text}" for text in warnings_of(node).values())
    return "; ".join(words)
