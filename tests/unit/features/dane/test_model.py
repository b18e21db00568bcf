"""Tests which addresses are compared with a host's TLSA records."""

from dataclasses import replace

from support.worlds.views import host, make_view, member

from rrdns.features.dane.model import hosts_with_tlsa


def test_a_fallback_counts_in_the_address_families_of_the_host():
    spare = member("spare", "secondary", "192.0.2.11")
    mx2 = host("mx2.example.com.", spare, member("spare", "secondary", "2001:db8::1"))
    mx1 = host("mx1.example.com.", member("server2", "primary", "192.0.2.21"))
    config = make_view(replace(mx1, tlsa=(b"\3\1\1key",), fallback=mx2.name), mx2).config
    [(found, members)] = hosts_with_tlsa(config)
    assert (found.name, members) == (mx1.name, [*mx1.members, spare])
