"""Tests converting the records of a customer's zone file into servable RRsets."""

from rrdns.config.document import Document
from rrdns.config.report import Report
from rrdns.features.hosted_zones.owner_records import read_records
from rrdns.model.names import from_text
from rrdns.zonefile.reader import read_zone

APEX = from_text("shop.test")
HEAD = "$ORIGIN shop.test.\n$TTL 60\n@ SOA ns root 1 2 3 4 5\n@ NS ns\n"


def test_dropped_records_are_reported_at_their_line() -> None:
    text = (
        f"{HEAD}b MX 1 mail.shop.test\nns.panel.test. A 192.0.2.1\nwww 1 A 192.0.2.2\n"
        "@ SOA ns root 2 2 3 4 5\na,b A 192.0.2.3\n"
    )
    own = Report(Document("rrdns.yaml", None))
    found = read_zone(text, "f", None).rrsets
    sets, soa = read_records(own, "f", found, APEX, [from_text("a.shop.test")], is_signed=False)
    assert set(sets) == {b"", b"\1a", b"\1b", b"\3a,b", b"\3www"}
    assert soa is not None
    assert soa.serial == 1
    assert [str(each)[:40] for each in own.problems] == [
        "f:5:1: warning: is a dot missing at the ",
        "f:7:1: warning: a TTL of 1 means 'automa",
        "f:9:1: warning: a\\,b.shop.test. is read ",
        "f:8:1: warning: shop.test. SOA is left o",
        "f:6:1: info: ns.panel.test. A is left ou",
    ]
