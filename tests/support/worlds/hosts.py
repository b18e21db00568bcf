"""A compact notation for MX hosts and their health states, for tests of address selection."""

import re

from rrdns.model.conditions import ORDINARY, Condition, Response
from rrdns.model.hosts import Host, Member, MinHealthy, Selection
from rrdns.model.names import from_text
from rrdns.model.targets import Health, ProbeSettings, Target, TargetKey

ONE = MinHealthy()
LETTERS = {"u": Health.UP, "d": Health.DOWN, "?": Health.UNKNOWN, "p": Health.PENDING}


def make_host(
    v4: str, v6: str = "", min_healthy: MinHealthy = ONE
) -> tuple[Host, dict[TargetKey, Health]]:
    """Return a host and its health states from words such as ``u d 2u``.

    Each word is one address: an optional tier (default 1) and a letter for its state.
    """
    members: list[Member] = []
    healths: dict[TargetKey, Health] = {}
    for form, words in (("192.0.2.{}", v4), ("2001:db8::{}", v6)):
        for number, word in enumerate(words.split(), start=1):
            target = Target(form.format(number), ProbeSettings())
            tier = int(word[:-1] or 1)
            members.append(Member(f"server{number}", "primary", target, tier=tier))
            healths[target.key] = LETTERS[word[-1]]
    return Host(from_text("mx1.example.com."), tuple(members), min_healthy=min_healthy), healths


def numbers(selection: Selection) -> str:
    """Return the selected addresses by their last digits."""
    return "".join(member.target.address[-1] for member in selection.selected)


def count(value: int) -> MinHealthy:
    return MinHealthy(value)


def percent(value: int) -> MinHealthy:
    return MinHealthy(value, percent=True)


_DEFERS = Condition(Response.DEFERS)
# The letters that `situation` accepts in addition to those in LETTERS.
CONDITIONS = {
    "t": (Health.DOWN, _DEFERS),  # Speaks SMTP, but defers mail.
    "r": (Health.DOWN, Condition(Response.REJECTS)),
    "a": (Health.DOWN, Condition(Response.ACCEPTS, is_draining=True)),  # drained by its agent
    "x": (Health.UNFIT, ORDINARY),
    "l": (Health.UNKNOWN, Condition(is_unchecked=True)),  # Not checked because of a local error.
    "b": (Health.UP, Condition(was_busy=True)),
    "f": (Health.DOWN, _DEFERS._replace(is_full=True)),
    "F": (Health.DOWN, _DEFERS._replace(is_full=True, was_busy=True)),
    "h": (Health.UP, Condition(is_damped=True)),
    "B": (Health.UP, Condition(is_damped=True, was_busy=True)),
    "H": (Health.DOWN, Condition(is_damped=True)),
}


def situation(v4, v6="", min_healthy=ONE):
    """Return a host, its health states and SMTP conditions from words such as ``u t 2h``."""
    plain = (re.sub("[^0-9 ]", "u", words) for words in (v4, v6))
    host, healths = make_host(*plain, min_healthy)
    conditions = {}
    for member, word in zip(host.members, f"{v4} {v6}".split(), strict=True):
        key = member.target.key
        healths[key], conditions[key] = CONDITIONS.get(word[-1]) or (LETTERS[word[-1]], ORDINARY)
    return host, healths, conditions
