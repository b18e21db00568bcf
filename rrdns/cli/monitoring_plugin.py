"""`rrdns status --check`: reports the status as a Nagios-compatible monitoring plugin."""

import time
from collections.abc import Callable

from rrdns.model.conditions import Condition
from rrdns.model.errors import NotRunningError, RrdnsError
from rrdns.status.concerns import Level
from rrdns.status.documents import Status, without_balancers
from rrdns.status.headline import headline, others, standbys
from rrdns.status.node_concerns import filters

UNKNOWN = 3
# The maximum length of the output line; monitoring agents truncate longer output.
_MAX_CHARACTERS = 900


def check(fetch: Callable[[], Status]) -> tuple[int, str]:
    """Fetch the server's status, and return the plugin's exit code and output line."""
    try:
        document = fetch()
        return _evaluate(document, time.time())
    except NotRunningError as error:
        return Level.CRITICAL, _line("CRITICAL", str(error))
    except RrdnsError as error:
        return unknown(str(error))
    except Exception as error:
        return unknown(f"cannot parse the server's status: {error!r}")


def unknown(why: str) -> tuple[int, str]:
    """Return the exit code and the output line for a check that could not run."""
    return UNKNOWN, _line("UNKNOWN", why)


def _evaluate(document: Status, now: float) -> tuple[int, str]:
    summary = headline(document, now)
    concerns = sorted((*summary.concerns, *others(document)), key=lambda each: -each.level)
    text = "; ".join([summary.flow, *(each.text for each in concerns)])
    # The standby nodes come after all faults, where truncation would drop them.
    for standby in standbys(document["hosts"]):
        if standby.text not in text[:_MAX_CHARACTERS]:
            end = f"...; {standby.text}"
            text = text[:_MAX_CHARACTERS][: -len(end)] + end
    nodes = filters(without_balancers(document["nodes"]))
    working = sum(not (each.is_down or each.is_all(Condition.PENDING)) for each in nodes)
    in_rotation = sum(node["in_rotation"] for node in document["nodes"])
    # Nagios performance data is LABEL=VALUE;WARN;CRIT;MIN;MAX. A threshold of "3:" alerts below 3.
    performance_data = (
        f"filters={working};{len(nodes)}:;1:;0;{len(nodes)}"
        f" addresses={in_rotation};;;0;{len(document['nodes'])} domains={document['domains']};;;0"
    )
    return summary.level, f"{_line(summary.level.name, text)} | {performance_data}"


def _line(word: str, text: str) -> str:
    """Return the plugin's output line, with `text` truncated and sanitized.

    A line break in `text` would end the line, and a "|" would start the performance data.
    """
    plain = "".join(char if char.isprintable() else " " for char in text).replace("|", "/")
    if len(plain) > _MAX_CHARACTERS:
        plain = f"{plain[:_MAX_CHARACTERS]}..."
    return f"RRDNS {word} - {plain}"
