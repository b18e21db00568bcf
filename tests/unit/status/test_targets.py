"""Tests converting a configuration's health check targets to JSON and back."""

import json
from pathlib import Path

from support.worlds.configurations import load_text

from rrdns.status.targets import checked, document, read_document

TEXT = """\
health: {check: starttls, dane: require, proxy_protocol: v2, source: {ipv4: 192.0.2.1}}
nodes: {server1: {primary: 192.0.2.11, health: {check_address: {primary: 10.0.0.1}}}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts:
      mx1: {role: primary, tlsa: "3 1 1 HASH"}
      mx2: {addresses: [192.0.2.12]}
""".replace("HASH", 64 * "0")


def test_it_survives_the_way_to_a_command(tmp_path: Path) -> None:
    found = checked(load_text(tmp_path, TEXT))
    assert [each.node for each in found.subjects] == ["server1", "mx2.example.com"]
    assert found.subjects[0].target.tlsa
    assert read_document(json.loads(json.dumps(document(found)))) == found
