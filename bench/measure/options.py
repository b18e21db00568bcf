"""The options of `python -m bench`, and the paths of the helper programs that it uses."""

import argparse
import shutil
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from bench.servers.rrdns import BASELINE, NATIVE
from bench.servers.world import Server


@dataclass(frozen=True, slots=True)
class Options:
    """The settings of a benchmark run; see `python -m bench --help`.

    `quick` shrinks sizes and durations: every scenario still runs, but its figures mean little.
    """

    dnsperf: str
    client: Path
    echo: Path
    smtp: Path
    rounds: int
    seconds: float
    clients: int
    outstanding: int
    rate: int
    flood: int
    executor: str
    quick: bool
    only: frozenset[str]
    baseline: str | None = None

    def chosen(self, servers: Iterable[Server]) -> Sequence[Server]:
        """Return the servers that `--only` selects, with `--baseline` configured like rrdns."""
        chosen = []
        for server in servers:
            if not self.only or server.name in self.only:
                chosen.append(server)
                if server.name == NATIVE and self.baseline is not None:
                    chosen.append(replace(server, name=BASELINE, find=lambda: self.baseline))
        return chosen

    def size(self, whole: int, quick: int) -> int:
        """Return `quick` in a quick run, and `whole` otherwise."""
        return quick if self.quick else whole


def add_baseline(parser: argparse.ArgumentParser) -> None:
    """Add the option `--baseline`, whose value becomes an absolute path."""
    parser.add_argument(
        "--baseline",
        type=_executable,
        metavar="PATH",
        help="the rrdns executable of another build, to measure side by side with this one",
    )


def _executable(text: str) -> str:
    path = shutil.which(text)
    if path is None:
        raise argparse.ArgumentTypeError(f"{text} is not an executable")
    return str(Path(path).absolute())
