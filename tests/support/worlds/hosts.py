"""A compact notation for MX hosts and their health states, for tests of address selection."""

import re

from rrdns.model.assessment import Assessment, Failure
from rrdns.model.hosts import Host, Member, MinHealthy, Selection
from rrdns.model.names import from_text
from rrdns.model.targets import ProbeSettings, Target, TargetKey, Verdict
from support.worlds.assessments import Assessed

ONE = MinHealthy()
LETTERS = {"u": Assessed.UP, "d": Assessed.DOWN, "?": Assessed.UNKNOWN, "p": Assessed.PENDING}


def make_host(
    v4: str, v6: str = "", min_healthy: MinHealthy = ONE
) -> tuple[Host, dict[TargetKey, Assessment]]:
    """Return a host and its health states from words such as ``u d 2u``.

    Each word is one address: an optional tier (default 1) and a letter for its state.
    """
    members: list[Member] = []
    healths: dict[TargetKey, Assessment] = {}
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


def failing(*failures):
    return Assessment(Verdict.DOWN, frozenset(failures))


# The letters that `situation` accepts in addition to those in LETTERS. There, "d" is down for a
# cause that this server does not know, as by a cluster's vote or from before a restart.
CONDITIONS = {
    "c": failing(Failure.UNREACHABLE),
    "s": failing(Failure.STALLS),
    "k": failing(Failure.KEEPS),
    "v": failing(Failure.UNFILTERED),
    "m": failing(Failure.COMMAND),
    "C": failing(Failure.REJECTS, Failure.UNREACHABLE),
    "K": failing(Failure.REJECTS, Failure.KEEPS),
    "T": failing(Failure.KEEPS, Failure.DEFERS),
    "o": Assessment(Verdict.UP, frozenset({Failure.REJECTS})),  # outvoted by a cluster
    "t": failing(Failure.DEFERS),
    "r": failing(Failure.REJECTS),
    "a": Assessment(Verdict.DOWN, is_draining=True),  # drained by its agent
    "x": failing(Failure.CERTIFICATE),
    "l": Assessment(is_unchecked=True),  # Not checked because of a local error.
    "b": Assessment(Verdict.UP, was_busy=True),
    "f": failing(Failure.DEFERS)._replace(is_full=True),
    "F": failing(Failure.DEFERS)._replace(is_full=True, was_busy=True),
    "h": Assessment(Verdict.UP, is_damped=True),
    "B": Assessment(Verdict.UP, is_damped=True, was_busy=True),
    "H": Assessment(Verdict.DOWN, is_damped=True),
}


def situation(v4, v6="", min_healthy=ONE):
    """Return a host and its assessments from words such as ``u t 2h``."""
    plain = (re.sub("[^0-9 ]", "u", words) for words in (v4, v6))
    host, assessments = make_host(*plain, min_healthy)
    for member, word in zip(host.members, f"{v4} {v6}".split(), strict=True):
        assessments[member.target.key] = (LETTERS | CONDITIONS)[word[-1]]
    return host, assessments
