"""Breaks real filter nodes, and counts how many rrdns, gdnsd and PowerDNS remove from DNS."""

import argparse
import os
import sys

from bench.filters.results import Plan
from bench.filters.run import lacking, measure
from bench.filters.setups import SETUPS
from bench.filters.tables import section
from bench.measure.ending import end_in_order


def main() -> int:
    """Print the tables; exit with status 1 if a requirement is missing."""
    parser = argparse.ArgumentParser(prog="python -m bench.filters", description=__doc__)
    parser.add_argument("setups", nargs="*", help=f"default: all of {', '.join(SETUPS)}")
    parser.add_argument("--logs", type=os.path.abspath, help="a directory for the programs' logs")
    options = parser.parse_args()
    plan = Plan(options.setups, log_directory=options.logs)
    if unknown := [name for name in plan.setups if name not in SETUPS]:
        parser.error(f"unknown setup: {', '.join(unknown)}")
    if (missing := lacking()) is not None:
        print(f"this requires {missing}", file=sys.stderr)
        return 1
    end_in_order()
    print("\n".join(section(measure(plan), plan).lines))
    return 0


if __name__ == "__main__":
    sys.exit(main())
