"""Tests the DNSSEC table of the status page."""

from support.worlds.signing import NOW, make_key

from rrdns.features.dnssec.report import describe
from rrdns.features.dnssec.rollover import Parent
from rrdns.features.dnssec.web import SignedView, status
from rrdns.model.names import from_text


def test_each_signed_zone_has_a_row() -> None:
    zone = from_text("example.com.")
    key = make_key(zone)
    foreign = Parent(frozenset({b"other"}), 60, NOW)
    described = describe(zone, [key], NOW + 3 * 86400, foreign, NOW)
    page = "".join(status(SignedView([described])).html(NOW))
    assert f'<td>example.com</td><td data-label="key tags">{key.tag}</td>' in page
    assert '<td data-label="signatures expire in">3d</td>' in page
    assert '<span class="state down">matches no key</span>' in page
    assert "".join(status(SignedView()).html(NOW)) == ""


def test_the_next_step_shows_commands_as_code() -> None:
    zone = from_text("example.com.")
    described = describe(zone, [make_key(zone)], NOW, None, NOW)
    described["next"]["text"] = "run `rrdns dnssec ds`"
    assert "run <code>rrdns dnssec ds</code>" in "".join(status(SignedView([described])).html(NOW))


def test_a_zone_in_trouble_is_in_the_status() -> None:
    zone = from_text("example.com.")
    described = describe(zone, [make_key(zone)], NOW, None, NOW)
    signed = SignedView([described, described | {"trouble": "another key"}])
    wanted = {"zone": "example.com", "parent": "not asked", "trouble": "another key"}
    assert status(signed).keys["signed_zones"] == [wanted]
