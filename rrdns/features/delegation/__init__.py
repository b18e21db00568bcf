"""Checks from outside that senders can resolve the MX names: `rrdns doctor`, `monitor_delegation`.

`expected.py` reads the configuration, `queries.py` collects the public DNS data, and `findings.py`
compares the two. The command adds checks of nodes, peers and notifications. The component repeats
the DNS checks; `web/headline.py` reads its key `delegation` in the status. It changes no answers.
"""
