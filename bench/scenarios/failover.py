"""How fast each server removes failed nodes from its answers, and restores recovered ones."""

from dataclasses import replace

from bench.failover.run import Trial, lacking, measure
from bench.failover.tables import KEY, TITLE, section
from bench.measure.options import Options
from bench.report.tables import Section

_QUICK = Trial(patience=16.0, repeats=1, settle=1.0, kinds=("death", "refusal"))


def failover_times(options: Options) -> list[Section]:
    """Make simulated nodes fail while rrdns, gdnsd and PowerDNS check them."""
    missing = lacking()
    if missing is not None:
        return [Section(KEY, TITLE, [f"Not measured: requires {missing}."])]
    trial = replace(_QUICK if options.quick else Trial(), baseline=options.baseline)
    return [section(measure(options.smtp, trial), trial)]
