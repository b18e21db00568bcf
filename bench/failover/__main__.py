"""Measure how fast rrdns, gdnsd and PowerDNS remove failed nodes and restore recovered ones."""

import argparse
import sys
import tempfile
from pathlib import Path

from bench.failover.contestants import contestants
from bench.failover.run import Trial, lacking, measure
from bench.failover.tables import section
from bench.measure.building import build, compiler
from bench.measure.ending import end_in_order
from bench.measure.machine import machine
from bench.measure.options import add_baseline


def main() -> int:
    """Print the failover tables; return 1 if a required program or privilege is missing."""
    parser = argparse.ArgumentParser(prog="python -m bench.failover", description=__doc__)
    default = Trial()
    add = parser.add_argument
    add("--patience", type=float, default=default.patience, help="seconds to wait for a change")
    add("--repeats", type=int, default=default.repeats, help="nodes per kind of failure")
    add("--settle", type=float, default=default.settle, help="seconds before the first failure")
    add(
        "--only",
        nargs="*",
        default=default.only,
        choices=[one.name for one in contestants(baseline="")],
        help="measure only these servers",
    )
    add("--kinds", nargs="+", default=default.kinds, choices=default.kinds, help="of failure")
    add_baseline(parser)
    trial = Trial(**vars(parser.parse_args()))
    end_in_order()
    cc = compiler()
    missing = "a C compiler (apt-get install gcc libc6-dev)" if cc is None else lacking()
    if cc is None or missing is not None:
        print(f"this benchmark requires {missing}", file=sys.stderr)
        return 1
    for contestant in contestants():
        if contestant.find() is None:
            print(f"{contestant.name} is not installed and is skipped")
    with tempfile.TemporaryDirectory(prefix="rrdns-bench-") as directory:
        times = measure(build("smtp", Path(directory), cc), trial)
    print(machine(), "", *section(times, trial).lines, sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
