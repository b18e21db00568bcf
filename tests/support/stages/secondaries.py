"""Helpers for zone transfer tests: snapshots that allow loopback, and TSIG-signed queries."""

import ipaddress
from dataclasses import replace

import dns.message
import dns.tsig

from rrdns.features.secondaries.model import Secondary, Transfers, TsigKey
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot

FLEET = TsigKey(from_text("fleet"), "hmac-sha256", b"f" * 32)
RING = dns.tsig.Key("fleet", FLEET.secret, FLEET.algorithm)


def transferable(snapshot: Snapshot, key: TsigKey | None = FLEET) -> Snapshot:
    """Return a snapshot that loopback may transfer, with the key if there is one."""
    entry = Secondary(ipaddress.ip_network("127.0.0.0/8"), key)
    return replace(snapshot, transfers=Transfers({FLEET.name: FLEET}, (entry,)))


def signed(name: str, rrtype: str, key: dns.tsig.Key = RING) -> dns.message.Message:
    """Return a signed query."""
    query = dns.message.make_query(name, rrtype, use_edns=False)
    query.use_tsig(key)
    return query
