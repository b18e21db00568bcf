"""Why a goal may be missed. The report prints an explanation only if the run misses that goal.

After a run, check that each printed explanation fits the figures, add any that are missing, and
write the report again with `python -m bench --render`.
"""

from collections.abc import Mapping

_KERNEL = (
    "Nearly all of rrdns's CPU time per UDP query is spent in the kernel's socket code (see the "
    "CPU profile), which every server has to run. The `echo` row shows the cost with no DNS work "
    "at all, so no server can get far below it."
)
_DNSPERF = (
    "dnsperf sends each query separately and cannot keep a fast server busy. The server then "
    "wakes up for a few queries at a time, and that cost in the kernel narrows the gap between "
    "the servers. The `echo` row shows the cost with no DNS work at all."
)
_STARTUP = (
    "The limit is an absolute time that was set on an AMD EPYC. Startup is CPU-bound, mostly "
    "Python imports, so it takes longer on a slower core. One run cannot separate the effect of "
    "the machine from that of the code."
)
_IXFR = (
    "The time includes a TCP connection to the primary, the IXFR and the new answer table, all "
    "handled in Python on one core. The row for 10 zones shows how much of it is independent of "
    "the number of zones."
)
_PUBLISH = (
    "The result passes from the health check process to the server, which compiles new answers "
    "in Python. Both share one core with the DNS thread, which the benchmark queries without a "
    "pause to detect the change."
)
_SIGNED = (
    "Signatures are computed in advance, so a signed answer costs no cryptography. But it is "
    "larger and needs EDNS processing, and most of the time goes to the kernel's socket code, "
    "which is the same for every server."
)

# The keys are the `figure` values of the goals in goals.py.
EXPLANATIONS: Mapping[str, str] = {
    **{f"mix.rrdns/{name}": _KERNEL for name in ("gdnsd", "nsd", "knot", "bind")},
    **{f"closed.rrdns/{name}": _DNSPERF for name in ("gdnsd", "nsd", "knot", "bind")},
    "small.start_seconds": _STARTUP,
    "small.cpu_seconds": _STARTUP,
    "domains.start_seconds": _STARTUP,
    "wholechange.ms": _IXFR,
    "wholechange.few_ms": _IXFR,
    "million.reload_p99_ms": (
        "The benchmark reloads without a pause on the only core that the server has, so a query "
        "can wait until the kernel switches from the reload to the DNS thread. The table also "
        "gives the latency without reloads, and the share of lost queries."
    ),
    "audit.p99": (
        "The audit runs at idle priority, but on the same core as the server, and its resolver "
        "shares a core with the load generator. The rounds with and without the audit cannot "
        "alternate, so any drift of the machine between them also enters the ratio."
    ),
    "tcpanew.rrdns/gdnsd": (
        "With one query per connection, both servers mainly pay for the kernel to accept and "
        "close connections."
    ),
    "publish.verdict_ms": _PUBLISH,
    "signedverdict.verdict_ms": _PUBLISH,
    "signed.rrdns/rrdns without DO": _SIGNED,
    "signed.rrdns/nsd": _SIGNED,
    "signed.rrdns/knot": _SIGNED,
    "probes.scrape_seconds": (
        "The scrape runs on the same core as the health checks, which already use most of it (see "
        "the core usage in the table). prometheus_client formats each sample in Python, and gets "
        "only a part of that core."
    ),
    "together.core": (
        "Most of this is the cost of the health checks, which depends on the speed of the core. "
        "The table shows that the single server, which does not use etcd, needs almost as much."
    ),
    "signeddomains.seconds": (
        "rrdns limits background signing to a fixed share of one core, so the time depends "
        "directly on the speed of that core. Until a domain's turn comes, its answers are signed "
        "on demand."
    ),
    "signeddomains.core": (
        "rrdns limits only background signing. The figure also includes the benchmark's queries, "
        "on-demand signing for them, and its polling of /metrics."
    ),
}
