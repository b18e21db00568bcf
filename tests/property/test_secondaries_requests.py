"""Any request to a server that has secondaries gets one well-formed reply, or none."""

import time

import dns.message
import dns.opcode
from hypothesis import given
from hypothesis import strategies as st
from support.stages.executors import BUILT
from support.stages.secondaries import signed, transferable
from support.worlds.secondaries import ixfr
from support.worlds.tables import snapshot_of

from rrdns.dns.query import find_tsig, scan
from rrdns.model.snapshot import Snapshot
from rrdns.server.misses import Misses
from rrdns.table.compiler import compile_table
from rrdns.table.table import SLOTS

SNAPSHOT = snapshot_of()
CLIENT = bytes([127, 0, 0, 1])
WORLDS = (transferable(SNAPSHOT), transferable(SNAPSHOT, None))
EXECUTORS = {id(world): [make(compile_table(world, 1)) for make in BUILT] for world in WORLDS}


def _packets() -> list[bytes]:
    notify = signed("example.com", "SOA")
    notify.set_opcode(dns.opcode.NOTIFY)
    plain = dns.message.make_query("example.com", "AXFR")
    queries = [
        signed("example.com", "AXFR"),
        signed("mx1.example.com", "A"),
        notify,
        plain,
        ixfr(1),
    ]
    return [query.to_wire() for query in queries]


PACKETS = _packets()
edits = st.lists(st.tuples(st.integers(0, 400), st.integers(0, 255)), max_size=6)


@given(
    st.sampled_from(PACKETS),
    edits,
    st.integers(0, 400),
    st.sampled_from(WORLDS),
    st.integers(0, len(SLOTS) - 1),
)
def test_any_packet_gets_one_answer(
    packet: bytes, changes: list[tuple[int, int]], cut: int, world: Snapshot, slot: int
) -> None:
    altered = bytearray(packet)
    for place, octet in changes:
        altered[place % len(altered)] = octet
    sent = bytes(altered[: len(altered) - cut // 100 * 7])
    misses = Misses(world, lambda *_: 0)
    reply = misses.answer(sent, slot, CLIENT, int(time.time()))
    query = scan(sent)
    for executor in EXECUTORS[id(world)]:
        # An executor's precompiled reply is never TSIG-signed, and must equal the responder's
        # reply.
        said = executor.execute(sent, slot, CLIENT)
        assert said is None or said == reply
    assert (reply is None) == (query is None)
    if reply is not None:
        assert reply[:2] == sent[:2]
        assert find_tsig(reply) is not None
        assert reply[3] & 15 != 2
    for message in misses.take_rest() or ():
        assert find_tsig(message) is not None
