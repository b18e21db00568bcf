"""Which dynamic updates (RFC 2136) are accepted, and how they change a zone."""

import dns.update
import pytest
from support.worlds.tables import configure

from rrdns.dns.query import scan
from rrdns.features.acme.updates import Change, Update, read_update, with_texts, write_update
from rrdns.model.names import from_text
from rrdns.model.rrtypes import FORMERR, NOERROR, NOTAUTH, REFUSED, TXT

APEX, MX1 = from_text("example.com."), from_text("mx1.example.com.")
OWNER = "_acme-challenge.mx1"
# The record classes that mean "add", "delete one" and "delete all" (RFC 2136, section 2.5).
ADDED, GONE, ALL_GONE = 1, 254, 255
CONFIGURATION = """
nodes: {server1: {primary: 192.0.2.11}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
    records:
      _acme-challenge.mx1: {type: TXT, value: ours}
      _acme-challenge.mx2: {type: CNAME, value: elsewhere.example.net}
"""
ZONE = configure(CONFIGURATION).zones[APEX]


def read(update, zone=ZONE):
    packet = update.to_wire()
    query = scan(packet)
    assert query is not None
    assert query.error is None
    return read_update(packet, query, zone)


def updating(*changes):
    message = dns.update.Update("example.com")
    for verb, *arguments in changes:
        getattr(message, verb)(*arguments)
    return message


def test_texts_come_and_go():
    parsed = read(
        updating(
            ("add", OWNER, 60, "TXT", "one"),
            ("delete", OWNER, "TXT", "two"),
            ("delete", OWNER, "TXT"),
            ("delete", OWNER),
        )
    )
    assert (parsed.rcode, parsed.zone, parsed.seconds) == (NOERROR, APEX, 0)
    assert parsed.changes == (
        Change(MX1, b"\x03one", ADDED),
        Change(MX1, b"\x03two", GONE),
        Change(MX1, b"", ALL_GONE),
        Change(MX1, b"", ALL_GONE),
    )


@pytest.mark.parametrize(
    ("change", "rcode"),
    [
        (("add", "mx1", 60, "TXT", "x"), REFUSED),
        (("add", "_acme-challenge", 60, "TXT", "x"), REFUSED),
        (("add", "_acme-challenge.www", 60, "TXT", "x"), REFUSED),
        (("add", "_acme-challenge.mx2", 60, "TXT", "x"), REFUSED),
        (("add", OWNER, 60, "A", "192.0.2.1"), REFUSED),
        (("add", OWNER, 60, "TXT", '""'), FORMERR),
        (("add", OWNER, 60, "TXT", '"a" "b"'), FORMERR),
        (("present", "mx1"), REFUSED),
    ],
)
def test_nothing_else_can_be_changed(change, rcode):
    parsed = read(updating(change))
    assert (parsed.rcode, parsed.changes) == (rcode, ())
    assert parsed.why


def test_a_zone_is_one_with_hosts():
    assert read(updating(("add", OWNER, 60, "TXT", "x")), None).rcode == NOTAUTH
    packet = bytearray(updating(("add", OWNER, 60, "TXT", "x")).to_wire())
    packet[26] = TXT
    query = scan(bytes(packet))
    assert query is not None
    assert read_update(bytes(packet), query, ZONE).rcode == FORMERR


def test_a_name_that_leads_nowhere_is_no_hosts():
    packet = updating(("add", "www", 60, "TXT", "x")).to_wire()
    # Corrupt the compression pointer after `www` so that it points forward.
    broken = packet.replace(b"\x03www\xc0\x0c", b"\x03www\xc0\xff")
    query = scan(broken)
    assert broken != packet
    assert query is not None
    assert read_update(broken, query, ZONE).rcode == REFUSED


def test_a_forwarded_update_round_trips():
    changes = Change(MX1, b"\x03one"), Change(MX1, b"\x03two", GONE), Change(MX1, b"", ALL_GONE)
    packet = write_update(Update(NOERROR, APEX, changes), 599.5, 7)
    query = scan(packet)
    assert query is not None
    assert query.ident == 7
    parsed = read_update(packet, query, ZONE)
    assert (parsed.changes, parsed.seconds) == (changes, 600)


def test_a_forwarded_update_lasts_an_hour_at_most():
    packet = write_update(Update(NOERROR, APEX, (Change(MX1, b"\x03one"),)), 3601, 7)
    assert read_update(packet, scan(packet), ZONE).seconds == 3600


def test_texts_are_added_to_the_operators_own():
    owner, text = b"\x0f_acme-challenge\x03mx1", (MX1, b"\x03one")
    laid = with_texts(ZONE, [text], ())
    assert laid.contents.rrsets[owner][TXT].rdatas == (b"\x04ours", b"\x03one")
    assert with_texts(laid, [text], [text]) is laid
    # No challenge record is added for mx2, which has a CNAME at `_acme-challenge`, or for a host in
    # another zone.
    for host in ("mx2.example.com.", "mx1.example.net."):
        assert with_texts(ZONE, [(from_text(host), b"\x03one")], ()) is ZONE
    gone = with_texts(laid, (), [text])
    assert gone.contents.rrsets[owner][TXT].rdatas == (b"\x04ours",)


def test_a_name_without_texts_is_gone():
    plain = configure(CONFIGURATION.partition("    records:")[0]).zones[APEX]
    text = MX1, b"\x03one"
    laid = with_texts(plain, [text], ())
    assert laid is not plain
    assert with_texts(laid, (), [text]).contents.rrsets == plain.contents.rrsets
