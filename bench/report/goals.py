"""The performance goals of rrdns, and the rule that decides whether a run meets them."""

import enum
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.report.tables import Section, display


@dataclass(frozen=True, slots=True)
class Goal:
    """An upper limit for one figure, or with `at_least` a lower limit.

    `figure` is a section's key, a dot, and the figure's name in that section. `label` is always
    printed next to the section's title. Values are printed with `digits` decimals and `unit`.
    """

    label: str
    figure: str
    limit: float
    unit: str = ""
    digits: int = 2
    at_least: bool = False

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
        """The limit as text, such as "at most 2.00 ms"."""
        return f"{'at least' if self.at_least else 'at most'} {self.shown(self.limit)}"

    def is_met(self, value: float) -> bool:
        """Return whether a value is within the limit."""
        return value >= self.limit if self.at_least else value <= self.limit


class Verdict(enum.Enum):
    """How a measured figure compares with its goal."""

    MET = "met"
    ON_A_PAR = "on a par"
    MISSED = "missed"


@dataclass(frozen=True, slots=True)
class Outcome:
    """A goal, the section that measured it, the measured value, and its quartiles if known."""

    goal: Goal
    section: Section
    value: float
    spread: Sequence[float] | None

    @property
    def verdict(self) -> Verdict:
        """On a par means that the median misses the limit, but the better quartile meets it."""
        if self.goal.is_met(self.value):
            return Verdict.MET
        if any(map(self.goal.is_met, self.spread or ())):
            return Verdict.ON_A_PAR
        return Verdict.MISSED


def outcomes(sections: Sequence[Section]) -> list[Outcome]:
    """Return the outcome of every goal that the sections measured, in the sections' order."""
    found = []
    for section in sections:
        for goal in GOALS:
            key, _, name = goal.figure.partition(".")
            if key == section.key and name in section.figures:
                value, spread = section.figures[name], section.spreads.get(name)
                found.append(Outcome(goal, section, value, spread))
    return found


def _cpu(key: str, limits: Mapping[str, float], subject: str = "rrdns") -> list[Goal]:
    prefix = "" if subject == "rrdns" else f"{subject}: "
    return [
        Goal(f"{prefix}CPU ratio to {display(name)}", f"{key}.{subject}/{name}", limit)
        for name, limit in limits.items()
    ]


def _failover(node: str, kind: str, limit_seconds: float) -> list[Goal]:
    return [
        Goal(f"slowest removal of a {node}", f"failover.out/{kind}/rrdns", limit_seconds, " s", 1),
        Goal(f"slowest return of a {node}", f"failover.back/{kind}/rrdns", 6.0, " s", 1),
    ]


_MIX = {"gdnsd": 1.0, "nsd": 0.85, "knot": 0.92, "bind": 0.6, "powerdns": 0.02, "echo": 1.2}
_TCP = {"nsd": 1.0, "knot": 1.0, "gdnsd": 1.0}

