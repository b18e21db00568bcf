"""The results of a run: saved as JSON, and rendered as results.md with a chart."""

import json
import re
import time
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field
from itertools import groupby
from pathlib import Path

from bench.measure.machine import machine, memory_bytes, revision, versions
from bench.measure.options import Options
from bench.report.chart import chart
from bench.report.explanations import EXPLANATIONS
from bench.report.goals import Outcome, Verdict, outcomes
from bench.report.summary import summary
from bench.report.tables import Headline, Section, display, markdown_table
from bench.servers.world import Server
from rrdns import __version__

CHARTED = {
    "mix": "UDP at full load",
    "fixed": "UDP at a low, fixed rate",
    "tcpanew": "TCP, one connection per query",
}
UNEXPLAINED = "**The cause has not been investigated.**"


@dataclass(frozen=True, slots=True)
class Report:
    """What one run measured, and under which conditions.

    `unfinished` maps each scenario that has no result yet to the reason. `remarks` are printed
    with the conditions.
    """

    date: str
    machine: str
    version: str
    revision: str | None
    versions: dict[str, str]
    load_average: float
    left_out: Sequence[str]
    rounds: int
    seconds: float
    quick: bool
    sections: list[Section] = field(default_factory=list)
    unfinished: dict[str, str] = field(default_factory=dict)
    remarks: list[str] = field(default_factory=list)

    def record(self, section: Section) -> None:
        """Add a section, or replace the one that an earlier run of its scenario left."""
        keys = [one.key for one in self.sections]
        if section.key in keys:
            self.sections[keys.index(section.key)] = section
        else:
            self.sections.append(section)

    @staticmethod
    def begun(
        options: Options, servers: Iterable[Server], load_average: float, left_out: Sequence[str]
    ) -> Report:
        """Return an empty report that describes this machine and today's date."""
        memory = f"{memory_bytes() / 2**30:.0f} GiB"
        return Report(
            date=time.strftime("%Y-%m-%d"),
            machine=f"{machine()}, {memory} of memory",
            version=__version__,
            revision=revision(),
            versions=versions(servers),
            load_average=load_average,
            left_out=left_out,
            rounds=options.rounds,
            seconds=options.seconds,
            quick=options.quick,
        )


