"""The options of `python -m bench`, and the paths of the helper programs that it uses."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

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
    resolver: Path
    rounds: int
    seconds: float
    clients: int
    outstanding: int
    rate: int
    flood: int
    executor: str
    quick: bool
    only: frozenset[str]

    def chosen(self, servers: Iterable[Server]) -> Sequence[Server]:
        """Return the servers that `--only` selects, or all if it was not given."""
        return [server for server in servers if not self.only or server.name in self.only]

    def size(self, whole: int, quick: int) -> int:
        """Return `quick` in a quick run, and `whole` otherwise."""
        return quick if self.quick else whole
