"""Tests how the zone import guesses which names are the MX hosts of filtering nodes."""

import pytest
from support.zones import moves

from rrdns.features.import_zone.hosts import (
    chosen_hosts,
    hosts_to_move,
    mail_hosts,
    static_names,
    subdomain_servers,
    wildcard_exchanges,
)
from rrdns.features.import_zone.model import ImportedZone
from rrdns.model.errors import RrdnsError
from rrdns.model.names import Name, from_text, to_text
from rrdns.model.rrtypes import A
from rrdns.model.zones import RRset
from rrdns.zonefile.records_file import parse_zone_file

APEX = from_text("example.com.")
ONE = "@ MX 10 mx1\nmx1 A 192.0.2.9\n"


def imported_zone(text: str) -> ImportedZone:
    zone: dict[Name, dict[int, RRset]] = {}
    for one in parse_zone_file(text, "zone", APEX, 3600)[0]:
        zone.setdefault(one.owner, {})[one.rrset.rrtype] = one.rrset
    return ImportedZone(APEX, zone, "zone")


def test_mail_hosts_are_the_exchanges_here_by_preference() -> None:
    zone = imported_zone(
        "@ MX 20 b\n@ MX 10 a\nsub MX 5 c\n@ MX 30 out.other.net.\n@ MX 40 alias\n"
        "a A 192.0.2.1\nb AAAA 2001:db8::1\nc A 192.0.2.3\nd A 192.0.2.4\nalias CNAME a\n"
    )
    assert [to_text(name).split(".")[0] for name in mail_hosts([zone])] == ["c", "a", "b"]


def test_unsuitable_or_delegated_names_do_not_become_hosts() -> None:
    zone = imported_zone(
        "@ MX 1 a\n@ MX 2 b\n@ MX 3 mx.sub\n@ MX 4 c\n@ MX 5 mx.sub.other.test.\n"
        "a A 0.0.0.0\nb AAAA ::ffff:192.0.2.1\nc A 192.0.2.1\nsub NS mx.sub\nmx.sub A 192.0.2.2\n"
    )
    assert mail_hosts([zone]) == [from_text("c", APEX)]
    assert not zone.may_be_host(from_text("other.test."))


def test_a_refusal_lists_only_the_records_to_correct():
    zone = imported_zone(
        "@ MX 10 mx1\n@ MX 20 mx2\nmx1 CNAME filter\nfilter A 192.0.2.1\nwww CNAME filter\n"
        "mx2 A 192.0.2.2\nmx2 AAAA ::ffff:192.0.2.2\nmx2 TXT text\n"
    )
    with pytest.raises(RrdnsError) as refusal:
        hosts_to_move([zone])
    alias, address = str(refusal.value).splitlines()
    assert "mx1.example.com. CNAME filter.example.com. is an alias" in alias
    assert "mx2.example.com. AAAA ::ffff:192.0.2.2 is unusable" in address


def _addresses(*names: str) -> str:
    """Return zone file lines with two A records for each name."""
    return "".join(f"{name} A 192.0.2.{n}\n{name} A 192.0.3.{n}\n" for n, name in enumerate(names))


@pytest.mark.parametrize(
    ("text", "chosen", "unchecked"),
    [
        # The provider's own mail goes to a single server, while its customers use mx1 and mx-2.
        (
            "@ MX 10 mail\nmail A 192.0.2.9\n" + _addresses("mx1", "mx-2", "www"),
            "mx1 mx-2",
            "mail www",
        ),
        ("@ MX 10 in\n" + _addresses("in", "mx1"), "in", "mx1"),
        ("@ MX 10 mail\nmail A 192.0.2.9\n" + _addresses("mxtoolbox"), "mail", "mxtoolbox"),
        (_addresses("mx", "www"), "mx", "www"),
        ("www A 192.0.2.1\n", "", ""),
        # The MX host of a subdomain counts only if it looks like a name of the cluster.
        (ONE + "desk MX 5 desk\ndesk A 192.0.2.8\n", "mx1", "desk"),
        (ONE + "desk MX 5 desk\ndesk A 192.0.2.9\n", "mx1", "desk"),
        (ONE + "desk MX 5 mail\n" + _addresses("mail"), "mx1", "mail"),
        (ONE + "desk MX 20 mx3\nmx3 A 192.0.2.8\n", "mx1", "mx3"),
        (ONE + "desk MX 20 mx3\nmx3 A 192.0.2.9\n", "mx1 mx3", ""),
        ("@ MX 10 mx.other.test.\ndesk MX 5 desk\n" + _addresses("desk"), "", "desk"),
        ("@ MX 10 mx.other.test.\nfilter MX 5 mx1\nmx1 A 192.0.2.9\n", "mx1", ""),
    ],
)
def test_hosts_with_several_addresses_are_likely_filters(
    text: str, chosen: str, unchecked: str
) -> None:
    zone = imported_zone(text)
    found = chosen_hosts([zone])
    assert [to_text(name).split(".")[0] for name in found] == chosen.split()
    others = static_names([zone], found)
    assert [to_text(name).split(".")[0] for name in others] == unchecked.split()
    assert all(A in zone.rrsets[name] for name in (*found, *others))


@pytest.mark.parametrize(
    ("records", "wildcard"),
    [
        ("*.eu A 192.0.2.1", "*.eu"),
        ("*.eu AAAA 2001:db8::1\n* A 192.0.2.1", "*.eu"),
        ("* A 192.0.2.1", "*"),
        ("* TXT text", None),
        # A name that exists, even without records, blocks the wildcards above it.
        ("* A 192.0.2.1\nwww.eu TXT text", None),
        ("*.eu A 192.0.2.1\nin.eu TXT text", None),
        ("*.eu A 192.0.2.1\nwww.in.eu TXT text", None),
        ("*.eu A 192.0.2.1\neu NS ns.other.test.", None),
    ],
)
def test_an_mx_name_uses_the_wildcard_below_its_closest_encloser(records, wildcard):
    zones = [moves.zone(f"@ MX 10 IN.eu\n@ MX 20 mx.other.test.\n{records}\n")]
    expected = {moves.name("in.eu"): moves.name(wildcard)} if wildcard else {}
    assert wildcard_exchanges(zones) == expected
    assert static_names(zones, []) == list(expected.values())


def test_only_the_wildcard_of_an_mx_names_own_zone_counts():
    zones = [moves.zone("* A 192.0.2.1\n"), moves.zone("@ MX 10 in.eu.example.com.\n", "a.test.")]
    assert static_names(zones, []) == [moves.name("*")]
    assert static_names([*zones, moves.zone("@ TXT text\n", "eu")], []) == []


def test_only_a_subdomains_own_single_machine_counts_as_its_server() -> None:
    zone = imported_zone(
        ONE + "a MX 10 lists\nlists A 192.0.2.90\nb MX 10 mx7\nmx7 A 192.0.2.91\n"
        "c MX 10 pair\npair A 192.0.2.92\npair A 192.0.2.93\nd MX 10 same\nsame A 192.0.2.9\n"
    )
    assert subdomain_servers([zone], [from_text("mx1", APEX)]) == [from_text("lists", APEX)]
