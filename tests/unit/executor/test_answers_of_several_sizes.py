"""With `policy: proportional` the answers of one host differ in their number of records."""

import pytest
from support.wire.queries import message, opt, question
from support.worlds.assessments import Assessed
from support.worlds.signing import signed
from support.worlds.tables import configure

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table

CONFIG = configure("""
nodes:
  heavy: {primary: 192.0.2.1, weight: 3}
  light1: {primary: 192.0.2.2}
  light2: {primary: 192.0.2.3}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary, policy: proportional}}
""")
CLIENT = bytes([192, 0, 2, 99])


@pytest.mark.parametrize("signatures", [0, 1])
@pytest.mark.parametrize(("dead", "sizes"), [(0, [1, 2, 2, 2, 2]), (1, [1, 1, 2, 2])])
def test_the_executor_matches_the_responder(make_executor, signatures, dead, sizes):
    sign = signed if signatures else lambda snapshot: snapshot
    first = sign(make_snapshot(CONFIG, {}))
    healths = {target.key: Assessed.DOWN for target in targets_of(CONFIG)[3 - dead :]}
    snapshot = sign(make_snapshot(CONFIG, healths, previous=first))
    executor = make_executor(compile_table(snapshot, 2, compile_table(first, 1)))
    edns = opt(1232, flags=0x8000 * signatures)
    packet = message(question(from_text("mx1.example.com."), A) + edns, counts=(1, 0, 0, 1))
    # Run through the rotation twice, so that the Python executor's reply cache is tested too.
    replies = [executor.execute(packet, 0, CLIENT) for _ in range(2 * len(sizes))]
    context = QueryContext(Transport.UDP, CLIENT)
    assert replies == [
        respond(packet, snapshot, context, rotation=lambda _host, _type, step=step: step)
        for step in range(len(replies))
    ]
    assert sorted(reply[7] - signatures for reply in replies[: len(sizes)]) == sizes
