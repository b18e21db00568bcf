"""Tests the DNSSEC table of the status page."""

from dataclasses import replace

from support.worlds.signing import NOW, make_key
from support.worlds.views import cluster

from rrdns.features.dnssec.report import describe
from rrdns.features.dnssec.rollover import Parent
from rrdns.features.dnssec.web import table, zones_at_risk
from rrdns.model.names import from_text
from rrdns.web.view import SignedView


def test_each_signed_zone_has_a_row() -> None:
    zone = from_text("example.com.")
    key = make_key(zone)
    foreign = Parent(frozenset({b"other"}), 60, NOW)
    view = replace(cluster(), unix_now=float(NOW))
    found = describe(zone, [key], NOW + 3 * 86400, foreign, NOW)
    page = "".join(table(replace(view, signed=SignedView([found]))))
    assert f'<td>example.com</td><td data-label="key tags">{key.tag}</td>' in page
    assert '<td data-label="signatures expire in">3d</td>' in page
    assert '<span class="state down">matches no key</span>' in page
    assert "".join(table(view)) == ""


def test_a_zone_in_trouble_is_in_the_status() -> None:
    zone = from_text("example.com.")
    found = describe(zone, [make_key(zone)], NOW, None, NOW)
    view = replace(cluster(), signed=SignedView([found, found | {"trouble": "another key"}]))
    wanted = {"zone": "example.com", "parent": "not asked", "trouble": "another key"}
    assert list(zones_at_risk(view)) == [wanted]
