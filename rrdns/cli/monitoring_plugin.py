"""`rrdns status --check`: one line, and the exit codes of monitoring plugins."""

import time
from collections.abc import Callable
from typing import Any

from rrdns.model.errors import NotRunningError, RrdnsError
from rrdns.web.concerns import Level
from rrdns.web.headline import headline, others
from rrdns.web.node_concerns import filters

UNKNOWN = 3
# What agents of monitoring systems pass on.
_MOST_CHARACTERS = 900


def check(fetch: Callable[[], dict[str, Any]]) -> tuple[int, str]:
    """Return the exit code and the line for the status that `fetch` returns."""
    try:
        document = fetch()
        return _judged(document, time.time())
    except NotRunningError as error:
        return Level.CRITICAL, _line("CRITICAL", str(error))
    except RrdnsError as error:
        return unknown(str(error))
    except Exception as error:
        return unknown(f"the status cannot be understood: {error!r}")


def unknown(why: str) -> tuple[int, str]:
    """Return the exit code and the line for a check that could not be made."""
    return UNKNOWN, _line("UNKNOWN", why)


def _judged(document: dict[str, Any], now: float) -> tuple[int, str]:
    first = headline(document, now)
    concerns = sorted((*first.concerns, *others(document)), key=lambda each: -each.level)
    text = "; ".join([first.flow, *(each.text for each in concerns)])
    known = filters(document["nodes"])
    working = sum(not each.is_down for each in known)
    answered = sum(node["in_rotation"] for node in document["nodes"])
    # LABEL=VALUE;WARN;CRIT;MIN;MAX, and "3:" is an alert below 3.
    numbers = (
        f"filters={working};{len(known)}:;1:;0;{len(known)}"
        f" addresses={answered};;;0;{len(document['nodes'])} domains={document['domains']};;;0"
    )
    return first.level, f"{_line(first.level.name, text)} | {numbers}"


def _line(word: str, text: str) -> str:
    """Return a line in which nothing of others ends it, or begins the numbers."""
    plain = "".join(char if char.isprintable() else " " for char in text).replace("|", "/")
    if len(plain) > _MOST_CHARACTERS:
        plain = f"{plain[:_MOST_CHARACTERS]}..."
    return f"RRDNS {word} - {plain}"
