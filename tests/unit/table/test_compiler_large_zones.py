"""A failover changes a zone's serial if transfers are on, but must not recompile a large zone."""

from dataclasses import replace

import pytest
from support.wire.queries import make_query, opt
from support.worlds.assessments import Assessed
from support.worlds.signing import signed
from support.worlds.tables import TCP4, configure, expected

from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.shards import differing
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.serials.numbering import moved

RECORDS = "".join(f"      h{n}: {{type: A, values: [192.0.2.9]}}\n" for n in range(201))
CONFIG = configure(f"""
nodes: {{one: {{primary: 192.0.2.1}}, two: {{primary: 192.0.2.2}}}}
transfers: {{secondaries: [{{address: 127.0.0.1}}]}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53}}
    hosts: {{mx1: {{role: primary}}}}
    records:
      "*.wild": {{type: A, values: [192.0.2.8]}}
{RECORDS}""")


@pytest.mark.parametrize("is_signed", [False, True])
def test_a_failover_compiles_the_apex_and_the_hosts_and_leaves_no_old_serial(
    make_executor, is_signed
):
    first = make_snapshot(CONFIG, {})
    first = signed(first) if is_signed else first
    before = compile_table(first, 1, compile_table(replace(first, transfers=None), 0))
    second = make_snapshot(CONFIG, {targets_of(CONFIG)[0].key: Assessed.DOWN}, previous=first)
    second = replace(second, zones=moved(second, first, 2_000_000_000), signed=first.signed)
    after = compile_table(second, 2, before)
    changed = {from_text("example.com."), from_text("mx1.example.com.")}
    assert set(differing(before.names, after.names)) == changed
    executor, hits = make_executor(after), set()
    for name in ("", "mx1.", "h7.", "wild.", "x.wild.", "absent."):
        for rrtype in ("A", "AAAA", "SOA"):
            packet = make_query(f"{name}example.com.", rrtype, tail=opt(1232, flags=0x8000))
            if (reply := executor.execute(packet, TCP4)) is not None:
                assert reply == expected(packet, second, TCP4), (name, rrtype)
                hits.add((name, rrtype))
    assert {("h7.", "A"), ("mx1.", "AAAA"), ("", "SOA")} <= hits
