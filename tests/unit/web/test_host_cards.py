"""The cards of hosts on the status page."""

from typing import Any

from rrdns.web.host_cards import breakable, card


def host(**changes: Any) -> dict[str, Any]:
    return {
        "host": "mx1.example.com.",
        "family": "ipv4",
        "addresses": ["192.0.2.11", "192.0.2.21"],
        "leads": {"192.0.2.11": 3, "192.0.2.21": 1},
        "failopen": False,
        **changes,
    }


def test_addresses_that_fail_and_are_answered_say_so() -> None:
    down = {"192.0.2.11"}
    text = card(host(failopen=True), down)
    assert '192.0.2.11 <span class="state down">down</span></span><b>75' in text
    assert '<rect class="down" width="75.0" height="4"/>' in text
    assert '<rect class="up" width="25.0" height="4"/>' in text
    assert "failing open: too few addresses are healthy" in text
    # An address that is out of rotation is struck through, and needs no "down" label.
    text = card(host(addresses=["192.0.2.21"]), down)
    assert '<span class="address out">192.0.2.11</span>' in text
    assert "too few" not in text


def test_an_ipv6_address_breaks_between_its_groups() -> None:
    assert breakable("2001:db8::1<") == "2001:<wbr>db8::<wbr>1&lt;"
