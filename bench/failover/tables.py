"""Turns the failover times into a section of the report."""

import math
from collections.abc import Sequence
from statistics import median

from bench.failover.contestants import contestants
from bench.failover.events import WORDS, Kind
from bench.failover.run import Times, Trial
from bench.report.tables import Headline, Section, markdown_table, with_spread

KEY = "failover"
TITLE = "Failover times"
# A check that only connects can find these, so only these are compared between servers.
_COMPARED = (Kind.DEATH, Kind.SILENCE)


def section(times: Times, trial: Trial) -> Section:
    """Return the tables of removal and recovery, and rrdns's ratio to each rival."""
    kinds = [kind for kind in Kind if kind.value in trial.kinds]
    out, back = (
        [
            [WORDS[kind], *(_cell(getattr(own[kind], event), trial) for own in times.values())]
            for kind in kinds
        ]
        for event in ("out", "back")
    )
    ratios = _ratios(times, [kind for kind in kinds if kind in _COMPARED])
    lines = [
        f"Seconds from a failure to the first answer without the node: the median of"
        f" {trial.repeats} nodes, and the longest time. The nodes fail at evenly spaced points of"
        " each server's check interval, starting with the worst, which is just after a check. The"
        " nodes are simulated; the dead filter is a 451 reply to MAIL FROM, which Postfix gives"
        " when its milter is dead.",
        "",
        *markdown_table(["removal of a", *times], out),
        "",
        *(
            f"- {one.name}: {one.settings}"
            for one in contestants(trial.baseline)
            if one.name in times
        ),
        "",
        "The checks of gdnsd and PowerDNS only connect, so they miss a 421 greeting, a dead filter,"
        " and a hung node as long as its listen queue has room. rrdns's banner timeout and its"
        " transaction check have no counterpart there, and keep their defaults in all columns.",
        "",
        "Seconds from the recovery to the first answer with the node. A recovery is not timed if a"
        f" removal took more than {trial.patience / 2:g} s.",
        "",
        *markdown_table(["return of a", *times], back),
        *_ratio_lines(ratios),
    ]
    missed = {
        kind
        for name, own in times.items()
        for kind, seen in own.items()
        if name.startswith("rrdns") and math.inf in (*seen.out, *seen.back)
    }
    figures = {"missed": float(len(missed))} if "rrdns" in times else {}
    headlines = [_headline(times, kind, trial) for kind in kinds]
    # A goal holds for both kinds of failure, so it is judged by the less favourable one.
    worst = {rival: max(own.values(), key=median) for rival, own in ratios.items()}
    return Section(KEY, TITLE, lines, figures, headlines=headlines).with_samples(worst)


def _ratios(times: Times, kinds: Sequence[Kind]) -> dict[str, dict[Kind, list[float]]]:
    """Return, by rival, the ratios of rrdns's removal times to the rival's with like settings."""
    ratios = {}
    for rival, own in times.items():
        ours = "rrdns" + "".join(rival.partition(", ")[1:])
        if kinds and ours in times and rival != ours:
            ratios[rival] = {
                kind: [
                    math.inf if math.isinf(our) else our / their
                    for our, their in zip(times[ours][kind].out, own[kind].out, strict=True)
                ]
                for kind in kinds
            }
    return ratios


def _ratio_lines(ratios: dict[str, dict[Kind, list[float]]]) -> list[str]:
    if not ratios:
        return []
    rows = [
        [WORDS[kind], *(with_spread(own[kind]) for own in ratios.values())]
        for kind in next(iter(ratios.values()))
    ]
    return [
        "",
        "The ratio of rrdns's removal time to each other server's, for nodes that fail at the same"
        " point of the interval. Each column is against the rrdns with like settings.",
        "",
        *markdown_table(["ratio for a", *ratios], rows),
    ]


def _headline(times: Times, kind: Kind, trial: Trial) -> Headline:
    medians: dict[str, list[str]] = {}
    for name, own in times.items():
        seconds = _seconds(median(own[kind].out), trial, " s")
        medians.setdefault(name.partition(", ")[0], []).append(seconds)
    cells = {
        column: " / ".join(own) if len(set(own)) > 1 else own[0] for column, own in medians.items()
    }
    note = (
        f"The median of {trial.repeats} nodes, until the server's answer changes. **Add the TTL**,"
        " 60 s by default: resolvers can return the old answer for that long. The first time is"
        " with each server's defaults. The others are tuned: a connect timeout of 1 s, removal at"
        " the first failure, and a check every 2 s (rrdns and gdnsd, which accepts no less) or"
        " every second (rrdns and PowerDNS). Equal times are shown once. The checks of gdnsd and"
        " PowerDNS only connect."
    )
    return Headline(f"Failover of a {WORDS[kind]}", cells, note)


def _seconds(value: float, trial: Trial, unit: str = "") -> str:
    return f"not within {trial.patience:g} s" if math.isinf(value) else f"{value:.1f}{unit}"


def _cell(values: Sequence[float], trial: Trial) -> str:
    if not values:
        return "-"
    middle = _seconds(median(values), trial)
    return middle if math.isinf(median(values)) else f"{middle} ({_seconds(max(values), trial)})"
