"""The failover scenarios of `make bench`, with fewer trials than `make bench-failover`."""

from bench.failover import together
from bench.failover.run import TITLE, Trial, compare, lacking
from bench.measure.options import Options
from bench.report.tables import Section

# Waiting for gdnsd's defaults would take five minutes per trial, so the benchmark gives up on them.
# `seconds` is long enough for every other server to complete all trials.
_WHOLE = Trial(patience=45.0, seconds=120.0, repeats=3)
_QUICK = Trial(patience=10.0, seconds=0.0, repeats=1, settle=1.0)


def failover(options: Options) -> list[Section]:
    """Time how fast each server removes failed nodes and restores recovered ones."""
    missing = lacking()
    if missing is not None:
        return [Section("failover", TITLE, [f"Not measured: it requires {missing}."])]
    return [compare(options.smtp, _QUICK if options.quick else _WHOLE)]


def cluster(options: Options) -> list[Section]:
    """Compare the failover time of a three-server cluster with that of a single server."""
    missing = lacking()
    if missing is not None:
        return [Section("together", together.TITLE, [f"Not measured: it requires {missing}."])]
    plan = together.Plan(1, 20, 1.0, 0.1, 1, 0.4) if options.quick else together.Plan(11)
    return [together.compare(options.smtp, plan)]
