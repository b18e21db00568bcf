"""Runs the comparison in namespaces that have no route out."""

import json
import subprocess
import sys
import tempfile
from dataclasses import asdict

from bench.failover.run import lacking as lacking_for_namespaces
from bench.filters.results import Plan, Run, read
from bench.measure.cores import all_cpus, pinned
from bench.servers.world import installed
from tools.fences import ROOT

# For starting the programs, and for the first test mail.
_MARGIN_SECONDS = 420.0


def lacking() -> str | None:
    """Return the program or privilege without which no setup can run."""
    for program, package in (("postfix", "postfix"), ("rspamd", "rspamd"), ("pkill", "procps")):
        if installed(program)() is None:
            return f"{program} (apt-get install {package})"
    return lacking_for_namespaces()


def measure(plan: Plan) -> Run:
    """Return the result of each setup; raises RuntimeError if the run fails."""
    timeout_seconds = _MARGIN_SECONDS + plan.warm_up_seconds + plan.watch_seconds
    with tempfile.TemporaryDirectory(prefix="rrdns-filters-") as directory:
        # The kernel kills all daemons when the first process of the PID namespace exits.
        command = [
            *pinned(*all_cpus()),
            *("unshare", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"),
            *(sys.executable, "-m", "bench.filters.inside", directory, json.dumps(asdict(plan))),
        ]
        done = subprocess.run(
            command, capture_output=True, text=True, cwd=ROOT, timeout=timeout_seconds, check=False
        )
    if done.returncode != 0:
        raise RuntimeError(f"the comparison failed: {done.stderr[-4000:]}")
    return read(done.stdout)
