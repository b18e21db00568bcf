"""Tests a hosted zone that a secondary has from a peer, if there is no TSIG key to ask the peer."""

import pytest
from support.worlds.tables import CONFIGURATION, configure

from rrdns.dns.client.exchange import encoded
from rrdns.dns.client.replies import read_reply
from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.features.secondaries import record_watch
from rrdns.features.secondaries.watch import Evidence, Watch
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text
from rrdns.selection.snapshot import make_snapshot
from rrdns.service.publisher import Publisher
from rrdns.service.serials import ZoneSerials
from rrdns.store.serials import Serials

SHOP = from_text("shop.test")
TEXT = CONFIGURATION.replace("\ndomains:\n", "\ndomains:\n  - {zone_files: '*.zone'}\n")
TEXT += "peers: {servers: [192.0.2.1]}\ntransfers: {secondaries: [{address: 192.0.2.2}]}\n"


def config_with(serial: int, address: str, exchange: str = "mx1"):
    zone = f"@ 60 SOA ns.panel.test. root {serial} 7200 900 1209600 300\nwww 60 A {address}\n"
    zone += f"lists 60 MX 10 {exchange}.example.com.\n"
    return configure(TEXT, {"shop.test.zone": zone + "@ 60 NS ns.panel.test.\n"})


@pytest.mark.parametrize(
    ("peer", "is_warning"),
    [
        ((9, "192.0.2.80"), False),
        ((10, "192.0.2.80"), False),
        ((9, "192.0.2.81"), True),
        ((9, "192.0.2.80", "mx2"), True),
        # The secondary's version is not from this peer.
        ((8, "192.0.2.80"), True),
        (None, True),
    ],
)
async def test_a_higher_serial_is_no_warning_if_the_peer_has_it_with_our_records(
    monkeypatch: pytest.MonkeyPatch, peer: tuple | None, is_warning: bool
) -> None:
    theirs = None if peer is None else make_snapshot(config_with(*peer), {})

    async def query_server(_, name, rrtype):
        if theirs is None:
            return None
        query = encoded(name, rrtype, 0)
        wire = respond(query, theirs, QueryContext(Transport.TCP), rotation=lambda *_: 0)
        return read_reply(wire, rrtype)

    monkeypatch.setattr(record_watch, "query_server", query_server)
    publisher = Publisher(config_with(7, "192.0.2.80"))
    serials = ZoneSerials(publisher, Serials())
    publisher.set_inputs(settle=serials.settled)
    watched = {Endpoint("192.0.2.2", 53): (None, Evidence(higher={SHOP: 9}))}
    watch = Watch(publisher, serials, lambda: watched)
    await watch._compare_hosted_zones()
    assert bool(list(watch.concerns())) is is_warning
    assert publisher.table.snapshot.zones[SHOP].contents.soa.serial == 7
    assert await watch.accept("shop.test")
    assert publisher.table.snapshot.zones[SHOP].contents.soa.serial > 9
