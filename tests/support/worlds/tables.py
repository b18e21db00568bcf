"""Snapshots from a few lines of configuration, and what the responder answers from them."""

import tempfile
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from rrdns.config.files.loader import load
from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.assessment import Assessment
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import TargetKey
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import SLOTS, Table

UDP4, UDP6, TCP4, TCP6 = range(4)

CONFIGURATION = """\
server: {listen: ["127.0.0.1:5399"], http: null, control: control.sock, state_directory: null}
nodes:
  server1: {primary: [192.0.2.11, "2001:db8::11"], secondary: 192.0.2.12}
  server2: {primary: [192.0.2.21, "2001:db8::21"], secondary: 192.0.2.22}
  server3: {primary: [192.0.2.31, "2001:db8::31"], secondary: 192.0.2.32}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts:
      mx1: {role: primary}
      mx2: {role: [secondary, primary]}
      mx3: {role: primary, max_answers: 2}
    records:
      www: {type: A, values: [192.0.2.80, 192.0.2.81]}
      alias: {type: CNAME, value: mx1}
      a.b.c: {type: TXT, value: deep}
  wild.example:
    nameservers: {ns1.example.com.: []}
    records:
      "*": {type: TXT, value: anything}
      child: {type: NS, values: [ns1.example.com.]}
profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: ["10 mx1.example.com.", "20 mx2.example.com."]
    records:
      www: {type: CNAME, value: www.example.com.}
      x.y: {type: TXT, value: below}
  wild:
    nameservers: [ns1.example.com.]
    mx: ["10 mx1.example.com."]
    records:
      "*": {type: TXT, value: anything}
domains:
  - {profile: default, names: [customer.test, sub.example.com]}
  - {profile: wild, names: [wild.test]}
"""


def configure(text: str = CONFIGURATION, files: Mapping[str, str] | None = None) -> Config:
    """Load `text` as a configuration; `files` are written to the same directory."""
    with tempfile.TemporaryDirectory() as directory:
        for name, content in (files or {}).items():
            Path(directory, name).write_text(content)
        path = Path(directory, "rrdns.yaml")
        path.write_text(text)
        return load(path).config


def snapshot_of(
    text: str = CONFIGURATION, healths: Mapping[TargetKey, Assessment] | None = None
) -> Snapshot:
    """Return the snapshot of a configuration, by default with every target unknown."""
    return make_snapshot(configure(text), healths or {})


@cache
def usual() -> tuple[Config, Snapshot, Table]:
    """Return the default test configuration, its snapshot and its table, shared by all callers."""
    config = configure()
    snapshot = make_snapshot(config, {})
    return config, snapshot, compile_table(snapshot, 1)


def expected(packet: bytes, snapshot: Snapshot, slot: int = UDP4, turn: int = 0) -> bytes | None:
    """Return the responder's reply at round-robin position `turn`."""
    return respond(
        packet,
        snapshot,
        QueryContext(Transport(SLOTS[slot][0])),
        rotation=lambda _host, _rrtype: turn,
    )


def rcode(reply: bytes | None) -> int:
    """Return the lower bits of a reply's RCODE."""
    assert reply is not None
    return reply[3] & 15


def first_address(reply: bytes | None, rrtype: int = 1) -> bytes:
    """Return the packed first address in a reply's answer; RDATA must be uncompressed."""
    assert reply is not None
    assert int.from_bytes(reply[6:8], "big") > 0
    record = reply.index(0, 12) + 5
    octets = 4 if rrtype == 1 else 16
    return reply[record + 12 : record + 12 + octets]
