"""Text for ages and probe results."""

import time
from collections.abc import Mapping
from typing import Any

_UNITS = (("d", 86400), ("h", 3600), ("m", 60))


def age_text(seconds: float) -> str:
    """Return a duration in its largest unit: ``59s``, ``3m``, ``2d``."""
    whole = max(0, round(seconds))
    for unit, size in _UNITS:
        if whole >= size:
            return f"{whole // size}{unit}"
    return f"{whole}s"


def since_text(since: float, now: float) -> str:
    """Format a start time with its age: ``since 03:12 UTC (2h)``."""
    form = "%H:%M UTC" if now - since < _UNITS[0][1] else "%Y-%m-%d %H:%M UTC"
    return f"since {time.strftime(form, time.gmtime(since))} ({age_text(now - since)})"


def left_text(seconds: float) -> str:
    """Return a remaining time in at most two units: ``59s``, ``1h59m``, ``2d``."""
    rest = max(0, round(seconds))
    words = []
    for unit, size in (*_UNITS, ("s", 1)):
        count, rest = divmod(rest, size)
        if count:
            words.append(f"{count}{unit}")
    return "".join(words[:2]) or "0s"


def hold_text(held_out: Mapping[str, Any], now: float) -> str:
    """Describe when flap damping ends for an address; `held_out` is from its status entry."""
    if (until := held_out["until"]) is None:
        return "held out until the other name servers consider it stable"
    clock = time.strftime("%H:%M:%S UTC", time.gmtime(until))
    return f"held out until {clock} ({left_text(until - now)}) if no check fails"


def result_text(last: dict[str, Any]) -> str:
    """Return the result of a probe, from its entry in the status: ``timeout in banner``."""
    # Servers of earlier releases do not send the key "check".
    check = last.get("check", "fast")
    words = [] if check == "fast" else [f"{check} check:"]
    words.append(_outcome(last["result"], last["phase"]))
    if last["code"] is not None:
        words.append(str(last["code"]))
    elif last["text"] and last["phase"] == "connect":
        words[-1] += ":"
    if last["text"]:
        words.append(last["text"])
    return " ".join(words)


def _outcome(result: str, phase: str | None) -> str:
    if phase != "connect":
        return f"{result} in {phase}" if phase else result
    if result == "unreachable":
        return "unreachable (connection failed)"
    return f"{'local error' if result == 'local' else result} while connecting"


def checks_text(node: Mapping[str, Any]) -> str:
    """Describe a node's warnings and the steps that passed; "" if there is nothing to show.

    The steps are listed only for a node that has other health checks besides the regular SMTP
    check.
    """
    words = [f"warning: {each['check']} {each['warning']}" for each in node.get("warnings", ())]
    if node.get("tested") and node["checks"].keys() - {"fast"}:
        steps = [step for step in node["tested"] if step not in ("tcp", "banner")]
        words.append(f"passed: {' '.join(steps or node['tested'])}")
    return "; ".join(words)


def warning_text(warning: Mapping[str, str]) -> str:
    """Return a warning about a check, from its entry in the status."""
    return f"{warning['check']} check: {warning['warning']}: {warning['text']}"


def leads_of(host: Mapping[str, Any]) -> Mapping[str, int]:
    """Return how often each address was listed first in a host's answers in the last minutes.

    For a host without recent queries, the counts are since the server's start.
    """
    recent: Mapping[str, int] = host.get("recent_leads", {})
    leads: Mapping[str, int] = host["leads"]
    return recent if any(recent.values()) else leads


def votes_text(votes: Mapping[str, str], members: int = 0) -> str:
    """Return how the servers of a cluster see an address: ``ns1, ns3 up; ns2 down``.

    Given the number of servers, a unanimous vote is shortened, as in ``all up``.
    """
    if len(votes) == members and len(verdicts := set(votes.values())) == 1:
        return f"all {verdicts.pop()}"
    groups = [(vote, [name for name in votes if votes[name] == vote]) for vote in ("up", "down")]
    return "; ".join(f"{', '.join(names)} {vote}" for vote, names in groups if names) or "no votes"


def standing(entry: Mapping[str, Any]) -> str:
    """Describe whether a secondary is up to date."""
    behind = entry["behind"]
    if not behind and entry.get("refuses"):
        return "refuses all zones"
    return f"behind in {behind:,} zone{'' if behind == 1 else 's'}" if behind else "up to date"


def last_transfer(entry: Mapping[str, Any], now: float) -> str:
    """Describe a secondary's last zone transfer."""
    found = entry["last_transfer"]
    if found is None:
        return "none since startup"
    return f"{found['zone']} serial {found['serial']}, {age_text(now - found['at'])} ago"


def last_notify(entry: Mapping[str, Any], now: float) -> str:
    """Describe the result of the last NOTIFY to a secondary."""
    found = entry["last_notify"]
    return "none" if found is None else f"{found['result']}, {age_text(now - found['at'])} ago"
