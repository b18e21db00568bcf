"""The performance goals of rrdns, and the rule that decides whether a run meets them."""

import enum
import math
from collections.abc import Sequence
from dataclasses import dataclass

from bench.report.tables import Section, display


@dataclass(frozen=True, slots=True)
class Goal:
    """An upper limit for one figure, or with `at_least` a lower limit.

    `figure` is a section's key, a dot, and the figure's name in that section. `label` is always
    printed next to the section's title. Values are printed with `digits` decimals and `unit`.
    With `is_floor`, the limit is an earlier result, which only guards against regressions.
    """

    label: str
    figure: str
    limit: float
    unit: str = ""
    digits: int = 2
    at_least: bool = False
    is_floor: bool = False

    def shown(self, value: float) -> str:
        """Format a value with its unit; add decimals if it would round to the limit."""
        if math.isinf(value):
            return "timed out"
        digits = self.digits
        while value != self.limit and round(value, digits) == self.limit and digits < 4:
            digits += 1
        return f"{value:,.{digits}f}{self.unit}"

    @property
    def bound(self) -> str:
        """The limit as text, such as "at most 60 MB"."""
        return f"{'at least' if self.at_least else 'at most'} {self.shown(self.limit)}"

    def is_met(self, value: float) -> bool:
        """Return whether a value is within the limit."""
        return value >= self.limit if self.at_least else value <= self.limit


class Verdict(enum.Enum):
    """How a measured figure compares with its goal."""

    MET = "met"
    WITHIN_SPREAD = "within the spread"
    MISSED = "missed"
    FLOOR_HELD = "floor held"


@dataclass(frozen=True, slots=True)
class Outcome:
    """A goal, the section that measured it, the measured value, and its quartiles if known."""

    goal: Goal
    section: Section
    value: float
    spread: Sequence[float] | None

    @property
    def verdict(self) -> Verdict:
        """A goal is within the spread if the median misses it, but the better quartile meets it."""
        if self.goal.is_met(self.value):
            return Verdict.FLOOR_HELD if self.goal.is_floor else Verdict.MET
        if any(map(self.goal.is_met, self.spread or ())):
            return Verdict.WITHIN_SPREAD
        return Verdict.MISSED


def outcomes(sections: Sequence[Section]) -> list[Outcome]:
    """Return the outcome of every goal that the sections measured, in the sections' order."""
    judged = []
    for section in sections:
        for goal in GOALS:
            key, _, name = goal.figure.partition(".")
            if key == section.key and name in section.figures:
                value, spread = section.figures[name], section.spreads.get(name)
                judged.append(Outcome(goal, section, value, spread))
    return judged


def _cpu(key: str, server: str, limit: float) -> Goal:
    return Goal(f"CPU ratio to {display(server)}", f"{key}.rrdns/{server}", limit)


def _removed(server: str, count: int) -> Goal:
    label = f"broken nodes removed by {server}"
    return Goal(label, f"filters.broken/{server}", count, digits=0, at_least=True, is_floor=True)


def _wrongly_removed(server: str, count: int) -> Goal:
    label = f"working nodes removed by {server}"
    return Goal(label, f"filters.working/{server}", count, digits=0, is_floor=True)


def _failover(rival: str) -> Goal:
    return Goal(f"removal of a dead or silent node, ratio to {rival}", f"failover.{rival}", 1.0)


# Each goal is a ratio or a count from one run, or an amount of memory. A limit in seconds would
# hold only for one processor, unless the check intervals determine it.
GOALS: Sequence[Goal] = (
    _removed("rrdns", 15),
    _removed("rrdns + recipient", 18),
    _removed("rrdns + samples", 27),
    _removed("rrdns + samples + agent", 31),
    _wrongly_removed("rrdns", 1),
    # It also removes the node that rejects the null sender, as the guide warns.
    _wrongly_removed("rrdns + recipient", 2),
    _wrongly_removed("rrdns + samples", 1),
    _wrongly_removed("rrdns + samples + agent", 1),
    Goal("setups that could not be counted", "filters.excluded", 0, digits=0),
    *map(_failover, ("gdnsd", "gdnsd, 2 s", "PowerDNS", "PowerDNS, 1 s")),
    Goal("kinds of failure that rrdns missed", "failover.missed", 0, digits=0),
    Goal("checks that are late", "probes.late_percent", 1.0, "%", 1),
    Goal("CPU during the failover, ratio to healthy nodes", "fleet.during", 2.0),
    Goal("CPU once all are out, ratio to healthy nodes", "fleet.after", 2.0),
    Goal("time until all are out", "fleet.seconds", 35, " s", 1),
    _cpu("mix", "gdnsd", 1.0),
    _cpu("closed", "gdnsd", 1.0),
    _cpu("tcpanew", "gdnsd", 1.0),
    _cpu("signed", "knot", 0.85),
    Goal("ordinary queries answered, ratio to no flood", "misses.kept/rrdns", 0.9, at_least=True),
    Goal("throughput of two loops, ratio to one", "loops.ratio", 1.7, at_least=True),
    Goal("memory with one domain", "sizes.megabytes/1", 60, " MB", 0),
    Goal("startup time, ratio to the fastest other server", "domains.start", 1.0),
    Goal("memory, ratio to the smallest other server", "domains.memory", 1.0),
    Goal("startup time, ratio to NSD", "hosted.start/nsd", 1.0),
    Goal("highest ratio of CPU time", "growth.cpu", 12, digits=1),
)
