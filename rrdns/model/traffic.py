"""Totals of the queries and replies, as the metrics show them."""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class TrafficCounts:
    """Totals since the start, for metrics; every key is from a bounded set.

    The keys are:

    - `requests`: (proto, family, type)
    - `responses`: (proto, rcode)
    - `dropped`: the reason
    - `leads`: (host name, address), as text
    - `rate_limited`: the action
    - `transfers`: (kind, result)

    `outside` counts replies other than REFUSED. It excludes replies to peer comparisons and to
    delegation checks.
    """

    requests: Mapping[tuple[str, str, str], int]
    responses: Mapping[tuple[str, str], int]
    dropped: Mapping[str, int]
    leads: Mapping[tuple[str, str], int]
    rate_limited: Mapping[str, int]
    truncated: int
    table_misses: int
    tcp_connections: int
    transfers: Mapping[tuple[str, str], int] = field(default_factory=dict)
    outside: int = 0
