"""Measure how fast rrdns, gdnsd and PowerDNS remove failed nodes and restore recovered ones."""

import argparse
import sys
import tempfile
from pathlib import Path

from bench.failover import together
from bench.failover.contestants import CONTESTANTS
from bench.failover.events import Kind
from bench.failover.run import Trial, compare, lacking
from bench.measure.building import build, compiler
from bench.measure.ending import end_in_order
from bench.measure.machine import machine


def main() -> int:
    """Print the failover tables; return 1 if a required program or privilege is missing."""
    parser = argparse.ArgumentParser(prog="python -m bench.failover", description=__doc__)
    default = Trial()
    parser.add_argument(
        "--patience",
        type=float,
        default=default.patience,
        help="seconds to wait for a changed answer",
    )
    parser.add_argument(
        "--seconds",
        type=float,
        default=default.seconds,
        help="start no new trial after this many seconds",
    )
    parser.add_argument(
        "--repeats", type=int, default=default.repeats, help="maximum trials per kind of failure"
    )
    parser.add_argument(
        "--settle", type=float, default=default.settle, help="seconds before the first failure"
    )
    parser.add_argument(
        "--only",
        nargs="*",
        default=default.only,
        choices=[one.name for one in CONTESTANTS],
        help="measure only these servers, and skip the cluster comparison",
    )
    parser.add_argument(
        "--kinds",
        nargs="*",
        type=Kind,
        default=default.kinds,
        help="any of: death refusal silence stop",
    )
    trial = Trial(**vars(parser.parse_args()))
    end_in_order()
    cc = compiler()
    missing = "a C compiler (apt-get install gcc libc6-dev)" if cc is None else lacking()
    if cc is None or missing is not None:
        print(f"this benchmark requires {missing}", file=sys.stderr)
        return 1
    for contestant in CONTESTANTS:
        if contestant.find() is None:
            print(f"{contestant.name} is not installed and is skipped")
    with tempfile.TemporaryDirectory(prefix="rrdns-bench-") as directory:
        smtp = build("smtp", Path(directory), cc)
        sections = [compare(smtp, trial)]
        if not trial.only:
            sections.append(together.compare(smtp, together.Plan()))
    print(machine())
    for section in sections:
        print(f"\n{section.title}\n")
        print("\n".join(section.lines))
    return 0


if __name__ == "__main__":
    sys.exit(main())
