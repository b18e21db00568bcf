"""Tests the summary of changes that a reload reports."""

from dataclasses import fields, replace
from pathlib import Path

import pytest
from support.worlds.configurations import OF_FILES, load_text, with_section

from rrdns.config.changes import LIVE_SETTINGS, changes, needs_restart
from rrdns.features.peers.model import PEERS, PeerSettings
from rrdns.model.names import from_text
from rrdns.model.settings import Config, ServerSettings

BASE = """\
server: {listen: "127.0.0.1:5399", control: control.sock, state_directory: null}
limits: {slip: 2}
health: {interval: 3s}
nodes:
  server1: {primary: 192.0.2.11}
  server2: {primary: 192.0.2.21}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts:
      mx1: {role: primary}
    records:
      www: {type: A, value: 192.0.2.80}
profiles:
  default: {nameservers: [ns1.example.com.], mx: [10 mx1.example.com.]}
  other: {nameservers: [ns1.example.com.], mx: [20 mx1.example.com.]}
domains:
  - {profile: default, names: [a.test, b.test, c.test]}
  - {profile: other, names: [d.test]}
"""


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("3s", "3s", []),
        ("192.0.2.80", "192.0.2.81", ["zones: changed example.com."]),
        (
            "  server2: {primary: 192.0.2.21}\n",
            "  server3: {primary: 192.0.2.31}\n",
            ["nodes: added server3; removed server2", "hosts: changed mx1.example.com."],
        ),
        (
            "      mx1: {role: primary}\n",
            "      mx1: {role: primary, ttl: 30}\n      mx2: {role: primary}\n",
            ["hosts: added mx2.example.com.; changed mx1.example.com."],
        ),
        # Inserting a host shifts the position of the next one, which must not count as a change.
        (
            "      mx1: {role: primary}\n",
            "      mx0: {role: primary}\n      mx1: {role: primary}\n",
            ["hosts: added mx0.example.com."],
        ),
        ("[20 mx1", "[25 mx1", ["profiles: changed other"]),
        (
            "[a.test, b.test, c.test]}",
            "[a.test, b.test, x.test, y.test]}",
            ["domains: 2 added (x.test, y.test), 1 removed (c.test)"],
        ),
        (
            "c.test]}\n  - {profile: other, names: [d.test]}",
            "d.test]}\n  - {profile: other, names: [c.test]}",
            ["domains: 2 with another profile (c.test, d.test)"],
        ),
        (
            "names: [d.test]",
            "names: [d.test, e1.test, e2.test, e3.test, e4.test, e5.test, e6.test, e7.test]",
            ["domains: 7 added (e1.test, e2.test, e3.test, e4.test, e5.test and 2 more)"],
        ),
        (
            "limits: {slip: 2}",
            "limits: {slip: 3, tcp_idle_timeout: 5s}",
            ["limits: slip, tcp_idle_timeout changed"],
        ),
        ("{interval: 3s}", "{interval: 3s, concurrency: 9}", ["health: concurrency changed"]),
        (
            "domains:\n",
            "audit: {rate: 5, file: a.txt, exceptions: b.txt}\ndomains:\n",
            ["audit: rate, exceptions, file changed"],
        ),
        (
            "domains:\n",
            "sources: {max_shrink: 50%}\ntransfers: {max_records: 9, timeout: 5s}\ndomains:\n",
            ["sources: max_shrink changed", "transfers: max_records, timeout changed"],
        ),
        ("domains:\n", "alerts: {mail: root}\ndomains:\n", ["alerts: mail changed"]),
        ("domains:\n", "monitor_delegation: true\ndomains:\n", ["monitor_delegation: changed"]),
        (
            "domains:\n",
            "other_servers: [192.0.2.54]\ndomains:\n",
            ["peers: servers changed"],
        ),
        (
            "domains:\n",
            "cluster: {etcd: {endpoints: 'http://127.0.0.1:2379'}}\ndomains:\n",
            ["cluster: added"],
        ),
        (
            "domains:\n",
            "domains:\n  - {profile: default, command: {run: list}}\n",
            ["sources of domains: added list"],
        ),
        (
            "domains:\n",
            "domains:\n  - {catalog: c.test, primaries: [{address: 192.0.2.53}]}\n",
            ["sources of domains: added c.test"],
        ),
        (
            "server: {",
            "server: {identity: me, watch: true, ",
            ["server: identity, watch changed"],
        ),
        (
            "state_directory: null}",
            "state_directory: state, log: {level: debug}}",
            [
                "dnssec: keys changed",
                "server: state_directory, log.level changed, which takes effect after a restart",
            ],
        ),
    ],
)
def test_each_kind_of_change_has_its_words(
    tmp_path: Path, old: str, new: str, said: list[str]
) -> None:
    before, after = load_text(tmp_path, BASE), load_text(tmp_path, BASE.replace(old, new))
    assert changes(before, after) == said


