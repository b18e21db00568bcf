"""Starts the failover comparison in a private network namespace."""

import json
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from bench.failover.events import Kind
from bench.failover.watching import Seen
from bench.measure.cores import all_cpus, pinned
from bench.measure.ending import run
from bench.servers.world import installed

_MARGIN_SECONDS = 240.0

# By server and kind of failure.
Times = dict[str, dict[Kind, Seen]]


def lacking() -> str | None:
    """Return what this machine lacks to drop packets in a network namespace, or None."""
    for program in ("unshare", "ip", "nft"):
        if installed(program)() is None:
            return f"{program} (apt-get install util-linux iproute2 nftables)"
    if subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode:
        return "root, to create a network namespace"
    return None


@dataclass(frozen=True, slots=True)
class Trial:
    """The options of `python -m bench.failover`; an empty `only` means all servers."""

    patience: float = 110.0  # gdnsd's defaults need up to 105 s
    repeats: int = 6
    settle: float = 6.0
    only: Sequence[str] = ()
    kinds: Sequence[str] = tuple(kind.value for kind in Kind)
    baseline: str | None = None


def measure(smtp: Path, trial: Trial) -> Times:
    """Measure the failover of all servers at the same time; raises RuntimeError on failure."""
    words = [
        *(*pinned(*all_cpus()), "unshare", "--net", sys.executable, "-m", "bench.failover.inside"),
        *(str(smtp), json.dumps(asdict(trial))),
    ]
    done = run(words, 2 * trial.patience + _MARGIN_SECONDS)
    if done.returncode != 0:
        raise RuntimeError(f"the comparison failed: {done.stderr[-4000:]}")
    return {
        name: {Kind(label): Seen(**seen) for label, seen in own.items()}
        for name, own in json.loads(done.stdout).items()
    }
