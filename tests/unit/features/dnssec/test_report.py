"""Tests the reports on signed zones, and the records to submit to a registrar."""

import base64

from support.worlds.signing import make_key

from rrdns.features.dnssec.evidence import HELD
from rrdns.features.dnssec.keys import Timing
from rrdns.features.dnssec.records import SHA384, ds_rdata
from rrdns.features.dnssec.report import describe, records
from rrdns.features.dnssec.rollover import Parent
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
KEY = make_key(ZONE, Timing(1, 1, 1))


def test_the_report_on_a_zone() -> None:
    parent = Parent(frozenset({ds_rdata(ZONE, KEY)}), 7, 5)
    found = describe(ZONE, [KEY], 99, parent, 10)
    assert (found["zone"], found["expires"]) == ("example.com", 99)
    assert found["parent"] == {"state": "match", "at": 5}
    assert found["keys"] == [
        {
            "tag": KEY.tag,
            "algorithm": 13,
            "flags": 257,
            "published": True,
            "active": True,
            "times": {"created": 1, "publish": 1, "activate": 1},
        }
    ]
    assert found["records"] == records(ZONE, [KEY], 10)


def test_a_profile_has_a_ds_for_each_domain_and_so_none_here() -> None:
    found = describe("mail", [KEY], 99, None, 10)
    assert found["records"] == {}
    assert found["parent"]["at"] is None


def test_records_are_as_registrars_take_them() -> None:
    digest = ds_rdata(ZONE, KEY, SHA384)[4:].hex()
    found = records(ZONE, [KEY], 10)
    assert found["sha384"] == [f"{KEY.tag} 13 4 {digest}"]
    assert found["dnskey"] == [f"257 3 13 {base64.b64encode(KEY.dnskey[4:]).decode()}"]


def test_the_ds_is_available_before_cds_is_published() -> None:
    early = make_key(ZONE, Timing(1, 1, 1, sync_publish=50))
    assert len(records(ZONE, [early], 10)["sha256"]) == 1
    # A key that is not yet due for the parent is omitted if another key is due.
    assert records(ZONE, [early, KEY], 10) == records(ZONE, [KEY], 10)
    signs_only = make_key(ZONE, Timing(1, 1, 1), flags=256)
    assert records(ZONE, [signs_only], 10)["dnskey"] == []


def test_a_first_key_that_is_rolled_while_it_is_held_keeps_its_ds() -> None:
    old = make_key(ZONE, Timing(1, 1, 1, sync_publish=HELD, sync_delete=60))
    new = make_key(ZONE, Timing(9, 9, 9, sync_publish=60))
    assert records(ZONE, [old, new], 10) == records(ZONE, [old], 10)
