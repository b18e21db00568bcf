"""Endpoints as text, and the hosts of a configuration."""

from support.worlds.tables import CONFIGURATION, configure

from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text, to_text


def test_an_endpoint_is_shown_as_in_a_url() -> None:
    assert str(Endpoint("192.0.2.1", 53)) == "192.0.2.1:53"
    assert str(Endpoint("2001:db8::1", 53)) == "[2001:db8::1]:53"


def test_hosts_are_in_the_configurations_order() -> None:
    names = [to_text(host.name) for host in configure().hosts()]
    assert names == ["mx1.example.com.", "mx2.example.com.", "mx3.example.com."]


def test_a_domain_has_the_profile_of_its_list_or_of_its_zone() -> None:
    soa = "@ 3600 IN SOA ns1.other.test. hostmaster.other.test. 1 2 3 4 5\n"
    config = configure(
        f"{CONFIGURATION}  - {{profile: default, zone_files: shop.*}}\n", {"shop.test": soa}
    )
    names = ("customer.test", "shop.test", "example.com", "other.test")
    profiles = [config.profile_of(from_text(name)) for name in names]
    profile = config.profiles["default"]
    assert profiles == [profile, profile, None, None]
