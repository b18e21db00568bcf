"""Starts the failover comparison in a private network namespace, and formats its results."""

import json
import math
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from bench.failover.contestants import CONTESTANTS
from bench.failover.events import WORDS, Kind
from bench.failover.watching import Seen
from bench.measure.ending import run
from bench.report.tables import Headline, Section, markdown_table

TITLE = "Failover times"
# For each column of the report's opening table: the server with its defaults, and tuned.
_SUMMARY_COLUMNS = {
    "rrdns": ("rrdns",),
    "gdnsd": ("gdnsd", "gdnsd, 3 s"),
    "PowerDNS": ("PowerDNS", "PowerDNS, 1 s"),
}
_MARGIN_SECONDS = 120.0


def lacking() -> str | None:
    """Return what this machine lacks to drop packets in a network namespace, or None."""
    for program in ("unshare", "ip", "nft"):
        if shutil.which(program, path=f"{os.environ.get('PATH', '')}:/usr/sbin:/sbin") is None:
            return f"{program} (apt-get install util-linux iproute2 nftables)"
    if subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode:
        return "root, to create a network namespace"
    return None


@dataclass(frozen=True, slots=True)
class Trial:
    """The options of `python -m bench.failover`; an empty `only` means all servers."""

    patience: float = 250.0
    seconds: float = 240.0
    repeats: int = 10
    settle: float = 6.0
    only: Sequence[str] = ()
    kinds: Sequence[Kind] = tuple(Kind)


def compare(smtp: Path, trial: Trial) -> Section:
    """Measure the failover of all servers at the same time; raises RuntimeError on failure."""
    words = [
        *("unshare", "--net", sys.executable, "-m", "bench.failover.inside"),
        *("--smtp", str(smtp), "--patience", str(trial.patience)),
        *("--seconds", str(trial.seconds), "--repeats", str(trial.repeats)),
        *("--settle", str(trial.settle), "--kinds", *(kind.value for kind in trial.kinds)),
        *(["--only", *trial.only] if trial.only else []),
    ]
    done = run(words, trial.seconds + 2 * trial.patience + _MARGIN_SECONDS)
    if done.returncode != 0:
        raise RuntimeError(f"the comparison failed: {done.stderr[-2000:]}")
    return section(read(done.stdout), trial.patience)


def read(output: str) -> dict[str, dict[Kind, Seen]]:
    """Parse the JSON that `bench.failover.inside` printed."""
    return {
        name: {Kind(label): Seen(**seen) for label, seen in own.items()}
        for name, own in json.loads(output).items()
    }


def section(found: Mapping[str, Mapping[Kind, Seen]], patience: float) -> Section:
    """Return the failover table, with two rows per kind of failure and one column per server."""
    kinds = [kind for kind in Kind if any(kind in own for own in found.values())]
    rows = []
    for kind in kinds:
        seen = [own[kind] for own in found.values()]
        rows.append([f"{WORDS[kind]}: removed", *(shown(one.out, patience) for one in seen)])
        rows.append(["restored after recovery", *(shown(one.back, patience) for one in seen)])
    lines = [
        "Seconds from the failure or recovery to the first changed answer: the median, then the"
        " longest time and the number of trials.",
        "",
        *markdown_table(["event", *found], rows),
        "",
        *(f"- {one.name}: {one.settings}" for one in CONTESTANTS if one.name in found),
        "",
        f'"Not within {patience:g} s" means that the benchmark stopped waiting, and then had no'
        " recovery to time. With its defaults, gdnsd needs ten failed checks, or about 100 s. The"
        " gdnsd and PowerDNS checks in this table only connect, so they miss a 421 greeting,"
        " and a hung node as long as its listen queue has room.",
    ]
    figures = {
        f"{direction}/{kind.value}/{name}": max(_with_infinity(values))
        for name, own in found.items()
        for kind, seen in own.items()
        for direction, values in (("out", seen.out), ("back", seen.back))
        if values
    }
    headlines = [_headline(found, kind, patience) for kind in kinds]
    return Section("failover", TITLE, lines, figures, headlines=headlines)


def _headline(found: Mapping[str, Mapping[Kind, Seen]], kind: Kind, patience: float) -> Headline:
    cells = {}
    for column, names in _SUMMARY_COLUMNS.items():
        times = [_median(found[name][kind].out, patience) for name in names if name in found]
        if times:
            cells[column] = "; tuned: ".join(dict.fromkeys(times))
    trials = max(len(seen.out) for own in found.values() for seen in own.values())
    note = (
        f"The median of {trials} trials, until the server's answer changes. **Add the TTL**, 60 s"
        " by default: resolvers can return the old answer for that long. Each server has its"
        ' default check settings; "tuned" means checks every 3 s for gdnsd and every second for'
        " PowerDNS. Their checks here only connect, so they miss a 421 greeting and a hung node."
        " gdnsd's defaults need about 100 s, longer than a full run waits."
    )
    return Headline(f"Failover of a {WORDS[kind]}", cells, note)


def _with_infinity(values: Sequence[float | None]) -> list[float]:
    """Count a trial that timed out as infinitely long, so that it cannot meet a goal."""
    return [math.inf if one is None else one for one in values]


def _median(values: Sequence[float | None], patience: float) -> str:
    middle = median(_with_infinity(values))
    return f"not within {patience:g} s" if math.isinf(middle) else f"{middle:.1f} s"


def shown(values: Sequence[float | None], patience: float) -> str:
    """Format the times of several trials as a table cell; None is a trial that timed out."""
    times = [one for one in values if one is not None]
    late = "" if len(times) == len(values) else f"not within {patience:g} s"
    if not times:
        return late or "-"
    cell = f"{median(times):.1f} ({max(times):.1f}; {len(times)})"
    return f"{cell}, {late}" if late else cell
