"""How many broken and how many working filter nodes each server removes from its answers."""

from bench.filters.results import QUICK, Plan
from bench.filters.run import lacking, measure
from bench.filters.tables import KEY, TITLE, section
from bench.measure.options import Options
from bench.report.tables import Section


def removed_nodes(options: Options) -> list[Section]:
    """Break real filter nodes while rrdns, gdnsd and PowerDNS check them."""
    missing = lacking()
    if missing is not None:
        return [Section(KEY, TITLE, [f"Not measured: requires {missing}."])]
    plan = QUICK if options.quick else Plan()
    return [section(measure(plan), plan)]
