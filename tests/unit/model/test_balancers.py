"""Tests which hosts count as a load balancer."""

import pytest
from support.worlds.configurations import load_text

from rrdns.model.balancers import balancers

NODES = "mx3: {role: direct}"


@pytest.mark.parametrize(
    ("hosts", "expected"),
    [
        (f"mx1: {{addresses: 203.0.113.10, fallback: mx3}}, {NODES}", {"mx1"}),
        (f"mx1: {{addresses: 203.0.113.10}}, mx2: {{addresses: 203.0.113.10}}, {NODES}",
         {"mx1", "mx2"}),
        (f"mx1: &own {{addresses: [192.0.2.1, 192.0.2.2]}}, mx2: *own, {NODES}", set()),
        (f"backup: {{addresses: 203.0.113.10}}, {NODES}", set()),
        ("mx1: {addresses: 203.0.113.10, fallback: mx2}, mx2: {addresses: 203.0.113.11}", set()),
        (f"mx1: {{role: address, fallback: mx3}}, {NODES}", set()),
        (f"mx1: {{role: other, fallback: mx3}}, {NODES}", set()),
        ("mx1: {role: direct, fallback: mx2}, mx2: &own {addresses: 192.0.2.1}, mx3: *own", set()),
    ],
    ids=["fallback", "shared", "filters", "backup", "no-node-in-use", "role-name", "node-name",
         "standby"],
)  # fmt: skip
def test_balancers(tmp_path, hosts, expected):
    text = f"""\
nodes: {{one: {{direct: 192.0.2.11, address: 192.0.2.12}}, mx1.example.com: {{other: 192.0.2.21}}}}
zones: {{example.com: {{nameservers: {{ns1: 198.51.100.53}}, hosts: {{{hosts}}}}}}}
"""
    found = balancers(list(load_text(tmp_path, text).hosts()))
    assert found == {(f"{label}.example.com", "address") for label in expected}
