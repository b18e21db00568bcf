"""The scenarios: each starts its servers, measures them, and returns sections of the report."""

from collections.abc import Callable, Mapping

from bench.measure.options import Options
from bench.report.tables import Section
from bench.scenarios import (
    attacks,
    audit,
    catalog,
    domains,
    failing,
    filters,
    fire,
    floods,
    growth,
    latency,
    loops,
    members,
    million,
    probes,
    profile,
    publish,
    secondaries,
    signing,
    small,
    tcp,
    udp,
    wholezones,
    zones,
)

Scenario = Callable[[Options], list[Section]]

# These run only if selected by name, because they would make the full run too long.
EXTRA = frozenset({"tcpsingle", "members"})
SCENARIOS: Mapping[str, Scenario] = {
    "mix": udp.mix,
    "closed": udp.closed_loop,
    "fixed": udp.fixed_rate,
    "nxdomain": udp.random_subdomains,
    "small": small.twenty_targets,
    "domains": domains.many_domains,
    "million": million.a_million,
    "whole": wholezones.many_whole_zones,
    "misses": floods.misses,
    "tcp": tcp.pipelined,
    "tcpsingle": tcp.single_writes,
    "fire": fire.under_fire,
    "attacks": attacks.on_the_checks,
    "loops": loops.two_loops,
    "latency": latency.at_half_of_the_maximum,
    "audit": audit.of_many_domains,
    "publish": publish.after_a_verdict,
    "signing": signing.of_signed_answers,
    "zones": zones.one_changed_zone,
    "growth": growth.tenfold_input,
    "probes": probes.thousands_of_targets,
    "secondaries": secondaries.of_four_makes,
    "catalog": catalog.of_a_catalog,
    "members": members.of_a_catalog,
    "filters": filters.removed_nodes,
    "failover": failing.failover,
    "cluster": failing.cluster,
    "profile": profile.profiles,
    "limits": floods.rate_limiting,
}
