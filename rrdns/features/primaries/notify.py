"""Authorizes incoming NOTIFY messages (RFC 1996): only a zone's primaries may send them."""

import ipaddress

from rrdns.dns.query import Query
from rrdns.features.secondaries.model import TsigKey
from rrdns.model.names import Name
from rrdns.model.rrtypes import CLASS_IN, NOERROR, NOTAUTH, REFUSED, SOA
from rrdns.model.snapshot import Snapshot


def judge(query: Query, snapshot: Snapshot, client: bytes, key: TsigKey | None) -> int:
    """Return the RCODE for a NOTIFY from `client` (a packed address); NOERROR accepts it.

    Either the address or the TSIG key identifies a primary, because a primary may have several
    addresses and many do not sign NOTIFY. That is safe: a NOTIFY only triggers a refresh.
    """
    address = str(ipaddress.ip_address(client))
    sender_feeds = [
        feed
        for feed in snapshot.feeds
        if any(
            primary.address == address or (key is not None and primary.key == key)
            for primary in feed.primaries
        )
    ]
    zone = snapshot.zones.get(query.name)
    is_theirs = (query.rrtype, query.rrclass) == (SOA, CLASS_IN) and any(
        feed.catalog == query.name
        or (zone is not None and zone.hosted is not None and zone.hosted.file == feed.name)
        for feed in sender_feeds
    )
    return NOERROR if is_theirs else NOTAUTH if sender_feeds else REFUSED


def why_ignored(name: Name, snapshot: Snapshot) -> str:
    """Return the log text that explains a rejected NOTIFY and how to fix the cause."""
    zone = snapshot.zones.get(name)
    source = None if zone is None or zone.hosted is None else zone.hosted.file
    for feed in snapshot.feeds:
        if name == feed.catalog or source == feed.name:
            shown = ", ".join(each.address for each in feed.primaries)
            return (
                f"the zone's primaries are {shown}: add the sender's address to `primaries`, or"
                " have the sender sign NOTIFY with a primary's TSIG key"
            )
    return (
        "this zone is not transferred from any primary: check `names` and `catalog` under `domains`"
    )
