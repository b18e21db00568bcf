"""The scenarios: each starts its servers, measures them, and returns sections of the report."""

from collections.abc import Callable, Mapping

from bench.measure.options import Options
from bench.report.tables import Section
from bench.scenarios import (
    domains,
    failover,
    filters,
    fire,
    fleet,
    floods,
    growth,
    hosted_zones,
    loops,
    probes,
    signing,
    sizes,
    tcp,
    udp,
)

Scenario = Callable[[Options], list[Section]]

SCENARIOS: Mapping[str, Scenario] = {
    "filters": filters.removed_nodes,
    "failover": failover.failover_times,
    "probes": probes.thousands_of_addresses,
    "fleet": fleet.all_but_one_fail,
    "mix": udp.mix,
    "closed": udp.closed_loop,
    "fixed": udp.fixed_rate,
    "tcp": tcp.pipelined,
    "signing": signing.signed_answers,
    "nxdomain": udp.random_subdomains,
    "misses": floods.misses,
    "fire": fire.under_fire,
    "loops": loops.two_loops,
    "sizes": sizes.small_to_large,
    "domains": domains.many_domains,
    "hosted": hosted_zones.many_hosted_zones,
    "growth": growth.tenfold_input,
}
