"""Tests the DNSKEY, DS, CDS and CDNSKEY records of a zone's keys."""

from support.worlds.signing import make_key

from rrdns.features.dnssec.key_import import read_key
from rrdns.features.dnssec.keys import Timing
from rrdns.features.dnssec.records import SHA384, ds_rdata, ds_rrset, key_rrsets
from rrdns.model.names import from_text
from rrdns.model.rrtypes import CDNSKEY, CDS, DNSKEY, DS
from rrdns.zonefile.rdata import rdata_text

ZONE = from_text("example.com.")
# The example key from RFC 6605, section 6.1.
PUBLIC = """example.net. 3600 IN DNSKEY 257 3 13 (
GojIhhXUN/u4v54ZQqGSnyhWJwaubCvTmeexv7bR6edbkrSqQpF64cYbcB7wNcP+e+MAnLr+Wi9xMWyQLc8NAA== )"""
PRIVATE = """Private-key-format: v1.2
Algorithm: 13 (ECDSAP256SHA256)
PrivateKey: GU6SnQ/Ou+xC5RumuIUIuJZteXT2z0O/ok1s38Et6mQ="""


def test_the_digest_is_that_of_the_rfc() -> None:
    key = read_key(PUBLIC.encode(), PRIVATE.encode())
    assert rdata_text(DS, ds_rdata(from_text("example.net."), key)) == (
        "55648 13 2 b4c8c1fe2e7477127b27115656ad6256f424625bf5c1e2770ce6d6e37df61d17"
    )
    assert len(ds_rdata(ZONE, key, SHA384)) == 4 + 48


def test_a_key_that_is_in_use_is_offered_to_the_parent() -> None:
    for timing in (Timing(), Timing(publish=1, activate=1), Timing(1, 1, 1, sync_publish=5)):
        key = make_key(ZONE, timing)
        found = key_rrsets(ZONE, [key], 60, 5, cds=True)
        assert found[DNSKEY].rdatas == found[CDNSKEY].rdatas == (key.dnskey,)
        assert found[CDS].rdatas == (ds_rdata(ZONE, key),)
        assert ds_rrset(ZONE, [key], 60, 5) is not None


def test_a_key_is_not_offered_before_its_time_nor_one_that_only_signs_the_zone() -> None:
    for key in (
        make_key(ZONE, Timing(1, 1, 1, sync_publish=6)),
        make_key(ZONE, Timing(1, 1)),
        make_key(ZONE, flags=256),
    ):
        assert set(key_rrsets(ZONE, [key], 60, 5, cds=True)) == {DNSKEY}
    assert ds_rrset(ZONE, [key], 60, 5) is None


def test_a_parent_zone_of_ours_has_the_ds_of_a_first_key_at_once() -> None:
    key = make_key(ZONE, Timing(1, 1, 1, sync_publish=6))
    assert ds_rrset(ZONE, [key], 60, 5) is not None


def test_cds_can_be_left_out() -> None:
    assert set(key_rrsets(ZONE, [make_key(ZONE)], 60, 5, cds=False)) == {DNSKEY}


def test_without_wanted_keys_the_cds_requests_removal_of_the_ds() -> None:
    key = make_key(ZONE, Timing(1, 1, 1, sync_publish=1, sync_delete=5))
    found = key_rrsets(ZONE, [key], 60, 5, cds=True)
    assert rdata_text(CDS, found[CDS].rdatas[0]) == "0 0 0 00"
    assert rdata_text(CDNSKEY, found[CDNSKEY].rdatas[0]) == "0 3 0 AA=="
