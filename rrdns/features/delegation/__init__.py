"""Checks from outside that senders can resolve the MX names: `rrdns doctor`, `monitor_delegation`.

`expected.py` reads the configuration, `queries.py` collects the public DNS data, and `findings.py`
compares the two. `rrdns doctor` also checks nodes, peers and notifications. With
`monitor_delegation`, the server repeats the DNS checks and reports the result under the status key
`delegation`, which `status/headline.py` reads. This feature does not affect DNS answers.
"""
