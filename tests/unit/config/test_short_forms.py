"""Tests that configuration shorthands equal the long forms, with errors on the right line."""

import pytest

from rrdns.config.files.loader import load
from rrdns.model.errors import ConfigError
from rrdns.model.names import from_text

NODES = 'nodes:\n  a: 192.0.2.11\n  b: [192.0.2.21, "2001:db8::21"]\n'
DELEGATED = "delegated:\n  nameservers: [ns1.example.com, ns2.example.com]\n"
HOSTS = NODES + DELEGATED + "  hosts:"


@pytest.fixture
def loaded(tmp_path):
    def load_text(text):
        path = tmp_path / "rrdns.yaml"
        path.write_text(text)
        return load(path)

    return load_text


@pytest.mark.parametrize(
    "hosts", [" mx1.example.com", " [mx1.example.com]", "\n    mx1.example.com:"]
)
def test_the_short_form_equals_the_long_form(loaded, hosts):
    short = loaded(f"{HOSTS}{hosts}\n  soa: {{serial: 1}}\n")
    long = loaded("""
nodes: {a: {primary: 192.0.2.11}, b: {primary: [192.0.2.21, "2001:db8::21"]}}
zones:
  mx1.example.com:
    nameservers: {ns1.example.com: [], ns2.example.com: []}
    soa: {serial: 1, rname: hostmaster@example.com}
    hosts: {"": {role: primary}}
""")
    assert list(short.problems) == []
    assert short.config.nodes == long.config.nodes
    assert dict(short.config.zones) == dict(long.config.zones)


def test_hosts_take_their_own_keys_and_share_the_zone_keys(loaded):
    config = loaded(f"""{HOSTS}
    example.net: {{addresses: 192.0.2.99, ttl: 30}}
    mx2.example.com: {{records: {{"": {{type: TXT, value: hello}}}}}}
  ttl: 600
  dnssec: true
""").config
    first, second = from_text("example.net."), from_text("mx2.example.com.")
    host = config.zones[first].contents.hosts[b""]
    assert ([member.target.address for member in host.members], host.ttl_seconds) == (
        ["192.0.2.99"],
        30,
    )
    assert config.zones[first].contents.soa.rname == from_text("hostmaster.example.net.")
    text = config.zones[second].contents.rrsets[b""][16]
    assert (text.rdatas, text.ttl_seconds) == ((b"\x05hello",), 600)
    assert config.signed == {first, second}


@pytest.mark.parametrize(
    ("text", "line", "column", "path", "words"),
    [
        ("nodes:\n  a: 192.0.2.311\n", 2, 6, "nodes.a", "address"),
        ("nodes:\n  a:\n  - 192.0.2.1\n  - 192.0.2\n", 4, 5, "nodes.a[1]", "address"),
        ("nodes:\n  a:\n  - 192.0.2.1\n  - 192.0.2.1\n", 4, 5, "nodes.a[1]", "twice"),
        (HOSTS + " []", 6, 3, "delegated.hosts", "is empty"),
        (HOSTS + " !x y", 6, 10, "delegated.hosts", "tag"),
        (HOSTS + " mx1", 6, 10, "delegated.hosts[0]", "full host name"),
        (HOSTS + "\n  - a.test\n  - a.test", 8, 5, "delegated.hosts[1]", "twice"),
        (HOSTS + "\n  - a.test\n  - A.test.", 8, 5, "delegated.hosts[1]", "delegated.hosts[0]"),
        (HOSTS + "\n  - a.test\n  - b c.test", 8, 5, "delegated.hosts[1]", "character"),
        (HOSTS + "\n  - a.test: {}", 7, 5, "delegated.hosts[0]", "as a mapping"),
        (HOSTS + "\n    a.test:\n      rol: x", 8, 7, "delegated.hosts.a.test.rol", "role?"),
        (HOSTS + "\n    a.test:\n      role: x", 8, 13, "delegated.hosts.a.test.role", "no node"),
        (
            HOSTS + "\n    a.test:\n      records: {x: {type: A, value: y}}",
            *(8, 37, "delegated.hosts.a.test.records.x.value", "address"),
        ),
        (HOSTS + " [a.test, b.test]\n  soa: {mname: a..b}", 7, 16, "delegated.soa.mname", "label"),
        (
            HOSTS + " [a.test]\nzones: {a.test: {nameservers: {x.test: [], y.test: []}}}",
            *(6, 11, "delegated.hosts[0]", "also defined under `zones`"),
        ),
        (NODES + "delegated:\n  hosts: [a.test]", 4, 1, "delegated", "nameservers is missing"),
        (NODES + DELEGATED, 4, 1, "delegated", "hosts is missing"),
        (
            NODES + "delegated:\n  hosts: [a.test]\n  nameservers: [ns1.test, ns2]",
            *(6, 27, "delegated.nameservers[1]", "name"),
        ),
        (
            NODES + "delegated:\n  hosts: [a.test, b.test]\n  nameservers: ns1.test",
            *(6, 16, "delegated.nameservers", "one name server"),
        ),
    ],
)
def test_a_problem_is_reported_once_at_its_line(loaded, text, line, column, path, words):
    try:
        [problem] = loaded(text + "\n").problems
    except ConfigError as error:
        [problem] = error.problems
    assert (problem.line, problem.column, problem.path) == (line, column, path)
    assert words in problem.message
