"""What rrdns aims at, beside what was measured."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.report.tables import Section


@dataclass(frozen=True, slots=True)
class Goal:
    """A figure and the most (or, with `at_least`, the least) that it should be.

    `figure` is a section's key, a dot, and the figure's name there. A figure is printed with
    `unit` behind it and `digits` after the point.
    """

    work: str
    figure: str
    limit: float
    unit: str = ""
    digits: int = 2
    at_least: bool = False

    def shown(self, value: float) -> str:
        """Return a value of this figure as text."""
        return f"{value:,.{self.digits}f}{self.unit}"

    def is_met(self, value: float) -> bool:
        """Return whether a value is good enough."""
        return value >= self.limit if self.at_least else value <= self.limit


def _by_others(work: str, key: str, subject: str, limits: Mapping[str, float]) -> list[Goal]:
    return [
        Goal(f"{work}: CPU per query by {name}'s", f"{key}.{subject}/{name}", limit, " x")
        for name, limit in limits.items()
    ]


def _failover(event: str, kind: str, limit_seconds: float) -> list[Goal]:
    return [
        Goal(f"node {event}: out, longest", f"failover.out/{kind}/rrdns", limit_seconds, " s", 1),
        Goal("its return: back, longest", f"failover.back/{kind}/rrdns", 6.0, " s", 1),
    ]


_MIX = {"gdnsd": 1.0, "nsd": 0.85, "knot": 0.92, "bind": 0.6, "powerdns": 0.02, "echo": 1.2}
_PYTHON = {"nsd": 1.6}
_DOMAINS = {"gdnsd": 0.95, "nsd": 0.8, "knot": 0.85}
_SIGNED = {"nsd": 0.85, "knot": 0.85}
_TCP = {"nsd": 1.0, "knot": 1.0, "gdnsd": 1.0}
_TCP_ANEW = {"nsd": 1.0, "gdnsd": 1.0}

GOALS: Sequence[Goal] = (
    *_by_others("five queries over UDP, native", "mix", "rrdns", _MIX),
    *_by_others("the same by dnsperf, native", "closed", "rrdns", _MIX),
    *_by_others("five queries over UDP, Python", "mix", "rrdns-python", _PYTHON),
    *_by_others("the same by dnsperf, Python", "closed", "rrdns-python", _PYTHON),
    # 1.5 times the 0.35 s and 0.30 s that commit 4fbb1533 takes on the machine of results.md.
    Goal("small configuration: start", "small.start_seconds", 0.52, " s"),
    Goal("small configuration: CPU until the first answer", "small.cpu_seconds", 0.45, " s"),
    Goal("20 targets: memory of all processes", "small.mb", 60, " MB", 0),
    *_by_others("100,000 domains, random MX, native", "domains", "rrdns", _DOMAINS),
    Goal("100,000 domains: start by the fastest other's", "domains.start", 1.0, " x"),
    Goal("100,000 domains: memory by the smallest other's", "domains.memory", 1.0, " x"),
    Goal("100,000 domains: start", "domains.start_seconds", 0.6, " s"),
    *_by_others("100,000 whole zones, random names", "whole", "rrdns", {"nsd": 1.0}),
    Goal("100,000 whole zones: start by nsd's", "whole.start/nsd", 1.0, " x"),
    Goal("100,000 whole zones: memory by nsd's", "whole.memory/nsd", 0.6, " x"),
    Goal("one record by IXFR into one of them, to its answer", "wholechange.ms", 5.0, " ms", 1),
    Goal("the same with 10 whole zones", "wholechange.few_ms", 5.0, " ms", 1),
    Goal("a changed profile, to its MX in one of them", "wholechange.profile_seconds", 1.0, " s"),
    Goal("1,000,000 domains: file to answering", "million.start_seconds", 3.0, " s"),
    Goal("1,000,000 domains: the whole process", "million.megabytes", 250, " MB", 0),
    Goal("1,000,000 domains: octets each beyond the names", "million.octets", 64, "", 0),
    Goal("random MX over 1,000,000 domains by that over one", "million.ratio", 1.3, " x"),
    Goal("1,000,000 domains: memory after the reloads by before", "million.growth", 1.05, " x"),
    Goal("one more domain with 1,000,000: request to answer", "million.addition_ms", 50, " ms", 0),
    Goal("one more domain with 1,000,000: octets", "million.addition_octets", 1024, "", 0),
    Goal("memory after 10,000 came and went by before", "million.addition_kept", 1.1, " x"),
    Goal("p99 of answers beside reloads of 1,000,000", "million.reload_p99_ms", 1.0, " ms"),
    Goal("two loops on two cores: rate by one loop's", "loops.ratio", 1.7, " x", at_least=True),
    Goal("audit with 200 questions a second: of a core", "audit.core", 0.3),
    Goal("p99 of answers beside the audit by that without", "audit.p99", 1.2, " x"),
    *_by_others("TCP, 100 under way, written together, native", "tcp100", "rrdns", _TCP),
    *_by_others("TCP, 10 under way, written together, native", "tcp10", "rrdns", _TCP),
    *_by_others("TCP, a connection for each query, native", "tcpanew", "rrdns", _TCP_ANEW),
    Goal("verdict to first changed answer", "publish.verdict_ms", 2.0, " ms"),
    Goal("five names of a signed zone: CPU with DO by that without", "signed.by_plain", 1.15, " x"),
    *_by_others("five names of a signed zone, with DO", "signed", "rrdns", _SIGNED),
    Goal("verdict to first changed answer, signed", "signedverdict.verdict_ms", 5.0, " ms"),
    Goal("100,000 domains: all signed after", "signeddomains.seconds", 60.0, " s", 0),
    Goal("the same: CPU meanwhile, of a core", "signeddomains.core", 0.6),
    Goal("the same: p99 of answers by that afterwards", "signeddomains.p99", 2.0, " x"),
    Goal("100,000 signed domains: octets each", "signeddomains.octets", 700, "", 0),
    Goal("100,000 signed domains: restart", "signeddomains.restart_seconds", 3.0, " s"),
    Goal("one changed zone among 10,000, in Python", "zones.python_ms", 5.0, " ms"),
    Goal("one changed zone, more for the compiled executor", "zones.native_ms", 2.0, " ms"),
    Goal(
        "p99 by NSD's, both at half of the slower one's maximum", "latency.p99equal/nsd", 1.0, " x"
    ),
    Goal("scrape with 5,000 checked addresses", "probes.scrape_seconds", 2.0, " s"),
    Goal("good answers beside a flood of misses", "misses.kept/rrdns", 0.9, " x", at_least=True),
    *(
        Goal(f"verdict to the changed answer of {name}, median", f"secondaries.{name}", 1.5, " s")
        for name in ("knot", "bind", "nsd", "powerdns")
    ),
    Goal("NOTIFY after the changed answer, longest", "secondaries.told", 0.1, " s"),
    Goal("transfer of 100,000 domains' catalog by Knot's", "catalog.by/knot", 5.0, " x"),
    Goal("the same by BIND's", "catalog.by/bind", 1.0, " x"),
    Goal("p99 of answers meanwhile by before", "catalog.p99", 2.0, " x"),
    Goal("a death seen by a cluster of three by that of one alone", "together.ratio", 1.0, " x"),
    Goal("from its first member to its last", "together.apart", 0.5, " s"),
    Goal("a member at rest with 200 targets, of a core", "together.core", 5.0, " %", 1),
    Goal("its writes to etcd, each second", "together.writes", 1.0),
    Goal("an override at one member, until all answer so", "together.override", 1.0, " s"),
    Goal("p99 of a member's answers while etcd is in trouble", "together.p99", 20.0, " ms", 1),
    *(
        Goal(f"good answers over TCP under fire by {name}'s", key, 1.0, " x", at_least=True)
        for name, key in (("nsd", "fire.kept/nsd"), ("knot", "fire.kept/knot"))
    ),
    Goal("a hanging node under the worst attack: out by without any", "attacks.out", 2.0, " x"),
    Goal("p99 of answers over UDP meanwhile", "attacks.udp_ms", 50.0, " ms", 1),
    Goal("the same over TCP, a connection each", "attacks.tcp_ms", 50.0, " ms", 1),
    Goal("longest override meanwhile", "attacks.override_ms", 1000.0, " ms", 0),
    *_failover("process dies", "death", 4.0),
    *_failover("greets with 421", "refusal", 4.0),
    *_failover("host is silent", "silence", 8.0),
    *_failover("process is stopped", "stop", 25.0),
)


def goal_table(sections: Sequence[Section]) -> list[str]:
    """Return the lines of a Markdown table: each goal that these sections measured."""
    figures = {
        f"{section.key}.{name}": value
        for section in sections
        for name, value in section.figures.items()
    }
    lines = ["| work | goal | measured | |", "|---|--:|--:|---|"]
    for goal in GOALS:
        if goal.figure not in figures:
            continue
        value = figures[goal.figure]
        bound = (">= " if goal.at_least else "<= ") + goal.shown(goal.limit)
        verdict = "met" if goal.is_met(value) else "**missed**"
        lines.append(f"| {goal.work} | {bound} | {goal.shown(value)} | {verdict} |")
    return lines