def save(report: Report, path: Path) -> None:
    """Write a report as JSON, atomically, so that an interrupted run leaves a readable file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_suffix(".tmp")
    temporary.write_text(json.dumps(asdict(report), indent=1) + "\n")
    temporary.replace(path)


def load(path: Path) -> Report:
    """Read a report that `save` wrote."""
    saved = json.loads(path.read_text())
    sections = [
        Section(**one | {"headlines": [Headline(**row) for row in one["headlines"]]})
        for one in saved["sections"]
    ]
    return Report(**saved | {"sections": sections})


def write_results(report: Report, directory: Path) -> list[Path]:
    """Write results.md and, if there is anything to chart, results.svg; return their paths."""
    directory.mkdir(parents=True, exist_ok=True)
    panels = {
        CHARTED[section.key]: {display(name): value for name, value in section.bars.items()}
        for section in report.sections
        if section.key in CHARTED and section.bars
    }
    written = [directory / "results.md"]
    if panels:
        written.append(directory / "results.svg")
        title = "CPU time per query in microseconds (lower is better)"
        written[1].write_text(chart(title, panels, f"{report.machine}; {report.date}"))
    text = "\n".join(markdown(report, charted=bool(panels))) + "\n"
    written[0].write_text(text, encoding="utf-8")
    return written


def unexplained(report: Report) -> list[str]:
    """Return the figure names of the missed goals that have no explanation."""
    return [
        one.goal.figure
        for one in outcomes(report.sections)
        if one.verdict is Verdict.MISSED and one.goal.figure not in EXPLANATIONS
    ]


def markdown(report: Report, *, charted: bool) -> list[str]:
    """Return the lines of results.md."""
    judged = outcomes(report.sections)
    by_verdict = {kind: [one for one in judged if one.verdict is kind] for kind in Verdict}
    picture = ["", "![CPU time per query of each server](results.svg)"] if charted else []
    parts = [
        ("Summary", summary(report.sections)),
        ("Conditions", [*_conditions(report, by_verdict), *picture]),
        ("Goals missed", _missed(by_verdict[Verdict.MISSED])),
        ("Goals within the spread", _within_spread(by_verdict[Verdict.WITHIN_SPREAD])),
        ("Goals met", _met(by_verdict[Verdict.MET])),
        ("Floors against regressions", _floors(by_verdict[Verdict.FLOOR_HELD])),
        *((section.title, section.lines) for section in report.sections),
    ]
    lines = ["# Benchmark results"]
    if report.quick:
        lines += ["", "**This was a quick run, so its figures mean little.**"]
    if report.unfinished:
        names = ", ".join(f"`{name}`" for name in report.unfinished)
        lines += ["", f"**This run is incomplete.** These scenarios have no result: {names}."]
    for title, body in parts:
        lines += ["", f"## {title}", "", *body] if body else []
    return lines


def _conditions(report: Report, by_verdict: dict[Verdict, list[Outcome]]) -> list[str]:
    others = ", ".join(f"{display(name)} {version}" for name, version in report.versions.items())
    items = [
        f"Measured by `make bench` on {report.date}: rrdns {report.version} at commit"
        f" {report.revision or 'unknown'}; {others or 'no other servers'}.",
        f"{report.machine}; load average {report.load_average:.1f} at the start.",
        f"Unless a section says otherwise, a figure is the median of {report.rounds} rounds of"
        f" {report.seconds:g} s. A range in parentheses is its spread: the middle half of the"
        " samples. [README.md](README.md#method) describes the method.",
        "`rrdns` uses the native executor (the C extension), `rrdns-python` the Python executor."
        " `echo` only receives and sends packets; a server can appear cheaper through noise.",
        *report.remarks,
    ]
    if report.left_out:
        items.append(f"Not installed, so not measured: {', '.join(map(display, report.left_out))}.")
    goals = {kind: own for kind, own in by_verdict.items() if kind is not Verdict.FLOOR_HELD}
    if any(goals.values()):
        counts = ", ".join(f"{len(own)} {kind.value}" for kind, own in goals.items())
        items.append(f"Goals: {counts}.")
    return [f"- {item}" for item in items]


def _link(section: Section) -> str:
    anchor = re.sub(r"[^\w -]", "", section.title.lower()).replace(" ", "-")
    return f"[{section.title}](#{anchor})"


def _measured(one: Outcome) -> str:
    goal = one.goal
    if one.spread is None:
        return goal.shown(one.value)
    low, high = (goal.shown(value).removesuffix(goal.unit) for value in one.spread)
    return f"{goal.shown(one.value)} ({low} to {high})"


def _missed(missed: Sequence[Outcome]) -> list[str]:
    """List the missed goals; neighbours in a section that have one explanation share an item."""
    lines = []
    for (link, explanation), group in groupby(
        missed, lambda one: (_link(one.section), EXPLANATIONS.get(one.goal.figure, UNEXPLAINED))
    ):
        figures = "; ".join(
            f"{one.goal.label}: **{_measured(one)}**, goal {one.goal.bound}" for one in group
        )
        lines.append(f"- {link}, {figures}. {explanation}")
    return lines


def _within_spread(close: Sequence[Outcome]) -> list[str]:
    if not close:
        return []
    explained = _missed([one for one in close if one.goal.figure in EXPLANATIONS])
    return [
        "The median misses these goals, but [each limit lies within the spread](README.md#goals).",
        "",
        *_goal_table(close),
        *(["", *explained] if explained else []),
    ]


def _met(met: Sequence[Outcome]) -> list[str]:
    return _goal_table(met) if met else []


def _floors(held: Sequence[Outcome]) -> list[str]:
    if not held:
        return []
    return [
        "These limits are earlier results of rrdns, so they do not count as goals met.",
        "",
        *_goal_table(held, "floor"),
    ]


def _goal_table(judged: Sequence[Outcome], head: str = "goal") -> list[str]:
    rows = [(_link(one.section), one.goal.label, one.goal.bound, _measured(one)) for one in judged]
    return markdown_table(("section", head, "limit", "measured (spread)"), rows, 2)