GOALS: Sequence[Goal] = (
    *_cpu("mix", _MIX),
    *_cpu("mix", {"nsd": 1.6}, "rrdns-python"),
    *_cpu("closed", _MIX),
    *_cpu("closed", {"nsd": 1.6}, "rrdns-python"),
    # The two startup limits are 1.5 times what commit 4fbb1533 took on an AMD EPYC.
    Goal("startup time", "small.start_seconds", 0.52, " s"),
    Goal("CPU time for startup", "small.cpu_seconds", 0.45, " s"),
    Goal("memory", "small.mb", 60, " MB", 0),
    *_cpu("domains", {"gdnsd": 0.95, "nsd": 0.8, "knot": 0.85}),
    Goal("startup time, ratio to the fastest other server", "domains.start", 1.0),
    Goal("memory, ratio to the smallest other server", "domains.memory", 1.0),
    Goal("startup time", "domains.start_seconds", 0.6, " s"),
    *_cpu("whole", {"nsd": 1.0}),
    Goal("startup time, ratio to NSD", "whole.start/nsd", 1.0),
    Goal("memory, ratio to NSD", "whole.memory/nsd", 0.6),
    Goal("NOTIFY to changed answer, with many zones", "wholechange.ms", 5.0, " ms", 1),
    Goal("NOTIFY to changed answer, with 10 zones", "wholechange.few_ms", 5.0, " ms", 1),
    Goal("profile change, with many zones", "wholechange.profile_seconds", 1.0, " s"),
    Goal("startup time", "million.start_seconds", 3.0, " s"),
    Goal("resident memory", "million.megabytes", 250, " MB", 0),
    Goal("memory per domain, excluding its name", "million.octets", 64, " bytes", 0),
    Goal("CPU for random domains, ratio to one domain", "million.ratio", 1.3),
    Goal("memory after the reloads, ratio to before", "million.growth", 1.05),
    Goal("time to add a domain", "million.addition_ms", 50, " ms", 0),
    Goal("memory per added domain", "million.addition_octets", 1024, " bytes", 0),
    Goal("memory after adding and removing domains, ratio to before", "million.addition_kept", 1.1),
    Goal("p99 latency during reloads", "million.reload_p99_ms", 1.0, " ms"),
    Goal("throughput of two loops, ratio to one", "loops.ratio", 1.7, at_least=True),
    Goal("CPU usage", "audit.core", 0.3, " cores"),
    Goal("p99 latency during the audit, ratio to before", "audit.p99", 1.2),
    *_cpu("tcp100", _TCP),
    *_cpu("tcp10", _TCP),
    *_cpu("tcpanew", {"nsd": 1.0, "gdnsd": 1.0}),
    Goal("failed health check to changed answer", "publish.verdict_ms", 2.0, " ms"),
    Goal("CPU ratio to unsigned answers", "signed.rrdns/rrdns without DO", 1.15),
    *_cpu("signed", {"nsd": 0.85, "knot": 0.85}),
    Goal("failed health check to changed answer", "signedverdict.verdict_ms", 5.0, " ms"),
    Goal("time to sign all domains", "signeddomains.seconds", 60.0, " s", 0),
    Goal("CPU usage while signing", "signeddomains.core", 0.6, " cores"),
    Goal("p99 latency while signing, ratio to afterwards", "signeddomains.p99", 2.0),
    Goal("memory per domain", "signeddomains.octets", 700, " bytes", 0),
    Goal("restart time", "signeddomains.restart_seconds", 3.0, " s"),
    Goal("total with the Python executor", "zones.python_ms", 5.0, " ms"),
    Goal("additional time for the native executor", "zones.native_ms", 2.0, " ms"),
    Goal("p99 latency at the common rate, ratio to NSD", "latency.p99equal/nsd", 1.0),
    Goal("time to scrape /metrics", "probes.scrape_seconds", 2.0, " s"),
    Goal("ordinary queries answered, ratio to no flood", "misses.kept/rrdns", 0.9, at_least=True),
    *(
        Goal(f"override to changed answer of {display(name)}", f"secondaries.{name}", 1.5, " s")
        for name in ("knot", "bind", "nsd", "powerdns")
    ),
    Goal("longest delay of a NOTIFY", "secondaries.told", 0.1, " s"),
    Goal("transfer time, ratio to Knot", "catalog.by/knot", 5.0),
    Goal("transfer time, ratio to BIND", "catalog.by/bind", 1.0),
    Goal("p99 latency during transfers, ratio to none", "catalog.p99", 2.0),
    Goal("failover time, ratio to a single server", "together.ratio", 1.0),
    Goal("longest time from the first member to the last", "together.apart", 0.5, " s"),
    Goal("core usage of an idle member", "together.core", 5.0, "%", 1),
    Goal("etcd writes of an idle member", "together.writes", 1.0, " per second"),
    Goal("longest time for an override to reach all members", "together.override", 1.0, " s"),
    Goal("p99 latency during etcd outages", "together.p99", 20.0, " ms", 1),
    *(
        Goal(f"ordinary queries answered, ratio to {display(name)}", key, 1.0, at_least=True)
        for name, key in (("nsd", "fire.kept/nsd"), ("knot", "fire.kept/knot"))
    ),
    Goal("slowest failover, ratio to no attack", "attacks.out", 2.0),
    Goal("highest p99 latency over UDP", "attacks.udp_ms", 50.0, " ms", 1),
    Goal("highest p99 latency over TCP", "attacks.tcp_ms", 50.0, " ms", 1),
    Goal("slowest override", "attacks.override_ms", 1000.0, " ms", 0),
    Goal("highest ratio of CPU time", "growth.cpu", 12, digits=1),
    Goal("highest ratio of memory", "growth.memory", 12, digits=1),
    *_failover("dead node", "death", 4.0),
    *_failover("node that greets with 421", "refusal", 4.0),
    *_failover("silent node", "silence", 8.0),
    *_failover("hung node", "stop", 25.0),
)