def test_a_change_of_alerts_is_none_of_the_cluster(tmp_path: Path) -> None:
    text = BASE + "cluster: {etcd: {endpoints: 'http://127.0.0.1:2379'}}\n"
    after = load_text(tmp_path, f"{text}alerts: {{command: tell}}\n")
    assert changes(load_text(tmp_path, text), after) == ["alerts: command changed"]


def test_settings_of_all_targets_are_changes_of_the_nodes(tmp_path: Path) -> None:
    after = load_text(tmp_path, BASE.replace("interval: 3s", "interval: 4s"))
    assert changes(load_text(tmp_path, BASE), after) == [
        "nodes: changed server1, server2",
        "hosts: changed mx1.example.com.",
    ]


def test_domains_that_were_there_and_lost_their_key_may_be_bogus(tmp_path: Path) -> None:
    moved = BASE.replace("c.test]}", "d.test, new.test]}")
    moved = moved.replace("names: [d.test]}\n", "names: [c.test]}\n")
    before, after = load_text(tmp_path, BASE), load_text(tmp_path, moved)
    lost = from_text("c.test."), from_text("new.test.")
    assert changes(before, after, lost.__contains__) == [
        "domains: 1 added (new.test), 2 with another profile (c.test, d.test)",
        "domains: the signing key changed for 1 of them (c.test): DNSSEC validation fails until"
        " the parent zone has the new DS record",
    ]


def test_a_zone_that_comes_brings_its_hosts(tmp_path: Path) -> None:
    more = (
        "  example.net:\n    nameservers: {ns.example.org: []}\n    hosts: {mx: {role: primary}}\n"
    )
    after = load_text(tmp_path, BASE.replace("profiles:\n", more + "profiles:\n"))
    assert changes(load_text(tmp_path, BASE), after) == [
        "zones: added example.net.",
        "hosts: added mx.example.net.",
    ]
    assert changes(after, load_text(tmp_path, BASE)) == [
        "zones: removed example.net.",
        "hosts: removed mx.example.net.",
    ]


def test_the_same_domains_are_not_looked_at(tmp_path: Path) -> None:
    class Closed(dict[bytes, object]):
        def items(self) -> None:  # type: ignore[override]
            raise AssertionError("every domain was looked at")

    closed: object = Closed()
    same = replace(load_text(tmp_path, BASE), domains=closed)  # type: ignore[arg-type]
    assert changes(same, replace(same)) == []


def test_every_setting_of_the_server_is_live_or_waits_for_a_restart() -> None:
    names = {field.name for field in fields(ServerSettings)}
    assert names >= LIVE_SETTINGS
    one = ServerSettings((), None, "control.sock")
    two = ServerSettings((), None, "other.sock", identity="me")
    assert needs_restart(one, two) == ["control"]


def test_hosted_zones_are_reported_if_their_records_differ(tmp_path: Path) -> None:
    soa = "@ 60 IN SOA ns.panel.test. root.panel.test. {} 7200 900 1209600 300\n"

    def loaded(serial: int, address: str) -> Config:
        for name, last in (("shop", address), ("other", "192.0.2.9")):
            text = f"{soa.format(serial)}@ 60 NS ns.panel.test.\nwww 60 A {last}\n"
            (tmp_path / f"{name}.test.zone").write_text(text)
        return load_text(tmp_path, OF_FILES)

    before = loaded(1, "192.0.2.1")
    assert changes(before, loaded(2, "192.0.2.2")) == ["zones: changed shop.test."]


def test_a_new_peer_secret_is_named_by_its_key(tmp_path: Path) -> None:
    before = load_text(tmp_path, BASE)
    assert changes(before, with_section(before, PEERS, PeerSettings(secret=b"new"))) == [
        "peers: secret_file changed"
    ]


def test_a_listed_domain_that_becomes_a_zone_is_not_removed(tmp_path: Path) -> None:
    zone = "  c.test: {nameservers: {ns.example.org: []}}\nprofiles:\n"
    after = load_text(tmp_path, BASE.replace(", c.test]", "]").replace("profiles:\n", zone))
    assert changes(load_text(tmp_path, BASE), after) == ["zones: added c.test."]
