"""Tests building zones and profiles: SOA, name servers, MX and serials."""

import os
from pathlib import Path

import pytest
from support.worlds.configurations import BASE, load_text

from rrdns.config.files.loader import load
from rrdns.model.names import from_text


def test_a_zone_has_its_name_servers_and_their_addresses(tmp_path: Path) -> None:
    config = load_text(tmp_path, BASE)
    contents = config.zones[from_text("example.com")].contents
    servers = contents.rrsets[b""][2]
    assert servers.rdatas == (from_text("ns1.example.com"), from_text("ns1.example.net"))
    assert servers.ttl_seconds == 3600
    glue = contents.rrsets[b"\x03ns1"]
    assert [rdata.hex() for rdata in glue[1].rdatas] == ["c6336435"]
    assert len(glue[28].rdatas) == 1
    assert 6 not in contents.rrsets[b""]


def test_the_soa_and_its_defaults(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    load_text(tmp_path, BASE)
    os.utime(path, (2**32 + 5.5, 2**32 + 5.5))
    soa = load(path).config.zones[from_text("example.com")].contents.soa
    assert soa.mname == from_text("ns1.example.com")
    assert (soa.rname, soa.rname_in_zone) == (from_text("hostmaster.example.com"), False)
    assert soa.serial == 5
    assert (soa.refresh_seconds, soa.retry_seconds, soa.expire_seconds) == (7200, 900, 1209600)
    assert (soa.minimum_seconds, soa.ttl_seconds) == (60, 3600)


@pytest.mark.parametrize(
    ("rname", "expected"),
    [
        ("dns", from_text("dns.example.com")),
        ("dns.example.net", from_text("dns.example.net")),
        ("first.last@Bücher.test", from_text("first\\.last.xn--bcher-kva.test")),
    ],
)
def test_the_mailbox_of_a_soa(tmp_path: Path, rname: str, expected: bytes) -> None:
    text = BASE + f"    soa: {{mname: ns9.example.net., rname: {rname}, serial: 7, minimum: 0}}\n"
    soa = load_text(tmp_path, text).zones[from_text("example.com")].contents.soa
    assert (soa.mname, soa.rname) == (from_text("ns9.example.net"), expected)
    assert (soa.serial, soa.negative_ttl_seconds) == (7, 0)


def test_a_profile_and_its_serial_from_the_newest_file(tmp_path: Path) -> None:
    (tmp_path / "a.txt").write_text("a.test\n")
    (tmp_path / "b.txt").write_text("b.test\n")
    (tmp_path / "example.zone").write_text("www A 192.0.2.80\n")
    text = (
        BASE
        + """
    file: example.zone
profiles:
  one:
    nameservers: ns1.example.com
    mx: 10 mx1.example.com
    soa: {rname: a.example.net}
    records: {www: {type: A, ttl: 5, value: 192.0.2.80}, "": {type: TXT, value: v=spf1 -all}}
  two: {nameservers: [ns1.example.com], mx: none, ttl: 2h}
domains: [{profile: one, file: a.txt}, {profile: two, file: b.txt, names: [c.test]}]
"""
    )
    path = tmp_path / "rrdns.yaml"
    path.write_text(text)
    for number, name in enumerate(["rrdns.yaml", "a.txt", "b.txt", "example.zone"], 1):
        os.utime(tmp_path / name, (number, number))
    config = load(path).config
    one, two = config.profiles["one"].contents, config.profiles["two"].contents
    assert (one.soa.serial, two.soa.serial) == (2, 3)
    assert config.zones[from_text("example.com")].contents.soa.serial == 4
    assert (one.soa.rname, one.soa.rname_in_zone) == (from_text("a.example.net"), False)
    assert (two.soa.rname, two.soa.rname_in_zone) == (b"\x0ahostmaster", True)
    assert one.rrsets[b""][15].rdatas == (b"\0\x0a" + from_text("mx1.example.com"),)
    assert one.rrsets[b"\x03www"][1].ttl_seconds == 5
    assert one.rrsets[b""][16].ttl_seconds == 3600
    assert two.rrsets[b""][15].rdatas == (b"\0\0\0",)
    assert two.rrsets[b""][15].ttl_seconds == 7200
    assert list(config.domains) == [from_text(name) for name in ("a.test", "c.test", "b.test")]


@pytest.mark.parametrize(
    ("lines", "days"),
    [("", 14), ("dnssec: true", 7), ("dnssec: true\n    soa: {expire: 14d}", 14)],
    ids=["unsigned", "signed", "written"],
)
def test_secondaries_let_a_signed_zone_end_before_its_signatures(
    tmp_path: Path, lines: str, days: int
) -> None:
    text = BASE.replace("  example.com:\n", f"  example.com:\n    {lines}\n", 1)
    zone = load_text(tmp_path, text).zones[from_text("example.com")]
    assert zone.contents.soa.expire_seconds == days * 86400


@pytest.mark.parametrize("key", ['"@"', '""', "Example.com."])
def test_the_host_at_the_apex_has_its_tlsa_records(tmp_path: Path, key: str) -> None:
    text = f"""
nodes: {{one: 192.0.2.1}}
zones:
  example.com:
    hosts: {{{key}: {{role: primary, tlsa: 3 1 1 {"ab" * 32}}}}}
"""
    contents = load_text(tmp_path, text).zones[from_text("example.com")].contents
    assert contents.rrsets[b"\x03_25\x04_tcp"][52].rdatas == (b"\3\1\1" + b"\xab" * 32,)
