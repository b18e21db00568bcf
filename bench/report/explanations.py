"""Why a goal may be missed. The report prints an explanation only if the median misses it.

After a run, check that each printed explanation fits the figures, add any that are missing, and
write the report again with `python -m bench --render`.
"""

from collections.abc import Mapping

_EQUAL_SETTINGS = (
    "With equal settings, both servers remove a node at its first failed check, so the times can "
    "differ only by the delay from that check to the answer. rrdns passes the result from its "
    "health check process to the server, which publishes new answers at most ten times a second."
)

# The keys are the `figure` values of the goals in goals.py.
EXPLANATIONS: Mapping[str, str] = {
    "failover.gdnsd, 2 s": _EQUAL_SETTINGS,
    "failover.PowerDNS, 1 s": _EQUAL_SETTINGS,
    "fleet.during": (
        "During a failover, rrdns runs extra checks to confirm the failures and to compare the "
        "nodes."
    ),
    "mix.rrdns/gdnsd": (
        "Nearly all CPU time per UDP query is spent in the kernel's socket code, which every "
        "server has to run. The `echo` row shows the cost with no DNS work at all."
    ),
    "closed.rrdns/gdnsd": (
        "dnsperf sends each query separately and cannot keep a fast server busy. The server then "
        "wakes up for a few queries at a time, and that cost in the kernel narrows the gap between "
        "the servers. The `echo` row shows the cost with no DNS work at all."
    ),
    "tcpanew.rrdns/gdnsd": (
        "With one query per connection, both servers mainly pay for the kernel to accept and "
        "close connections."
    ),
    "hosted.start/nsd": (
        "rrdns parses the files in C, but reads, hashes and registers each of them in Python. No "
        "single step dominates."
    ),
    "growth.cpu": (
        "The override that affects all of 400 hosts takes only about 50 ms, so its ratio varies "
        "widely between runs of the same build."
    ),
    "loops.ratio": (
        "The kernel does not divide the clients evenly between two loops. The `echo` rows show "
        "what a second loop gains with no DNS work at all."
    ),
}
