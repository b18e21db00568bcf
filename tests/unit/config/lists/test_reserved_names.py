"""Tests which names cannot be filtered domains because they collide with a zone."""

import pytest
from support.worlds.hosted_zones import HOSTED, PLAIN
from support.worlds.snapshots import contents, host
from support.worlds.tables import configure

from rrdns.config.lists.reserved_names import (
    MAX_DOMAIN_BYTES,
    hiding_names,
    refused_names,
    reserved_by,
    taken_names,
)
from rrdns.model.names import ROOT, from_text
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import Zone

APEX, SHOP = from_text("example.com."), from_text("shop.test.")
MX = "mx.a.example.com."
ZONES = {APEX: contents("", "example.com.", {"mx.a": host(MX, "192.0.2.1")})}


def test_names_between_a_zone_and_its_hosts_would_hide_the_hosts() -> None:
    reason = "would hide the host mx.a.example.com. of the zone example.com."
    hiding = {from_text(MX): reason, from_text("a.example.com."): reason}
    assert hiding_names(ZONES) == hiding
    assert taken_names(ZONES) == hiding | {APEX: "is already configured as a zone"}


def test_no_domain_takes_a_record_of_our_own_away() -> None:
    text = """\
ns1 A 192.0.2.53
*.w A 192.0.2.80
_dmarc.shop TXT x
customer NS ns.other.test.
moved NS ns.elsewhere.test.
"""
    taken = taken_names({APEX: contents(text, "example.com.")})
    # A name that is delegated to the zone's own name servers is not reserved: the delegation exists
    # so that it can be a filtered domain.
    assert taken == {APEX: "is already configured as a zone"} | {
        from_text(f"{name}.example.com."): "would hide records of the zone example.com."
        for name in ("ns1", "*.w", "w", "_dmarc.shop", "shop", "moved")
    }


def test_hosted_zones_reserve_no_name_whether_packed_or_not() -> None:
    zones = ZoneMap({APEX: Zone(APEX, ZONES[APEX])}).changed({SHOP: Zone(SHOP, PLAIN, HOSTED)})
    assert reserved_by(zones) == taken_names(ZONES)
    assert reserved_by(dict(zones)) == taken_names(ZONES)


def test_a_zone_for_the_root_takes_no_domain() -> None:
    assert taken_names({ROOT: contents("", ".")}) == {}


def test_refused_names_have_a_message() -> None:
    fits, long = (
        from_text(".".join(["a" * 60] * 3 + ["a" * last]) + ".")
        for last in (MAX_DOMAIN_BYTES - 185, MAX_DOMAIN_BYTES - 184)
    )
    assert len(fits) == MAX_DOMAIN_BYTES
    other = from_text("other.test.")
    assert refused_names([fits, other], {APEX: "is taken"}) == {}
    assert refused_names([], {}) == {}
    refused = refused_names([fits, other, long, APEX], {APEX: "is taken"})
    assert list(refused) == [long, APEX]
    assert refused[APEX] == "example.com is taken: remove it"
    assert refused[long].endswith(" is too long for a mail domain: remove it")


@pytest.mark.parametrize(("at_apex", "at_cut"), [("NS1", "ns1"), ("ns1", "NS1")])
def test_a_delegation_to_ourselves_is_recognised_despite_capitals(at_apex, at_cut):
    config = configure(f"""\
nodes: {{filter1: 192.0.2.11}}
domains: [{{names: [shop.example.com]}}]
profiles:
  default: {{nameservers: [ns1.example.com], mx: [10 mx1.example.com]}}
zones:
  example.com:
    nameservers: {{{at_apex}: 192.0.2.53}}
    hosts: {{mx1: {{role: primary}}}}
    records: {{shop: {{type: NS, value: {at_cut}.example.com.}}}}
""")
    assert from_text("shop.example.com.") in config.domains
